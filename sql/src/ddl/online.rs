//! Constraints for tables that have rows. Where the rows are many and the statement stands alone, the constraint is only entered, so
//! that writers keep to it, and a job (`job`) looks at the rows beside them.

use std::{collections::BTreeMap, sync::Arc};

use base::TableId;
use sqlparser::ast::{self, TableConstraint};
use txn::{ScanRequest, SpanMode};

use super::{
    SchemaChange, always_quoted,
    backfill::{Rebuild, fill_index, rebuild_table, run_pass},
    constraint::{
        Constraint, KeySpec, add_check, calls_volatile_routine, include_columns, install_key, key_index, timing,
        verify_check, verify_not_null, verify_unique,
    },
    drop::{discard, users_of_index},
    exclusion::add_exclusion,
    foreign::{add_foreign_key, stored},
    index::rename_index,
    job::Job,
    table_mut, table_of,
};
use crate::{
    catalog::{
        Index, IndexKind, Relation,
        details::{Rekeying, Unvalidated},
        store::{self, Build, BuildId},
    },
    encode::index_span,
    error::{Result, SqlError, SqlState},
    names::fold,
};

/// Returns true if the rows of a table are to be left to a job. The statement lets writers go on from then on, as the job will.
pub(super) async fn is_for_job(change: &mut SchemaChange<'_>, relation: &Relation) -> Result<bool> {
    if !change.state.fills_later {
        return Ok(false);
    }
    let few = change.database.options.index_rows_at_once;
    let span = index_span(relation.id, table_of(relation)?.primary().id);
    // Either way is right, so the rows may change.
    change.txn.read_in_passing(true);
    let page = change.txn.scan(&ScanRequest { span, limit_rows: few + 1, ..ScanRequest::default() }).await;
    change.txn.read_in_passing(false);
    let page = page?;
    let is_for_job = page.rows.len() as u64 > few || page.resume.is_some();
    change.is_online |= is_for_job;
    Ok(is_for_job)
}

/// As [`is_for_job`], for a check or foreign key. A job only reads, which a VOLATILE function need not do.
async fn is_verified_by_job(change: &mut SchemaChange<'_>, relation: &Relation, oid: u32) -> Result<bool> {
    match table_of(relation)?.checks.iter().find(|check| check.oid == oid) {
        Some(check) if calls_volatile_routine(change, relation, check)? => Ok(false),
        _ => is_for_job(change, relation).await,
    }
}

/// Records a job for the index or constraint with this OID. The session runs it after the commit.
pub(super) fn enter_job(change: &mut SchemaChange<'_>, table: TableId, oid: u32) -> Result<()> {
    let id = BuildId { table, index: oid };
    change.state.entered = Some(Arc::new(Job { id, eval: change.environment.eval.clone() }));
    let since_micros = change.database.client.runtime.wall_micros();
    store::put_build(change.txn, id, &Build { since_micros, rows: 0, next: None, passed: None })
}

/// ADD CONSTRAINT.
pub(super) async fn add_constraint(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    syntax: &TableConstraint,
    not_valid: bool,
) -> Result<()> {
    if let TableConstraint::PrimaryKeyUsingIndex(using) | TableConstraint::UniqueUsingIndex(using) = syntax {
        return adopt_index(change, relation, using, matches!(syntax, TableConstraint::PrimaryKeyUsingIndex(_))).await;
    }
    let id = relation.id;
    let (oid, is_later) = match Constraint::of_table(syntax)? {
        Constraint::Key(spec) if not_valid => {
            let kind = if spec.primary { "PRIMARY KEY" } else { "UNIQUE" };
            let message = format!("{kind} constraints cannot be marked NOT VALID");
            return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
        }
        Constraint::Exclusion(_) if not_valid => {
            return Err(SqlError::new(
                SqlState::FEATURE_NOT_SUPPORTED,
                "EXCLUDE constraints cannot be marked NOT VALID",
            ));
        }
        Constraint::Exclusion(syntax) => return add_exclusion(change, relation, &syntax).await,
        Constraint::Key(spec) => return add_key(change, relation, spec).await,
        Constraint::Check { name, text, no_inherit } => {
            let oid = add_check(change, &mut relation, name, text).await?;
            table_mut(&mut relation)?.details.remarks.uninherited.extend(no_inherit.then_some(oid));
            let relation = change.put(relation)?;
            (oid, !not_valid && is_verified_by_job(change, &relation, oid).await?)
        }
        foreign => {
            // It decides how the referenced table is waited for, too.
            let is_later = is_for_job(change, &relation).await?;
            (add_foreign_key(change, id, foreign).await?, is_later)
        }
    };
    let mut relation = stored(change, id)?;
    if !not_valid && !is_later {
        return verify_now(change, id, oid).await;
    }
    let why = if not_valid { Unvalidated::Declared } else { Unvalidated::New };
    table_mut(&mut relation)?.details.unvalidated.insert(oid, why);
    change.put(relation)?;
    if not_valid { Ok(()) } else { enter_job(change, id, oid) }
}

/// VALIDATE CONSTRAINT.
pub(super) async fn validate_constraint(change: &mut SchemaChange<'_>, relation: &Relation, name: &str) -> Result<()> {
    let table = table_of(relation)?;
    let refuse =
        |state, what| SqlError::new(state, format!("constraint \"{name}\" of relation \"{}\" {what}", relation.name));
    let oid = table.constraint_oid(name).ok_or_else(|| refuse(SqlState::UNDEFINED_OBJECT, "does not exist"))?;
    if table.indexes.iter().any(|index| index.oid == oid) {
        return Err(refuse(SqlState::WRONG_OBJECT_TYPE, "is not a foreign key or check constraint"));
    }
    match table.details.unvalidated.get(&oid) {
        None => return Ok(()),
        Some(Unvalidated::Declared) => {}
        Some(_) => return Err(refuse(SqlState("55006"), "is being validated by another session")),
    }
    if is_verified_by_job(change, relation, oid).await? {
        return enter_job(change, relation.id, oid);
    }
    verify_now(change, relation.id, oid).await?;
    let mut relation = relation.clone();
    table_mut(&mut relation)?.details.unvalidated.remove(&oid);
    change.put(relation).map(drop)
}

/// Fails if a row violates the check or foreign key with this OID. Writers wait meanwhile.
pub(super) async fn verify_now(change: &mut SchemaChange<'_>, id: TableId, oid: u32) -> Result<()> {
    let relation = Arc::new(stored(change, id)?);
    if let Some(check) = table_of(&relation)?.checks.iter().find(|check| check.oid == oid) {
        return verify_check(change, &relation, check).await;
    }
    change.hold(id, SpanMode::Redefinition).await?;
    change.settle().await?;
    run_pass(change, &relation, oid).await
}

pub(super) async fn set_not_null_by_job(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    column: &str,
) -> Result<()> {
    if relation.columns().iter().any(|known| known.name == column && known.not_null) {
        return Ok(());
    }
    let check = stand_in_for_not_null(change, &mut relation, &[column.to_owned()]).await?;
    let relation = change.put(relation)?;
    enter_job(change, relation.id, check)
}

/// Adds a check that keeps NULLs out of columns until they are known to have none. Returns its OID.
async fn stand_in_for_not_null(
    change: &mut SchemaChange<'_>,
    relation: &mut Relation,
    columns: &[String],
) -> Result<u32> {
    let names: Vec<String> = columns.iter().map(|name| always_quoted(name)).collect();
    let oid = add_check(change, relation, None, format!("num_nulls({}) = 0", names.join(", "))).await?;
    let table = table_mut(relation)?;
    let ids = include_columns(table, columns)?;
    table.details.unvalidated.insert(oid, Unvalidated::NotNull(ids));
    Ok(oid)
}

async fn add_key(change: &mut SchemaChange<'_>, old: Relation, spec: KeySpec) -> Result<()> {
    let mut new = old.clone();
    let mut index = key_index(change, &mut new, &spec).await?;
    // A primary key has all indexes built anew.
    let is_alone = !spec.primary || table_of(&old)?.indexes.iter().all(Index::is_whole);
    if spec.deferrable.is_none() && is_alone && is_for_job(change, &old).await? {
        index.kind = IndexKind::Building;
        if spec.primary {
            let remarks = table_of(&new)?.details.remarks.clone();
            new = with_shadows(change, old, &spec, index.oid).await?;
            table_mut(&mut new)?.details.remarks = remarks;
            let all = new.columns().iter().map(|column| column.id).collect();
            table_mut(&mut new)?.details.coming_include = std::mem::replace(&mut index.include, all);
        }
        let (id, oid) = (new.id, index.oid);
        table_mut(&mut new)?.indexes.push(index);
        change.put(new)?;
        return enter_job(change, id, oid);
    }
    for column in spec.columns.iter().filter(|_| spec.primary) {
        verify_not_null(change, &old, column).await?;
    }
    install_key(table_mut(&mut new)?, index.clone());
    if index.kind == IndexKind::Primary {
        // The rows move to a new key, and every other index points to them by it.
        return rebuild_table(change, &old, new, Rebuild::default()).await;
    }
    let new = change.put(new)?;
    fill_index(change, &new, &index).await?;
    verify_unique(change, &new, &index).await
}

/// Returns the table with all that a [`Rekeying`] needs besides the index `key`.
async fn with_shadows(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    spec: &KeySpec,
    key: u32,
) -> Result<Relation> {
    let check = stand_in_for_not_null(change, &mut relation, &spec.columns).await?;
    let (table, mut shadows) = (table_mut(&mut relation)?, BTreeMap::new());
    for position in 1..table.indexes.len() {
        let (index, id) = (table.indexes[position].clone(), change.key_space().await?);
        let (details, oid) = (&mut table.details, id.0);
        details.expressions.extend(details.expressions.get(&index.oid).map(|parts| (oid, parts.clone())));
        details.predicates.extend(details.predicates.get(&index.oid).map(|text| (oid, text.clone())));
        details.indexes.extend(details.indexes.get(&index.oid).map(|options| (oid, options.clone())));
        details.exclusions.extend(details.exclusions.get(&index.oid).map(|operators| (oid, operators.clone())));
        shadows.insert(oid, index.oid);
        let name = format!("locus_rekeying_{oid}");
        table.indexes.push(Index { id, oid, name, kind: IndexKind::Building, constraint: false, ..index });
    }
    table.details.rekeying = Some(Rekeying { key, check, shadows });
    Ok(relation)
}

/// Fails with 55006 if a table is to get another definition while a job gives it a primary key.
pub(super) fn must_not_be_rekeying(change: &SchemaChange<'_>, changed: &Relation) -> Result<()> {
    let Some(before) = change.catalog.snapshot.get(changed.id) else { return Ok(()) };
    if before.table().is_none_or(|table| table.details.rekeying.is_none())
        || store::encode(&before.kind)? == store::encode(&changed.kind)?
    {
        return Ok(());
    }
    let message = format!("cannot change table \"{}\" while its primary key is being built", before.name);
    Err(SqlError::new(SqlState("55006"), message).hint("See locus.jobs for its progress."))
}

/// ADD UNIQUE or PRIMARY KEY USING INDEX. The rows stay where they are.
async fn adopt_index(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    using: &ast::ConstraintUsingIndex,
    primary: bool,
) -> Result<()> {
    let (old, name) = (relation.clone(), fold(&using.index_name));
    let deferrable = timing(using.characteristics.as_ref())?;
    let table = table_mut(&mut relation)?;
    let Some(position) = table.indexes.iter().position(|index| index.name == name) else {
        return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, format!("index \"{name}\" does not exist")));
    };
    let index = table.indexes[position].clone();
    let objections = [
        (index.constraint, "55000", format!("index \"{name}\" is already associated with a constraint")),
        (!index.is_whole(), "55000", format!("index \"{name}\" is not valid")),
        (!index.unique, "42809", format!("\"{name}\" is not a unique index")),
        (table.details.predicates.contains_key(&index.oid), "42809", format!("\"{name}\" is a partial index")),
        (table.is_computed(&index), "42809", format!("index \"{name}\" contains expressions")),
        (
            primary && table.primary_key().is_some(),
            "42P16",
            format!("multiple primary keys for table \"{}\" are not allowed", old.name),
        ),
        (
            deferrable.is_some() && table.index_options(&index).nulls_are_equal,
            "0A000",
            "a deferrable key with NULLS NOT DISTINCT is not supported".to_owned(),
        ),
        (
            deferrable.is_some() && !users_of_index(change, old.id, index.oid, &name).is_empty(),
            "0A000",
            "a deferrable key on an index that a foreign key uses is not supported".to_owned(),
        ),
    ];
    if let Some((_, state, message)) = objections.into_iter().find(|(applies, ..)| *applies) {
        return Err(SqlError::new(SqlState(state), message));
    }
    table.indexes[position].constraint = true;
    table.details.primary_key = table.details.primary_key.or(primary.then_some(index.oid));
    for column in &mut table.columns {
        if primary && !column.not_null && index.columns.iter().any(|key| key.column == column.id) {
            verify_not_null(change, &old, &column.name).await?;
            column.not_null = true;
        }
    }
    match deferrable {
        Some(deferred) => make_deferrable(change, relation, position, deferred).await?,
        None => drop(change.put(relation)?),
    }
    let Some(wanted) = using.name.as_ref().map(fold).filter(|wanted| *wanted != name) else { return Ok(()) };
    let message = format!("ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index \"{name}\" to \"{wanted}\"");
    change.notice(SqlState("00000"), message);
    rename_index(change, old.id, index.oid, &wanted)
}

/// Stores the table with the unique index at `position` as that of a deferrable key. It is built anew: its entries have another form.
async fn make_deferrable(
    change: &mut SchemaChange<'_>,
    mut relation: Relation,
    position: usize,
    deferred: bool,
) -> Result<()> {
    change.hold(relation.id, SpanMode::Redefinition).await?;
    let table = table_mut(&mut relation)?;
    let old = table.indexes[position].id;
    let index = Index { id: change.key_space().await?, unique: false, ..table.indexes[position].clone() };
    table.details.deferrable.insert(index.oid, deferred);
    table.indexes[position] = index.clone();
    let relation = change.put(relation)?;
    fill_index(change, &relation, &index).await?;
    discard(change, relation.id, old).await
}
