//! Composite types: CREATE TYPE … AS (…), and ALTER TYPE … ATTRIBUTE.
//!
//! Stored records have their fields by position. So a type that a table uses may get more of them, which are NULL in what is
//! stored. To lose one takes a rewrite (`dropped_field`); the type of one cannot be changed then, as in PostgreSQL.

use std::{collections::BTreeMap, sync::Arc};

use sqlparser::ast;

use base::BoxFuture;

use super::{
    SchemaChange,
    callers::{calls, texts},
    comment::move_up_comments,
    dropped_field::DroppedField,
    fields::{check_mentions, check_other_mentions, depended_on, rename_field},
    parameters::collation_for,
    types::{may_use_type, put_type},
};
use crate::{
    catalog::{
        CatalogView, Column, Relation,
        types::{base_type, data_type},
    },
    error::{Result, SqlError, SqlState},
    expr::functions::record::FIELDS_MAX,
    names::object_name,
    parse::types::{AttributeChange, NewAttribute},
    types::{
        DataType, UserType, UserTypes,
        user::{Attribute, Definition},
    },
};

/// Returns the composite type of this name, where the name of a relation would do as well.
pub(super) fn composite_named(change: &SchemaChange<'_>, name: &ast::ObjectName) -> Result<Option<Arc<UserType>>> {
    let (schema, name) = object_name(name)?;
    change.may_look_into(schema.as_deref())?;
    let found =
        change.catalog.type_named(schema.as_deref(), &name).and_then(|ty| change.catalog.snapshot.user_type(ty));
    Ok(found.filter(|ty| ty.attributes().is_some()).cloned())
}

/// Returns the attributes of a new type, and the collations that were named for them.
pub(super) fn new_attributes(
    change: &SchemaChange<'_>,
    new: &[NewAttribute],
) -> Result<(Vec<Attribute>, BTreeMap<String, u32>)> {
    if new.len() > FIELDS_MAX {
        return Err(too_many());
    }
    let mut attributes: Vec<Attribute> = Vec::with_capacity(new.len());
    let mut collations = BTreeMap::new();
    for new @ NewAttribute { name, .. } in new {
        if attributes.iter().any(|known| known.name == *name) {
            let message = format!("column \"{name}\" specified more than once");
            return Err(SqlError::new(SqlState::DUPLICATE_COLUMN, message));
        }
        attributes.push(attribute(change, new, &mut collations)?);
    }
    Ok((attributes, collations))
}

/// Checks an attribute, and notes its collation.
fn attribute(
    change: &SchemaChange<'_>,
    new: &NewAttribute,
    collations: &mut BTreeMap<String, u32>,
) -> Result<Attribute> {
    let (name, (ty, typmod)) = (&new.name, data_type(&new.ty.to_string(), &change.catalog)?);
    collations.remove(name);
    if let Some(collation) = &new.collation {
        collations.insert(name.clone(), collation_for(base_type((ty, typmod), &change.catalog).0, collation)?);
    }
    if ty.relation().is_some() {
        return Err(SqlError::unsupported("the type of a table's rows within a composite type"));
    }
    if ty == DataType::UNKNOWN || crate::types::registry::get(ty).is_some_and(|info| info.kind == 'p') {
        let message = format!("column \"{name}\" has pseudo-type {ty}");
        return Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, message));
    }
    may_use_type(change, ty)?;
    Ok(Attribute { name: name.to_owned(), ty, typmod })
}

pub(super) async fn alter_attributes(
    change: &mut SchemaChange<'_>,
    mut ty: UserType,
    changes: &[AttributeChange],
) -> Result<()> {
    for alteration in changes {
        let before = change.catalog.clone();
        alter_attribute(change, &mut ty, alteration)?;
        put_type(change, ty.clone())?;
        let field = match alteration {
            AttributeChange::Add(_) => continue,
            AttributeChange::Rename { from, to } => rename_field(change, &before, ty.oid, from, to).map(|()| from)?,
            AttributeChange::Drop { name, .. } | AttributeChange::Type(NewAttribute { name, .. }) => {
                check_mentions(change, &before, name).map(|()| name)?
            }
        };
        let holders = types_holding(change, ty.oid);
        check_other_mentions(change, &holders, field)?;
        let position = before.attributes(ty.oid).and_then(|old| old.iter().position(|old| old.name == *field));
        if let (AttributeChange::Drop { .. }, Some(position)) = (alteration, position) {
            Box::pin(DroppedField::new(ty.oid, position, &holders, &before).remove_from_tables(change)).await?;
        }
    }
    Ok(())
}

/// Removes an attribute whose type goes, unless its composite type has gone already.
pub(super) fn drop_attribute<'c>(
    change: &'c mut SchemaChange<'_>,
    ty: DataType,
    name: String,
) -> BoxFuture<'c, Result<()>> {
    Box::pin(async move {
        let Some(ty) = change.catalog.snapshot.user_type(ty).map(|ty| UserType::clone(ty)) else { return Ok(()) };
        alter_attributes(change, ty, &[AttributeChange::Drop { name, if_exists: false }]).await
    })
}

/// Fails with 2BP01 if something that is kept as text goes by the positions of the type's fields: a constant or `ROW(…)` of it, and,
/// where a field is dropped, a relation that calls a function which returns it.
fn check_positions(change: &SchemaChange<'_>, ty: DataType, field: &str, is_dropped: bool) -> Result<()> {
    let holders = types_holding(change, ty);
    let spelled: Vec<String> =
        holders.iter().flat_map(|ty| ["'", ")"].map(|end| format!("{end}::\"#{}\"", ty.0))).collect();
    let routines = change.catalog.snapshot.routines.all();
    let makers: Vec<_> = routines.filter(|routine| is_dropped && is_among(routine.returns, &holders)).collect();
    let uses = |text: &str| {
        spelled.iter().any(|constant| text.contains(constant))
            || makers.iter().any(|maker| text.contains(&maker.name) && calls(text, &|_, name| name == maker.name))
    };
    user_of_text(change, &uses).map_or(Ok(()), |user| Err(depended_on(field, &user)))
}

/// Returns the name of a relation or routine that keeps a text for which `uses` holds.
fn user_of_text(change: &SchemaChange<'_>, uses: &dyn Fn(&str) -> bool) -> Option<String> {
    let snapshot = &change.catalog.snapshot;
    let relation =
        snapshot.relations().find(|relation| texts(&mut Relation::clone(relation)).iter().any(|text| uses(text)));
    let routine = || {
        snapshot.routines.all().find(|routine| {
            let defaults = routine.parameters.iter().filter_map(|parameter| parameter.default.as_ref());
            defaults.chain(routine.is_standard_body.then_some(&routine.body)).any(|text| uses(text))
        })
    };
    relation.map(|relation| relation.name.clone()).or_else(|| Some(routine()?.name.clone()))
}

fn alter_attribute(change: &mut SchemaChange<'_>, ty: &mut UserType, alteration: &AttributeChange) -> Result<()> {
    let (oid, type_name) = (ty.oid, ty.name.clone());
    let collations = &mut ty.attribute_collations;
    let Definition::Composite(attributes) = &mut ty.definition else {
        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{type_name}\" is not a composite type")));
    };
    let find = |attributes: &[Attribute], name: &str| {
        attributes.iter().position(|attribute| attribute.name == name).ok_or_else(|| {
            let message = format!("column \"{name}\" of relation \"{type_name}\" does not exist");
            SqlError::new(SqlState::UNDEFINED_COLUMN, message)
        })
    };
    let check_free = |attributes: &[Attribute], name: &str| {
        if attributes.iter().all(|attribute| attribute.name != name) {
            return Ok(());
        }
        let message = format!("column \"{name}\" of relation \"{type_name}\" already exists");
        Err(SqlError::new(SqlState::DUPLICATE_COLUMN, message))
    };
    let holders = types_holding(change, oid);
    let must_not_contain = |attribute: &Attribute| {
        let message = format!("composite type {type_name} cannot be made a member of itself");
        if is_among(attribute.ty, &holders) {
            Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, message))
        } else {
            Ok(())
        }
    };
    match alteration {
        AttributeChange::Add(new) => {
            check_free(attributes, &new.name)?;
            let attribute = attribute(change, new, collations)?;
            must_not_contain(&attribute)?;
            check_positions(change, oid, &new.name, false)?;
            if attributes.len() >= FIELDS_MAX {
                return Err(too_many());
            }
            attributes.push(attribute);
        }
        AttributeChange::Drop { name, if_exists } => match find(attributes, name) {
            Ok(position) => {
                check_positions(change, oid, name, true)?;
                collations.remove(name);
                move_up_comments(change, oid, position)?;
                attributes.remove(position);
            }
            Err(error) if *if_exists => {
                change.notice(SqlState("00000"), format!("{}, skipping", error.fields().message));
            }
            Err(error) => return Err(error),
        },
        AttributeChange::Type(new) => {
            let position = find(attributes, &new.name)?;
            check_unused(change, oid, &type_name, &[])?;
            attributes[position] = attribute(change, new, collations)?;
            must_not_contain(&attributes[position])?;
        }
        AttributeChange::Rename { from, to } => {
            let position = find(attributes, from)?;
            check_free(attributes, to)?;
            attributes[position].name.clone_from(to);
            let collation = collations.remove(from);
            collations.extend(collation.map(|collation| (to.clone(), collation)));
        }
    }
    Ok(())
}

/// Returns `inner` and all types whose values have one of it in them.
fn types_holding(change: &SchemaChange<'_>, inner: DataType) -> Vec<DataType> {
    let mut holders = vec![inner];
    let holds = |ty: &UserType, known: &[DataType]| {
        let fields = ty.attributes().into_iter().flatten().map(|field| field.ty);
        !known.contains(&ty.oid)
            && fields
                .chain(ty.domain().map(|domain| domain.over.unwrap_or(domain.base)))
                .any(|part| is_among(part, known))
    };
    while let Some(next) = change.catalog.snapshot.types().find(|ty| holds(ty, &holders)) {
        holders.push(next.oid);
    }
    holders
}

/// Fails when a table stores values of the type, other than in the columns that are `excused`.
pub(super) fn check_unused(
    change: &SchemaChange<'_>,
    ty: DataType,
    name: &str,
    excused: &[(Arc<Relation>, Column)],
) -> Result<()> {
    let holders = types_holding(change, ty);
    let tables = change.catalog.snapshot.relations().filter(|relation| relation.table().is_some());
    let uses = |relation: &Arc<Relation>| {
        let (table, id) = (relation.table()?, relation.id);
        let mut columns = table
            .columns
            .iter()
            .filter(|column| !excused.iter().any(|(of, other)| (of.id, other.id) == (id, column.id)));
        let column =
            columns.find(|column| is_among(table.domains.get(&column.id).copied().unwrap_or(column.ty), &holders))?;
        Some(format!("column \"{}.{}\" uses it", relation.name, column.name))
    };
    match tables.filter_map(uses).next() {
        None => Ok(()),
        Some(user) => {
            let message = format!("cannot alter type \"{name}\" because {user}");
            Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message))
        }
    }
}

fn is_among(ty: DataType, types: &[DataType]) -> bool {
    types.contains(&ty.element().unwrap_or(ty))
}

fn too_many() -> SqlError {
    SqlError::new(SqlState("54011"), format!("composite types can have at most {FIELDS_MAX} columns"))
}
