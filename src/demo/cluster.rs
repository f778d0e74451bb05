//! The processes of a demo cluster: which, where, and whether they run.

use std::{
    collections::BTreeMap,
    env, fs,
    net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener},
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use anyhow::{Context, Result, bail};
use base::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use storage::shell::{listen_on_lasting_port, monotonic_now};
use tokio::process::{Child, Command};
use tokio_postgres::{NoTls, SimpleQueryMessage};

use super::sample;
use crate::{
    config::{DEFAULT_SQL_ADDR, DEFAULT_WEB_ADDR, NodeList},
    process::{ProcessId, StopSignal},
    secrets::{self, Secrets, random_password, write_private},
};

/// How long a process may take to stop by itself.
const STOP_PATIENCE: Duration = Duration::from_secs(15);

/// How long a gateway may take to answer a short question before it is asked again.
const QUESTION_TIMEOUT: Duration = Duration::from_secs(5);

/// The tiers, lowest first: they start in this order and stop in the reverse.
const ROLES: [&str; 3] = ["node", "gateway", "web"];

const ANY_PORT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// What the cluster consists of, as kept in `demo.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Plan {
    /// A name that no other cluster has: ports are used again, and nodes of different clusters must never talk.
    pub cluster: String,
    pub sample_loaded: bool,
    /// Clients are trusted.
    #[serde(default)]
    pub insecure: bool,
    /// The password that the role `locus` was given; whoever may read this file may have it.
    #[serde(default)]
    pub owner_password: Option<String>,
    /// The `locus demo` in the foreground that minds the processes.
    pub supervisor: Option<ProcessId>,
    /// Nodes, then gateways, then the page.
    pub processes: Vec<Process>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Process {
    /// One of [`ROLES`].
    pub role: String,
    pub id: u64,
    pub addr: SocketAddr,
    /// Of a node that serves SQL itself.
    #[serde(default)]
    pub sql_addr: Option<SocketAddr>,
    pub data: Option<PathBuf>,
    pub log: PathBuf,
    /// The command that starts it, the same each time.
    pub command: Vec<String>,
    pub process: Option<ProcessId>,
}

impl Process {
    pub fn is_alive(&self) -> bool {
        self.process.is_some_and(ProcessId::is_alive)
    }

    fn name(&self) -> String {
        format!("{} {}", self.role, self.id)
    }

    /// Where it serves SQL, if it does.
    fn serves_sql(&self) -> Option<SocketAddr> {
        if self.role == "gateway" { Some(self.addr) } else { self.sql_addr }
    }

    /// Of a process that serves SQL, for the role that owns the system.
    fn url(&self, password: Option<&str>) -> String {
        let password = password.map_or(String::new(), |password| format!(":{password}"));
        format!("postgresql://locus{password}@{}/locus", self.sql_addr.unwrap_or(self.addr))
    }
}

impl Plan {
    fn path(directory: &Path) -> PathBuf {
        directory.join("demo.json")
    }

    pub fn existing(directory: &Path) -> Result<Plan> {
        let path = Plan::path(directory);
        let text = fs::read_to_string(&path).with_context(|| format!("no demo cluster in {}", directory.display()))?;
        serde_json::from_str(&text).with_context(|| format!("{} is damaged", path.display()))
    }

    pub fn load_or_new(directory: &Path) -> Result<Plan> {
        if Plan::path(directory).exists() {
            return Plan::existing(directory);
        }
        let cluster = format!("demo-{:016x}", storage::shell::random_u64());
        Ok(Plan {
            cluster,
            sample_loaded: false,
            insecure: false,
            owner_password: None,
            supervisor: None,
            processes: Vec::new(),
        })
    }

    pub fn save(&self, directory: &Path) -> Result<()> {
        write_private(&Plan::path(directory), serde_json::to_string_pretty(self)?.as_bytes())
    }

    fn count(&self, role: &str) -> u64 {
        self.processes.iter().filter(|process| process.role == role).count() as u64
    }

    /// Brings the numbers of nodes and gateways to what is asked for.
    pub fn shape(&mut self, directory: &Path, nodes: Option<u64>, gateways: Option<u64>) -> Result<()> {
        let existing = self.count("node");
        let nodes = nodes.unwrap_or(if existing > 0 { existing } else { 3 });
        if existing > 0 && nodes != existing {
            bail!("this data belongs to a cluster of {existing} nodes; it cannot be made one of {nodes} yet");
        }
        let gateways = gateways.unwrap_or(if existing > 0 { self.count("gateway") } else { 1 });
        if nodes == 0 {
            bail!("a cluster needs at least one node");
        }
        if (gateways == 0) != (self.count("gateway") == 0) && self.processes.iter().any(Process::is_alive) {
            bail!("SQL cannot move between nodes and gateways while they run; stop the cluster first");
        }
        if nodes.is_multiple_of(2) {
            bail!(
                "a cluster has an odd number of nodes, not {nodes}: one more than {} bears no more losses",
                nodes - 1
            );
        }
        // SQL keeps its ports when it moves between nodes and gateways.
        let sql_addrs: Vec<SocketAddr> = self.processes.iter().filter_map(Process::serves_sql).collect();
        let sql_addr_of = |id: u64| sql_addrs.get(id as usize - 1).copied().unwrap_or(ANY_PORT);
        let (mut kept, surplus): (Vec<Process>, Vec<Process>) =
            self.processes.drain(..).partition(|process| process.role != "gateway" || process.id <= gateways);
        if surplus.iter().any(Process::is_alive) {
            bail!("more gateways than that are running; stop the cluster first");
        }
        for (role, count) in [("node", nodes), ("gateway", gateways), ("web", 1)] {
            for id in 1..=count {
                if !kept.iter().any(|process| process.role == role && process.id == id) {
                    kept.push(Process {
                        role: role.to_owned(),
                        id,
                        addr: if role == "gateway" { sql_addr_of(id) } else { ANY_PORT },
                        sql_addr: None,
                        data: (role == "node").then(|| directory.join(format!("node-{id}"))),
                        log: directory.join("logs").join(format!("{role}-{id}.log")),
                        command: Vec::new(),
                        process: None,
                    });
                }
            }
        }
        for node in kept.iter_mut().filter(|process| process.role == "node") {
            node.sql_addr = (gateways == 0).then(|| sql_addr_of(node.id));
        }
        kept.sort_by_key(|process| (ROLES.iter().position(|role| *role == process.role), process.id));
        self.processes = kept;
        Ok(())
    }

    pub fn secrets(directory: &Path) -> PathBuf {
        directory.join("secrets")
    }

    /// Gives every process an address that is free. Ports of earlier runs are kept where possible; those of nodes must be
    /// while another node still runs, because that one knows them.
    pub fn choose_ports(
        &mut self,
        directory: &Path,
        sql_addr: Option<SocketAddr>,
        web_addr: Option<SocketAddr>,
    ) -> Result<()> {
        let node_runs = self.processes.iter().any(|process| process.role == "node" && process.is_alive());
        // Held until all are chosen, so that no two get the same one.
        let mut held = Vec::new();
        for process in &mut self.processes {
            if process.is_alive() {
                continue;
            }
            let (chosen, usual) = match process.role.as_str() {
                "gateway" => (sql_addr, Some(DEFAULT_SQL_ADDR)),
                "web" => (web_addr, Some(DEFAULT_WEB_ADDR)),
                _ => (None, None),
            };
            let mut hold = |wanted: SocketAddr, is_fixed: bool| {
                let listener = listen(wanted, is_fixed)?;
                let addr = listener.local_addr()?;
                held.push(listener);
                anyhow::Ok(addr)
            };
            let is_chosen = |chosen: Option<SocketAddr>| chosen.is_some_and(|addr| addr.port() != 0);
            let wanted = wanted_addr(process.id, process.addr, chosen, usual)?;
            process.addr = match process.role == "node" && node_runs {
                true => {
                    hold(wanted, true).with_context(|| format!("the port of {} ({wanted}) is taken", process.name()))?
                }
                false => hold(wanted, is_chosen(chosen))?,
            };
            if let Some(before) = process.sql_addr {
                let wanted = wanted_addr(process.id, before, sql_addr, Some(DEFAULT_SQL_ADDR))?;
                process.sql_addr = Some(hold(wanted, is_chosen(sql_addr))?);
            }
        }
        self.set_commands(directory)
    }

    fn set_commands(&mut self, directory: &Path) -> Result<()> {
        let program = env::current_exe().context("where is this program?")?.display().to_string();
        let nodes: BTreeMap<NodeId, String> = self
            .processes
            .iter()
            .filter(|process| process.role == "node")
            .map(|process| (NodeId(process.id), process.addr.to_string()))
            .collect();
        let nodes = NodeList(nodes).to_string();
        let secrets = Plan::secrets(directory).display().to_string();
        let temp = directory.join("temp").display().to_string();
        let gateway =
            self.processes.iter().find_map(Process::serves_sql).map(|addr| secrets::reachable(addr).to_string());
        let gateway = gateway.unwrap_or_default();
        let authority = secrets::trusted(&Plan::secrets(directory)).display().to_string();
        for process in &mut self.processes {
            let addr = process.addr.to_string();
            let sql_addr = process.sql_addr.map(|addr| addr.to_string());
            let id = process.id.to_string();
            let data = process.data.as_ref().map(|data| data.display().to_string()).unwrap_or_default();
            let cluster = self.cluster.as_str();
            let own = match process.role.as_str() {
                "node" => {
                    let sql = sql_addr.iter().flat_map(|addr| ["--sql-addr", addr]);
                    ["node", "--id", &id, "--listen", &addr, "--peers", &nodes, "--data", &data]
                        .into_iter()
                        .chain(sql)
                        .collect()
                }
                "gateway" => vec!["gateway", "--sql-addr", &addr, "--nodes", &nodes, "--temp-dir", &temp],
                _ if self.insecure => vec!["web", "--listen", &addr, "--gateway", &gateway],
                _ => vec!["web", "--listen", &addr, "--gateway", &gateway, "--web-gateway-ca", &authority],
            };
            let shared = ["--secrets", &secrets, "--cluster", cluster];
            let shared = shared.into_iter().chain(self.insecure.then_some("--insecure"));
            let words = [program.as_str()].into_iter().chain(own).chain(shared.filter(|_| process.role != "web"));
            process.command = words.map(str::to_owned).collect();
        }
        Ok(())
    }

    /// Every client can use them as they are: they carry the password.
    pub fn sql_urls(&self) -> Vec<String> {
        let password = self.owner_password.as_deref().filter(|_| !self.insecure);
        self.gateways().map(|gateway| gateway.url(password)).collect()
    }

    /// The processes that serve SQL.
    fn gateways(&self) -> impl Iterator<Item = &Process> {
        self.processes.iter().filter(|process| process.serves_sql().is_some())
    }

    /// Where the page is.
    pub fn page_url(&self) -> Option<String> {
        self.first("web").map(|web| format!("http://{}/", web.addr))
    }

    fn first(&self, role: &str) -> Option<&Process> {
        self.processes.iter().find(|process| process.role == role)
    }

    /// For people and programs: what `--json` writes.
    pub fn report(&self, with_state: bool) -> Value {
        let process = |process: &Process| {
            let mut value = json!({
                "role": process.role,
                "id": process.id,
                "pid": process.process.map(|process| process.pid),
                "addr": process.addr,
                "data": process.data,
                "log": process.log,
                "command": process.command,
            });
            if with_state {
                value["running"] = json!(process.is_alive());
            }
            value
        };
        json!({
            "sql_urls": self.sql_urls(),
            "page_url": self.page_url(),
            "cluster": self.cluster,
            "processes": self.processes.iter().map(process).collect::<Vec<Value>>(),
        })
    }

    pub fn write_report(&self, path: &Path) -> Result<()> {
        write_private(path, serde_json::to_string_pretty(&self.report(false))?.as_bytes())
    }

    /// Stops those processes, nodes last; how many there were.
    pub async fn stop_processes(&self, which: impl Fn(&Process) -> bool) -> usize {
        let mut stopped = 0;
        for role in ROLES.into_iter().rev() {
            let running: Vec<ProcessId> = self
                .processes
                .iter()
                .filter(|process| process.role == role && which(process))
                .filter_map(|process| process.process.filter(|process| process.is_alive()))
                .collect();
            stopped += running.len();
            let mut tasks = tokio::task::JoinSet::new();
            for process in running {
                tasks.spawn(process.stop(STOP_PATIENCE));
            }
            tasks.join_all().await;
        }
        stopped
    }
}

/// Where a process shall listen: as it was told, as before, or as usual; the further ones of a role on the ports after it.
fn wanted_addr(id: u64, before: SocketAddr, chosen: Option<SocketAddr>, usual: Option<&str>) -> Result<SocketAddr> {
    let base = match (chosen, usual) {
        (Some(addr), _) if addr.port() == 0 => return Ok(addr),
        (Some(addr), _) => addr,
        (None, Some(usual)) if before.port() == 0 => usual.parse()?,
        _ => return Ok(before),
    };
    let offset = u16::try_from(id - 1).ok().and_then(|offset| base.port().checked_add(offset));
    Ok(SocketAddr::new(base.ip(), offset.context("no port left for so many")?))
}

/// Listens on `wanted`; on any free port where that has none, or is taken and not `is_fixed`.
fn listen(wanted: SocketAddr, is_fixed: bool) -> Result<TcpListener> {
    match (wanted.port() != 0).then(|| TcpListener::bind(wanted)) {
        Some(Ok(listener)) => Ok(listener),
        Some(Err(error)) if is_fixed => Err(error).with_context(|| format!("cannot listen on {wanted}")),
        _ => listen_on_lasting_port(wanted.ip()).context("no free port"),
    }
}

/// The processes that this one has started.
pub struct Cluster {
    pub plan: Plan,
    directory: PathBuf,
    background: bool,
    children: Vec<(String, Child)>,
    failed: Vec<String>,
}

impl Cluster {
    pub fn new(plan: Plan, directory: PathBuf, background: bool) -> Cluster {
        Cluster { plan, directory, background, children: Vec::new(), failed: Vec::new() }
    }

    /// Starts what does not run, waits until SQL answers at every gateway, and loads the sample data the first time.
    pub async fn bring_up(&mut self, patience: Duration, with_sample: bool) -> Result<()> {
        // Before the gateways, which would otherwise all make them at once.
        Secrets::open(&Plan::secrets(&self.directory))?;
        for position in 0..self.plan.processes.len() {
            if !self.plan.processes[position].is_alive() {
                self.spawn(position)?;
            }
        }
        self.plan.save(&self.directory)?;
        let gateways: Vec<Process> = self.plan.gateways().cloned().collect();
        for gateway in &gateways {
            self.wait_for(gateway, patience).await?;
        }
        if !self.plan.insecure && self.plan.owner_password.is_none() {
            let password = random_password();
            let statement = format!("ALTER ROLE locus PASSWORD '{password}'");
            run(&self.owner_url(&gateways[0])?, &statement).await.context("cannot give the owner a password")?;
            self.plan.owner_password = Some(password);
            self.plan.save(&self.directory)?;
        }
        if with_sample && !self.plan.sample_loaded {
            let url = self.owner_url(&gateways[0])?;
            run(&url, &sample::script()).await.context("cannot load the sample data")?;
            self.plan.sample_loaded = true;
            self.plan.save(&self.directory)?;
        }
        self.wait_for_nodes(&gateways[0], patience).await
    }

    /// The URL of a gateway for whoever owns the directory; good for a minute, whatever the password is by now.
    fn owner_url(&self, gateway: &Process) -> Result<String> {
        let pass = match self.plan.insecure {
            true => None,
            false => Some(Secrets::existing(&Plan::secrets(&self.directory))?.owner_pass()),
        };
        Ok(gateway.url(pass.as_deref()))
    }

    fn spawn(&mut self, position: usize) -> Result<()> {
        let process = &mut self.plan.processes[position];
        let log = fs::OpenOptions::new().create(true).append(true).open(&process.log);
        let log = log.with_context(|| format!("cannot write {}", process.log.display()))?;
        let (program, arguments) = process.command.split_first().context("no command")?;
        let mut command = Command::new(program);
        command.args(arguments).stdout(log.try_clone()?).stderr(log);
        // A group of its own: Ctrl-C in the terminal reaches this process only, which then stops the others in order.
        command.process_group(0);
        if self.background {
            command.stdin(Stdio::null());
        } else {
            // The pipe ends with this process, however it ends; that stops the child.
            command.arg("--stop-with-stdin").stdin(Stdio::piped());
        }
        let child = command.spawn().with_context(|| format!("cannot start {}", process.name()))?;
        process.process = child.id().and_then(ProcessId::of);
        self.children.push((process.name(), child));
        Ok(())
    }

    /// Waits until a gateway answers.
    async fn wait_for(&mut self, gateway: &Process, patience: Duration) -> Result<()> {
        let end = monotonic_now() + patience;
        loop {
            let url = self.owner_url(gateway)?;
            let Err(error) = ask(&url, "SELECT 1").await else { return Ok(()) };
            self.note_ended()?;
            if monotonic_now() >= end {
                let logs = self.directory.join("logs");
                bail!("SQL does not answer after {} s ({error:#}); see {}", patience.as_secs(), logs.display());
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Waits until every node answers or has ended.
    async fn wait_for_nodes(&mut self, gateway: &Process, patience: Duration) -> Result<()> {
        let end = monotonic_now() + patience;
        loop {
            let url = self.owner_url(gateway)?;
            let silent = ask(&url, "SELECT node_id FROM locus.nodes WHERE NOT is_live").await;
            self.note_ended()?;
            let is_silent = |process: &&Process| match &silent {
                Ok(silent) => silent.contains(&process.id.to_string()),
                Err(_) => true,
            };
            let nodes = self.plan.processes.iter().filter(|process| process.role == "node" && process.is_alive());
            let waiting: Vec<String> = nodes.filter(is_silent).map(Process::name).collect();
            if waiting.is_empty() {
                return Ok(());
            }
            if monotonic_now() >= end {
                let silent = |name: &String| format!("{name} does not answer\n{}", self.log_tail(name));
                self.failed.extend(waiting.iter().map(silent).collect::<Vec<_>>());
                return Ok(());
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    /// Takes notice of processes that have ended instead of starting. An error when the others cannot do without.
    fn note_ended(&mut self) -> Result<()> {
        while let Some(name) = take_ended(&mut self.children) {
            let what = format!("{name} did not start\n{}", self.log_tail(&name));
            let nodes = || self.plan.processes.iter().filter(|process| process.role == "node");
            let is_node = nodes().any(|process| process.name() == name);
            if !is_node
                || self.plan.count("gateway") == 0
                || nodes().filter(|node| node.is_alive()).count() <= nodes().count() / 2
            {
                bail!(what);
            }
            self.failed.push(what);
        }
        Ok(())
    }

    /// The nodes that did not start, and the last lines of their logs. The others serve without them.
    pub fn failed(&self) -> &[String] {
        &self.failed
    }

    fn log_tail(&self, name: &str) -> String {
        let log = self.plan.processes.iter().find(|process| process.name() == name).map(|process| &process.log);
        let text = log.and_then(|log| fs::read_to_string(log).ok()).unwrap_or_default();
        let lines: Vec<&str> = text.lines().collect();
        lines[lines.len().saturating_sub(10)..].join("\n")
    }

    /// In the foreground: minds the processes until it is told to stop or none is left.
    pub async fn watch(&mut self, stop: &mut StopSignal) {
        while !self.children.is_empty() {
            tokio::select! {
                () = stop.raised() => return,
                name = any_ended(&mut self.children) => {
                    println!("{name} has ended; start it again with");
                    let ended = self.plan.processes.iter().find(|process| process.name() == name);
                    println!("  {}", ended.map_or(String::new(), |process| process.command.join(" ")));
                }
            }
        }
    }

    /// Stops what this process has started.
    pub async fn shut_down(&mut self) {
        let names: Vec<String> = self.children.iter().map(|(name, _)| name.clone()).collect();
        self.plan.stop_processes(|process| names.contains(&process.name())).await;
        for (_, child) in &mut self.children {
            // It has ended; this only takes notice.
            let _ = child.try_wait();
        }
    }
}

/// Waits until one of the children ends, and takes it out of the list.
async fn any_ended(children: &mut Vec<(String, Child)>) -> String {
    loop {
        if let Some(name) = take_ended(children) {
            return name;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

fn take_ended(children: &mut Vec<(String, Child)>) -> Option<String> {
    let ended = children.iter_mut().position(|(_, child)| matches!(child.try_wait(), Ok(Some(_))));
    ended.map(|position| children.remove(position).0)
}

/// A short question to a gateway; the first column of the answer.
async fn ask(url: &str, text: &str) -> Result<Vec<String>> {
    tokio::time::timeout(QUESTION_TIMEOUT, run(url, text)).await.context("no answer")?
}

async fn run(url: &str, text: &str) -> Result<Vec<String>> {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await?;
    let rows = tokio::select! {
        outcome = client.simple_query(text) => outcome?,
        ended = connection => return ended.map_err(Into::into).and_then(|()| bail!("connection closed")),
    };
    let first = |message: &SimpleQueryMessage| match message {
        SimpleQueryMessage::Row(row) => row.get(0).map(str::to_owned),
        _ => None,
    };
    Ok(rows.iter().filter_map(first).collect())
}

#[cfg(test)]
#[path = "cluster_test.rs"]
mod tests;
