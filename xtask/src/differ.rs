//! `cargo xtask differ`: runs scripts through psql on a live PostgreSQL and on Locus, each in a new database. All rows, command tags
//! and SQLSTATEs must be the same. Then the database is dumped and restored: from Locus into PostgreSQL, back into Locus, and
//! into Locus once more. The first dump and the later ones from Locus must be the same.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Result, ensure};

use crate::bench::{
    Scratch, System, locus,
    pgbench::{limited, output},
    postgres::{self, program, psql},
};

/// Time for one script on one server.
const SECONDS_MAX: u32 = 120;

#[derive(clap::Args)]
pub struct Arguments {
    /// Scripts for psql; by default all of tests/differential
    scripts: Vec<PathBuf>,
}

pub fn run(arguments: &Arguments) -> Result<()> {
    let mut scripts = arguments.scripts.clone();
    if scripts.is_empty() {
        for entry in fs::read_dir(crate::root()?.join("tests/differential"))? {
            scripts.push(entry?.path());
        }
        scripts.sort();
    }
    let directory = Scratch::new("differ")?;
    let postgres = postgres::Cluster::start(&directory, false)?;
    let locus = locus::Cluster::start(&directory, true)?;
    let mut failed = 0;
    for (number, script) in scripts.iter().enumerate() {
        let outcome = compare([&postgres, &locus], script, &format!("script{number}"), &directory);
        failed += usize::from(outcome.is_err());
        println!(
            "{}: {}",
            script.display(),
            outcome.map_or_else(|error| error.to_string(), |()| "the same".to_owned())
        );
    }
    ensure!(failed == 0, "{failed} of {} scripts differ", scripts.len());
    Ok(())
}

fn compare(systems: [&dyn System; 2], script: &Path, name: &str, directory: &Path) -> Result<()> {
    let answers = ["postgresql.out", "locus.out"].map(|file| directory.join(file));
    let urls = [new_database(systems[0], name)?, new_database(systems[1], name)?];
    for (url, path) in urls.iter().zip(&answers) {
        let file = File::create(path)?;
        let mut psql = limited(&program("psql")?, SECONDS_MAX);
        psql.args(["--no-psqlrc", "--echo-queries", "--no-align", "--set=VERBOSITY=sqlstate", "--pset=null=NULL", url]);
        let status = psql.stdin(File::open(script)?).stdout(file.try_clone()?).stderr(file).status()?;
        ensure!(status.success(), "psql on {url}: {status}");
    }
    output(Command::new("diff").arg("--unified=2").args(&answers))?;
    let first = dump(&urls[1], directory.join("first.sql"))?;
    let mut last = first.clone();
    for (step, system) in [0, 1, 1].into_iter().enumerate() {
        let url = new_database(systems[system], &format!("{name}_restored{step}"))?;
        output(
            Command::new(program("psql")?)
                .args(["--no-psqlrc", "-q", "--set=ON_ERROR_STOP=1", &url, "--file"])
                .arg(&last),
        )?;
        last = [dump, dump, dump_in_parallel][step](&url, directory.join(format!("restored{step}.sql")))?;
        if system == 1 {
            // Each dump has a random key of its own.
            output(
                Command::new("diff").args(["--unified=1", "--ignore-matching-lines=restrict "]).args([&first, &last]),
            )?;
        }
    }
    Ok(())
}

fn dump(url: &str, path: PathBuf) -> Result<PathBuf> {
    output(Command::new(program("pg_dump")?).args(["--no-owner", url, "--file"]).arg(&path)).map(|_| path)
}

/// As [`dump`], by two sessions that share a snapshot.
fn dump_in_parallel(url: &str, path: PathBuf) -> Result<PathBuf> {
    let parts = Scratch::new("dump")?;
    output(
        Command::new(program("pg_dump")?)
            .args(["--format=directory", "--jobs=2", url, "--file"])
            .arg(parts.join("all")),
    )?;
    output(Command::new(program("pg_restore")?).args(["--no-owner", "--file"]).arg(&path).arg(parts.join("all")))
        .map(|_| path)
}

/// Returns its URL.
fn new_database(system: &dyn System, name: &str) -> Result<String> {
    let url = system.url();
    psql(&url, &format!("CREATE DATABASE {name} TEMPLATE template0 LOCALE 'C.UTF-8'"))?;
    Ok(format!("{url}?dbname={name}"))
}
