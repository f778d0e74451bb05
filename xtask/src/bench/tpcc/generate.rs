//! The rows with which TPC-C begins, after clause 4.3.3 of its specification.

use std::io::{self, Write};

use crate::{
    bench::rows::{Cents, Table, Text, row},
    hostile::Rng,
};

pub const TABLES: [Table<Generator>; 9] = [
    ("item", Generator::items),
    ("warehouse", Generator::warehouses),
    ("stock", Generator::stock),
    ("district", Generator::districts),
    ("customer", Generator::customers),
    ("history", Generator::history),
    ("orders", Generator::orders),
    ("new_order", Generator::new_orders),
    ("order_line", Generator::order_lines),
];

/// A last name has one of these for each digit of its number (clause 4.3.2.3).
pub const SYLLABLES: [&str; 10] = ["BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"];

const DISTRICTS: i64 = 10;
const FIRST_PAYMENT_CENTS: i64 = 1000;
/// The constant of NURand for last names. That of `transactions.sql` must differ by 65 to 119, but not by 96 or 112.
const NAME_CONSTANT: i64 = 157;
const LOADED_AT: &str = "2026-01-01 00:00:00";
const NULL: &str = "\\N";

pub struct Generator {
    warehouses: i64,
    items: i64,
    /// Customers of a district; each has one order.
    customers: i64,
    text: Text,
}

impl Generator {
    /// Items and customers are a `shrink`th of what the specification asks for.
    pub fn new(warehouses: u32, shrink: u32) -> Generator {
        let (items, customers) = (100_000 / i64::from(shrink), 3000 / i64::from(shrink));
        Generator { warehouses: warehouses.into(), items, customers, text: Text::of_letters_and_digits() }
    }

    /// The sizes, by their names in `transactions.sql`.
    pub fn sizes(&self) -> [(&'static str, i64); 4] {
        [("warehouses", self.warehouses), ("items", self.items), ("customers", self.customers), ("names", self.names())]
    }

    /// The number of different last names in a district.
    fn names(&self) -> i64 {
        self.customers / 3
    }

    fn is_delivered(&self, order: i64) -> bool {
        order <= self.customers * 7 / 10
    }

    fn all_districts(&self) -> impl Iterator<Item = (i64, i64)> {
        (1..=self.warehouses).flat_map(|warehouse| (1..=DISTRICTS).map(move |district| (warehouse, district)))
    }

    /// The keys of all customers, which are also those of all orders.
    fn all_keys(&self) -> impl Iterator<Item = (i64, i64, i64)> {
        self.all_districts()
            .flat_map(|(warehouse, district)| (1..=self.customers).map(move |id| (warehouse, district, id)))
    }

    fn items(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(1 << 40);
        for item in 1..=self.items {
            let (image, price) = (rng.between(1, 10_000), Cents(rng.between(100, 10_000)));
            row!(out, item, image, self.text.cut(rng, 14, 24), price, self.description(rng))?;
        }
        Ok(())
    }

    fn warehouses(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(2 << 40);
        for warehouse in 1..=self.warehouses {
            let paid = Cents(DISTRICTS * self.customers * FIRST_PAYMENT_CENTS);
            row!(out, warehouse, self.text.cut(rng, 6, 10), self.address(rng), rate(rng, 2000), paid)?;
        }
        Ok(())
    }

    fn stock(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(3 << 40);
        for warehouse in 1..=self.warehouses {
            for item in 1..=self.items {
                let notes = [(); DISTRICTS as usize].map(|()| self.text.cut(rng, 24, 24)).join("\t");
                row!(out, warehouse, item, rng.between(10, 100), notes, 0, 0, 0, self.description(rng))?;
            }
        }
        Ok(())
    }

    fn districts(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(4 << 40);
        for (warehouse, district) in self.all_districts() {
            let (name, paid) = (self.text.cut(rng, 6, 10), Cents(self.customers * FIRST_PAYMENT_CENTS));
            row!(out, warehouse, district, name, self.address(rng), rate(rng, 2000), paid, self.customers + 1)?;
        }
        Ok(())
    }

    fn customers(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(5 << 40);
        for (warehouse, district, customer) in self.all_keys() {
            // The first third has each name once, so that every search by name finds somebody.
            let name = if customer <= self.names() { customer - 1 } else { self.skewed_name(rng) } as usize;
            row!(
                out,
                warehouse,
                district,
                customer,
                self.text.cut(rng, 8, 16),
                "OE",
                [name / 100, name / 10 % 10, name % 10].map(|digit| SYLLABLES[digit]).concat(),
                self.address(rng),
                format_args!("{:016}", rng.between(0, 9_999_999_999_999_999)),
                LOADED_AT,
                if rng.chance(10) { "BC" } else { "GC" },
                50_000,
                rate(rng, 5000),
                Cents(-FIRST_PAYMENT_CENTS),
                Cents(FIRST_PAYMENT_CENTS),
                1,
                0,
                self.text.cut(rng, 300, 500),
            )?;
        }
        Ok(())
    }

    /// NURand(255, 0, names - 1) of clause 2.1.6.
    fn skewed_name(&self, rng: &mut Rng) -> i64 {
        ((rng.between(0, 255) | rng.between(0, self.names() - 1)) + NAME_CONSTANT) % self.names()
    }

    fn history(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(6 << 40);
        for (warehouse, district, customer) in self.all_keys() {
            let (amount, note) = (Cents(FIRST_PAYMENT_CENTS), self.text.cut(rng, 12, 24));
            row!(out, warehouse, district, customer, warehouse, district, LOADED_AT, amount, note)?;
        }
        Ok(())
    }

    fn orders(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(7 << 40);
        let mut waiting = Vec::new();
        for ((warehouse, district, order), lines) in self.all_keys().zip(line_counts()) {
            if order == 1 {
                waiting.extend(1..=self.customers);
            }
            let customer = waiting.swap_remove(rng.below(waiting.len()));
            let carrier = if self.is_delivered(order) { rng.between(1, 10).to_string() } else { NULL.to_owned() };
            row!(out, warehouse, district, order, customer, LOADED_AT, carrier, lines, 1)?;
        }
        Ok(())
    }

    fn new_orders(&self, out: &mut dyn Write) -> io::Result<()> {
        let mut keys = self.all_keys().filter(|(_, _, order)| !self.is_delivered(*order));
        keys.try_for_each(|(warehouse, district, order)| row!(out, warehouse, district, order))
    }

    fn order_lines(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(8 << 40);
        for ((warehouse, district, order), lines) in self.all_keys().zip(line_counts()) {
            for line in 1..=lines {
                let (date, cents) =
                    if self.is_delivered(order) { (LOADED_AT, 0) } else { (NULL, rng.between(1, 999_999)) };
                let (item, note) = (rng.between(1, self.items), self.text.cut(rng, 24, 24));
                row!(out, warehouse, district, order, line, item, warehouse, date, 5, Cents(cents), note)?;
            }
        }
        Ok(())
    }

    /// Five columns: two streets, city, state and postal code.
    fn address(&self, rng: &mut Rng) -> String {
        let places =
            [(10, 20), (10, 20), (10, 20), (2, 2)].map(|(shortest, longest)| self.text.cut(rng, shortest, longest));
        format!("{}\t{:04}11111", places.join("\t"), rng.between(0, 9999))
    }

    /// A tenth of the items and of the stock is marked as original.
    fn description(&self, rng: &mut Rng) -> String {
        const MARK: &str = "ORIGINAL";
        let mut text = self.text.cut(rng, 26, 50).to_owned();
        if rng.chance(10) {
            let at = rng.below(text.len() - MARK.len() + 1);
            text.replace_range(at..at + MARK.len(), MARK);
        }
        text
    }
}

/// The number of lines of one order after the other, the same at each call.
fn line_counts() -> impl Iterator<Item = i64> {
    let mut rng = Rng(9 << 40);
    std::iter::repeat_with(move || rng.between(5, 15))
}

/// A tax or a discount of at most so many ten-thousandths.
fn rate(rng: &mut Rng, highest: i64) -> String {
    format!("0.{:04}", rng.between(0, highest))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::bench::rows::generated;

    #[test]
    fn tables_have_the_sizes_of_the_specification() {
        assert_eq!(Generator::new(1, 1).sizes().map(|(_, size)| size), [1, 100_000, 3000, 1000]);
        let generator = Generator::new(2, 100);
        let sizes = TABLES.map(|(name, _)| generated(&TABLES, name, &generator).len());
        assert_eq!(sizes[..8], [1000, 2, 2000, 20, 600, 600, 600, 180]);
        let promised =
            generated(&TABLES, "orders", &generator).into_iter().map(|order| order[6].parse::<usize>().unwrap());
        assert_eq!(sizes[8], promised.sum::<usize>());
    }

    #[test]
    fn each_district_has_every_name_and_each_customer_one_order() {
        let generator = Generator::new(1, 8);
        let [customers, orders] = ["customer", "orders"].map(|name| generated(&TABLES, name, &generator));
        let different =
            |rows: &[Vec<String>], at: usize| rows.iter().map(|row| (&row[1], &row[at])).collect::<BTreeSet<_>>().len();
        assert_eq!(different(&customers, 5), 10 * 125);
        assert_eq!(customers[123][5], "OUGHTABLEPRI");
        assert_eq!(different(&orders, 3), customers.len());
    }
}
