//! Makes scripts for pgbench of `transactions.sql`, whose first lines explain its notation.

use super::generate::SYLLABLES;
use crate::bench::sections;

/// The transactions with their shares in per cent (clause 5.2.3). New-Order comes first.
pub const MIX: [(&str, u32); 5] =
    [("new-order", 45), ("payment", 43), ("order-status", 4), ("delivery", 4), ("stock-level", 4)];

pub fn script(name: &str) -> String {
    let syllables = format!("'{{{}}}'::text[]", SYLLABLES.join(","));
    with_nurand(unrolled(with_includes(name))).replace("SYLLABLES", &syllables)
}

fn with_includes(name: &str) -> String {
    let section = sections(include_str!("transactions.sql")).find(|(title, _)| *title == name);
    let (_, text) = section.unwrap_or_else(|| panic!("transactions.sql has no section `{name}`"));
    text.lines().map(|line| line.strip_prefix("-- include ").map_or(format!("{line}\n"), with_includes)).collect()
}

/// Inner loops go first, so that a `#` belongs to the nearest one.
fn unrolled(mut text: String) -> String {
    while let Some((head, after)) = text.split_once("-- end\n") {
        let (before, block) = head.rsplit_once("-- repeat ").expect("an end has a beginning");
        let (count, body) = block.split_once('\n').expect("a loop has a body");
        let turns = 1..=count.parse::<u32>().expect("a number of turns");
        let copies: String = turns.map(|turn| body.replace('#', &turn.to_string())).collect();
        text = [before, &copies, after].concat();
    }
    text
}

fn with_nurand(mut text: String) -> String {
    while let Some((before, call)) = text.split_once("NURAND(") {
        let (arguments, after) = call.split_once(')').expect("a call ends");
        let [mask, count, constant] = arguments.split(", ").collect::<Vec<_>>()[..] else {
            panic!("NURAND has three arguments");
        };
        text = format!("{before}((random(0, {mask}) | random(0, {count} - 1)) + {constant}) % {count}{after}");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loops_nest() {
        let text = "a\n-- repeat 2\nb#\n-- repeat 3\nc#\n-- end\n-- end\nd\n";
        assert_eq!(unrolled(text.to_owned()), "a\nb1\nc1\nc2\nc3\nb2\nc1\nc2\nc3\nd\n");
    }

    #[test]
    fn nothing_of_the_notation_is_left() {
        for (name, _) in MIX {
            let script = script(name);
            for word in ["#", "NURAND", "SYLLABLES", "-- include", "-- repeat"] {
                assert!(!script.contains(word), "{word} in {name}");
            }
        }
    }
}
