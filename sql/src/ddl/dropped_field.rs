//! ALTER TYPE … DROP ATTRIBUTE of a type that tables use. Stored records have their fields by position, so those tables are written anew.

use std::{collections::BTreeMap, sync::Arc};

use super::{
    SchemaChange,
    backfill::{Rebuild, rebuild_table},
    foreign::stored,
    table::must_be_settled,
    table_mut,
};
use crate::{
    bind,
    catalog::{Relation, SessionCatalog, Table},
    error::{Result, SqlError},
    types::{DataType, Record, Row, UserTypes, Value},
};

/// A field that a composite type has lost.
#[derive(Clone)]
pub struct DroppedField {
    ty: DataType,
    position: usize,
    /// The types of the fields that it and the composite types around it have had.
    holders: BTreeMap<DataType, Vec<DataType>>,
}

impl DroppedField {
    /// `holders` are `ty` and the types that have it in them, in the catalog `before` the change.
    pub(super) fn new(ty: DataType, position: usize, holders: &[DataType], before: &SessionCatalog) -> DroppedField {
        let fields = |ty: &DataType| Some((*ty, before.attributes(*ty)?.iter().map(|field| field.ty).collect()));
        DroppedField { ty, position, holders: holders.iter().filter_map(fields).collect() }
    }

    /// Rewrites all tables that store the field. Fails with 0A000 where that would call a function, which knows the old fields only.
    pub(super) async fn remove_from_tables(&self, change: &mut SchemaChange<'_>) -> Result<()> {
        let catalog = Arc::clone(&change.catalog.snapshot);
        let stores_it = |relation: &&Arc<Relation>| {
            relation.table().is_some() && relation.columns().iter().any(|column| self.fields_of(column.ty).is_some())
        };
        for relation in catalog.relations().filter(stores_it) {
            let old = stored(change, relation.id)?;
            must_be_settled(change, &old, "ALTER TYPE")?;
            let target = bind::bind_target(&Arc::new(old.clone()), &change.catalog)?;
            let generated = target.generated.iter().map(|(_, expr)| expr);
            if generated.chain(&*target.computed).any(|expr| expr.calls_routine()) {
                let what =
                    format!("DROP ATTRIBUTE while an index or a generated column of \"{}\" calls a function", old.name);
                return Err(SqlError::unsupported(what));
            }
            let mut new = old.clone();
            // Every row gets its value now.
            table_mut(&mut new)?.columns.iter_mut().for_each(|column| column.missing = None);
            rebuild_table(change, &old, new, Rebuild { without_field: Some(self.clone()), ..Rebuild::default() })
                .await?;
        }
        Ok(())
    }

    pub(super) fn remove_from_row(&self, table: &Table, row: &mut Row) {
        table.columns.iter().zip(row).for_each(|(column, value)| self.remove_from(column.ty, value));
    }

    fn fields_of(&self, ty: DataType) -> Option<&[DataType]> {
        self.holders.get(&ty.element().unwrap_or(ty)).map(Vec::as_slice)
    }

    fn remove_from(&self, ty: DataType, value: &mut Value) {
        match (self.fields_of(ty), value) {
            (Some(_), Value::Array(array)) => array.values.iter_mut().for_each(|item| self.remove_from(ty, item)),
            (Some(fields), Value::Record(record)) => {
                let mut values = std::mem::take(&mut record.values);
                fields.iter().zip(&mut values).for_each(|(ty, value)| self.remove_from(*ty, value));
                if ty.element().unwrap_or(ty) == self.ty && self.position < values.len() {
                    values.remove(self.position);
                }
                *record = Record::of_type(values);
            }
            _ => {}
        }
    }
}
