//! What the session itself has given names to, and extensions.

use super::{Output, SystemViews, array, flag, oid, text};
use crate::{
    catalog::extension::{AVAILABLE, Available},
    types::{DataType, Value},
};

impl SystemViews {
    /// How often a statement was planned is not counted.
    pub(super) fn pg_prepared_statements(&self, output: &mut Output<'_>) {
        for (name, statement) in &*self.listing.statements.lock() {
            let types = statement.parameters.iter().map(|ty| oid(ty.0)).collect();
            output.row([
                ("name", text(name.as_str())),
                ("statement", Value::Text(statement.text.clone())),
                ("prepare_time", Value::TimestampTz(statement.prepared_at)),
                ("parameter_types", array(DataType::REGTYPE, types)),
                ("from_sql", flag(statement.from_sql)),
            ]);
        }
    }

    pub(super) fn pg_cursors(&self, output: &mut Output<'_>) {
        for cursor in &self.listing.cursors {
            output.row([
                ("name", text(cursor.name.as_str())),
                ("statement", Value::Text(cursor.text.clone())),
                ("is_holdable", flag(cursor.holds)),
                ("is_binary", flag(cursor.is_binary)),
                ("is_scrollable", flag(cursor.scrolls)),
                ("creation_time", Value::TimestampTz(cursor.declared_at)),
            ]);
        }
    }

    pub(super) fn pg_extension(&self, output: &mut Output<'_>) {
        for extension in self.catalog.snapshot.extensions() {
            let version = Available::named(&extension.name).map_or("", |available| available.version);
            output.row([
                ("oid", oid(extension.oid)),
                ("extname", text(extension.name.as_str())),
                ("extowner", oid(extension.owner)),
                ("extnamespace", oid(extension.schema_oid)),
                ("extrelocatable", flag(is_relocatable(&extension.name))),
                ("extversion", text(version)),
            ]);
        }
    }

    pub(super) fn pg_available_extensions(&self, output: &mut Output<'_>) {
        let created = self.catalog.snapshot.extensions();
        for available in &AVAILABLE {
            let is_created = created.iter().any(|extension| extension.name == available.name);
            let version = text(available.version);
            // `pg_available_extension_versions` says the same in other columns.
            let versions = match output.has("installed") {
                true => vec![
                    ("version", version),
                    ("installed", flag(is_created)),
                    ("superuser", flag(true)),
                    ("trusted", flag(true)),
                    ("relocatable", flag(is_relocatable(available.name))),
                ],
                false => vec![
                    ("default_version", version.clone()),
                    ("installed_version", if is_created { version } else { Value::Null }),
                ],
            };
            output.row(
                [("name", text(available.name)), ("comment", text(available.comment))].into_iter().chain(versions),
            );
        }
    }
}

fn is_relocatable(extension: &str) -> bool {
    extension != "plpgsql"
}
