//! PostgreSQL's regular expressions: POSIX semantics, where a match is the longest (or, with `*?` and its like, the
//! shortest) at the first place where there is one. `regex` finds that place in linear time; it would take the first
//! alternative that fits, so what the match and its groups hold is found here.
//!
//! 1. `syntax` reads the expression into a tree, and the tree is written as `regex` has it (`write`).
//! 2. [`Pattern::find_at`] asks `regex` where a match begins.
//! 3. `submatch` finds where it ends, and its groups, by sets of `places`.
//!
//! `regex` has neither look-around nor back references (`references`): with them each place is tried in turn. Basic expressions are
//! refused (0A000).

mod class;
mod places;
mod references;
mod submatch;
mod syntax;

use std::{
    collections::BTreeMap,
    ops::Range,
    sync::{Arc, LazyLock, Mutex, PoisonError},
};

use regex::{Regex, RegexBuilder};

use self::{
    places::Walker,
    submatch::{Groups, match_at},
    syntax::{Assertion, Node, Options, Preference, invalid},
};
use crate::{error::Result, interrupt};

/// Steps that all matches in a text may take together, beside so many for each of its bytes: a fraction of a second.
const STEPS_MAX: u64 = 5_000_000;
const STEPS_PER_BYTE: u64 = 64;
/// Bytes of a compiled expression.
const COMPILED_BYTES_MAX: usize = 4 << 20;

#[derive(Debug)]
pub struct Pattern {
    /// Matches wherever the expression does; if `is_exact`, nowhere else.
    regex: Regex,
    is_exact: bool,
    node: Node,
    groups: usize,
}

/// One match; group 0 is all of it.
pub struct Match<'t> {
    text: &'t str,
    groups: Groups,
}

/// Compiled patterns, as patterns repeat from row to row. Small, and emptied when full.
static CACHE: LazyLock<Mutex<BTreeMap<(String, String), Arc<Pattern>>>> = LazyLock::new(Mutex::default);
const CACHE_MAX: usize = 128;

/// Compiles a pattern with PostgreSQL's flags (`i`, `n`, `s`, `x`, …; `g` is the caller's).
pub fn compile(pattern: &str, flags: &str) -> Result<Arc<Pattern>> {
    let key = (pattern.to_owned(), flags.to_owned());
    if let Some(found) = CACHE.lock().unwrap_or_else(PoisonError::into_inner).get(&key) {
        return Ok(found.clone());
    }
    let compiled = Arc::new(Pattern::new(pattern, flags)?);
    let mut cache = CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    if cache.len() >= CACHE_MAX {
        cache.clear();
    }
    cache.insert(key, compiled.clone());
    Ok(compiled)
}

impl Pattern {
    fn new(pattern: &str, flags: &str) -> Result<Pattern> {
        let (node, groups, _) = syntax::parse(pattern, Options::read(flags)?)?;
        let mut text = String::new();
        write(&node, &mut text);
        let regex = RegexBuilder::new(&text)
            .size_limit(COMPILED_BYTES_MAX)
            .nest_limit(1000)
            .build()
            .map_err(|_| invalid("regular expression is too complex"))?;
        let is_exact = !node.any(|part| matches!(part, Node::Look { .. } | Node::Reference { .. }));
        Ok(Pattern { regex, is_exact, node, groups })
    }

    pub fn is_match(&self, text: &str) -> Result<bool> {
        Ok(if self.is_exact { self.regex.is_match(text) } else { self.find_at(text, 0)?.is_some() })
    }

    /// The first match that begins at a place or behind it.
    pub fn find_at<'t>(&self, text: &'t str, from: usize) -> Result<Option<Match<'t>>> {
        self.find_within(text, from, &mut steps(text))
    }

    fn find_within<'t>(&self, text: &'t str, from: usize, fuel: &mut u64) -> Result<Option<Match<'t>>> {
        interrupt::check()?;
        if !self.is_exact {
            return self.try_each_place(text, from, fuel);
        }
        let Some(found) = self.regex.find_at(text, from) else { return Ok(None) };
        let mut walker = Walker { text, low: 0, high: text.len(), fuel: *fuel };
        let groups = match_at(&mut walker, &self.node, found.start(), self.groups)?;
        *fuel = walker.fuel;
        // `regex` may have newer tables of characters than the standard library: then its match is taken as it is.
        let groups = groups.unwrap_or_else(|| {
            let mut groups = vec![None; self.groups + 1];
            groups[0] = Some((found.start(), found.end()));
            groups
        });
        Ok(Some(Match { text, groups }))
    }

    fn try_each_place<'t>(&self, text: &'t str, from: usize, fuel: &mut u64) -> Result<Option<Match<'t>>> {
        if !self.regex.is_match_at(text, from) {
            return Ok(None);
        }
        let attempt = if self.node.any(Node::is_reference) { references::match_at } else { match_at };
        for start in (from..=text.len()).filter(|at| text.is_char_boundary(*at)) {
            interrupt::check()?;
            let mut walker = Walker { text, low: 0, high: text.len(), fuel: *fuel };
            let groups = attempt(&mut walker, &self.node, start, self.groups)?;
            *fuel = walker.fuel;
            if let Some(groups) = groups {
                return Ok(Some(Match { text, groups }));
            }
        }
        Ok(None)
    }

    /// All matches from a place on, one behind the other; behind an empty one the search goes on with the next character.
    pub fn matches<'t>(&'t self, text: &'t str, start: usize) -> impl Iterator<Item = Result<Match<'t>>> + 't {
        let mut from = Some(start);
        let mut fuel = steps(text);
        std::iter::from_fn(move || {
            let found = self.find_within(text, from?, &mut fuel);
            from = match &found {
                Ok(Some(found)) => {
                    let range = found.range();
                    match text[range.end..].chars().next() {
                        _ if !range.is_empty() => Some(range.end),
                        Some(c) => Some(range.end + c.len_utf8()),
                        None => None,
                    }
                }
                _ => None,
            };
            found.transpose()
        })
    }
}

fn steps(text: &str) -> u64 {
    STEPS_MAX + STEPS_PER_BYTE * text.len() as u64
}

impl<'t> Match<'t> {
    pub fn range(&self) -> Range<usize> {
        self.range_of(0).unwrap_or(0..0)
    }

    pub fn whole(&self) -> &'t str {
        &self.text[self.range()]
    }

    /// A group's place; `None` when it took no part, or does not exist.
    pub fn range_of(&self, index: usize) -> Option<Range<usize>> {
        self.groups.get(index).copied().flatten().map(|(start, end)| start..end)
    }

    pub fn group(&self, index: usize) -> Option<&'t str> {
        self.range_of(index).map(|range| &self.text[range])
    }

    /// The groups, or the whole match where there are none.
    pub fn texts(&self) -> impl Iterator<Item = Option<&'t str>> {
        let first = usize::from(self.groups.len() > 1);
        (first..self.groups.len()).map(|index| self.group(index))
    }
}

/// Writes an expression as the `regex` crate reads it. Groups need not capture.
fn write(node: &Node, out: &mut String) {
    match node {
        Node::Class(class) => class.write(out),
        Node::Assert(assertion) => out.push_str(match assertion {
            Assertion::TextStart => r"\A",
            Assertion::TextEnd => r"\z",
            Assertion::LineStart => "(?m:^)",
            Assertion::LineEnd => "(?m:$)",
            Assertion::WordStart => r"\b{start}",
            Assertion::WordEnd => r"\b{end}",
            Assertion::WordBoundary => r"\b",
            Assertion::NotWordBoundary => r"\B",
        }),
        Node::Concat(parts) => parts.iter().for_each(|part| write(part, out)),
        Node::Alternate(branches) => {
            out.push_str("(?:");
            for (index, branch) in branches.iter().enumerate() {
                if index > 0 {
                    out.push('|');
                }
                write(branch, out);
            }
            out.push(')');
        }
        Node::Look { .. } => {}
        Node::Reference { .. } => out.push_str("(?s:.*)"),
        Node::Group(_, node) => write_group(node, out),
        Node::Repeat { node, min, max, preference } => {
            write_group(node, out);
            out.push_str(&match max {
                Some(max) => format!("{{{min},{max}}}"),
                None => format!("{{{min},}}"),
            });
            if *preference == Some(Preference::Shortest) {
                out.push('?');
            }
        }
    }
}

fn write_group(node: &Node, out: &mut String) {
    out.push_str("(?:");
    write(node, out);
    out.push(')');
}
