//! Whatever the statistics say, and however wrong they are, the answer is the same. Random joins are planned without statistics and
//! with random ones, which lead to other orders, indexes, lookups, held sides and filters of keys.

use std::{collections::BTreeSet, sync::Arc};

use base::Rng;
use sql::catalog::{CatalogView, TableStatistics, statistics::ColumnStatistics};

use crate::world::{Limits, World, sorted};

pub const TABLES: [(&str, u32); 4] = [("a", 7), ("b", 24), ("c", 45), ("d", 70)];
const NUMBERS: [&str; 4] = ["id", "k", "j", "n"];

pub fn world() -> World {
    let mut world = World::new();
    for (name, rows) in TABLES {
        let text = format!(
            "create table {name} (id int primary key, k int, j bigint, n numeric, t text);
             create index {name}_k on {name} (k, j); create index {name}_t on {name} (t);
             insert into {name} select i, nullif(i * 7 % 31, 3), nullif(i % 5 * i % 23, 4), i % 19, 't' || nullif(i % 17, 2)
             from generate_series(1, {rows}) i"
        );
        world.run(&text, &BTreeSet::new(), &mut String::new()).expect(name);
    }
    world
}

pub struct Dice(Rng);

impl Dice {
    pub fn new(seed: u64) -> Dice {
        Dice(Rng::new(seed))
    }

    pub fn below(&mut self, count: usize) -> usize {
        self.0.below(count as u64) as usize
    }

    pub fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }

    fn equality(&mut self, left: &str, right: &str) -> String {
        match self.below(6) {
            0 => format!("{left}.t = {right}.t"),
            _ => format!("{left}.{} = {right}.{}", self.pick(&NUMBERS), self.pick(&NUMBERS)),
        }
    }

    fn restriction(&mut self, table: &str) -> String {
        format!("{table}.{} {} {}", self.pick(&NUMBERS), self.pick(&["=", "<", ">", ">", "<>", "<>"]), self.below(20))
    }

    fn link(&mut self, left: &str, right: &str) -> String {
        let key = self.equality(left, right);
        match self.below(8) {
            0 => format!("{key} and {}", self.equality(left, right)),
            1 => format!("{key} and {left}.id <> {right}.id"),
            2 => format!("{key} and {}", self.restriction(right)),
            3 => {
                let [a, b, c, d] = [left, right, left, right].map(|table| self.restriction(table));
                format!("({key} and {a} and {b} or {c} and {key} and {d})")
            }
            _ => key,
        }
    }

    fn query(&mut self) -> String {
        let count = 1 + self.below(5);
        let mut from = format!("{} t0", self.pick(&TABLES).0);
        for next in 1..count {
            let (kind, earlier) = (self.pick(&["", "", "", "", "", "left", "right"]), self.below(next));
            let link = self.link(&format!("t{earlier}"), &format!("t{next}"));
            from += &format!(" {kind} join {} t{next} on {link}", self.pick(&TABLES).0);
        }
        let mut conditions = vec!["true".to_owned()];
        for _ in 0..self.below(3) {
            let (outer, inner) = (format!("t{}", self.below(count)), self.pick(&TABLES).0);
            conditions.push(match self.pick(&["", "exists", "not exists"]) {
                "" => self.restriction(&outer),
                test => format!("{test} (select from {inner} s where {})", self.link(&outer, "s")),
            });
        }
        let columns: Vec<String> = (0..count).map(|table| format!("t{table}.id")).collect();
        format!("select {} from {from} where {}", columns.join(", "), conditions.join(" and "))
    }

    /// Gives each table statistics that have nothing to do with its rows.
    pub fn analyse(&mut self, world: &mut World) {
        for relation in world.catalog.relations() {
            world.catalog.statistics.insert(relation.id, Arc::new(self.statistics(relation.columns())));
        }
    }

    fn statistics(&mut self, columns: &[sql::catalog::Column]) -> TableStatistics {
        let rows = self.pick(&[1.0, 30.0, 5e3, 1e5, 1e7]);
        let columns = columns.iter().map(|column| {
            let (distinct, common, histogram) = (self.pick(&[1.0, 100.0, rows, rows]), Vec::new(), Vec::new());
            let found = ColumnStatistics {
                ty: column.ty,
                null_share: 0.1,
                width: 4,
                distinct,
                common,
                histogram,
                correlation: None,
            };
            (column.id, found)
        });
        TableStatistics { rows, columns: columns.collect(), groups: Vec::new() }
    }
}

#[test]
fn answers_do_not_depend_on_statistics() {
    let (mut world, mut dice) = (world(), Dice::new(1));
    let (mut with_rows, mut other_plans) = (0, 0);
    for _ in 0..300 {
        let text = dice.query();
        world.catalog.statistics.clear();
        let (plain, expected) = (world.plan(&text), sorted(world.rows(&text, &Limits::new(0, 1 << 30)).expect(&text)));
        with_rows += usize::from(!expected.is_empty());
        for work_mem in [1 << 30, 1 << 30, 1_500] {
            dice.analyse(&mut world);
            let (plan, found) = (world.plan(&text), world.rows(&text, &Limits::new(0, work_mem)).expect(&text));
            assert!(
                sorted(found) == expected,
                "{text}\nwith a work_mem of {work_mem}, by\n{plan}\nand not by\n{plain}"
            );
            other_plans += usize::from(plan != plain);
        }
    }
    assert!(with_rows > 150 && other_plans > 450, "{with_rows} answers had rows, and {other_plans} plans were others");
}
