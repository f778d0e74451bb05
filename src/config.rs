//! What can be set, and where it comes from: flags, then `LOCUS_*` (both by clap), then the file, then the defaults below.

use std::{
    collections::BTreeMap,
    env, fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context, Result, bail};
use base::NodeId;
use clap::Args;
use serde::Deserialize;

use crate::planted::PlantedFault;
use crate::process::{FileUse, share_of_files};

pub const DEFAULT_SQL_ADDR: &str = "127.0.0.1:7432";
pub const DEFAULT_WEB_ADDR: &str = "127.0.0.1:7480";
pub const DEFAULT_URL: &str = "postgresql://locus@127.0.0.1:7432/locus";
pub const DEFAULT_CLUSTER: &str = "locus";

/// The configuration file.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct File {
    pub log: Option<String>,
    pub cluster: Option<String>,
    pub data: Option<PathBuf>,
    #[serde(deserialize_with = "listen_address_in_file")]
    pub sql_addr: Option<SocketAddr>,
    /// Of a node that serves SQL itself. Not `sql_addr`: nodes and gateways may share a file.
    #[serde(deserialize_with = "listen_address_in_file")]
    pub node_sql_addr: Option<SocketAddr>,
    #[serde(deserialize_with = "listen_address_in_file")]
    pub metrics_addr: Option<SocketAddr>,
    pub otlp: crate::traces::Collector,
    pub trace_ratio: Option<f64>,
    /// Of a node; and of a gateway where its own part does not say.
    pub secrets: Option<PathBuf>,
    pub insecure: Option<bool>,
    /// Of nodes and gateways that fetch their certificates: where the authority answers, and a token to join with.
    pub authority: Option<String>,
    pub token: Option<String>,
    /// Of a node that is no founder: the address of any member.
    pub join: Option<String>,
    /// Of a node: where others reach it.
    pub advertise: Option<String>,
    /// The nodes of the cluster: `nodes = { 1 = "10.0.0.1:7501", … }`.
    pub nodes: BTreeMap<String, String>,
    pub node: NodeSettings,
    pub gateway: GatewaySettings,
    #[serde(deserialize_with = "listen_address_in_file")]
    pub web_addr: Option<SocketAddr>,
    /// The gateway that `locus web` relays to.
    pub web_gateway: Option<String>,
    pub web: crate::web::WebSettings,
    /// What this process speaks: the versions of the binary, unless a test gives others.
    #[serde(skip)]
    pub versions: storage::Versions,
}

/// How much a node takes for itself.
#[derive(Args, Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct NodeSettings {
    /// Where the node stands, the widest tier first: region=eu,zone=eu-1. The copies of a range are kept as far apart as can be
    #[arg(long, env = "LOCUS_LOCALITY", value_name = "TIERS")]
    pub locality: Option<storage::Locality>,
    /// Memory for blocks of stored data, in bytes [default: a sixteenth of the machine's or container's, at least 268435456]
    #[arg(long, env = "LOCUS_BLOCK_CACHE_BYTES", value_name = "BYTES")]
    pub block_cache_bytes: Option<usize>,
    /// Memory for the columns of tables that are scanned again and again, in bytes; 0: none [default: 1073741824]
    #[arg(long, env = "LOCUS_COLUMN_CACHE_BYTES", value_name = "BYTES")]
    pub column_cache_bytes: Option<usize>,
    /// Memory for the rows that short scans read again and again, in bytes; 0: none [default: 134217728]
    #[arg(long, env = "LOCUS_ROW_CACHE_BYTES", value_name = "BYTES")]
    pub row_cache_bytes: Option<usize>,
    /// Memory of one table of new data, in bytes; when full it is written out
    #[arg(long, env = "LOCUS_WRITE_BUFFER_BYTES", value_name = "BYTES")]
    pub write_buffer_bytes: Option<usize>,
    /// A range that is greater than this is split, in bytes; the same on all nodes
    #[arg(long, env = "LOCUS_SPLIT_BYTES", value_name = "BYTES")]
    pub split_bytes: Option<u64>,
    /// A range with more requests per second is hot, and is split where that shares them out; 0: never. The same on all nodes
    /// [default: 2500]
    #[arg(long, env = "LOCUS_SPLIT_LOAD", value_name = "REQUESTS")]
    pub split_load: Option<u64>,
    /// A small range that has been cold for so long is merged into its neighbour, in seconds; 0: only by UNSPLIT and DROP. The same
    /// on all nodes [default: 300]
    #[arg(long, env = "LOCUS_MERGE_AFTER", value_name = "SECONDS")]
    pub merge_after: Option<u64>,
    /// Log entries kept in memory, in bytes
    #[arg(long, env = "LOCUS_LOG_BYTES_MAX", value_name = "BYTES")]
    pub log_bytes_max: Option<u64>,
    /// The replicas of a node that has been silent for so long are replaced, in seconds; the same on all nodes [default: 300]
    #[arg(long, env = "LOCUS_DEAD_AFTER", value_name = "SECONDS")]
    pub dead_after: Option<u64>,
    /// The copies of each range are read and compared once in this time, in seconds; 0: only by `locus check` [default: 86400]
    #[arg(long, env = "LOCUS_CHECK_INTERVAL", value_name = "SECONDS")]
    pub check_interval: Option<u32>,
    /// Believe this node's disk although it has lost writes that were reported as done: they are given up. For the last resort,
    /// on all nodes that are left
    #[arg(long, env = "LOCUS_ACCEPT_LOST_WRITES", num_args = 0..=1, default_missing_value = "true", value_name = "BOOL")]
    pub accept_lost_writes: Option<bool>,
    /// Given for all tiers at once: see [`File::plant`].
    #[arg(skip)]
    #[serde(skip)]
    pub planted_fault: Option<PlantedFault>,
}

/// How soon a gateway plans with the statistics that another one has stored.
const STATISTICS_INTERVAL: Duration = Duration::from_secs(2);
const ANALYZE_INTERVAL: Duration = Duration::from_secs(10);

/// How much a gateway takes for itself and its clients.
#[derive(Args, Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct GatewaySettings {
    /// Sessions at the same time
    #[arg(long, env = "LOCUS_CONNECTIONS_MAX", value_name = "COUNT")]
    pub connections_max: Option<usize>,
    /// Greatest message of a client, in bytes
    #[arg(long, env = "LOCUS_MESSAGE_BYTES_MAX", value_name = "BYTES")]
    pub message_bytes_max: Option<usize>,
    /// Memory of one statement, in bytes
    #[arg(long, env = "LOCUS_STATEMENT_MEMORY_BYTES_MAX", value_name = "BYTES")]
    pub statement_memory_bytes_max: Option<usize>,
    /// Memory of all statements together, in bytes
    #[arg(long, env = "LOCUS_MEMORY_BYTES_MAX", value_name = "BYTES")]
    pub memory_bytes_max: Option<usize>,
    /// Directory of temporary files, for what statements do not keep in memory (`work_mem`) [default: the system's]
    #[arg(long, env = "LOCUS_TEMP_DIR", value_name = "DIR")]
    pub temp_dir: Option<PathBuf>,
    /// How long one operation may wait for the cluster before its statement fails, in seconds
    #[arg(long, env = "LOCUS_OPERATION_TIMEOUT_SECONDS", value_name = "SECONDS")]
    pub operation_timeout_seconds: Option<u64>,
    /// How long old versions of rows are kept at least, in seconds, and not less than four operations may take; the same on all
    /// gateways
    #[arg(long, env = "LOCUS_RETENTION_SECONDS", value_name = "SECONDS")]
    pub retention_seconds: Option<u64>,
    /// How long old versions are kept at most for a replication slot, a backup or a restore that needs them, in seconds; who is
    /// further behind fails; the same on all gateways [default: 86400]
    #[arg(long, env = "LOCUS_RETENTION_MAX_SECONDS", value_name = "SECONDS")]
    pub retention_max_seconds: Option<u64>,
    /// How often to look for tables that have changed enough to be analysed, in seconds; 0: only ANALYZE makes statistics
    /// [default: 10]
    #[arg(long, env = "LOCUS_ANALYZE_INTERVAL_SECONDS", value_name = "SECONDS")]
    pub analyze_interval_seconds: Option<u64>,
    /// Given for all tiers at once: see [`File::plant`].
    #[arg(skip)]
    #[serde(skip)]
    pub planted_fault: Option<PlantedFault>,
    /// Directory of the cluster's authority and this process's certificates, made on first use where the authority's key is. Where
    /// SQL is served it also has the cluster's key, the same everywhere
    #[arg(long, env = "LOCUS_SECRETS", value_name = "DIR")]
    pub secrets: Option<PathBuf>,
    /// Trust whoever connects to be who it says it is, and encrypt nothing: for benchmarks. SQL is served on loopback only
    #[arg(long, env = "LOCUS_INSECURE", num_args = 0..=1, default_missing_value = "true", value_name = "BOOL")]
    pub insecure: Option<bool>,
}

impl File {
    pub fn load(path: Option<&Path>) -> Result<File> {
        let Some(path) = path else { return Ok(File::default()) };
        let text = fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
        toml::from_str(&text).with_context(|| format!("in {}", path.display()))
    }

    /// Gives every tier the same bug.
    pub fn plant(&mut self, fault: Option<PlantedFault>) {
        self.node.planted_fault = fault;
        self.gateway.planted_fault = fault;
    }

    pub fn gateway_settings(&self) -> GatewaySettings {
        let mut settings = self.gateway.clone();
        settings.secrets = settings.secrets.or_else(|| self.secrets.clone());
        settings.insecure = settings.insecure.or(self.insecure);
        settings
    }

    pub fn nodes(&self) -> Result<BTreeMap<NodeId, String>> {
        let entries = self.nodes.iter().map(|(id, address)| node_entry(id, address));
        entries.collect::<Result<_>>().context("in the configuration file's `nodes`")
    }
}

/// Takes each setting from the first side that has it.
macro_rules! first_of {
    ($flags:expr, $file:expr, $kind:ident { $($field:ident),* $(,)? }) => {
        $kind { $($field: $flags.$field.clone().or_else(|| $file.$field.clone())),* }
    };
}

impl NodeSettings {
    pub fn over(&self, file: &NodeSettings) -> NodeSettings {
        first_of!(
            self,
            file,
            NodeSettings {
                locality,
                block_cache_bytes,
                column_cache_bytes,
                row_cache_bytes,
                write_buffer_bytes,
                split_bytes,
                split_load,
                merge_after,
                log_bytes_max,
                dead_after,
                check_interval,
                accept_lost_writes,
                planted_fault,
            }
        )
    }

    pub fn apply(&self, options: &mut storage::shell::NodeOptions) {
        set(&mut options.store.locality, self.locality.clone());
        let share = storage::shell::usable_memory_bytes().map_or(0, |bytes| (bytes / 16) as usize);
        options.rocks.block_cache_bytes = self.block_cache_bytes.unwrap_or(share.max(options.rocks.block_cache_bytes));
        set(&mut options.rocks.write_buffer_bytes, self.write_buffer_bytes);
        set(&mut options.store.split_bytes, self.split_bytes);
        let unless_zero = |value: u64| (value > 0).then_some(value);
        set(&mut options.store.split_load, self.split_load.map(unless_zero));
        set(&mut options.store.merge_after, self.merge_after.map(|after| unless_zero(after).map(Duration::from_secs)));
        set(&mut options.store.log_bytes_max, self.log_bytes_max);
        set(&mut options.store.dead_after, self.dead_after.map(Duration::from_secs));
        let check_interval = |seconds| (seconds > 0).then(|| Duration::from_secs(u64::from(seconds)));
        set(&mut options.store.check_interval, self.check_interval.map(check_interval));
        set(&mut options.store.accept_lost_writes, self.accept_lost_writes);
        set(&mut options.store.faults, self.planted_fault.map(PlantedFault::in_storage));
    }

    /// Of the leader side of transactions.
    pub fn leaders(&self) -> txn::server::Options {
        let mut options = txn::server::Options::default();
        options.limits.clock = storage::shell::worked;
        options.outside_limits.clock = storage::shell::worked;
        let cache_of = |bytes_max| txn::ColumnCache::new(bytes_max, txn::SegmentLimits::default()).into();
        set(&mut options.columns, self.column_cache_bytes.map(cache_of));
        let cache_of = |bytes_max| txn::RowCache::new(txn::RowCacheOptions { bytes_max, ..Default::default() }).into();
        set(&mut options.rows, self.row_cache_bytes.map(cache_of));
        set(&mut options.faults, self.planted_fault.map(PlantedFault::on_leaders));
        options
    }
}

impl GatewaySettings {
    pub fn over(&self, file: &GatewaySettings) -> GatewaySettings {
        first_of!(
            self,
            file,
            GatewaySettings {
                connections_max,
                message_bytes_max,
                statement_memory_bytes_max,
                memory_bytes_max,
                temp_dir,
                operation_timeout_seconds,
                retention_seconds,
                retention_max_seconds,
                analyze_interval_seconds,
                planted_fault,
                secrets,
                insecure,
            }
        )
    }

    pub fn is_insecure(&self) -> bool {
        self.insecure.unwrap_or(false)
    }

    pub fn gateway(&self) -> ::gateway::Options {
        let mut options =
            ::gateway::Options { strangers_max: share_of_files(FileUse::Strangers), ..Default::default() };
        set(&mut options.connections_max, self.connections_max);
        let affordable = share_of_files(FileUse::Sessions);
        if options.connections_max > affordable {
            tracing::warn!("the limit of open files (ulimit -Hn) allows {affordable} sessions only");
            options.connections_max = affordable;
        }
        set(&mut options.message_bytes_max, self.message_bytes_max);
        options
    }

    pub fn database(&self) -> Result<sql::session::Options> {
        let temp_dir = self.temp_dir.clone().unwrap_or_else(env::temp_dir);
        let scratch = ::gateway::TempDirectory::new(&temp_dir)
            .with_context(|| format!("cannot keep temporary files in {} (--temp-dir)", temp_dir.display()))?;
        let mut options = sql::session::Options { scratch: Arc::new(scratch), ..Default::default() };
        options.temp_files_max = share_of_files(FileUse::TempFiles);
        options.backup.archives = Some(Arc::new(crate::backup::Locations));
        set(&mut options.statement_memory_bytes_max, self.statement_memory_bytes_max);
        set(&mut options.memory_bytes_max, self.memory_bytes_max);
        set(&mut options.retention, self.retention_seconds.map(Duration::from_secs));
        set(&mut options.retention_max, self.retention_max_seconds.map(Duration::from_secs));
        options.statistics_interval = Some(STATISTICS_INTERVAL);
        let analyze_interval = self.analyze_interval_seconds.map_or(ANALYZE_INTERVAL, Duration::from_secs);
        options.analyze_interval = Some(analyze_interval).filter(|interval| !interval.is_zero());
        set(&mut options.faults, self.planted_fault.map(PlantedFault::in_sessions));
        Ok(options)
    }

    pub fn transactions(&self) -> txn::Options {
        let mut options = txn::Options::default();
        // The machines of a cluster are taken to be alike.
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        options.pieces_at_once = options.pieces_at_once.max(cores);
        set(&mut options.operation_timeout, self.operation_timeout_seconds.map(Duration::from_secs));
        set(&mut options.faults, self.planted_fault.map(PlantedFault::in_coordinators));
        options
    }
}

fn set<T>(target: &mut T, value: Option<T>) {
    if let Some(value) = value {
        *target = value;
    }
}

/// The value of `--nodes` and `--peers`: `1=host:port,2=host:port`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeList(pub BTreeMap<NodeId, String>);

impl std::str::FromStr for NodeList {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<NodeList> {
        let mut nodes = BTreeMap::new();
        for entry in text.split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
            let (id, address) = entry.split_once('=').context("expected ID=HOST:PORT, separated by commas")?;
            let (id, address) = node_entry(id, address)?;
            if nodes.insert(id, address).is_some() {
                bail!("node {} is listed twice", id.0);
            }
        }
        Ok(NodeList(nodes))
    }
}

impl std::fmt::Display for NodeList {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        for (position, (id, address)) in self.0.iter().enumerate() {
            let comma = if position == 0 { "" } else { "," };
            write!(f, "{comma}{}={address}", id.0)?;
        }
        Ok(())
    }
}

fn node_entry(id: &str, address: &str) -> Result<(NodeId, String)> {
    let number: u64 = id.trim().parse().with_context(|| format!("\"{id}\" is not a node id"))?;
    if number == 0 || !address.contains(':') {
        bail!("expected a node id from 1 on and HOST:PORT, not \"{id}={address}\"");
    }
    Ok((NodeId(number), address.trim().to_owned()))
}

/// Where data is kept when nobody says otherwise.
pub fn default_data(kind: &str) -> PathBuf {
    let base = env::var_os("XDG_DATA_HOME")
        .map(PathBuf::from)
        .or_else(|| env::var_os("HOME").map(|home| Path::new(&home).join(".local/share")))
        .unwrap_or_else(|| PathBuf::from("."));
    base.join("locus").join(kind)
}

/// Reads `HOST:PORT` as an address to listen on. Of the addresses of a name the first of IPv4 counts, if it has any.
pub fn listen_address(text: &str) -> std::io::Result<SocketAddr> {
    let found = std::net::ToSocketAddrs::to_socket_addrs(text)?.min_by_key(SocketAddr::is_ipv6);
    found.ok_or_else(|| std::io::Error::other("the name has no address"))
}

fn listen_address_in_file<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Option<SocketAddr>, D::Error> {
    listen_address(&String::deserialize(from)?).map(Some).map_err(serde::de::Error::custom)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_come_before_the_file() {
        let file: File = toml::from_str("[gateway]\nconnections-max = 5\nmessage-bytes-max = 7\n").unwrap();
        let flags = GatewaySettings { connections_max: Some(9), ..GatewaySettings::default() };
        let options = flags.over(&file.gateway).gateway();
        assert_eq!((options.connections_max, options.message_bytes_max), (9, 7));
    }

    #[test]
    fn addresses_to_listen_on_may_have_names() {
        let file: File = toml::from_str("metrics-addr = 'localhost:9100'\nsql-addr = '[::1]:1'").unwrap();
        assert_eq!((file.metrics_addr, file.sql_addr), ("127.0.0.1:9100".parse().ok(), "[::1]:1".parse().ok()));
        assert!(listen_address("localhost").is_err());
    }

    #[test]
    fn unknown_settings_are_refused() {
        assert!(toml::from_str::<File>("[gateway]\nconections-max = 5\n").is_err());
    }

    #[test]
    fn lists_of_nodes() {
        let list: NodeList = "1=a:1, 2=b:2".parse().unwrap();
        assert_eq!(list.to_string(), "1=a:1,2=b:2");
        for bad in ["1", "x=a:1", "0=a:1", "1=a", "1=a:1,1=b:2"] {
            assert!(bad.parse::<NodeList>().is_err(), "{bad}");
        }
    }
}
