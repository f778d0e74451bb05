//! What can be told of a schema change before it runs.

use sqlparser::ast::{self, Statement as Ast};

use crate::parse::{Body, Maintained, OwnStatement};

/// Whether the statement changes the catalog (the others of the same class are accepted and do nothing, or are refused).
pub fn changes_catalog(body: &Body) -> bool {
    match body {
        Body::Sql(_) => true,
        Body::Own(own) => {
            let changes = matches!(&**own, OwnStatement::Maintenance { objects, .. } if matches!(objects[..], [Maintained::Ordered(..)]))
                || matches!(
                    **own,
                    OwnStatement::AlterSequence(_)
                        | OwnStatement::UnloggedSequence(_)
                        | OwnStatement::AlterIdentity(_)
                        | OwnStatement::ConcurrentDrop(_)
                        | OwnStatement::Materialized(_)
                        | OwnStatement::AlterExtension { .. }
                        | OwnStatement::Comment(_)
                        | OwnStatement::Schema(_)
                        | OwnStatement::Role(_)
                        | OwnStatement::Type(_)
                        | OwnStatement::Database(_)
                        | OwnStatement::Publication(_)
                        | OwnStatement::Routine(_)
                );
            changes && !own.is_do()
        }
        Body::SplitAt { .. } | Body::Empty => false,
    }
}

/// The command tag of a schema change, also as it stands in refusals.
pub fn tag(body: &Body) -> &'static str {
    let syntax = match body {
        Body::Sql(syntax) => syntax,
        Body::Own(own) => return own.tag(),
        Body::SplitAt { .. } | Body::Empty => return "ALTER TABLE",
    };
    match &**syntax {
        Ast::CreateTable(create) if create.query.is_some() => "CREATE TABLE AS",
        Ast::CreateTable(_) => "CREATE TABLE",
        Ast::CreateIndex(_) => "CREATE INDEX",
        Ast::CreateView(_) => "CREATE VIEW",
        Ast::CreateSchema { .. } => "CREATE SCHEMA",
        Ast::CreateSequence { .. } => "CREATE SEQUENCE",
        Ast::AlterTable(_) => "ALTER TABLE",

        Ast::AlterSchema(_) => "ALTER SCHEMA",
        Ast::Truncate(_) => "TRUNCATE TABLE",
        Ast::CreateExtension(_) => "CREATE EXTENSION",
        Ast::DropExtension(_) => "DROP EXTENSION",

        Ast::Drop { object_type, .. } => match object_type {
            ast::ObjectType::Table => "DROP TABLE",
            ast::ObjectType::View => "DROP VIEW",
            ast::ObjectType::MaterializedView => "DROP MATERIALIZED VIEW",
            ast::ObjectType::Index => "DROP INDEX",
            ast::ObjectType::Schema => "DROP SCHEMA",
            ast::ObjectType::Sequence => "DROP SEQUENCE",
            _ => "DROP",
        },
        _ => "command",
    }
}
