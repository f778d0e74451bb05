//! Functions, procedures and triggers of users: their descriptors, and how they are found.

use std::{collections::BTreeMap, sync::Arc};

use auth::privilege::Acl;
use base::TableId;
use serde::{Deserialize, Serialize};

use super::{CatalogView, ColumnId, types::data_type};
pub use crate::parse::{Event, ParameterMode as Mode, Timing};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::Volatility,
    types::{DataType, SessionView, format_type, name::split_qualified},
};

/// What a trigger function returns.
pub const TRIGGER: DataType = DataType(2279);

/// A function or procedure.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Routine {
    pub oid: u32,
    pub schema_oid: u32,
    pub schema: String,
    pub name: String,
    pub owner: String,
    /// Grows with every change.
    pub version: u64,
    pub acl: Option<Acl>,
    pub is_procedure: bool,
    pub language: Language,
    pub parameters: Vec<Parameter>,
    pub returns: DataType,
    pub returns_set: bool,
    pub volatility: Volatility,
    /// NULL in, NULL out, without a call.
    pub strict: bool,
    pub leakproof: bool,
    /// It runs with the rights of its owner.
    pub security_definer: bool,
    /// `pg_proc.proparallel`
    pub parallel: char,
    pub cost: Option<f32>,
    pub rows: Option<f32>,
    /// What holds while it runs.
    pub settings: Vec<(String, String)>,
    /// As it was written; of a body in SQL's own form (`RETURN …`, `BEGIN ATOMIC … END`) the text of that.
    pub body: String,
    pub is_standard_body: bool,
    /// OIDs of the relations, types and routines that such a body names.
    #[serde(deserialize_with = "super::details::or_default")]
    pub rests_on: Vec<u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Language {
    Sql,
    PlPgSql,
    /// The constructors of a range and its multirange, which come and go with the type. The binder knows what they do.
    Internal,
}

impl Language {
    /// `pg_language.lanname`.
    pub fn name(self) -> &'static str {
        match self {
            Language::Sql => "sql",
            Language::PlPgSql => "plpgsql",
            Language::Internal => "internal",
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Parameter {
    /// Empty: it has none.
    pub name: String,
    pub mode: Mode,
    pub ty: DataType,
    /// SQL text.
    pub default: Option<String>,
}

/// Something that is to be done when rows of a table change.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Trigger {
    pub oid: u32,
    pub table: TableId,
    pub name: String,
    pub function: u32,
    pub timing: Timing,
    pub events: Vec<Event>,
    /// UPDATE OF these columns; none: of any.
    pub columns: Vec<ColumnId>,
    /// For each row, not for each statement.
    pub each_row: bool,
    /// SQL text over `old` and `new`.
    pub condition: Option<String>,
    pub arguments: Vec<String>,
    /// `pg_trigger.tgenabled`
    pub enabled: char,
    #[serde(deserialize_with = "super::details::or_default")]
    pub options: crate::parse::trigger::TriggerOptions,
    /// `FROM` of a constraint trigger, which goes with that table.
    #[serde(deserialize_with = "super::details::or_default")]
    pub referenced: Option<TableId>,
}

/// All of them, by what they are looked up by.
#[derive(Clone, Debug, Default)]
pub struct Routines {
    by_oid: BTreeMap<u32, Arc<Routine>>,
    /// By schema and name: several may differ in their parameters.
    by_name: BTreeMap<(String, String), Vec<u32>>,
    /// Those of a table fire in order of their names.
    triggers: BTreeMap<TableId, Vec<Arc<Trigger>>>,
}

/// What a type's name means in a signature or a declaration; with its modifier.
pub fn declared_type(text: &str, catalog: &dyn CatalogView) -> Result<(DataType, i32)> {
    let (name, what) = text.trim().rsplit_once('%').unwrap_or((text.trim(), ""));
    if what.trim().eq_ignore_ascii_case("type") {
        return type_of_column(name, catalog);
    }
    data_type(name, catalog)
}

/// `table.column`
fn type_of_column(name: &str, catalog: &dyn CatalogView) -> Result<(DataType, i32)> {
    let mut parts = split_qualified(name);
    let column = parts.pop().unwrap_or_default();
    let relation = match &parts[..] {
        [name] => catalog.relation(None, name),
        [schema, name] => catalog.relation(Some(schema), name),
        _ => None,
    };
    let relation = relation.ok_or_else(|| {
        SqlError::new(SqlState::UNDEFINED_TABLE, format!("relation \"{}\" does not exist", parts.join(".")))
    })?;
    let found = relation.columns().iter().find(|known| known.name == column);
    let found = found.ok_or_else(|| {
        let message = format!("column \"{column}\" of relation \"{}\" does not exist", relation.name);
        SqlError::new(SqlState::UNDEFINED_COLUMN, message)
    })?;
    Ok(relation
        .table()
        .and_then(|table| table.domains.get(&found.id))
        .map_or((found.ty, found.typmod), |domain| (*domain, -1)))
}

impl Routine {
    /// A function with default options, still without OID, schema, owner and body.
    pub fn new(name: String, language: Language, parameters: Vec<Parameter>, returns: DataType) -> Routine {
        Routine {
            oid: 0,
            schema_oid: 0,
            schema: String::new(),
            name,
            owner: String::new(),
            version: 0,
            acl: None,
            is_procedure: false,
            language,
            parameters,
            returns,
            returns_set: false,
            volatility: Volatility::Volatile,
            strict: false,
            leakproof: false,
            security_definer: false,
            parallel: 'u',
            cost: None,
            rows: None,
            settings: Vec::new(),
            body: String::new(),
            is_standard_body: false,
            rests_on: Vec::new(),
        }
    }

    pub fn inputs(&self) -> impl Iterator<Item = &Parameter> {
        // CALL names those for results, too.
        let counts = |mode: Mode| mode.is_input() || self.is_procedure && mode == Mode::Out;
        self.parameters.iter().filter(move |parameter| counts(parameter.mode))
    }

    pub fn outputs(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters.iter().filter(|parameter| parameter.mode.is_output())
    }

    /// The defaults of its parameters, as they are kept.
    pub fn defaults(&self) -> impl Iterator<Item = &str> {
        self.parameters.iter().filter_map(|parameter| parameter.default.as_deref())
    }

    pub fn input_types(&self) -> Vec<DataType> {
        self.inputs().map(|parameter| parameter.ty).collect()
    }

    /// Returns the types of the arguments: those of the inputs, with base types for domains.
    pub fn argument_types(&self, catalog: &dyn CatalogView) -> Vec<DataType> {
        self.inputs().map(|input| super::types::base_type((input.ty, -1), catalog).0).collect()
    }

    pub fn is_polymorphic(&self) -> bool {
        self.inputs().any(|input| input.ty.is_polymorphic())
    }

    pub fn is_variadic(&self) -> bool {
        self.parameters.iter().any(|parameter| parameter.mode == Mode::Variadic)
    }

    /// Whether it is a part of the range or multirange that it returns.
    pub fn is_constructor(&self) -> bool {
        self.language == Language::Internal
    }

    pub fn is_trigger(&self) -> bool {
        self.returns == TRIGGER
    }

    /// `function` or `procedure`.
    pub fn kind(&self) -> &'static str {
        if self.is_procedure { "procedure" } else { "function" }
    }

    /// `f(integer,text)`, as errors and dependencies name it.
    pub fn signature(&self) -> String {
        let types: Vec<String> = self.inputs().map(|parameter| format_type(parameter.ty, -1)).collect();
        format!("{}({})", self.name, types.join(","))
    }
}

impl Routines {
    /// Adds a routine, or replaces its earlier version.
    pub fn insert(&mut self, routine: Arc<Routine>) {
        self.remove(routine.oid);
        let name = (routine.schema.clone(), routine.name.clone());
        self.by_name.entry(name).or_default().push(routine.oid);
        self.by_oid.insert(routine.oid, routine);
    }

    /// Removes a routine or a trigger.
    pub fn remove(&mut self, oid: u32) {
        if let Some(table) = self.trigger(oid).map(|trigger| trigger.table) {
            return self.remove_trigger(table, oid);
        }
        let Some(routine) = self.by_oid.remove(&oid) else { return };
        let name = (routine.schema.clone(), routine.name.clone());
        if let Some(oids) = self.by_name.get_mut(&name) {
            oids.retain(|other| *other != oid);
            if oids.is_empty() {
                self.by_name.remove(&name);
            }
        }
    }

    pub fn get(&self, oid: u32) -> Option<&Arc<Routine>> {
        self.by_oid.get(&oid).or_else(|| super::builtin::all().find(|routine| routine.oid == oid))
    }

    pub fn all(&self) -> impl Iterator<Item = &Arc<Routine>> {
        self.by_oid.values()
    }

    pub fn is_empty(&self) -> bool {
        self.by_oid.is_empty()
    }

    /// The routines of this name.
    pub fn named(&self, schema: &str, name: &str) -> impl Iterator<Item = &Arc<Routine>> {
        let oids = self.by_name.get(&(schema.to_owned(), name.to_owned())).map_or(&[][..], Vec::as_slice);
        oids.iter().filter_map(|oid| self.by_oid.get(oid))
    }

    pub fn trigger(&self, oid: u32) -> Option<&Arc<Trigger>> {
        self.triggers().find(|trigger| trigger.oid == oid)
    }

    /// Adds a trigger, or replaces its earlier version.
    pub fn insert_trigger(&mut self, trigger: Arc<Trigger>) {
        self.remove_trigger(trigger.table, trigger.oid);
        let triggers = self.triggers.entry(trigger.table).or_default();
        let at = triggers.partition_point(|other| other.name < trigger.name);
        triggers.insert(at, trigger);
    }

    fn remove_trigger(&mut self, table: TableId, oid: u32) {
        if let Some(triggers) = self.triggers.get_mut(&table) {
            triggers.retain(|trigger| trigger.oid != oid);
            if triggers.is_empty() {
                self.triggers.remove(&table);
            }
        }
    }

    /// In the order in which they fire.
    pub fn triggers_of(&self, table: TableId) -> &[Arc<Trigger>] {
        self.triggers.get(&table).map_or(&[], Vec::as_slice)
    }

    pub fn triggers(&self) -> impl Iterator<Item = &Arc<Trigger>> {
        self.triggers.values().flatten()
    }

    /// With the owners and privileges of the present: see [`Snapshot::with_rights_of`](super::Snapshot::with_rights_of).
    pub fn with_rights_of(&self, present: &Routines, last_owner: &dyn Fn(&String) -> String) -> Routines {
        let mut routines = self.clone();
        for (oid, routine) in &mut routines.by_oid {
            let (owner, acl) = match present.by_oid.get(oid) {
                Some(current) => (current.owner.clone(), current.acl.clone()),
                None => (last_owner(&routine.owner), None),
            };
            *routine = Arc::new(Routine { owner, acl, ..Routine::clone(routine) });
        }
        routines
    }
}

impl Trigger {
    pub fn is_instead_of(&self, event: Event) -> bool {
        self.timing == Timing::InsteadOf && self.events.contains(&event)
    }

    /// Whether it is enabled for this session.
    pub fn fires_in(&self, session: &SessionView) -> bool {
        self.enabled == 'A' || self.enabled == if session.is_replica() { 'R' } else { 'O' }
    }
}
