//! How a path is followed through a document.
//!
//! Each step gets one value after the other and gives any number of values to the next. In lax mode arrays are opened where a step
//! is for what they hold, single values count as arrays of one, and what is not there is passed over; in strict mode all of that is an
//! error. Errors within a predicate make it unknown.

use jiff::tz::TimeZone;

use super::{
    invalid,
    item::{Found, Item, compare, matches_regex, written},
    moment::Moment,
};
use crate::{
    error::{Result, SqlError, SqlState},
    interrupt, stack,
    types::{
        Jsonb, Numeric, float,
        json::{
            Container, Json, Sink,
            path::{Level, Method, Operator, Path, Step},
        },
    },
};

/// Why a step cannot go on.
enum Fault {
    /// Predicates and silent functions take it as it is. Without a message where nobody would see it.
    Tolerable(Option<SqlError>),
    Fatal(SqlError),
}

type Outcome<T = ()> = std::result::Result<T, Fault>;

pub(super) struct Query<'a> {
    path: &'a Path,
    root: Item,
    /// `@`
    current: Item,
    variables: Option<Jsonb>,
    /// Errors that can be tolerated get a message.
    tells: bool,
    /// In strict mode too what is not there is passed over within `.**`.
    passes_over: bool,
    /// Of the innermost array that is subscripted, for `last`.
    length: Option<usize>,
    zone: Option<&'a TimeZone>,
    /// What `.keyvalue()` tells objects apart by: the document that they stand in, and its number.
    base: (Jsonb, i64),
    bases: i64,
}

impl From<SqlError> for Fault {
    fn from(error: SqlError) -> Fault {
        Fault::Fatal(error)
    }
}

impl<'a> Query<'a> {
    pub fn new(
        path: &'a Path,
        document: &Jsonb,
        variables: Option<Jsonb>,
        tells: bool,
        zone: Option<&'a TimeZone>,
    ) -> Result<Query<'a>> {
        if variables.as_ref().is_some_and(|variables| !matches!(variables.root().view(), Json::Object(_))) {
            return Err(invalid("\"vars\" argument is not an object")
                .detail("Jsonpath parameters should be encoded as key-value pairs of \"vars\" object."));
        }
        let root = Item::Json(document.clone());
        let bases = if variables.is_some() { 2 } else { 1 };
        Ok(Query {
            path,
            current: root.clone(),
            root,
            variables,
            tells,
            passes_over: !path.strict,
            length: None,
            zone,
            base: (document.clone(), 0),
            bases,
        })
    }

    /// Whether the path could be followed to its end.
    pub fn run(mut self, found: &mut Found) -> Result<bool> {
        let (path, root) = (self.path, self.root.clone());
        let steps = &path.steps;
        let result = if self.path.strict {
            // All of it must be free of errors.
            let mut all = Found::default();
            let result = self.follow(steps, &root, &mut all, false);
            match found {
                Found::Any(any) => *any = !all.is_empty(),
                Found::All(_) => *found = all,
            }
            result
        } else {
            self.follow(steps, &root, found, true)
        };
        match result {
            Ok(()) => Ok(true),
            Err(Fault::Tolerable(None)) => Ok(false),
            Err(Fault::Tolerable(Some(error)) | Fault::Fatal(error)) => Err(error),
        }
    }

    fn fault(&self, state: &'static str, message: impl FnOnce() -> String) -> Fault {
        Fault::Tolerable(self.tells.then(|| SqlError::new(SqlState(state), message())))
    }

    /// Something is not there, or not what the step is for.
    fn absent(&self, state: &'static str, message: impl FnOnce() -> String) -> Outcome {
        if self.passes_over { Ok(()) } else { Err(self.fault(state, message)) }
    }

    fn next(&mut self, rest: &[Step], item: Item, found: &mut Found) -> Outcome {
        match rest {
            [] => Ok(found.add(item)?),
            rest => self.follow(rest, &item, found, !self.path.strict),
        }
    }

    /// Follows the steps from a value on. With `opens` an array stands for what it holds, if the first step is not for arrays.
    fn follow(&mut self, steps: &[Step], item: &Item, found: &mut Found, opens: bool) -> Outcome {
        interrupt::check()?;
        let Some((step, rest)) = steps.split_first() else { return Ok(found.add(item.clone())?) };
        let is_for_arrays = matches!(
            step,
            Step::AnyItem | Step::Items(_) | Step::Within(..) | Step::Method(Method::Size | Method::Type)
        );
        let is_accessor =
            matches!(step, Step::Key(_) | Step::AnyKey | Step::Filter(_) | Step::Method(_) | Step::DateTime(_));
        if opens && is_accessor && !is_for_arrays && item.is_array() {
            return self.each(steps, item, found, false);
        }
        stack::level(|| match step {
            step if step.is_predicate() => {
                let truth = self.test(step, item)?;
                self.next(rest, Item::truth(truth)?, found)
            }
            Step::Root => {
                let root = self.root.clone();
                if let Item::Json(document) = &root {
                    let outer = std::mem::replace(&mut self.base, (document.clone(), 0));
                    let result = self.next(rest, root, found);
                    self.base = outer;
                    return result;
                }
                self.next(rest, root, found)
            }
            Step::Current => self.next(rest, self.current.clone(), found),
            Step::Last => {
                let length = self.length.ok_or_else(|| SqlError::internal("LAST outside of a subscript"))?;
                self.next(rest, Item::number(&Numeric::from(length as i64 - 1))?, found)
            }
            Step::Null => self.next(rest, Item::truth(None)?, found),
            Step::Bool(value) => self.next(rest, Item::truth(Some(*value))?, found),
            Step::Number(number) => self.next(rest, Item::number(number)?, found),
            Step::String(text) => self.next(rest, Item::text(text)?, found),
            Step::Variable(name) => self.variable(name, rest, found),
            Step::Binary(operator, left, right) => {
                let result = self.calculate(*operator, left, right, item)?;
                self.next(rest, Item::number(&result)?, found)
            }
            Step::Sign { negative, operand } => self.signed(*negative, operand, rest, item, found),
            accessor => self.access(accessor, rest, item, found),
        })
    }

    fn access(&mut self, step: &Step, rest: &[Step], item: &Item, found: &mut Found) -> Outcome {
        let is_lax = !self.path.strict;
        match (step, item.view()) {
            (Step::Key(key), Some(Json::Object(members))) => match (members.get(key), item) {
                (Some(node), Item::Json(whole)) => self.next(rest, Item::Json(whole.part(node)), found),
                _ => self.absent("2203A", || format!("JSON object does not contain key \"{key}\"")),
            },
            (Step::Key(_), _) => {
                self.absent("2203A", || "jsonpath member accessor can only be applied to an object".into())
            }
            (Step::AnyKey, Some(Json::Object(_))) | (Step::AnyItem, Some(Json::Array(_))) => {
                self.each(rest, item, found, is_lax)
            }
            (Step::AnyKey, _) => {
                self.absent("2203C", || "jsonpath wildcard member accessor can only be applied to an object".into())
            }
            (Step::AnyItem, _) if is_lax => self.next(rest, item.clone(), found),
            (Step::AnyItem, _) => {
                self.absent("22039", || "jsonpath wildcard array accessor can only be applied to an array".into())
            }
            (Step::Items(subscripts), view) => {
                let length = match view {
                    Some(Json::Array(items)) => items.len(),
                    _ if is_lax => 1,
                    _ => {
                        return self
                            .absent("22039", || "jsonpath array accessor can only be applied to an array".into());
                    }
                };
                let outer = self.length.replace(length);
                let result = subscripts.iter().try_for_each(|subscript| match found.is_enough() {
                    true => Ok(()),
                    false => self.items(subscript, length, rest, item, found),
                });
                self.length = outer;
                result
            }
            (Step::Within(first, last), _) => {
                let outer = std::mem::replace(&mut self.passes_over, true);
                let mut result = if *first == Level::At(0) { self.next(rest, item.clone(), found) } else { Ok(()) };
                if result.is_ok() && !found.is_enough() {
                    result = self.within(rest, item, found, 1, (*first, *last), is_lax);
                }
                self.passes_over = outer;
                result
            }
            (Step::Filter(predicate), _) => {
                let outer = std::mem::replace(&mut self.current, item.clone());
                let truth = predicate.first().map_or(Ok(None), |predicate| self.test(predicate, item));
                self.current = outer;
                if truth? == Some(true) { self.next(rest, item.clone(), found) } else { Ok(()) }
            }
            (Step::Method(Method::KeyValue), _) => self.key_values(rest, item, found),
            (Step::Method(method), _) => match self.method(*method, item)? {
                Some(result) => self.next(rest, result, found),
                None => Ok(()),
            },
            (Step::DateTime(template), _) => {
                let Some(text) = item.as_text() else {
                    let message = || "jsonpath item method .datetime() can only be applied to a string".into();
                    return Err(self.fault("22031", message));
                };
                let read = Moment::read(text, template.as_deref());
                let moment = read.map_err(|error| Fault::Tolerable(self.tells.then_some(error)))?;
                self.next(rest, Item::Moment(moment), found)
            }
            _ => Err(SqlError::internal("a step of a path that leads nowhere").into()),
        }
    }

    /// Follows the steps from each part of an array or object on.
    fn each(&mut self, steps: &[Step], item: &Item, found: &mut Found, opens: bool) -> Outcome {
        self.within(steps, item, found, 1, (Level::At(1), Level::At(1)), opens)
    }

    /// The same for parts of parts, as far as they lie between two levels. From `last` to `last`: for those that have no parts.
    fn within(
        &mut self,
        steps: &[Step],
        item: &Item,
        found: &mut Found,
        level: u32,
        levels: (Level, Level),
        opens: bool,
    ) -> Outcome {
        let (first, last) = levels;
        if Level::At(level) > last {
            return Ok(());
        }
        let mut index = 0;
        while let Some(part) = item.part(index) {
            index += 1;
            if Level::At(level) >= first || levels == (Level::Last, Level::Last) && !part.is_container() {
                self.follow(steps, &part, found, opens)?;
            }
            if found.is_enough() {
                break;
            }
            if part.is_container() {
                stack::level(|| self.within(steps, &part, found, level + 1, levels, opens))?;
            }
            if found.is_enough() {
                break;
            }
        }
        Ok(())
    }

    /// `[from to to]`
    fn items(
        &mut self,
        (from, to): &(Vec<Step>, Option<Vec<Step>>),
        length: usize,
        rest: &[Step],
        item: &Item,
        found: &mut Found,
    ) -> Outcome {
        let from = self.index(from, item)?;
        let to = to.as_ref().map_or(Ok(from), |to| self.index(to, item))?;
        if from < 0 || from > to || to >= length as i64 {
            self.absent("22033", || "jsonpath array subscript is out of bounds".into())?;
        }
        for index in from.max(0)..=to.min(length as i64 - 1) {
            let part = if item.is_array() { item.part(index as usize) } else { Some(item.clone()) };
            if let Some(part) = part {
                self.next(rest, part, found)?;
            }
            if found.is_enough() {
                break;
            }
        }
        Ok(())
    }

    fn index(&mut self, steps: &[Step], item: &Item) -> Outcome<i64> {
        let values = self.collect(steps, item, false)?;
        let number = match &values[..] {
            [value] => value.as_number(),
            _ => None,
        };
        let number = number
            .ok_or_else(|| self.fault("22033", || "jsonpath array subscript is not a single numeric value".into()))?;
        let index = number.trunc(0).to_i64().filter(|index| i32::try_from(*index).is_ok());
        index.ok_or_else(|| self.fault("22033", || "jsonpath array subscript is out of integer range".into()))
    }

    fn variable(&mut self, name: &str, rest: &[Step], found: &mut Found) -> Outcome {
        let Some(variables) = self.variables.clone() else { return self.next(rest, Item::truth(None)?, found) };
        let value = match variables.root().view() {
            Json::Object(members) => members.get(name).map(|node| variables.part(node)),
            _ => None,
        };
        let value = value.ok_or_else(|| {
            SqlError::new(SqlState::UNDEFINED_OBJECT, format!("could not find jsonpath variable \"{name}\""))
        })?;
        let outer = std::mem::replace(&mut self.base, (variables, 1));
        let result = self.next(rest, Item::Json(value), found);
        self.base = outer;
        result
    }

    /// All values that steps give; with `opens` what arrays among them hold, in lax mode.
    fn collect(&mut self, steps: &[Step], item: &Item, opens: bool) -> Outcome<Vec<Item>> {
        let mut found = Found::default();
        self.follow(steps, item, &mut found, !self.path.strict)?;
        let Found::All(items) = found else { return Ok(Vec::new()) };
        if !opens || self.path.strict || !items.iter().any(Item::is_array) {
            return Ok(items);
        }
        let mut opened = Found::default();
        for item in items {
            if item.is_array() { self.each(&[], &item, &mut opened, false)? } else { opened.add(item)? }
        }
        Ok(if let Found::All(items) = opened { items } else { Vec::new() })
    }

    fn calculate(&mut self, operator: Operator, left: &[Step], right: &[Step], item: &Item) -> Outcome<Numeric> {
        let operands = [("left", self.collect(left, item, true)?), ("right", self.collect(right, item, true)?)];
        let mut numbers = Vec::with_capacity(2);
        for (side, values) in operands {
            let number = if let [value] = &values[..] { value.as_number() } else { None };
            numbers.push(number.ok_or_else(|| {
                let symbol = operator.symbol();
                let message = || format!("{side} operand of jsonpath operator {symbol} is not a single numeric value");
                self.fault("22038", message)
            })?);
        }
        let (a, b) = (&numbers[0], &numbers[1]);
        let result = match operator {
            Operator::Add => a.add(b),
            Operator::Subtract => a.sub(b),
            Operator::Multiply => a.mul(b),
            Operator::Divide => a.div(b),
            _ => a.rem(b),
        };
        result.map_err(|error| Fault::Tolerable(self.tells.then_some(error)))
    }

    fn signed(&mut self, negative: bool, operand: &[Step], rest: &[Step], item: &Item, found: &mut Found) -> Outcome {
        for value in self.collect(operand, item, true)? {
            let Some(number) = value.as_number() else {
                // Whether something is there does not depend on its kind.
                if rest.is_empty() && matches!(found, Found::Any(_)) {
                    continue;
                }
                let sign = if negative { '-' } else { '+' };
                let message = || format!("operand of unary jsonpath operator {sign} is not a numeric value");
                return Err(self.fault("2203B", message));
            };
            self.next(rest, Item::number(&if negative { number.neg() } else { number })?, found)?;
            if found.is_enough() {
                break;
            }
        }
        Ok(())
    }

    /// A method that gives one value; none where it is not for this one, and that does not matter.
    fn method(&mut self, method: Method, item: &Item) -> Outcome<Option<Item>> {
        let name = method.name();
        let number = match method {
            Method::Type => return Ok(Some(Item::text(item.type_name())?)),
            Method::Size => match item.array_length() {
                Some(length) => Numeric::from(length as i64),
                None if !self.path.strict => Numeric::from(1i64),
                None => {
                    let message = || format!("jsonpath item method .{name}() can only be applied to an array");
                    return self.absent("22039", message).map(|()| None);
                }
            },
            Method::Double => self.double(item)?,
            _ => {
                let number = item.as_number().ok_or_else(|| {
                    let message = || format!("jsonpath item method .{name}() can only be applied to a numeric value");
                    self.fault("22036", message)
                })?;
                match method {
                    Method::Abs => number.abs(),
                    Method::Floor => number.floor(),
                    _ => number.ceil(),
                }
            }
        };
        Ok(Some(Item::number(&number)?))
    }

    fn double(&self, item: &Item) -> Outcome<Numeric> {
        let double = |text: &str| float::parse_f64(text).ok().filter(|value| value.is_finite());
        if let Some(number) = item.as_number() {
            return match double(&number.to_string()) {
                Some(_) => Ok(number),
                None => Err(self.fault("22036", || {
                    "numeric argument of jsonpath item method .double() is out of range for type double precision"
                        .into()
                })),
            };
        }
        let Some(text) = item.as_text() else {
            return Err(self.fault("22036", || {
                "jsonpath item method .double() can only be applied to a string or numeric value".into()
            }));
        };
        let value = double(text).ok_or_else(|| {
            self.fault("22036", || {
                "string argument of jsonpath item method .double() is not a valid representation of a double precision \
                 number"
                    .into()
            })
        })?;
        Ok(Numeric::from_f64(value)?)
    }

    /// An object for each member, with a number that tells where it stood.
    fn key_values(&mut self, rest: &[Step], item: &Item, found: &mut Found) -> Outcome {
        let (Item::Json(object), Some(Json::Object(members))) = (item, item.view()) else {
            let message = || "jsonpath item method .keyvalue() can only be applied to an object".into();
            return Err(self.fault("2203C", message));
        };
        let (base, number) = &self.base;
        let place = (object.as_bytes().as_ptr() as usize).wrapping_sub(base.as_bytes().as_ptr() as usize);
        let place = if place < base.as_bytes().len() { place as i64 } else { 0 };
        let id = Numeric::from(number * 10_000_000_000 + place);
        for (key, value) in members.iter() {
            let pair = written(|writer| {
                writer.begin(Container::Object)?;
                writer.key("id")?;
                writer.number(&id)?;
                writer.key("key")?;
                writer.string(key)?;
                writer.key("value")?;
                writer.jsonb(value)?;
                writer.end()
            })?;
            let outer = std::mem::replace(&mut self.base, (pair.clone(), self.bases));
            self.bases += 1;
            let result = self.next(rest, Item::Json(pair), found);
            self.base = outer;
            result?;
            if found.is_enough() {
                break;
            }
        }
        Ok(())
    }

    /// Whether a predicate holds; `None`: unknown.
    fn test(&mut self, predicate: &Step, item: &Item) -> Result<Option<bool>> {
        let truth = |this: &mut Self, steps: &[Step]| steps.first().map_or(Ok(None), |step| this.test(step, item));
        stack::level(|| match predicate {
            Step::Binary(operator @ (Operator::And | Operator::Or), left, right) => {
                let decides = *operator == Operator::Or;
                let left = truth(self, left)?;
                if left == Some(decides) {
                    return Ok(left);
                }
                let right = truth(self, right)?;
                Ok(if right == Some(!decides) { left } else { right })
            }
            Step::Not(operand) => Ok(truth(self, operand)?.map(|truth| !truth)),
            Step::IsUnknown(operand) => Ok(Some(truth(self, operand)?.is_none())),
            Step::Exists(operand) => {
                let mut found = if self.path.strict { Found::default() } else { Found::Any(false) };
                let opens = !self.path.strict;
                let result = self.quietly(|this| this.follow(operand, item, &mut found, opens))?;
                Ok(result.map(|()| !found.is_empty()))
            }
            Step::LikeRegex { operand, pattern, flags } => {
                let Some(values) = self.quietly(|this| this.collect(operand, item, true))? else { return Ok(None) };
                self.any(values.iter().map(|value| matches_regex(value, pattern, *flags)))
            }
            Step::Binary(operator, left, right) => {
                let Some(left) = self.quietly(|this| this.collect(left, item, true))? else { return Ok(None) };
                let opens = *operator != Operator::StartsWith;
                let Some(right) = self.quietly(|this| this.collect(right, item, opens))? else { return Ok(None) };
                let zone = self.zone;
                let pairs = left.iter().flat_map(|a| right.iter().map(move |b| (a, b)));
                self.any(pairs.map(|(a, b)| compare(*operator, a, b, zone)))
            }
            _ => Err(SqlError::internal("no predicate")),
        })
    }

    /// Errors that can be tolerated give `None`.
    fn quietly<T>(&mut self, work: impl FnOnce(&mut Self) -> Outcome<T>) -> Result<Option<T>> {
        let outer = std::mem::replace(&mut self.tells, false);
        let result = work(self);
        self.tells = outer;
        match result {
            Ok(value) => Ok(Some(value)),
            Err(Fault::Tolerable(_)) => Ok(None),
            Err(Fault::Fatal(error)) => Err(error),
        }
    }

    /// Whether one of the tests holds. In strict mode none of them may be unknown.
    fn any(&self, tests: impl Iterator<Item = Result<Option<bool>>>) -> Result<Option<bool>> {
        let mut truth = Some(false);
        for test in tests {
            interrupt::check()?;
            match test? {
                None if self.path.strict => return Ok(None),
                Some(true) if !self.path.strict => return Ok(Some(true)),
                Some(true) => truth = Some(true),
                None => truth = None,
                Some(false) => {}
            }
        }
        Ok(truth)
    }
}
