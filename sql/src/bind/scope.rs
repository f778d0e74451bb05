//! Names: what a column or table name means at some place of a query.

use std::sync::Arc;

use sqlparser::ast::{self, Expr as Syntax, ObjectName, ObjectNamePart};

use super::NODES_MAX;
use crate::{
    catalog::{Relation, RelationKind, types::row_type as row_type_of},
    error::{Result, SqlError, SqlState},
    expr::{Expr, functions::record},
    names::fold,
    plan::{Mark, OutputColumn},
    types::{DataType, RowType, Value, user::Attribute},
};

/// The tables and columns that the FROM clause of one query level brings in. The columns' expressions are over the row of
/// the plan that goes with the scope.
#[derive(Clone, Debug, Default)]
pub(super) struct Scope {
    pub tables: Vec<ScopeTable>,
    pub columns: Vec<ScopeColumn>,
}

#[derive(Clone, Debug)]
pub(super) struct ScopeTable {
    pub alias: String,
    /// Set where the table goes by its own name: then `schema.table.column` works too.
    pub schema: Option<String>,
    pub relation: Option<Arc<Relation>>,
    /// Where the key of the row stands, and the mark of its scan, for locking.
    pub key: Option<(usize, Mark)>,
    /// An outer join may put NULLs in the place of its rows.
    pub nullable: bool,
    /// Where a column stands that is NULL only then, if the table has none of its own.
    pub witness: Option<usize>,
    /// A function that gives no rows but values: its name stands for the value.
    pub is_value: bool,
}

#[derive(Clone, Debug)]
pub(super) struct ScopeColumn {
    pub name: String,
    pub expr: Expr,
    pub typmod: i32,
    pub origin: Option<(u32, u16)>,
    pub domain: Option<DataType>,
    /// `None`: merged by USING or NATURAL.
    pub table: Option<usize>,
    /// Merged into another column: reachable by table name only, left out by `*`.
    pub hidden: bool,
}

/// A scope and those of the enclosing query levels. Each step up is one `Plan::Apply`.
#[derive(Clone, Copy)]
pub(super) struct Names<'n> {
    pub scope: &'n Scope,
    pub up: Option<&'n Names<'n>>,
}

/// A column as an expression sees it.
pub(super) struct Found {
    pub expr: Expr,
    pub typmod: i32,
    pub origin: Option<(u32, u16)>,
    pub domain: Option<DataType>,
    pub table: Option<String>,
}

/// The parts of a dotted name.
pub(super) fn name_parts(name: &ObjectName) -> Result<Vec<String>> {
    name.0
        .iter()
        .map(|part| match part {
            ObjectNamePart::Identifier(ident) => Ok(fold(ident)),
            ObjectNamePart::Function(_) => Err(SqlError::unsupported("this form of name")),
        })
        .collect()
}

/// `table` or `schema.table`; a leading database name is dropped.
pub(super) fn qualified(name: &ObjectName) -> Result<(Option<String>, String)> {
    let mut parts = name_parts(name)?;
    if parts.len() > 3 {
        let message = format!("improper relation name (too many dotted names): {}", parts.join("."));
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
    }
    let last = parts.pop().ok_or_else(|| SqlError::new(SqlState::SYNTAX_ERROR, "missing name"))?;
    Ok((parts.pop(), last))
}

impl Scope {
    /// The scope of one table whose columns are the output of a plan, in order.
    pub fn of_columns(alias: &str, columns: &[OutputColumn]) -> Scope {
        Scope {
            tables: vec![ScopeTable {
                alias: alias.to_owned(),
                schema: None,
                relation: None,
                key: None,
                nullable: false,
                witness: None,
                is_value: false,
            }],
            columns: columns
                .iter()
                .enumerate()
                .map(|(slot, column)| ScopeColumn {
                    name: column.name.clone(),
                    expr: Expr::Column { slot, ty: column.ty },
                    typmod: column.typmod,
                    origin: column.origin,
                    domain: column.domain,
                    table: Some(0),
                    hidden: false,
                })
                .collect(),
        }
    }

    /// The scope of a relation scanned with all its columns.
    pub fn of_relation(relation: &Arc<Relation>, alias: Option<&str>, key: Option<(usize, Mark)>) -> Scope {
        let mut scope = Scope::of_columns(alias.unwrap_or(&relation.name), &[]);
        let table = &mut scope.tables[0];
        table.schema = alias.is_none().then(|| relation.schema.clone());
        table.relation = Some(relation.clone());
        table.key = key;
        scope.columns = relation
            .columns()
            .iter()
            .enumerate()
            .map(|(slot, column)| ScopeColumn {
                name: column.name.clone(),
                expr: Expr::Column { slot, ty: column.ty },
                typmod: column.typmod,
                origin: Some((relation.id.0, column.id.0)),
                domain: relation.domain_of(column.id),
                table: Some(0),
                hidden: false,
            })
            .collect();
        scope
    }

    /// The scope of a trigger's condition: the old row, then the new one. Each column must be named with its row.
    pub fn of_trigger(relation: &Arc<Relation>) -> Scope {
        let mut both = Scope::of_relation(relation, Some("old"), None);
        both.append(Scope::of_relation(relation, Some("new"), None), relation.columns().len());
        both.columns.iter_mut().for_each(|column| column.hidden = true);
        both
    }

    /// Appends the scope of a plan whose row stands `shift` slots further right.
    pub fn append(&mut self, mut other: Scope, shift: usize) {
        let tables = self.tables.len();
        for column in &mut other.columns {
            column.table = column.table.map(|table| table + tables);
            shift_columns(&mut column.expr, shift);
        }
        for table in &mut other.tables {
            table.key = table.key.map(|(slot, mark)| (slot + shift, mark));
            table.witness = table.witness.map(|slot| slot + shift);
        }
        self.columns.append(&mut other.columns);
        self.tables.append(&mut other.tables);
    }

    /// `USING (…) AS alias`: the first `count` columns, which the join has merged, can also be reached by this name.
    pub fn name_merged(&mut self, alias: &str, count: usize) -> Result<()> {
        let mut named = Scope::of_columns(alias, &[]);
        let merged = self.columns.iter().take(count).cloned();
        named.columns.extend(merged.map(|column| ScopeColumn { table: Some(0), hidden: true, ..column }));
        self.check_aliases(&named)?;
        self.append(named, 0);
        Ok(())
    }

    /// A table name used twice in FROM is an error (42712), as in PostgreSQL.
    pub fn check_aliases(&self, other: &Scope) -> Result<()> {
        if self.tables.len() + other.tables.len() > NODES_MAX {
            return Err(SqlError::too_deep());
        }
        for table in &other.tables {
            let clash = self.tables.iter().any(|seen| {
                seen.alias == table.alias
                    && (seen.schema.is_none() || table.schema.is_none() || seen.schema == table.schema)
            });
            if clash && !table.alias.is_empty() {
                let message = format!("table name \"{}\" specified more than once", table.alias);
                return Err(SqlError::new(SqlState("42712"), message));
            }
        }
        Ok(())
    }

    pub fn table_matches(&self, index: usize, schema: Option<&str>, alias: &str) -> bool {
        let table = &self.tables[index];
        table.alias == alias && schema.is_none_or(|schema| table.schema.as_deref() == Some(schema))
    }

    pub fn find_table(&self, schema: Option<&str>, alias: &str) -> Option<usize> {
        (0..self.tables.len()).find(|&index| self.table_matches(index, schema, alias))
    }

    /// The one unqualified column of this name.
    pub fn find_column(&self, name: &str) -> Result<Option<&ScopeColumn>> {
        let mut found = self.columns.iter().filter(|column| !column.hidden && column.name == name);
        let first = found.next();
        if found.next().is_some() {
            let message = format!("column reference \"{name}\" is ambiguous");
            return Err(SqlError::new(SqlState::AMBIGUOUS_COLUMN, message));
        }
        Ok(first)
    }

    fn found(&self, column: &ScopeColumn) -> Found {
        Found {
            expr: column.expr.clone(),
            typmod: column.typmod,
            origin: column.origin,
            domain: column.domain,
            table: column.table.map(|table| self.tables[table].alias.clone()),
        }
    }
}

impl<'n> Names<'n> {
    /// An unqualified column; `Ok(None)` when no level has it.
    pub fn column(&self, name: &str) -> Result<Option<Found>> {
        let mut level = Some(self);
        let mut depth = 0;
        while let Some(names) = level {
            if let Some(column) = names.scope.find_column(name)? {
                return Ok(Some(outward(names.scope.found(column), depth)));
            }
            level = names.up;
            depth += 1;
        }
        Ok(match &*self.scope.tables {
            [ScopeTable { relation: Some(relation), .. }] if has_system_column(relation, name) => {
                Some(system_column(relation, name))
            }
            _ => None,
        })
    }

    /// `table.column`. Errors when the table or its column does not exist.
    pub fn qualified_column(&self, schema: Option<&str>, table: &str, name: &str) -> Result<Found> {
        let mut level = Some(self);
        let mut depth = 0;
        while let Some(names) = level {
            if let Some(index) = names.scope.find_table(schema, table) {
                let column =
                    names.scope.columns.iter().find(|column| column.table == Some(index) && column.name == name);
                return match (column, &names.scope.tables[index].relation) {
                    (Some(column), _) => Ok(outward(names.scope.found(column), depth)),
                    (None, Some(relation)) if has_system_column(relation, name) => Ok(system_column(relation, name)),
                    (None, _) => {
                        let message = format!("column {table}.{name} does not exist");
                        Err(SqlError::new(SqlState::UNDEFINED_COLUMN, message))
                    }
                };
            }
            level = names.up;
            depth += 1;
        }
        Err(missing_table(table))
    }

    /// The columns that `table.*` stands for; `None` when no level has such a table.
    pub fn table_columns(&self, schema: Option<&str>, table: &str) -> Option<Vec<ScopeColumn>> {
        std::iter::successors(Some(self), |names| names.up).enumerate().find_map(|(depth, Names { scope, .. })| {
            let index = scope.find_table(schema, table)?;
            // Those without a name were added after the view that is being bound was made.
            let columns = scope.columns.iter().filter(|column| column.table == Some(index) && !column.name.is_empty());
            let seen =
                |column: &ScopeColumn| ScopeColumn { expr: outward(scope.found(column), depth).expr, ..column.clone() };
            Some(columns.map(seen).collect())
        })
    }

    /// Where the columns of a table come from.
    pub fn origins(&self, table: &str) -> Vec<Option<(u32, u16)>> {
        let mut level = Some(self);
        while let Some(names) = level {
            if let Some(index) = names.scope.find_table(None, table) {
                let columns = names.scope.columns.iter().filter(|column| column.table == Some(index));
                return columns.map(|column| column.origin).collect();
            }
            level = names.up;
        }
        Vec::new()
    }

    /// The columns of a table as one record value (`SELECT t FROM t`), or the value that it is; `None` when there is no such table.
    pub fn whole_row(&self, table: &str) -> Option<Expr> {
        let mut level = Some(self);
        let mut depth = 0;
        while let Some(names) = level {
            if let Some(index) = names.scope.find_table(None, table) {
                let columns = names.scope.columns.iter().filter(|column| column.table == Some(index));
                let (mut row_type, mut fields) = (Vec::new(), Vec::new());
                for column in columns {
                    let expr = outward(names.scope.found(column), depth).expr;
                    row_type.push(Attribute { name: column.name.clone(), ty: expr.ty(), typmod: column.typmod });
                    fields.push(expr);
                }
                if names.scope.tables[index].is_value
                    && let [value] = &fields[..]
                {
                    return Some(value.clone());
                }
                let told_by = match names.scope.tables[index].witness {
                    Some(slot) if depth == 0 => vec![Expr::Column { slot, ty: DataType::BOOL }],
                    Some(slot) => vec![Expr::Outer { depth, slot, ty: DataType::BOOL }],
                    None => fields.clone(),
                };
                let is_padding = Expr::And(told_by.into_iter().map(|field| Expr::IsNull(Box::new(field))).collect());
                let row = Expr::Row { fields, row_type: Arc::new(RowType(row_type)) };
                let relation = names.scope.tables[index].relation.as_deref();
                let row = match relation.and_then(row_type_of) {
                    Some(ty) => record::of_type(row, ty).ok()?,
                    None => row,
                };
                if !names.scope.tables[index].nullable {
                    return Some(row);
                }
                // The row that an outer join did not find is NULL.
                let ty = row.ty();
                return Some(Expr::Case {
                    branches: vec![(is_padding, Expr::null(ty))],
                    otherwise: Some(Box::new(row)),
                    ty,
                });
            }
            level = names.up;
            depth += 1;
        }
        None
    }
}

pub(super) fn missing_table(table: &str) -> SqlError {
    SqlError::new(SqlState::UNDEFINED_TABLE, format!("missing FROM-clause entry for table \"{table}\""))
}

/// Rows of the catalog all have the same `xmin`; clients look whether it has changed.
pub(super) fn has_system_column(relation: &Relation, name: &str) -> bool {
    name == "tableoid" || (name == "xmin" && matches!(relation.kind, RelationKind::System { .. }))
}

fn system_column(relation: &Relation, name: &str) -> Found {
    let value = if name == "xmin" { 1 } else { relation.id.0 };
    let expr = Expr::constant(Value::Oid(value), DataType::OID);
    Found { expr, typmod: -1, origin: None, domain: None, table: None }
}

fn outward(mut found: Found, depth: usize) -> Found {
    if depth > 0 {
        found.expr = found.expr.transform(&mut |expr| match expr {
            Expr::Column { slot, ty } => Expr::Outer { depth, slot, ty },
            Expr::Outer { depth: inner, slot, ty } => Expr::Outer { depth: inner + depth, slot, ty },
            other => other,
        });
    }
    found
}

/// Moves all references to the input row by `shift` slots to the right.
pub(crate) fn shift_columns(expr: &mut Expr, shift: usize) {
    if shift == 0 {
        return;
    }
    if let Expr::Column { slot, .. } = expr {
        *slot += shift;
    }
    expr.for_each_child_mut(&mut |child| shift_columns(child, shift));
}

/// The parser takes `t.tags[1]` for the field `tags` of something called `t`: names in front are those of a column.
pub(super) fn column_and_rest<'a>(
    root: &Syntax,
    chain: &'a [ast::AccessExpr],
) -> (Option<Syntax>, &'a [ast::AccessExpr]) {
    let mut names = match root {
        Syntax::Identifier(name) => vec![name.clone()],
        Syntax::CompoundIdentifier(names) => names.clone(),
        _ => return (None, chain),
    };
    let fields = chain.iter().map_while(|access| match access {
        ast::AccessExpr::Dot(Syntax::Identifier(name)) => Some(name.clone()),
        _ => None,
    });
    let before = names.len();
    names.extend(fields);
    let rest = &chain[names.len() - before..];
    ((names.len() > before).then_some(Syntax::CompoundIdentifier(names)), rest)
}
