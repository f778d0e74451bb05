//! The rows of TPC-H, after clause 4.2 of its specification. Sizes, keys and distributions are those of the clause, but the
//! random numbers and the words of comments are ours: the answers differ from the published ones.

use std::io::{self, Write};

use crate::{
    bench::rows::{Cents, Table, Text, row},
    hostile::Rng,
};

pub const TABLES: [Table<Generator>; 8] = [
    ("region", Generator::regions),
    ("nation", Generator::nations),
    ("supplier", Generator::suppliers),
    ("customer", Generator::customers),
    ("part", Generator::parts),
    ("partsupp", Generator::offers),
    ("orders", Generator::orders),
    ("lineitem", Generator::lines),
];

pub struct Generator {
    /// 10,000 for each unit of the scale factor. The other sizes are multiples of it.
    suppliers: i64,
    comments: Text,
    addresses: Text,
    /// The dates from 1992 to 1998. A day is a position in this list.
    dates: Vec<String>,
}

/// 1995-06-17: what was shipped or received later is still under way.
const TODAY: i64 = 1263;
/// 151 days before the end of 1998, so that every line arrives by then.
const LAST_ORDER_DAY: i64 = 2405;
const SUPPLIERS_PER_PART: i64 = 4;

impl Generator {
    pub fn new(scale: f64) -> Generator {
        Generator {
            suppliers: ((scale * 10_000.0).round() as i64).max(SUPPLIERS_PER_PART),
            comments: Text::of_words(&WORDS.split_whitespace().collect::<Vec<_>>()),
            addresses: Text::of_letters_and_digits(),
            dates: dates(),
        }
    }

    fn part_count(&self) -> i64 {
        self.suppliers * 20
    }

    fn customer_count(&self) -> i64 {
        self.suppliers * 15
    }

    fn regions(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(1 << 40);
        REGIONS.iter().enumerate().try_for_each(|(key, name)| row!(out, key, name, self.comments.cut(rng, 31, 115)))
    }

    fn nations(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(2 << 40);
        for (key, (name, region)) in NATIONS.iter().enumerate() {
            row!(out, key, name, region, self.comments.cut(rng, 31, 114))?;
        }
        Ok(())
    }

    fn suppliers(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(3 << 40);
        for key in 1..=self.suppliers {
            let mut comment = self.comments.cut(rng, 25, 100).to_owned();
            // Five in 10,000 have each remark. Their keys are fixed, so that query 16 finds one at the smallest scale too.
            match key % 2000 {
                2 => remark(rng, &mut comment, "Complaints"),
                3 => remark(rng, &mut comment, "Recommends"),
                _ => {}
            }
            row!(out, key, format_args!("Supplier#{key:09}"), self.account(rng, key), comment)?;
        }
        Ok(())
    }

    fn customers(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(4 << 40);
        for key in 1..=self.customer_count() {
            let (account, segment) = (self.account(rng, key), rng.pick(&SEGMENTS));
            row!(out, key, format_args!("Customer#{key:09}"), account, segment, self.comments.cut(rng, 29, 116))?;
        }
        Ok(())
    }

    /// The columns that suppliers and customers share: address, nation, phone and balance.
    fn account(&self, rng: &mut Rng, key: i64) -> String {
        // The first ones take the nations in turn, so that the queries about one nation have rows at a small scale.
        let nation = if key <= 25 { key - 1 } else { rng.between(0, 24) };
        let (area, exchange, line) = (rng.between(100, 999), rng.between(100, 999), rng.between(1000, 9999));
        let (address, balance) = (self.addresses.cut(rng, 10, 40), Cents(rng.between(-99_999, 999_999)));
        format!("{address}\t{nation}\t{}-{area}-{exchange}-{line}\t{balance}", nation + 10)
    }

    fn parts(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(5 << 40);
        let mut colours: Vec<&str> = COLOURS.split_whitespace().collect();
        for key in 1..=self.part_count() {
            // Five different colours are the beginning of a shuffle.
            for at in 0..5 {
                let other = at + rng.below(colours.len() - at);
                colours.swap(at, other);
            }
            let maker = rng.between(1, 5);
            row!(
                out,
                key,
                colours[..5].join(" "),
                format_args!("Manufacturer#{maker}"),
                format_args!("Brand#{maker}{}", rng.between(1, 5)),
                TYPES.map(|words| *rng.pick(words)).join(" "),
                rng.between(1, 50),
                CONTAINERS.map(|words| *rng.pick(words)).join(" "),
                Cents(retail_cents(key)),
                self.comments.cut(rng, 5, 22),
            )?;
        }
        Ok(())
    }

    fn offers(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(6 << 40);
        for part in 1..=self.part_count() {
            for nth in 0..SUPPLIERS_PER_PART {
                let (available, cost) = (rng.between(1, 9999), Cents(rng.between(100, 100_000)));
                row!(out, part, self.supplier_of(part, nth), available, cost, self.comments.cut(rng, 49, 198))?;
            }
        }
        Ok(())
    }

    fn supplier_of(&self, part: i64, nth: i64) -> i64 {
        let mut step = self.suppliers / SUPPLIERS_PER_PART + (part - 1) / self.suppliers;
        // Among a few hundred suppliers the specification's step can lead to the same one twice.
        while 2 * step % self.suppliers == 0 || 3 * step % self.suppliers == 0 {
            step += 1;
        }
        (part + nth * step) % self.suppliers + 1
    }

    fn orders(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(7 << 40);
        let customers_with_orders = self.customer_count() / 3 * 2;
        for order in self.all_orders() {
            // Every third customer orders nothing.
            let customer = rng.between(0, customers_with_orders - 1) * 3 / 2 + 1;
            let status = order.lines[0].status();
            row!(
                out,
                order.key,
                customer,
                if order.lines.iter().all(|line| line.status() == status) { status } else { 'P' },
                Cents(order.lines.iter().map(Line::charged_cents).sum()),
                self.dates[order.day as usize],
                rng.pick(&PRIORITIES),
                format_args!("Clerk#{:09}", rng.between(1, (self.suppliers / 10).max(1))),
                0,
                self.comments.cut(rng, 19, 78),
            )?;
        }
        Ok(())
    }

    fn lines(&self, out: &mut dyn Write) -> io::Result<()> {
        let rng = &mut Rng(8 << 40);
        for order in self.all_orders() {
            for (number, line) in (1..).zip(&order.lines) {
                let receipt_day = line.ship_day + rng.between(1, 30);
                row!(
                    out,
                    order.key,
                    line.part,
                    self.supplier_of(line.part, rng.between(0, SUPPLIERS_PER_PART - 1)),
                    number,
                    line.quantity,
                    Cents(line.price_cents()),
                    Cents(line.discount_percent),
                    Cents(line.tax_percent),
                    if receipt_day <= TODAY { *rng.pick(&['R', 'A']) } else { 'N' },
                    line.status(),
                    self.dates[line.ship_day as usize],
                    self.dates[(order.day + rng.between(30, 90)) as usize],
                    self.dates[receipt_day as usize],
                    rng.pick(&INSTRUCTIONS),
                    rng.pick(&MODES),
                    self.comments.cut(rng, 10, 43),
                )?;
            }
        }
        Ok(())
    }

    /// The same orders at each call.
    fn all_orders(&self) -> impl Iterator<Item = Order> {
        let mut rng = Rng(9 << 40);
        (0..self.customer_count() * 10).map(move |number| {
            let (day, line_count) = (rng.between(0, LAST_ORDER_DAY), rng.between(1, 7));
            let line = |_| Line {
                part: rng.between(1, self.part_count()),
                quantity: rng.between(1, 50),
                discount_percent: rng.between(0, 10),
                tax_percent: rng.between(0, 8),
                ship_day: day + rng.between(1, 121),
            };
            // Only the first 8 of each 32 keys are used.
            Order { key: number / 8 * 32 + number % 8 + 1, day, lines: (0..line_count).map(line).collect() }
        })
    }
}

/// The values on which `orders` and `lineitem` must agree.
struct Order {
    key: i64,
    day: i64,
    lines: Vec<Line>,
}

struct Line {
    part: i64,
    quantity: i64,
    discount_percent: i64,
    tax_percent: i64,
    ship_day: i64,
}

impl Line {
    fn price_cents(&self) -> i64 {
        self.quantity * retail_cents(self.part)
    }

    fn charged_cents(&self) -> i64 {
        self.price_cents() * (100 - self.discount_percent) * (100 + self.tax_percent) / 10_000
    }

    fn status(&self) -> char {
        if self.ship_day > TODAY { 'O' } else { 'F' }
    }
}

fn retail_cents(part: i64) -> i64 {
    90_000 + part / 10 % 20_001 + 100 * (part % 1000)
}

/// Overwrites two places of a comment with `Customer` and, later, the verdict.
fn remark(rng: &mut Rng, comment: &mut String, verdict: &str) {
    let mut from = 0;
    for (word, room_after) in [("Customer", verdict.len()), (verdict, 0)] {
        from += rng.below(comment.len() - from - word.len() - room_after + 1);
        comment.replace_range(from..from + word.len(), word);
        from += word.len();
    }
}

fn dates() -> Vec<String> {
    let mut dates = Vec::new();
    for year in 1992..=1998 {
        let february = if year % 4 == 0 { 29 } else { 28 };
        for (month, days) in (1..).zip([31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]) {
            dates.extend((1..=days).map(|day| format!("{year}-{month:02}-{day:02}")));
        }
    }
    dates
}

/// The number of words is such that 1 % of the orders have `special` before `requests`, which query 13 looks for.
const WORDS: &str = "special requests parcel crate invoice courier harbour ledger pallet receipt freight depot \
    urgent fragile overdue sealed heavy weekly foreign missing arrives waits travels returns follows \
    delays replaces confirms gently rarely promptly twice beside before without towards the another every some";

// The lists of clauses 4.2.2.13 and 4.2.3, whose values the queries name.
const REGIONS: [&str; 5] = ["AFRICA", "AMERICA", "ASIA", "EUROPE", "MIDDLE EAST"];
#[rustfmt::skip]
const NATIONS: [(&str, u8); 25] = [
    ("ALGERIA", 0), ("ARGENTINA", 1), ("BRAZIL", 1), ("CANADA", 1), ("EGYPT", 4), ("ETHIOPIA", 0), ("FRANCE", 3),
    ("GERMANY", 3), ("INDIA", 2), ("INDONESIA", 2), ("IRAN", 4), ("IRAQ", 4), ("JAPAN", 2), ("JORDAN", 4), ("KENYA", 0),
    ("MOROCCO", 0), ("MOZAMBIQUE", 0), ("PERU", 1), ("CHINA", 2), ("ROMANIA", 3), ("SAUDI ARABIA", 4), ("VIETNAM", 2),
    ("RUSSIA", 3), ("UNITED KINGDOM", 3), ("UNITED STATES", 1),
];
const SEGMENTS: [&str; 5] = ["AUTOMOBILE", "BUILDING", "FURNITURE", "MACHINERY", "HOUSEHOLD"];
const PRIORITIES: [&str; 5] = ["1-URGENT", "2-HIGH", "3-MEDIUM", "4-NOT SPECIFIED", "5-LOW"];
const INSTRUCTIONS: [&str; 4] = ["DELIVER IN PERSON", "COLLECT COD", "NONE", "TAKE BACK RETURN"];
const MODES: [&str; 7] = ["REG AIR", "AIR", "RAIL", "SHIP", "TRUCK", "MAIL", "FOB"];
const TYPES: [&[&str]; 3] = [
    &["STANDARD", "SMALL", "MEDIUM", "LARGE", "ECONOMY", "PROMO"],
    &["ANODIZED", "BURNISHED", "PLATED", "POLISHED", "BRUSHED"],
    &["TIN", "NICKEL", "BRASS", "STEEL", "COPPER"],
];
const CONTAINERS: [&[&str]; 2] =
    [&["SM", "LG", "MED", "JUMBO", "WRAP"], &["CASE", "BOX", "BAG", "JAR", "PKG", "PACK", "CAN", "DRUM"]];
const COLOURS: &str = "almond antique aquamarine azure beige bisque black blanched blue blush brown burlywood burnished \
    chartreuse chiffon chocolate coral cornflower cornsilk cream cyan dark deep dim dodger drab firebrick floral forest \
    frosted gainsboro ghost goldenrod green grey honeydew hot indian ivory khaki lace lavender lawn lemon light lime linen \
    magenta maroon medium metallic midnight mint misty moccasin navajo navy olive orange orchid pale papaya peach peru pink \
    plum powder puff purple red rose rosy royal saddle salmon sandy seashell sienna sky slate smoke snow spring steel tan \
    thistle tomato turquoise violet wheat white yellow";

#[cfg(test)]
#[path = "generate_test.rs"]
mod tests;
