//! The formats in which a client gives and wants values.

use crate::error::{Result, SqlError, SqlState};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Text,
    Binary,
}

impl Format {
    fn from_code(code: i16) -> Result<Format> {
        match code {
            0 => Ok(Format::Text),
            1 => Ok(Format::Binary),
            _ => Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid format code: {code}"))),
        }
    }
}

/// Format codes as the protocol abbreviates them: none is all text, one is for all, else one each.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Formats(Vec<Format>);

impl Formats {
    pub fn text() -> Formats {
        Formats(Vec::new())
    }

    pub fn binary() -> Formats {
        Formats(vec![Format::Binary])
    }

    /// `None` when the number of codes does not fit the number of columns; 22023 for a code that is neither 0 nor 1.
    pub fn new(codes: &[i16], columns: usize) -> Result<Option<Formats>> {
        if codes.len() > 1 && codes.len() != columns {
            return Ok(None);
        }
        codes.iter().map(|code| Format::from_code(*code)).collect::<Result<_>>().map(Formats).map(Some)
    }

    pub fn of(&self, column: usize) -> Format {
        match &self.0[..] {
            [] => Format::Text,
            [all] => *all,
            each => each.get(column).copied().unwrap_or(Format::Text),
        }
    }
}
