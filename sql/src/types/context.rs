//! The session and the catalog, as far as the text formats of values and the functions over them depend on these.

use std::sync::Arc;

use auth::privilege::RoleId;

use super::{DataType, UserTypes, Value};
use crate::error::Result;

/// What functions such as `current_user`, `current_setting`, `current_schema` see.
#[derive(Clone, Debug, Default)]
pub struct SessionView {
    /// With whose rights statements run.
    pub role: RoleId,
    /// Who has signed in, or was put in its place by SET SESSION AUTHORIZATION.
    pub session_role: RoleId,
    /// The names of both.
    pub user: String,
    pub session_user: String,
    pub client: ClientInfo,
    pub database: String,
    pub search_path: Vec<String>,
    /// Where its temporary objects go, once it makes any.
    pub temporary_schema: Option<String>,
    pub backend_pid: i32,
    /// The `TimeZone` setting: an IANA name or a fixed offset.
    pub time_zone: String,
    /// By lower-case name.
    pub settings: std::collections::BTreeMap<String, String>,
    /// Grows with each change of the settings.
    pub generation: u64,
}

impl SessionView {
    /// Returns generated SQL as the setting `quote_all_identifiers` wants it.
    pub fn quoted(&self, sql: String) -> String {
        if self.settings.get("quote_all_identifiers").is_some_and(|on| on == "on") {
            crate::names::quote_all(&sql)
        } else {
            sql
        }
    }

    /// Whether `session_replication_role` has switched off foreign keys and ordinary triggers.
    pub fn is_replica(&self) -> bool {
        self.settings.get("session_replication_role").is_some_and(|role| role == "replica")
    }
}

/// Functions that need the catalog; implemented by the catalog on top of a consistent snapshot (`CatalogView`).
pub trait CatalogFunctions: Send + Sync {
    /// A function of `expr::functions::system`'s list of catalog functions, by its SQL name. Arguments are never NULL.
    fn call(&self, name: &str, args: &[Value], session: &SessionView) -> Result<Value>;

    /// Input of `regclass`, `regtype`, `regproc`, `regnamespace`: the OID of a (possibly qualified, quoted) name. Digits have
    /// been handled. `None`: there is none; the caller makes the error.
    fn object_id(&self, ty: DataType, name: &str, session: &SessionView) -> Option<u32>;

    /// Output of the `reg*` types: qualified and quoted where needed; `None`: unknown, print the number.
    fn object_name(&self, ty: DataType, oid: u32) -> Option<String>;

    /// The value of a setting, if `set_config` or a function may have changed it since `session` was made; `name` is in lower case.
    fn newer_setting(&self, name: &str, session: &SessionView) -> Option<String>;

    /// The types that users have made.
    fn types(&self) -> Arc<dyn UserTypes>;
}

/// How the client came in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientInfo {
    /// `None`: within this process.
    pub address: Option<std::net::IpAddr>,
    pub port: Option<u16>,
    pub encrypted: bool,
    /// The gateway that it has reached. `None`: within this process.
    pub listener: Option<ListenerInfo>,
    pub factors: auth::Factors,
    pub superuser: bool,
    /// It may send the commands of logical replication besides SQL.
    pub is_replication: bool,
}

/// What `inet_server_addr` and the settings `port` and `ssl` show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListenerInfo {
    pub address: std::net::SocketAddr,
    pub offers_tls: bool,
}
