//! What is computed from each row that a change has written: RETURNING, and the conditions of views WITH CHECK OPTION.

use base::TableId;
use sqlparser::ast;

use super::{
    Binder, Output,
    build::settle,
    expr::{Clause, ExprBinder},
    from::Ctes,
    scope::{Names, Scope},
    select::defined,
    written::Written,
};
use crate::{
    error::Result,
    expr::Expr,
    plan::{Change, Delete, Insert, OutputColumn, Plan, Returning, Statement, Tree, Update},
};

impl Binder<'_> {
    /// Completes a change.
    pub(super) fn with_returning(
        &self,
        mut change: Change,
        written: &Written,
        items: Option<&[ast::SelectItem]>,
        (scope, ctes): (&Scope, &Ctes),
    ) -> Result<Output> {
        let mut expressions = ExprBinder::new(self, Names { scope, up: None }, ctes.clone(), Clause::Returning);
        let (mut values, mut columns) = (Vec::new(), Vec::new());
        for item in expressions.select_items(items.unwrap_or_default())? {
            let value = settle(item.expr)?;
            columns.push(OutputColumn { ty: value.ty(), ..item.column });
            values.push(value);
        }
        let row = Plan::outer_row(change.source().types());
        let mut plan = expressions.collected.attach(row, &mut values.iter_mut().collect::<Vec<_>>())?;
        let checks = if let Change::Delete(_) = change { Vec::new() } else { written.checks(self, &mut plan)? };
        let (checked, conditions): (_, Vec<Expr>) = checks.into_iter().unzip();
        values.extend(conditions);
        let bound = match plan {
            _ if values.is_empty() => None,
            Plan::Values { .. } => Some(Returning { expressions: values, subplan: None, checked }),
            _ => {
                let subplan = Some(Plan::Project { input: Box::new(plan), expressions: values });
                Some(Returning { expressions: change.source().columns(), subplan, checked })
            }
        };
        if let Change::Insert(Insert { returning, .. })
        | Change::Update(Update { returning, .. })
        | Change::Delete(Delete { returning, .. }) = &mut change
        {
            *returning = bound;
        }
        Ok(Output { statement: Statement::Change(self.with_early_reads(change)?), columns: items.map(|_| columns) })
    }

    /// A statement must not see what it writes. So what its subplans read of its own table is read before the first row is written.
    pub(super) fn with_early_reads(&self, mut change: Change) -> Result<Box<Change>> {
        let (table, mut definitions) = (change.target().relation.id, Vec::new());
        change.for_each_plan_mut(&mut |child, is_subplan| {
            if is_subplan {
                self.read_early(child, table, &mut definitions);
            }
        });
        let source = change.source_mut();
        *source = defined(std::mem::replace(source, Plan::one_row()), definitions);
        Ok(Box::new(change))
    }

    /// Turns the largest parts of `plan` that read `table`, and depend on nothing around them, into common table expressions.
    fn read_early(&self, plan: &mut Plan, table: TableId, definitions: &mut Vec<(u32, String, Plan)>) {
        if !plan.any(&|node| matches!(node, Plan::Scan(scan) if scan.relation.id == table)) {
            return;
        }
        if plan.any(&|node| matches!(node, Plan::CteScan { .. })) || plan.refers_to_outer(0) {
            return plan.for_each_child_mut(&mut |child, _| self.read_early(child, table, definitions));
        }
        let (id, name, types) = (self.new_cte(), "rows before".to_owned(), plan.types());
        definitions.push((id, name.clone(), std::mem::replace(plan, Plan::CteScan { id, name, types })));
    }
}
