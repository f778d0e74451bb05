//! Rows, their description, and parameters: values to bytes and back, in the formats that the client asked for.

use bytes::{BufMut, Bytes, BytesMut};
use pgwire::messages::data::{FieldDescription, RowDescription};
use sql::{
    DataType, Row, SqlError, SqlState, Value,
    plan::OutputColumn,
    session::{Format, Formats},
    types::{FormatOptions, decode_binary, decode_text, encode_binary, encode_text, registry},
};

use crate::{
    error::{Outcome, state},
    message::Bind,
    wire::Wire,
};

/// Parameters have a type, but no length or precision.
const NO_TYPMOD: i32 = -1;

/// Appends a RowDescription. 22P05 for a name that the client's encoding cannot spell.
pub(crate) fn put_description(wire: &mut Wire, columns: &[OutputColumn], formats: &Formats) -> Outcome<()> {
    columns.iter().try_for_each(|column| wire.encoding().encode(&column.name).map(drop))?;
    Ok(wire.put(&row_description(columns, formats))?)
}

fn row_description(columns: &[OutputColumn], formats: &Formats) -> RowDescription {
    let field = |(position, column): (usize, &OutputColumn)| {
        let (table, attribute) = column.origin.unwrap_or_default();
        let size = registry::get(column.ty).map_or(-1, |info| info.len);
        FieldDescription::new(
            column.name.clone(),
            table as i32,
            attribute as i16,
            column.ty.0,
            size,
            column.typmod,
            formats.of(position) as i16,
        )
    };
    RowDescription::new(columns.iter().enumerate().map(field).collect())
}

/// A row on its way into the output.
struct Draft<'o> {
    output: &'o mut BytesMut,
    /// How much of the output stays, whatever ends the writing: what stood there before, until the row is whole.
    kept: usize,
}

impl Drop for Draft<'_> {
    fn drop(&mut self) {
        self.output.truncate(self.kept);
    }
}

/// Appends a DataRow. On error nothing is appended.
pub(crate) fn put_row(
    output: &mut BytesMut,
    row: &Row,
    columns: &[OutputColumn],
    formats: &Formats,
    options: &FormatOptions,
) -> Result<(), SqlError> {
    let start = output.len();
    let mut draft = Draft { output, kept: start };
    let output = &mut *draft.output;
    output.put_u8(b'D');
    output.put_i32(0);
    output.put_u16(row.len() as u16);
    for (position, value) in row.iter().enumerate() {
        let field = output.len();
        output.put_i32(-1);
        if value.is_null() {
            continue;
        }
        let ty = columns.get(position).map_or(DataType::TEXT, |column| column.ty);
        match formats.of(position) {
            Format::Text => encode_text(value, ty, options, output),
            Format::Binary => encode_binary(value, ty, options, output),
        }
        if !options.encoding.is_unchanged() {
            let written = output[field + 4..].to_vec();
            output.truncate(field + 4);
            // A value in text format is like a binary one of type text.
            let ty = if formats.of(position) == Format::Text { DataType::TEXT } else { ty };
            output.put_slice(&options.encoding.encode_value(&written, ty)?);
        }
        let length = output.len() - field - 4;
        put_length(output, field, length)?;
    }
    let length = output.len() - start - 1;
    put_length(output, start + 1, length)?;
    draft.kept = output.len();
    Ok(())
}

fn put_length(output: &mut BytesMut, at: usize, length: usize) -> Result<(), SqlError> {
    let length = i32::try_from(length)
        .map_err(|_| SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "row is too large to be sent to the client"))?;
    output[at..at + 4].copy_from_slice(&length.to_be_bytes());
    Ok(())
}

/// The parameters of a Bind message as values of the statement's parameter types.
pub(crate) fn parameters(bind: &Bind, types: &[DataType], options: &FormatOptions) -> Result<Vec<Value>, SqlError> {
    let given = bind.parameters.len();
    if given != types.len() {
        return Err(SqlError::new(
            state::PROTOCOL_VIOLATION,
            format!(
                "bind message supplies {given} parameters, but prepared statement \"{}\" requires {}",
                bind.statement,
                types.len()
            ),
        ));
    }
    let formats = Formats::new(&bind.parameter_formats, given)?.ok_or_else(|| {
        let codes = bind.parameter_formats.len();
        let message = format!("bind message has {codes} parameter formats but {given} parameters");
        SqlError::new(state::PROTOCOL_VIOLATION, message)
    })?;
    let values = bind.parameters.iter().zip(types).enumerate();
    values.map(|(position, (bytes, ty))| parameter(bytes.as_ref(), *ty, formats.of(position), options)).collect()
}

fn parameter(bytes: Option<&Bytes>, ty: DataType, format: Format, options: &FormatOptions) -> Result<Value, SqlError> {
    let Some(bytes) = bytes else { return Ok(Value::Null) };
    match format {
        // The session reads it when the statement runs, with the catalog of that moment.
        Format::Text if ty.user_kind().is_some() => Ok(Value::text(&*options.encoding.decode(bytes)?)),
        Format::Text => decode_text(&options.encoding.decode(bytes)?, ty, NO_TYPMOD, options),
        Format::Binary => decode_binary(&options.encoding.decode_value(bytes, ty)?, ty, NO_TYPMOD),
    }
}

#[cfg(test)]
#[path = "rows_test.rs"]
mod tests;
