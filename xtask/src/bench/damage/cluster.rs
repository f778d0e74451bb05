//! `cargo xtask damage --cluster`: the same harm to one node of three. Now no query may fail, and the node must heal by itself.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::Duration,
};

use anyhow::{Context, Result, ensure};

use super::{Arguments, DIGEST, LIVES, Outcome, PATIENCE, damage, files_of, kind_of, report};
use crate::{
    bench::{
        failover::{now, pause_until_success, sleep},
        pgbench::output,
        postgres::{free_port, psql},
    },
    hostile::Rng,
};

/// The program, and the ports of the gateway and of the nodes 1 to 3.
struct Site {
    program: PathBuf,
    ports: [u16; 4],
}

/// The gateway and the nodes 1 to 3; they are killed when dropped.
struct Processes(Vec<Child>);

pub(super) fn run(arguments: &Arguments, program: PathBuf, image: &Path, data: &Path) -> Result<()> {
    let site = Site { program, ports: [free_port()?, free_port()?, free_port()?, free_port()?] };
    let expected = site.prepare(image)?;
    let (mut rng, mut counts) = (Rng(arguments.seed), BTreeMap::new());
    for trial in 1..=arguments.trials {
        eprint!("{trial} of {}\r", arguments.trials);
        let _absent_at_first = fs::remove_dir_all(data);
        output(Command::new("cp").arg("-a").arg(image).arg(data))?;
        let node = 1 + rng.below(3);
        let directory = data.join(node.to_string());
        let files = files_of(&directory)?;
        let file = rng.pick(&files);
        let done = damage(&directory.join(file), &mut rng)?;
        let outcome = site.judge(data, node, &expected)?;
        if outcome >= Outcome::Stopped {
            println!("{outcome:?} in trial {trial}: {} of node {node} {done}", file.display());
        }
        *counts.entry((kind_of(file), outcome)).or_default() += 1;
    }
    report(&counts, Outcome::Failed)
}

impl Site {
    /// Fills the directories of three nodes, and returns the digest of what was committed.
    fn prepare(&self, image: &Path) -> Result<String> {
        let mut digest = String::new();
        for (life, statements) in LIVES.iter().enumerate() {
            let mut processes = self.start(image)?;
            statements.iter().try_for_each(|statement| psql(&self.url(), statement).map(drop))?;
            digest = psql(&self.url(), DIGEST)?;
            ensure!(self.is_clean()?, "the copies of undamaged nodes differ");
            for process in processes.0.iter_mut().filter(|_| life + 1 < LIVES.len()) {
                output(Command::new("kill").arg(process.id().to_string()))?;
                process.wait()?;
            }
        }
        Ok(digest)
    }

    fn start(&self, data: &Path) -> Result<Processes> {
        let address = |at: usize| format!("127.0.0.1:{}", self.ports[at]);
        let list = [1, 2, 3].map(|id| format!("{id}={}", address(id))).join(",");
        let mut processes = Processes(Vec::new());
        for at in 0..4 {
            let (mut command, id) = (Command::new(&self.program), at.to_string());
            if at == 0 {
                command.args(["gateway", "--sql-addr", &address(at), "--nodes", &list]);
            } else {
                command.args(["node", "--id", &id, "--listen", &address(at), "--peers", &list, "--data"]);
                command.arg(data.join(&id));
            }
            command.arg("--insecure").stdout(Stdio::null()).stderr(Stdio::null());
            processes.0.push(command.spawn().context("cannot start a process")?);
        }
        pause_until_success(&self.url(), "SELECT 1")?;
        Ok(processes)
    }

    fn url(&self) -> String {
        format!("postgresql://locus@127.0.0.1:{}/locus", self.ports[0])
    }

    fn is_clean(&self) -> Result<bool> {
        Ok(Command::new(&self.program).args(["check", "--url", &self.url()]).output()?.status.success())
    }

    /// Asks again and again, until all copies are equal and no repair is pending.
    fn judge(&self, data: &Path, node: usize, expected: &str) -> Result<Outcome> {
        let (mut processes, directory, begin) = (self.start(data)?, data.join(node.to_string()), now());
        loop {
            let is_healed = self.is_clean()? && !directory.join("DAMAGED").exists();
            match psql(&self.url(), DIGEST) {
                Err(_) => return Ok(Outcome::Failed),
                Ok(digest) if digest != expected => return Ok(Outcome::Wrong),
                Ok(_) if is_healed && directory.join("damaged").exists() => return Ok(Outcome::Repaired),
                Ok(_) if is_healed => return Ok(Outcome::Harmless),
                Ok(_) if processes.0[node].try_wait()?.is_some() => return Ok(Outcome::Stopped),
                Ok(_) if now() - begin > PATIENCE * 2 => return Ok(Outcome::Hung),
                Ok(_) => sleep(Duration::from_millis(200)),
            }
        }
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        for process in &mut self.0 {
            let _may_have_ended = process.kill().and_then(|()| process.wait());
        }
    }
}
