//! What is computed from the rows of a table for its indexes: expressions, and predicates of partial ones. And which unique index
//! ON CONFLICT means.

use std::sync::Arc;

use super::{
    Binder,
    expr::{Clause, ExprBinder},
    scope::{Names, Scope},
};
use crate::{
    access::Needs,
    catalog::{CatalogView, ColumnId, Relation, Table},
    error::{Result, SqlError, SqlState},
    expr::{Expr, cast, implied::implied},
    parse::{self, ConflictTarget},
    plan::table_of,
    types::{DataType, convert::CastContext},
};

/// Binds an expression over the columns of a table, for an index.
pub fn bind_index_expression(text: &str, relation: &Arc<Relation>, catalog: &dyn CatalogView) -> Result<Expr> {
    let binder = Binder::new(catalog, text, Vec::new());
    binder.computed_expression(text, None, &Scope::of_relation(relation, None, None))
}

/// Returns the privileges on functions that it takes to evaluate an expression outside of a plan. Nothing else checks those of
/// functions that are inlined.
pub fn routines_needed(text: &str, relation: Option<&Relation>, catalog: &dyn CatalogView) -> Needs {
    let binder = Binder::new(catalog, text, Vec::new());
    let scope =
        relation.map(|relation| Scope::of_relation(&Arc::new(relation.clone()), None, None)).unwrap_or_default();
    let names = || Names { scope: &scope, up: None };
    let bind = || ExprBinder::new(&binder, names(), None, Clause::Check).expr(&parse::parse_expression(text)?);
    // As it was written, and as a kept text. Errors are for whoever binds it to evaluate it.
    let _bound = (bind(), binder.without_needs(bind));
    binder.needs.take().of_routines()
}

impl Binder<'_> {
    /// In the order of [`Table::computed`].
    pub(super) fn computed(&self, table: &Table, scope: &Scope) -> Result<Arc<[Expr]>> {
        let computed = table.computed();
        computed.into_iter().map(|part| self.computed_expression(part.text, Some(part.ty), scope)).collect()
    }

    /// Generated columns by position, each with its expression as an assignment to it.
    pub(super) fn generated(&self, table: &Table, scope: &Scope) -> Result<Vec<(usize, Expr)>> {
        let generated = table.details.generated.iter().filter_map(|(id, text)| Some((table.slot(*id)?, text)));
        let bound = generated.map(|(slot, text)| {
            let column = &table.columns[slot];
            let expr = self.computed_expression(text, None, scope)?;
            Ok((slot, cast::coerce_assignment(expr, &column.name, column.ty, column.typmod)?))
        });
        bound.collect()
    }

    fn computed_expression(&self, text: &str, ty: Option<DataType>, scope: &Scope) -> Result<Expr> {
        let syntax = parse::parse_expression(text)?;
        let mut expressions = ExprBinder::new(self, Names { scope, up: None }, None, Clause::Check);
        let expr = self.without_needs(|| expressions.expr(&syntax))?;
        if !expressions.collected.is_empty() {
            return Err(SqlError::unsupported("a subquery or a set-returning function in an index"));
        }
        let ty = match (ty, expr.ty()) {
            (Some(ty), _) => ty,
            (None, DataType::UNKNOWN) => DataType::TEXT,
            (None, ty) => ty,
        };
        // Folded as the conditions of queries are, which are compared with it.
        Ok(cast::coerce(expr, ty, -1, CastContext::Implicit)?.fold())
    }

    /// The position of the index that ON CONFLICT means by the name of a constraint, or by what stands for one.
    pub(super) fn named_arbiter(&self, relation: &Arc<Relation>, name: &str, scope: &Scope) -> Result<usize> {
        if let Some(target) = ConflictTarget::of_name(name) {
            return self.arbiter(relation, &target, scope);
        }
        let indexes = &table_of(relation).indexes;
        match indexes.iter().position(|index| index.constraint && index.is_whole() && index.name == name) {
            Some(found) if table_of(relation).details.deferrable.contains_key(&indexes[found].oid) => {
                Err(deferrable_arbiter())
            }
            Some(found) => Ok(found),
            None => {
                let message = format!("constraint \"{name}\" for table \"{}\" does not exist", relation.name);
                Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message))
            }
        }
    }

    /// The position of the unique index with these keys, whose predicate (if it has one) follows from the one that is given.
    pub(super) fn arbiter(&self, relation: &Arc<Relation>, target: &ConflictTarget, scope: &Scope) -> Result<usize> {
        let table = table_of(relation);
        let keys = target.keys.iter().map(|key| self.computed_expression(key, None, scope));
        let keys = keys.collect::<Result<Vec<Expr>>>()?;
        let given =
            target.predicate.iter().map(|predicate| self.computed_expression(predicate, Some(DataType::BOOL), scope));
        let given = given.collect::<Result<Vec<Expr>>>()?;
        let computed = self.computed(table, &Scope::of_relation(relation, None, None))?;
        let fits = |position: usize| {
            let index = &table.indexes[position];
            let parts = table.computed();
            let own = parts.iter().zip(&*computed).filter(|(part, _)| part.index == index.oid);
            let (predicates, expressions): (Vec<_>, Vec<_>) = own.partition(|(part, _)| part.is_predicate);
            let columns = index.columns.iter().filter_map(|key| table.slot(key.column));
            let columns = columns.map(|slot| Expr::Column { slot, ty: table.columns[slot].ty });
            let own: Vec<Expr> = columns.chain(expressions.into_iter().map(|(_, expr)| expr.clone())).collect();
            index.unique
                && index.is_whole()
                && !index.hidden_row_id
                && keys.iter().all(|key| own.contains(key))
                && own.iter().all(|key| keys.contains(key))
                && predicates.iter().all(|(_, predicate)| implied(predicate, &given))
        };
        (0..table.indexes.len()).find(|position| fits(*position)).ok_or_else(|| no_arbiter(relation, &[]))
    }
}

/// Fails where an `EXCLUDE` constraint is an arbiter (`None`: all are) and cannot be.
pub(super) fn check_excluding_arbiter(table: &Table, arbiter: Option<usize>, updates: bool) -> Result<()> {
    let is_deferrable = |oid| table.details.deferrable.contains_key(oid);
    match arbiter {
        None if !updates && table.details.exclusions.keys().any(is_deferrable) => Err(deferrable_arbiter()),
        Some(index) if updates && table.exclusion(&table.indexes[index]).is_some() => {
            let message = "ON CONFLICT DO UPDATE not supported with exclusion constraints";
            Err(SqlError::new(SqlState::WRONG_OBJECT_TYPE, message))
        }
        _ => Ok(()),
    }
}

fn deferrable_arbiter() -> SqlError {
    let message = "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters";
    SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

/// No unique index has exactly these columns.
pub(super) fn no_arbiter(relation: &Relation, columns: &[ColumnId]) -> SqlError {
    let table = table_of(relation);
    let mut deferrable = table.indexes.iter().filter(|index| index.is_deferrable_key() && table.is_key(index));
    if deferrable.any(|index| {
        index.columns.len() == columns.len() && index.columns.iter().all(|key| columns.contains(&key.column))
    }) {
        return deferrable_arbiter();
    }
    let message = "there is no unique or exclusion constraint matching the ON CONFLICT specification";
    SqlError::new(SqlState::INVALID_COLUMN_REFERENCE, message)
}
