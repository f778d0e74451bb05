//! What every operator owes the others: a heavy statement gives way all the time, ends at once when it is cancelled, wherever
//! that finds it, and leaves no memory reserved, however it ends.

use std::{
    collections::BTreeSet,
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use base::{BoxFuture, Monotonic, Runtime};
use bytes::Bytes;
use sql::scratch::{InMemory, Scratch, ScratchFile};

use crate::world::{Limits, World};

/// A clock that moves whenever somebody looks at it, and counts who gives way.
pub struct Meter {
    inner: Arc<dyn Runtime>,
    looks: AtomicU64,
    pub yields: AtomicU64,
    /// The statement is cancelled when it gives way for the n-th time.
    cancel_at: u64,
    pub cancel: AtomicBool,
}

/// Ten looks are a slice.
const LOOK: Duration = Duration::from_micros(100);
/// So many steps fit between two turns of the others: ten strides of 16, the shorter ones at the beginning, and one.
const STEPS_PER_TURN: u64 = 12 * 16;

impl Runtime for Meter {
    fn now(&self) -> Monotonic {
        let looks = self.looks.fetch_add(1, Ordering::Relaxed);
        self.inner.now() + LOOK * looks as u32
    }

    fn wall_micros(&self) -> i64 {
        self.inner.wall_micros()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.inner.sleep(duration)
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) {
        self.inner.spawn(task);
    }

    fn yield_now(&self) -> BoxFuture<'static, ()> {
        if self.yields.fetch_add(1, Ordering::Relaxed) + 1 == self.cancel_at {
            self.cancel.store(true, Ordering::Relaxed);
        }
        self.inner.yield_now()
    }

    fn random_u64(&self) -> u64 {
        self.inner.random_u64()
    }
}

impl Meter {
    fn new(inner: Arc<dyn Runtime>, cancel_at: u64) -> Arc<Meter> {
        let (looks, yields) = (AtomicU64::new(0), AtomicU64::new(0));
        Arc::new(Meter { inner, looks, yields, cancel_at, cancel: AtomicBool::new(false) })
    }
}

/// Returns the steps that so many rows count for in columns: the clock is looked at once for a batch, as once for a stride.
const fn in_columns(rows: u64) -> u64 {
    rows * 16 / 1024
}

/// A line of the plan, a statement in whose plan it stands, and the steps that its work takes at least.
const STATEMENTS: &[(&str, &str, u64)] = &[
    ("Nested Loop (inner)", "select count(*) from s a, s b where a.i + b.i < 0", in_columns(90_000)),
    ("Nested Loop (left)", "select count(*) from s a left join s b on a.i + b.i < 0", in_columns(90_000)),
    ("Nested Loop (full)", "select count(*) from s a full join s b on a.i + b.i < 0", in_columns(90_000)),
    ("Hash Join (inner)", "select count(*) from s a join s b on a.i % 2 = b.i % 2", in_columns(45_000)),
    ("Hash Join (left)", "select count(*) from s a left join s b on a.i % 2 = b.i % 2", in_columns(45_000)),
    (
        "Hash Join (semi)",
        "select count(*) from s a where exists (select 1 from s b where b.i % 2 = a.i % 2 and b.i + a.i < 0)",
        45_000,
    ),
    (
        "Hash Join (anti)",
        "select count(*) from s a where not exists (select 1 from s b where b.i % 2 = a.i % 2 and b.i + a.i < 0)",
        45_000,
    ),
    (
        "Lookup Join (inner)",
        "select count(*) from (values (1), (2)) v (i) join t on t.a = v.i join s on s.i + t.a > 0",
        300,
    ),
    ("Apply (any)", "select count(*) from s a where (a.i > any (select b.i + 1000 from s b)) is not null", 90_000),
    ("Apply (any)", "select count(*) from s a where (a.i not in (select b.i + 1000 from s b)) is not null", 600),
    ("Apply (scalar)", "select sum((select count(*) from s b where b.i > a.i and b.i + a.i > 0)) from s a", 10_000),
    ("Apply (array)", "select count(array(select b.i from s b where b.i > a.i limit 100)) from s a", 20_000),
    ("Apply (lateral)", "select count(*) from s a, lateral (select b.i from s b where b.i >= a.i limit 100) x", 20_000),
    ("ProjectSet", "select count(*) from (select generate_series(1, 20000)) x", 20_000),
    ("Filter", "select count(*) from (select generate_series(1, 20000) i) x where i % 7 = 0", 20_000),
    (
        "Hash Aggregate",
        "select i, min(i::text), count(distinct i % 2) from generate_series(1, 5000) i group by i",
        15_000,
    ),
    ("Aggregate", "select string_agg(i::text, ',' order by -i), array_agg(i) from generate_series(1, 5000) i", 15_000),
    ("Distinct", "select distinct i / 2 from generate_series(1, 10000) i", 10_000),
    ("Sort", "select i from generate_series(1, 5000) i order by (i * 7919) % 5003", 15_000),
    ("Top-N Sort", "select i from generate_series(1, 20000) i order by (i * 7919) % 20011 limit 5", 20_000),
    ("Union", "select i from generate_series(1, 5000) i union select i from generate_series(2, 5001) i", 10_000),
    (
        "Intersect",
        "select i from generate_series(1, 5000) i intersect select i from generate_series(2, 5001) i",
        10_000,
    ),
    ("Except", "select i from generate_series(1, 5000) i except all select i from generate_series(2, 5001) i", 10_000),
    ("Window", "select sum(i::float8) over (order by i rows 100 preceding) from generate_series(1, 1000) i", 90_000),
    (
        "Window",
        "select sum(i) over (order by i rows between 0 preceding and 9000 following) from generate_series(1, 5000) i",
        20_000,
    ),
    (
        "CTE Scan on x",
        "with x as (select i from generate_series(1, 5000) i) select count(*) from x union all select count(*) from x",
        15_000,
    ),
    (
        "Recursive Union n",
        "with recursive n (i) as (select 1 union all select i + 1 from n where i < 2000) select count(*) from n",
        4_000,
    ),
    ("Sequence", "select count(nextval('1'::regclass)) from generate_series(1, 5000)", 5_000),
    ("Lock Rows", "select count(*) from (select a from t for update) x", 2_000),
    ("Scan on t", "select a, b || 'x' from t", 2_000),
    ("Index Scan on t", "select a, b from t where c = 1 and b <> 'y'", 1_000),
    ("Point Get on t", "select a, b from t where a = any(string_to_array(repeat('7,', 999) || '8', ',')::int[])", 2),
    ("Insert on t", "insert into t select i, 'x', 1 from generate_series(10001, 12000) i", 4_000),
    ("Update on t", "update t set c = c + 1", 4_000),
    ("Delete on t", "delete from t", 4_000),
];

fn world() -> World {
    let mut world = World::new();
    let mut output = String::new();
    for text in [
        "create table t (a int primary key, b text, c int)",
        "create index t_c on t (c)",
        "create table s (i int primary key)",
        "insert into s select i from generate_series(1, 300) i",
        "insert into t select i, 'x', i % 2 from generate_series(1, 2000) i",
    ] {
        world.run(text, &BTreeSet::new(), &mut output).expect(text);
    }
    world
}

const PLENTY: usize = 64 << 20;

#[test]
fn every_operator_gives_way_and_can_be_cancelled_anywhere() {
    everything_gives_way(&Limits::new(PLENTY, PLENTY));
}

#[test]
fn who_reads_and_writes_temporary_files_gives_way_too() {
    everything_gives_way(&Limits::new(PLENTY, 20_000));
}

fn everything_gives_way(limits: &Limits) {
    let mut world = world();
    let mut problems = Vec::new();
    for (node, text, steps) in STATEMENTS {
        let plan = world.plan(text);
        if !plan.contains(node) {
            problems.push(format!("{text}: no {node} in\n{plan}"));
        }
        let meter = Meter::new(world.runtime(), u64::MAX);
        let outcome = world.measured(text, &meter, limits);
        let turns = meter.yields.load(Ordering::Relaxed);
        if (&outcome.error, outcome.left) != (&None, 0) || turns < steps / STEPS_PER_TURN {
            problems.push(format!("{text}: {outcome:?}; others had {turns} turns in {steps} steps"));
        }
        // How many turns there are depends a little on the network.
        for cancel_at in [1, turns / 2, turns * 4 / 5].into_iter().filter(|_| turns >= 5) {
            let meter = Meter::new(world.runtime(), cancel_at);
            let outcome = world.measured(text, &meter, limits);
            let yields = meter.yields.load(Ordering::Relaxed);
            if (outcome.error.as_deref(), outcome.left, yields) != (Some("57014"), 0, cancel_at) {
                problems.push(format!("{text}, cancelled at turn {cancel_at}: {outcome:?} at turn {yields}"));
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

/// Statements that keep much in one value, or in what cannot be anywhere else: each meets the limit and gives back what it had.
const GREEDY: &[&str] = &[
    "select length(string_agg(repeat('x', 1000), '')) from generate_series(1, 10000)",
    "select array_length(array_agg(i), 1) from generate_series(1, 100000) i",
    "select array_agg(i order by -i) from generate_series(1, 100000) i",
    "with recursive n (i) as (select 1 union select i + 1 from n) select count(*) from n",
    "select array(select i from generate_series(1, 100000) i where i > x) from generate_series(1, 2) x",
    "select count(*) from unnest(string_to_array(repeat('a,', 100000), ',')) x",
];

#[test]
fn what_is_kept_is_counted_and_given_back_after_an_error() {
    let mut world = world();
    for text in GREEDY {
        let meter = Meter::new(world.runtime(), u64::MAX);
        let outcome = world.measured(text, &meter, &Limits::new(2 << 20, 200_000));
        assert_eq!((outcome.error.as_deref(), outcome.left), (Some("53200"), 0), "{text}");
    }
}

/// They keep several times their limit, and go on on disk.
const SPILLING: &[&str] = &[
    "select count(*) from generate_series(1, 100000) a join generate_series(1, 100000) b on a = b",
    "select count(*) from (select distinct i from generate_series(1, 100000) i) x",
    "select count(*) from (select i, count(*) from generate_series(1, 100000) i group by i) x",
    "select max(x) from (select max(repeat(i::text, 1000)) x from generate_series(1, 10000) i group by i) y",
    "select count(distinct i) from generate_series(1, 100000) i",
    "select length(string_agg('x', '' order by -i)) from generate_series(1, 100000) i",
    "select i from generate_series(1, 100000) i order by -i",
    "select i from generate_series(1, 100000) i union select 1",
    "select i from generate_series(1, 100000) i intersect select i from generate_series(1, 100000) i",
    "select rank() over (order by i) from generate_series(1, 100000) i",
    "select sum(i) over () from generate_series(1, 30000) i",
    "with x as (select i from generate_series(1, 100000) i) select count(*) from x, x y where x.i < 0",
    "insert into t select i, repeat('x', 100), 1 from generate_series(10001, 30000) i returning b",
];

#[test]
fn what_is_too_much_for_memory_goes_to_disk() {
    let mut world = world();
    for text in SPILLING {
        let scratch = InMemory::default();
        let mut limits = Limits::new(2 << 20, 200_000);
        limits.workspace.scratch = Arc::new(scratch.clone());
        let meter = Meter::new(world.runtime(), u64::MAX);
        let outcome = world.measured(text, &meter, &limits);
        assert_eq!((outcome.error, outcome.left, scratch.bytes()), (None, 0, 0), "{text}");
    }
}

/// A disk that fails after so many operations.
#[derive(Debug)]
struct Failing {
    left: Arc<AtomicU64>,
    how: io::ErrorKind,
}

struct FailingFile {
    inner: Arc<dyn ScratchFile>,
    left: Arc<AtomicU64>,
    how: io::ErrorKind,
}

fn use_up(left: &AtomicU64, how: io::ErrorKind) -> io::Result<()> {
    let used = left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1));
    used.map(|_| ()).map_err(|_| how.into())
}

impl Scratch for Failing {
    fn create(&self) -> BoxFuture<'_, io::Result<Arc<dyn ScratchFile>>> {
        Box::pin(async move {
            use_up(&self.left, self.how)?;
            let inner = InMemory::default().create().await?;
            let file: Arc<dyn ScratchFile> = Arc::new(FailingFile { inner, left: self.left.clone(), how: self.how });
            Ok(file)
        })
    }
}

impl ScratchFile for FailingFile {
    fn write(&self, at: u64, block: Bytes) -> BoxFuture<'_, io::Result<()>> {
        match use_up(&self.left, self.how) {
            Ok(()) => self.inner.write(at, block),
            Err(error) => Box::pin(std::future::ready(Err(error))),
        }
    }

    fn read(&self, at: u64, length: usize) -> BoxFuture<'_, io::Result<Bytes>> {
        match use_up(&self.left, self.how) {
            Ok(()) => self.inner.read(at, length),
            Err(error) => Box::pin(std::future::ready(Err(error))),
        }
    }
}

#[test]
fn a_disk_that_fails_ends_the_statement_and_nothing_else() {
    let mut world = world();
    for text in SPILLING {
        for (operations, how, state) in [
            (0, io::ErrorKind::PermissionDenied, "58030"),
            (1, io::ErrorKind::StorageFull, "53100"),
            (40, io::ErrorKind::StorageFull, "53100"),
        ] {
            let mut limits = Limits::new(2 << 20, 200_000);
            limits.workspace.scratch = Arc::new(Failing { left: Arc::new(AtomicU64::new(operations)), how });
            let meter = Meter::new(world.runtime(), u64::MAX);
            let outcome = world.measured(text, &meter, &limits);
            assert_eq!((outcome.error.as_deref(), outcome.left), (Some(state), 0), "{text} after {operations}");
        }
    }
}

/// They put out much, and keep next to nothing.
const STREAMING: &[&str] = &[
    "select count(*) from generate_series(1, 1000) a, generate_series(1, 1000) b",
    "select count(*) from generate_series(1, 1000) a join generate_series(1, 1000) b on a % 2 = b % 2",
    "select count(*) from generate_series(1, 1000) a, lateral (select b from generate_series(1, 500) b where b >= a - 1000) x",
    "select count(*) from generate_series(1, 300000)",
    "select sum(length(x)) from (select max(repeat('x', 100000) || a) x from t group by a) y",
    "select count(length(repeat('x', 100000))) from generate_series(1, 1000)",
    "select x from (select repeat('x', 10000) x from generate_series(1, 2000)) y",
    "with recursive n (i) as (select 1 union all select i + 1 from n) select i from n limit 10",
];

#[test]
fn large_results_are_made_a_batch_at_a_time() {
    let mut world = world();
    for text in STREAMING {
        let meter = Meter::new(world.runtime(), u64::MAX);
        let outcome = world.measured(text, &meter, &Limits::new(2 << 20, 2 << 20));
        assert_eq!((outcome.error, outcome.left), (None, 0), "{text}");
    }
}
