//! New names of labels, in the texts that are kept: `CHECK (m <> 'sad')` says the label as it was written.

use std::sync::Arc;

use sqlparser::{
    dialect::PostgreSqlDialect,
    tokenizer::{Token, Tokenizer},
};

use super::{
    SchemaChange,
    callers::texts,
    qualified,
    routine::{check_body, put_routine},
    trigger::put_trigger,
    types::put_type,
};
use crate::{
    bind::{self, BindOptions},
    catalog::{Relation, RelationKind, Routine, SessionCatalog, Trigger, store::Stored},
    error::{Result, SqlError},
    parse::{self, Body},
    types::{DataType, UserType},
};

/// No label is so long.
const MEANINGLESS: &str =
    "this text stands where a label may have been, and is longer than the name of any label can be";

/// Stores the type, in which the label `from` is called `to` by now, and says so wherever the label is mentioned.
pub(super) fn put_renamed_label(change: &mut SchemaChange<'_>, ty: UserType, from: &str, to: &str) -> Result<()> {
    let old = format!("'{}'", from.replace('\'', "''"));
    let new = format!("'{}'", to.replace('\'', "''"));
    let (oid, mut changed) = (ty.oid, Vec::new());
    for relation in change.catalog.snapshot.relations() {
        let mut next = Relation::clone(relation);
        for (at, text) in texts(&mut next).into_iter().enumerate() {
            *text = relabelled(text, oid, (&old, &new), |text| {
                let mut tried = Relation::clone(relation);
                *texts(&mut tried)[at] = text;
                failure_with(&change.catalog, tried)
            });
        }
        if texts(&mut next) != texts(&mut Relation::clone(relation)) {
            changed.push(next);
        }
    }
    let mut routines = Vec::new();
    for routine in change.catalog.snapshot.routines.all() {
        let (mut next, mut is_user) = (Routine::clone(routine), routine.rests_on.contains(&oid.0));
        if is_user {
            let failure = |body| check_body(change, &Routine { body, ..Routine::clone(routine) }).err();
            next.body = relabelled(&routine.body, oid, (&old, &new), failure);
        }
        for default in next.parameters.iter_mut().filter_map(|parameter| parameter.default.as_mut()) {
            let failure = |text: String| bind::bind_expression(&text, None, None, &change.catalog).err();
            let renamed = relabelled(default, oid, (&old, &new), failure);
            is_user |= std::mem::replace(default, renamed) != *default;
        }
        routines.extend(is_user.then_some(next));
    }
    let mut triggers = Vec::new();
    for trigger in change.catalog.snapshot.routines.triggers() {
        let (Some(text), Some(table)) = (&trigger.condition, change.catalog.snapshot.get(trigger.table)) else {
            continue;
        };
        let failure = |text: String| bind::bind_trigger_condition(&text, table, &change.catalog).err();
        let renamed = relabelled(text, oid, (&old, &new), failure);
        triggers.extend((renamed != *text).then(|| Trigger { condition: Some(renamed), ..Trigger::clone(trigger) }));
    }
    put_type(change, ty)?;
    triggers.into_iter().try_for_each(|trigger| put_trigger(change, trigger))?;
    routines.into_iter().try_for_each(|routine| put_routine(change, routine))?;
    for relation in changed {
        change.put(relation)?;
    }
    check_mentions(change, oid, from)
}

/// Returns a text with the literal `new` wherever `old` is a label of the type: where a meaningless one in its place makes for a
/// `failure` that says so.
fn relabelled(
    text: &str,
    ty: DataType,
    (old, new): (&str, &str),
    failure: impl Fn(String) -> Option<SqlError>,
) -> String {
    let (mut next, wanted) = (text.to_owned(), format!("enum {ty}: \"{MEANINGLESS}\""));
    // From the end, so that the others stay where they are.
    for place in places_of(text, old).into_iter().rev() {
        let tried = replaced(text, place, old, &format!("'{MEANINGLESS}'"));
        if failure(tried).is_some_and(|error| error.fields().message.contains(&wanted)) {
            next = replaced(&next, place, old, new);
        }
    }
    next
}

/// Returns why a relation could not be used if it were so.
pub(super) fn failure_with(catalog: &SessionCatalog, relation: Relation) -> Option<SqlError> {
    let mut catalog = catalog.clone();
    Arc::make_mut(&mut catalog.snapshot).put(Stored::Relation(relation.clone()));
    bind_uses(&relation, &catalog).err()
}

/// What still has the old name, such as an array in a literal, is an error now and not when somebody uses the table.
fn check_mentions(change: &SchemaChange<'_>, ty: DataType, from: &str) -> Result<()> {
    let wanted = format!("enum {ty}: \"{from}\"");
    for made in change.catalog.snapshot.types() {
        let Some(domain) = made.domain().filter(|domain| domain.base.element().unwrap_or(domain.base) == ty) else {
            continue;
        };
        let base = (domain.base, domain.typmod);
        let default = domain.default.iter().map(|text| bind::check_default(text, base, &change.catalog));
        let checks = domain.checks.iter();
        let checks = checks.map(|check| bind::bind_domain_check(&check.expression, base, &change.catalog));
        let mut bound = default.chain(checks);
        if bound.any(|bound| bound.is_err_and(|error| error.fields().message.contains(&wanted))) {
            let message = format!("renaming a label that an expression of domain \"{}\" has", made.name);
            return Err(SqlError::unsupported(message));
        }
    }
    for relation in change.catalog.snapshot.relations() {
        if let Err(error) = bind_uses(relation, &change.catalog)
            && error.fields().message.contains(&wanted)
        {
            let message = format!("renaming a label that an array in an expression of \"{}\" has", relation.name);
            return Err(SqlError::unsupported(message).hint("Write the array as ARRAY['…', '…']."));
        }
    }
    Ok(())
}

/// Where a literal stands, in bytes.
fn places_of(text: &str, literal: &str) -> Vec<usize> {
    let Ok(tokens) = Tokenizer::new(&PostgreSqlDialect {}, text).tokenize_with_location() else { return Vec::new() };
    let source = parse::Source::new(text);
    let strings = tokens.iter().filter(|token| matches!(token.token, Token::SingleQuotedString(_)));
    strings.map(|token| source.offset(token.span.start)).filter(|at| text[*at..].starts_with(literal)).collect()
}

fn replaced(text: &str, at: usize, old: &str, new: &str) -> String {
    format!("{}{new}{}", &text[..at], &text[at + old.len()..])
}

/// Binds a statement that needs all expressions of the relation.
pub(super) fn bind_uses(relation: &Relation, catalog: &SessionCatalog) -> Result<()> {
    let name = qualified(relation);
    let text = match &relation.kind {
        RelationKind::Table(_) if relation.materialized().is_some() => bind::refill_text(&name),
        RelationKind::Table(_) => format!("INSERT INTO {name} DEFAULT VALUES"),
        RelationKind::View(_) => format!("SELECT * FROM {name}"),
        RelationKind::Sequence(_) | RelationKind::System { .. } => return Ok(()),
    };
    match parse::parse(&text)?.into_iter().next().map(|parsed| parsed.body) {
        Some(Body::Sql(syntax)) => {
            bind::bind_statement(&syntax, catalog, &BindOptions { source: &text, parameters: &[] }).map(|_| ())
        }
        _ => Err(SqlError::internal("an internal statement is none")),
    }
}
