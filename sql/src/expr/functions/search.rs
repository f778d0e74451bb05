//! Text search: making `tsvector` and `tsquery`, comparing and changing them.

use std::{collections::BTreeSet, sync::Arc};

use super::leak;
use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Call, Registry, define},
    search::{self, Config, Style, headline, matches},
    types::{
        Array, DataType, Record, RowType, Value,
        convert::{FromValue, IntoValue, Oid},
        described::{Item, Place, TsQuery, TsVector, parse_query, parse_typed, weight},
        to_text,
        user::Attribute,
    },
};

pub(super) fn register(registry: &mut Registry) {
    making(registry);
    matching(registry);
    queries(registry);
    vectors(registry);
    ranking(registry);
    headlines(registry);
}

fn config(oid: Oid) -> Result<Config> {
    Config::by_oid(oid.0).ok_or_else(|| {
        let message = format!("cache lookup failed for text search configuration {}", oid.0);
        SqlError::new(SqlState::UNDEFINED_OBJECT, message)
    })
}

/// `default_text_search_config`.
fn default_oid(call: &Call<'_>) -> Oid {
    let set = call.context.session.settings.get("default_text_search_config").map_or("english", String::as_str);
    Oid(Config::oid_of(set).unwrap_or(0))
}

fn vector(config: Config, text: &str) -> Result<TsVector> {
    TsVector::new(config.words(text).into_iter().map(|(word, place)| (word, vec![Place::new(place, 0)])))
}

/// The words of one operand, one behind the other; those that nobody searches for leave gaps.
fn operand(config: Config, joint: &Item, text: &str, flags: (bool, u8), parts: &mut Vec<Option<Item>>) {
    let mut last = None;
    let mut push = |part: Option<Item>, is_first: bool| {
        parts.push(part);
        if !is_first {
            parts.push(Some(joint.clone()));
        }
    };
    for (word, place) in config.words(text) {
        let gaps = last.map_or(0, |last| place - last - 1);
        (0..gaps).for_each(|_| push(None, false));
        push(Some(Item::Word { word: word.into(), prefix: flags.0, weights: flags.1 }), last.is_none());
        last = Some(place);
    }
    if last.is_none() {
        push(None, true);
    }
}

fn to_query(config: Config, text: &str) -> Result<TsQuery> {
    let mut words = |word: &str, prefix: bool, weights: u8, parts: &mut Vec<Option<Item>>| {
        operand(config, &Item::Phrase(1), word, (prefix, weights), parts);
        Ok(())
    };
    TsQuery::new(parse_query(text, &mut words)?)
}

fn typed_query(config: Config, text: &str) -> Result<TsQuery> {
    let mut words = |word: &str, prefix: bool, weights: u8, parts: &mut Vec<Option<Item>>| {
        operand(config, &Item::Phrase(1), word, (prefix, weights), parts);
        Ok(())
    };
    TsQuery::new(parse_typed(text, &mut words)?)
}

fn plain_query(config: Config, text: &str, joint: &Item) -> Result<TsQuery> {
    let mut parts = Vec::new();
    operand(config, joint, text, (false, 0), &mut parts);
    TsQuery::new(parts)
}

fn making(registry: &mut Registry) {
    macro_rules! with_config {
        ($name:literal, $result:literal, $make:expr) => {
            define!(registry, concat!($name, "(regconfig, text) ", $result), |_, oid: Oid, text: &str| {
                config(oid).and_then(|config| $make(config, text))
            });
            define!(registry, concat!($name, "(text) ", $result), |call, text: &str| {
                config(default_oid(call)).and_then(|config| $make(config, text))
            })
            .stable();
        };
    }
    with_config!("to_tsvector", "tsvector", vector);
    with_config!("to_tsquery", "tsquery", to_query);
    with_config!("websearch_to_tsquery", "tsquery", typed_query);
    with_config!("plainto_tsquery", "tsquery", |config, text| plain_query(config, text, &Item::And));
    with_config!("phraseto_tsquery", "tsquery", |config, text| plain_query(config, text, &Item::Phrase(1)));
    define!(registry, "get_current_ts_config() regconfig", |call| default_oid(call)).stable();
}

fn matching(registry: &mut Registry) {
    for name in ["@@", "@@@"] {
        define!(registry, leak(format!("{name}(tsvector, tsquery) bool")), |_, a: &TsVector, b: &TsQuery| matches(
            a, b
        ));
        define!(registry, leak(format!("{name}(tsquery, tsvector) bool")), |_, a: &TsQuery, b: &TsVector| matches(
            b, a
        ));
    }
    define!(registry, "@@(text, tsquery) bool", |call, a: &str, b: &TsQuery| {
        config(default_oid(call)).and_then(|config| Ok(matches(&vector(config, a)?, b)))
    })
    .stable();
    define!(registry, "@@(text, text) bool", |call, a: &str, b: &str| {
        let config = config(default_oid(call))?;
        Ok(matches(&vector(config, a)?, &plain_query(config, b, &Item::And)?))
    })
    .stable();
}

fn queries(registry: &mut Registry) {
    define!(registry, "&&(tsquery, tsquery) tsquery", |_, a: &TsQuery, b: &TsQuery| a.join(b, Item::And));
    define!(registry, "||(tsquery, tsquery) tsquery", |_, a: &TsQuery, b: &TsQuery| a.join(b, Item::Or));
    define!(registry, "!!(tsquery) tsquery", |_, a: &TsQuery| a.not());
    for name in ["<->", "tsquery_phrase"] {
        define!(registry, leak(format!("{name}(tsquery, tsquery) tsquery")), |_, a: &TsQuery, b: &TsQuery| {
            a.join(b, Item::Phrase(1))
        });
    }
    define!(
        registry,
        "tsquery_phrase(tsquery, tsquery, int4) tsquery",
        |_, a: &TsQuery, b: &TsQuery, distance: i32| {
            let distance = u16::try_from(distance).ok().filter(|distance| *distance <= 1 << 14).ok_or_else(|| {
                let message = "distance in phrase operator must be an integer value between zero and 16384 inclusive";
                SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message)
            })?;
            Ok(a.join(b, Item::Phrase(distance)))
        }
    );
    define!(registry, "numnode(tsquery) int4", |_, a: &TsQuery| a.items().len() as i32);
    define!(registry, "querytree(tsquery) text", |call, a: &TsQuery| match a.indexable() {
        part if part.items().is_empty() && !a.items().is_empty() => "T".to_owned(),
        part => to_text(&part.into_value(), DataType::TSQUERY, call.context.format()),
    });
}

fn words_of(vector: &TsVector) -> impl Iterator<Item = (String, Vec<Place>)> + '_ {
    vector.words().iter().map(|lexeme| (lexeme.word.to_string(), lexeme.places.to_vec()))
}

/// The second one's places come behind the first one's.
fn concatenated(a: &TsVector, b: &TsVector) -> Result<TsVector> {
    let last = a.words().iter().flat_map(|lexeme| &lexeme.places).map(|place| place.position()).max().unwrap_or(0);
    let moved = words_of(b).map(|(word, places)| {
        (word, places.into_iter().map(|place| Place::new(place.position() + last, place.weight())).collect())
    });
    TsVector::new(words_of(a).chain(moved))
}

fn weight_of(letter: u8) -> Result<u8> {
    weight(char::from(letter))
        .ok_or_else(|| SqlError::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized weight: {letter}")))
}

fn texts(array: &Array) -> BTreeSet<&str> {
    array.items().filter_map(|item| <&str>::from_value(item).ok()).collect()
}

fn vectors(registry: &mut Registry) {
    define!(registry, "length(tsvector) int4", |_, a: &TsVector| a.words().len() as i32);
    define!(registry, "strip(tsvector) tsvector", |_, a: &TsVector| {
        TsVector::new(words_of(a).map(|(word, _)| (word, Vec::new())))
    });
    for name in ["||", "tsvector_concat"] {
        define!(registry, leak(format!("{name}(tsvector, tsvector) tsvector")), |_, a: &TsVector, b: &TsVector| {
            concatenated(a, b)
        });
    }
    define!(registry, "setweight(tsvector, \"char\") tsvector", |_, a: &TsVector, letter: u8| {
        let weight = weight_of(letter)?;
        TsVector::new(words_of(a).map(|(word, places)| {
            (word, places.into_iter().map(|place| Place::new(place.position(), weight)).collect())
        }))
    });
    define!(registry, "ts_delete(tsvector, text) tsvector", |_, a: &TsVector, word: &str| {
        TsVector::new(words_of(a).filter(|(known, _)| known != word))
    });
    define!(registry, "ts_delete(tsvector, text[]) tsvector", |_, a: &TsVector, words: &Array| {
        let words = texts(words);
        TsVector::new(words_of(a).filter(|(known, _)| !words.contains(known.as_str())))
    });
    define!(
        registry,
        "setweight(tsvector, \"char\", text[]) tsvector",
        |_, a: &TsVector, letter: u8, words: &Array| {
            let (weight, words) = (weight_of(letter)?, texts(words));
            TsVector::new(words_of(a).map(|(word, mut places)| {
                if words.contains(word.as_str()) {
                    places.iter_mut().for_each(|place| *place = Place::new(place.position(), weight));
                }
                (word, places)
            }))
        }
    );
    define!(registry, "ts_filter(tsvector, \"char\"[]) tsvector", |_, a: &TsVector, letters: &Array| {
        let letters = letters.items().map(|letter| match letter {
            Value::Char(letter) => weight_of(*letter),
            _ => Err(SqlError::new(SqlState("22004"), "weight array may not contain nulls")),
        });
        let weights = letters.collect::<Result<BTreeSet<_>>>()?;
        TsVector::new(words_of(a).filter_map(|(word, mut places)| {
            places.retain(|place| weights.contains(&place.weight()));
            (!places.is_empty()).then_some((word, places))
        }))
    });
    registry.add("unnest(tsvector) setof (lexeme text, positions int2[], weights text[])", Body::Set(lexemes));
    define!(registry, "tsvector_to_array(tsvector) text[]", |_, a: &TsVector| {
        let values = a.words().iter().map(|lexeme| Value::text(&*lexeme.word)).collect();
        Array::new(DataType::TEXT, values)
    });
    define!(registry, "array_to_tsvector(text[]) tsvector", |_, words: &Array| {
        let word = |value: &Value| match value {
            Value::Text(word) if !word.is_empty() => Ok((word.to_string(), Vec::new())),
            Value::Text(_) => Err(SqlError::new(SqlState("2200F"), "lexeme array may not contain empty strings")),
            _ => Err(SqlError::new(SqlState("22004"), "lexeme array may not contain nulls")),
        };
        words.items().map(word).collect::<Result<Vec<_>>>().and_then(TsVector::new)
    });
}

type Rank = fn(&[f32; 4], &TsVector, &TsQuery, i32) -> f32;

/// Weights of D, C, B and A, the vector, the query, and what divides the rank: the first and the last may be missing.
fn rank(args: &[Value], rank: Rank) -> Result<Value> {
    let mut weights = [0.1, 0.2, 0.4, 1.0];
    let (given, rest) = match args {
        [Value::Array(array), rest @ ..] => (Some(array), rest),
        rest => (None, rest),
    };
    if let Some(given) = given {
        let values: Vec<f32> = given.items().filter_map(|value| value.as_float()).map(|value| value as f32).collect();
        if given.cardinality() < weights.len() {
            return Err(SqlError::new(SqlState("2202E"), "array of weight is too short"));
        }
        if values.len() < given.cardinality() {
            return Err(SqlError::new(SqlState("22004"), "array of weight must not contain nulls"));
        }
        for (weight, value) in weights.iter_mut().zip(values) {
            *weight = if value >= 0.0 { value } else { *weight };
            if *weight > 1.0 {
                return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, "weight out of range"));
            }
        }
    }
    let [vector, query, method @ ..] = rest else { return Err(SqlError::internal("ts_rank has two arguments")) };
    let method = method.first().and_then(Value::as_integer).unwrap_or(0) as i32;
    let (vector, query): (&TsVector, &TsQuery) = (FromValue::from_value(vector)?, FromValue::from_value(query)?);
    Ok(rank(&weights, vector, query, method).into_value())
}

fn ranking(registry: &mut Registry) {
    for args in [
        "tsvector, tsquery",
        "tsvector, tsquery, int4",
        "float4[], tsvector, tsquery",
        "float4[], tsvector, tsquery, int4",
    ] {
        registry.add(leak(format!("ts_rank({args}) float4")), Body::Many(|_, args| rank(args, search::rank)));
        registry
            .add(leak(format!("ts_rank_cd({args}) float4")), Body::Many(|_, args| rank(args, search::rank_by_covers)));
    }
}

/// `StartSel=<i>, MaxWords = 20, StopSel="</i>"`
fn style(options: &str) -> Result<Style> {
    let invalid = |message: String| SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message);
    let mut style = Style::default();
    let mut rest = options.trim_start_matches(|c: char| c.is_whitespace() || c == ',');
    while !rest.is_empty() {
        let malformed =
            || SqlError::new(SqlState::SYNTAX_ERROR, format!("invalid parameter list format: \"{options}\""));
        let (name, value) = rest.split_once('=').ok_or_else(malformed)?;
        let name = name.trim().trim_matches('"');
        let (value, after) = option_value(value.trim_start()).ok_or_else(malformed)?;
        let value = value.as_str();
        let number = || value.parse::<usize>().map_err(|_| crate::types::text::invalid_input("integer", value));
        match name.to_ascii_lowercase().as_str() {
            "startsel" => style.start = value.to_owned(),
            "stopsel" => style.stop = value.to_owned(),
            "maxwords" => style.words_max = number()?,
            "minwords" => style.words_min = number()?,
            "shortword" => style.short_word = number()?,
            "highlightall" => {
                style.all = ["1", "on", "true", "t", "y", "yes"].iter().any(|yes| value.eq_ignore_ascii_case(yes));
            }
            "maxfragments" => style.fragments_max = number()?,
            "fragmentdelimiter" => style.delimiter = value.to_owned(),
            _ => return Err(invalid(format!("unrecognized headline parameter: \"{name}\""))),
        }
        rest = after.trim_start_matches(|c: char| c.is_whitespace() || c == ',');
    }
    if !style.all {
        if style.words_min >= style.words_max {
            return Err(invalid("MinWords should be less than MaxWords".to_owned()));
        }
        if style.words_min == 0 {
            return Err(invalid("MinWords should be positive".to_owned()));
        }
    }
    Ok(style)
}

/// Returns the value of an option at the beginning of a text, and what follows it. Within quotes of either kind a doubled quote is one,
/// and within single quotes a doubled backslash too.
fn option_value(text: &str) -> Option<(String, &str)> {
    let text = text.strip_prefix('E').filter(|rest| rest.starts_with('\'')).unwrap_or(text);
    let quote = text.chars().next()?;
    if !matches!(quote, '\'' | '"') {
        let end = text.char_indices().skip(1).find(|(_, letter)| letter.is_whitespace() || *letter == ',');
        let (value, after) = text.split_at(end.map_or(text.len(), |(at, _)| at));
        return Some((value.to_owned(), after));
    }
    let (mut value, mut letters) = (String::new(), text[1..].chars());
    loop {
        let letter = letters.next()?;
        let may_be_doubled = letter == quote || (letter == '\\' && quote == '\'');
        if may_be_doubled && letters.as_str().starts_with(letter) {
            letters.next();
        } else if letter == quote {
            return Some((value, letters.as_str()));
        }
        value.push(letter);
    }
}

fn headlines(registry: &mut Registry) {
    for (ty, options) in ["text", "json", "jsonb"].into_iter().flat_map(|ty| [(ty, ""), (ty, ", text")]) {
        registry.add(leak(format!("ts_headline(regconfig, {ty}, tsquery{options}) {ty}")), Body::Many(headline_of));
        registry.add(leak(format!("ts_headline({ty}, tsquery{options}) {ty}")), Body::Many(headline_of)).stable();
    }
}

/// The headline of a text, or a document with the headline of each of its strings.
fn headline_of(call: &Call<'_>, args: &[Value]) -> Result<Value> {
    let (config, args) = chosen_config(call, args)?;
    let [subject, query, options @ ..] = args else { return Err(SqlError::internal("ts_headline without a query")) };
    let style =
        options.first().map_or_else(|| Ok(Style::default()), |options| style(FromValue::from_value(options)?))?;
    let query = <&TsQuery>::from_value(query)?;
    let of_text = |text: &str| headline(config, text, query, &style);
    match call.ty {
        DataType::TEXT => of_text(FromValue::from_value(subject)?).map(IntoValue::into_value),
        _ => super::search_json::with_strings(subject, &of_text),
    }
}

/// Returns the configuration that the first argument names, or else the session's, and the other arguments.
pub(super) fn chosen_config<'a>(call: &Call<'_>, args: &'a [Value]) -> Result<(Config, &'a [Value])> {
    match args {
        [Value::Oid(oid), rest @ ..] => Ok((config(Oid(*oid))?, rest)),
        _ => Ok((config(default_oid(call))?, args)),
    }
}

fn lexemes(_: &Call<'_>, args: &[Value]) -> Result<Vec<Value>> {
    let fields = [("lexeme", DataType::TEXT), ("positions", DataType::INT2_ARRAY), ("weights", DataType::TEXT_ARRAY)];
    let row_type =
        Arc::new(RowType(fields.map(|(name, ty)| Attribute { name: name.to_owned(), ty, typmod: -1 }).into()));
    let rows = <&TsVector>::from_value(&args[0])?.words().iter().map(|lexeme| {
        let of_places = |element, value: fn(&Place) -> Value| {
            (!lexeme.places.is_empty())
                .then(|| Array::new(element, lexeme.places.iter().map(value).collect()))
                .into_value()
        };
        let positions = of_places(DataType::INT2, |place| Value::Int2(place.position() as i16));
        let weights = of_places(DataType::TEXT, |place| Value::text(["D", "C", "B", "A"][usize::from(place.weight())]));
        Value::Record(Record {
            values: vec![Value::text(&*lexeme.word), positions, weights],
            row_type: Arc::clone(&row_type),
        })
    });
    Ok(rows.collect())
}
