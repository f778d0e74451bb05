//! A live PostgreSQL for the tests of several programs.

use std::{
    fs,
    net::TcpListener,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// A PostgreSQL of the machine's own packages on a directory of its own. As root it runs as the user `postgres`, which
/// PostgreSQL insists on.
pub struct Postgres {
    data: PathBuf,
    pub url: String,
    _directory: tempfile::TempDir,
}

impl Postgres {
    pub fn start() -> Postgres {
        let directory = tempfile::tempdir().expect("a directory");
        let data = directory.path().join("data");
        if is_root() {
            let status = Command::new("chown").arg("postgres").arg(directory.path()).status();
            assert!(status.expect("chown runs").success());
        }
        let port = TcpListener::bind("127.0.0.1:0").expect("a port").local_addr().expect("an address").port();
        succeed(program("initdb").args(["--auth=trust", "--username=postgres", "--locale=C", "-E", "UTF8"]).arg(&data));
        let settings = format!(
            "port = {port}\nlisten_addresses = '127.0.0.1'\nunix_socket_directories = '{}'\nmax_connections = 100\n\
             fsync = off\nwal_retrieve_retry_interval = 200ms\n",
            data.display()
        );
        fs::write(data.join("postgresql.auto.conf"), settings).expect("settings");
        let log = data.join("server.log");
        succeed(program("pg_ctl").arg("-D").arg(&data).arg("-l").arg(log).args(["-w", "start"]).stdin(Stdio::null()));
        let url = format!("postgres://postgres@127.0.0.1:{port}/postgres");
        Postgres { data, url, _directory: directory }
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", fs::read_to_string(self.data.join("server.log")).unwrap_or_default());
        }
        // The directory goes in any case.
        let _ = program("pg_ctl").arg("-D").arg(&self.data).args(["-m", "immediate", "stop"]).output();
    }
}

pub fn program(name: &str) -> Command {
    let places = fs::read_dir("/usr/lib/postgresql").expect("PostgreSQL is installed");
    let mut found: Vec<PathBuf> = places
        .filter_map(|entry| Some(entry.ok()?.path().join("bin").join(name)))
        .filter(|path| path.is_file())
        .collect();
    found.sort();
    let program = found.pop().unwrap_or_else(|| panic!("{name} is installed"));
    let mut command = match is_root() {
        true => {
            let mut command = Command::new("runuser");
            command.args(["-u", "postgres", "--"]).arg(program);
            command
        }
        false => Command::new(program),
    };
    command.current_dir("/tmp");
    command
}

fn succeed(command: &mut Command) {
    let status = command.stdout(Stdio::null()).stderr(Stdio::null()).status().expect("it runs");
    assert!(status.success(), "{command:?}");
}

fn is_root() -> bool {
    std::os::unix::fs::MetadataExt::uid(&fs::metadata(Path::new("/proc/self")).expect("a process")) == 0
}
