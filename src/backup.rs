//! Where backups are kept: directories and S3 buckets. And `locus backup`, which looks at them without a cluster.

mod bucket;
mod directory;
pub mod http;

use std::{fs, io, path::PathBuf, sync::Arc};

use anyhow::{Context, Result, anyhow};
use clap::{Args, Subcommand};
use sql::backup::{Archive, Archives, Summary};
use storage::shell::TokioRuntime;
use tokio::runtime::Handle;
use url::Url;

use self::{bucket::Bucket, directory::Directory};
use crate::table;

#[derive(Args)]
pub struct BackupArgs {
    #[command(subcommand)]
    command: BackupCommand,
}

#[derive(Subcommand)]
enum BackupCommand {
    /// Read all of a backup as a restore would, and list what it covers. For s3://, the variables AWS_… say how to get there
    Verify {
        /// file:///DIRECTORY or s3://BUCKET/PREFIX
        location: String,
        /// File whose first line is the passphrase
        #[arg(long, env = "LOCUS_PASSPHRASE_FILE", value_name = "FILE")]
        passphrase_file: Option<PathBuf>,
    },
}

pub async fn run(arguments: BackupArgs) -> Result<()> {
    let BackupCommand::Verify { location, passphrase_file } = arguments.command;
    let read = |path: PathBuf| fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()));
    let passphrase = passphrase_file.map(read).transpose()?;
    let passphrase = passphrase.as_deref().map(|text| text.lines().next().unwrap_or_default());
    let runtime = TokioRuntime::new(Handle::current());
    let verified =
        sql::backup::verify(Locations.open(&location, &[])?, passphrase, &runtime).await.map_err(|error| {
            let fields = error.fields();
            anyhow!(
                "{}{}",
                fields.message,
                fields.detail.as_ref().map_or(String::new(), |detail| format!(". {detail}"))
            )
        })?;
    let row = |backup: Summary| {
        let numbers = [backup.files as u64, backup.entries, backup.size_bytes].map(|number| number.to_string());
        [backup.kind.to_owned(), backup.database, backup.as_of].into_iter().chain(numbers).collect()
    };
    let span = verified.backups.first().zip(verified.backups.last());
    let span = span.map(|(first, last)| format!("It covers {} to {}.", first.as_of, last.as_of));
    let rows: Vec<Vec<String>> = verified.backups.into_iter().map(row).collect();
    table::print(&["KIND", "DATABASE", "AS OF", "FILES", "ENTRIES", "BYTES"], &rows);
    for name in &verified.strays {
        println!("Of no whole backup: {name}");
    }
    let encrypted = if verified.is_encrypted { ", and encrypted" } else { "" };
    println!("The backup is whole{encrypted}. {}", span.unwrap_or_default());
    Ok(())
}

/// The archives that this machine reaches.
#[derive(Debug)]
pub struct Locations;

impl Archives for Locations {
    fn open(&self, location: &str, options: &[(String, String)]) -> io::Result<Arc<dyn Archive>> {
        // No error repeats the location: it may have a key in it.
        let url = Url::parse(location).map_err(|_| invalid("a location is file:///DIRECTORY or s3://BUCKET/PREFIX"))?;
        if !url.username().is_empty() || url.password().is_some() || url.query().is_some() || url.fragment().is_some() {
            return Err(invalid("a location has no user, password or parameters: give them as options, WITH (…)"));
        }
        match (url.scheme(), options) {
            ("file", [(name, _), ..]) => Err(unknown_option(name)),
            ("file", []) => {
                let path = url.to_file_path().ok().filter(|_| location.starts_with("file:///"));
                Ok(Arc::new(Directory::new(path.ok_or_else(|| invalid("a directory is named as file:///PATH"))?)))
            }
            ("s3", _) => Ok(Arc::new(Bucket::new(&url, options)?)),
            _ => Err(io::Error::new(io::ErrorKind::Unsupported, "only file:// and s3:// locations are supported")),
        }
    }
}

fn invalid(message: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, message.into())
}

fn unknown_option(name: &str) -> io::Error {
    invalid(format!("option \"{name}\" not recognized for this location"))
}
