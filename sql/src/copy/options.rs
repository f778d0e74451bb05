//! Options of COPY.

use std::mem::discriminant;

use sqlparser::ast::{CopyOption, Ident};

use crate::{
    error::{Result, SqlError, SqlState},
    names::fold,
    types::Encoding,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Text,
    Csv,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// Nothing else counts then.
    pub binary: bool,
    pub format: Format,
    /// `None`: that of the client.
    pub encoding: Option<Encoding>,
    pub delimiter: u8,
    pub null: String,
    pub header: bool,
    pub quote: u8,
    pub escape: u8,
    /// Columns by name; `["*"]` for all.
    pub force_quote: Vec<String>,
    pub force_not_null: Vec<String>,
    pub force_null: Vec<String>,
}

/// What was given, before the defaults of the format are known.
#[derive(Default)]
struct Given {
    binary: bool,
    csv: bool,
    encoding: Option<Encoding>,
    delimiter: Option<char>,
    null: Option<String>,
    header: bool,
    quote: Option<char>,
    escape: Option<char>,
    force_quote: Vec<String>,
    force_not_null: Vec<String>,
    force_null: Vec<String>,
}

impl Options {
    pub fn new(options: &[CopyOption]) -> Result<Options> {
        let mut given = Given::default();
        for (position, option) in options.iter().enumerate() {
            if options[..position].iter().any(|other| discriminant(other) == discriminant(option)) {
                return Err(SqlError::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
            }
            given.option(option)?;
        }
        given.finish()
    }

    /// Checks the options that name columns against those that are copied (42P10), and against the direction (0A000).
    pub fn check_columns<'c>(&self, copied: impl Iterator<Item = &'c str> + Clone, is_output: bool) -> Result<()> {
        let lists = [
            ("FORCE_QUOTE", &self.force_quote, true),
            ("FORCE_NOT_NULL", &self.force_not_null, false),
            ("FORCE_NULL", &self.force_null, false),
        ];
        for (option, names, is_for_output) in lists {
            if !names.is_empty() && is_for_output != is_output {
                let message =
                    format!("COPY {option} only available using COPY {}", if is_output { "FROM" } else { "TO" });
                return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
            }
            let is_copied = |name: &str| is_output && name == "*" || copied.clone().any(|column| column == name);
            if let Some(name) = names.iter().find(|name| !is_copied(name)) {
                let message = format!("{option} column \"{name}\" not referenced by COPY");
                return Err(SqlError::new(SqlState::INVALID_COLUMN_REFERENCE, message));
            }
        }
        Ok(())
    }
}

impl Given {
    fn option(&mut self, option: &CopyOption) -> Result<()> {
        match option {
            CopyOption::Format(name) => match name.value.to_ascii_lowercase().as_str() {
                "text" => (self.csv, self.binary) = (false, false),
                "csv" => (self.csv, self.binary) = (true, false),
                "binary" => (self.csv, self.binary) = (false, true),
                _ => {
                    let message = format!("COPY format \"{}\" not recognized", name.value);
                    return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
                }
            },
            // Rows of a new table are written straight to their place anyway.
            CopyOption::Freeze(_) => {}
            CopyOption::Delimiter(delimiter) => self.delimiter = Some(*delimiter),
            CopyOption::Null(null) => self.null = Some(null.clone()),
            CopyOption::Header(header) => self.header = *header,
            CopyOption::Quote(quote) => self.quote = Some(*quote),
            CopyOption::Escape(escape) => self.escape = Some(*escape),
            CopyOption::ForceQuote(columns) => self.force_quote = names(columns),
            CopyOption::ForceNotNull(columns) => self.force_not_null = names(columns),
            CopyOption::ForceNull(columns) => self.force_null = names(columns),
            CopyOption::Encoding(name) => self.encoding = Some(Encoding::required(name)?),
        }
        Ok(())
    }

    fn finish(self) -> Result<Options> {
        let text_only =
            [("DELIMITER", self.delimiter.is_some()), ("NULL", self.null.is_some()), ("HEADER", self.header)];
        if let (true, Some((name, _))) = (self.binary, text_only.iter().find(|(_, given)| *given)) {
            let message = format!("cannot specify {name} in BINARY mode");
            return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
        }
        let csv_only: [(&str, bool); 5] = [
            ("quote", self.quote.is_some()),
            ("escape", self.escape.is_some()),
            ("force quote", !self.force_quote.is_empty()),
            ("force not null", !self.force_not_null.is_empty()),
            ("force null", !self.force_null.is_empty()),
        ];
        if let (false, Some((name, _))) = (self.csv, csv_only.iter().find(|(_, given)| *given)) {
            return Err(SqlError::new(
                SqlState::FEATURE_NOT_SUPPORTED,
                format!("COPY {name} available only in CSV mode"),
            ));
        }
        let delimiter = one_byte("delimiter", self.delimiter.unwrap_or(if self.csv { ',' } else { '\t' }))?;
        let quote = one_byte("quote", self.quote.unwrap_or('"'))?;
        let escape = one_byte("escape", self.escape.unwrap_or(quote as char))?;
        if !self.csv && (delimiter.is_ascii_alphanumeric() || delimiter == b'\\' || delimiter == b'.') {
            let message = format!("COPY delimiter cannot be \"{}\"", delimiter as char);
            return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        if self.csv && delimiter == quote {
            let message = "COPY delimiter and quote must be different";
            return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        let null = self.null.unwrap_or_else(|| if self.csv { String::new() } else { "\\N".to_owned() });
        if null.contains(['\n', '\r']) {
            let message = "COPY null representation cannot use newline or carriage return";
            return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        if !self.binary && null.as_bytes().contains(&delimiter) {
            let message = "COPY delimiter must not appear in the NULL specification";
            return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
        }
        Ok(Options {
            binary: self.binary,
            format: if self.csv { Format::Csv } else { Format::Text },
            encoding: self.encoding,
            delimiter,
            null,
            header: self.header,
            quote,
            escape,
            force_quote: self.force_quote,
            force_not_null: self.force_not_null,
            force_null: self.force_null,
        })
    }
}

fn one_byte(what: &str, character: char) -> Result<u8> {
    match u8::try_from(character) {
        Ok(byte) if byte.is_ascii() && byte != b'\n' && byte != b'\r' => Ok(byte),
        _ => {
            let message = format!("COPY {what} must be a single one-byte character");
            Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message))
        }
    }
}

fn names(columns: &[Ident]) -> Vec<String> {
    columns.iter().map(fold).collect()
}
