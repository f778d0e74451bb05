//! Text search: which words a text is found by.
//!
//! `token` cuts the text into tokens, a [`Config`] makes a word of most of them, and counts those that it leaves out as places, too. What
//! becomes of the words are the types `tsvector` and `tsquery` (`types::described`); `matching` compares the two, `rank` says how well they
//! agree.

mod cover;
mod english;
mod headline;
mod matching;
mod rank;
mod token;
pub mod trigram;

pub use cover::rank_by_covers;
pub use headline::{Style, headline};
pub use matching::matches;
pub use rank::rank;

pub use token::{Kind, tokens};

use token::Token;

/// What is done with words. There are two of PostgreSQL's configurations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Config {
    /// Every word as it is, in small letters.
    Simple,
    /// English words without their endings, and not the most frequent ones.
    English,
}

/// With their `pg_ts_config.oid`.
pub const CONFIGS: [(&str, u32, Config); 2] = [("simple", 3748, Config::Simple), ("english", 13164, Config::English)];

/// The dictionaries, with their `pg_ts_dict.oid`. Each does to a word what the configuration beside it does.
pub const DICTIONARIES: [(&str, u32, Config); 2] =
    [("simple", 3765, Config::Simple), ("english_stem", 13163, Config::English)];

/// The name and the OID of the dictionary that the extension of this name brings. Only the function `unaccent` takes it.
pub const UNACCENT: (&str, u32) = ("unaccent", 13165);

/// `pg_ts_parser.oid` of the only parser, `default`.
pub const PARSER_OID: u32 = 3722;

/// Longer ones are not searched for, in bytes.
pub const WORD_MAX: usize = 2046;

/// Longer ones keep their endings.
const STEMMED_MAX: usize = 1000;

impl Config {
    pub fn by_oid(oid: u32) -> Option<Config> {
        CONFIGS.iter().find(|(_, known, _)| *known == oid).map(|found| found.2)
    }

    /// By name, with or without its schema.
    pub fn oid_of(name: &str) -> Option<u32> {
        let name = name.strip_prefix("pg_catalog.").unwrap_or(name);
        CONFIGS.iter().find(|(known, ..)| *known == name).map(|found| found.1)
    }

    /// The dictionary that makes words of such tokens, by its configuration.
    pub fn dictionary(self, kind: Kind) -> Config {
        let is_english = matches!(
            kind,
            Kind::AsciiWord | Kind::Word | Kind::HyphenatedAscii | Kind::Hyphenated | Kind::PartAscii | Kind::Part
        );
        if is_english { self } else { Config::Simple }
    }

    /// `None`: a word that nobody searches for.
    pub fn word(self, kind: Kind, text: &str) -> Option<String> {
        let small = |c: char| {
            let mut small = c.to_lowercase();
            small.next().filter(|_| small.next().is_none()).unwrap_or(c)
        };
        let word: String = text.chars().map(small).collect();
        match self.dictionary(kind) {
            Config::English if english::is_stop_word(&word) => None,
            Config::English if word.len() <= STEMMED_MAX => Some(english::stem(&word)),
            _ => Some(word),
        }
    }

    /// The words of a text, each with its place, from 1.
    pub fn words(self, text: &str) -> Vec<(String, u32)> {
        let mut place = 0;
        let word = |token: Token<'_>| {
            if token.kind.is_nothing() || token.text.len() > WORD_MAX {
                return None;
            }
            place += 1;
            self.word(token.kind, token.text).map(|word| (word, place))
        };
        tokens(text).filter_map(word).collect()
    }
}
