//! Whatever memory an operator has, its answer is the same.

use std::{collections::BTreeSet, sync::Arc};

use sql::scratch::InMemory;

use crate::world::{Limits, World, sorted};

/// Tables with many equal keys, one that is more frequent than all others together, and NULLs.
const TABLES: &[&str] = &[
    "create table l (id int primary key, k int, t text)",
    "create table r (id int primary key, k int, t text)",
    "insert into l select i, case when i % 3 = 0 then 7 when i % 11 = 0 then null else i % 400 end, repeat('l', i % 50)
     from generate_series(1, 500) i",
    "insert into r select i, case when i % 50 = 0 then 7 when i % 13 = 0 then null else i % 300 end, repeat('r', i % 70)
     from generate_series(1, 400) i",
];

const QUERIES: &[&str] = &[
    "select * from l join r on l.k = r.k",
    "select * from l left join r on l.k = r.k and l.id % 5 < r.id % 7",
    "select * from l right join r on l.k = r.k and l.id % 5 < r.id % 7",
    "select * from l full join r on l.k = r.k and l.id % 5 < r.id % 7",
    "select * from l full join r on l.id = r.id + 300",
    "select * from l where exists (select 1 from r where r.k = l.k and r.id > l.id)",
    "select * from l where not exists (select 1 from r where r.k = l.k and r.id > l.id)",
    "select * from l where k not in (select k from r where k is not null)",
    "select l.id, r.id from l join r on l.id < r.id and r.id < 60",
    "select l.id, r.id from l full join r on l.id * 10 < r.id",
    "select l.id from l where exists (select 1 from r where r.id * 2 < l.id and r.id > 100)",
    "select k, count(*), count(distinct id % 10), sum(distinct id % 20), min(t), string_agg(id::text, ',' order by id desc)
     from l group by k",
    "select count(distinct k), count(distinct t), array_agg(id order by t, id) from l",
    "select k, array_agg(distinct id % 7 order by id % 7) from l group by k",
    "select k, id % 2, count(*) filter (where id > 100), avg(id) from l group by 1, 2",
    "select distinct k, t from l",
    "select distinct on (k) k from l",
    "select k, t from l union select k, t from r",
    "select k from l union all select k from r",
    "select k from l intersect select k from r",
    "select k from l intersect all select k from r",
    "select k from l except select k from r",
    "select k from l except all select k from r",
    "select id, k, rank() over w, dense_rank() over w, row_number() over (order by id), count(*) over (partition by k % 5),
     lag(id, 3) over w, sum(id) over (partition by k order by id rows between 3 preceding and 2 following),
     first_value(id) over w, ntile(7) over (order by id), cume_dist() over w, percent_rank() over w
     from l window w as (partition by k order by id)",
    "select id, sum(id) over (order by k, id), nth_value(id, 300) over (order by id), last_value(t) over (order by id)
     from l",
    "select id, count(*) over (order by k groups between 2 preceding and 1 following),
     sum(id) over (order by id rows between 400 preceding and 300 preceding) from l",
    "with x as (select * from l where id > 10) select a.id, b.id from x a join x b on a.id = b.id + 5",
    "with recursive n (i) as (select 1 union all select i + 1 from n where i < 300) select * from n",
    "select (select count(*) from r where r.k = l.k) from l",
];

/// The order counts.
const SORTED: &[&str] = &[
    "select id, k, t from l order by k desc, t, id",
    "select id from l order by k, id limit 200 offset 50",
    "select k from l order by k nulls first",
    "select distinct on (i / 2) i from generate_series(1, 9000) i order by i / 2 desc, i",
    "select distinct on (i % 50, i % 49) i % 50 from generate_series(1, 9000) i order by 1",
    "select l.id, r.id from l join r using (k) order by l.id desc, r.id limit 500",
];

#[test]
fn answers_do_not_depend_on_work_mem() {
    let mut world = World::new();
    for text in TABLES {
        world.run(text, &BTreeSet::new(), &mut String::new()).expect(text);
    }
    let cases = QUERIES.iter().map(|text| (text, false)).chain(SORTED.iter().map(|text| (text, true)));
    for (text, in_order) in cases {
        let order = |rows| if in_order { rows } else { sorted(rows) };
        let expected = order(world.rows(text, &Limits::new(0, 1 << 30)).expect(text));
        assert!(!expected.is_empty(), "{text}");
        for work_mem in [2_000, 30_000] {
            let scratch = InMemory::default();
            let mut limits = Limits::new(0, work_mem);
            limits.workspace.scratch = Arc::new(scratch.clone());
            let found = order(world.rows(text, &limits).expect(text));
            assert!(found == expected, "{text} with a work_mem of {work_mem}: {} rows", found.len());
            assert_eq!(scratch.bytes(), 0, "{text}");
        }
    }
}

#[test]
fn temporary_files_have_a_limit() {
    let mut world = World::new();
    let mut limits = Limits::new(0, 10_000);
    let text = "select i from generate_series(1, 20000) i order by -i";
    limits.workspace.disk = limits.workspace.disk.with_limit(Some(50 << 10));
    let error = world.rows(text, &limits).expect_err("too much");
    assert_eq!(error.to_string(), "53400: temporary file size exceeds temp_file_limit (50kB)");
    // What was used is free again.
    limits.workspace.disk = limits.workspace.disk.with_limit(Some(1 << 20));
    for _ in 0..20 {
        assert_eq!(world.rows(text, &limits).expect(text).len(), 20_000);
    }
}
