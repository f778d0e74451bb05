//! Schema changes. Each runs inside the statement's transaction, on the newest catalog and what the transaction itself has changed of
//! it; later statements of the transaction see what it did, and a rollback undoes it, as it does everything else. Others go on with
//! the catalog as it is until the transaction commits, and change other objects of it meanwhile (see `settle`).
//!
//! [`SchemaChange`] holds the transaction and the changed catalog. Each statement is a function that takes it.
//!
//! Key spaces (indexes) are filled by bulk writes, which a rollback does not undo: every new one gets a number that is never
//! used again, and a garbage record that outlives a failed change (see `garbage`).

mod absent;
mod alter;
mod analyze;
pub mod backfill;
mod callers;
mod cascade;
mod column;
mod command;
mod comment;
mod commit;
mod composite;
mod constraint;
mod copy;
mod create;
mod databases;
mod domain;
mod drop;
mod dropped_field;
mod exclusion;
mod extension;
mod fields;
mod foreign;
mod grant;
mod identity;
mod index;
mod index_key;
mod index_method;
pub mod job;
mod labels;
mod like;
mod literal;
mod maintain;
mod materialized;
mod names;
mod online;
mod order;
mod owner;
mod parameters;
mod pass;
mod placement;
mod publication;
mod range;
mod rename;
mod renumber;
mod restore;
mod retype;
mod role;
mod routine;
mod schema;
mod sequences;
mod settle;
mod sign_in;
mod split;
mod standard_body;
mod table;
mod temporary;
mod trigger;
mod truncate;
mod types;
mod view;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use auth::{
    audit::Record,
    privilege::{Object, RoleId},
};
use base::{IndexId, TableId};
use parking_lot::Mutex;
use sqlparser::ast::{self, Statement as Ast};
use txn::{Savepoint, Stamp, Txn};

use self::callers::with_hiding_routines;
use crate::{
    bind::{self, BindOptions, Constants},
    catalog::{
        CatalogView, Relation, RelationKind, Schema, SessionCatalog, Snapshot, Table,
        store::{self, FIRST_USER_OID, Stored},
        system,
    },
    environment::Environment,
    error::{Notice, Result, SqlError, SqlState},
    exec::{self, routine::Routines},
    names::always_quoted,
    optimize,
    parse::{Body, OwnStatement},
    shared::{Canceller, Database, cache},
    types::Row,
};

pub use self::{
    analyze::PendingStatistics,
    command::{changes_catalog, tag},
    temporary::begins_with_temporary,
};

/// What a transaction has changed so far. Saved with each savepoint.
#[derive(Clone, Default)]
pub struct ChangeState {
    /// Descriptors that were written or removed.
    changed: BTreeSet<u32>,
    /// Those of them that nobody else knows of.
    created: BTreeSet<u32>,
    /// The catalog of others, as it was seen last.
    base: Option<Arc<Snapshot>>,
    /// The same with the changes; `None`: there are none.
    own: Option<Arc<Snapshot>>,
    /// The rows of a table may be left to a job after the transaction.
    pub fills_later: bool,
    /// That job.
    pub entered: Option<Arc<job::Job>>,
    /// What the session is to run when the statement is done.
    pub sequels: Vec<Sequel>,
    /// Rows for the audit log. Its newest row is locked for the time of the commit only.
    audit: Vec<Record>,
    /// The number of savepoints that are open.
    pub depth: usize,
    /// Key spaces made by this transaction, with the number of savepoints open at that time.
    fresh: BTreeMap<IndexId, usize>,
    /// Those of them that hold the rows of an older one (`publication::note_rewrite`).
    rewritten: BTreeSet<IndexId>,
    /// Key spaces that bulk writes may go to (`backfill::prepare_bulk`).
    prepared: BTreeSet<IndexId>,
    /// Sequences whose state this transaction has written.
    own_sequences: BTreeSet<TableId>,
    dropped_roles: BTreeSet<RoleId>,
    wishes: placement::ChangedWishes,
    pub statistics: PendingStatistics,
}

/// A part of a schema change whose functions must see the catalog as changed.
#[derive(Clone)]
pub enum Sequel {
    /// The INSERT of CREATE TABLE AS.
    Fill(String, Option<Arc<Constants>>),
    /// The INSERT into a materialized view. It runs as the view's owner, who has chosen the functions that it calls.
    Refresh { text: String, owner: String, is_new: bool },
}

impl ChangeState {
    /// The catalog as the transaction sees it, made of the one that everybody sees.
    pub fn overlay(&mut self, base: Arc<Snapshot>) -> Arc<Snapshot> {
        let merged = match (&self.own, &self.base) {
            (None, _) => Arc::clone(&base),
            (Some(own), Some(known)) if Arc::ptr_eq(known, &base) => Arc::clone(own),
            (Some(own), _) => {
                let mut merged = Snapshot::clone(&base);
                self.changed.iter().for_each(|oid| merged.take_over(own, *oid));
                self.statistics.overlay(&mut merged);
                Arc::new(merged)
            }
        };
        self.own = self.own.is_some().then(|| Arc::clone(&merged));
        self.base = Some(base);
        merged
    }

    /// Returns true if the transaction sees another catalog than others do.
    pub fn has_own_catalog(&self) -> bool {
        self.own.is_some()
    }

    /// Whether the descriptor with this OID was written or removed.
    pub fn has_changed(&self, oid: u32) -> bool {
        self.changed.contains(&oid)
    }

    pub fn own_sequences(&self) -> &BTreeSet<TableId> {
        &self.own_sequences
    }

    /// Whether rows may be written in bulk into all key spaces of the table: nobody else sees them, and no savepoint has
    /// been set since that could be returned to without undoing them altogether.
    pub fn takes_bulk(&self, table: &Table) -> bool {
        self.is_new_space(table.primary().id)
            && table.indexes.iter().all(|index| self.fresh.get(&index.id) == Some(&self.depth))
    }

    /// Returns true if all rows of a key space were inserted by this transaction.
    fn is_new_space(&self, space: IndexId) -> bool {
        self.fresh.contains_key(&space) && !self.rewritten.contains(&space)
    }

    /// Savepoints from `position` on are forgotten; what was done after them belongs to what came before.
    pub fn release(&mut self, position: usize) {
        self.depth = position;
        for depth in self.fresh.values_mut() {
            *depth = (*depth).min(position);
        }
    }

    pub fn return_to(&mut self, mark: &ChangeState) {
        *self = mark.clone();
    }
}

/// A schema change at work.
pub struct SchemaChange<'a> {
    pub database: &'a Arc<Database>,
    pub txn: &'a mut Txn,
    pub state: &'a mut ChangeState,
    /// As changed so far.
    pub catalog: SessionCatalog,
    /// When the catalog was as the statement has found it.
    as_of: Stamp,
    /// Where the statement can begin anew.
    start: Option<Savepoint>,
    unsettled: settle::Unsettled,
    is_overtaken: bool,
    pub(crate) environment: &'a mut Environment,
    /// In a mutex only so that the change can be shared while it waits.
    routines: Mutex<&'a mut dyn Routines>,
    /// Writers are to go on while it waits for a table.
    is_online: bool,
    pub notices: &'a mut Vec<Notice>,
    pub canceller: &'a Canceller,
    /// The text that positions count in.
    pub source: &'a str,
    /// What the query of CREATE TABLE AS takes from the function that it stands in.
    pub constants: Option<Arc<Constants>>,
    /// What the statement returns, if it returns rows.
    rows: Vec<Row>,
}

/// How a schema change ended.
pub enum Done {
    /// With these rows and this command tag.
    Yes(Vec<Row>, String),
    /// Somebody else came first: to be undone and begun anew.
    Overtaken(SqlError),
}

impl<'a> SchemaChange<'a> {
    /// A statement that begins at `start`, in a transaction with this stamp.
    pub(crate) fn new(
        database: &'a Arc<Database>,
        (txn, state): (&'a mut Txn, &'a mut ChangeState),
        (as_of, start): (Stamp, Savepoint),
        (environment, routines): (&'a mut Environment, &'a mut dyn Routines),
        (notices, canceller): (&'a mut Vec<Notice>, &'a Canceller),
        source: &'a str,
    ) -> SchemaChange<'a> {
        SchemaChange {
            database,
            txn,
            state,
            catalog: environment.sequences.catalog.clone(),
            as_of,
            start: Some(start),
            unsettled: settle::Unsettled::default(),
            is_overtaken: false,
            environment,
            routines: Mutex::new(routines),
            is_online: false,
            notices,
            canceller,
            source,
            constants: None,
            rows: Vec::new(),
        }
    }

    /// Runs the statement.
    pub async fn run(mut self, body: &Body) -> Result<Done> {
        let before = Arc::clone(&self.catalog.snapshot);
        let outcome = match self.dispatch(body).await {
            Ok(tag) => self.complete_change(&before).await.map(|()| tag),
            Err(error) => Err(error),
        };
        match (outcome, self.start) {
            (Err(error), Some(_)) if self.is_overtaken => Ok(Done::Overtaken(error)),
            (Err(error), _) => Err(error),
            (Ok(tag), start) => {
                if let Some(start) = start {
                    self.txn.release(start);
                }
                if !self.state.changed.is_empty() || self.state.statistics.has_analyses() {
                    self.state.own = Some(self.catalog.snapshot);
                }
                Ok(Done::Yes(self.rows, tag))
            }
        }
    }
}

impl SchemaChange<'_> {
    async fn complete_change(&mut self, before: &Snapshot) -> Result<()> {
        comment::remove_orphaned_comments(self, before)?;
        publication::tidy_publications(self)?;
        standard_body::check_users(self, before)?;
        cascade::join_cascades(self);
        placement::warn_of_unmet(self).await;
        self.settle().await
    }

    /// The command tag.
    async fn dispatch(&mut self, body: &Body) -> Result<String> {
        let syntax = match body {
            Body::Sql(syntax) => &**syntax,
            Body::SplitAt { relation, is_index, is_unsplit, rows } => {
                split::split_at(self, relation, *is_index, *is_unsplit, rows).await?;
                return Ok(tag(body).to_owned());
            }
            Body::Own(own) => {
                match &**own {
                    OwnStatement::Maintenance { tag, objects, options } => {
                        Box::pin(maintain::maintain(self, tag, objects, *options)).await?
                    }
                    OwnStatement::Materialized(statement) => {
                        Box::pin(materialized::materialized_statement(self, statement)).await?
                    }
                    OwnStatement::DropAbsent(statement) => absent::drop_absent(self, statement)?,
                    OwnStatement::AlterSequence(alter) => sequences::alter_sequence(self, alter).await?,
                    OwnStatement::UnloggedSequence(create) => sequences::create_sequence(self, create, true).await?,
                    OwnStatement::AlterIdentity(alter) => identity::alter_identity(self, alter).await?,
                    OwnStatement::ConcurrentDrop(syntax) => drop::drop_concurrently(self, syntax).await?,
                    OwnStatement::TransferLeader { range, node } => split::transfer_leader(self, *range, *node).await?,
                    OwnStatement::CheckRange(range) => self.rows = vec![split::check_range(self, *range).await?],
                    OwnStatement::Schema(statements) => schema::create_filled_schema(self, statements).await?,
                    OwnStatement::AlterExtension { name, schema, version } => {
                        extension::alter_extension(self, name, schema.as_deref(), version.as_deref())?
                    }
                    OwnStatement::Comment(comment) => comment::comment_on(self, comment).await?,
                    OwnStatement::Transaction(_) | OwnStatement::Move { .. } | OwnStatement::Operation(_) => {
                        return Err(SqlError::internal("not a schema change"));
                    }
                    OwnStatement::Role(statement) => self.rows = role::role_statement(self, statement).await?,
                    OwnStatement::Type(statement) => types::type_statement(self, statement).await?,
                    OwnStatement::Database(statement) => {
                        Box::pin(databases::database_statement(self, statement)).await?
                    }
                    OwnStatement::Publication(statement) => {
                        Box::pin(publication::publication_statement(self, statement)).await?
                    }
                    OwnStatement::Routine(statement) => Box::pin(routine::routine_statement(self, statement)).await?,
                }
                return Ok(tag(body).to_owned());
            }
            Body::Empty => return Ok(String::new()),
        };
        match syntax {
            Ast::CreateTable(create) if create.query.is_some() => return create::create_table_as(self, create).await,
            Ast::CreateTable(create) => create::create_table(self, &*with_hiding_routines(self, create)?).await?,
            Ast::CreateIndex(create) => index::create_index(self, &*with_hiding_routines(self, create)?).await?,
            Ast::CreateView(create) => view::create_view(self, create).await?,
            Ast::CreateSchema { schema_name, if_not_exists, .. } => {
                schema::create_schema(self, schema_name, *if_not_exists).await?;
            }
            Ast::CreateSequence { .. } => sequences::create_sequence(self, syntax, false).await?,
            Ast::AlterTable(alter) => alter::alter_table(self, alter).await?,

            Ast::Truncate(truncate) => truncate::truncate(self, truncate).await?,
            Ast::Drop { .. } => drop::drop_objects(self, syntax).await?,

            Ast::CreateType { .. } | Ast::CreateDomain(_) => return Err(SqlError::unsupported("CREATE TYPE")),
            Ast::CreateExtension(create) => extension::create_extension(self, create).await?,
            Ast::DropExtension(drop) => extension::drop_extensions(self, drop).await?,
            Ast::AlterSchema(alter) => schema::alter_schema(self, alter)?,
            _ => {
                let words: Vec<String> =
                    syntax.to_string().split_whitespace().take(2).map(str::to_ascii_uppercase).collect();
                return Err(SqlError::unsupported(words.join(" ")));
            }
        }
        Ok(tag(body).to_owned())
    }

    fn notice(&mut self, state: SqlState, message: impl Into<String>) {
        self.notices.push(Notice { severity: "NOTICE", error: SqlError::new(state, message) });
    }

    fn warning(&mut self, state: SqlState, message: impl Into<String>) {
        self.notices.push(Notice { severity: "WARNING", error: SqlError::new(state, message) });
    }

    fn snapshot_mut(&mut self) -> &mut Snapshot {
        Arc::make_mut(&mut self.catalog.snapshot)
    }

    async fn oid(&self) -> Result<u32> {
        self.database.sequences.oid().await
    }

    /// The first of so many fresh OIDs in a row.
    async fn oids(&self, count: u32) -> Result<u32> {
        let first = self.database.sequences.numbers(store::Counter::Oid, u64::from(count)).await?;
        let last = u32::try_from(first + u64::from(count));
        last.map(|last| last - count)
            .map_err(|_| SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "out of object identifiers"))
    }

    /// A number for a new key space of this transaction.
    async fn key_space(&mut self) -> Result<IndexId> {
        let id = IndexId(self.oid().await?);
        self.state.fresh.insert(id, self.state.depth);
        Ok(id)
    }

    /// Stores a new relation, or the next version of one.
    fn put(&mut self, mut relation: Relation) -> Result<Arc<Relation>> {
        literal::settle_literals(self, &mut relation)?;
        if let RelationKind::Table(table) = &mut relation.kind {
            table.tidy_details();
        }
        relation.version += 1;
        let id = relation.id;
        self.store(Stored::Relation(relation))?;
        self.catalog.snapshot.get(id).cloned().ok_or_else(|| SqlError::internal("a relation got lost"))
    }

    /// Makes a new relation of this kind in a schema.
    fn relation(&self, id: u32, schema: &Schema, name: &str, kind: RelationKind) -> Relation {
        let object = if matches!(kind, RelationKind::Sequence(_)) { Object::Sequence } else { Object::Table };
        Relation {
            id: TableId(id),
            schema_oid: schema.oid,
            schema: schema.name.clone(),
            name: name.to_owned(),
            owner: self.environment.eval.session.user.clone(),
            version: 0,
            acl: grant::initial_acl(self, object, schema.oid),
            column_acls: BTreeMap::new(),
            kind,
        }
    }

    /// The schema in which an object of this name is to be created.
    fn target_schema(&self, schema: Option<&str>, name: &str) -> Result<Arc<Schema>> {
        match schema {
            Some(schema) if system::is_system_schema(schema) => {
                let message = format!("permission denied to create \"{schema}.{name}\"");
                Err(SqlError::new(SqlState("42501"), message)
                    .detail("System catalog modifications are currently disallowed."))
            }
            Some(schema) => {
                let found = self.catalog.snapshot.schema(schema).cloned().ok_or_else(|| no_schema(schema))?;
                owner::may_create_in(self, &found)?;
                Ok(found)
            }
            None => {
                let found = self.catalog.creation_schema().cloned().ok_or_else(|| {
                    SqlError::new(SqlState::INVALID_SCHEMA_NAME, "no schema has been selected to create in")
                })?;
                owner::may_create_in(self, &found)?;
                Ok(found)
            }
        }
    }

    /// An existing relation of users, by name.
    fn find(&self, name: &ast::ObjectName) -> Result<Arc<Relation>> {
        let (schema, name) = crate::names::object_name(name)?;
        self.may_look_into(schema.as_deref())?;
        self.find_parts(schema.as_deref(), &name)
    }

    /// Whoever names a schema must be allowed to use it.
    fn may_look_into(&self, schema: Option<&str>) -> Result<()> {
        match schema.and_then(|name| self.catalog.snapshot.schema(name)) {
            Some(found) => crate::access::check_schema(&self.catalog.snapshot, role::acting(self), found.oid),
            None => Ok(()),
        }
    }

    fn find_parts(&self, schema: Option<&str>, name: &str) -> Result<Arc<Relation>> {
        if let Some(schema) = schema
            && !system::is_system_schema(schema)
            && self.catalog.snapshot.schema(self.catalog.meant(schema)).is_none()
        {
            return Err(no_schema(schema));
        }
        let found = self.catalog.relation(schema, name).ok_or_else(|| no_relation(schema, name))?;
        if matches!(found.kind, RelationKind::System { .. }) {
            let message = format!("permission denied: \"{name}\" is a system catalog");
            return Err(SqlError::new(SqlState("42501"), message));
        }
        Ok(found)
    }

    /// An existing table.
    fn find_table(&self, name: &ast::ObjectName) -> Result<Arc<Relation>> {
        let found = self.find(name)?;
        if found.table().is_none() || found.materialized().is_some() {
            let message = format!("\"{}\" is not a table", found.name);
            return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message));
        }
        Ok(found)
    }

    /// Runs a query of our own on the catalog as changed so far, to its end.
    async fn query(&mut self, text: &str) -> Result<(Vec<Row>, u64)> {
        let parsed = crate::parse::parse(text)?;
        let Some(Body::Sql(syntax)) = parsed.into_iter().next().map(|parsed| parsed.body) else {
            return Err(SqlError::internal("an internal query is not a statement"));
        };
        self.run_statement(&syntax, text).await
    }

    /// Looks for rows that must not be there. None may come before the commit.
    async fn query_for_good(&mut self, text: &str) -> Result<Vec<Row>> {
        self.settle().await?;
        self.txn.read_for_good(true);
        let outcome = self.query(text).await;
        self.txn.read_for_good(false);
        Ok(outcome?.0)
    }

    async fn run_statement(&mut self, syntax: &Ast, source: &str) -> Result<(Vec<Row>, u64)> {
        let options = BindOptions { source, parameters: &[] };
        // Checks of the rows of a table that is being changed: nobody's rights are in question.
        let bound = bind::bind_statement(syntax, &self.catalog, &options)?;
        cache::depend_on(self.txn, bound.relations.keys().map(|id| id.0).filter(|oid| *oid >= FIRST_USER_OID));
        self.run_plan(bound.statement).await
    }

    /// Returns the rows of a bound statement, and how many it has changed.
    async fn run_plan(&mut self, statement: crate::plan::Statement) -> Result<(Vec<Row>, u64)> {
        let methods = optimize::Methods::of(&self.environment.eval.session);
        let mut cursor = exec::start(Arc::new(optimize::optimize_with(statement, methods)?));
        self.environment.sequences.catalog = self.catalog.clone();
        self.environment.sequences.own = self.state.own_sequences.clone();
        let mut rows = Vec::new();
        loop {
            let mut context = self.environment.context(self.txn, self.canceller.flag());
            context.routines = Some(&mut **self.routines.get_mut());
            match cursor.next_batch(&mut context).await? {
                Some(batch) => rows.extend(batch),
                None => return Ok((rows, cursor.affected())),
            }
        }
    }
}

/// The table of a relation that is known to be one.
pub(crate) fn table_of(relation: &Relation) -> Result<&Table> {
    relation.table().ok_or_else(|| SqlError::internal(format!("\"{}\" is not a table", relation.name)))
}

fn table_mut(relation: &mut Relation) -> Result<&mut Table> {
    match &mut relation.kind {
        RelationKind::Table(table) => Ok(table),
        _ => Err(SqlError::internal(format!("\"{}\" is not a table", relation.name))),
    }
}

/// `schema.table`, quoted where needed: for internal queries.
pub(crate) fn qualified(relation: &Relation) -> String {
    format!("{}.{}", always_quoted(&relation.schema), always_quoted(&relation.name))
}

pub(crate) fn no_schema(name: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{name}\" does not exist"))
}

fn no_column(relation: &Relation, column: &str) -> SqlError {
    let message = format!("column \"{column}\" of relation \"{}\" does not exist", relation.name);
    SqlError::new(SqlState::UNDEFINED_COLUMN, message)
}

pub(crate) fn no_relation(schema: Option<&str>, name: &str) -> SqlError {
    let shown = schema.map_or(name.to_owned(), |schema| format!("{schema}.{name}"));
    SqlError::new(SqlState::UNDEFINED_TABLE, format!("relation \"{shown}\" does not exist"))
}
