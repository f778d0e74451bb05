//! etcd with three members on loopback and its default settings: a majority syncs its log before a put is answered.

use std::{
    io::{Read, Write},
    net::TcpStream,
    path::Path,
    process::Command,
    time::Duration,
};

use anyhow::{Context, Result};

use crate::bench::{
    System,
    servers::{Servers, free_ports, installed},
};

pub struct Cluster {
    servers: Servers,
    /// The port for clients of each member.
    ports: [u16; 3],
}

impl Cluster {
    pub fn start(directory: &Path) -> Result<Cluster> {
        let program = installed("/usr/bin/etcd", "etcd-server")?;
        let all: [u16; 6] = free_ports()?;
        let [ports, peer_ports] = [0, 3].map(|at| [all[at], all[at + 1], all[at + 2]]);
        let members = [0, 1, 2].map(|member| format!("etcd{member}={}", url(peer_ports[member]))).join(",");
        let mut servers = Servers::default();
        for member in 0..3 {
            let (name, clients, peers) = (format!("etcd{member}"), url(ports[member]), url(peer_ports[member]));
            let mut command = Command::new(program);
            command.args(["--name", &name, "--initial-cluster", &members, "--data-dir"]).arg(directory.join(&name));
            command.args(["--listen-client-urls", &clients, "--advertise-client-urls", &clients]);
            command.args(["--listen-peer-urls", &peers, "--initial-advertise-peer-urls", &peers]);
            // Old versions are kept, and a long run would fill the default of 2 GiB.
            command.arg(format!("--quota-backend-bytes={}", 8_u64 << 30));
            servers.start(&mut command, directory.join(name).with_extension("log"))?;
        }
        let are_up = || ports.iter().all(|port| metric(*port, "etcd_server_has_leader") == Some(1));
        servers.wait_for("the members of etcd", || are_up().then_some(()))?;
        Ok(Cluster { servers, ports })
    }

    /// The port of the leader. Clients of another member would pay for one more hop.
    pub fn leader(&self) -> Result<u16> {
        let is_leader = |port: &u16| metric(*port, "etcd_server_is_leader") == Some(1);
        self.ports.into_iter().find(is_leader).context("etcd has no leader")
    }

    pub fn key_count(&self) -> Result<u64> {
        metric(self.leader()?, "etcd_debugging_mvcc_keys_total").context("etcd does not tell its number of keys")
    }
}

impl System for Cluster {
    fn name(&self) -> &'static str {
        "etcd, three members"
    }

    fn url(&self) -> String {
        url(self.leader().unwrap_or(self.ports[0]))
    }

    fn cpu_seconds(&self) -> f64 {
        self.servers.cpu_seconds()
    }

    /// Those of the logs.
    fn fsyncs(&self) -> Option<u64> {
        self.ports.iter().map(|port| metric(*port, "etcd_disk_wal_fsync_duration_seconds_count")).sum()
    }
}

fn url(port: u16) -> String {
    format!("http://127.0.0.1:{port}")
}

fn metric(port: u16, name: &str) -> Option<u64> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).ok()?;
    stream.set_read_timeout(Some(Duration::from_secs(30))).ok()?;
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").ok()?;
    let mut page = String::new();
    stream.read_to_string(&mut page).ok()?;
    let value = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '))?;
    // Large numbers come with an exponent.
    value.parse::<f64>().ok().map(|value| value as u64)
}
