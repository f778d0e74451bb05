use std::collections::{BTreeMap, BTreeSet};

use super::*;
use crate::bench::rows::generated;

fn number(text: &str) -> f64 {
    text.parse().unwrap()
}

fn has_in_order(text: &str, first: &str, second: &str) -> bool {
    text.split_once(first).is_some_and(|(_, rest)| rest.contains(second))
}

#[test]
fn tables_have_the_sizes_of_their_scale() {
    let generator = Generator::new(0.01);
    let sizes = TABLES.map(|(name, _)| generated(&TABLES, name, &generator).len());
    assert_eq!(sizes[..7], [5, 25, 100, 1500, 2000, 8000, 15_000]);
    assert!((59_000..61_000).contains(&sizes[7]), "{} lines", sizes[7]);
}

#[test]
fn two_generators_write_the_same_rows() {
    let generators = [Generator::new(0.001), Generator::new(0.001)];
    for (name, _) in TABLES {
        assert_eq!(generated(&TABLES, name, &generators[0]), generated(&TABLES, name, &generators[1]));
    }
}

#[test]
fn constants_are_those_of_the_specification() {
    let dates = dates();
    assert_eq!(dates[TODAY as usize], "1995-06-17");
    assert_eq!(dates[LAST_ORDER_DAY as usize + 151], "1998-12-31");
    assert_eq!(COLOURS.split_whitespace().collect::<BTreeSet<_>>().len(), 92);
    assert_eq!([0, 1, 2, 3].map(|nth| Generator::new(1.0).supplier_of(1, nth)), [2, 2502, 5002, 7502]);
    assert_eq!([Cents(retail_cents(1)), Cents(-5)].map(|cents| cents.to_string()), ["901.00", "-0.05"]);
}

#[test]
fn a_part_has_four_different_suppliers_at_every_scale() {
    let mut generator = Generator::new(0.0);
    for suppliers in 4..300 {
        generator.suppliers = suppliers;
        for part in 1..=generator.part_count() {
            let found: BTreeSet<i64> = (0..4).map(|nth| generator.supplier_of(part, nth)).collect();
            assert!(found.len() == 4 && found.iter().all(|key| (1..=suppliers).contains(key)), "{suppliers}, {part}");
        }
    }
}

#[test]
fn orders_agree_with_their_lines() {
    let generator = Generator::new(0.002);
    let [offers, orders, lines] = ["partsupp", "orders", "lineitem"].map(|name| generated(&TABLES, name, &generator));
    let offers: BTreeSet<&[String]> = offers.iter().map(|offer| &offer[..2]).collect();
    let mut by_order: BTreeMap<&str, Vec<&Vec<String>>> = BTreeMap::new();
    for line in &lines {
        assert!(offers.contains(&line[1..3]), "{line:?}");
        assert_eq!(line[8] == "N", line[12].as_str() > "1995-06-17", "{line:?}");
        by_order.entry(&line[0]).or_default().push(line);
    }
    assert_eq!(by_order.len(), orders.len());
    for order in &orders {
        let (key, customer, lines) = (number(&order[0]) as i64, number(&order[1]) as i64, &by_order[&*order[0]]);
        assert!((key - 1) % 32 < 8 && customer % 3 != 0 && customer <= 300, "{order:?}");
        assert!(lines.iter().all(|line| order[4] < line[10] && line[10] < line[12]), "{order:?}");
        assert_eq!(order[2] == "F", lines.iter().all(|line| line[9] == "F"), "{order:?}");
        let charged = |line: &&Vec<String>| number(&line[5]) * (1.0 - number(&line[6])) * (1.0 + number(&line[7]));
        assert!((lines.iter().map(charged).sum::<f64>() - number(&order[3])).abs() < 0.07, "{order:?}");
    }
}

#[test]
fn comments_have_what_the_queries_look_for() {
    let suppliers = generated(&TABLES, "supplier", &Generator::new(1.0));
    for verdict in ["Complaints", "Recommends"] {
        assert_eq!(suppliers.iter().filter(|row| has_in_order(&row[6], "Customer", verdict)).count(), 5);
    }
    let orders = generated(&TABLES, "orders", &Generator::new(0.02));
    let special = orders.iter().filter(|row| has_in_order(&row[8], "special", "requests")).count();
    assert!((240..390).contains(&special), "{special} of 30,000");
}
