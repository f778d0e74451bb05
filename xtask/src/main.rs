//! `cargo xtask …`: the one door for everything beyond cargo.

mod bench;
mod differ;
mod dist;
mod hostile;
mod tidy;

use std::process::Command;

use anyhow::{Context, Result, ensure};
use clap::{Parser, Subcommand};

#[derive(Parser)]
#[command(name = "cargo xtask", about = "Chores of the Locus repository")]
struct Arguments {
    #[command(subcommand)]
    chore: Chore,
}

#[derive(Subcommand)]
enum Chore {
    /// Check the rules that the compiler does not: directions between crates, sizes of files
    Tidy,
    /// What the build server runs
    Ci,
    /// Run simulation seeds (arguments go to `locus-sim`, see `cargo xtask sim --help`)
    #[command(disable_help_flag = true)]
    Sim {
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Compile the page for the browser (arguments go to `xtask-web`, see `cargo xtask web --help`)
    #[command(disable_help_flag = true)]
    Web {
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Make what people install: an archive, a Debian package, and the file that makes a container
    Dist(dist::Arguments),
    /// Compare with PostgreSQL and others, in one run on this machine
    Bench(bench::Arguments),
    /// Run every built-in script of pgbench in every query mode on three nodes
    Pgbench(bench::builtins::Arguments),
    /// Send wrong, deep, huge and expensive statements beside pgbench, which must not notice
    Hostile(hostile::Arguments),
    /// Run SQL scripts on PostgreSQL and on Locus, and compare the answers
    Differ(differ::Arguments),
    /// Kill or pause leaders under pgbench, time the next success, then check that nothing acknowledged is lost
    Failover(bench::failover::Arguments),
    /// Flip bits in the files of a stopped node and cut them: it must never answer wrong
    Damage(bench::damage::Arguments),
    /// Update one row from few and from many sessions: the rate may hardly differ
    HotRow(bench::hot_row::Arguments),
    /// Measure work of great size: many rows, tables, ranges, cores
    Scale(bench::scale::Arguments),
}

fn main() -> Result<()> {
    match Arguments::parse().chore {
        Chore::Tidy => tidy::run(),
        Chore::Ci => run(Command::new("./test").current_dir(root()?)),
        Chore::Sim { arguments } => {
            // With `--package` dependencies would have other features than for the tests, and be compiled again.
            run(&mut cargo(&["build", "--quiet", "--workspace", "--bin", "locus-sim"])?)?;
            run(Command::new(std::env::current_exe()?.with_file_name("locus-sim")).args(arguments))
        }
        // A program of its own: what it needs would make every other chore wait for its compilation.
        Chore::Web { arguments } => run(cargo(&["run", "--quiet", "--package", "xtask-web", "--"])?.args(arguments)),
        Chore::Dist(arguments) => dist::make(&arguments),
        Chore::Bench(arguments) => bench::run(&arguments),
        Chore::Pgbench(arguments) => bench::builtins::run(&arguments),
        Chore::Hostile(arguments) => hostile::run(&arguments),
        Chore::Differ(arguments) => differ::run(&arguments),
        Chore::Failover(arguments) => bench::failover::run(&arguments),
        Chore::Damage(arguments) => bench::damage::run(&arguments),
        Chore::HotRow(arguments) => bench::hot_row::run(&arguments),
        Chore::Scale(arguments) => bench::scale::run(&arguments),
    }
}

/// The checkout this xtask was started in (read at run time: a copied target directory must not name an old one).
pub fn root() -> Result<std::path::PathBuf> {
    let manifest = std::env::var("CARGO_MANIFEST_DIR").context("start it by `cargo xtask`")?;
    Ok(std::path::Path::new(&manifest).parent().context("xtask lies in the workspace")?.to_owned())
}

pub fn cargo(arguments: &[&str]) -> Result<Command> {
    let mut command = Command::new(std::env::var("CARGO").unwrap_or_else(|_| "cargo".into()));
    command.current_dir(root()?).args(arguments);
    // `cargo xtask` has set these for this program. The build script of `ring` watches them, so `ring` and all that depends on it
    // would be compiled again whenever a build from here follows one from a shell, and the other way round.
    let is_own = |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    for (name, _) in std::env::vars_os() {
        if name.to_str().is_some_and(is_own) {
            command.env_remove(name);
        }
    }
    Ok(command)
}

pub fn run(command: &mut Command) -> Result<()> {
    let status = command.status().with_context(|| format!("cannot start {command:?}"))?;
    ensure!(status.success(), "{command:?} failed: {status}");
    Ok(())
}
