//! Inverted indexes (GIN): a row has one entry for each *term* of its value, keyed by the term and the row's primary key.
//!
//! | value | its terms | operators that they serve |
//! |---|---|---|
//! | array | the elements | `@>`, `&&` |
//! | `jsonb`, `hstore` | the keys; each scalar together with its nearest key | `@>`, `?`, `?&`, and the one for any key |
//! | `tsvector` | the words | `@@` |
//! | text, with a class of `pg_trgm` | the trigrams | `LIKE`, `ILIKE`, `=`, the similarities (`%`) |
//! | any other (`btree_gin`) | the value | `=` |
//!
//! Terms find candidates only: the condition is evaluated for each row. So a [`Search`] may find too much, and never too little.

use std::collections::BTreeSet;

use super::{KeyColumn, key};
use crate::{
    error::Result,
    interrupt,
    search::trigram::{self, Trigram},
    types::{
        DataType, Value,
        convert::FromValue,
        described::{Described, Item, TsQuery},
        json::{Json, Node},
    },
};

/// Longer terms are cut, and find each other's rows.
const TERM_BYTES_MAX: usize = 160;
/// A text search with more words and operators reads the table.
const QUERY_ITEMS_MAX: usize = 256;

/// Operators of `pg_trgm` with the column on their left. Unless their threshold is 0, they ask for a trigram in common.
pub const SIMILARITIES: [&str; 3] = ["%", "%>", "%>>"];

/// The position of a column in the index, then what was found in its value.
pub type Term = Vec<u8>;

/// A condition on the terms of a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Search<T> {
    Leaf(T),
    /// Without parts: any row may match.
    All(Vec<Search<T>>),
    /// Without parts: no row matches.
    Any(Vec<Search<T>>),
}

/// A term, or all that begin with it.
pub struct Wanted {
    pub term: Term,
    pub is_prefix: bool,
}

/// One column of an inverted index.
#[derive(Clone, Debug)]
pub struct Part {
    pub position: u8,
    pub slot: usize,
    pub ty: DataType,
    pub by_trigrams: bool,
}

impl Part {
    /// Returns true if the terms help with `column operator value`, for a value of type `operand`.
    pub fn serves(&self, operator: &str, operand: DataType) -> bool {
        match (self.ty, operator) {
            _ if self.by_trigrams => {
                (matches!(operator, "~~" | "~~*" | "=") || SIMILARITIES.contains(&operator))
                    && operand == DataType::TEXT
            }
            (DataType::JSONB | DataType::HSTORE, _) => matches!(operator, "@>" | "?" | "?|" | "?&"),
            (DataType::TSVECTOR, _) => operator == "@@" && operand == DataType::TSQUERY,
            (ty, "@>" | "&&") => ty.is_array() && operand == ty,
            (ty, "=") => operand == ty,
            _ => false,
        }
    }

    /// The terms of a value.
    pub fn terms(&self, value: &Value) -> Result<BTreeSet<Term>> {
        match value {
            Value::Null => Ok(BTreeSet::new()),
            Value::Text(text) if self.by_trigrams => Ok(self.of_trigrams(trigram::of(text)?)),
            Value::Array(array) => {
                array.items().filter(|item| !item.is_null()).map(|item| self.scalar("", item, array.element)).collect()
            }
            Value::Jsonb(document) => self.of_document(document.root()),
            Value::Described(Described::TsVector(words)) => {
                Ok(words.words().iter().map(|word| self.word(&word.word)).collect())
            }
            Value::Described(Described::Hstore(pairs)) => {
                let values = pairs.pairs().filter_map(|(key, value)| Some(self.string(key, value?)));
                pairs.pairs().map(|(key, _)| Ok(self.word(key))).chain(values).collect()
            }
            other => Ok(BTreeSet::from([self.scalar("", other, self.ty)?])),
        }
    }

    /// What the terms of a row must be for `column operator operand` to hold.
    pub fn search(&self, operator: &str, operand: &Value) -> Result<Search<Wanted>> {
        let exact = |terms: BTreeSet<Term>| {
            terms.into_iter().map(|term| Search::Leaf(Wanted { term, is_prefix: false })).collect()
        };
        // A string that has no key exists as a key does.
        let exists = |key: &str| Ok(Search::Any(exact([self.word(key), self.string("", key)?].into())));
        Ok(match (operator, operand) {
            (_, Value::Null) => Search::Any(Vec::new()),
            ("~~" | "~~*", Value::Text(pattern)) => Search::All(exact(self.of_trigrams(trigram::of_pattern(pattern)?))),
            ("@@", _) => self.of_query(FromValue::from_value(operand)?),
            ("?", Value::Text(key)) => exists(key)?,
            ("?|" | "?&", Value::Array(keys)) => {
                let keys =
                    keys.items().filter_map(|key| <&str>::from_value(key).ok()).map(exists).collect::<Result<_>>()?;
                if operator == "?|" { Search::Any(keys) } else { Search::All(keys) }
            }
            _ if operator == "&&" || SIMILARITIES.contains(&operator) => Search::Any(exact(self.terms(operand)?)),
            _ => Search::All(exact(self.terms(operand)?)),
        })
    }

    fn of_trigrams(&self, trigrams: BTreeSet<Trigram>) -> BTreeSet<Term> {
        trigrams.iter().map(|trigram| self.word(&String::from_iter(trigram))).collect()
    }

    fn of_document(&self, root: Node<'_>) -> Result<BTreeSet<Term>> {
        let (mut terms, mut open) = (BTreeSet::new(), vec![("", root)]);
        while let Some((key, node)) = open.pop() {
            interrupt::check()?;
            match node.view() {
                Json::Null => {}
                Json::Bool(truth) => terms.extend([self.scalar(key, &Value::Bool(truth), DataType::BOOL)?]),
                Json::Number(number) => {
                    terms.extend([self.scalar(key, &Value::Numeric(number.value()), DataType::NUMERIC)?])
                }
                Json::String(text) => terms.extend([self.string(key, text)?]),
                Json::Array(items) => open.extend(items.iter().map(|item| (key, item))),
                Json::Object(members) => {
                    terms.extend(members.iter().map(|(key, _)| self.word(key)));
                    open.extend(members.iter());
                }
            }
        }
        Ok(terms)
    }

    fn of_query(&self, query: &TsQuery) -> Search<Wanted> {
        if query.items().len() > QUERY_ITEMS_MAX {
            return Search::All(Vec::new());
        }
        let mut operands = Vec::new();
        for item in query.items() {
            let mut take = |count| operands.split_off(operands.len().saturating_sub(count));
            let search = match item {
                Item::Word { word, prefix, .. } => Search::Leaf(Wanted { term: self.word(word), is_prefix: *prefix }),
                Item::And | Item::Phrase(_) => Search::All(take(2)),
                Item::Or => Search::Any(take(2)),
                Item::Not => {
                    take(1);
                    Search::All(Vec::new())
                }
            };
            operands.push(search);
        }
        Search::Any(operands)
    }

    fn word(&self, word: &str) -> Term {
        [self.position, b'w'].into_iter().chain(word.bytes()).take(TERM_BYTES_MAX).collect()
    }

    fn string(&self, key: &str, text: &str) -> Result<Term> {
        self.scalar(key, &Value::text(text), DataType::TEXT)
    }

    /// These sort before words, and so are searched first: a value is rarer than its key.
    fn scalar(&self, key: &str, value: &Value, ty: DataType) -> Result<Term> {
        let mut term: Term = [self.position, b'v'].into_iter().chain(key.bytes().take(TERM_BYTES_MAX / 2)).collect();
        key::put(&mut term, value, &KeyColumn::plain(self.slot, ty))?;
        term.truncate(TERM_BYTES_MAX);
        Ok(term)
    }
}

impl<T> Search<T> {
    /// The same search with other leaves.
    pub fn try_map<U>(self, leaf: &impl Fn(T) -> Result<U>) -> Result<Search<U>> {
        let parts = |parts: Vec<Search<T>>| parts.into_iter().map(|part| part.try_map(leaf)).collect::<Result<_>>();
        Ok(match self {
            Search::Leaf(own) => Search::Leaf(leaf(own)?),
            Search::All(all) => Search::All(parts(all)?),
            Search::Any(any) => Search::Any(parts(any)?),
        })
    }
}
