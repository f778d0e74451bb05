//! The processes of another database, from the machine's own packages. They are our children and end with us.

use std::{
    fs::{self, File},
    net::TcpListener,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::Duration,
};

use anyhow::{Context, Result, bail, ensure};

use super::{
    failover::{now, sleep},
    locus,
};

#[derive(Default)]
pub struct Servers {
    /// Each process with the path of its log.
    running: Vec<(Child, PathBuf)>,
}

impl Servers {
    pub fn start(&mut self, command: &mut Command, log: PathBuf) -> Result<()> {
        let file = File::create(&log)?;
        let child = command.stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file).spawn();
        self.running.push((child.with_context(|| format!("cannot start {command:?}"))?, log));
        Ok(())
    }

    /// Asks again and again until there is an answer. A server that ends meanwhile is an error, with the end of its log.
    pub fn wait_for<T>(&mut self, what: &str, ask: impl Fn() -> Option<T>) -> Result<T> {
        const PATIENCE: Duration = Duration::from_secs(300);
        eprintln!("waiting for {what}");
        let begin = now();
        loop {
            if let Some(answer) = ask() {
                return Ok(answer);
            }
            for (child, log) in &mut self.running {
                if let Some(status) = child.try_wait()? {
                    let log = fs::read_to_string(log)?;
                    let lines: Vec<&str> = log.lines().collect();
                    bail!("a server has ended ({status}):\n{}", lines[lines.len().saturating_sub(30)..].join("\n"));
                }
            }
            ensure!(now() - begin < PATIENCE, "waited in vain for {what}");
            sleep(Duration::from_millis(500));
        }
    }

    pub fn cpu_seconds(&self) -> f64 {
        self.running.iter().map(|(child, _)| locus::cpu_seconds(child.id())).sum()
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        for (child, _) in &mut self.running {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// The path of a file that a Debian package installs.
pub fn installed(path: &'static str, package: &str) -> Result<&'static Path> {
    ensure!(Path::new(path).exists(), "{path} is missing: apt-get install {package}");
    Ok(Path::new(path))
}

/// Ports that are free now, all different.
pub fn free_ports<const COUNT: usize>() -> Result<[u16; COUNT]> {
    let listeners = [(); COUNT].map(|()| TcpListener::bind("127.0.0.1:0"));
    let mut ports = [0; COUNT];
    for (port, listener) in ports.iter_mut().zip(listeners) {
        *port = listener?.local_addr()?.port();
    }
    Ok(ports)
}

/// The parts of a URL, for clients that take none.
pub struct Address<'a> {
    pub scheme: &'a str,
    pub user: &'a str,
    pub host: &'a str,
    pub port: &'a str,
    pub database: &'a str,
}

impl Address<'_> {
    pub fn of(url: &str) -> Result<Address<'_>> {
        let parts: Vec<&str> = url.split([':', '/', '@', '?']).filter(|part| !part.is_empty()).collect();
        let [scheme, user, host, port, database] =
            *parts.first_chunk().with_context(|| format!("cannot read {url}"))?;
        Ok(Address { scheme, user, host, port, database })
    }
}
