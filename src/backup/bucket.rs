//! An archive in a bucket of S3, or of any server that speaks its protocol.

use std::{io, time::Duration};

use base::BoxFuture;
use bytes::Bytes;
use object_store::{
    Error, ObjectStore, ObjectStoreExt, PutMode, RetryConfig,
    aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey as Key},
    path::Path,
};
use sql::backup::Archive;
use url::Url;

use super::{http::Connector, invalid, unknown_option};

/// A request that fails for a passing reason is repeated so often, within so long.
const RETRIES_MAX: usize = 6;
const RETRY_TIME: Duration = Duration::from_secs(60);

pub struct Bucket {
    store: AmazonS3,
    prefix: Path,
    /// Servers repeat parts of a request in their errors.
    secrets: Vec<String>,
}

impl Bucket {
    /// What the options do not say comes from the variables `AWS_…` of this process.
    pub fn new(url: &Url, options: &[(String, String)]) -> io::Result<Bucket> {
        let is_name = |name: &&str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
        let bucket = url.host_str().filter(is_name).filter(|_| url.port().is_none());
        let bucket = bucket.ok_or_else(|| invalid("a bucket is named as s3://BUCKET/PREFIX"))?;
        let prefix = Path::from_url_path(url.path()).map_err(|_| invalid("the prefix is no valid path"))?;
        // The key of one account must not be completed by the token of another.
        let has_key = options.iter().any(|(name, _)| name == "access_key_id");
        let mut builder = AmazonS3Builder::from_env();
        if has_key {
            let known =
                [Key::Region, Key::Endpoint].map(|key| builder.get_config_value(&key).map(|value| (key, value)));
            builder = known
                .into_iter()
                .flatten()
                .fold(AmazonS3Builder::new(), |new, (key, value)| new.with_config(key, value));
        }
        for (name, value) in options {
            // They go into headers and addresses.
            if !value.bytes().all(|byte| byte.is_ascii_graphic()) {
                return Err(invalid(format!("option \"{name}\" has a character that it cannot have")));
            }
            builder = builder.with_config(key_of(name, value)?, value);
        }
        let secrets = [Key::SecretAccessKey, Key::Token].iter().filter_map(|key| builder.get_config_value(key));
        let secrets = secrets.filter(|secret| !secret.is_empty()).collect();
        let retry = RetryConfig { max_retries: RETRIES_MAX, retry_timeout: RETRY_TIME, ..RetryConfig::default() };
        let builder = builder.with_bucket_name(bucket).with_retry(retry).with_http_connector(Connector);
        // Only an endpoint that says http:// is reached without TLS.
        let store = builder.with_allow_http(true).with_disable_bulk_delete(true).build();
        Ok(Bucket { store: store.map_err(|error| invalid(error.to_string()))?, prefix, secrets })
    }

    fn path(&self, name: &str) -> Path {
        self.prefix.parts().chain(Path::from(name).parts()).collect()
    }

    fn failed(&self, error: Error) -> io::Error {
        let kind = match error {
            Error::NotFound { .. } => io::ErrorKind::NotFound,
            Error::AlreadyExists { .. } => io::ErrorKind::AlreadyExists,
            _ => io::ErrorKind::Other,
        };
        io::Error::new(kind, self.secrets.iter().fold(error.to_string(), |text, secret| text.replace(secret, "…")))
    }
}

fn key_of(name: &str, value: &str) -> io::Result<Key> {
    let is_plain = |url: Url| {
        let has_more = !url.username().is_empty() || url.password().is_some() || url.query().is_some();
        matches!(url.scheme(), "http" | "https") && !has_more && value.parse::<hyper::Uri>().is_ok()
    };
    match name {
        "endpoint" if Url::parse(value).is_ok_and(is_plain) => Ok(Key::Endpoint),
        "endpoint" => Err(invalid("an endpoint is https://HOST[:PORT] or http://HOST[:PORT]")),
        "region" if value.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-') => Ok(Key::Region),
        "region" => Err(invalid("a region is named by letters, digits and hyphens")),
        "access_key_id" => Ok(Key::AccessKeyId),
        "secret_access_key" => Ok(Key::SecretAccessKey),
        "session_token" => Ok(Key::Token),
        _ => Err(unknown_option(name)),
    }
}

impl Archive for Bucket {
    fn put<'a>(&'a self, name: &'a str, content: Bytes, replaces: bool) -> BoxFuture<'a, io::Result<()>> {
        Box::pin(async move {
            let mode = if replaces { PutMode::Overwrite } else { PutMode::Create };
            let written = self.store.put_opts(&self.path(name), content.into(), mode.into()).await;
            written.map(drop).map_err(|error| self.failed(error))
        })
    }

    fn get<'a>(&'a self, name: &'a str, bytes_max: u64) -> BoxFuture<'a, io::Result<Bytes>> {
        Box::pin(async move {
            let found = self.store.get(&self.path(name)).await.map_err(|error| self.failed(error))?;
            if found.meta.size > bytes_max {
                return Err(io::ErrorKind::FileTooLarge.into());
            }
            found.bytes().await.map_err(|error| self.failed(error))
        })
    }

    fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, io::Result<Vec<String>>> {
        Box::pin(async move {
            let listed = self.store.list_with_delimiter(Some(&self.path(folder))).await;
            let objects = listed.map_err(|error| self.failed(error))?.objects;
            Ok(objects.iter().filter_map(|object| object.location.filename().map(str::to_owned)).collect())
        })
    }

    fn delete<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<()>> {
        Box::pin(async move {
            match self.store.delete(&self.path(name)).await {
                Ok(()) | Err(Error::NotFound { .. }) => Ok(()),
                Err(error) => Err(self.failed(error)),
            }
        })
    }
}
