//! The optimizer changes no answer. Random nests of subqueries run as the binder has written them down, and as they are optimized under
//! random statistics: columns are renamed, repeated, computed, padded by outer joins and read from any level further in.

use crate::{
    planning::{Dice, TABLES, world},
    world::{Limits, sorted},
};

/// Makes queries that all have the integer columns `p`, `q` and `r`.
struct Queries {
    dice: Dice,
    aliases: usize,
    /// The common table expressions that are in sight.
    ctes: Vec<String>,
}

impl Queries {
    fn alias(&mut self) -> String {
        self.aliases += 1;
        format!("s{}", self.aliases)
    }

    fn column(&mut self, sources: &[String]) -> String {
        format!("{}.{}", sources[self.dice.below(sources.len())], self.dice.pick(&["p", "p", "q", "r"]))
    }

    /// `outer`: the sources of the queries around it.
    fn value(&mut self, own: &[String], outer: &[String]) -> String {
        match self.dice.below(14) {
            0 => "3".to_owned(),
            1 => format!("coalesce({}, 5)", self.column(own)),
            2 => format!("{} + {}", self.column(own), self.column(own)),
            3 if !outer.is_empty() => self.column(outer),
            _ => self.column(own),
        }
    }

    fn comparison(&mut self, own: &[String], outer: &[String]) -> String {
        let (column, number) = (self.column(own), self.dice.below(20));
        match self.dice.below(8) {
            0 => format!("{column} is null"),
            1 => format!("({column} < {number} or {} = 3)", self.column(own)),
            2..6 if !outer.is_empty() => format!("{column} = {}", self.column(outer)),
            _ => format!("{column} {} {number}", self.dice.pick(&["<", "<>", "<>", ">"])),
        }
    }

    fn condition(&mut self, depth: usize, own: &[String], outer: &[String]) -> String {
        if depth == 0 || self.dice.below(2) == 0 {
            return self.comparison(own, outer);
        }
        let (column, alias) = (self.column(own), self.alias());
        let rows = format!("({}) {alias}", self.query(depth - 1, &[own, outer].concat()));
        let link = format!("{alias}.p = {column}");
        match self.dice.below(7) {
            0 => format!("exists (select from {rows} where {link})"),
            1 => format!("not exists (select from {rows} where {link})"),
            2 => format!("({column} = 2 or exists (select from {rows} where {link}))"),
            3 => format!("{column} in (select {alias}.q from {rows})"),
            4 => format!("{column} = (select min({alias}.p) from {rows})"),
            5 => format!("{column} >= all (select {alias}.r from {rows})"),
            _ => format!("(select count(*) from {rows} where {link}) < 2"),
        }
    }

    /// Returns the FROM clause and the names of its sources.
    fn from(&mut self, depth: usize, outer: &[String]) -> (String, Vec<String>) {
        let mut own = vec![self.alias()];
        let mut from = format!("({}) {}", self.query(depth - 1, outer), own[0]);
        for _ in 0..self.dice.below(3) {
            let kinds =
                ["join", "join", "join", "left join", "right join", "full join", "join lateral", "left join lateral"];
            let (kind, alias) = (self.dice.pick(&kinds), self.alias());
            let in_sight = if kind.ends_with("lateral") { [&own, outer].concat() } else { outer.to_vec() };
            let (rows, key) = (self.query(depth - 1, &in_sight), self.column(&own));
            own.push(alias.clone());
            let rest = if self.dice.below(4) == 0 { self.comparison(&own, outer) } else { "true".to_owned() };
            from += &format!(" {kind} ({rows}) {alias} on {alias}.p = {key} and {rest}");
        }
        (from, own)
    }

    fn table(&mut self) -> String {
        if !self.ctes.is_empty() && self.dice.below(3) == 0 {
            return format!("select * from {}", self.ctes[self.dice.below(self.ctes.len())]);
        }
        let (table, others) = (self.dice.pick(&TABLES[..2]).0, ["k", "id", "k", "id % 4", "j::int"]);
        format!("select id as p, {} as q, {} as r from {table}", self.dice.pick(&others), self.dice.pick(&others))
    }

    fn query(&mut self, depth: usize, outer: &[String]) -> String {
        match self.dice.below(12) {
            _ if depth == 0 => self.table(),
            0 | 1 => self.table(),
            2 => {
                let [left, right] = [(); 2].map(|()| self.query(depth - 1, outer));
                format!("({left}) {} ({right})", self.dice.pick(&["union all", "union all", "union", "except"]))
            }
            3 => {
                let (name, definition) = (self.alias(), self.query(depth - 1, outer));
                self.ctes.push(name.clone());
                let reader = self.select(depth, outer);
                self.ctes.pop();
                format!("with {name} as ({definition}) {reader}")
            }
            _ => self.select(depth, outer),
        }
    }

    fn select(&mut self, depth: usize, outer: &[String]) -> String {
        let (from, own) = self.from(depth, outer);
        let rows = format!("from {from} where {}", self.condition(depth - 1, &own, outer));
        let [p, q, r] = [(); 3].map(|()| self.value(&own, outer));
        let (key, other) = (self.column(&own), self.column(&own));
        match self.dice.below(12) {
            0 => format!("select {key} as p, count(*)::int as q, max({other}) as r {rows} group by 1"),
            1 => format!("select distinct {p} as p, {q} as q, {r} as r {rows}"),
            2 => format!("select distinct on (1) {p} as p, {q} as q, {r} as r {rows} order by 1, 2, 3"),
            3 => format!("select {p} as p, {q} as q, {r} as r {rows} order by 1, 2, 3 limit 9"),
            _ => format!("select {p} as p, {q} as q, {r} as r {rows}"),
        }
    }
}

#[test]
fn answers_are_those_of_the_plan_as_it_is_written() {
    let (mut world, mut queries) = (world(), Queries { dice: Dice::new(2), aliases: 0, ctes: Vec::new() });
    let (limits, mut with_rows, mut plans) = (Limits::new(0, 1 << 30), 0, Vec::new());
    for _ in 0..600 {
        let (depth, shown) = (1 + queries.dice.below(3), queries.dice.pick(&["*", "*", "r", "q, p", "count(*)"]));
        let text = format!("select {shown} from ({}) whole", queries.query(depth, &[]));
        let expected = sorted(world.rows_as_written(&text, &limits).expect(&text));
        with_rows += usize::from(expected.len() > 1);
        for is_analysed in [false, true] {
            world.catalog.statistics.clear();
            if is_analysed {
                queries.dice.analyse(&mut world);
            }
            let (plan, found) = (world.plan(&text), world.rows(&text, &limits).expect(&text));
            assert!(sorted(found) == expected, "{text}\n{plan}");
            plans.push(plan);
        }
    }
    assert!(with_rows > 250, "only {with_rows} answers had several rows");
    for node in
        ["Lookup Join", "(semi)", "(anti)", "(full)", "Apply (lateral)", "Apply (scalar)", "CTE Scan", "Union All"]
    {
        let count = plans.iter().filter(|plan| plan.contains(node)).count();
        assert!(count >= 10, "only {count} plans have {node}");
    }
}
