//! Bodies in SQL's own form (`RETURN …`, `BEGIN ATOMIC … END`). Their names mean what they meant when the routine was made, so they are
//! kept with their schemas, and the routine depends on what they name.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::{SchemaChange, callers::qualify_calls, drop::Dependent, literal::settle_types, routine::check_body};
use crate::{
    bind::{self, Arguments, BindOptions},
    catalog::{footprint::named_relations, routine::Routine, snapshot::Snapshot, store::FIRST_USER_OID},
    error::{Result, SqlError, SqlState},
    names::quote_identifier,
    parse::{self, Body, Source},
};

/// Qualifies the names in the body, and notes what the routine rests on.
pub(super) fn settle(change: &SchemaChange<'_>, routine: &mut Routine) -> Result<()> {
    let mut statements = Vec::new();
    for parsed in parse::parse(&qualify_relations(change, routine)?)? {
        if let Body::Sql(mut syntax) = parsed.body {
            qualify_calls(change, &mut syntax)?;
            settle_types(change, &mut syntax);
            statements.push(syntax.to_string());
        }
    }
    routine.body = match routine.body.starts_with("RETURN") {
        true => statements.concat().replacen("SELECT", "RETURN", 1),
        false => {
            format!("BEGIN ATOMIC\n{}END", String::from_iter(statements.iter().flat_map(|text| [" ", text, ";\n"])))
        }
    };
    Ok(())
}

/// Returns the statements of the body with a schema before each relation, and sets `rests_on`.
fn qualify_relations(change: &SchemaChange<'_>, routine: &mut Routine) -> Result<String> {
    let (mut text, types) = (bind::body_text(routine), routine.argument_types(&change.catalog));
    let (mut schemas, mut used) = (BTreeMap::new(), BTreeSet::new());
    for parsed in parse::parse(&text)? {
        let syntax = match &parsed.body {
            Body::Empty => continue,
            Body::Sql(syntax) if bind::is_plannable(syntax) => syntax,
            _ => return Err(SqlError::unsupported("this statement in an unquoted function body")),
        };
        let (options, source) = (BindOptions { source: &text, parameters: &[] }, Source::new(&text));
        let bound = bind::bind_body(syntax, &change.catalog, &options, &Arguments { routine, types: &types });
        let bound = bound.map_err(SqlError::without_position)?;
        // The others are those of the tables: triggers, defaults and checks.
        let is_named = |oid: &u32| {
            change
                .catalog
                .snapshot
                .routines
                .get(*oid)
                .is_some_and(|called| text.to_lowercase().contains(&called.name.to_lowercase()))
        };
        used.extend(bound.routines.into_iter().filter(is_named).chain(bound.types.iter().map(|ty| ty.0)));
        for mention in bound.mentions {
            used.insert(mention.relation.id.0);
            if mention.schema.is_none() {
                schemas.insert(source.offset(mention.at), quote_identifier(&mention.relation.schema) + ".");
            }
        }
    }
    routine.rests_on = used.into_iter().filter(|oid| *oid >= FIRST_USER_OID && *oid != routine.oid).collect();
    schemas.iter().rev().for_each(|(offset, schema)| text.insert_str(*offset, schema));
    Ok(text)
}

/// The routines whose bodies or defaults name the object with this OID, which is called `on`.
pub(super) fn users(change: &SchemaChange<'_>, oid: u32, on: &str) -> Vec<Dependent> {
    let names_it = |routine: &&Arc<Routine>| {
        routine.rests_on.contains(&oid) || routine.defaults().flat_map(named_relations).any(|named| named == oid)
    };
    let routines = change.catalog.snapshot.routines.all().filter(names_it);
    routines.map(|routine| Dependent::Routine { routine: Arc::clone(routine), on: on.to_owned() }).collect()
}

/// Fails with 2BP01 if the statement has renamed or removed something that a body names. `before` is the catalog that it began with.
pub(super) fn check_users(change: &SchemaChange<'_>, before: &Snapshot) -> Result<()> {
    let now = &change.catalog.snapshot;
    for routine in now.routines.all().filter(|routine| routine.rests_on.iter().any(|oid| !before.shares(now, *oid))) {
        if let Err(error) = check_body(change, routine) {
            let message = format!("cannot change what {} {} depends on", routine.kind(), routine.signature());
            return Err(SqlError::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                .detail(format!("Its body would fail: {}.", error.fields().message))
                .hint("Drop it first, and create it again afterwards."));
        }
    }
    Ok(())
}
