//! Golden scripts of whole sessions, on an in-memory world with the real transaction layer. Regenerate with
//! `UPDATE_GOLDENFILES=1 cargo test -p locus-sql --test session`.
//!
//! `a:> SQL` runs a text in session `a` as the simple protocol does (without a name: session `a`); sessions whose names begin
//! with `g2` belong to a second gateway, which builds indexes beside writers, a few rows at a time. After COPY FROM STDIN, `a: data "…"` feeds (backslash escapes are the script's) and
//! `a: done` or `a: fail` ends it. `b: connect shop` begins a session in another database. Tags: `[types]` prints the columns' types first, `[status]` the transaction status after,
//! `[fetch=2]` runs with a row limit. `a: close` ends a session, `a: die` one that waits, `wait 60` lets seconds pass, `settings` prints what was
//! reported, `heard` what it was told by NOTIFY, `garbage` runs the background job of gateway 1 once, `crash` replaces the leader of the catalog by one that
//! inherits nothing. A text that waits for another session prints `waits`; its own
//! output comes below the command that sets it free. `archive …` does things to the files of backups (`archive.rs`); `another` goes on in a new cluster with these files.
//! `a: changes SLOT PUBLICATION [N]` reads a replication slot up to now, or so many messages. `background` has gateway 1 look for jobs that nobody is at. `g2: history` has that gateway save its history of statements.
//! The scripts in `statistics` have gateways that analyse tables by themselves; `restart` replaces the second, `records` counts what is stored.

mod archive;
mod changes;
mod columns;
mod guessing;
mod load_control;
mod optimistic;
mod planning;
mod point;
mod point_changes;
mod renaming;
mod world;

use std::error::Error;

use goldenscript::{Command, Context, Runner};
use test_each_file::test_each_path;

test_each_path! { in "./sql/tests/scripts/session" as session => test }
test_each_path! { in "./sql/tests/scripts/planner" as planner => test }
test_each_path! { in "./sql/tests/scripts/schema" as schema => test }
test_each_path! { in "./sql/tests/scripts/backup" as backup => test_blurred }
test_each_path! { in "./sql/tests/scripts/statistics" as statistics => test_analyzing }

fn test_analyzing(path: &std::path::Path) {
    goldenscript::run(&mut Script { world: world::World::analyzing(), finish: str::to_owned }, path).expect("script");
}

fn test(path: &std::path::Path) {
    goldenscript::run(&mut Script { world: world::World::new(), finish: str::to_owned }, path).expect("script");
}

fn test_blurred(path: &std::path::Path) {
    goldenscript::run(&mut Script { world: world::World::new(), finish: archive::blurred }, path).expect("script");
}

struct Script {
    world: world::World,
    finish: fn(&str) -> String,
}

impl Runner for Script {
    type Command = Command;

    fn run(&mut self, command: &Command, context: &Context) -> Result<String, Box<dyn Error>> {
        let session = context.prefix.clone().unwrap_or_else(|| "a".to_owned());
        let argument = || command.consume_args().next_pos().unwrap_or("").to_owned();
        let output = match command.name.as_str() {
            "data" => self.world.data(&session, argument()),
            "done" => self.world.done(&session),
            "fail" => self.world.fail(&session, argument()),
            "connect" => self.world.connect(&session, argument()),
            "close" => self.world.close(&session),
            "die" => self.world.die(&session),
            "wait" => self.world.wait(argument().parse()?),
            "crash" => self.world.crash(),
            "heard" => self.world.heard(&session),
            "settings" => self.world.settings(&session),
            "archive" => {
                let mut arguments = command.consume_args();
                let words: Vec<&str> = std::iter::from_fn(|| arguments.next_pos()).collect();
                self.world.archive(&words)
            }
            "changes" => {
                let mut arguments = command.consume_args();
                let [slot, publication] = [(); 2].map(|()| arguments.next_pos().unwrap_or("").to_owned());
                let messages_max = arguments.next_pos().map_or(Ok(usize::MAX), str::parse)?;
                self.world.changes(&session, slot, publication, messages_max)
            }
            "background" => self.world.background(),
            "another" => self.world.another_cluster(),
            "history" => self.world.save_history(&session),
            "restart" => self.world.restart(),
            "records" => self.world.statistics_records(),
            "garbage" => self.world.garbage(),
            sql => self.world.run(&session, sql.to_owned(), &context.tags),
        };
        Ok((self.finish)(&output))
    }
}
