//! The commands of a replication connection, within its session.

use std::{pin::pin, sync::Arc, time::Duration};

use base::Runtime;

use super::{
    Session, State,
    listing::{report_active, report_idle},
    past::{Moment, move_to_the_past},
    state::{Transaction, failed_block},
    utility::text_column,
};
use crate::{
    backup::cluster_identity,
    changes::Wishes,
    error::{Result, SqlError, SqlState},
    parse::{Level, replication::Options},
    plan::OutputColumn,
    settings::parse_bool,
    shared::{
        database::retrying,
        slots::{self, Lease},
    },
    types::{DataType, Row, Value, datetime::POSTGRES_EPOCH_MICROS},
};
pub use crate::{
    changes::{Batch, Feed},
    parse::replication::Command,
    types::described::Lsn,
};

/// How often `DROP_REPLICATION_SLOT … WAIT` looks whether the slot is free.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// What a command has brought.
pub enum Answer {
    /// A row with its columns, if it returns one, and the command tag.
    Complete(Option<(Vec<OutputColumn>, Row)>, &'static str),
    /// Changes, until either side ends it; then [`Reader::finish`].
    Stream(Box<Feed>, Reader),
}

/// The client of a stream, as the session knows it.
pub struct Reader {
    lease: Arc<Lease>,
    runtime: Arc<dyn Runtime>,
    /// Where the stream begins.
    pub start: Lsn,
    /// How long it may say nothing: `wal_sender_timeout`.
    pub patience: Option<Duration>,
}

impl Reader {
    /// Notes that it has all commits before `lsn` for good.
    pub fn confirm(&self, lsn: Lsn) {
        self.lease.confirm(lsn);
    }

    /// Fails with 55000 once it has confirmed nothing for so long that its slot is lost.
    pub fn check(&self) -> Result<()> {
        self.lease.check()
    }

    /// Returns the time for messages, in microseconds since 2000.
    pub fn now_micros(&self) -> i64 {
        self.runtime.wall_micros() - POSTGRES_EPOCH_MICROS
    }

    /// Stores what was confirmed, and gives the slot back.
    pub async fn finish(self, session: &mut Session) -> Result<()> {
        report_idle(session);
        self.lease.release().await
    }
}

/// Returns the command in a text; `None` if it is SQL, as all is that comes by an ordinary connection.
pub fn parse(session: &Session, text: &str) -> Result<Option<Command>> {
    if session.activity.client.is_replication { Command::parse(text) } else { Ok(None) }
}

/// Runs a command, of which `text` is the text. After an error the caller fails the session's transaction.
pub async fn run(session: &mut Session, command: Command, text: &str) -> Result<Answer> {
    if matches!(session.state, State::Failed(_)) {
        return Err(failed_block());
    }
    session.activity.canceller.clear();
    report_active(session, &text.into());
    let database = Arc::clone(&session.database);
    let whole = database.catalog.snapshot(&mut database.client.begin()).await?;
    let (view, catalog) = session.variables.view(&database.catalog.seen_from(&whole, &session.activity.database)?)?;
    slots::check_privilege(&catalog.snapshot, view.role)?;
    let answer = match command {
        Command::IdentifySystem => identify_system(session).await?,
        Command::CreateSlot { name, is_temporary, plugin, options } => {
            create_slot(session, (&name, is_temporary), &plugin, &options).await?
        }
        Command::DropSlot { name, waits } => drop_slot(session, &name, waits).await?,
        Command::Start { slot, from, options } => return start(session, &slot, from, &options).await,
    };
    report_idle(session);
    Ok(answer)
}

async fn identify_system(session: &mut Session) -> Result<Answer> {
    let database = Arc::clone(&session.database);
    // Clients read it as a signed number.
    let identity = retrying(&database, || cluster_identity(&database)).await? as u64 >> 1;
    let now = session.resources.slots.now().await?;
    let mut columns = ["systemid", "timeline", "xlogpos", "dbname"].map(text_column).to_vec();
    columns[1].ty = DataType::INT4;
    let name = Value::text(&*session.activity.database.name);
    let row = vec![Value::text(identity.to_string()), Value::Int4(1), Value::text(now.to_string()), name];
    Ok(Answer::Complete(Some((columns, row)), "IDENTIFY_SYSTEM"))
}

async fn create_slot(
    session: &mut Session,
    (name, is_temporary): (&str, bool),
    plugin: &str,
    options: &Options,
) -> Result<Answer> {
    let (mut snapshot, mut is_two_phase) = ("export", false);
    for (option, value) in options {
        match (option.as_str(), value.as_deref(), value.as_deref().map_or(Some(true), parse_bool)) {
            ("snapshot", Some(what @ ("export" | "use" | "nothing")), _) => snapshot = what,
            ("two_phase", _, Some(on)) => is_two_phase = on,
            _ => {
                let message = format!("invalid option \"{option}\" of CREATE_REPLICATION_SLOT");
                return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
            }
        }
    }
    slots::check_kind(plugin, is_two_phase)?;
    let start = session.resources.slots.now().await?;
    // As `pg_export_snapshot()` names it.
    let moment = format!("{:X}", start.before().0);
    if snapshot == "use" {
        use_snapshot(session, &moment).await?;
    }
    session.resources.slots.create(name, is_temporary, start).await?;
    let columns = ["slot_name", "consistent_point", "snapshot_name", "output_plugin"].map(text_column).to_vec();
    let exported = if snapshot == "export" { Value::text(moment) } else { Value::Null };
    let row = vec![Value::text(name), Value::text(start.to_string()), exported, Value::text(plugin)];
    Ok(Answer::Complete(Some((columns, row)), "CREATE_REPLICATION_SLOT"))
}

/// Makes the open block, which has not looked at anything yet, read what was committed before the slot begins.
async fn use_snapshot(session: &mut Session, moment: &str) -> Result<()> {
    let is_fit = |block: &Transaction| !block.used && block.characteristics.level == Level::RepeatableRead;
    if !matches!(&session.state, State::Open(block) if is_fit(block)) {
        let message =
            "CREATE_REPLICATION_SLOT ... (SNAPSHOT 'use') must be called first in a REPEATABLE READ transaction";
        return Err(SqlError::new(SqlState::ACTIVE_SQL_TRANSACTION, message));
    }
    move_to_the_past(session, Moment::Snapshot(moment)).await
}

async fn drop_slot(session: &mut Session, name: &str, waits: bool) -> Result<Answer> {
    loop {
        match session.resources.slots.remove(name).await {
            Err(error) if waits && error.state() == slots::IN_USE => {}
            removed => return removed.map(|()| Answer::Complete(None, "DROP_REPLICATION_SLOT")),
        }
        let pause = session.database.client.runtime.sleep(LOOK_EVERY);
        session.within_statement(pause).await?;
    }
}

async fn start(session: &mut Session, slot: &str, from: Lsn, options: &Options) -> Result<Answer> {
    if !session.state.is_idle() {
        let message = "START_REPLICATION cannot run inside a transaction block";
        return Err(SqlError::new(SqlState::ACTIVE_SQL_TRANSACTION, message));
    }
    let (wishes, slots) = (Wishes::read(options)?, Arc::clone(&session.resources.slots));
    let now = slots.now().await?;
    if from > now {
        let message = format!("requested starting point {from} is ahead of the position {now} of this cluster");
        return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    let (database, home) = (Arc::clone(&session.database), session.activity.database.oid);
    let (limits, patience) = (session.limits(), session.variables.settings.timeout("wal_sender_timeout"));
    let surroundings = (session.canceller(), session.workspace(), Arc::unwrap_or_clone(session.format_options()));
    let lease = slots.acquire(slot).await?;
    let start = from.max(lease.confirmed());
    match limits.guard(pin!(Feed::open(&database, (home, start), wishes, surroundings))).await {
        Ok(feed) => {
            slots.audit(slot, format!("streaming from {start}"));
            let runtime = Arc::clone(&database.client.runtime);
            Ok(Answer::Stream(Box::new(feed), Reader { lease, runtime, start, patience }))
        }
        Err(error) => lease.release().await.and(Err(error)),
    }
}
