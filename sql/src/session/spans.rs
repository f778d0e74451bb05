//! The span of a statement: whether it has one, whose child that is, and what it tells.

use base::trace::{Attribute, OpenSpan, Traceparent};

use super::{Session, Statement};
use crate::shared::statistics::fingerprint;

/// So much of each end of a text is searched for a comment: the text may hold many statements.
const COMMENT_BYTES_MAX: usize = 4 << 10;
/// Letters of a span's name.
const VERB_MAX: usize = 16;

pub(super) fn begin(session: &Session, statement: &Statement) -> Option<OpenSpan> {
    let tracer = session.database.options.tracer.as_ref()?;
    let set = || Traceparent::parse(session.variables.settings.get("locus.traceparent"));
    let mut text = String::new();
    let mut span = tracer.sample(in_comment(&statement.parsed.source).or_else(set), || {
        text = fingerprint(&statement.text);
        verb(&text)
    })?;
    span.set("db.system.name", Attribute::Text("locus".into()));
    span.set("db.namespace", Attribute::Text(session.activity.database.name.clone()));
    span.set("db.query.text", Attribute::Text(text));
    span.set("locus.pid", Attribute::Number(session.activity.pid.unsigned_abs().into()));
    Some(span)
}

fn verb(text: &str) -> String {
    let letters = text.trim_start_matches(['(', ' ']).chars().take_while(char::is_ascii_alphabetic);
    let verb = letters.take(VERB_MAX).collect::<String>().to_ascii_uppercase();
    if verb.is_empty() { "statement".to_owned() } else { verb }
}

/// Finds `traceparent='…'` in a comment with which the text ends or begins, as sqlcommenter writes it.
fn in_comment(text: &str) -> Option<Traceparent> {
    let head = text[..text.floor_char_boundary(COMMENT_BYTES_MAX)].trim_start();
    let tail = &text[text.ceil_char_boundary(text.len().saturating_sub(COMMENT_BYTES_MAX))..];
    let tail = tail.trim_end_matches(|letter: char| letter == ';' || letter.is_whitespace());
    let last = tail.strip_suffix("*/").and_then(|rest| Some(rest.rsplit_once("/*")?.1));
    let first = head.strip_prefix("/*").and_then(|rest| Some(rest.split_once("*/")?.0));
    let mut pairs = last.into_iter().chain(first).flat_map(|comment| comment.split(','));
    pairs.find_map(|pair| Traceparent::parse(pair.trim().strip_prefix("traceparent='")?.strip_suffix('\'')?))
}
