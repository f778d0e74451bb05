//! MERGE, as PostgreSQL 15 has it. Each WHEN clause becomes an INSERT, UPDATE or DELETE whose source is one row of the join.

use std::sync::Arc;

use auth::privilege::Privileges;
use sqlparser::ast::{self, MergeClauseKind};

use super::{
    Binder, Output, assignment,
    change::{Listed, changed_mark},
    condition::right_join,
    expr::{Clause, ExprBinder},
    from::{Ctes, Surroundings},
    scope::{Names, Scope},
    written::Written,
};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::Expr,
    names::fold,
    parse::Event,
    plan::{ApplyKind, Change, Delete, Insert, Merge, MergeAction, Plan, Statement, Target, Targets, Update},
    types::DataType,
};

pub(super) fn bind(binder: &Binder<'_>, merge: &ast::Merge, ctes: &Ctes) -> Result<Output> {
    let (ast::TableFactor::Table { name, alias, args: None, sample: None, .. }, None) = (&merge.table, &merge.output)
    else {
        return Err(SqlError::unsupported("this form of MERGE"));
    };
    check_clauses(&merge.clauses)?;
    let relation = binder.relation(name)?;
    if relation.table().is_none() || relation.materialized().is_some() {
        let message = format!("cannot execute MERGE on relation \"{}\"", relation.name);
        return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    let (target, targets) = binder.targets(&relation)?;
    let table = binder.relation_item(&relation, alias.as_ref().map(|alias| fold(&alias.name)).as_deref(), true)?;
    let using = [ast::TableWithJoins { relation: merge.source.clone(), joins: Vec::new() }];
    let using = binder.from(&using, Surroundings { up: None, ctes, locks: &[], identifies: false })?;
    table.scope.check_aliases(&using.scope)?;
    let width = table.plan.width();
    let (mut matched, mut unmatched) = (table.scope, Scope::default());
    matched.append(using.scope.clone(), width);
    unmatched.append(using.scope, width);

    let mut expressions = ExprBinder::new(binder, Names { scope: &matched, up: None }, ctes.clone(), Clause::JoinOn);
    let (mut on, types) = (expressions.condition(&merge.on)?, [table.plan.types(), using.plan.types()].concat());
    let mut source = right_join(table.plan, using.plan, on.clone(), expressions.collected.clone())?;
    let input = Box::new(expressions.collected.attach(Plan::outer_row(types.clone()), &mut [&mut on])?);
    let on = Plan::Filter { input, predicate: on };

    let clauses = Clauses { binder, ctes, target: &target, targets: &targets, matched: &matched, unmatched, types };
    let actions = merge.clauses.iter().map(|clause| clauses.bind(clause)).collect::<Result<Vec<_>>>()?;
    if actions.iter().all(|action| action.is_for_matched) {
        // The other rows need not be kept.
        let is_unmatched = Expr::IsNull(Box::new(Expr::Column { slot: width - 1, ty: DataType::BYTEA }));
        source = Plan::Filter { input: Box::new(source), predicate: Expr::Not(Box::new(is_unmatched)) };
    }
    let change = binder.with_early_reads(Change::Merge(Merge { target, targets, source, on, actions }))?;
    Ok(Output { statement: Statement::Change(change), columns: None })
}

fn check_clauses(clauses: &[ast::MergeClause]) -> Result<()> {
    if clauses.is_empty() {
        return Err(SqlError::new(SqlState::SYNTAX_ERROR, "syntax error at end of input"));
    }
    let mut exhausted = Vec::new();
    for clause in clauses {
        if !matches!(clause.clause_kind, MergeClauseKind::Matched | MergeClauseKind::NotMatched) {
            return Err(SqlError::unsupported(format!("WHEN {}", clause.clause_kind)));
        }
        if exhausted.contains(&clause.clause_kind) {
            let message = "unreachable WHEN clause specified after unconditional WHEN clause";
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
        }
        exhausted.extend(clause.predicate.is_none().then_some(clause.clause_kind));
    }
    Ok(())
}

/// What WHEN clauses are bound with.
struct Clauses<'c> {
    binder: &'c Binder<'c>,
    ctes: &'c Ctes,
    target: &'c Arc<Target>,
    targets: &'c Arc<Targets>,
    /// The names over a row of the join, with those of the target and without.
    matched: &'c Scope,
    unmatched: Scope,
    types: Vec<DataType>,
}

impl Clauses<'_> {
    fn bind(&self, clause: &ast::MergeClause) -> Result<MergeAction> {
        let is_for_matched = clause.clause_kind == MergeClauseKind::Matched;
        let names = Names { scope: if is_for_matched { self.matched } else { &self.unmatched }, up: None };
        let mut expressions = ExprBinder::new(self.binder, names, self.ctes.clone(), Clause::Where);
        let row = Plan::outer_row(self.types.clone());
        let source = self.binder.restricted(row, clause.predicate.as_ref(), &mut expressions)?;
        let (target, targets) = (Arc::clone(self.target), Arc::clone(self.targets));
        let (relation, mark) = (&self.target.relation, changed_mark(self.matched)?);
        let change = match &clause.action {
            ast::MergeAction::DoNothing { .. } => {
                self.binder.need(relation, Privileges::SELECT);
                return Ok(MergeAction { is_for_matched, plan: source });
            }
            ast::MergeAction::Delete { .. } => {
                self.binder.need(relation, Privileges::DELETE);
                Change::Delete(Delete { target, targets, source, mark, locked: false, returning: None })
            }
            ast::MergeAction::Update(ast::MergeUpdateExpr {
                kind: ast::MergeUpdateKind::Set(set),
                update_predicate: None,
                delete_predicate: None,
                ..
            }) => {
                let written = Written::new(self.binder, relation, Event::Update)?;
                let mut assignments = expressions.within(Clause::Set, |this| assignment::bind(this, &written, set))?;
                let mut values: Vec<&mut Expr> = assignments.iter_mut().map(|(_, expr)| expr).collect();
                let source = expressions.collected.attach(source, &mut values)?;
                Change::Update(Update { target, targets, source, mark, locked: false, assignments, returning: None })
            }
            ast::MergeAction::Insert(ast::MergeInsertExpr {
                columns,
                kind: ast::MergeInsertKind::Values(values),
                insert_predicate: None,
                ..
            }) if values.rows.len() == 1 => {
                let written = Written::new(self.binder, relation, Event::Insert)?;
                let row = self.binder.insert_values(values, Listed::new(columns), &written, Some(&names), self.ctes)?;
                let (width, kind) = (source.width(), ApplyKind::Join { left: false, on: None });
                let both = Plan::Apply { input: Box::new(source), subplan: Box::new(row), kind };
                let source = Plan::Project { expressions: both.columns().split_off(width), input: Box::new(both) };
                Change::Insert(Insert { target, targets, source, on_conflict: None, returning: None })
            }
            _ => return Err(SqlError::unsupported("this action of MERGE")),
        };
        Ok(MergeAction { is_for_matched, plan: Plan::Change(Box::new(change)) })
    }
}
