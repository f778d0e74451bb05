//! Two gateways, any number of sessions.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use base::Runtime;
use parking_lot::Mutex;
use sql::{
    Database, Row, Session, SqlError, Value,
    catalog::{DatabaseInfo, records::Records, role::BOOTSTRAP_OID, store},
    plan::OutputColumn,
    pushdown::Compiler,
    session::{ClientInfo, Ending, Notice, Options, Portal, Startup, Step, TransactionStatus, replication::Lsn},
    types::to_text,
};
use txn::testing::Group;

use crate::archive::Shelves;

pub struct World {
    inner: txn::testing::World,
    gateways: Vec<Arc<Database>>,
    sessions: BTreeMap<String, Session>,
    /// Sessions whose statement waits for somebody.
    waiting: BTreeMap<String, Slot>,
    /// The tasks of each session's last text.
    groups: BTreeMap<String, Group>,
    copies: BTreeMap<String, Portal>,
    archives: Shelves,
}

/// Where a text that was run leaves its session, its output and the COPY that it has begun.
type Slot = Arc<Mutex<Option<(Session, String, Option<Portal>)>>>;

/// A text that has not ended after so long waits for somebody. Deadlocks are found much sooner.
const PATIENCE: Duration = Duration::from_secs(3);

fn analyzing() -> Options {
    let (statistics_interval, analyze_interval) = (Some(Duration::from_secs(2)), Some(Duration::from_secs(10)));
    Options { statistics_interval, analyze_interval, garbage_interval: None, ..Options::default() }
}

impl World {
    pub fn new() -> World {
        World::with(Options::default())
    }

    /// Returns a world whose gateways read each other's statistics and analyse tables by themselves.
    pub fn analyzing() -> World {
        let world = World::with(analyzing());
        world.gateways.iter().for_each(Database::start_background);
        world
    }

    /// Replaces the second gateway of such a world by one that knows nothing.
    pub fn restart(&mut self) -> String {
        let (_, client) = self.inner.gateway(txn::Options::default());
        self.sessions.retain(|name, _| !name.starts_with("g2"));
        self.gateways[1] = Database::new(client, analyzing());
        self.gateways[1].start_background();
        String::new()
    }

    /// Counts the records about the statistics of single tables.
    pub fn statistics_records(&mut self) -> String {
        let (_, client) = self.inner.gateway(txn::Options::default());
        let span = base::Span::new(Records::<u32>::new(41).span().start, Records::<u32>::new(43).span().end);
        let records = self.inner.block_on(async move { store::scan(&mut client.begin(), span).await });
        format!("{} records\n", records.expect("records").len())
    }

    fn with(options: Options) -> World {
        let leaders = txn::server::Options::default();
        let factory = txn::server::evaluate_factory(Arc::new(Compiler), leaders.clone());
        let mut inner = txn::testing::World::new(1, factory);
        inner.run_for(leaders.grace);
        let archives = Shelves::new(inner.executor.runtime(Group(0)));
        let options = Options {
            retention: Duration::from_secs(1000),
            retention_max: Duration::from_secs(3000),
            garbage_interval: None,
            backup: archives.options(),
            ..options
        };
        let gateways: Vec<Arc<Database>> = (0..2)
            .map(|number| {
                let (_, client) = inner.gateway(txn::Options::default());
                let mut options = options.clone();
                if number == 1 {
                    (options.index_rows_at_once, options.index_page_rows) = (0, 2);
                }
                Database::new(client, options)
            })
            .collect();
        for gateway in gateways.clone() {
            inner.block_on(async move { gateway.bootstrap().await }).expect("bootstrap");
        }
        World {
            inner,
            gateways,
            sessions: BTreeMap::new(),
            waiting: BTreeMap::new(),
            groups: BTreeMap::new(),
            copies: BTreeMap::new(),
            archives,
        }
    }

    fn take(&mut self, name: &str) -> Session {
        if let Some(session) = self.sessions.remove(name) {
            return session;
        }
        let gateway = usize::from(name.starts_with("g2"));
        self.begin(gateway, Arc::default())
    }

    fn begin(&self, gateway: usize, database: Arc<DatabaseInfo>) -> Session {
        let client = ClientInfo { superuser: true, ..ClientInfo::default() };
        let (user, defaults) = ("locus".to_owned(), database.settings.clone());
        let startup = Startup { role: BOOTSTRAP_OID, user, database, defaults, client, ..Startup::default() };
        Session::new(Arc::clone(&self.gateways[gateway]), startup).expect("session")
    }

    /// Begins a session in another database than the first.
    pub fn connect(&mut self, name: &str, database: String) -> String {
        let gateway = usize::from(name.starts_with("g2"));
        let to = Arc::clone(&self.gateways[gateway]);
        match self.inner.block_on(async move { to.enter(&database, BOOTSTRAP_OID).await }) {
            Ok(database) => {
                let session = self.begin(gateway, database);
                self.sessions.insert(name.to_owned(), session);
                String::new()
            }
            Err(error) => show_error(&error),
        }
    }

    pub fn run(&mut self, name: &str, text: String, tags: &BTreeSet<String>) -> String {
        if self.waiting.contains_key(name) {
            return "still waiting\n".to_owned();
        }
        let mut session = self.take(name);
        let tags = tags.clone();
        let slot: Slot = Arc::default();
        let result = Arc::clone(&slot);
        let group = self.inner.executor.new_group();
        self.groups.insert(name.to_owned(), group);
        self.inner.executor.runtime(group).spawn(Box::pin(async move {
            let mut output = String::new();
            let copy = match run_text(&mut session, &text, &tags, &mut output).await {
                Ok(copy) => copy,
                Err(error) => {
                    show_notices(session.take_notices(), &mut output);
                    session.fail().await;
                    output.push_str(&show_error(&error));
                    None
                }
            };
            if tags.contains("status") {
                output.push_str(match session.status() {
                    TransactionStatus::Idle => "idle\n",
                    TransactionStatus::Open => "in a block\n",
                    TransactionStatus::Failed => "in a failed block\n",
                });
            }
            *result.lock() = Some((session, output, copy));
        }));
        self.await_slot(&slot);
        let mut output = match slot.lock().take() {
            Some((session, output, copy)) => self.give_back(name, session, output, copy),
            None => {
                self.waiting.insert(name.to_owned(), Arc::clone(&slot));
                "waits\n".to_owned()
            }
        };
        output.push_str(&self.others());
        output
    }

    fn await_slot(&mut self, slot: &Slot) {
        let deadline = self.inner.now() + PATIENCE;
        let runtime = self.inner.executor.runtime(Group(0));
        let slot = Arc::clone(slot);
        self.inner.block_on(async move {
            while slot.lock().is_none() && runtime.now() < deadline {
                runtime.sleep(Duration::from_millis(1)).await;
            }
        });
    }

    fn give_back(&mut self, name: &str, session: Session, output: String, copy: Option<Portal>) -> String {
        self.sessions.insert(name.to_owned(), session);
        if let Some(portal) = copy {
            self.copies.insert(name.to_owned(), portal);
        }
        output
    }

    /// What has become of the sessions that were waiting.
    fn others(&mut self) -> String {
        if self.waiting.is_empty() {
            return String::new();
        }
        self.inner.run_for(Duration::from_secs(1));
        let mut output = String::new();
        for (name, slot) in std::mem::take(&mut self.waiting) {
            let done = slot.lock().take();
            match done {
                Some((session, text, copy)) => {
                    let text = self.give_back(&name, session, text, copy);
                    output.push_str(&format!("[{name} goes on]\n{text}"));
                }
                None => {
                    self.waiting.insert(name, slot);
                }
            }
        }
        output
    }

    pub fn data(&mut self, name: &str, data: String) -> String {
        let (Some(mut session), Some(mut portal)) = (self.sessions.remove(name), self.copies.remove(name)) else {
            return "no COPY\n".to_owned();
        };
        let (session, portal, result) = self.inner.block_on(async move {
            let result = session.copy_data(&mut portal, data.into()).await;
            (session, portal, result)
        });
        self.sessions.insert(name.to_owned(), session);
        match result {
            Ok(()) => {
                self.copies.insert(name.to_owned(), portal);
                String::new()
            }
            Err(error) => show_error(&error),
        }
    }

    pub fn done(&mut self, name: &str) -> String {
        let (Some(mut session), Some(mut portal)) = (self.sessions.remove(name), self.copies.remove(name)) else {
            return "no COPY\n".to_owned();
        };
        let (session, result) = self.inner.block_on(async move {
            let mut result = session.copy_done(&mut portal, Ending::Commit).await;
            if let Err(error) = session.sync().await {
                result = Err(error);
            }
            (session, result)
        });
        self.sessions.insert(name.to_owned(), session);
        result.map_or_else(|error| show_error(&error), |tag| format!("{tag}\n"))
    }

    pub fn fail(&mut self, name: &str, message: String) -> String {
        let (Some(mut session), Some(portal)) = (self.sessions.remove(name), self.copies.remove(name)) else {
            return "no COPY\n".to_owned();
        };
        let (session, error) = self.inner.block_on(async move {
            let error = session.copy_fail(portal, &message).await;
            (session, error)
        });
        self.sessions.insert(name.to_owned(), session);
        show_error(&error)
    }

    pub fn close(&mut self, name: &str) -> String {
        if let Some(session) = self.sessions.remove(name) {
            self.inner.block_on(async move { session.close().await });
        }
        String::new()
    }

    /// Ends a waiting session where it stands, and has gateway 1 look for what it leaves behind.
    pub fn die(&mut self, name: &str) -> String {
        self.waiting.remove(name).expect("a session that waits");
        self.inner.executor.kill(self.groups[name]);
        self.background()
    }

    /// Has gateway 1 look for jobs that nobody is at, from now on.
    pub fn background(&mut self) -> String {
        self.gateways[0].start_background();
        String::new()
    }

    pub fn wait(&mut self, seconds: u64) -> String {
        self.inner.run_for(Duration::from_secs(seconds));
        self.others()
    }

    pub fn crash(&mut self) -> String {
        self.inner.cell.change_leader(&sql::catalog::store::epoch_key());
        String::new()
    }

    pub fn settings(&mut self, name: &str) -> String {
        let mut session = self.take(name);
        let lines: Vec<String> =
            session.take_parameter_changes().into_iter().map(|(name, value)| format!("{name} = {value}\n")).collect();
        self.sessions.insert(name.to_owned(), session);
        lines.concat()
    }

    /// What the session was told without asking.
    pub fn heard(&mut self, name: &str) -> String {
        self.inner.run_for(Duration::from_millis(200));
        let mut session = self.take(name);
        let heard = session.take_notifications();
        self.sessions.insert(name.to_owned(), session);
        match heard {
            Ok(heard) => heard.into_iter().map(|one| format!("{}: {}\n", one.channel, one.payload)).collect(),
            Err(error) => format!("{error}\n"),
        }
    }

    pub fn another_cluster(&mut self) -> String {
        let old = std::mem::replace(self, World::new());
        self.archives.take_files(&old.archives);
        String::new()
    }

    /// `verify LOCATION [PASSPHRASE]`, or a command of [`Shelves::run`].
    pub fn archive(&mut self, words: &[&str]) -> String {
        let ["verify", location, passphrase @ ..] = words else { return self.archives.run(words) };
        let (archive, passphrase) = (self.archives.at(location), passphrase.first().map(|text| text.to_string()));
        let runtime = self.inner.executor.runtime(Group(0));
        match self.inner.block_on(async move { sql::backup::verify(archive, passphrase.as_deref(), &runtime).await }) {
            Ok(verified) => {
                let kinds: Vec<&str> = verified.backups.iter().map(|backup| backup.kind).collect();
                format!("{}{}\n", kinds.join(", "), if verified.strays.is_empty() { "" } else { "; stray files" })
            }
            Err(error) => show_error(&error),
        }
    }

    /// Reads a replication slot up to now.
    pub fn changes(&mut self, name: &str, slot: String, publication: String, messages_max: usize) -> String {
        let (mut session, until) = (self.take(name), Lsn::after(self.inner.timestamp()));
        let (session, read) = self.inner.block_on(async move {
            let read = crate::changes::read(&mut session, &slot, &publication, until, messages_max).await;
            (session, read)
        });
        self.sessions.insert(name.to_owned(), session);
        // Its details name a position, which depends on how long everything took.
        read.unwrap_or_else(|error| format!("ERROR {}: {}\n", error.state().0, error.fields().message))
    }

    /// Prints whether that has written anything.
    pub fn save_history(&mut self, name: &str) -> String {
        let (gateway, before) =
            (Arc::clone(&self.gateways[usize::from(name.starts_with("g2"))]), self.inner.cell.proposals());
        match self.inner.block_on(async move { gateway.save_history().await }) {
            Ok(()) if self.inner.cell.proposals() == before => "nothing to save\n".to_owned(),
            Ok(()) => "saved\n".to_owned(),
            Err(error) => show_error(&error),
        }
    }

    /// Clears key spaces that are due; prints how many keys with data there are before and after.
    pub fn garbage(&mut self) -> String {
        let count = |world: &World| {
            let mut keys: Vec<_> = world.inner.cell.versions().into_iter().map(|version| version.key).collect();
            keys.dedup();
            // Without the catalog's own.
            keys.retain(|key| !key.starts_with(&[0x10, 0, 0, 0, 1]));
            keys.len()
        };
        let before = count(self);
        let gateway = Arc::clone(&self.gateways[0]);
        let result = self.inner.block_on(async move { gateway.collect_garbage().await });
        match result {
            Ok(()) => format!("{before} keys, then {}\n", count(self)),
            Err(error) => show_error(&error),
        }
    }
}

/// Runs a text as the simple protocol does: all its statements in one implicit transaction unless there is only one.
async fn run_text(
    session: &mut Session,
    text: &str,
    tags: &BTreeSet<String>,
    output: &mut String,
) -> Result<Option<Portal>, SqlError> {
    let statements = session.parse(text)?;
    let count = statements.len();
    for statement in statements {
        let prepared = session.prepare(&statement, &[]).await?;
        let mut portal = session.bind(&prepared, Vec::new())?;
        if tags.contains("types") {
            let (columns, format) = (prepared.columns.iter().flatten(), session.format_options());
            let shown: Vec<String> = columns
                .map(|column| format!("{} {}", column.name, format.type_name(column.ty, column.typmod)))
                .collect();
            output.push_str(&format!("({})\n", shown.join(", ")));
        }
        let limit = tags.iter().find_map(|tag| tag.strip_prefix("fetch=")?.parse().ok()).unwrap_or(0);
        let ending = if count == 1 { Ending::Commit } else { Ending::More };
        if run_portal(session, &mut portal, prepared.columns.as_deref(), limit, ending, output).await? {
            return Ok(Some(portal));
        }
    }
    session.sync().await?;
    Ok(None)
}

/// True when it waits for COPY data.
async fn run_portal(
    session: &mut Session,
    portal: &mut Portal,
    columns: Option<&[OutputColumn]>,
    limit: usize,
    ending: Ending,
    output: &mut String,
) -> Result<bool, SqlError> {
    loop {
        let step = session.execute(portal, limit, ending).await;
        show_notices(session.take_notices(), output);
        match step? {
            Step::Rows(rows) => show_rows(session, rows, columns, output),
            Step::Suspended(rows) => {
                show_rows(session, rows, columns, output);
                output.push_str("suspended\n");
            }
            Step::Complete(rows, tag) => {
                show_rows(session, rows, columns, output);
                output.push_str(&format!("{tag}\n"));
                return Ok(false);
            }
            Step::Empty => return Ok(false),
            Step::CopyIn { columns, .. } => {
                output.push_str(&format!("copy in, {columns} columns\n"));
                return Ok(true);
            }
            Step::CopyOut { .. } => {}
            Step::CopyData(lines) => {
                for line in lines {
                    output.push_str(&String::from_utf8_lossy(&line));
                }
            }
        }
    }
}

fn show_rows(session: &Session, rows: Vec<Row>, columns: Option<&[OutputColumn]>, output: &mut String) {
    let format = session.format_options();
    for row in rows {
        let types = columns.unwrap_or_default();
        assert_eq!(row.len(), types.len(), "a row as wide as its description");
        let shown: Vec<String> = row
            .iter()
            .zip(types)
            .map(|(value, column): (&Value, &OutputColumn)| match value {
                Value::Null => "NULL".to_owned(),
                value => to_text(value, column.ty, &format),
            })
            .collect();
        output.push_str(&shown.join(" | "));
        output.push('\n');
    }
}

fn show_notices(notices: Vec<Notice>, output: &mut String) {
    for notice in notices {
        let fields = notice.error.fields();
        output.push_str(&format!("{} {}: {}\n", notice.severity, fields.state.0, fields.message));
    }
}

fn show_error(error: &SqlError) -> String {
    let fields = error.fields();
    let mut text = format!("ERROR {}: {}", fields.state.0, fields.message);
    if let Some(position) = fields.position {
        text.push_str(&format!(" at {position}"));
    }
    for (name, value) in [("DETAIL", &fields.detail), ("HINT", &fields.hint), ("CONTEXT", &fields.context)] {
        if let Some(value) = value {
            text.push_str(&format!("\n{name}: {value}"));
        }
    }
    text.push('\n');
    text
}
