//! `cargo xtask damage`: flips a bit in a file of a stopped node, or cuts the file, and starts the node. It may refuse to start, fail a
//! query, or answer as before; it must not answer anything else. The node is the only one, so that no other copy hides what it misses.

mod cluster;

use std::{
    collections::BTreeMap,
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::Duration,
};

use anyhow::{Context, Result, bail, ensure};

use super::{
    Scratch,
    failover::{now, sleep},
    locus,
    pgbench::output,
    postgres::{free_port, psql},
};
use crate::hostile::Rng;

#[derive(clap::Args)]
pub struct Arguments {
    /// How often a file is damaged
    #[arg(long, env = "LOCUS_DAMAGE_TRIALS", default_value_t = 1000)]
    trials: u32,
    /// Chooses files and places
    #[arg(long, env = "LOCUS_DAMAGE_SEED", default_value_t = 1)]
    seed: u64,
    /// Damage one node of three, which must heal by itself while no query fails
    #[arg(long, env = "LOCUS_DAMAGE_CLUSTER")]
    cluster: bool,
}

/// What each life of the node commits. All but the last end with SIGTERM, which flushes the engine; the last one's writes are only in the log.
const LIVES: [&[&str]; 3] = [
    &[
        "CREATE TABLE items (id int PRIMARY KEY, part int, note text)",
        "INSERT INTO items SELECT n, n * 7919 % 1000, md5(n::text) FROM generate_series(1, 5000) n",
    ],
    &["CREATE INDEX ON items (part)", "UPDATE items SET note = 'changed' WHERE id % 7 = 0"],
    &[
        "DELETE FROM items WHERE id % 11 = 0",
        "ALTER TABLE items ADD late int",
        "UPDATE items SET late = 1 WHERE id = 1",
    ],
];
/// Reads every row, every entry of the index, and the catalog.
const DIGEST: &str = "SELECT (SELECT md5(string_agg(items::text, '' ORDER BY id)) FROM items), \
                      (SELECT sum(id::int8 * part) FROM items WHERE part >= 0), (SELECT count(*) FROM pg_indexes)";
/// How long a node may take to answer or to end.
const PATIENCE: Duration = Duration::from_secs(45);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    /// The answer is as before.
    Harmless,
    /// So it is, and the node has replaced its store.
    Repaired,
    /// The process has ended with an error.
    Stopped,
    /// The query has ended with an error.
    Failed,
    Hung,
    Wrong,
}

pub fn run(arguments: &Arguments) -> Result<()> {
    let (directory, program) = (Scratch::new("damage")?, locus::build()?);
    let (image, data) = (directory.join("image"), directory.join("data"));
    if arguments.cluster {
        return cluster::run(arguments, program, &image, &data);
    }
    let expected = prepare(&program, &image)?;
    let (files, mut rng) = (files_of(&image)?, Rng(arguments.seed));
    let mut counts: BTreeMap<(String, Outcome), u32> = BTreeMap::new();
    for trial in 1..=arguments.trials {
        eprint!("{trial} of {}\r", arguments.trials);
        let _absent_at_first = fs::remove_dir_all(&data);
        output(Command::new("cp").arg("-a").arg(&image).arg(&data))?;
        let file = rng.pick(&files);
        let done = damage(&data.join(file), &mut rng)?;
        let outcome = Node::start(&program, &data)?.judge(&expected)?;
        if outcome >= Outcome::Hung {
            println!("{outcome:?} in trial {trial}: {} {done}", file.display());
        }
        *counts.entry((kind_of(file), outcome)).or_default() += 1;
    }
    report(&counts, Outcome::Hung)
}

fn kind_of(file: &Path) -> String {
    file.to_string_lossy().replace(|letter: char| letter.is_ascii_digit(), "")
}

/// Prints the trials by kind of file and outcome. Fails if any was as bad as `forbidden`.
fn report(counts: &BTreeMap<(String, Outcome), u32>, forbidden: Outcome) -> Result<()> {
    for ((kind, outcome), count) in counts {
        println!("{kind:<24} {:<9} {count:>5}", format!("{outcome:?}"));
    }
    ensure!(counts.keys().all(|(_, outcome)| *outcome < forbidden), "damage was not detected, or not borne");
    println!("{} trials: no wrong answer, no hang", counts.values().sum::<u32>());
    Ok(())
}

/// Fills the directory of a node, and returns the digest of what was committed.
fn prepare(program: &Path, image: &Path) -> Result<String> {
    let mut digest = String::new();
    for (life, statements) in LIVES.iter().enumerate() {
        let mut node = Node::start(program, image)?;
        ensure!(node.await_listening()?.is_none(), "the undamaged node does not start");
        statements.iter().try_for_each(|statement| psql(&node.url(), statement).map(drop))?;
        digest = psql(&node.url(), DIGEST)?;
        if life + 1 < LIVES.len() {
            output(Command::new("kill").arg(node.process.id().to_string()))?;
            node.process.wait()?;
        }
    }
    Ok(digest)
}

/// Lists the files that hold anything, relative to the directory; not RocksDB's log for people.
fn files_of(image: &Path) -> Result<Vec<PathBuf>> {
    let mut find = Command::new("find");
    let found = output(find.arg(image).args(["-type", "f", "-size", "+0", "!", "-name", "LOG*", "-printf", "%P\n"]))?;
    let mut files: Vec<PathBuf> = found.lines().map(PathBuf::from).collect();
    files.sort();
    Ok(files)
}

/// Damages the file before the zeros at its end, and says how.
fn damage(path: &Path, rng: &mut Rng) -> Result<String> {
    let mut bytes = fs::read(path)?;
    let used = bytes.iter().rposition(|byte| *byte != 0).map_or(1, |last| last + 1);
    // Ends are hard to tell from writes that a crash has torn, so every other trial is near the end.
    let back = if rng.chance(2) { used } else { used.min(256) };
    let at = used - 1 - rng.below(back);
    if rng.chance(3) {
        File::options().write(true).open(path)?.set_len(at as u64)?;
        return Ok(format!("cut at {at} of {used}"));
    }
    let bit = rng.below(8);
    bytes[at] ^= 1 << bit;
    fs::write(path, bytes)?;
    Ok(format!("bit {bit} flipped at {at} of {used}"))
}

/// `locus start`; it is killed when dropped.
struct Node {
    process: Child,
    address: String,
}

impl Node {
    fn start(program: &Path, data: &Path) -> Result<Node> {
        let address = format!("127.0.0.1:{}", free_port()?);
        let mut command = Command::new(program);
        command.args(["start", "--insecure", "--sql-addr", &address, "--web-addr", "127.0.0.1:0", "--data"]).arg(data);
        let process = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().context("cannot start a node")?;
        Ok(Node { process, address })
    }

    fn url(&self) -> String {
        let seconds = PATIENCE.as_secs();
        format!(
            "postgresql://locus@{}/locus?connect_timeout={seconds}&options=-cstatement_timeout%3D{seconds}s",
            self.address
        )
    }

    /// Returns `None` when it takes connections, or what has happened instead.
    fn await_listening(&mut self) -> Result<Option<Outcome>> {
        let begin = now();
        while std::net::TcpStream::connect(&self.address).is_err() {
            match self.process.try_wait()? {
                Some(status) if status.code().is_some_and(|code| code != 0) => return Ok(Some(Outcome::Stopped)),
                Some(status) => bail!("the node has ended without an error of its own: {status}"),
                None if now() - begin > PATIENCE => return Ok(Some(Outcome::Hung)),
                None => sleep(Duration::from_millis(5)),
            }
        }
        Ok(None)
    }

    fn judge(mut self, expected: &str) -> Result<Outcome> {
        if let Some(outcome) = self.await_listening()? {
            return Ok(outcome);
        }
        let error = match psql(&self.url(), DIGEST) {
            Ok(digest) => return Ok(if digest == expected { Outcome::Harmless } else { Outcome::Wrong }),
            Err(error) => error.to_string(),
        };
        // Whatever is missing without a word about damage is a wrong answer, too.
        Ok(match self.process.try_wait()? {
            _ if error.contains("does not exist") => Outcome::Wrong,
            Some(_) => Outcome::Stopped,
            None if error.contains("timeout expired") || error.contains("statement timeout") => Outcome::Hung,
            None => Outcome::Failed,
        })
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _may_have_ended = self.process.kill().and_then(|()| self.process.wait());
    }
}
