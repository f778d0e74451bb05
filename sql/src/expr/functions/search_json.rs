//! Text search over the keys and values of documents.

use super::{leak, search::chosen_config};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Call, Registry},
    interrupt,
    search::Config,
    types::{
        Value,
        convert::IntoValue,
        described::{Place, TsVector},
        json::{Container, Document, Kind, Sink, TextWriter, Writer},
    },
};

pub(super) fn register(registry: &mut Registry) {
    for ty in ["json", "jsonb"] {
        for (name, filter) in [("to_tsvector".to_owned(), ""), (format!("{ty}_to_tsvector"), ", jsonb")] {
            registry.add(leak(format!("{name}(regconfig, {ty}{filter}) tsvector")), Body::Many(to_tsvector));
            registry.add(leak(format!("{name}({ty}{filter}) tsvector")), Body::Many(to_tsvector)).stable();
        }
    }
}

fn to_tsvector(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    let (config, args) = chosen_config(call, args)?;
    let kinds = args.get(1).map_or(Ok(vec!["string"]), |filter| kinds(Document::of(filter)))?;
    let mut words = Words { config, kinds, found: Vec::new(), before: 0 };
    words.document(Document::of(&args[0]))?;
    TsVector::new(words.found).map(IntoValue::into_value)
}

/// Returns a `json` or `jsonb` in which each string, keys apart, is changed.
pub(super) fn with_strings(document: &Value, change: &dyn Fn(&str) -> Result<String>) -> Result<Value> {
    if let Value::Jsonb(_) = document {
        let mut writer = Writer::default();
        tell_changed(Document::of(document), change, &mut writer)?;
        return writer.finish().map(Value::Jsonb);
    }
    let mut writer = TextWriter::default();
    tell_changed(Document::of(document), change, &mut writer)?;
    Ok(Value::text(writer.out))
}

fn tell_changed(document: Document<'_>, change: &dyn Fn(&str) -> Result<String>, sink: &mut dyn Sink) -> Result<()> {
    interrupt::check()?;
    crate::stack::level(|| match (document.kind(), document) {
        (Kind::Array, _) => {
            sink.begin(Container::Array)?;
            document.items().try_for_each(|item| tell_changed(item, change, sink))?;
            sink.end()
        }
        (Kind::Object, _) => {
            sink.begin(Container::Object)?;
            for member in document.members() {
                let (key, value) = member?;
                sink.key(&key)?;
                tell_changed(value, change, sink)?;
            }
            sink.end()
        }
        (Kind::String, _) => sink.string(&change(&document.to_text()?.unwrap_or_default())?),
        (_, Document::Text(text)) => sink.json(text),
        (_, Document::Binary(node)) => sink.jsonb(node),
    })
}

/// Reads a filter: one name of a kind, or an array of them.
fn kinds(filter: Document<'_>) -> Result<Vec<&'static str>> {
    const KINDS: [&str; 5] = ["all", "key", "string", "numeric", "boolean"];
    let kind = |flag: Document<'_>| {
        let name = flag.to_text()?.unwrap_or_default();
        KINDS.into_iter().find(|kind| kind.eq_ignore_ascii_case(&name)).ok_or_else(|| {
            SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("wrong flag in flag array: \"{name}\""))
        })
    };
    let mut kinds = if filter.kind() == Kind::Array {
        filter.items().map(kind).collect::<Result<_>>()?
    } else {
        vec![kind(filter)?]
    };
    kinds.sort_unstable();
    kinds.dedup();
    Ok(kinds)
}

struct Words {
    config: Config,
    kinds: Vec<&'static str>,
    found: Vec<(String, Vec<Place>)>,
    /// Positions that earlier texts have taken, with a gap behind each, so that no phrase spans two.
    before: u32,
}

impl Words {
    fn document(&mut self, document: Document<'_>) -> Result<()> {
        interrupt::check()?;
        let kind = match document.kind() {
            Kind::Array => return document.items().try_for_each(|item| self.document(item)),
            Kind::Object => {
                return document.members().try_for_each(|member| {
                    let (key, value) = member?;
                    self.text("key", &key);
                    self.document(value)
                });
            }
            Kind::Null => return Ok(()),
            Kind::String => "string",
            Kind::Number => "numeric",
            Kind::Bool => "boolean",
        };
        self.text(kind, &document.to_text()?.unwrap_or_default());
        Ok(())
    }

    fn text(&mut self, kind: &str, text: &str) {
        if !self.kinds.contains(&kind) && !self.kinds.contains(&"all") {
            return;
        }
        let (words, before) = (self.config.words(text), self.before);
        // Stop words count too, and `simple` has none.
        self.before +=
            Config::Simple.words(text).last().map_or(0, |(_, position)| *position) + u32::from(!words.is_empty());
        self.found.extend(words.into_iter().map(|(word, position)| (word, vec![Place::new(before + position, 0)])));
    }
}
