//! Keys of rows in the words of their tables, for errors and for the views of conflicts and waits.

use auth::privilege::RoleId;

use crate::{
    access,
    catalog::{Index, Relation, Snapshot, store::FIRST_USER_OID},
    encode::{self, IndexLayout},
    error::Result,
    plan::table_of,
    types::{FormatOptions, Value, text},
};

/// Returns the table and the index that a key is of; `None` for one that belongs to no table of a user in this database.
pub(crate) fn index_of<'c>(catalog: &'c Snapshot, key: &[u8]) -> Option<(&'c Relation, &'c Index)> {
    let (table, space) = encode::locate(key)?;
    let relation = catalog.get(table).filter(|relation| relation.id.0 >= FIRST_USER_OID)?;
    Some((relation, relation.table()?.indexes.iter().find(|index| index.id == space)?))
}

/// Returns `(a, b)=(1, x)`; `None` where the key has no values that a user knows, or `reader` may not see them. Fails for a key
/// that is not a row's, such as the bound of a table's lock.
pub(crate) fn key_text(
    catalog: &Snapshot,
    key: &[u8],
    reader: RoleId,
    format: &FormatOptions,
) -> Result<Option<String>> {
    let Some((relation, index)) = index_of(catalog, key) else { return Ok(None) };
    let table = table_of(relation);
    if index.hidden_row_id
        || table.is_computed(index)
        || table.index_options(index).method.is_inverted()
        || table.index_columns(index).iter().any(|column| column.ty.is_composite())
        || !access::may_read_keys(catalog, relation, index, reader)
    {
        return Ok(None);
    }
    let layout = IndexLayout::new(relation.id, table, index)?;
    let values = layout.decode_columns(key)?;
    let columns = layout.columns().iter().map(|column| &relation.columns()[column.slot]);
    let names: Vec<&str> = columns.clone().map(|column| column.name.as_str()).collect();
    let shown: Vec<String> = columns
        .zip(&values)
        .map(|(column, value)| match value {
            Value::Null => "null".to_owned(),
            value => text::to_text(value, column.ty, format),
        })
        .collect();
    Ok(Some(format!("({})=({})", names.join(", "), shown.join(", "))))
}
