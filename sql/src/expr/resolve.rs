//! Which of several functions of one name a call means: PostgreSQL's rules (manual, section 10.2 and 10.3; the order of the
//! steps is that of `func_select_candidate`).

use super::{
    FunctionId, cast,
    function::{self, Function, Resolved},
};
use crate::{
    error::{SqlError, SqlState},
    types::{DataType, convert::CastContext, registry},
};

pub(crate) const UNDETERMINED: &str = "could not determine polymorphic type because input has type unknown";

pub(crate) enum Selection {
    One(Resolved),
    None,
    Ambiguous,
    /// A polymorphic type could not be determined.
    Undetermined(String),
}

/// A function with its arguments expanded to the number of actual ones.
struct Candidate {
    id: FunctionId,
    args: Vec<DataType>,
}

pub(crate) fn select(ids: &[FunctionId], actual: &[DataType], operator: bool) -> Selection {
    let candidates: Vec<Candidate> = ids.iter().filter_map(|id| expand(*id, actual.len())).collect();
    if let Some(exact) = exact(&candidates, actual, operator) {
        return finish(exact, actual);
    }
    let matching: Vec<Candidate> = candidates.into_iter().filter(|candidate| accepts(candidate, actual)).collect();
    match narrow(matching, actual) {
        Ok(Some(candidate)) => finish(&candidate, actual),
        Ok(None) => Selection::None,
        Err(()) => Selection::Ambiguous,
    }
}

/// Chooses among functions that are not all of the registry, by what each declares for these arguments: its place among them, or
/// `None` where no one fits. `Err`: more than one is left.
pub(crate) fn choose(declared: &[Vec<DataType>], actual: &[DataType]) -> Result<Option<usize>, ()> {
    let candidates = declared.iter().enumerate();
    let candidates: Vec<Candidate> =
        candidates.map(|(place, args)| Candidate { id: FunctionId(place as u32), args: args.clone() }).collect();
    if let Some(exact) = exact(&candidates, actual, false) {
        let is_alone = declared.iter().filter(|other| **other == exact.args).count() == 1;
        return if is_alone { Ok(Some(exact.id.0 as usize)) } else { Err(()) };
    }
    let matching = candidates.into_iter().filter(|candidate| accepts(candidate, actual)).collect();
    Ok(narrow(matching, actual)?.map(|candidate| candidate.id.0 as usize))
}

/// What a function of the registry declares for so many arguments.
pub(crate) fn declared(id: FunctionId, count: usize) -> Option<Vec<DataType>> {
    expand(id, count).map(|candidate| candidate.args)
}

/// Declared types and a result type without polymorphic ones; `None` where those cannot be determined.
pub(crate) fn concrete(
    declared: &[DataType],
    actual: &[DataType],
    returns: DataType,
) -> Option<(Vec<DataType>, DataType)> {
    let tied = |ty: DataType| if ty == DataType::ANYNONARRAY { DataType::ANYELEMENT } else { ty };
    let solved = Polymorphic::solve(&declared.iter().copied().map(tied).collect::<Vec<_>>(), actual).ok()?;
    let declared = declared.iter().zip(actual).map(|(declared, actual)| match *declared {
        DataType::ANY | DataType::ANYNONARRAY => *actual,
        other => solved.replace(other),
    });
    Some((declared.collect(), solved.replace(tied(returns))))
}

fn expand(id: FunctionId, count: usize) -> Option<Candidate> {
    let function: &Function = function::get(id);
    let mut args = function.args.clone();
    if function.variadic {
        let last = *args.last()?;
        // `f(VARIADIC any)` needs at least one; so do the others, as in PostgreSQL.
        if count < args.len() {
            return None;
        }
        args.resize(count, last);
    }
    (args.len() == count).then_some(Candidate { id, args })
}

fn exact<'a>(candidates: &'a [Candidate], actual: &[DataType], operator: bool) -> Option<&'a Candidate> {
    if let Some(found) = candidates.iter().find(|candidate| candidate.args == actual) {
        return Some(found);
    }
    // Of a binary operator, an unknown side is first taken to have the other's type.
    let assumed = match actual {
        [DataType::UNKNOWN, other] | [other, DataType::UNKNOWN] if operator => *other,
        _ => return None,
    };
    if assumed == DataType::UNKNOWN {
        return None;
    }
    candidates.iter().find(|candidate| candidate.args.iter().all(|arg| *arg == assumed))
}

/// Whether every argument can be implicitly coerced.
fn accepts(candidate: &Candidate, actual: &[DataType]) -> bool {
    candidate.args.iter().zip(actual).all(|(declared, actual)| accepts_one(*actual, *declared))
        && !matches!(Polymorphic::solve(&candidate.args, actual), Err(Conflict::Mismatch))
}

fn accepts_one(actual: DataType, declared: DataType) -> bool {
    if actual == DataType::UNKNOWN || declared == DataType::ANY {
        return true;
    }
    match declared {
        DataType::ANYELEMENT | DataType::ANYCOMPATIBLE => true,
        DataType::ANYENUM => actual.is_enum(),
        DataType::ANYARRAY | DataType::ANYCOMPATIBLEARRAY => actual.is_array(),
        DataType::ANYCOMPATIBLENONARRAY => !actual.is_array(),
        DataType::ANYRANGE | DataType::ANYCOMPATIBLERANGE => actual.is_range(),
        DataType::ANYMULTIRANGE | DataType::ANYCOMPATIBLEMULTIRANGE => actual.is_multirange(),
        _ => cast::can_cast(actual, declared, CastContext::Implicit),
    }
}

/// `Ok(None)`: nothing matched; `Err`: more than one is left.
fn narrow(candidates: Vec<Candidate>, actual: &[DataType]) -> Result<Option<Candidate>, ()> {
    type Step = fn(Vec<Candidate>, &[DataType]) -> Vec<Candidate>;
    let steps: [Step; 4] = [most_exact, most_preferred, by_unknown_category, as_known_type];
    let mut left = candidates;
    if left.is_empty() {
        return Ok(None);
    }
    for step in steps {
        if left.len() > 1 {
            left = step(left, actual);
        }
    }
    if left.len() == 1 { Ok(left.pop()) } else { Err(()) }
}

fn keep_best(candidates: Vec<Candidate>, score: impl Fn(&Candidate) -> usize) -> Vec<Candidate> {
    let best = candidates.iter().map(&score).max().unwrap_or(0);
    candidates.into_iter().filter(|candidate| score(candidate) == best).collect()
}

fn most_exact(candidates: Vec<Candidate>, actual: &[DataType]) -> Vec<Candidate> {
    keep_best(candidates, |candidate| {
        candidate
            .args
            .iter()
            .zip(actual)
            .filter(|(declared, actual)| **actual != DataType::UNKNOWN && declared == actual)
            .count()
    })
}

fn most_preferred(candidates: Vec<Candidate>, actual: &[DataType]) -> Vec<Candidate> {
    keep_best(candidates, |candidate| {
        candidate
            .args
            .iter()
            .zip(actual)
            .filter(|(declared, actual)| {
                **actual != DataType::UNKNOWN
                    && (declared == actual
                        || (registry::category(**declared) == registry::category(**actual)
                            && registry::is_preferred(**declared)))
            })
            .count()
    })
}

/// For each unknown argument: a string where any candidate takes one, else the category that all agree on; then the
/// preferred type of the category where any candidate takes it.
fn by_unknown_category(candidates: Vec<Candidate>, actual: &[DataType]) -> Vec<Candidate> {
    let unknown: Vec<usize> = (0..actual.len()).filter(|slot| actual[*slot] == DataType::UNKNOWN).collect();
    let mut wanted = Vec::new();
    for slot in &unknown {
        let categories: Vec<char> = candidates.iter().map(|c| registry::category(c.args[*slot])).collect();
        let category = if categories.contains(&'S') { 'S' } else { categories[0] };
        if category != 'S' && categories.iter().any(|other| *other != category) {
            return candidates;
        }
        let preferred = candidates
            .iter()
            .any(|c| registry::category(c.args[*slot]) == category && registry::is_preferred(c.args[*slot]));
        wanted.push((*slot, category, preferred));
    }
    let fits = |candidate: &Candidate| {
        wanted.iter().all(|(slot, category, preferred)| {
            let declared = candidate.args[*slot];
            registry::category(declared) == *category && (!preferred || registry::is_preferred(declared))
        })
    };
    if unknown.is_empty() || !candidates.iter().any(fits) {
        return candidates;
    }
    candidates.into_iter().filter(|candidate| fits(candidate)).collect()
}

/// Where all known arguments have one type, the unknown ones are taken to have it too.
fn as_known_type(candidates: Vec<Candidate>, actual: &[DataType]) -> Vec<Candidate> {
    let mut known = actual.iter().filter(|ty| **ty != DataType::UNKNOWN);
    let Some(first) = known.next() else { return candidates };
    if known.any(|ty| ty != first) || !actual.contains(&DataType::UNKNOWN) {
        return candidates;
    }
    let assumed = vec![*first; actual.len()];
    if candidates.iter().filter(|candidate| accepts(candidate, &assumed)).count() != 1 {
        return candidates;
    }
    candidates.into_iter().filter(|candidate| accepts(candidate, &assumed)).collect()
}

fn finish(candidate: &Candidate, actual: &[DataType]) -> Selection {
    let function = function::get(candidate.id);
    let solved = match Polymorphic::solve(&candidate.args, actual) {
        Ok(solved) => solved,
        Err(Conflict::Mismatch) => return Selection::None,
        Err(Conflict::Unknown) => {
            return Selection::Undetermined(UNDETERMINED.to_owned());
        }
    };
    let arg_types = candidate
        .args
        .iter()
        .zip(actual)
        .map(|(declared, actual)| match *declared {
            DataType::ANY => *actual,
            DataType::ANYNONARRAY if *actual == DataType::UNKNOWN => DataType::TEXT,
            DataType::ANYNONARRAY => *actual,
            other => solved.replace(other),
        })
        .collect();
    Selection::One(Resolved { id: candidate.id, arg_types, return_type: solved.replace(function.returns) })
}

/// What the polymorphic types of one call stand for: `anyelement`, `anyarray` and `anyrange` are tied exactly, the `anycompatible` ones
/// by their common type.
struct Polymorphic {
    exact: Option<DataType>,
    compatible: Option<DataType>,
    /// The range of each of the two; several types of ranges may have the same values.
    exact_range: Option<DataType>,
    compatible_range: Option<DataType>,
}

enum Conflict {
    Mismatch,
    Unknown,
}

impl Polymorphic {
    fn solve(declared: &[DataType], actual: &[DataType]) -> Result<Polymorphic, Conflict> {
        let mut exact: Option<DataType> = None;
        let mut compatible: Vec<DataType> = Vec::new();
        let (mut has_exact, mut has_compatible) = (false, false);
        for (declared, actual) in declared.iter().zip(actual) {
            let element = match *declared {
                DataType::ANYARRAY | DataType::ANYCOMPATIBLEARRAY => actual.element(),
                DataType::ANYRANGE
                | DataType::ANYMULTIRANGE
                | DataType::ANYCOMPATIBLERANGE
                | DataType::ANYCOMPATIBLEMULTIRANGE => actual.range_values(),
                DataType::ANYCOMPATIBLENONARRAY
                | DataType::ANYELEMENT
                | DataType::ANYCOMPATIBLE
                | DataType::ANYENUM => Some(*actual),
                _ => continue,
            }
            .filter(|ty| *ty != DataType::UNKNOWN);
            if !declared.is_compatible_family() {
                has_exact = true;
                match (exact, element) {
                    (Some(known), Some(new)) if known != new => return Err(Conflict::Mismatch),
                    (None, Some(new)) => exact = Some(new),
                    _ => {}
                }
            } else {
                has_compatible = true;
                compatible.extend(element);
            }
        }
        if has_exact && exact.is_none() {
            // Nothing is taken for an enumeration.
            let needs_enum = declared.contains(&DataType::ANYENUM);
            return Err(if needs_enum { Conflict::Mismatch } else { Conflict::Unknown });
        }
        let compatible = match (has_compatible, compatible.is_empty()) {
            (false, _) => None,
            (true, true) => Some(DataType::TEXT),
            (true, false) => Some(cast::common_type(&compatible).map_err(|_| Conflict::Mismatch)?),
        };
        let range_of = |kinds| the_range(kinds, declared, actual);
        let compatible_range = range_of([DataType::ANYCOMPATIBLERANGE, DataType::ANYCOMPATIBLEMULTIRANGE])?;
        // A range is never converted, so it tells the common type.
        if compatible_range.is_some_and(|range| range.range_values() != compatible) {
            return Err(Conflict::Mismatch);
        }
        let exact_range = range_of([DataType::ANYRANGE, DataType::ANYMULTIRANGE])?;
        Ok(Polymorphic { exact, compatible, exact_range, compatible_range })
    }

    fn replace(&self, ty: DataType) -> DataType {
        let array = |element: Option<DataType>| element.and_then(DataType::array);
        match ty {
            DataType::ANYELEMENT | DataType::ANYENUM => self.exact,
            DataType::ANYARRAY => array(self.exact),
            DataType::ANYRANGE => self.exact_range,
            DataType::ANYMULTIRANGE => self.exact_range.and_then(DataType::multirange),
            DataType::ANYCOMPATIBLE | DataType::ANYCOMPATIBLENONARRAY => self.compatible,
            DataType::ANYCOMPATIBLERANGE => self.compatible_range,
            DataType::ANYCOMPATIBLEMULTIRANGE => self.compatible_range.and_then(DataType::multirange),
            DataType::ANYCOMPATIBLEARRAY => array(self.compatible),
            other => Some(other),
        }
        .unwrap_or(ty)
    }
}

/// The one type of ranges that the arguments have which are declared as one of `kinds`; `None` where none is.
fn the_range(kinds: [DataType; 2], declared: &[DataType], actual: &[DataType]) -> Result<Option<DataType>, Conflict> {
    if !declared.iter().any(|ty| kinds.contains(ty)) {
        return Ok(None);
    }
    let given = declared.iter().zip(actual).filter(|(declared, _)| kinds.contains(declared));
    let mut ranges = given.filter_map(|(_, actual)| actual.range());
    let first = ranges.next().ok_or(Conflict::Unknown)?;
    if ranges.all(|other| other == first) { Ok(Some(first)) } else { Err(Conflict::Mismatch) }
}

pub(crate) fn function_error(name: &str, schema: Option<&str>, args: &[DataType], found: Selection) -> SqlError {
    let types: Vec<String> = args.iter().map(DataType::to_string).collect();
    function_call_error(name, schema, &types, found)
}

/// The same with arguments as they were given: `name => type`.
pub(crate) fn function_call_error(name: &str, schema: Option<&str>, types: &[String], found: Selection) -> SqlError {
    let name = match schema {
        Some(schema) => format!("{schema}.{name}"),
        None => name.to_owned(),
    };
    no_match("function", &format!("{name}({})", types.join(", ")), false, found)
}

pub(crate) fn operator_error(name: &str, left: Option<DataType>, right: DataType, found: Selection) -> SqlError {
    let call = match left {
        Some(left) => format!("{left} {name} {right}"),
        None => format!("{name} {right}"),
    };
    no_match("operator", &call, left.is_none(), found)
}

fn no_match(what: &str, call: &str, prefix: bool, found: Selection) -> SqlError {
    let function = what == "function";
    match found {
        Selection::Ambiguous => {
            let message = if function {
                format!("function {call} is not unique")
            } else {
                format!("operator is not unique: {call}")
            };
            SqlError::new(SqlState::AMBIGUOUS_FUNCTION, message)
                .hint(format!("Could not choose a best candidate {what}. You might need to add explicit type casts."))
        }
        Selection::Undetermined(message) => SqlError::new(SqlState::DATATYPE_MISMATCH, message),
        Selection::One(_) | Selection::None => {
            let message = if function {
                format!("function {call} does not exist")
            } else {
                format!("operator does not exist: {call}")
            };
            let (types, casts) =
                if prefix { ("type", "an explicit type cast") } else { ("types", "explicit type casts") };
            SqlError::new(SqlState::UNDEFINED_FUNCTION, message)
                .hint(format!("No {what} matches the given name and argument {types}. You might need to add {casts}."))
        }
    }
}

#[cfg(test)]
#[path = "resolve_test.rs"]
mod tests;
