//! CREATE and ALTER DOMAIN. (DROP is that of types.)

use std::{collections::BTreeMap, sync::Arc};

use base::TableId;
use sqlparser::ast;
use txn::SpanMode;

use super::{
    SchemaChange,
    callers::{must_be_callable, qualify_calls},
    composite::check_unused,
    foreign::stored,
    literal::{settle_names, settle_types},
    names::free_among,
    qualified,
    rename::renamed,
    types::{create_type, may_use_type, own_type, put_type},
};
use crate::{
    bind,
    catalog::{
        Column, ColumnId, Relation, deparse,
        types::{base_type, data_type},
    },
    error::{Result, SqlError, SqlState},
    names::quote_identifier,
    parse::types::{DomainChange, DomainCheckSpec, NewDomain},
    plan::OutputColumn,
    types::{
        DataType,
        user::{Definition, Domain, DomainCheck, Kind, UserType},
    },
};

pub(super) async fn create_domain(
    change: &mut SchemaChange<'_>,
    name: &ast::ObjectName,
    new: &NewDomain,
) -> Result<()> {
    let written = data_type(&new.base.to_string(), &change.catalog)?;
    may_use_type(change, written.0)?;
    let (over, base, typmod) = base_of(change, written)?;
    let inherited = over.and_then(|over| change.catalog.snapshot.user_type(over)?.domain()?.default.clone());
    let mut domain = Domain {
        base,
        typmod,
        over,
        not_null: new.not_null,
        default: default_of_domain(change, new.default.as_ref(), (base, typmod), over)?.or(inherited),
        checks: Vec::new(),
    };
    let (_, domain_name) = crate::names::object_name(name)?;
    for spec in &new.checks {
        let check = domain_check(change, &domain_name, &domain, spec).await?;
        domain.checks.push(check);
    }
    let collation =
        new.collation.as_ref().map(|collation| super::parameters::collation_for(base, collation)).transpose()?;
    create_type(change, name, Kind::Domain, Definition::Domain(domain), |ty| ty.collation = collation).await
}

/// Of a domain or an array of one: itself, and what it is made of in the end.
pub(super) fn base_of(
    change: &SchemaChange<'_>,
    (ty, typmod): (DataType, i32),
) -> Result<(Option<DataType>, DataType, i32)> {
    if ty.relation().is_some() {
        return Err(SqlError::unsupported("a column of the type of a table's rows"));
    }
    let (base, typmod) = base_type((ty, typmod), &change.catalog);
    Ok(((base != ty).then_some(ty), base, typmod))
}

/// Returns the text that is kept of a default, which is bound once so that a bad one is refused.
fn default_of_domain(
    change: &SchemaChange<'_>,
    default: Option<&ast::Expr>,
    base: (DataType, i32),
    over: Option<DataType>,
) -> Result<Option<String>> {
    let Some(mut default) = default.cloned() else { return Ok(None) };
    settle_types(change, &mut default);
    qualify_calls(change, &mut default)?;
    let Some(mut text) = deparse::default_text(&default, base, over) else { return Ok(None) };
    settle_names(change, &mut text)?;
    bind::check_default(&text, base, &change.catalog)?;
    Ok(Some(text))
}

async fn domain_check(
    change: &SchemaChange<'_>,
    name: &str,
    domain: &Domain,
    spec: &DomainCheckSpec,
) -> Result<DomainCheck> {
    let mut condition = spec.condition.clone();
    settle_types(change, &mut condition);
    qualify_calls(change, &mut condition)?;
    // The value goes by `VALUE`, as PostgreSQL shows it.
    let expression = renamed(&deparse::expression(&condition), "value", "VALUE")?.replace("\"VALUE\"", "VALUE");
    let bound = bind::bind_domain_check(&expression, (domain.base, domain.typmod), &change.catalog);
    bound.map_err(SqlError::without_position)?;
    let taken: Vec<String> = domain.checks.iter().map(|check| check.name.clone()).collect();
    let name = match &spec.name {
        Some(given) if taken.contains(given) => {
            let message = format!("constraint \"{given}\" for domain \"{name}\" already exists");
            return Err(SqlError::new(SqlState::DUPLICATE_OBJECT, message));
        }
        Some(given) => given.clone(),
        None => free_among(name, None, "check", &taken),
    };
    Ok(DomainCheck { oid: change.oid().await?, name, expression, is_valid: spec.is_valid })
}

pub(super) async fn alter_domain(
    change: &mut SchemaChange<'_>,
    name: &ast::ObjectName,
    alteration: &DomainChange,
) -> Result<()> {
    let mut ty = own_type(change, name)?;
    let type_name = ty.name.clone();
    let Definition::Domain(domain) = &mut ty.definition else {
        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("{type_name} is not a domain")));
    };
    match alteration {
        DomainChange::Default(default) => {
            domain.default = default_of_domain(change, default.as_ref(), (domain.base, domain.typmod), domain.over)?;
        }
        DomainChange::NotNull(false) => domain.not_null = false,
        DomainChange::NotNull(true) => {
            domain.not_null = true;
            verify_domain(change, ty.oid, None).await?;
        }
        DomainChange::AddCheck(spec) => {
            let check = domain_check(change, &type_name, domain, spec).await?;
            if check.is_valid {
                verify_domain(change, ty.oid, Some(&check)).await?;
            }
            domain.checks.push(check);
        }
        DomainChange::Validate(name) => {
            let position = find_check(domain, &type_name, name)?;
            let check = domain.checks[position].clone();
            verify_domain(change, ty.oid, Some(&check)).await?;
            domain.checks[position].is_valid = true;
        }
        DomainChange::DropCheck { name, if_exists } => match find_check(domain, &type_name, name) {
            Ok(position) => drop(domain.checks.remove(position)),
            Err(error) if *if_exists => {
                change.notice(SqlState("00000"), format!("{}, skipping", error.fields().message));
                return Ok(());
            }
            Err(error) => return Err(error),
        },
        DomainChange::RenameCheck { from, to } => {
            let position = find_check(domain, &type_name, from)?;
            if domain.checks.iter().any(|check| check.name == *to) {
                let message = format!("constraint \"{to}\" for domain {type_name} already exists");
                return Err(SqlError::new(SqlState::DUPLICATE_OBJECT, message));
            }
            domain.checks[position].name.clone_from(to);
        }
    }
    put_type(change, ty)
}

/// Fails when a stored value violates a check of the domain; without one: when one is NULL.
async fn verify_domain(change: &mut SchemaChange<'_>, domain: DataType, check: Option<&DomainCheck>) -> Result<()> {
    let columns = columns_of_domain(change, domain);
    check_unused(change, domain, &domain.to_string(), &columns)?;
    for (relation, column) in columns {
        let test = match check {
            Some(check) => format!("NOT ({})", renamed(&check.expression, "value", &column.name)?),
            None => format!("num_nulls({}) = 1", quote_identifier(&column.name)),
        };
        must_be_callable(change, &test, Some(&relation))?;
        let text = format!("SELECT 1 FROM {} WHERE {test} LIMIT 1", qualified(&relation));
        change.hold(relation.id, SpanMode::Redefinition).await?;
        if change.query_for_good(&text).await?.is_empty() {
            continue;
        }
        let shown = format!("column \"{}\" of table \"{}\" contains", column.name, relation.name);
        let (state, message) = match check {
            Some(_) => (SqlState::CHECK_VIOLATION, format!("{shown} values that violate the new constraint")),
            None => (SqlState::NOT_NULL_VIOLATION, format!("{shown} null values")),
        };
        return Err(SqlError::new(state, message).table(&relation.schema, &relation.name).column(&column.name));
    }
    Ok(())
}

/// The columns of a domain, and of those made over it.
fn columns_of_domain(change: &SchemaChange<'_>, domain: DataType) -> Vec<(Arc<Relation>, Column)> {
    let rests_on = |mut ty: DataType| loop {
        if ty == domain {
            return true;
        }
        match change.catalog.snapshot.user_type(ty).and_then(|found| found.domain()?.over) {
            Some(over) => ty = over,
            None => return false,
        }
    };
    let mut found = Vec::new();
    for relation in change.catalog.snapshot.relations() {
        let Some(table) = relation.table() else { continue };
        let columns = table.domains.iter().filter(|(_, ty)| rests_on(**ty)).filter_map(|(id, _)| table.column(*id));
        found.extend(columns.map(|column| (Arc::clone(relation), column.clone())));
    }
    found
}

/// A new column, or one that has become one of a domain, holds values that nobody has checked yet.
pub(super) async fn verify_domain_column(change: &mut SchemaChange<'_>, id: TableId, name: &str) -> Result<()> {
    let relation = stored(change, id)?;
    let Some(table) = relation.table() else { return Ok(()) };
    let column = table.columns.iter().find(|column| column.name == name);
    let Some(domain) = column.map(|column| table.domains.get(&column.id).copied().unwrap_or(column.ty)) else {
        return Ok(());
    };
    if bind::domain_checks(domain, &change.catalog)?.is_none() {
        return Ok(());
    }
    let name = quote_identifier(name);
    // The cast checks.
    change.hold(relation.id, SpanMode::Redefinition).await?;
    change.query_for_good(&format!("SELECT count({name}::{domain}) FROM {}", qualified(&relation))).await.map(|_| ())
}

/// Removes a check from a domain, if both are still there.
pub(super) fn remove_domain_check(change: &mut SchemaChange<'_>, ty: DataType, name: &str) -> Result<()> {
    let Some(mut ty) = change.catalog.snapshot.user_type(ty).map(|ty| UserType::clone(ty)) else { return Ok(()) };
    if let Definition::Domain(domain) = &mut ty.definition {
        domain.checks.retain(|check| check.name != name);
    }
    put_type(change, ty)
}

fn find_check(domain: &Domain, domain_name: &str, name: &str) -> Result<usize> {
    domain.checks.iter().position(|check| check.name == name).ok_or_else(|| {
        let message = format!("constraint \"{name}\" of domain \"{domain_name}\" does not exist");
        SqlError::new(SqlState::UNDEFINED_OBJECT, message)
    })
}

/// The domains of a table or view that is made of these columns.
pub(super) fn domains_of(outputs: &[OutputColumn]) -> BTreeMap<ColumnId, DataType> {
    (1..).zip(outputs).filter_map(|(id, output)| Some((ColumnId(id), output.domain?))).collect()
}
