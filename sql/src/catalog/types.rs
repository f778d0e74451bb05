//! Types by name, and the names that types are shown by.

use super::{CatalogView, Column, Relation, SessionCatalog, snapshot::Named, system};
use crate::{
    error::{Result, SqlError},
    names::quote_identifier,
    types::{
        DataType, UserType, UserTypes,
        name::find_type,
        registry,
        user::{Attribute, Kind},
    },
};

/// A type as SQL writes it, with its modifier (-1: none): `varchar(20)`, `mood[]`, `s."Mood"`. 42704 when there is none.
pub fn data_type(name: &str, catalog: &dyn CatalogView) -> Result<(DataType, i32)> {
    let of_extension = |schema: &str, name: &str| {
        Some(registry::by_name(name)?.oid)
            .filter(|ty| registry::extension(*ty).is_some() && catalog.holds_extension(schema))
    };
    let found =
        find_type(name, &|schema, name| catalog.type_named(schema, name).or_else(|| of_extension(schema?, name)))?;
    if base_type(found, catalog).0.user_kind() == Some(Kind::Domain) {
        return Err(SqlError::unsupported("an array of a domain over an array"));
    }
    Ok(found)
}

/// Returns the type and modifier that values have: of a domain its base type, of an array of one an array of that.
pub fn base_type((ty, typmod): (DataType, i32), catalog: &dyn CatalogView) -> (DataType, i32) {
    let base = || {
        let types = catalog.user_types()?;
        let domain = types.user_type(ty.element().unwrap_or(ty))?.domain()?;
        Some((if ty.is_domain() { domain.base } else { domain.base.array()? }, domain.typmod))
    };
    (ty.user_kind() == Some(Kind::Domain)).then(base).flatten().unwrap_or((ty, typmod))
}

impl SessionCatalog {
    /// Returns a relation's name, with its schema unless the search path finds it.
    pub fn shown_name(&self, relation: &Relation) -> String {
        let name = quote_identifier(&relation.name);
        if self.relation(None, &relation.name).is_some_and(|found| found.id == relation.id) {
            name
        } else {
            format!("{}.{name}", quote_identifier(&relation.schema))
        }
    }

    /// The type that a user has made under this name; the array type over one goes by `_name`.
    pub(super) fn user_type_named(&self, schema: Option<&str>, name: &str) -> Option<DataType> {
        let within = |schema: &str| {
            let row_type = |name: &str| self.relation(Some(schema), name).and_then(|relation| row_type(&relation));
            let named = |name| self.snapshot.type_named(schema, name).or_else(|| row_type(name));
            named(name).or_else(|| named(name.strip_prefix('_')?)?.array())
        };
        match schema {
            Some(schema) => within(self.meant(schema)),
            None => self.path().find_map(within),
        }
    }
}

impl UserTypes for SessionCatalog {
    fn user_type(&self, ty: DataType) -> Option<&UserType> {
        self.snapshot.user_type(ty).map(|found| &**found)
    }

    fn type_name(&self, ty: DataType) -> Option<String> {
        if let Some(extension) = registry::extension(ty) {
            return Some(self.extension_member(extension, registry::get(ty)?.sql_name));
        }
        if let Some(element) = ty.element().filter(|_| ty.user_kind().is_some()) {
            return self.type_name(element).map(|name| format!("{name}[]"));
        }
        let relation = ty.relation().and_then(|id| self.relation_by_id(id));
        let (schema, found) = match &relation {
            Some(relation) => (&relation.schema, &relation.name),
            None => self.user_type(ty).map(|found| (&found.schema, &found.name))?,
        };
        let name = quote_identifier(found);
        let is_visible = self.user_type_named(None, found) == Some(ty);
        Some(if is_visible { name } else { format!("{}.{name}", quote_identifier(schema)) })
    }

    fn attributes(&self, ty: DataType) -> Option<Vec<Attribute>> {
        let Some(id) = ty.relation() else {
            let mut fields = self.user_type(ty)?.attributes()?.to_vec();
            for field in &mut fields {
                (field.ty, field.typmod) = base_type((field.ty, field.typmod), self);
            }
            return Some(fields);
        };
        let column = |column: &Column| Attribute { name: column.name.clone(), ty: column.ty, typmod: column.typmod };
        Some(self.relation_by_id(id)?.columns().iter().map(column).collect())
    }
}

/// The type of the rows of a table or view.
pub(crate) fn row_type(relation: &Relation) -> Option<DataType> {
    let has_one = relation.table().is_some() || relation.view().is_some() || system::is_built_in(relation);
    Kind::Row.oid(u64::from(relation.id.0)).filter(|_| has_one)
}

/// Whether a name of a schema is free for a type: every table and view has a type of its name.
pub(crate) fn is_type_name_free(catalog: &SessionCatalog, schema: &str, name: &str) -> bool {
    let relation = match catalog.snapshot.named(schema, name) {
        Some(Named::Relation(id)) => catalog.snapshot.get(id),
        _ => None,
    };
    catalog.snapshot.type_named(schema, name).is_none() && relation.and_then(|relation| row_type(relation)).is_none()
}
