//! MariaDB Galera with three nodes on loopback. Every node syncs its InnoDB log at each commit and keeps the doublewrite
//! buffer; there is no binary log. A commit waits for the sync of its own node, and for the others only to have received it.

use std::{fs, path::Path, process::Command};

use anyhow::{Result, ensure};

use super::{
    System,
    pgbench::output,
    servers::{Servers, free_ports, installed},
};

pub struct Cluster {
    servers: Servers,
    /// The port for SQL of each node.
    ports: [u16; 3],
}

impl Cluster {
    pub fn start(directory: &Path) -> Result<Cluster> {
        let server = installed("/usr/sbin/mariadbd", "mariadb-server")?;
        let provider = installed("/usr/lib/galera/libgalera_smm.so", "galera-4")?;
        let ports: [u16; 9] = free_ports()?;
        let [sql_ports, group_ports, transfer_ports] = [0, 3, 6].map(|at| [ports[at], ports[at + 1], ports[at + 2]]);
        let user = format!("--user={}", output(Command::new("id").arg("-un"))?.trim());
        let empty = directory.join("galera");
        let mut install = Command::new("mariadb-install-db");
        install.args(["--no-defaults", &user, "--auth-root-authentication-method=normal", "--skip-test-db"]);
        output(install.arg(format!("--datadir={}", empty.display())))?;
        let mut servers = Servers::default();
        for node in 0..3 {
            let data = directory.join(format!("galera{node}"));
            output(Command::new("cp").arg("-a").args([&empty, &data]))?;
            let (sql, group, transfer) = (sql_ports[node], group_ports[node], transfer_ports[node]);
            // The first node founds the cluster.
            let peers: Vec<String> = group_ports[..node].iter().map(|port| format!("127.0.0.1:{port}")).collect();
            let pool = super::cache_mebibytes()?;
            let settings = format!(
                "[mariadbd]\n{SETTINGS}datadir = {}\nsocket = mariadb.sock\nport = {sql}\nwsrep_provider = {}\n\
                 wsrep_sst_receive_address = 127.0.0.1:{sql}\ninnodb_buffer_pool_size = {pool}M\n\
                 wsrep_node_name = node{node}\nwsrep_node_address = 127.0.0.1:{group}\nwsrep_cluster_address = gcomm://{}\n\
                 wsrep_provider_options = \"gmcast.listen_addr=tcp://127.0.0.1:{group};ist.recv_addr=127.0.0.1:{transfer}\"\n",
                data.display(),
                provider.display(),
                peers.join(","),
            );
            let file = data.with_extension("cnf");
            fs::write(&file, settings)?;
            let mut command = Command::new(server);
            command.arg(format!("--defaults-file={}", file.display())).arg(&user);
            servers.start(&mut command, data.with_extension("log"))?;
            let is_synced = || status(sql, "wsrep_local_state_comment").filter(|state| state == "Synced");
            servers.wait_for(&format!("node {} of Galera", node + 1), is_synced)?;
        }
        Ok(Cluster { servers, ports: sql_ports })
    }

    /// Runs a statement on the node to which the clients go.
    pub fn execute(&self, text: &str) -> Result<()> {
        query(self.ports[0], text).map(drop)
    }

    /// Fails unless the nodes are still one cluster and give the same answer, which they do only if they replicate.
    pub fn check_copies(&self, text: &str) -> Result<()> {
        let text = format!("SET wsrep_sync_wait = 1; {text}");
        let expected = query(self.ports[0], &text)?;
        for port in self.ports {
            ensure!(status(port, "wsrep_cluster_size").as_deref() == Some("3"), "Galera has lost a node");
            ensure!(query(port, &text)? == expected, "the nodes of Galera differ");
        }
        Ok(())
    }
}

/// A node that joins is filled by `mysqldump`, through its port for SQL; the default, rsync, would listen on all addresses.
const SETTINGS: &str = "bind_address = 127.0.0.1\ninnodb_flush_log_at_trx_commit = 1\ninnodb_doublewrite = ON\n\
    innodb_autoinc_lock_mode = 2\nbinlog_format = ROW\nmax_connections = 200\n\
    wsrep_on = ON\nwsrep_slave_threads = 4\nwsrep_sst_method = mysqldump\nwsrep_sst_auth = root:\n";

impl System for Cluster {
    fn name(&self) -> &'static str {
        "MariaDB Galera, three nodes"
    }

    /// The first node. Writers on several nodes would abort each other.
    fn url(&self) -> String {
        format!("mysql://root@127.0.0.1:{}/sbtest", self.ports[0])
    }

    fn cpu_seconds(&self) -> f64 {
        self.servers.cpu_seconds()
    }

    fn fsyncs(&self) -> Option<u64> {
        self.ports.iter().map(|port| status(*port, "Innodb_data_fsyncs")?.parse::<u64>().ok()).sum()
    }
}

fn status(port: u16, name: &str) -> Option<String> {
    Some(query(port, &format!("SHOW GLOBAL STATUS LIKE '{name}'")).ok()?.split_whitespace().nth(1)?.to_owned())
}

fn query(port: u16, text: &str) -> Result<String> {
    let mut client = Command::new("mariadb");
    client.args(["--no-defaults", "--batch", "--skip-column-names", "--user=root", "--host=127.0.0.1"]);
    output(client.args([format!("--port={port}"), format!("--execute={text}")]))
}
