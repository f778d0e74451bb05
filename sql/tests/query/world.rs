//! Runs statements: parse, bind, optimise, execute, commit, on the transaction layer's world in memory.

use std::{
    collections::{BTreeMap, BTreeSet},
    slice,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicI64, Ordering},
    },
};

use async_trait::async_trait;
use base::{Runtime, TableId};
use sql::{
    DataType, Row, SqlError, Value,
    bind::{BindOptions, bind_statement},
    exec::{self, DiskQuota, Workspace},
    expr::EvalContext,
    optimize::optimize,
    parse::{Body, parse, parse_expression},
    plan::{Statement, Writing, display},
    pushdown::Compiler,
    scratch::InMemory,
    types::{FormatOptions, SessionView, text::to_text},
};
use sqlparser::ast;
use txn::{Isolation, Txn, TxnClient};

use crate::{
    heavy::Meter,
    schema::{Catalog, type_name},
};

pub struct World {
    inner: txn::testing::World,
    client: TxnClient,
    pub catalog: Catalog,
    sequences: Arc<Sequences>,
    pub isolation: Isolation,
}

/// What statements may take.
#[derive(Clone)]
pub struct Limits {
    /// Of a statement, in bytes.
    pub memory_bytes_max: usize,
    pub workspace: Workspace,
}

impl Limits {
    /// `work_mem` in bytes, and temporary files in memory.
    pub fn new(memory_bytes_max: usize, work_mem: usize) -> Limits {
        let (scratch, disk) = (Arc::new(InMemory::default()), DiskQuota::default());
        Limits { memory_bytes_max, workspace: Workspace { memory_bytes: work_mem, scratch, disk } }
    }
}

/// Sequences of the harness: any relation number is one.
#[derive(Default)]
struct Sequences {
    values: Mutex<BTreeMap<u32, i64>>,
    row_ids: AtomicI64,
}

#[async_trait]
impl exec::Sequences for Sequences {
    fn has_transaction_number(&self) -> bool {
        false
    }

    async fn next_value(&self, sequence: TableId, _txn: &mut Txn) -> sql::Result<i64> {
        let mut values = self.values.lock().expect("lock");
        let value = values.entry(sequence.0).or_insert(0);
        *value += 1;
        Ok(*value)
    }

    async fn current_value(&self, sequence: TableId) -> sql::Result<i64> {
        Ok(self.values.lock().expect("lock").get(&sequence.0).copied().unwrap_or(0))
    }

    async fn set_value(&self, sequence: TableId, value: i64, _is_called: bool, _txn: &mut Txn) -> sql::Result<i64> {
        self.values.lock().expect("lock").insert(sequence.0, value);
        Ok(value)
    }

    async fn transaction_number(&self) -> sql::Result<i64> {
        self.row_ids(1).await
    }

    async fn last_value(&self) -> sql::Result<i64> {
        Ok(0)
    }

    async fn advisory(&self, _: sql::expr::advisory::Advisory, _: &[Value], _: &mut Txn) -> sql::Result<Value> {
        Err(SqlError::unsupported("advisory locks"))
    }

    async fn slot(&self, _: sql::expr::slots::SlotFunction, _: &[Value]) -> sql::Result<Value> {
        Err(SqlError::unsupported("replication slots"))
    }

    fn notify(&self, _: &str, _: &str) -> sql::Result<()> {
        Err(SqlError::unsupported("notifications"))
    }

    async fn size(&self, _: sql::plan::size::Size, _: &[Value], _: &mut Txn) -> sql::Result<Value> {
        Err(SqlError::unsupported("sizes"))
    }

    async fn row_ids(&self, count: u64) -> sql::Result<i64> {
        Ok(self.row_ids.fetch_add(count as i64, Ordering::Relaxed))
    }
}

struct NoViews;

#[async_trait]
impl exec::SystemRows for NoViews {
    async fn rows(&self, _: &sql::catalog::Relation, _: &mut Txn, _: &EvalContext) -> sql::Result<Vec<Row>> {
        Ok(Vec::new())
    }
}

/// How a statement has ended.
#[derive(Debug)]
pub struct Outcome {
    pub error: Option<String>,
    /// Bytes that are still reserved.
    pub left: usize,
}

impl World {
    pub fn new() -> World {
        World::with_options(txn::Options::default())
    }

    pub fn with_options(options: txn::Options) -> World {
        let factory = txn::server::evaluate_factory(Arc::new(Compiler), txn::server::Options::default());
        let mut inner = txn::testing::World::new(1, factory);
        let (_, client) = inner.gateway(options);
        let isolation = Isolation::default();
        World { inner, client, catalog: Catalog::default(), sequences: Arc::default(), isolation }
    }

    pub fn run(&mut self, text: &str, tags: &BTreeSet<String>, output: &mut String) -> sql::Result<()> {
        let (text, parameters) = parameters(text);
        for parsed in parse(&text)? {
            match &parsed.body {
                Body::Sql(statement) => match &**statement {
                    ast::Statement::CreateTable(create) => self.catalog.create_table(create),
                    ast::Statement::CreateIndex(create) => self.catalog.create_index(create),
                    ast::Statement::CreateView(create) => self.catalog.create_view(create),
                    statement => self.statement(statement, &parsed.source, &parameters, tags, output)?,
                },
                _ => return Err(SqlError::unsupported("this")),
            }
        }
        Ok(())
    }

    pub fn runtime(&self) -> Arc<dyn Runtime> {
        self.client.runtime.clone()
    }

    fn optimized(&self, text: &str) -> sql::Result<Arc<Statement>> {
        self.bound(text).and_then(optimize).map(Arc::new)
    }

    fn bound(&self, text: &str) -> sql::Result<Statement> {
        let parsed = parse(text)?.remove(0);
        let Body::Sql(syntax) = &parsed.body else { return Err(SqlError::unsupported("this")) };
        let bound = bind_statement(syntax, &self.catalog, &BindOptions { source: &parsed.source, parameters: &[] })?;
        Ok(bound.statement)
    }

    pub fn plan(&self, text: &str) -> String {
        display::explain(&self.optimized(text).expect(text)).join("\n")
    }

    /// Runs a statement to its end, by this clock and within these limits, and rolls it back.
    pub fn measured(&mut self, text: &str, meter: &Arc<Meter>, limits: &Limits) -> Outcome {
        let statement = self.optimized(text).expect(text);
        let (client, sequences, meter) = (self.client.clone(), self.sequences.clone(), meter.clone());
        let limits = limits.clone();
        let session = SessionView { time_zone: "UTC".into(), ..SessionView::default() };
        self.inner.block_on(async move {
            let memory = exec::MemoryPool::new(0);
            let mut txn = client.begin();
            let mut cursor = exec::start(statement);
            let mut context = exec::Context {
                txn: &mut txn,
                eval: EvalContext { runtime: Some(meter.clone()), ..EvalContext::new(Arc::new(session)) },
                cancel: &meter.cancel,
                system: &NoViews,
                sequences: &*sequences,
                memory: &memory,
                memory_bytes_max: limits.memory_bytes_max,
                workspace: &limits.workspace,
                routines: None,
                deferral: &exec::Deferral::default(),
                unseen: None,
            };
            let error = loop {
                match cursor.next_batch(&mut context).await {
                    Ok(Some(_)) => {}
                    Ok(None) => break None,
                    Err(error) => break Some(error.state().0.to_owned()),
                }
            };
            drop(cursor);
            txn.rollback().await;
            Outcome { error, left: memory.used() }
        })
    }

    fn statement(
        &mut self,
        syntax: &ast::Statement,
        source: &str,
        parameters: &[String],
        tags: &BTreeSet<String>,
        output: &mut String,
    ) -> sql::Result<()> {
        let session = SessionView { user: "test".into(), time_zone: "UTC".into(), ..SessionView::default() };
        let options = BindOptions { source, parameters: &[] };
        let bound = bind_statement(syntax, &self.catalog, &options)?;
        if tags.contains("types") {
            let columns = bound.columns.iter().flatten();
            let columns: Vec<String> =
                columns.map(|column| format!("{} {}", column.name, type_name(column.ty))).collect();
            let types: Vec<String> = bound.parameters.iter().map(|ty| type_name(*ty)).collect();
            output.push_str(&format!("({}) -> ({})\n", types.join(", "), columns.join(", ")));
        }
        if tags.contains("bound") {
            show_plan(&bound.statement, output);
        }
        let statement = optimize(bound.statement)?;
        if tags.contains("plan") {
            show_plan(&statement, output);
        }
        if tags.contains("only") {
            return Ok(());
        }
        let values: sql::Result<Vec<Value>> =
            parameters.iter().zip(&bound.parameters).map(|(text, ty)| self.value(text, *ty)).collect();
        let eval = EvalContext { parameters: values?.into(), ..EvalContext::new(Arc::new(session)) };
        let statement = Arc::new(statement);
        let commits = !tags.contains("rollback");
        let (rows, affected) =
            self.execute(slice::from_ref(&statement), &eval, &Limits::new(1 << 20, 1 << 20), commits)?;
        // What a query answers does not depend on the memory that it has.
        if statement.writes(Writing::Any).is_none() && !tags.contains("once") {
            let (again, _) = self.execute(slice::from_ref(&statement), &eval, &Limits::new(0, 0), false)?;
            assert_eq!(sorted(again), sorted(rows.clone()), "{source} with a work_mem of nothing");
        }
        let types: Vec<DataType> = bound.columns.iter().flatten().map(|column| column.ty).collect();
        for row in rows {
            assert_eq!(row.len(), types.len(), "a row as wide as its description");
            let shown: Vec<String> = row.iter().zip(&types).map(|(value, ty)| show(value, *ty)).collect();
            output.push_str(&shown.join(" | "));
            output.push('\n');
        }
        output.push_str(&statement.tag(affected));
        output.push('\n');
        Ok(())
    }

    /// Runs statements in a transaction of their own: the rows of the last one, and the number in its tag.
    fn execute(
        &mut self,
        statements: &[Arc<Statement>],
        eval: &EvalContext,
        limits: &Limits,
        commits: bool,
    ) -> sql::Result<(Vec<Row>, u64)> {
        let (client, sequences, isolation) = (self.client.clone(), self.sequences.clone(), self.isolation);
        let (statements, eval, limits) = (statements.to_vec(), eval.clone(), limits.clone());
        self.inner.block_on(async move {
            let mut txn = client.begin_with(isolation);
            let cancel = AtomicBool::new(false);
            let memory = exec::MemoryPool::new(0);
            let deferral = exec::Deferral::default();
            let (mut rows, mut affected) = (Vec::new(), 0);
            for statement in statements {
                rows.clear();
                txn.begin_statement();
                let mut cursor = exec::start(statement);
                let mut context = exec::Context {
                    txn: &mut txn,
                    eval: eval.clone(),
                    cancel: &cancel,
                    system: &NoViews,
                    sequences: &*sequences,
                    memory: &memory,
                    memory_bytes_max: limits.memory_bytes_max,
                    workspace: &limits.workspace,
                    routines: None,
                    deferral: &deferral,
                    unseen: None,
                };
                loop {
                    match cursor.next_batch(&mut context).await {
                        Ok(Some(batch)) => rows.extend(batch),
                        Ok(None) => break,
                        Err(error) => {
                            txn.rollback().await;
                            return Err(error);
                        }
                    }
                }
                affected = cursor.affected();
            }
            if commits {
                txn.commit().await?;
            } else {
                txn.rollback().await;
            }
            Ok((rows, affected))
        })
    }

    /// The rows of a statement without parameters.
    pub fn rows(&mut self, text: &str, limits: &Limits) -> sql::Result<Vec<Row>> {
        Ok(self.run_all(&[text], limits, true)?.0)
    }

    /// As [`World::rows`], without the optimizer. Windows and functions of users cannot do without it.
    pub fn rows_as_written(&mut self, text: &str, limits: &Limits) -> sql::Result<Vec<Row>> {
        Ok(self.execute(&[Arc::new(self.bound(text)?)], &in_utc(), limits, false)?.0)
    }

    /// The number in the tag of a statement without parameters.
    pub fn affected(&mut self, text: &str, limits: &Limits) -> sql::Result<u64> {
        Ok(self.run_all(&[text], limits, true)?.1)
    }

    /// The rows of the last statement; all are undone.
    pub fn undone(&mut self, texts: &[&str], limits: &Limits) -> sql::Result<Vec<Row>> {
        Ok(self.run_all(texts, limits, false)?.0)
    }

    fn run_all(&mut self, texts: &[&str], limits: &Limits, commits: bool) -> sql::Result<(Vec<Row>, u64)> {
        let statements = texts.iter().map(|text| self.optimized(text)).collect::<sql::Result<Vec<_>>>()?;
        self.execute(&statements, &in_utc(), limits, commits)
    }

    /// A parameter, written as a literal.
    fn value(&self, text: &str, ty: DataType) -> sql::Result<Value> {
        use sql::{expr::cast::coerce, types::convert::CastContext};
        let literal = match parse_expression(text)? {
            ast::Expr::Value(value) => match value.value {
                ast::Value::Null => return Ok(Value::Null),
                other => other.into_string().unwrap_or_else(|| text.trim().to_owned()),
            },
            _ => text.trim().to_owned(),
        };
        let expr = sql::expr::Expr::constant(Value::text(literal), DataType::UNKNOWN);
        coerce(expr, ty, -1, CastContext::Explicit)?.eval(&[], &EvalContext::new(Arc::default()))
    }
}

pub fn sorted(mut rows: Vec<Row>) -> Vec<Row> {
    rows.sort();
    rows
}

/// The statement, and the literals in its trailing comment.
fn parameters(text: &str) -> (String, Vec<String>) {
    match text.split_once("--") {
        Some((statement, literals)) => {
            (statement.to_owned(), literals.split(',').map(|literal| literal.trim().to_owned()).collect())
        }
        None => (text.to_owned(), Vec::new()),
    }
}

fn show_plan(statement: &Statement, output: &mut String) {
    for line in display::explain(statement) {
        output.push_str(&line);
        output.push('\n');
    }
}

fn show(value: &Value, ty: DataType) -> String {
    match value {
        Value::Null => "NULL".to_owned(),
        value => to_text(value, ty, &FormatOptions::default()),
    }
}

pub fn show_error(error: &SqlError) -> String {
    let fields = error.fields();
    let mut text = format!("ERROR {}: {}", fields.state.0, fields.message);
    if let Some(position) = fields.position {
        text.push_str(&format!(" at {position}"));
    }
    for (name, value) in [
        ("DETAIL", &fields.detail),
        ("HINT", &fields.hint),
        ("COLUMN", &fields.column),
        ("CONSTRAINT", &fields.constraint),
    ] {
        if let Some(value) = value {
            text.push_str(&format!("\n{name}: {value}"));
        }
    }
    text.push('\n');
    text
}

fn in_utc() -> EvalContext {
    EvalContext::new(Arc::new(SessionView { time_zone: "UTC".into(), ..SessionView::default() }))
}
