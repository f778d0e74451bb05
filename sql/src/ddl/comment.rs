//! COMMENT ON. Whoever owns an object may say what it is.

use sqlparser::ast;

use super::{
    SchemaChange,
    composite::composite_named,
    foreign::stored,
    no_column, no_schema,
    owner::{must_own, must_own_relation},
    role::{DENIED, find_role, is_superuser, may_create_roles},
    routine::find_routine,
    trigger::find_trigger,
    types::own_type,
};
use crate::{
    catalog::{
        CatalogView, RelationKind, Snapshot,
        comment::{Comment, Subject, class},
        extension,
        snapshot::Named,
        store::Stored,
        system::kind_word,
    },
    error::{Result, SqlError, SqlState},
    names::object_name,
    parse::{self, Commented, roles::RoleName},
    types::DataType,
    views::PLPGSQL_OID,
};

/// Kind, name, catalog and OID of built-in objects that have names.
const BUILT_IN: [(&str, &str, u32, u32); 10] = [
    ("language", "plpgsql", class::LANGUAGE, PLPGSQL_OID),
    ("language", "internal", class::LANGUAGE, 12),
    ("language", "sql", class::LANGUAGE, 14),
    ("tablespace", "pg_default", class::TABLESPACE, 1663),
    ("tablespace", "pg_global", class::TABLESPACE, 1664),
    ("collation", "default", class::COLLATION, 100),
    ("collation", "C", class::COLLATION, 950),
    ("collation", "POSIX", class::COLLATION, 951),
    ("access method", "heap", class::ACCESS_METHOD, 2),
    ("access method", "btree", class::ACCESS_METHOD, 403),
];

/// With what the statement has removed since `before`, its comments go.
pub(super) fn remove_orphaned_comments(change: &mut SchemaChange<'_>, before: &Snapshot) -> Result<()> {
    let changed: Vec<u32> = change.state.changed.iter().copied().collect();
    for oid in changed {
        let left = change.catalog.snapshot.subjects_in(oid);
        for subject in before.subjects_in(oid).into_iter().filter(|subject| !left.contains(subject)) {
            remove_comment(change, subject)?;
        }
    }
    Ok(())
}

pub(super) async fn comment_on(change: &mut SchemaChange<'_>, comment: &parse::Comment) -> Result<()> {
    let Some(subject) = subject(change, &comment.object)? else { return Ok(()) };
    let Some(text) = comment.text.clone() else { return remove_comment(change, subject) };
    let oid = match change.catalog.snapshot.comments.get(subject) {
        Some(earlier) => earlier.oid,
        None => change.oid().await?,
    };
    change.store(Stored::Comment(Comment { oid, subject, text }))
}

/// The attribute at `position` of a composite type goes, and those behind it get other numbers.
pub(super) fn move_up_comments(change: &mut SchemaChange<'_>, ty: DataType, position: usize) -> Result<()> {
    let comments = change.catalog.snapshot.comments.of_database();
    let is_behind =
        |comment: &&Comment| comment.subject.object == ty.0 && usize::from(comment.subject.column) > position;
    for mut comment in comments.filter(is_behind).cloned().collect::<Vec<_>>() {
        change.remove(comment.oid)?;
        comment.subject.column -= 1;
        if usize::from(comment.subject.column) > position {
            change.store(Stored::Comment(comment))?;
        }
    }
    Ok(())
}

fn remove_comment(change: &mut SchemaChange<'_>, subject: Subject) -> Result<()> {
    match change.catalog.snapshot.comments.get(subject).map(|comment| comment.oid) {
        Some(oid) => change.remove(oid),
        None => Ok(()),
    }
}

/// What the comment is about; `None` where there is no such thing and that is no error.
fn subject(change: &mut SchemaChange<'_>, object: &Commented) -> Result<Option<Subject>> {
    Ok(Some(match object {
        Commented::Relation { kind, name } => commented_relation(change, kind, name)?,
        Commented::Column(name) => commented_column(change, name)?,
        Commented::Constraint { name, table } => {
            let relation = change.find(table)?;
            let oid = relation.table().and_then(|table| table.constraint_oid(name)).ok_or_else(|| {
                let message = format!("constraint \"{name}\" for table \"{}\" does not exist", relation.name);
                SqlError::new(SqlState::UNDEFINED_OBJECT, message)
            })?;
            must_own(change, &relation.owner, "relation", &relation.name)?;
            Subject::whole(class::CONSTRAINT, oid)
        }
        Commented::DomainConstraint { name, domain } => {
            let ty = own_type(change, domain)?;
            let check = ty.domain().and_then(|domain| domain.checks.iter().find(|check| check.name == *name));
            let message = format!("constraint \"{name}\" for domain {} does not exist", ty.name);
            Subject::whole(
                class::CONSTRAINT,
                check.ok_or_else(|| SqlError::new(SqlState::UNDEFINED_OBJECT, message))?.oid,
            )
        }
        Commented::Schema(name) => {
            let schemas = change.catalog.schemas();
            let schema = schemas.iter().find(|schema| schema.name == *name).ok_or_else(|| no_schema(name))?;
            must_own(change, &schema.owner, "schema", name)?;
            Subject::whole(class::SCHEMA, schema.oid)
        }
        Commented::Database(name) => {
            let Some(database) = change.catalog.snapshot.databases.named(name).cloned() else {
                change.warning(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist"));
                return Ok(None);
            };
            must_own(change, &database.owner, "database", name)?;
            Subject::whole(class::DATABASE, database.oid)
        }
        Commented::Role(name) => {
            let role = find_role(change, &RoleName::Named(name.clone()))?;
            match role.superuser {
                true if !is_superuser(change) => return Err(SqlError::new(DENIED, "must be superuser")),
                false if !may_create_roles(change) => {
                    return Err(SqlError::new(DENIED, "must have CREATEROLE privilege"));
                }
                _ => Subject::whole(class::ROLE, role.oid),
            }
        }
        Commented::Type(ty) => {
            let eval = &change.environment.eval;
            let found = eval
                .catalog
                .as_ref()
                .and_then(|catalog| catalog.object_id(DataType::REGTYPE, &ty.to_string(), &eval.session));
            let message = format!("type \"{ty}\" does not exist");
            let oid = found.ok_or_else(|| SqlError::new(SqlState::UNDEFINED_OBJECT, message))?;
            match change.catalog.snapshot.user_type(DataType(oid)) {
                Some(found) => must_own(change, &found.owner, "type", &found.name)?,
                None => must_be_superuser_for(change, "type", &ty.to_string())?,
            }
            Subject::whole(class::TYPE, oid)
        }
        Commented::Routine { kind, signature } => {
            let routine = find_routine(change, *kind, signature)?;
            must_own(change, &routine.owner, routine.kind(), &routine.name)?;
            Subject::whole(class::ROUTINE, routine.oid)
        }
        Commented::Trigger { name, table } => Subject::whole(class::TRIGGER, find_trigger(change, name, table)?.oid),
        Commented::BuiltIn { kind: "extension", name } => {
            let found = change.catalog.snapshot.extensions().into_iter().find(|known| known.name == *name);
            let message = format!("extension \"{name}\" does not exist");
            let found = found.ok_or_else(|| SqlError::new(SqlState::UNDEFINED_OBJECT, message))?;
            must_own(change, &change.catalog.snapshot.roles.name(found.owner), "extension", name)?;
            Subject::whole(extension::CLASS, found.oid)
        }
        Commented::BuiltIn { kind: "publication", name } => {
            Subject::whole(crate::catalog::publication::CLASS, super::publication::own_publication(change, name)?.oid)
        }
        Commented::BuiltIn { kind, name } => {
            let found = BUILT_IN.iter().find(|(known, object, ..)| (known, object) == (kind, &name.as_str()));
            let message = format!("{kind} \"{name}\" does not exist");
            let (.., class, oid) = found.ok_or_else(|| SqlError::new(SqlState::UNDEFINED_OBJECT, message))?;
            must_be_superuser_for(change, kind, name)?;
            Subject::whole(*class, *oid)
        }
        Commented::Other(kind) => return Err(SqlError::unsupported(format!("COMMENT ON {kind}"))),
    }))
}

/// What is built in belongs to the system.
fn must_be_superuser_for(change: &SchemaChange<'_>, kind: &str, name: &str) -> Result<()> {
    if is_superuser(change) {
        return Ok(());
    }
    Err(SqlError::new(DENIED, format!("must be owner of {kind} {name}")))
}

fn commented_relation(change: &SchemaChange<'_>, kind: &str, name: &ast::ObjectName) -> Result<Subject> {
    let (schema, short) = object_name(name)?;
    let wrong = || {
        let article = if kind == "index" { "an" } else { "a" };
        SqlError::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{short}\" is not {article} {kind}"))
    };
    if let Some(Named::Index { table, oid }) = change.catalog.named(schema.as_deref(), &short) {
        if kind != "index" {
            return Err(wrong());
        }
        must_own(change, &stored(change, table)?.owner, "index", &short)?;
        return Ok(Subject::whole(class::RELATION, oid));
    }
    let relation = change.find(name)?;
    if kind_word(&relation) != kind {
        return Err(wrong());
    }
    must_own_relation(change, &relation)?;
    Ok(Subject::whole(class::RELATION, relation.id.0))
}

fn commented_column(change: &SchemaChange<'_>, name: &ast::ObjectName) -> Result<Subject> {
    let mut table = name.clone();
    let column = table.0.pop().filter(|_| !table.0.is_empty());
    let column = column.ok_or_else(|| SqlError::new(SqlState::SYNTAX_ERROR, "column name must be qualified"))?;
    let (_, column) = object_name(&ast::ObjectName(vec![column]))?;
    if let Some(ty) = composite_named(change, &table)? {
        let found = (1..).zip(ty.attributes().unwrap_or_default()).find(|(_, field)| field.name == column);
        let message = format!("column \"{column}\" of relation \"{}\" does not exist", ty.name);
        let (column, _) = found.ok_or_else(|| SqlError::new(SqlState::UNDEFINED_COLUMN, message))?;
        must_own(change, &ty.owner, "relation", &ty.name)?;
        return Ok(Subject { class: class::RELATION, object: ty.oid.0, column });
    }
    let relation = change.find(&table)?;
    if let RelationKind::Sequence(_) = relation.kind {
        let message = format!("cannot set comment on relation \"{}\"", relation.name);
        return Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message)
            .detail("This operation is not supported for sequences."));
    }
    let found = relation.columns().iter().find(|known| known.name == column);
    let found = found.ok_or_else(|| no_column(&relation, &column))?;
    must_own(change, &relation.owner, "relation", &relation.name)?;
    Ok(Subject { class: class::RELATION, object: relation.id.0, column: found.id.0 })
}
