//! Fields of composite types and of rows, in the texts that are kept: `(home).zip` says the field as it was written.
//!
//! Of which type a field is, only the binder knows. So it is asked: with another name in that one place, it says in which type
//! there is no such field.

use std::{ops::Range, sync::Arc};

use sqlparser::{
    dialect::PostgreSqlDialect,
    tokenizer::{Token, Tokenizer},
};

use super::{
    SchemaChange,
    callers::texts,
    labels::{bind_uses, failure_with},
};
use crate::{
    catalog::{Relation, SessionCatalog},
    error::{Result, SqlError, SqlState},
    names::{always_quoted, fold},
    parse,
    types::DataType,
};

/// No field is called so.
const MEANINGLESS: &str = "no such field, whatever the type";

/// Has all relations call the field `from` of a type `to`. `before` is the catalog in which it had the old name.
pub(super) fn rename_field(
    change: &mut SchemaChange<'_>,
    before: &SessionCatalog,
    ty: DataType,
    from: &str,
    to: &str,
) -> Result<()> {
    let wanted = format!("column \"{MEANINGLESS}\" not found in data type {ty}");
    for relation in before.snapshot.relations().filter(|relation| Some(relation.id) != ty.relation()) {
        let (mut next, mut is_changed) = (Relation::clone(relation), false);
        for at in 0..texts(&mut next).len() {
            // From the end, so that the others stay where they are.
            for place in places_of(texts(&mut next)[at], from).into_iter().rev() {
                let mut tried = Relation::clone(relation);
                texts(&mut tried)[at].replace_range(place.clone(), &always_quoted(MEANINGLESS));
                if failure_with(before, tried).is_some_and(|error| error.fields().message == wanted) {
                    texts(&mut next)[at].replace_range(place, &always_quoted(to));
                    is_changed = true;
                }
            }
        }
        if is_changed {
            change.put(next)?;
        }
    }
    check_mentions(change, before, from)
}

/// Fails with 2BP01 if something has worked `before` a field was renamed, dropped or changed, and does not any more: now, and not when
/// somebody uses it.
pub(super) fn check_mentions(change: &SchemaChange<'_>, before: &SessionCatalog, field: &str) -> Result<()> {
    let mentions = |relation: &&Arc<Relation>| {
        let is_in = |text: &str| text.to_lowercase().contains(&field.to_lowercase());
        match relation.query() {
            Some((query, _)) => is_in(query),
            None => texts(&mut Relation::clone(relation)).iter().any(|text| !places_of(text, field).is_empty()),
        }
    };
    for relation in change.catalog.snapshot.relations().filter(mentions) {
        if bind_uses(relation, &change.catalog).is_err() && bind_uses(relation, before).is_ok() {
            return Err(depended_on(field, &relation.name));
        }
    }
    Ok(())
}

/// As [`check_mentions`], for the texts of domains and triggers, which are not rewritten.
pub(super) fn check_other_mentions(change: &SchemaChange<'_>, holders: &[DataType], field: &str) -> Result<()> {
    let snapshot = &change.catalog.snapshot;
    let holds = |ty: DataType| holders.contains(&ty.element().unwrap_or(ty));
    let checks =
        snapshot.types().filter(|ty| holds(ty.oid)).flat_map(|ty| ty.domain()).flat_map(|domain| &domain.checks);
    let triggers = snapshot.routines.triggers().filter(|trigger| {
        snapshot.get(trigger.table).is_some_and(|table| table.columns().iter().any(|column| holds(column.ty)))
    });
    let mut texts = checks
        .map(|check| (&check.name, &check.expression))
        .chain(triggers.filter_map(|trigger| Some((&trigger.name, trigger.condition.as_ref()?))));
    texts.find(|(_, text)| !places_of(text, field).is_empty()).map_or(Ok(()), |(name, _)| Err(depended_on(field, name)))
}

/// The refusal to change a field that a text of `user` needs.
pub(super) fn depended_on(field: &str, user: &str) -> SqlError {
    let message = format!("cannot change column \"{field}\" because \"{user}\" depends on it");
    SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
        .hint("Drop that first, and make it again afterwards.")
}

/// Where a name stands behind a period, in bytes. Fields are only taken of what is in brackets.
fn places_of(text: &str, name: &str) -> Vec<Range<usize>> {
    if !text.contains(").") && !text.contains("].") {
        return Vec::new();
    }
    let Ok(tokens) = Tokenizer::new(&PostgreSqlDialect {}, text).tokenize_with_location() else { return Vec::new() };
    let source = parse::Source::new(text);
    let places = tokens.windows(2).filter_map(|pair| match (&pair[0].token, &pair[1].token, pair[1].span) {
        (Token::Period, Token::Word(word), span) if fold(&word.to_ident(span)) == name => {
            Some(source.offset(span.start)..source.offset(span.end))
        }
        _ => None,
    });
    places.collect()
}
