//! Draws statements: most are wrong, some are right and dear.

use anyhow::Result;

use super::{Rng, corpus::SHORT, session, values};

pub const SETUP: &str = "
CREATE TABLE hostile (id int PRIMARY KEY, big int8, amount numeric CHECK (amount < 1e9), ratio float8, body text NOT NULL,
  made timestamptz, day date, flag bool, name text UNIQUE);
INSERT INTO hostile SELECT g, g::int8 * 1000000007, g * 1.5, g / 7.0::float8, repeat('lorem € ipsum ', 1 + g % 20), now(),
  current_date - g, g % 2 = 0, 'n' || g FROM generate_series(1, 10000) g;
CREATE TABLE hostile_documents (id int PRIMARY KEY, body text);
INSERT INTO hostile_documents SELECT g, repeat('the quick brown fox and so on, ' || g, 110) FROM generate_series(1, 3000) g;
CREATE TABLE hostile_children (id int PRIMARY KEY, parent int REFERENCES hostile ON DELETE CASCADE, note text);
INSERT INTO hostile_children SELECT g, g, 'x' FROM generate_series(1, 500) g;
CREATE TABLE hostile_keyless (id int NOT NULL, amount int CHECK (amount > 0));
INSERT INTO hostile_keyless VALUES (1, 1);
";

struct Function {
    name: String,
    kind: Kind,
    /// `pg_type.typname` of each.
    arguments: Vec<String>,
}

#[derive(Clone, Copy)]
enum Kind {
    Plain,
    Aggregate,
    Window,
}

pub struct Grammar {
    functions: Vec<Function>,
}

/// They end or hold up other sessions of this program, which is their purpose.
const LEFT_OUT: &[&str] = &["pg_terminate_backend", "pg_cancel_backend", "pg_advisory_lock"];

impl Grammar {
    /// Every function that the server says it has.
    pub fn read(url: &str) -> Result<Grammar> {
        let types = session::rows(url, "SELECT oid, typname FROM pg_type")?;
        let ty = |oid: &str| types.iter().find(|row| row[0] == oid).map_or("text", |row| &row[1]).to_owned();
        let rows = session::rows(url, "SELECT proname, prokind, proargtypes FROM pg_proc ORDER BY oid")?;
        let function = |row: &Vec<String>| Function {
            name: row[0].clone(),
            kind: match row[1].as_str() {
                "a" => Kind::Aggregate,
                "w" => Kind::Window,
                _ => Kind::Plain,
            },
            arguments: row[2].split_whitespace().map(ty).collect(),
        };
        let functions = rows.iter().filter(|row| !LEFT_OUT.contains(&row[0].as_str())).map(function).collect();
        Ok(Grammar { functions })
    }

    pub fn functions(&self) -> usize {
        self.functions.len()
    }

    pub fn statement(&self, rng: &mut Rng) -> String {
        match rng.below(100) {
            0..50 => self.call(rng),
            50..60 => chain(rng),
            60..68 => dear(rng),
            68..76 => (*rng.pick(SHORT)).to_owned(),
            76..82 => huge(rng),
            82..90 => change(rng),
            _ => {
                let whole = if rng.chance(3) { change(rng) } else { self.call(rng) };
                broken(&whole, rng)
            }
        }
    }

    /// A function on extreme arguments: alone, or over the rows of a table, where nodes may evaluate it.
    fn call(&self, rng: &mut Rng) -> String {
        let function = rng.pick(&self.functions);
        let rows = rng.chance(2);
        let arguments: Vec<String> = function.arguments.iter().map(|ty| values::draw(ty, rows, rng)).collect();
        let call = format!("{}({})", quoted(&function.name), arguments.join(", "));
        match function.kind {
            Kind::Aggregate if rng.chance(2) => format!("SELECT flag, {call} FROM hostile GROUP BY 1"),
            Kind::Aggregate => format!("SELECT {call} FROM hostile"),
            Kind::Window => format!("SELECT {call} OVER (PARTITION BY flag ORDER BY id) FROM hostile LIMIT 3"),
            Kind::Plain if !rows => format!("SELECT {call}"),
            Kind::Plain => match rng.below(4) {
                0 => format!("SELECT {call}, count(*) FROM hostile GROUP BY 1 LIMIT 3"),
                1 => format!("SELECT count(*) FROM hostile WHERE {call} IS NOT NULL"),
                2 => format!("SELECT id FROM hostile ORDER BY {call} LIMIT 3"),
                _ => format!("SELECT max(id) FROM hostile WHERE id < 100 AND {call} IS NULL"),
            },
        }
    }
}

fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Something long or deep, made of one small thing.
fn chain(rng: &mut Rng) -> String {
    let count = *rng.pick(&[50, 1000, 3000, 10_000]);
    let many = |text: &str| text.repeat(count);
    match rng.below(16) {
        0 => format!("SELECT count(*) FROM hostile WHERE id = 0{}", many(" OR id = 1")),
        1 => format!("SELECT count(*) FROM hostile WHERE id > 0{}", many(" AND id <> 1")),
        2 => format!("SELECT 1{}", many(" + 1")),
        3 => format!("SELECT 'a'{}", many(" || 'b'")),
        4 => format!("SELECT 1{}", many(" UNION ALL SELECT 1")),
        5 => format!("SELECT {}1{}", many("("), many(")")),
        6 => format!("SELECT {}1{}", many("abs("), many(")")),
        7 => format!("SELECT {}true", many("NOT ")),
        8 => format!("SELECT {}1{}", many("CASE WHEN true THEN "), many(" END")),
        9 => format!("SELECT {}1{}", many("(SELECT "), many(")")),
        10 => format!("SELECT '{}{}'::json", many("["), many("]")),
        11 => format!("SELECT {}1{}", many("ARRAY["), many("]")),
        12 => format!("SELECT 1 FROM {}(SELECT 1) t{}", many("(SELECT * FROM "), many(") t")),
        13 => format!("SELECT {}id FROM hostile LIMIT 1", many("- ")),
        14 => format!("SELECT count(*) FROM hostile a{}", " NATURAL JOIN hostile_children".repeat(count.min(300))),
        _ => format!("SELECT 1{}", many("::int8::int4")),
    }
}

/// Right, and more than a server has time or memory for.
fn dear(rng: &mut Rng) -> String {
    let tables = ["hostile", "hostile_documents", "generate_series(1, 100000) g(id)", "pg_class"];
    let (one, other) = (rng.pick(&tables), rng.pick(&tables));
    match rng.below(9) {
        0 => format!("SELECT count(*) FROM {one} a, {other} b, hostile c"),
        1 => format!("SELECT a FROM {one} a, {other} b ORDER BY a LIMIT 1"),
        2 => "SELECT repeat('x', 1000) FROM generate_series(1, 1000000) ORDER BY 1 LIMIT 1".to_owned(),
        3 => "SELECT length(string_agg(repeat('x', 100000), '')) FROM generate_series(1, 100000)".to_owned(),
        4 => "SELECT count(DISTINCT a.id * 10000 + b.id) FROM hostile a, hostile b".to_owned(),
        5 => "SELECT sum(id) OVER (ORDER BY id ROWS BETWEEN 5000 PRECEDING AND CURRENT ROW) FROM hostile LIMIT 1"
            .to_owned(),
        6 => "SELECT count(*) FROM hostile a WHERE EXISTS (SELECT 1 FROM hostile b WHERE b.ratio + a.ratio < 0)"
            .to_owned(),
        7 => "SELECT a.id FROM hostile a UNION SELECT a.id * b.id FROM hostile a, hostile b LIMIT 1".to_owned(),
        _ => "WITH RECURSIVE t(s) AS (SELECT 'x' UNION ALL SELECT s || s FROM t) SELECT length(s) FROM t".to_owned(),
    }
}

/// Long, though not deep.
fn huge(rng: &mut Rng) -> String {
    let count = *rng.pick(&[100, 2000, 20_000]);
    let list = |item: &dyn Fn(usize) -> String| (0..count).map(item).collect::<Vec<_>>().join(", ");
    match rng.below(6) {
        0 => format!("SELECT count(*) FROM hostile WHERE id IN ({})", list(&|at| at.to_string())),
        1 => format!("SELECT count(*) FROM (VALUES {}) v", list(&|at| format!("({at}, 'x')"))),
        2 => format!("SELECT {}", list(&|at| format!("{at} AS c{at}"))),
        3 => format!("SELECT length('{}')", "€".repeat(count * 100)),
        4 => format!("CREATE TEMPORARY TABLE wide ({})", list(&|at| format!("c{at} int"))),
        _ => format!("SELECT concat({})", list(&|_| "body".to_owned())) + " FROM hostile LIMIT 1",
    }
}

/// Writes, most of which must be refused, and locks.
fn change(rng: &mut Rng) -> String {
    let id = rng.below(12_000);
    match rng.below(20) {
        12.. => bulk(rng),
        0 => format!("UPDATE hostile SET amount = 2e9 WHERE id = {id}"),
        1 => format!("UPDATE hostile SET body = NULL WHERE id > {id}"),
        2 => format!(
            "INSERT INTO hostile VALUES ({id}, 1, 1, 1, 'x') ON CONFLICT (id) DO UPDATE SET big = hostile.big + 1"
        ),
        3 => format!("UPDATE hostile SET name = 'n{}' WHERE id = {id}", rng.below(12_000)),
        4 => format!("DELETE FROM hostile_children WHERE id = {id} RETURNING *"),
        5 => format!("INSERT INTO hostile_children VALUES ({id}, {}, 'y')", rng.below(12_000)),
        6 => "UPDATE hostile SET big = big + 1".to_owned(),
        7 => format!("BEGIN; SELECT * FROM hostile WHERE id = {id} FOR UPDATE; SELECT 1 / 0; COMMIT"),
        8 => format!("BEGIN; SAVEPOINT a; UPDATE hostile SET big = 1 WHERE id = {id}; ROLLBACK TO a; COMMIT"),
        9 => format!("CREATE INDEX hostile_{} ON hostile (big)", rng.below(3)),
        10 => format!("DROP INDEX IF EXISTS hostile_{}", rng.below(3)),
        _ => format!("CREATE TABLE hostile_t{0} AS SELECT * FROM hostile; DROP TABLE hostile_t{0}", rng.below(3)),
    }
}

/// Bulk work and schema changes on two tables. Sessions get in each other's way, and timeouts end much of it in the middle.
fn bulk(rng: &mut Rng) -> String {
    let (table, first) = (format!("hostile_bulk{}", rng.below(2)), rng.below(100) * 20_000);
    let rows = format!("SELECT g AS id, g % 977 + 1 AS part FROM generate_series({first}, {first} + 19999) g");
    let statement = match rng.below(12) {
        0 | 1 => format!("INSERT INTO {table} {rows}"),
        2 => format!("BEGIN; TRUNCATE {table}; INSERT INTO {table} {rows}; COMMIT"),
        3 => format!("\n\\copy {table} (id) FROM PROGRAM 'seq {first} {}'\n", first + 19_999),
        4 => format!("UPDATE {table} SET part = part + 1"),
        5 => format!("DELETE FROM {table} WHERE id % 3 > 0"),
        6 => format!("CREATE INDEX {table}_part ON {table} (part)"),
        7 => format!("ALTER TABLE {table} ADD PRIMARY KEY (id)"),
        8 => format!("ALTER TABLE {table} ADD CHECK (part > 0)"),
        9 => format!("ALTER TABLE {table} ADD UNIQUE (part, id)"),
        10 => format!("ALTER TABLE {table} ALTER part TYPE int8"),
        _ => format!("DROP TABLE {table}"),
    };
    format!("CREATE TABLE IF NOT EXISTS {table} AS {rows}; {statement}")
}

const NOISE: &[&str] = &["(", ")", "SELECT", "::", "$1", "''", ".", "\"é\"", "/*", "--", "::int4[]"];

/// The same text with some words dropped, doubled, exchanged or cut.
fn broken(text: &str, rng: &mut Rng) -> String {
    let mut words: Vec<&str> = text.split(' ').collect();
    for _ in 0..=rng.below(3) {
        let (at, other) = (rng.below(words.len()), rng.below(words.len()));
        match rng.below(4) {
            0 if words.len() > 1 => drop(words.remove(at)),
            1 => words.insert(at, words[other]),
            2 => words.swap(at, other),
            _ => words.insert(at, *rng.pick::<&str>(NOISE)),
        }
    }
    closed(words.join(" "))
}

/// Ends open quotes: to psql they would reach over the statements behind. A backslash outside of them would be a command.
fn closed(text: String) -> String {
    let mut open = None;
    for character in text.chars().filter(|character| matches!(character, '\'' | '"')) {
        open = match open {
            None => Some(character),
            Some(quote) if quote == character => None,
            other => other,
        };
    }
    text.replace('\\', "").replace("/*", "/ *") + &open.map(String::from).unwrap_or_default()
}
