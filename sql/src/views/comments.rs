//! Comments as `pg_catalog` shows them.

use super::{Output, SystemViews, int4, oid, text};
use crate::catalog::{
    Snapshot,
    comment::{Subject, class},
    details::Method,
    extension::{self, Available},
    system::{PG_CATALOG, PG_CATALOG_OID},
};

/// What is said of things that are built in, by catalog and OID.
fn built_in() -> impl Iterator<Item = (u32, u32, &'static str)> {
    let extensions =
        Available::named("plpgsql").map(|available| (extension::CLASS, extension::LANGUAGE_OID, available.comment));
    let methods = Method::ALL.map(|(method, _, oid)| {
        (class::ACCESS_METHOD, oid, if method.is_inverted() { "inverted index" } else { "ordered index" })
    });
    extensions.into_iter().chain(methods).chain(super::text_search::descriptions()).chain([
        (class::ACCESS_METHOD, super::objects::HEAP_OID, "rows in the order of their primary key"),
        (class::SCHEMA, PG_CATALOG_OID, "system catalog schema"),
        (class::LANGUAGE, super::PLPGSQL_OID, "PL/pgSQL procedural language"),
    ])
}

impl SystemViews {
    pub(super) fn pg_description(&self, output: &mut Output<'_>) {
        let is_kept = |(class, object, _): &(u32, u32, &str)| {
            self.catalog.snapshot.comments.get(Subject::whole(*class, *object)).is_none()
        };
        for (class, object, comment) in built_in().filter(is_kept) {
            output.row([
                ("objoid", oid(object)),
                ("classoid", oid(class)),
                ("objsubid", int4(0)),
                ("description", text(comment)),
            ]);
        }
        for comment in self.catalog.snapshot.comments.iter().filter(|comment| !class::is_shared(comment.subject.class))
        {
            output.row([
                ("objoid", oid(comment.subject.object)),
                ("classoid", oid(comment.subject.class)),
                ("objsubid", int4(i64::from(comment.subject.column))),
                ("description", text(comment.text.as_str())),
            ]);
        }
    }

    pub(super) fn pg_shdescription(&self, output: &mut Output<'_>) {
        for comment in self.catalog.snapshot.comments.iter().filter(|comment| class::is_shared(comment.subject.class)) {
            output.row([
                ("objoid", oid(comment.subject.object)),
                ("classoid", oid(comment.subject.class)),
                ("description", text(comment.text.as_str())),
            ]);
        }
    }
}

/// `obj_description(object[, catalog])` and `shobj_description(object, catalog)`.
pub(crate) fn description(snapshot: &Snapshot, object: u32, catalog: Option<&str>, shared: bool) -> Option<String> {
    let comments = &snapshot.comments;
    let found = match catalog {
        None => comments.on_object(object),
        Some(catalog) => {
            let table = crate::catalog::system::relation(PG_CATALOG, catalog)?;
            if let Some((.., comment)) = built_in().find(|(class, known, _)| (*class, *known) == (table.id.0, object)) {
                return Some(comment.to_owned());
            }
            comments.get(Subject::whole(table.id.0, object)).filter(|_| class::is_shared(table.id.0) == shared)
        }
    };
    found.map(|comment| comment.text.clone())
}

/// `col_description(table, number)`
pub(crate) fn column_description(snapshot: &Snapshot, table: u32, column: i64) -> Option<String> {
    let column = u16::try_from(column).ok()?;
    let subject = Subject { class: class::RELATION, object: table, column };
    snapshot.comments.get(subject).map(|comment| comment.text.clone())
}
