//! INSERT, UPDATE and DELETE, with everything that execution needs of the tables they touch: bound constraints, foreign
//! keys in both directions.

use std::{collections::BTreeMap, sync::Arc};

use base::TableId;

use super::{Layouts, Mark, Plan, Tree};
use crate::{
    catalog::{ForeignKey, Relation, RelationKind, Trigger, routine::Timing},
    expr::{DomainChecks, Expr},
    types::DataType,
};

#[derive(Clone, Debug)]
pub enum Change {
    Insert(Insert),
    Update(Update),
    Delete(Delete),
    Merge(Merge),
}

#[derive(Clone, Debug)]
pub struct Insert {
    pub target: Arc<Target>,
    pub targets: Arc<Targets>,
    /// Yields complete rows: one column a table column, defaults filled in.
    pub source: Plan,
    pub on_conflict: Option<OnConflict>,
    pub returning: Option<Returning>,
}

#[derive(Clone, Debug)]
pub struct OnConflict {
    /// Position in `Table::indexes`; `None`: any unique index (DO NOTHING only).
    pub index: Option<usize>,
    pub action: ConflictAction,
}

#[derive(Clone, Debug)]
pub enum ConflictAction {
    Nothing,
    /// Over rows of (existing row, row proposed for insertion), or over what `subplan` makes of them.
    Update {
        assignments: Vec<(usize, Expr)>,
        filter: Option<Expr>,
        subplan: Option<Plan>,
    },
}

#[derive(Clone, Debug)]
pub struct Update {
    pub target: Arc<Target>,
    pub targets: Arc<Targets>,
    /// Yields the target's columns, the row's key (see `Scan::with_key`), then the columns of FROM and of subqueries.
    pub source: Plan,
    /// The scan of the target in the source.
    pub mark: Mark,
    /// Whether the source has locked the rows and read them at their newest.
    pub locked: bool,
    /// Position of the column and its new value over a row of the source.
    pub assignments: Vec<(usize, Expr)>,
    pub returning: Option<Returning>,
}

#[derive(Clone, Debug)]
pub struct Delete {
    pub target: Arc<Target>,
    pub targets: Arc<Targets>,
    /// As for `Update`.
    pub source: Plan,
    pub mark: Mark,
    pub locked: bool,
    pub returning: Option<Returning>,
}

#[derive(Clone, Debug)]
pub struct Merge {
    pub target: Arc<Target>,
    pub targets: Arc<Targets>,
    /// Yields the target's columns, the row's key (NULL where no row matches), then the columns of USING.
    pub source: Plan,
    /// Yields a row if its outer row, one of the source, matches. For rows that somebody has changed meanwhile.
    pub on: Plan,
    pub actions: Vec<MergeAction>,
}

/// A WHEN clause.
#[derive(Clone, Debug)]
pub struct MergeAction {
    pub is_for_matched: bool,
    /// A change whose source yields a row if the clause applies to its outer row; for DO NOTHING such a source alone.
    pub plan: Plan,
}

impl MergeAction {
    pub fn change(&self) -> Option<&Change> {
        if let Plan::Change(change) = &self.plan { Some(change) } else { None }
    }
}

/// The rows that go back. The expressions are over (new row of the target (old one for DELETE), its key, then the other
/// columns of the source).
#[derive(Clone, Debug)]
pub struct Returning {
    pub expressions: Vec<Expr>,
    /// Computes the final values where they need subqueries or sequences. It sees those of `expressions` as its outer row.
    pub subplan: Option<Plan>,
    /// Names of views WITH CHECK OPTION. The last values tell whether each of them shows the row, and do not go back.
    pub checked: Vec<String>,
}

/// A table that is written to.
#[derive(Clone, Debug)]
pub struct Target {
    pub relation: Arc<Relation>,
    pub layouts: Layouts,
    /// What the domains of columns ask, by position.
    pub domains: Vec<(usize, DomainChecks)>,
    /// Name and condition, over a row of the table.
    pub checks: Vec<(String, Expr)>,
    /// Bound defaults by position, for SET DEFAULT; `None`: NULL.
    pub defaults: Vec<Option<Expr>>,
    pub outgoing: Vec<OutgoingKey>,
    pub incoming: Vec<IncomingKey>,
    /// Those that are enabled, in the order in which they fire.
    pub triggers: Vec<TriggerCall>,
    /// What indexes need of a row besides its columns (`Table::computed`).
    pub computed: Arc<[Expr]>,
    /// Positions of generated columns, and what they are computed by.
    pub generated: Vec<(usize, Expr)>,
}

/// A trigger of a table that is written to.
#[derive(Clone, Debug)]
pub struct TriggerCall {
    pub trigger: Arc<Trigger>,
    /// Positions of the columns of `UPDATE OF`.
    pub slots: Vec<usize>,
    /// Over rows of (old row, new row).
    pub condition: Option<Expr>,
}

/// A foreign key of the table itself: a written row must find its parent.
#[derive(Clone, Debug)]
pub struct OutgoingKey {
    pub key: ForeignKey,
    pub referenced: Arc<Relation>,
    /// How the referenced table is stored, and which of its unique indexes has the referenced columns.
    pub layouts: Layouts,
    pub index: usize,
    /// Positions of the referencing columns, in the order of that index's columns.
    pub slots: Vec<usize>,
}

/// A foreign key of another table (or the same) to this one: a row that goes away must not be missed.
#[derive(Clone, Debug)]
pub struct IncomingKey {
    pub key: ForeignKey,
    /// The referencing table; its own constraints are in `Targets`.
    pub referencing: Arc<Relation>,
    pub layouts: Layouts,
    /// Positions in the referencing table.
    pub slots: Vec<usize>,
    /// Positions of the referenced columns in this table, in the same order.
    pub referenced_slots: Vec<usize>,
    /// The unique index behind the referenced columns, and for each of its columns which of `referenced_slots` it is.
    pub referenced_index: (usize, Vec<usize>),
    /// An index of the referencing table that begins with these columns, and for each of its first columns which of `slots`
    /// it is.
    pub index: Option<(usize, Vec<usize>)>,
}

/// The target and every table that its foreign key actions can reach.
#[derive(Clone, Debug, Default)]
pub struct Targets(pub BTreeMap<TableId, Arc<Target>>);

impl Target {
    /// Returns true if the target stands for a view, whose rows only its triggers INSTEAD OF deal with.
    pub fn is_view(&self) -> bool {
        self.triggers.iter().any(|call| call.trigger.timing == Timing::InsteadOf)
    }

    /// Returns true if writing a row may run a trigger or a function of a user.
    pub fn runs_user_code(&self) -> bool {
        !self.triggers.is_empty() || self.any_expr(Expr::calls_routine)
    }

    /// Returns true if an expression that is evaluated for each new row passes the test.
    pub fn any_expr(&self, test: fn(&Expr) -> bool) -> bool {
        let of_domains = self.domains.iter().flat_map(|(_, checks)| checks.conditions());
        let own = self.checks.iter().map(|(_, check)| check).chain(self.generated.iter().map(|(_, expr)| expr));
        own.chain(&*self.computed).chain(of_domains).any(test)
    }
}

impl Change {
    /// A change of nothing, to stand in while the real one is being rewritten.
    pub(crate) fn placeholder() -> Change {
        let relation = Arc::new(Relation {
            id: TableId(0),
            schema_oid: 0,
            schema: String::new(),
            name: String::new(),
            owner: String::new(),
            version: 0,
            acl: None,
            column_acls: BTreeMap::new(),
            kind: RelationKind::System { columns: Vec::new() },
        });
        let target = Target {
            relation,
            layouts: Arc::from([]),
            domains: Vec::new(),
            checks: Vec::new(),
            defaults: Vec::new(),
            outgoing: Vec::new(),
            incoming: Vec::new(),
            triggers: Vec::new(),
            computed: Arc::from([]),
            generated: Vec::new(),
        };
        Change::Delete(Delete {
            target: Arc::new(target),
            targets: Arc::default(),
            source: Plan::one_row(),
            mark: 0,
            locked: false,
            returning: None,
        })
    }

    pub fn command(&self) -> &'static str {
        match self {
            Change::Insert(_) => "INSERT",
            Change::Update(_) => "UPDATE",
            Change::Delete(_) => "DELETE",
            Change::Merge(_) => "MERGE",
        }
    }

    pub fn target(&self) -> &Arc<Target> {
        match self {
            Change::Insert(insert) => &insert.target,
            Change::Update(update) => &update.target,
            Change::Delete(delete) => &delete.target,
            Change::Merge(merge) => &merge.target,
        }
    }

    pub fn targets(&self) -> &Arc<Targets> {
        match self {
            Change::Insert(insert) => &insert.targets,
            Change::Update(update) => &update.targets,
            Change::Delete(delete) => &delete.targets,
            Change::Merge(merge) => &merge.targets,
        }
    }

    pub fn source(&self) -> &Plan {
        match self {
            Change::Insert(insert) => &insert.source,
            Change::Update(update) => &update.source,
            Change::Delete(delete) => &delete.source,
            Change::Merge(merge) => &merge.source,
        }
    }

    pub fn source_mut(&mut self) -> &mut Plan {
        match self {
            Change::Insert(insert) => &mut insert.source,
            Change::Update(update) => &mut update.source,
            Change::Delete(delete) => &mut delete.source,
            Change::Merge(merge) => &mut merge.source,
        }
    }

    pub fn returning(&self) -> Option<&Returning> {
        match self {
            Change::Insert(insert) => insert.returning.as_ref(),
            Change::Update(update) => update.returning.as_ref(),
            Change::Delete(delete) => delete.returning.as_ref(),
            Change::Merge(_) => None,
        }
    }

    /// Whether a VOLATILE function is called for each row of the source: by assignments, checks, RETURNING or the actions of MERGE.
    pub fn calls_volatile_for_rows(&self) -> bool {
        let calls = Expr::calls_volatile_routine;
        let of_kind = match self {
            Change::Update(update) => update.assignments.iter().any(|(_, value)| calls(value)),
            Change::Merge(merge) => merge.actions.iter().any(|action| action.plan.calls_volatile_routine()),
            Change::Insert(_) | Change::Delete(_) => false,
        };
        let of_returning = |returning: &Returning| {
            returning.expressions.iter().any(calls) || returning.subplan.iter().any(Plan::calls_volatile_routine)
        };
        of_kind || self.target().any_expr(calls) || self.returning().is_some_and(of_returning)
    }

    pub fn returning_types(&self) -> Vec<DataType> {
        let Some(Returning { expressions, subplan, checked }) = self.returning() else { return Vec::new() };
        let mut types = subplan.as_ref().map_or_else(|| expressions.iter().map(Expr::ty).collect(), Plan::types);
        types.truncate(types.len() - checked.len());
        types
    }
}
