//! `cargo xtask scale schemas`: the time that the schemas of real applications take to install, as their Debian packages have them.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, Result};

use super::{
    System,
    failover::now,
    locus, median,
    pgbench::output,
    postgres::{self, psql},
};

/// Packages, each with the path of its schema.
const SCHEMAS: [(&str, &str); 3] = [
    ("roundcube-core", "usr/share/roundcube/SQL/postgres.initial.sql"),
    ("icinga2-ido-pgsql", "usr/share/icinga2-ido-pgsql/schema/pgsql.sql"),
    ("zabbix-server-pgsql", "usr/share/zabbix-server-pgsql/schema.sql.gz"),
];
const PASSES: usize = 5;

pub(super) fn run(cluster: &locus::Cluster, directory: &Path) -> Result<()> {
    let postgres = postgres::Cluster::start(directory, false)?;
    println!("{:<34} {:>12} {:>8} {:>6}", cluster.name(), "PostgreSQL s", "Locus s", "times");
    for (package, path) in SCHEMAS {
        let file = fetch(package, path, directory)?;
        let mut passes = Vec::new();
        for _ in 0..PASSES {
            let (theirs, ours) = (install(&postgres.url(), &file)?, install(&cluster.url(), &file)?);
            passes.push([theirs, ours, ours / theirs]);
        }
        let [theirs, ours, times] = [0, 1, 2].map(|at| median(passes.iter().map(|pass| pass[at])));
        println!("{package:<34} {theirs:>12.2} {ours:>8.2} {times:>6.1}");
    }
    Ok(())
}

/// Unpacks a package, and returns the path of a file of it, uncompressed.
fn fetch(package: &str, path: &str, directory: &Path) -> Result<PathBuf> {
    let run = |program: &str, arguments: &[&str]| output(Command::new(program).args(arguments).current_dir(directory));
    let download = format!("apt-get download {package} && dpkg -x {package}_*.deb .");
    run("sh", &["-c", &download]).with_context(|| format!("fetching the Debian package {package}"))?;
    let plain = path.trim_end_matches(".gz");
    if plain != path {
        run("gunzip", &[path])?;
    }
    Ok(directory.join(plain))
}

/// Returns the seconds that psql takes to run the file in an empty schema, each statement a transaction.
fn install(url: &str, file: &Path) -> Result<f64> {
    psql(url, "DROP SCHEMA public CASCADE; CREATE SCHEMA public")?;
    let mut psql = Command::new(postgres::program("psql")?);
    let begin = now();
    output(psql.args(["--no-psqlrc", "-q", "--set=ON_ERROR_STOP=1", url, "-f"]).arg(file))?;
    Ok((now() - begin).as_secs_f64())
}
