//! Whatever method the planner takes, the answer is the same. Random statements run once with next to all methods off, and once with
//! settings that let a rule fire: on rows with NULLs and duplicates, in several ranges, often with uncommitted changes among them.

use std::collections::BTreeSet;

use base::Rng;

use crate::world::World;

const TABLES: [(&str, u32); 3] = [("a", 60), ("b", 250), ("c", 900)];

/// Leaves whole tables, hash joins and subqueries that run for each row.
const PLAIN: &str =
    "set local enable_indexscan = off; set local enable_bitmapscan = off; set local enable_mergejoin = off;
    set local enable_hashjoin = off; set local enable_nestloop = off";

struct Dice(Rng);

impl Dice {
    fn below(&mut self, count: usize) -> usize {
        self.0.below(count as u64) as usize
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }

    fn table(&mut self) -> &'static str {
        self.pick(&TABLES).0
    }

    /// Returns a change of a table that moves some rows in all its indexes.
    fn change(&mut self, table: &str) -> String {
        let rows = format!("id % 9 = {}", self.below(9));
        match self.below(3) {
            0 => format!("delete from {table} where {rows}"),
            1 => format!("update {table} set k = j, j = k, d = d + 1, n = n + 1, t = t || '0' where {rows}"),
            _ => format!(
                "insert into {table} select -id, j, k, d, n, t, pad from {table} where {rows} on conflict do nothing"
            ),
        }
    }

    fn condition(&mut self) -> String {
        let value = self.below(12);
        match self.below(12) {
            0 => format!("id = {value}"),
            1 => format!("id in ({value}, null, 55, {value})"),
            2 => format!("id between {value} and 9"),
            3 => format!("k = {value} and j > 4"),
            4 => format!("k = any (array[{value}, 3, null])"),
            5 => format!("t like 't{value}%'"),
            6 => format!("n = {value}.0"),
            7 => format!("d > {}", 30 + value),
            8 => format!("k = {value} and id % 2 = 0"),
            9 => "j = null::int".to_owned(),
            _ => format!("j = {value}"),
        }
    }

    /// Returns a statement about the rows of a table for which a condition holds.
    fn statement(&mut self, table: &str, condition: &str) -> String {
        match self.below(8) {
            0 => format!("update {table} set k = k + 1, j = j + 1 where {condition} returning id, k"),
            1 => format!("update {table} set id = id + 5000 where {condition} returning id"),
            2 => format!("delete from {table} where {condition} returning id"),
            3 => format!("select id, n from {table} where {condition} for update"),
            4 => format!("with changed as ({}) select id, d from {table} where {condition}", self.change(table)),
            _ => format!("select id, k, d, t from {table} where {condition}"),
        }
    }

    /// Returns the condition of a join of `x` and `y`.
    fn link(&mut self) -> String {
        let keys = [
            "x.id = y.id",
            "x.id = y.k",
            "x.k = y.id",
            "x.j = y.id",
            "x.d = y.d",
            "x.id = y.d",
            "x.id = y.n",
            "x.t = y.t and x.id < 20",
            "x.j = y.j and x.k = y.k",
            "x.n = y.n and y.id < 30",
        ];
        let rest = ["", "", "", " and x.id <> y.id", " and y.k > 3", " and x.k < y.j"];
        format!("{}{}", self.pick(&keys), self.pick(&rest))
    }
}

struct Trial {
    world: World,
    dice: Dice,
    /// The command that shows a plan.
    explain: &'static str,
}

impl Trial {
    fn new(seed: u64) -> Trial {
        let mut trial = Trial { world: World::new(), dice: Dice(Rng::new(seed)), explain: "explain" };
        for (name, rows) in TABLES {
            trial.run(&format!(
                "create table {name} (id int primary key, k int, j bigint, d smallint, n numeric, t varchar(9), pad text);
                 create index on {name} (k, j); create index on {name} (j); create index on {name} (d desc);
                 create index on {name} (n nulls first); create index on {name} (t);
                 insert into {name} select i, nullif(i * 7 % 11, 3), nullif(i * 5 % 13, 4), nullif(i * 11 % 47, 5),
                     round(nullif(i % 19, 6), i % 3), 't' || nullif(i % 17, 2), case when i % 11 = 8 then repeat('x', 1000) end
                 from generate_series(1, {rows}) i"
            ));
            trial.run(&format!("alter table {name} split at values (25), (200)"));
        }
        trial.run("analyze");
        trial
    }

    fn run(&mut self, text: &str) -> String {
        let output = self.world.run("a", text.to_owned(), &BTreeSet::new());
        assert!(!output.contains("ERROR") && !output.contains("waits"), "{text}\n{output}");
        output
    }

    /// Compares the answers to random statements, and returns their plans. A statement that ends with ORDER BY must leave no ties
    /// between different rows. `/* + 0 */` is in effect for the plain plan only, where it keeps a sort.
    fn compare(&mut self, count: usize, settings: &[&str], make: fn(&mut Dice) -> String) -> Vec<String> {
        let mut plans = Vec::new();
        for _ in 0..count {
            let (text, settings) = (make(&mut self.dice), self.dice.pick(settings));
            let changed =
                TABLES.iter().filter_map(|(name, _)| (self.dice.below(3) == 0).then(|| self.dice.change(name)));
            let changes = changed.collect::<Vec<String>>().join("; ");
            self.run(&format!("begin; {changes}; savepoint start; {PLAIN}"));
            let expected = self.run(&text.replace("/* + 0 */", "+ 0"));
            self.run(&format!("rollback to start; set local work_mem = '64kB'; {settings}"));
            let (plan, found) = (self.run(&format!("{} {text}", self.explain)), self.run(&text));
            self.run("rollback");
            let [expected, found] = [&expected, &found].map(|answer| {
                let mut lines: Vec<&str> = answer.lines().collect();
                if !text.contains("order by") {
                    lines.sort_unstable();
                }
                lines
            });
            assert!(found == expected, "{changes}\n{settings}\n{text}\n{plan}");
            plans.push(plan);
        }
        plans
    }
}

/// Fails unless the rule under test has made enough of the plans.
#[track_caller]
fn assert_some(plans: &[String], least: usize, test: impl Fn(&str) -> bool) {
    let count = plans.iter().filter(|plan| test(plan)).count();
    assert!(count >= least, "only {count} of {} plans", plans.len());
}

#[test]
fn unions_of_indexes_give_each_row_once() {
    let settings = ["", "", "set local enable_seqscan = off", "set local enable_indexscan = off"];
    let plans = Trial::new(1).compare(80, &settings, |dice| {
        let alternatives: Vec<String> = (0..2 + dice.below(3)).map(|_| dice.condition()).collect();
        let (table, rest) = (dice.table(), dice.pick(&["", "", " and d <> 7", " and k = 5"]));
        dice.statement(table, &format!("({}){rest}", alternatives.join(" or ")))
    });
    assert_some(&plans, 40, |plan| plan.contains("BitmapOr"));
}

#[test]
fn intersections_of_indexes_lose_no_row() {
    let plans = Trial::new(2).compare(30, &[""], |dice| {
        let first = dice.pick(&["k >= 9", "j > 10", "n between 16 and 20", "t >= 't7'"]);
        let condition = format!("{first} and {}", dice.pick(&["d > 39", "d < 8", "d >= 20 and d < 27 and id % 3 > 0"]));
        dice.statement("c", &condition)
    });
    assert_some(&plans, 8, |plan| plan.contains("BitmapAnd"));
}

#[test]
fn merge_joins_answer_as_hash_joins_do() {
    let settings =
        ["set local enable_nestloop = off", "set local enable_nestloop = off; set local enable_hashjoin = off"];
    let plans = Trial::new(3).compare(90, &settings, |dice| {
        let (x, y, link, kind) = (dice.table(), dice.table(), dice.link(), dice.pick(&["", "", "left", "right"]));
        let (joined, test) = (format!("{x} x {kind} join {y} y on {link}"), dice.pick(&["exists", "not exists"]));
        let sums = "count(*), sum(x.id * 7 + y.id), count(x.id), count(y.id)";
        match dice.below(8) {
            0 | 1 => format!("select x.id from {x} x where {test} (select from {y} y where {link})"),
            2 => format!("with changed as ({}) select {sums} from {joined}", dice.change(y)),
            3 => format!("delete from {x} x using {y} y where {link} returning x.id"),
            4 => format!("insert into {y} (id) select 2000 + x.id from {x} x where {test} (select from {y} y where {link}) returning id"),
            // The rows of a key are more than fits into memory.
            5 => format!("select {sums}, sum(length(y.pad)) from a x {kind} join c y on x.k = y.k and x.id < 9"),
            _ => format!("select {sums} from {joined}"),
        }
    });
    assert_some(&plans, 50, |plan| plan.contains("Merge Join"));
    assert_some(&plans, 15, |plan| plan.contains("Merge Join") && !plan.contains("Sort"));
}

#[test]
fn searches_for_each_row_answer_as_all_pairs_do() {
    let plans = Trial::new(8).compare(80, &["", "set local enable_seqscan = off"], |dice| {
        let link = dice.pick(&[
            "y.id = any (array[x.k, x.d, null])",
            "y.id in (x.k, x.j, x.k)",
            "y.k in (x.k, x.d)",
            "(y.id = x.j or y.d = x.k)",
            "y.id between x.k and x.j",
            "y.d > x.d and y.d <= x.d + 1",
            "y.n >= x.n and y.n < x.n + 0.5",
            "y.k = 5 and y.j between x.k and x.j",
        ]);
        let link = format!("{link}{}", dice.pick(&["", "", " and x.id <> y.id", " and y.id % 2 = 0", " and x.d > 9"]));
        let (y, test) = (dice.pick(&["b", "c", "c"]), dice.pick(&["exists", "not exists"]));
        let (x, sums) = ("(select * from a where id < 16) x", "count(*), sum(x.id * 7 + y.id), count(y.t)");
        match dice.below(8) {
            0 | 1 => format!("select x.id from {x} where {test} (select from {y} y where {link})"),
            2 => format!("with changed as ({}) select {sums} from {x} join {y} y on {link}", dice.change(y)),
            3 => format!("delete from a x using {y} y where {link} and x.id < 16 returning x.id"),
            4 => format!(
                "select (select sum(y.id) from {x} join {y} y on {link} and y.j + x.k <> o.id) from a o where id < 3"
            ),
            5 => format!("select x.id, y.id, y.t from {y} y join {x} on {link}"),
            _ => format!("select {sums} from {x} left join {y} y on {link}"),
        }
    });
    assert_some(&plans, 50, |plan| !plan.contains("Join Filter"));
}

#[test]
fn rows_are_in_order_where_the_sort_is_left_out() {
    let settings =
        ["", "set local enable_nestloop = off", "set local enable_hashjoin = off; set local enable_mergejoin = off"];
    let plans = Trial::new(4).compare(100, &settings, |dice| {
        let (x, y, kind) = (dice.table(), dice.table(), dice.pick(&["", "", "left"]));
        let direction = dice.pick(&["", "", "", "desc", "nulls first"]);
        let with = if dice.below(3) == 0 { format!("with changed as ({})", dice.change(x)) } else { String::new() };
        let (key, other, side) = (dice.pick(&["id", "id", "k", "d"]), dice.pick(&["id", "d"]), dice.pick(&["x", "x", "y"]));
        let sorted = format!("{side}.{}", if side == "x" { key } else { other });
        match dice.below(3) {
            0 => format!(
                "{with} select {key}, count({}) from {x} where {key} > 1 group by 1 order by {key} /* + 0 */ {direction}",
                dice.pick(&["*", "distinct id"])
            ),
            _ => format!(
                "{with} select {sorted} from {x} x {kind} join {y} y on x.{key} = y.{other} order by {sorted} /* + 0 */ {direction}"
            ),
        }
    });
    for method in ["Group Aggregate", "Merge Join", "Lookup Join"] {
        assert_some(&plans, 3, |plan| plan.contains(method) && !plan.contains("Sort"));
    }
}

#[test]
fn the_first_rows_of_a_join_are_the_same() {
    let plans = Trial::new(5).compare(60, &[""], |dice| {
        let (x, y, kind) = (dice.pick(&["b", "c", "c"]), dice.table(), dice.pick(&["", "", "left"]));
        let (key, rest) = (dice.pick(&["k", "d", "id"]), dice.pick(&["", "", "and y.j <> 2", "and x.t <> y.t"]));
        let (sorted, direction) = (dice.pick(&["x.id", "x.j", "x.d", "y.id"]), dice.pick(&["", "desc"]));
        let columns = if sorted == "x.id" { "x.id, y.t" } else { sorted };
        let (limit, offset) = (1 + dice.below(20), dice.below(3));
        format!(
            "select {columns} from {x} x {kind} join {y} y on x.{key} = y.id {rest}
             order by {sorted} /* + 0 */ {direction} limit {limit} offset {offset}"
        )
    });
    assert_some(&plans, 20, |plan| plan.contains("Lookup Join") && !plan.contains("Sort"));
}

#[test]
fn grouped_subqueries_answer_as_those_that_run_for_each_row() {
    let plans = Trial::new(6).compare(50, &[""], |dice| {
        let values = [
            "count(*)",
            "count(y.k) + x.id",
            "coalesce(sum(y.j), -1)",
            "0.5 * avg(y.n)",
            "max(y.t)",
            "count(distinct y.d) * 100 + count(*) filter (where y.k > 5)",
            "bool_or(y.k = 2)",
        ];
        let (x, y, value, link) =
            (dice.pick(&["a", "a", "b"]), dice.pick(&["a", "b"]), dice.pick(&values), dice.link());
        let from = dice.pick(&["", "", " join a z on z.id = y.d", " left join a z on z.id = y.d"]);
        let subquery = format!("(select {value} from {y} y{from} where {link})");
        match dice.below(5) {
            0 => format!("select id from {x} x where {subquery} is null"),
            1 => format!("select id from {x} x where (select count(*) from {y} y where {link}) = 0"),
            2 => format!("with changed as ({}) select id, {subquery} from {x} x", dice.change(y)),
            _ => format!("select id, {subquery} from {x} x"),
        }
    });
    assert_some(&plans, 10, |plan| !plan.contains("Apply"));
}

#[test]
fn exists_as_a_join_answers_as_for_each_row() {
    let plans = Trial::new(7).compare(80, &[""], |dice| {
        let (x, y, link) = (dice.pick(&["a", "b", "b"]), dice.pick(&["a", "b"]), dice.link());
        let test = format!("{} exists (select 1 from {y} y where {link})", dice.pick(&["", "not"]));
        match dice.below(3) {
            0 => format!("select id, {test} from {x} x"),
            1 => format!("select id from {x} x where k = 1 or {test} or exists (select from a where a.d = x.j)"),
            _ => format!("select id, case when k > 4 then {test} end from {x} x"),
        }
    });
    assert_some(&plans, 10, |plan| plan.contains("Join (left)"));
}

#[test]
fn a_hashed_table_answers_as_its_index_does() {
    let mut trial = Trial { explain: "explain analyze", ..Trial::new(8) };
    let plans = trial.compare(24, &["set local work_mem = '4MB'"], |dice| {
        let (y, link, direction) = (dice.pick(&["a", "b"]), dice.link(), dice.pick(&["", "desc"]));
        let rows = match dice.below(3) {
            0 => format!("select y.j from {y} y where y.k = x.d order by y.j /* + 0 */ {direction} limit 2"),
            _ => format!("select y.n from {y} y where {link} order by y.id {direction} limit 2"),
        };
        format!("select x.id, found.* from c x, lateral ({rows}) found order by x.id, found::text")
    });
    assert_some(&plans, 8, |plan| plan.contains("Hashed") && plan.contains(" using "));
}

#[test]
fn a_page_from_presorted_rows_is_that_of_a_whole_sort() {
    let plans = Trial::new(9).compare(100, &[""], |dice| {
        let (first, second) = (dice.pick(&["j", "d", "k", "n"]), dice.pick(&["id", "t", "j", "id % 7"]));
        let [one, two] = [(); 2].map(|()| dice.pick(&["", "desc", "nulls first"]));
        let filter = dice.pick(&["true", "true", "d < 30", "(j, id) > (5, 400)"]);
        let page = format!("limit {} offset {}", dice.below(12), dice.below(12));
        format!("select id, t from c where {filter} order by {first} {one}, {second} {two}, id {page}")
    });
    assert_some(&plans, 10, |plan| plan.matches("Count:").count() == 2);
}

#[test]
fn the_first_rows_of_a_window_are_those_of_all() {
    let plans = Trial::new(10).compare(150, &[""], |dice| {
        // Where rows tie, only calls that treat them alike.
        let orders =
            [("id", "", true), ("id", "desc", true), ("j", ", id", true), ("d", "desc", false), ("k", "", false)];
        let ((key, rest, is_total), is_parted) = (dice.pick(&orders), dice.below(4) == 0);
        let (part, before) = if is_parted { ("partition by k", "k, ") } else { ("", "") };
        let alike = [
            ("rank()", ""),
            ("sum(id)", ""),
            ("cume_dist()", ""),
            ("count(*)", "groups between 1 preceding and 1 following"),
        ];
        let by_position = [
            ("row_number()", ""),
            ("lag(t)", ""),
            ("lag(t, -2)", ""),
            ("lead(t, 3)", ""),
            ("ntile(4)", ""),
            ("sum(j)", "rows between 1 preceding and 2 following"),
            ("last_value(t)", "rows 3 preceding exclude current row"),
        ];
        let calls = [(); 2].map(|()| {
            let (call, frame) = if is_total && dice.below(4) > 0 { dice.pick(&by_position) } else { dice.pick(&alike) };
            format!("{call} over ({part} order by {key} {rest} {frame})")
        });
        let (shown, page) = (if is_total { "id" } else { key }, (dice.below(12), dice.below(12)));
        let order = format!("order by {before} {key} /* + 0 */ {rest} limit {} offset {}", page.0, page.1);
        format!("select {shown}, {} from c {order}", calls.join(", "))
    });
    assert_some(&plans, 40, |plan| plan.matches("Count:").count() == 2);
    assert_some(&plans, 3, |plan| plan.contains("With Ties") && !plan.contains("Sort"));
}

#[test]
fn a_condition_on_the_row_number_loses_no_row() {
    let plans = Trial::new(11).compare(40, &[""], |dice| {
        let (operator, last) = (dice.pick(&["<", "<=", "=", ">"]), dice.pick(&["-1", "0", "1", "17", "9000", "2.5"]));
        let (part, order) = (dice.pick(&["", "", "", "partition by k"]), dice.pick(&["id desc", "d, id", "t, id"]));
        let numbered = format!("select id, row_number() over ({part} order by {order}) as at from b");
        format!("select * from ({numbered}) b where at /* + 0 */ {operator} {last} and id % 5 > 0")
    });
    assert_some(&plans, 10, |plan| plan.contains("Limit"));
}

#[test]
fn the_first_groups_are_complete() {
    let plans = Trial::new(12).compare(60, &[""], |dice| {
        let (keys, page) = (dice.pick(&["d", "k, j", "k, j", "id"]), dice.pick(&["1", "2", "1 offset 1", "40"]));
        let (direction, filter) = (dice.pick(&["", "", "desc"]), dice.pick(&["true", "true", "id % 3 > 0"]));
        let rest = format!("order by {keys} {direction} limit {page}");
        match dice.below(2) {
            0 => format!("select distinct {keys} from c where {filter} {rest}"),
            _ => format!("select {keys}, count(*), sum(id) from c where {filter} group by {keys} {rest}"),
        }
    });
    assert_some(&plans, 4, |plan| plan.contains("Distinct") && !plan.contains("Sort"));
    assert_some(&plans, 4, |plan| plan.contains("Group Aggregate") && plan.contains(" using "));
}

#[test]
fn an_offset_passes_over_the_same_rows_unread() {
    let plans = Trial::new(13).compare(60, &[""], |dice| {
        let (key, filter) = (dice.pick(&["j", "d", "id"]), dice.pick(&["true", "true", "j <> 2", "k < 8"]));
        let page =
            format!("limit {} offset {}", dice.pick(&["0", "1", "5", "all"]), dice.pick(&[1, 24, 199, 899, 2000]));
        let shown = if key == "id" { "id, t" } else { key };
        format!("select {shown} from c where {filter} order by {key} /* + 0 */ {page}")
    });
    assert_some(&plans, 10, |plan| !plan.contains("Sort"));
}
