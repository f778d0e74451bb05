//! Generated rows on their way into `COPY`, and the values that several generators need.

use std::{
    fmt,
    io::{self, BufWriter, IsTerminal, Write},
    process::{ChildStdin, Command, Stdio},
};

use anyhow::{Result, ensure};

use super::{System, failover::now, pgbench, postgres};
use crate::hostile::Rng;

/// A table's name, and the function that writes its rows in the text format of `COPY` for a size.
pub type Table<Size> = (&'static str, fn(&Size, &mut dyn Write) -> io::Result<()>);

/// Makes the tables, fills them, builds the indexes, and gathers statistics.
pub fn load<Size>(system: &dyn System, schema: &str, tables: &[Table<Size>], size: &Size) -> Result<()> {
    let url = system.url();
    let step = |name: &str, work: &dyn Fn() -> Result<()>| {
        let begin = now();
        work().map(|()| eprintln!("loading {}: {name}, {:.1} s", system.name(), (now() - begin).as_secs_f64()))
    };
    let execute = |text: &str| postgres::psql(&url, text).map(drop);
    let (indexes, definitions): (Vec<_>, Vec<_>) = schema.lines().partition(|line| line.starts_with("CREATE INDEX"));
    execute(&definitions.join("\n"))?;
    for (table, write) in tables {
        step(table, &|| copy(&url, table, |out| write(size, out)))?;
    }
    for index in indexes {
        step(index.trim_end_matches(';'), &|| execute(index))?;
    }
    // Without VACUUM, PostgreSQL would visit the table for each entry of an index.
    step("VACUUM ANALYZE", &|| execute("VACUUM ANALYZE"))
}

/// Streams rows into a table; no file holds them.
pub fn copy(url: &str, table: &str, write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Result<()> {
    let mut command = Command::new(postgres::program("psql")?);
    command.args(["--no-psqlrc", "-q", url, "-c", &format!("COPY {table} FROM STDIN")]);
    let mut psql = pgbench::spawn(command.stdin(Stdio::piped()))?;
    let pipe = psql.stdin.take().expect("it was piped");
    let mut out = BufWriter::with_capacity(1 << 20, Progress { pipe, table, bytes: 0 });
    let written = write(&mut out).and_then(|()| out.flush());
    drop(out);
    // The server's error says more than the broken pipe that follows from it.
    let output = psql.wait_with_output()?;
    ensure!(output.status.success(), "COPY {table} failed: {}", String::from_utf8_lossy(&output.stderr));
    Ok(written?)
}

/// A pipe that shows on a terminal how much has passed it.
struct Progress<'a> {
    pipe: ChildStdin,
    table: &'a str,
    bytes: usize,
}

impl Write for Progress<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = self.pipe.write(bytes)?;
        self.bytes += count;
        if io::stderr().is_terminal() {
            eprint!("{}: {} MB\r", self.table, self.bytes / 1_000_000);
        }
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.pipe.flush()
    }
}

/// Writes its arguments as one row.
macro_rules! row {
    (@column $value:expr) => { "\t{}" };
    ($out:expr, $first:expr $(, $rest:expr)* $(,)?) => {
        writeln!($out, concat!("{}" $(, $crate::bench::rows::row!(@column $rest))*), $first $(, $rest)*)
    };
}
pub(super) use row;

/// A number of hundredths, shown with its decimal point.
pub struct Cents(pub i64);

impl fmt::Display for Cents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}.{:02}", if self.0 < 0 { "-" } else { "" }, self.0.abs() / 100, self.0.abs() % 100)
    }
}

/// A long text from which strings are cut, which is much quicker than to draw each character.
pub struct Text(String);

impl Text {
    const BYTES: usize = 1 << 21;

    pub fn of_words(words: &[&str]) -> Text {
        let (mut rng, mut text) = (Rng(1), String::new());
        while text.len() < Text::BYTES {
            text.push_str(rng.pick::<&str>(words));
            text.push_str(if rng.chance(8) { ". " } else { " " });
        }
        Text(text)
    }

    pub fn of_letters_and_digits() -> Text {
        let (mut rng, alphabet) = (Rng(2), ('a'..='z').chain('A'..='Z').chain('0'..='9').collect::<Vec<char>>());
        Text((0..Text::BYTES).map(|_| *rng.pick(&alphabet)).collect())
    }

    /// A piece of `shortest` to `longest` characters.
    pub fn cut(&self, rng: &mut Rng, shortest: i64, longest: i64) -> &str {
        let length = rng.between(shortest, longest) as usize;
        &self.0[rng.below(self.0.len() - length)..][..length]
    }
}

/// The rows of one table, split into columns.
#[cfg(test)]
pub fn generated<Size>(tables: &[Table<Size>], name: &str, size: &Size) -> Vec<Vec<String>> {
    let (_, write) = tables.iter().find(|(table, _)| *table == name).expect("a table of that name");
    let mut bytes = Vec::new();
    write(size, &mut bytes).unwrap();
    String::from_utf8(bytes).unwrap().lines().map(|line| line.split('\t').map(str::to_owned).collect()).collect()
}
