//! The statements that a session keeps: parsed texts, plans, and those that have a name.

use std::{
    collections::{BTreeMap, HashMap},
    hash::Hash,
    sync::Arc,
};

use parking_lot::Mutex;
use sqlparser::ast;

use super::{Prepared, Statement};
use crate::{
    error::{Result, SqlError, SqlState},
    exec::Reservation,
    names::fold,
    parse::weight,
    shared::Database,
    types::DataType,
    views::session_objects::{ListedStatement, ListedStatements},
};

/// Texts kept with their syntax trees, and statements kept with their plans.
const CACHED_TEXTS: usize = 256;
/// Longer texts are not kept.
const CACHED_TEXT_BYTES: usize = 8 << 10;
/// Short statements with names take so much before they count in the pool: those that drivers keep in each of many idle sessions
/// must leave it to the statements that run.
const FREE_NAMED_BYTES: usize = 16 << 20;

/// The text, the types of the parameters, and whether the rows have the hidden columns of a cursor.
type PlanKey = (Arc<str>, Vec<DataType>, bool);

pub(super) struct Statements {
    texts: Mutex<TextCache<Arc<str>, Arc<[Statement]>>>,
    plans: TextCache<PlanKey, Arc<Prepared>>,
    /// Statements made by SQL's PREPARE.
    named: BTreeMap<String, Arc<Prepared>>,
    /// These, and the ones that the protocol has named.
    listed: ListedStatements,
    memory: NamedMemory,
}

impl Statements {
    pub(super) fn new(database: &Database) -> Statements {
        Statements {
            texts: Mutex::new(TextCache::new(CACHED_TEXTS)),
            plans: TextCache::new(CACHED_TEXTS),
            named: BTreeMap::new(),
            listed: Arc::default(),
            memory: NamedMemory::new(database),
        }
    }

    /// Splits a text into statements. A syntax error carries its position.
    pub(super) fn parse(&self, text: &str, database: &Database) -> Result<Vec<Statement>> {
        if let Some(statements) = self.texts.lock().get(text) {
            return Ok(statements.to_vec());
        }
        let memory = match text.len() > CACHED_TEXT_BYTES {
            true => Some(Arc::new(database.reserve(weight(text))?)),
            false => None,
        };
        let all = crate::parse::parse(text)?;
        let is_among_others = all.len() > 1;
        let statements: Arc<[Statement]> = all
            .into_iter()
            .map(|parsed| Statement {
                text: parsed.text.clone(),
                parsed: Arc::new(parsed),
                memory: memory.clone(),
                is_among_others,
            })
            .collect();
        let secret = statements.iter().any(|statement| statement.parsed.body.is_secret());
        if text.len() <= CACHED_TEXT_BYTES && !secret {
            self.texts.lock().insert(text.into(), Arc::clone(&statements));
        }
        Ok(statements.to_vec())
    }

    /// Returns the statement as it was prepared before for parameters of these `types`. Its plan may be out of date.
    pub(super) fn cached(&mut self, statement: &Statement, types: &[DataType]) -> Option<Arc<Prepared>> {
        self.plans.get(&plan_key(statement, types)?)
    }

    pub(super) fn cache(&mut self, prepared: &Arc<Prepared>, types: &[DataType]) {
        if let Some(key) = plan_key(&prepared.statement, types) {
            self.plans.insert(key, Arc::clone(prepared));
        }
    }

    pub(super) fn forget_plans(&mut self) {
        self.plans.clear();
    }

    /// Keeps the statement that the PREPARE of `text` has made, `now` microseconds after 2000. Fails with 53200.
    pub(super) fn name(&mut self, name: String, text: &Arc<str>, prepared: Arc<Prepared>, now: i64) -> Result<()> {
        self.memory.add((Origin::Sql, name.clone()), &prepared.statement)?;
        let statement = ListedStatement { text: Arc::clone(text), from_sql: true, ..listed(&prepared, now) };
        self.listed.lock().insert(name.clone(), statement);
        self.named.insert(name, prepared);
        Ok(())
    }

    pub(super) fn named(&self, name: &str) -> Result<Arc<Prepared>> {
        self.named.get(name).cloned().ok_or_else(|| no_statement(name))
    }

    /// Runs DEALLOCATE and returns its tag.
    pub(super) fn deallocate(&mut self, name: &ast::Ident) -> Result<&'static str> {
        let folded = fold(name);
        if name.quote_style.is_none() && folded == "all" {
            self.deallocate_all();
            return Ok("DEALLOCATE ALL");
        }
        self.named.remove(&folded).ok_or_else(|| no_statement(&folded))?;
        self.listed.lock().remove(&folded);
        self.memory.remove(&(Origin::Sql, folded));
        Ok("DEALLOCATE")
    }

    pub(super) fn deallocate_all(&mut self) {
        self.named.clear();
        self.listed.lock().clear();
        self.memory.clear();
    }

    /// Lists a statement of the protocol under `name`. Fails with 53200.
    pub(super) fn list(&mut self, name: &str, prepared: &Prepared, now: i64) -> Result<()> {
        self.memory.add((Origin::Protocol, name.to_owned()), &prepared.statement)?;
        self.listed.lock().insert(name.to_owned(), listed(prepared, now));
        Ok(())
    }

    pub(super) fn unlist(&mut self, name: &str) {
        self.memory.remove(&(Origin::Protocol, name.to_owned()));
        self.listed.lock().remove(name);
    }

    /// The rows of `pg_prepared_statements`.
    pub(super) fn listed(&self) -> ListedStatements {
        Arc::clone(&self.listed)
    }
}

/// Who has given a statement its name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    Sql,
    Protocol,
}

/// The memory of one named statement, in bytes.
#[derive(Clone, Copy, Default)]
struct Weight {
    all: usize,
    /// The part that no reservation of the statement's own counts.
    unreserved: usize,
}

/// Accounts for the statements that have names: they stay as long as the client likes.
struct NamedMemory {
    weights: BTreeMap<(Origin, String), Weight>,
    sum: Weight,
    /// A session that holds so much gets no more: the pool is for others too.
    bytes_max: usize,
    reservation: Reservation,
}

impl NamedMemory {
    fn new(database: &Database) -> NamedMemory {
        let bytes_max = database.memory.bytes_max() / 2;
        let reservation = Reservation::new(&database.memory, 0);
        NamedMemory { weights: BTreeMap::new(), sum: Weight::default(), bytes_max, reservation }
    }

    fn add(&mut self, name: (Origin, String), statement: &Statement) -> Result<()> {
        self.remove(&name);
        if self.sum.all >= self.bytes_max {
            return Err(SqlError::new(SqlState::OUT_OF_MEMORY, "out of memory")
                .detail(format!("The prepared statements of this session take more than {} bytes.", self.bytes_max))
                .hint("Deallocate some, or start the gateway with a greater --memory-bytes-max."));
        }
        let all = weight(&statement.parsed.source) + name.1.len();
        let unreserved = if statement.memory.is_some() { name.1.len() } else { all };
        self.reservation.resize((self.sum.unreserved + unreserved).saturating_sub(FREE_NAMED_BYTES))?;
        self.sum = Weight { all: self.sum.all + all, unreserved: self.sum.unreserved + unreserved };
        self.weights.insert(name, Weight { all, unreserved });
        Ok(())
    }

    fn remove(&mut self, name: &(Origin, String)) {
        let Some(Weight { all, unreserved }) = self.weights.remove(name) else { return };
        self.sum = Weight { all: self.sum.all - all, unreserved: self.sum.unreserved - unreserved };
        self.reservation.free_bytes(unreserved);
    }

    fn clear(&mut self) {
        self.weights.clear();
        self.sum = Weight::default();
        self.reservation.clear();
    }
}

/// The key of a statement's plan. A long text has none, nor has one of several statements.
fn plan_key(statement: &Statement, types: &[DataType]) -> Option<PlanKey> {
    let source = &statement.parsed.source;
    let has_key =
        source.len() <= CACHED_TEXT_BYTES && source.trim_end_matches([';', ' ', '\n']).trim_start() == &*statement.text;
    has_key.then(|| (Arc::clone(source), types.to_vec(), statement.is_for_cursor()))
}

fn listed(prepared: &Prepared, prepared_at: i64) -> ListedStatement {
    let (text, parameters) = (Arc::clone(&prepared.statement.text), prepared.parameters.clone());
    ListedStatement { text, prepared_at, parameters, from_sql: false }
}

fn no_statement(name: &str) -> SqlError {
    SqlError::new(SqlState::INVALID_SQL_STATEMENT_NAME, format!("prepared statement \"{name}\" does not exist"))
}

/// A bounded cache that forgets, at the latest, what was not used while as many others were.
struct TextCache<K, V> {
    young: HashMap<K, V>,
    old: HashMap<K, V>,
    capacity: usize,
}

impl<K: Hash + Eq + Clone, V: Clone> TextCache<K, V> {
    fn new(capacity: usize) -> TextCache<K, V> {
        TextCache { young: HashMap::new(), old: HashMap::new(), capacity }
    }

    fn get<Q: Hash + Eq + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: std::borrow::Borrow<Q>,
    {
        if let Some(value) = self.young.get(key) {
            return Some(value.clone());
        }
        let (key, value) = self.old.remove_entry(key)?;
        self.insert(key, value.clone());
        Some(value)
    }

    fn insert(&mut self, key: K, value: V) {
        if self.young.len() >= self.capacity {
            self.old = std::mem::take(&mut self.young);
        }
        self.young.insert(key, value);
    }

    fn clear(&mut self) {
        self.young.clear();
        self.old.clear();
    }
}
