//! The tables that the functions of a statement will look at, as far as their texts tell. A statement must know that before it writes:
//! a VOLATILE function is to see each row before its own, so these are written one by one, and a STABLE one is to see none, so these
//! stay in the buffer. Words are enough for that: a table too many costs time, and one that is missed is noticed at the first look.

use std::collections::BTreeSet;

use base::TableId;
use txn::{Txn, View};

use crate::{
    catalog::{ForeignKey, ForeignKeyAction, Relation, RelationKind, SessionCatalog, snapshot::Named},
    encode::table_span,
    expr::function::Volatility,
    types::DataType,
};

/// Within a statement, no table is named before one of these.
const BEFORE_TABLES: [&str; 4] = ["from", "into", "table", "update"];

#[derive(Clone, Debug, Default)]
pub(super) struct Foresight {
    volatile: Reach,
    stable: Reach,
    /// A VOLATILE function and a trigger of the statement may have a table in common.
    meets_triggers: bool,
}

/// What some functions name, also through other functions and views, and through what a change of a table sets off.
#[derive(Clone, Debug, Default)]
struct Reach {
    tables: BTreeSet<TableId>,
    /// One of them runs statements that it puts together.
    is_dynamic: bool,
}

impl Foresight {
    /// For a statement that calls the functions among these OIDs.
    pub fn new(oids: &[u32], catalog: &SessionCatalog) -> Foresight {
        let routines = || oids.iter().filter_map(|oid| catalog.snapshot.routines.get(*oid));
        // Triggers have their own way to see the rows before.
        let volatile = routines().filter(|routine| routine.volatility == Volatility::Volatile && !routine.is_trigger());
        let stable = routines().filter(|routine| routine.volatility == Volatility::Stable);
        let volatile = Reach::of(volatile.map(|routine| routine.oid).collect(), true, catalog);
        let triggers = routines().filter(|routine| routine.is_trigger() && !volatile.tables.is_empty());
        let triggers = Reach::of(triggers.map(|routine| routine.oid).collect(), true, catalog);
        Foresight {
            meets_triggers: triggers.is_dynamic || !triggers.tables.is_disjoint(&volatile.tables),
            volatile,
            stable: Reach::of(stable.map(|routine| routine.oid).collect(), false, catalog),
        }
    }

    /// Whether a VOLATILE function may read the table, or what a trigger writes.
    pub fn may_read(&self, table: TableId) -> bool {
        self.volatile.is_dynamic || self.meets_triggers || self.volatile.tables.contains(&table)
    }

    /// Opens the view of the STABLE functions, which stays exact for their tables however much is written.
    pub fn open_view(&self, txn: &mut Txn) -> View {
        let view = txn.open_view();
        for table in &self.stable.tables {
            view.watch(table_span(*table));
        }
        view
    }
}

impl Reach {
    /// `due`: OIDs of functions and relations. `may_write`: the functions may change the relations that they name.
    fn of(mut due: Vec<u32>, may_write: bool, catalog: &SessionCatalog) -> Reach {
        let (snapshot, mut reach, mut seen) = (&catalog.snapshot, Reach::default(), BTreeSet::new());
        while let Some(oid) = due.pop() {
            if !seen.insert(oid) {
                continue;
            }
            if let Some(routine) = snapshot.routines.get(oid) {
                reach.scan(&routine.body, &routine.schema, catalog, &mut due);
            } else if let Some(relation) = snapshot.get(TableId(oid)) {
                if may_write {
                    reach.follow_change(relation, catalog, &mut due);
                }
                match &relation.kind {
                    RelationKind::View(view) => reach.scan(&view.query, &relation.schema, catalog, &mut due),
                    RelationKind::Table(_) => reach.tables.extend([relation.id]),
                    RelationKind::Sequence(_) | RelationKind::System { .. } => {}
                }
            }
        }
        reach
    }

    /// Adds to `found` what a change of the relation may call or change: by triggers, defaults, checks and the actions of foreign keys.
    fn follow_change(&mut self, relation: &Relation, catalog: &SessionCatalog, found: &mut Vec<u32>) {
        let snapshot = &catalog.snapshot;
        let triggers = snapshot.routines.triggers_of(relation.id);
        found.extend(triggers.iter().map(|trigger| trigger.function));
        let mut texts = Vec::from_iter(triggers.iter().filter_map(|trigger| trigger.condition.as_ref()));
        texts.extend(relation.table().into_iter().flat_map(|table| &table.checks).map(|check| &check.expression));
        for column in relation.columns() {
            texts.extend(&column.default);
            let definition = |ty: DataType| snapshot.user_type(ty.element().unwrap_or(ty))?.domain();
            let domains = std::iter::successors(relation.domain_of(column.id).and_then(definition), |domain| {
                definition(domain.over?)
            });
            for domain in domains {
                texts.extend(domain.checks.iter().map(|check| &check.expression).chain(&domain.default));
            }
        }
        texts.into_iter().for_each(|text| self.scan(text, &relation.schema, catalog, found));
        let acts = |key: &ForeignKey| {
            let changes = |action| !matches!(action, ForeignKeyAction::NoAction | ForeignKeyAction::Restrict);
            key.referenced_table == relation.id && (changes(key.on_delete) || changes(key.on_update))
        };
        let children = snapshot.referencing(relation.id).into_iter();
        found.extend(
            children
                .filter(|child| child.table().is_some_and(|table| table.foreign_keys.iter().any(acts)))
                .map(|child| child.id.0),
        );
    }

    /// Adds the functions and relations to `found` that a word of the text may stand for, by the search path or in the schema `home`.
    fn scan(&mut self, text: &str, home: &str, catalog: &SessionCatalog, found: &mut Vec<u32>) {
        let snapshot = &catalog.snapshot;
        let separates = |character: char| !character.is_alphanumeric() && !"_.\"".contains(character);
        for statement in text.split(';') {
            let mut has_tables = false;
            for word in statement.split(separates).filter(|word| !word.is_empty()) {
                let fold = |part: &str| match part.strip_prefix('"') {
                    Some(quoted) => quoted.trim_end_matches('"').to_owned(),
                    None => part.to_ascii_lowercase(),
                };
                let mut parts = word.rsplit('.').map(fold);
                let (name, schema) = (parts.next().unwrap_or_default(), parts.next());
                let schemas: Vec<&str> = match &schema {
                    Some(schema) => vec![catalog.meant(schema)],
                    None => catalog.path().chain([home]).collect(),
                };
                for schema in schemas {
                    found.extend(snapshot.routines.named(schema, &name).map(|routine| routine.oid));
                    if let (true, Some(Named::Relation(id))) = (has_tables, snapshot.named(schema, &name)) {
                        found.push(id.0);
                    }
                }
                has_tables |= BEFORE_TABLES.contains(&name.as_str());
                self.is_dynamic |= name == "execute";
            }
        }
    }
}
