//! What a path is followed with: values on their way, and what was found at its end.

use jiff::tz::TimeZone;

use super::moment::Moment;
use crate::{
    error::Result,
    posix::compile,
    types::{
        Jsonb, Numeric, Value,
        json::{
            Json, Sink, Writer,
            path::{Operator, RegexFlags},
        },
        limit::check_items,
    },
};

/// A value on its way from step to step.
#[derive(Clone, Debug)]
pub(super) enum Item {
    Json(Jsonb),
    Moment(Moment),
}

/// What comes out at the end of the path.
#[derive(Debug)]
pub(super) enum Found {
    /// Only whether there is anything.
    Any(bool),
    All(Vec<Item>),
}

impl Default for Found {
    fn default() -> Found {
        Found::All(Vec::new())
    }
}

impl Found {
    pub fn add(&mut self, item: Item) -> Result<()> {
        match self {
            Found::Any(any) => *any = true,
            Found::All(items) => {
                check_items(items.len() + 1)?;
                items.push(item);
            }
        }
        Ok(())
    }

    /// Whether nothing more is wanted.
    pub fn is_enough(&self) -> bool {
        matches!(self, Found::Any(true))
    }

    pub fn is_empty(&self) -> bool {
        match self {
            Found::Any(any) => !any,
            Found::All(items) => items.is_empty(),
        }
    }

    /// The one boolean or null that was found.
    pub fn truth(&self) -> Option<Option<bool>> {
        let Found::All(items) = self else { return None };
        let [Item::Json(value)] = &items[..] else { return None };
        match value.root().view() {
            Json::Bool(value) => Some(Some(value)),
            Json::Null => Some(None),
            _ => None,
        }
    }

    pub fn values(self) -> Result<Vec<Value>> {
        let Found::All(items) = self else { return Ok(Vec::new()) };
        let value = |item: Item| match item {
            // A copy: what is kept of a document must not keep all of it.
            Item::Json(value) => Ok(Value::Jsonb(value.root().to_jsonb())),
            Item::Moment(moment) => written(|writer| writer.string(&moment.to_text())).map(Value::Jsonb),
        };
        items.into_iter().map(value).collect()
    }
}

pub(super) fn written(write: impl FnOnce(&mut Writer) -> Result<()>) -> Result<Jsonb> {
    let mut writer = Writer::default();
    write(&mut writer)?;
    writer.finish()
}

impl Item {
    pub fn number(number: &Numeric) -> Result<Item> {
        written(|writer| writer.number(number)).map(Item::Json)
    }

    pub fn text(text: &str) -> Result<Item> {
        written(|writer| writer.string(text)).map(Item::Json)
    }

    pub fn truth(value: Option<bool>) -> Result<Item> {
        written(|writer| match value {
            Some(value) => writer.bool(value),
            None => writer.null(),
        })
        .map(Item::Json)
    }

    pub fn view(&self) -> Option<Json<'_>> {
        match self {
            Item::Json(value) => Some(value.root().view()),
            Item::Moment(_) => None,
        }
    }

    pub fn as_number(&self) -> Option<Numeric> {
        match self.view() {
            Some(Json::Number(number)) => Some(number.value()),
            _ => None,
        }
    }

    pub fn as_text(&self) -> Option<&str> {
        match self.view() {
            Some(Json::String(text)) => Some(text),
            _ => None,
        }
    }

    pub fn is_array(&self) -> bool {
        matches!(self.view(), Some(Json::Array(_)))
    }

    pub fn is_container(&self) -> bool {
        matches!(self.view(), Some(Json::Array(_) | Json::Object(_)))
    }

    pub fn array_length(&self) -> Option<usize> {
        match self.view() {
            Some(Json::Array(items)) => Some(items.len()),
            _ => None,
        }
    }

    /// Items of an array or values of an object, by number.
    pub fn part(&self, index: usize) -> Option<Item> {
        let Item::Json(whole) = self else { return None };
        let node = match whole.root().view() {
            Json::Array(items) => items.get(index),
            Json::Object(members) => members.value(index),
            _ => None,
        };
        node.map(|node| Item::Json(whole.part(node)))
    }

    pub fn type_name(&self) -> &'static str {
        match self {
            Item::Json(value) => super::Document::Binary(value.root()).kind().name(),
            Item::Moment(moment) => moment.type_name(),
        }
    }
}

pub(super) fn matches_regex(value: &Item, pattern: &str, flags: RegexFlags) -> Result<Option<bool>> {
    let Some(text) = value.as_text() else { return Ok(None) };
    Ok(Some(compile(pattern, flags.letters())?.is_match(text)?))
}

/// Values of one kind compare, containers do not. Null is unequal to everything else.
pub(super) fn compare(operator: Operator, a: &Item, b: &Item, zone: Option<&TimeZone>) -> Result<Option<bool>> {
    if operator == Operator::StartsWith {
        return Ok(a.as_text().zip(b.as_text()).map(|(text, start)| text.starts_with(start)));
    }
    let order = match (a, b) {
        (Item::Moment(a), Item::Moment(b)) => a.compare(b, zone)?,
        _ => match (a.view(), b.view()) {
            (Some(Json::Null), Some(Json::Null)) => Some(std::cmp::Ordering::Equal),
            (Some(Json::Null), _) | (_, Some(Json::Null)) => return Ok(Some(operator == Operator::NotEqual)),
            (Some(Json::Bool(a)), Some(Json::Bool(b))) => Some(a.cmp(&b)),
            (Some(Json::Number(a)), Some(Json::Number(b))) => Some(a.value().cmp(&b.value())),
            (Some(Json::String(a)), Some(Json::String(b))) => Some(a.cmp(b)),
            _ => None,
        },
    };
    Ok(order.map(|order| match operator {
        Operator::Equal => order.is_eq(),
        Operator::NotEqual => order.is_ne(),
        Operator::Less => order.is_lt(),
        Operator::LessOrEqual => order.is_le(),
        Operator::Greater => order.is_gt(),
        _ => order.is_ge(),
    }))
}
