//! The extended protocol: statements and portals by name, and the running of portals, which both protocols share.

use std::{pin::pin, sync::Arc};

use pgwire::messages::{
    copy::{CopyData, CopyDone, CopyOutResponse},
    data::{NoData, ParameterDescription},
    extendedquery::{BindComplete, CloseComplete, ParseComplete, PortalSuspended},
    response::{CommandComplete, EmptyQueryResponse},
};
use sql::{
    DataType, Row, SqlState,
    session::{Ending, Formats, OpenPortal, Prepared, Step, TransactionStatus},
};

use crate::{
    connection::Connection,
    error::{Fault, Outcome, state},
    message::{Bind, Target},
    rows,
    spans::traced,
};

/// Limit of named statements of one connection.
const NAMES_MAX: usize = 65_536;

/// After so many bytes of rows the other sessions have their turn.
const BYTES_AT_ONCE: usize = 64 << 10;

/// A statement that the client has named.
pub(crate) struct PreparedStatement {
    /// `None` for the empty statement.
    pub(crate) prepared: Option<Arc<Prepared>>,
}

impl Connection {
    pub(crate) async fn parse(&mut self, name: String, query: &str, types: &[u32]) -> Outcome<()> {
        if name.is_empty() {
            self.statements.remove("");
        } else if self.statements.contains_key(&name) {
            let message = format!("prepared statement \"{name}\" already exists");
            return Err(Fault::new(SqlState::DUPLICATE_PREPARED_STATEMENT, message));
        }
        if self.statements.len() >= NAMES_MAX {
            let message = format!("too many prepared statements (limit {NAMES_MAX})");
            return Err(Fault::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        let mut statements = self.session.parse(query)?;
        if statements.len() > 1 {
            let message = "cannot insert multiple commands into a prepared statement";
            return Err(Fault::new(SqlState::SYNTAX_ERROR, message));
        }
        let prepared = match statements.pop() {
            Some(statement) => {
                // UNKNOWN says nothing, as an absent type does.
                let given = |oid: &u32| if *oid == DataType::UNKNOWN.0 { DataType(0) } else { DataType(*oid) };
                let types: Vec<DataType> = types.iter().map(given).collect();
                let call = self.session.prepare(&statement, &types);
                Some(self.guard.drive(&mut self.wire, pin!(call)).await?)
            }
            None => None,
        };
        if let Some(prepared) = prepared.as_deref().filter(|_| !name.is_empty()) {
            self.session.list_statement(&name, prepared)?;
        }
        self.statements.insert(name, Arc::new(PreparedStatement { prepared }));
        self.put_notices()?;
        Ok(self.wire.put(&ParseComplete::new())?)
    }

    pub(crate) fn bind(&mut self, bind: &Bind) -> Outcome<()> {
        let prepared = self.statement(&bind.statement)?.prepared.clone();
        let types = prepared.as_ref().map_or(&[][..], |prepared| &prepared.parameters);
        let values = rows::parameters(bind, types, &self.session.format_options())?;
        let columns = prepared.as_ref().and_then(|prepared| prepared.columns.as_ref()).map_or(0, Vec::len);
        let formats = Formats::new(&bind.result_formats, columns)?.ok_or_else(|| {
            let codes = bind.result_formats.len();
            let message = format!("bind message has {codes} result formats but query has {columns} columns");
            Fault::new(state::PROTOCOL_VIOLATION, message)
        })?;
        let portal = match &prepared {
            Some(prepared) => Some(self.session.bind(prepared, values)?),
            None => None,
        };
        self.session.portals().insert(&bind.portal, OpenPortal { portal, prepared, formats, exhausted: None })?;
        Ok(self.wire.put(&BindComplete::new())?)
    }

    pub(crate) fn describe(&mut self, target: Target, name: &str) -> Outcome<()> {
        let (prepared, formats) = match target {
            Target::Statement => {
                let prepared = self.statement(name)?.prepared.clone();
                let types = prepared.as_ref().map_or(&[][..], |prepared| &prepared.parameters);
                self.wire.put(&ParameterDescription::new(types.iter().map(|ty| ty.0).collect()))?;
                (prepared, Formats::text())
            }
            Target::Portal => self.session.portals().describe(name)?,
        };
        match prepared.as_ref().and_then(|prepared| prepared.columns.as_ref()) {
            Some(columns) => rows::put_description(&mut self.wire, columns, &formats)?,
            None => self.wire.put(&NoData::new())?,
        }
        Ok(())
    }

    pub(crate) async fn execute(&mut self, name: &str, max_rows: usize) -> Outcome<()> {
        // Taken out so that the portal and the connection can be borrowed side by side.
        let mut portal = self.session.portals().take(name)?;
        let ending = if self.sync_follows() { Ending::Commit } else { Ending::More };
        let before = self.session.status();
        let span = portal.prepared.as_ref().and_then(|prepared| self.session.begin_span(prepared.statement()));
        let (span, outcome) = traced(span, pin!(self.run_portal(&mut portal, max_rows, ending, false))).await;
        self.pipeline.span = span;
        // A portal ends with its error; but not with the refusal of a failed block, which a savepoint may bring back.
        let goes_on = outcome.is_ok() || before == TransactionStatus::Failed;
        self.session.portals().put_back(name, goes_on.then_some(portal));
        outcome
    }

    pub(crate) fn close(&mut self, target: Target, name: &str) -> Outcome<()> {
        // Closing what does not exist is no error.
        match target {
            Target::Statement => {
                if self.statements.remove(name).is_some() {
                    self.session.unlist_statement(name);
                }
            }
            Target::Portal => self.session.portals().close(name),
        }
        Ok(self.wire.put(&CloseComplete::new())?)
    }

    /// Whether a Sync has arrived already and nothing that runs stands before it: then the implicit transaction ends with
    /// this statement, and an error of its commit can take the place of its CommandComplete.
    fn sync_follows(&self) -> bool {
        self.wire.arrived().find(|tag| !matches!(tag, b'C' | b'H')) == Some(b'S')
    }

    fn statement(&self, name: &str) -> Outcome<&PreparedStatement> {
        self.statements.get(name).map(|statement| &**statement).ok_or_else(|| {
            let message = if name.is_empty() {
                "unnamed prepared statement does not exist".to_owned()
            } else {
                format!("prepared statement \"{name}\" does not exist")
            };
            Fault::new(SqlState::INVALID_SQL_STATEMENT_NAME, message)
        })
    }

    /// Runs a portal until it is complete or has brought `max_rows` rows (0: no limit). Rows go to the socket as they come.
    pub(crate) async fn run_portal(
        &mut self,
        open: &mut OpenPortal,
        max_rows: usize,
        ending: Ending,
        mut describe: bool,
    ) -> Outcome<()> {
        let Some(portal) = &mut open.portal else {
            return Ok(self.wire.put(&EmptyQueryResponse::new())?);
        };
        if let Some(tag) = &open.exhausted {
            return Ok(self.wire.put(&CommandComplete::new(tag.clone()))?);
        }
        let prepared = open.prepared.clone();
        // Rows may have no columns; then they are described as well.
        let described = prepared.as_ref().and_then(|prepared| prepared.columns.as_deref());
        let columns = described.unwrap_or_default();
        let mut copying_out = false;
        loop {
            let step = self.guard.drive(&mut self.wire, pin!(self.session.execute(portal, max_rows, ending))).await?;
            self.put_notices()?;
            if describe && described.is_some() && !matches!(step, Step::Empty) {
                describe = false;
                rows::put_description(&mut self.wire, columns, &open.formats)?;
            }
            match step {
                Step::Rows(rows) => self.put_rows(&rows, columns, &open.formats).await?,
                Step::Suspended(rows) => {
                    self.put_rows(&rows, columns, &open.formats).await?;
                    return Ok(self.wire.put(&PortalSuspended::new())?);
                }
                Step::Complete(rows, tag) => {
                    self.put_rows(&rows, columns, &open.formats).await?;
                    if copying_out {
                        self.wire.put(&CopyDone::new())?;
                    }
                    if described.is_some() {
                        open.exhausted = Some(without_count(&tag));
                    }
                    return self.complete(tag);
                }
                Step::Empty => return Ok(self.wire.put(&EmptyQueryResponse::new())?),
                Step::CopyIn { columns, binary } => {
                    let tag = Box::pin(self.copy_in(&mut open.portal, columns, binary, ending)).await?;
                    return self.complete(tag);
                }
                Step::CopyOut { columns, binary } => {
                    copying_out = true;
                    let format = i16::from(binary);
                    let formats = vec![format; columns];
                    self.wire.put(&CopyOutResponse::new(format as i8, columns as i16, formats))?;
                }
                Step::CopyData(chunks) => {
                    for chunk in chunks {
                        self.wire.put(&CopyData::new(chunk))?;
                        self.send_if_large().await?;
                    }
                }
            }
            self.send_if_large().await?;
        }
    }

    async fn put_rows(&mut self, rows: &[Row], columns: &[sql::plan::OutputColumn], formats: &Formats) -> Outcome<()> {
        if rows.is_empty() {
            return Ok(());
        }
        let options = self.session.format_options();
        let mut written = self.wire.output().len();
        for row in rows {
            rows::put_row(self.wire.output(), row, columns, formats, &options)?;
            if self.wire.output().len() - written > BYTES_AT_ONCE {
                written = self.wire.output().len();
                tokio::task::yield_now().await;
            }
        }
        Ok(())
    }

    /// Sends output when there is much of it: this is where a slow client holds back its own statement, which can be cancelled and
    /// runs out of time meanwhile.
    async fn send_if_large(&mut self) -> Outcome<()> {
        if self.wire.is_output_large() {
            Box::pin(self.session.within_statement(self.guard.send(&mut self.wire))).await??;
        }
        Ok(())
    }

    fn complete(&mut self, tag: String) -> Outcome<()> {
        if matches!(tag.as_str(), "DEALLOCATE ALL" | "DISCARD ALL") {
            self.statements.clear();
        }
        self.put_notices()?;
        Ok(self.wire.put(&CommandComplete::new(tag))?)
    }
}

/// The tag of an execution that brought nothing: `SELECT 0` for `SELECT 7`.
fn without_count(tag: &str) -> String {
    match tag.rsplit_once(' ') {
        Some((words, count)) if count.parse::<u64>().is_ok() => [words, " 0"].concat(),
        _ => tag.to_owned(),
    }
}
