//! Column definitions, as in CREATE TABLE and ADD COLUMN.

use sqlparser::ast::{self, ColumnOption, GeneratedAs, SequenceOptions};

use super::{
    SchemaChange,
    constraint::{Constraint, ForeignSpec, KeySpec},
    domain::base_of,
    identity,
    parameters::collation_for,
    types::may_use_type,
};
use crate::{
    catalog::{Column, ColumnId, deparse, descriptor::Identity, remarks::ColumnRemarks, types::data_type},
    error::{Result, SqlError, SqlState},
    names::fold,
    parse::{NULLS_NOT_DISTINCT, storage},
    types::{DataType, registry},
};

/// A column, its domain, and the sequence it wants.
pub struct ColumnSpec {
    pub column: Column,
    pub domain: Option<DataType>,
    pub sequence: Option<WantedSequence>,
    /// The expression that it is computed by.
    pub generated: Option<String>,
    /// OID of the collation that was named.
    pub collation: Option<u32>,
}

/// The type of a column as it was written.
pub struct ColumnType {
    pub ty: DataType,
    pub typmod: i32,
    /// `ty` is its base type.
    pub domain: Option<DataType>,
    /// One of the SERIAL types, which bring a sequence.
    pub serial: bool,
}

#[derive(Clone)]
pub struct WantedSequence {
    pub ty: DataType,
    /// `None`: one is made from those of the table and the column.
    pub name: Option<String>,
    pub options: Vec<SequenceOptions>,
}

/// Reads a column definition; its constraints are appended to `constraints`.
pub(super) fn column_spec(
    change: &SchemaChange<'_>,
    table: &str,
    definition: &ast::ColumnDef,
    id: ColumnId,
    constraints: &mut Vec<Constraint>,
) -> Result<ColumnSpec> {
    let name = fold(&definition.name);
    let ColumnType { ty, typmod, domain, serial } = column_type(change, &name, &definition.data_type)?;
    let mut spec = ColumnSpec {
        column: Column {
            id,
            name: name.clone(),
            ty,
            typmod,
            not_null: serial,
            default: None,
            owned_sequence: None,
            missing: None,
            identity: None,
        },
        domain,
        sequence: serial.then(|| WantedSequence { ty, name: None, options: Vec::new() }),
        generated: None,
        collation: None,
    };
    let mut null = false;
    for option in &definition.options {
        match &option.option {
            ColumnOption::Null => null = true,
            _ => spec.option(table, option, constraints)?,
        }
    }
    let has_default = spec.column.default.is_some() || spec.sequence.is_some();
    if spec.generated.is_some() && has_default {
        let what = if spec.column.identity.is_some() { "identity" } else { "default" };
        return Err(spec.redundant(table, &format!("both {what} and generation expression")));
    }
    if null && spec.column.not_null {
        let message = format!("conflicting NULL/NOT NULL declarations for column \"{name}\" of table \"{table}\"");
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
    }
    Ok(spec)
}

pub(super) fn column_type(change: &SchemaChange<'_>, column: &str, written: &ast::DataType) -> Result<ColumnType> {
    let name = written.to_string();
    let serial = match name.to_ascii_lowercase().as_str() {
        "serial" | "serial4" => Some(DataType::INT4),
        "bigserial" | "serial8" => Some(DataType::INT8),
        "smallserial" | "serial2" => Some(DataType::INT2),
        _ => None,
    };
    if let Some(ty) = serial {
        return Ok(ColumnType { ty, typmod: -1, domain: None, serial: true });
    }
    let (ty, typmod) = data_type(&name, &change.catalog)?;
    if ty == DataType::UNKNOWN || registry::get(ty).is_some_and(|info| info.kind == 'p') {
        let message = format!("column \"{column}\" has pseudo-type {name}");
        return Err(SqlError::new(SqlState::INVALID_TABLE_DEFINITION, message));
    }
    may_use_type(change, ty)?;
    let (domain, ty, typmod) = base_of(change, (ty, typmod))?;
    Ok(ColumnType { ty, typmod, domain, serial: false })
}

impl ColumnSpec {
    pub fn remarks(&self) -> Option<ColumnRemarks> {
        self.collation.map(|oid| ColumnRemarks { collation: Some(oid), ..ColumnRemarks::default() })
    }

    fn option(&mut self, table: &str, option: &ast::ColumnOptionDef, constraints: &mut Vec<Constraint>) -> Result<()> {
        let given = option.name.as_ref().map(fold);
        let named = |inner: &Option<ast::Ident>| given.clone().or_else(|| inner.as_ref().map(fold));
        let name = self.column.name.clone();
        match &option.option {
            ColumnOption::NotNull => self.column.not_null = true,
            ColumnOption::Null => {}
            ColumnOption::Default(expr) => {
                if self.column.default.is_some() || self.sequence.is_some() {
                    return Err(self.redundant(table, "multiple default values"));
                }
                self.column.default = deparse::default_text(expr, (self.column.ty, self.column.typmod), self.domain);
            }
            ColumnOption::PrimaryKey(key) => {
                let spec = KeySpec::new(named(&key.name), vec![name], true);
                constraints.push(Constraint::Key(spec.timed(key.characteristics.as_ref())?));
            }
            ColumnOption::Unique(key) => {
                let spec = KeySpec::new(named(&key.name), vec![name], false);
                constraints.push(Constraint::Key(spec.timed(key.characteristics.as_ref())?));
            }
            ColumnOption::Check(check) => constraints.push(Constraint::Check {
                name: named(&check.name),
                text: deparse::expression(&check.expr),

                no_inherit: check.no_inherit,
            }),
            ColumnOption::ForeignKey(key) => {
                let mut spec = ForeignSpec::new(key)?;
                spec.name = named(&key.name);
                spec.columns = vec![name];
                constraints.push(Constraint::Foreign(spec));
            }
            ColumnOption::Generated { generated_as, sequence_options, generation_expr: None, .. } => {
                if self.column.default.is_some() || self.sequence.is_some() {
                    return Err(self.redundant(table, "both default and identity"));
                }
                self.column.identity = Some(match generated_as {
                    GeneratedAs::Always => Identity::Always,
                    _ => Identity::ByDefault,
                });
                self.identity(sequence_options.clone().unwrap_or_default())?;
            }
            ColumnOption::Generated { .. } if self.generated.is_some() => {
                return Err(self.redundant(table, "multiple generation clauses"));
            }
            ColumnOption::Generated {
                generation_expr: Some(expr),
                generation_expr_mode: Some(ast::GeneratedExpressionMode::Stored),
                ..
            } => self.generated = Some(deparse::expression(expr)),
            ColumnOption::Generated { .. } => {
                return Err(SqlError::unsupported("a generated column that is not STORED"));
            }
            ColumnOption::Collation(collation) => self.collation = Some(collation_for(self.column.ty, collation)?),
            ColumnOption::Comment(text) => {
                if let Some(Constraint::Key(key)) = constraints.last_mut() {
                    match text.as_str() {
                        NULLS_NOT_DISTINCT => key.nulls_are_equal = true,
                        text => key.parameters.extend(storage::of_comment(text)),
                    }
                }
            }
            other => return Err(SqlError::unsupported(format!("the column option {other}"))),
        }
        Ok(())
    }

    fn redundant(&self, table: &str, what: &str) -> SqlError {
        let message = format!("{what} specified for column \"{}\" of table \"{table}\"", self.column.name);
        SqlError::new(SqlState::SYNTAX_ERROR, message)
    }

    fn identity(&mut self, options: Vec<SequenceOptions>) -> Result<()> {
        identity::check_type(self.column.ty)?;
        self.column.not_null = true;
        self.sequence = Some(WantedSequence { ty: self.column.ty, name: None, options });
        Ok(())
    }
}
