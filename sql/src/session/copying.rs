//! COPY within a session.

use std::{pin::pin, sync::Arc};

use sqlparser::ast::{self, CopySource, CopyTarget, Statement as Ast};

use super::{
    Ending, Portal, Session, Step,
    cursor::finish_cursors_on,
    foresight::Foresight,
    portal::Run,
    program::Lent,
    run::Advance,
    state::{State, failed_block},
    transcript::Request,
};
use crate::{
    bind::{self, BindOptions},
    catalog::{CatalogView, Relation, RelationKind, store::FIRST_USER_OID},
    copy::{CopyIn, CopyOut, options::Options},
    ddl::backfill,
    encode::table_span,
    error::{Result, SqlError, SqlState},
    exec,
    names::{always_quoted, fold, object_name},
    optimize,
    parse::copy_condition,
    plan::{Tree, Writing},
    shared::cache,
};

pub(super) async fn begin_copy(session: &mut Session, portal: &mut Portal, syntax: &Ast) -> Result<Advance> {
    let Ast::Copy { source, to, target, options, .. } = syntax else {
        return Err(SqlError::internal("not COPY"));
    };
    if matches!(target, CopyTarget::File { .. } | CopyTarget::Program { .. }) {
        return Err(SqlError::unsupported("COPY to or from a file of the server")
            .hint("Use psql's \\copy, or COPY … STDIN and STDOUT."));
    }
    let options = Options::new(options)?;
    session.ask(|| Request::Once("COPY"));
    match (source, to) {
        (CopySource::Table { table_name, columns }, false) => {
            begin_copy_in(session, portal, table_name, columns, copy_condition(syntax), options).await
        }
        (CopySource::Query(_), false) => Err(SqlError::new(SqlState::SYNTAX_ERROR, "syntax error at or near \"FROM\"")),
        (source, true) => begin_copy_out(session, portal, source, options).await,
    }
}

async fn begin_copy_in(
    session: &mut Session,
    portal: &mut Portal,
    name: &ast::ObjectName,
    columns: &[ast::Ident],
    condition: Option<&str>,
    options: Options,
) -> Result<Advance> {
    // The data comes once only.
    session.indelible += 1;
    let snapshot = session.snapshot().await?;
    let (view, catalog) = session.variables.view(&snapshot)?;
    let relation = find_table(&catalog, name)?;
    let columns = positions(&relation, columns)?;
    options.check_columns(columns.iter().map(|position| &*relation.columns()[*position].name), false)?;
    let (insert, needs) = bind::bind_insert(&relation, &columns, condition, &catalog)?;
    needs.check(&snapshot, view.role)?;
    finish_cursors_on(session, &[relation.id.0]).await?;
    let mut environment = session.environment().await?;
    let database = Arc::clone(&session.database);
    let Some(transaction) = session.transaction() else { return Err(failed_block()) };
    if transaction.forbidden_writes().is_some_and(|scope| scope.covers(&relation)) {
        return Err(SqlError::read_only("COPY FROM"));
    }
    let functions = insert.target.triggers.iter().map(|call| call.trigger.function);
    let called: Vec<u32> = functions.clone().chain(insert.source.routines()).collect();
    let foresight = Arc::new(Foresight::new(&called, &catalog));
    let relied_on = insert.targets.0.keys().map(|id| id.0).chain([relation.id.0]).chain(functions);
    cache::depend_on(&mut transaction.txn, relied_on.filter(|oid| *oid >= FIRST_USER_OID));
    let table = relation.table().ok_or_else(|| SqlError::internal("COPY into something else than a table"))?;
    // A load would not meet the rows that the transaction has written in the usual way.
    if transaction.changes.takes_bulk(table) && !transaction.txn.may_have_written(&table_span(relation.id)) {
        environment.unseen = Some(relation.id);
        let spaces: Vec<_> = table.indexes.iter().map(|index| index.id).collect();
        backfill::prepare_bulk(&database, &mut transaction.txn, &mut transaction.changes, relation.id, spaces).await?;
    }
    let (count, binary) = (columns.len(), options.binary);
    let may_call = insert.source.calls_routine() || insert.targets.0.values().any(|target| target.runs_user_code());
    let mut copy = CopyIn::new(transaction.serial, relation, &columns, options, insert, environment);
    copy.view = may_call.then(|| foresight.open_view(&mut transaction.txn));
    portal.run = Run::CopyIn(Box::new(copy), foresight);
    Ok(Advance::Step(Step::CopyIn { columns: count, binary }))
}

async fn begin_copy_out(
    session: &mut Session,
    portal: &mut Portal,
    source: &CopySource,
    options: Options,
) -> Result<Advance> {
    let snapshot = session.snapshot().await?;
    let (view, catalog) = session.variables.view(&snapshot)?;
    let text = match source {
        CopySource::Query(query) => query.to_string(),
        CopySource::Table { table_name, columns } => {
            let relation = find_table(&catalog, table_name)?;
            let columns = positions(&relation, columns)?;
            select_text(&relation, &columns)
        }
    };
    let parsed = crate::parse::parse(&text)?;
    let Some(crate::parse::Body::Sql(syntax)) = parsed.into_iter().next().map(|parsed| parsed.body) else {
        return Err(SqlError::internal("COPY of no statement"));
    };
    let bind_options = BindOptions { source: &text, parameters: &[] };
    let bound = bind::bind_statement(&syntax, &catalog, &bind_options)?;
    bound.needs.check(&snapshot, view.role)?;
    let Some(columns) = bound.columns else {
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, "COPY query must have a RETURNING clause"));
    };
    options.check_columns(columns.iter().map(|column| &*column.name), true)?;
    let relations: Vec<u32> = bound.relations.keys().map(|id| id.0).filter(|oid| *oid >= FIRST_USER_OID).collect();
    let forbidden = session.transaction().and_then(|transaction| transaction.forbidden_writes());
    if let Some(command) = forbidden.and_then(|scope| bound.statement.writes(scope)) {
        return Err(SqlError::read_only(command));
    }
    if bound.statement.writes(Writing::Any).is_some() {
        finish_cursors_on(session, &relations).await?;
    }
    let cursor = exec::start(Arc::new(optimize::optimize_with(bound.statement, optimize::Methods::of(&view))?));
    let environment = session.environment().await?;
    let Some(transaction) = session.transaction() else { return Err(failed_block()) };
    cache::depend_on(&mut transaction.txn, relations.iter().copied());
    let (count, binary) = (columns.len(), options.binary);
    let mut copy = CopyOut::new(transaction.serial, relations, cursor, columns, options, environment);
    copy.view = (!bound.routines.is_empty()).then(|| transaction.txn.open_view());
    portal.run = Run::CopyOut(Box::new(copy));
    Ok(Advance::Step(Step::CopyOut { columns: count, binary }))
}

pub(super) async fn advance_copy_out(session: &mut Session, portal: &mut Portal) -> Result<Advance> {
    let Run::CopyOut(copy) = &mut portal.run else { return Err(SqlError::internal("not COPY TO")) };
    let limits = session.limits();
    session.state.must_be_in(copy.serial)?;
    let mut lent = Lent::new(session, &copy.relations, copy.view.clone())?;
    let (txn, mut host) = lent.parts();
    let lines = limits.guard(pin!(copy.next(txn, &mut host, &limits.canceller))).await?;
    match lines {
        Some(lines) => Ok(Advance::Step(Step::CopyData(lines))),
        None => {
            let tag = format!("COPY {}", copy.rows());
            portal.run = Run::Done;
            Ok(Advance::Finished(Vec::new(), tag))
        }
    }
}

pub(super) async fn take_copy_data(session: &mut Session, portal: &mut Portal, data: bytes::Bytes) -> Result<()> {
    let Run::CopyIn(copy, foresight) = &mut portal.run else { return Err(not_copying()) };
    let limits = session.limits();
    let database = Arc::clone(&session.database);
    session.state.must_be_in(copy.serial)?;
    {
        let mut lent = Lent::new(session, &[copy.relation.id.0], copy.view.clone())?;
        lent.foresight = Some(Arc::clone(foresight));
        let (txn, mut host) = lent.parts();
        limits.guard(pin!(copy.data(&data, txn, &mut host, &limits.canceller))).await?;
    }
    session.transaction().ok_or_else(failed_block)?.account_writes(&database)
}

pub(super) async fn finish_copy(session: &mut Session, portal: &mut Portal, ending: Ending) -> Result<String> {
    let Run::CopyIn(copy, foresight) = std::mem::replace(&mut portal.run, Run::Done) else { return Err(not_copying()) };
    let limits = session.limits();
    session.state.must_be_in(copy.serial)?;
    let (table, database) = (copy.relation.id, Arc::clone(&session.database));
    let rows = {
        let mut lent = Lent::new(session, &[table.0], copy.view.clone())?;
        lent.foresight = Some(foresight);
        let (txn, mut host) = lent.parts();
        limits.guard(pin!(copy.finish(txn, &mut host, &limits.canceller))).await?
    };
    session.transaction().ok_or_else(failed_block)?.changes.statistics.add_changed_rows(&database, table, rows);
    if ending == Ending::Commit && matches!(session.state, State::Implicit(_)) {
        session.commit_implicit().await?;
    }
    Ok(format!("COPY {rows}"))
}

fn not_copying() -> SqlError {
    SqlError::new(SqlState("08P01"), "unexpected COPY data")
}

fn find_table(catalog: &dyn CatalogView, name: &ast::ObjectName) -> Result<Arc<Relation>> {
    let (schema, plain) = object_name(name)?;
    let relation = catalog
        .relation(schema.as_deref(), &plain)
        .ok_or_else(|| SqlError::new(SqlState::UNDEFINED_TABLE, format!("relation \"{name}\" does not exist")))?;
    let what = match relation.kind {
        RelationKind::Table(_) if relation.materialized().is_some() => "materialized view",
        RelationKind::Table(_) => return Ok(relation),
        RelationKind::Sequence(_) => "sequence",
        RelationKind::View(_) | RelationKind::System { .. } => "view",
    };
    Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("cannot copy {what} \"{plain}\"")))
}

/// The positions of the columns that COPY names; of all, when it names none.
fn positions(relation: &Relation, columns: &[ast::Ident]) -> Result<Vec<usize>> {
    let is_generated = |position: &usize| {
        let id = relation.columns()[*position].id;
        relation.table().is_some_and(|table| table.details.generated.contains_key(&id))
    };
    if columns.is_empty() {
        return Ok((0..relation.columns().len()).filter(|position| !is_generated(position)).collect());
    }
    let mut positions = Vec::new();
    for name in columns.iter().map(fold) {
        let Some(position) = relation.columns().iter().position(|column| column.name == name) else {
            let message = format!("column \"{name}\" of relation \"{}\" does not exist", relation.name);
            return Err(SqlError::new(SqlState::UNDEFINED_COLUMN, message));
        };
        if positions.contains(&position) {
            let message = format!("column \"{name}\" specified more than once");
            return Err(SqlError::new(SqlState::DUPLICATE_COLUMN, message));
        }
        if is_generated(&position) {
            return Err(SqlError::new(
                SqlState::INVALID_COLUMN_REFERENCE,
                format!("column \"{name}\" is a generated column"),
            )
            .detail("Generated columns cannot be used in COPY."));
        }
        positions.push(position);
    }
    Ok(positions)
}

fn select_text(relation: &Relation, columns: &[usize]) -> String {
    let list: Vec<String> = columns.iter().map(|position| always_quoted(&relation.columns()[*position].name)).collect();
    format!("SELECT {} FROM {}.{}", list.join(", "), always_quoted(&relation.schema), always_quoted(&relation.name))
}
