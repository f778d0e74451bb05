//! CREATE, ALTER and DROP TYPE. No row is touched: what rows hold of an enumeration outlives every change of it.

use std::{borrow::Cow, collections::BTreeSet, sync::Arc};

use auth::privilege::{self, Object, Privileges};
use sqlparser::ast;

use super::{
    SchemaChange,
    alter::{checks_using, indexes_with},
    callers::with_text,
    composite::{alter_attributes, new_attributes},
    domain::{alter_domain, create_domain},
    drop::{Dependent, clear_way},
    grant::{denied, initial_acl},
    labels::put_renamed_label,
    no_schema,
    owner::{must_own, new_owner},
    range::{create_range, drop_range},
    role::{DENIED, acting, acts_as},
};
use crate::{
    catalog::{
        Column, Routine, Schema,
        store::{self, Stored},
        system::{self, kind_word},
        types::{data_type, is_type_name_free},
    },
    error::{Result, SqlError, SqlState},
    names::{object_name, quote_identifier},
    parse::types::{TypeChange, TypeStatement},
    types::{
        DataType, UserType,
        enumeration::{Label, Rank},
        user::{Definition, Kind},
    },
};

const LABEL_BYTES_MAX: usize = 63;

pub(super) async fn type_statement(change: &mut SchemaChange<'_>, statement: &TypeStatement) -> Result<()> {
    match statement {
        TypeStatement::CreateEnum { name, labels } => {
            let definition = Definition::Enum(new_labels(change, labels).await?);
            create_type(change, name, Kind::Enum, definition, |_| ()).await
        }
        TypeStatement::CreateComposite { name, attributes } => {
            let (attributes, collations) = new_attributes(change, attributes)?;
            let collate = |ty: &mut UserType| ty.attribute_collations = collations;
            create_type(change, name, Kind::Composite, Definition::Composite(attributes), collate).await
        }
        TypeStatement::CreateRange { name, options } => create_range(change, name, options).await,
        TypeStatement::CreateDomain { name, domain } => create_domain(change, name, domain).await,
        TypeStatement::Alter { name, change: alteration, .. } => alter_type(change, name, alteration).await,
        TypeStatement::AlterDomain { name, change: alteration } => alter_domain(change, name, alteration).await,
        TypeStatement::Drop { .. } => drop_types(change, statement).await,
    }
}

/// Stores a new type, to which `collate` gives its collations.
pub(super) async fn create_type(
    change: &mut SchemaChange<'_>,
    name: &ast::ObjectName,
    kind: Kind,
    definition: Definition,
    collate: impl FnOnce(&mut UserType),
) -> Result<()> {
    let place = place_for_type(change, name).await?;
    let oid = type_oid(change, |number| kind.oid(number)).await?;
    let mut ty = new_type(change, place, oid, definition);
    collate(&mut ty);
    put_type(change, ty)
}

/// Returns the schema and the name of a new type. Fails with 42710 if they are taken.
pub(super) async fn place_for_type(
    change: &mut SchemaChange<'_>,
    name: &ast::ObjectName,
) -> Result<(Arc<Schema>, String)> {
    let (schema, name) = object_name(name)?;
    let schema = super::temporary::schema_for(change, false, schema.as_deref(), &name).await?;
    if is_type_name_free(&change.catalog, &schema.name, &name) { Ok((schema, name)) } else { Err(exists(&name)) }
}

/// Draws the number of a new type, and returns what `make` makes of it. Fails with 54000 where that is nothing.
pub(super) async fn type_oid<T>(change: &SchemaChange<'_>, make: impl FnOnce(u64) -> Option<T>) -> Result<T> {
    let number = change.database.sequences.numbers(store::Counter::Type, 1).await?;
    make(number).ok_or_else(|| SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "out of object identifiers for types"))
}

/// Returns a type of the acting role, without collations.
pub(super) fn new_type(
    change: &SchemaChange<'_>,
    (schema, name): (Arc<Schema>, String),
    oid: DataType,
    definition: Definition,
) -> UserType {
    UserType {
        oid,
        schema_oid: schema.oid,
        schema: schema.name.clone(),
        name,
        owner: change.environment.eval.session.user.clone(),
        acl: initial_acl(change, Object::Type, schema.oid),
        definition,
        collation: None,
        attribute_collations: Default::default(),
    }
}

/// Stores a type, or its next version.
pub(super) fn put_type(change: &mut SchemaChange<'_>, ty: UserType) -> Result<()> {
    change.store(Stored::Type(ty))
}

async fn new_labels(change: &SchemaChange<'_>, names: &[String]) -> Result<Vec<Label>> {
    let count = u32::try_from(names.len()).map_err(|_| SqlError::too_deep())?;
    if let Some(twice) = (1..names.len()).find(|at| names[..*at].contains(&names[*at])) {
        // PostgreSQL leaves it to an index of its catalog to find this.
        let message = "duplicate key value violates unique constraint \"pg_enum_typid_label_index\"";
        return Err(SqlError::new(SqlState::UNIQUE_VIOLATION, message)
            .detail(format!("Key (enumlabel)=({}) already exists.", names[twice])));
    }
    names.iter().try_for_each(|name| check_label(name))?;
    let first = match count {
        0 => 0,
        count => change.oids(count).await?,
    };
    let labels = names.iter().zip(Rank::spread(count)).zip(first..);
    Ok(labels.map(|((name, rank), oid)| Label { oid, rank, name: name.clone() }).collect())
}

/// A type by name, as statements about types name it.
fn find_type(change: &SchemaChange<'_>, name: &ast::ObjectName) -> Result<DataType> {
    let (schema, _) = object_name(name)?;
    change.may_look_into(schema.as_deref())?;
    if let Some(schema) = schema.filter(|schema| !system::is_system_schema(schema))
        && change.catalog.snapshot.schema(&schema).is_none()
    {
        return Err(no_schema(&schema));
    }
    Ok(data_type(&name.to_string(), &change.catalog)?.0)
}

/// The same, for whoever wants to change it.
pub(super) fn own_type(change: &SchemaChange<'_>, name: &ast::ObjectName) -> Result<UserType> {
    let ty = find_type(change, name)?;
    let Some(found) = made_by_user(change, ty) else {
        return Err(match ty.element().filter(|_| ty.user_kind().is_some()) {
            Some(element) => SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("cannot alter array type {ty}"))
                .hint(format!("You can alter type {element}, which will alter the array type as well.")),
            None => SqlError::new(DENIED, format!("must be owner of type {ty}")),
        });
    };
    must_own(change, &found.owner, "type", &found.name)?;
    Ok(UserType::clone(found))
}

/// The definition of a type, unless it is one of the domains that are built in.
fn made_by_user<'c>(change: &'c SchemaChange<'_>, ty: DataType) -> Option<&'c Arc<UserType>> {
    change.catalog.snapshot.user_type(ty).filter(|found| !system::is_system_schema(&found.schema))
}

/// Whether the acting role may make columns of this type.
pub(super) fn may_use_type(change: &SchemaChange<'_>, ty: DataType) -> Result<()> {
    let Some(found) = change.catalog.snapshot.user_type(ty.element().unwrap_or(ty)) else { return Ok(()) };
    let roles = &change.catalog.snapshot.roles;
    let owner = roles.oid(&found.owner);
    let held = privilege::held(roles.facts(), acting(change), Object::Type, owner, found.acl.as_ref());
    if held.contains(Privileges::USAGE) { Ok(()) } else { Err(denied(Object::Type, &found.name)) }
}

async fn alter_type(change: &mut SchemaChange<'_>, name: &ast::ObjectName, alteration: &TypeChange) -> Result<()> {
    let mut ty = own_type(change, name)?;
    match alteration {
        TypeChange::AddValue { label, if_not_exists, place } => {
            return add_value(change, ty, label, *if_not_exists, place.as_ref()).await;
        }
        TypeChange::RenameValue { from, to } => {
            check_label(to)?;
            let labels = labels_mut(&mut ty)?;
            let position = find_label(labels, from)?;
            if labels.iter().any(|label| label.name == *to) {
                return Err(label_exists(to));
            }
            labels[position].name.clone_from(to);
            return put_renamed_label(change, ty, from, to);
        }
        TypeChange::Attributes(changes) => return alter_attributes(change, ty, changes).await,
        TypeChange::Rename(to) => {
            if !is_type_name_free(&change.catalog, &ty.schema, to) {
                return Err(exists(to));
            }
            ty.name.clone_from(to);
        }
        TypeChange::SetSchema(schema) => {
            let schema = change.target_schema(Some(schema), &ty.name)?;
            if schema.oid == ty.schema_oid {
                return Ok(());
            }
            if !is_type_name_free(&change.catalog, &schema.name, &ty.name) {
                let message = format!("type \"{}\" already exists in schema \"{}\"", ty.name, schema.name);
                return Err(SqlError::new(SqlState::DUPLICATE_OBJECT, message));
            }
            (ty.schema_oid, ty.schema) = (schema.oid, schema.name.clone());
        }
        TypeChange::Owner(role) => {
            let owner = new_owner(change, role)?;
            // A range and its multirange go together, so they have one owner.
            let family = ty.oid.range_family().into_iter().flat_map(|family| [family.range, family.multirange]);
            let other =
                family.filter(|oid| *oid != ty.oid).find_map(|oid| change.catalog.snapshot.user_type(oid).cloned());
            if let Some(other) = other {
                give_type(change, UserType::clone(&other), &owner)?;
            }
            return give_type(change, ty, &owner);
        }
    }
    put_type(change, ty)
}

/// Gives a type to another role: what its owner has granted is now granted by the new one.
pub(super) fn give_type(change: &mut SchemaChange<'_>, mut ty: UserType, to: &str) -> Result<()> {
    let roles = &change.catalog.snapshot.roles;
    let (old, new) = (roles.oid(&ty.owner), roles.oid(to));
    if let Some(acl) = ty.acl.as_mut() {
        acl.change_owner(old, new);
    }
    ty.owner = to.to_owned();
    put_type(change, ty)
}

async fn add_value(
    change: &mut SchemaChange<'_>,
    mut ty: UserType,
    name: &str,
    if_not_exists: bool,
    place: Option<&(String, bool)>,
) -> Result<()> {
    check_label(name)?;
    let labels = labels_mut(&mut ty)?;
    if labels.iter().any(|label| label.name == name) {
        if if_not_exists {
            let message = format!("enum label \"{name}\" already exists, skipping");
            change.notice(SqlState::DUPLICATE_OBJECT, message);
            return Ok(());
        }
        return Err(label_exists(name));
    }
    let position = match place {
        None => labels.len(),
        Some((neighbour, after)) => find_label(labels, neighbour)? + usize::from(*after),
    };
    let below = position.checked_sub(1).map(|below| &labels[below].rank);
    let rank = Rank::between(below, labels.get(position).map(|above| &above.rank));
    let oid = change.oids(1).await?;
    labels_mut(&mut ty)?.insert(position, Label { oid, rank, name: name.to_owned() });
    put_type(change, ty)
}

async fn drop_types(change: &mut SchemaChange<'_>, statement: &TypeStatement) -> Result<()> {
    let TypeStatement::Drop { names, if_exists, cascade, domain } = statement else { return Ok(()) };
    let mut dropped = Vec::new();
    for name in names {
        match find_type(change, name) {
            Ok(ty) if *domain && !ty.is_domain() => {
                let (_, name) = object_name(name)?;
                return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{name}\" is not a domain")));
            }
            Ok(ty) => dropped.push(droppable_type(change, ty)?),
            Err(error)
                if *if_exists
                    && matches!(error.state(), SqlState::UNDEFINED_OBJECT | SqlState::INVALID_SCHEMA_NAME) =>
            {
                change.notice(SqlState("00000"), format!("{}, skipping", error.fields().message));
            }
            Err(error) => return Err(error),
        }
    }
    for found in dropped {
        // It may have gone with the one before.
        if change.catalog.snapshot.user_type(found.oid).is_some() {
            drop_type(change, &found, *cascade).await?;
        }
    }
    Ok(())
}

/// Owners of a type may drop it, and owners of its schema.
fn droppable_type(change: &SchemaChange<'_>, ty: DataType) -> Result<Arc<UserType>> {
    let Some(found) = made_by_user(change, ty).filter(|_| !ty.is_multirange()) else {
        let state = SqlState::DEPENDENT_OBJECTS_STILL_EXIST;
        if let Some(relation) = ty.relation().and_then(|id| change.catalog.snapshot.get(id)) {
            let owner = format!("{} {}", kind_word(relation), relation.name);
            return Err(SqlError::new(state, format!("cannot drop type {ty} because {owner} requires it"))
                .hint(format!("You can drop {owner} instead.")));
        }
        return Err(match ty.element().or(ty.range()).filter(|_| ty.user_kind().is_some()) {
            Some(whole) => required_by(&format!("type {ty}"), whole),
            None => {
                let message = format!("cannot drop type {ty} because it is required by the database system");
                SqlError::new(state, message)
            }
        });
    };
    let schema = change.catalog.snapshot.schema_by_oid(found.schema_oid);
    if !schema.is_some_and(|schema| acts_as(change, &schema.owner)) {
        must_own(change, &found.owner, "type", &found.name)?;
    }
    Ok(Arc::clone(found))
}

/// The error for dropping `part` by itself, which goes only with the type `whole`.
pub(super) fn required_by(part: &str, whole: DataType) -> SqlError {
    SqlError::new(
        SqlState::DEPENDENT_OBJECTS_STILL_EXIST,
        format!("cannot drop {part} because type {whole} requires it"),
    )
    .hint(format!("You can drop type {whole} instead."))
}

pub(super) async fn drop_type(change: &mut SchemaChange<'_>, ty: &UserType, cascade: bool) -> Result<()> {
    if let Some(family) = ty.oid.range_family() {
        return Box::pin(drop_range(change, family, cascade)).await;
    }
    let what = format!("type {}", ty.name);
    clear_way(change, &what, type_dependents(change, ty.oid, &what), cascade).await?;
    change.remove(ty.oid.0)?;
    Ok(())
}

/// Columns of the type or its array type, views, domains made over it, and whatever has a text that mentions it.
pub(super) fn type_dependents(change: &SchemaChange<'_>, ty: DataType, on: &str) -> Vec<Dependent> {
    let uses = |column: DataType| column == ty || column.element() == Some(ty);
    let names = kept_names(change, ty);
    let mentions = |text: &str| {
        // The name of an extension's type is kept as it was written.
        let text = if ty.user_kind().is_some() { Cow::Borrowed(text) } else { Cow::Owned(text.to_lowercase()) };
        names.iter().any(|name| text.contains(name))
    };
    let on = on.to_owned();
    let over = |other: &&Arc<UserType>| {
        other.domain().is_some_and(|domain| domain.over.is_some_and(uses) || uses(domain.base))
            || other.oid.is_range() && other.oid.range_values() == Some(ty)
    };
    let mut dependents: Vec<Dependent> = change
        .catalog
        .snapshot
        .types()
        .filter(over)
        .map(|other| Dependent::Type { ty: Arc::clone(other), on: on.clone() })
        .collect();
    for other in change.catalog.snapshot.types() {
        let attributes = other.attributes().unwrap_or_default().iter().filter(|attribute| uses(attribute.ty));
        let names = attributes.map(|attribute| attribute.name.clone());
        dependents.extend(names.map(|name| Dependent::Attribute { ty: Arc::clone(other), name, on: on.clone() }));
    }
    let takes = |routine: &&Arc<Routine>| {
        uses(routine.returns)
            || routine.rests_on.contains(&ty.0)
            || routine.parameters.iter().any(|parameter| uses(parameter.ty))
    };
    let routines =
        change.catalog.snapshot.routines.all().filter(|routine| !routine.is_constructor()).filter(takes).cloned();
    dependents.extend(routines.map(|routine| Dependent::Routine { routine, on: on.clone() }));
    // What goes with a column or a domain anyway is not told: OIDs of checks, indexes and domains.
    let mut implied = BTreeSet::from([ty.0]);
    implied
        .extend(dependents.iter().filter(|user| matches!(user, Dependent::Type { .. })).map(|user| user.identity().0));
    for relation in change.catalog.snapshot.relations() {
        let has_type = |column: &&Column| uses(column.ty) || relation.domain_of(column.id).is_some_and(uses);
        for column in relation.columns().iter().filter(has_type) {
            if relation.query().is_some() {
                dependents.push(Dependent::View { view: Arc::clone(relation), on: on.clone() });
                break;
            }
            implied.extend(checks_using(change, relation, column.id).into_iter().flatten());
            implied.extend(indexes_with(change, relation, column.id).into_iter().flatten().map(|index| index.oid));
            dependents.push(Dependent::Column {
                table: Arc::clone(relation),
                column: column.name.clone(),
                on: on.clone(),
            });
        }
    }
    let known: BTreeSet<_> = dependents.iter().map(Dependent::identity).collect();
    let is_implied = |user: &Dependent| match user {
        Dependent::Default { table, column, on } => known.contains(
            &Dependent::Column { table: Arc::clone(table), column: column.clone(), on: on.clone() }.identity(),
        ),
        Dependent::Check { table, name, .. } => {
            let mut checks = table.table().into_iter().flat_map(|table| &table.checks);
            checks.any(|check| check.name == *name && implied.contains(&check.oid))
        }
        Dependent::Index { .. } | Dependent::DomainCheck { .. } | Dependent::Type { .. } => {
            implied.contains(&user.identity().0)
        }
        _ => false,
    };
    let by_text = with_text(change, &on, &mentions).into_iter();
    dependents.extend(by_text.filter(|user| !is_implied(user) && !known.contains(&user.identity())));
    dependents
}

/// Returns how kept texts name a type or its array type. One of an extension goes by its name, which a column may have too.
fn kept_names(change: &SchemaChange<'_>, ty: DataType) -> Vec<String> {
    if ty.user_kind().is_some() {
        return [Some(ty), ty.array()].iter().flatten().map(DataType::to_string).collect();
    }
    let names = change.catalog.snapshot.schemas().map(|schema| format!("{}.{ty}", quote_identifier(&schema.name)));
    let casts = |name| [format!("::{name}"), format!(" as {name})"), format!(" as {name}[")];
    names.chain([ty.to_string()]).map(|name| name.to_lowercase()).flat_map(casts).collect()
}

fn labels_mut(ty: &mut UserType) -> Result<&mut Vec<Label>> {
    match &mut ty.definition {
        Definition::Enum(labels) => Ok(labels),
        _ => Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("{} is not an enum", ty.name))),
    }
}

fn find_label(labels: &[Label], name: &str) -> Result<usize> {
    labels.iter().position(|label| label.name == name).ok_or_else(|| {
        SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("\"{name}\" is not an existing enum label"))
    })
}

fn check_label(name: &str) -> Result<()> {
    if name.len() <= LABEL_BYTES_MAX {
        return Ok(());
    }
    Err(SqlError::new(SqlState::INVALID_NAME, format!("invalid enum label \"{name}\""))
        .detail(format!("Labels must be {LABEL_BYTES_MAX} bytes or less.")))
}

fn label_exists(name: &str) -> SqlError {
    SqlError::new(SqlState::DUPLICATE_OBJECT, format!("enum label \"{name}\" already exists"))
}

fn exists(name: &str) -> SqlError {
    SqlError::new(SqlState::DUPLICATE_OBJECT, format!("type \"{name}\" already exists"))
}
