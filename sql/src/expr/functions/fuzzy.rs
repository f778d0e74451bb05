//! Texts that are nearly the same: the extensions `pg_trgm` and `unaccent`.

use std::ops::RangeInclusive;

use unicode_normalization::char::{decompose_canonical, decompose_compatible};

use crate::{
    error::{Result, SqlError, SqlState},
    expr::{
        EvalContext,
        function::{Call, Registry, define},
    },
    interrupt,
    search::{
        UNACCENT,
        trigram::{self, similarity, word_similarity},
    },
    types::{Array, DataType, Value, convert::Oid},
};

const THRESHOLD: &str = "pg_trgm.similarity_threshold";

pub(super) fn register(registry: &mut Registry) {
    for name in ["similarity", "word_similarity", "strict_word_similarity"] {
        define!(registry, super::leak(format!("{name}(text, text) float4")), |call, a: &str, b: &str| measure(
            call, a, b
        ))
        .local();
    }
    for name in ["<->", "<<->", "<->>", "<<<->", "<->>>"] {
        define!(registry, super::leak(format!("{name}(text, text) float4")), |call, a: &str, b: &str| measure(
            call, a, b
        )
        .map(|share| 1.0 - share))
        .local();
    }
    for name in ["%", "<%", "%>", "<<%", "%>>"] {
        define!(registry, super::leak(format!("{name}(text, text) bool")), |call, a: &str, b: &str| measure(
            call, a, b
        )
        .map(|share| f64::from(share) >= similarity_threshold(call.name, call.context)))
        .stable()
        .local();
    }
    define!(registry, "show_limit() float4", |call| similarity_threshold(call.name, call.context) as f32)
        .stable()
        .local();
    define!(registry, "set_limit(float4) float4", |call, limit: f32| set_limit(call, limit)).volatile().local();
    define!(registry, "show_trgm(text) text[]", |_, text: &str| {
        let values = trigram::of(text)?.iter().map(|trigram| Value::text(String::from_iter(trigram))).collect();
        Array::new(DataType::TEXT, values)
    });
    define!(registry, "unaccent(text) text", |_, text: &str| unaccent(text)).stable();
    define!(registry, "unaccent(regdictionary, text) text", |_, dictionary: Oid, text: &str| {
        if dictionary.0 == UNACCENT.1 {
            unaccent(text)
        } else {
            Err(SqlError::unsupported("unaccent with another dictionary"))
        }
    })
    .stable();
}

/// The similarity that the name of the function or operator asks for.
fn measure(call: &Call<'_>, a: &str, b: &str) -> Result<f32> {
    match call.name {
        "word_similarity" | "<%" | "<<->" => word_similarity(a, b, false),
        "%>" | "<->>" => word_similarity(b, a, false),
        "strict_word_similarity" | "<<%" | "<<<->" => word_similarity(a, b, true),
        "%>>" | "<->>>" => word_similarity(b, a, true),
        _ => similarity(a, b),
    }
}

fn set_limit(call: &Call<'_>, limit: f32) -> Result<f32> {
    if !(0.0..=1.0).contains(&limit) {
        let message = format!("{limit} is outside the valid range for parameter \"{THRESHOLD}\" (0 .. 1)");
        return Err(SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    let catalog = call.context.catalog.as_ref().ok_or_else(|| SqlError::internal("set_limit without a session"))?;
    let args = [Value::text(THRESHOLD), Value::text(limit.to_string()), Value::Bool(false)];
    catalog.call("set_config", &args, &call.context.session).map(|_| limit)
}

/// The least similarity for which an operator of `pg_trgm` is true.
pub(crate) fn similarity_threshold(operator: &str, context: &EvalContext) -> f64 {
    let (setting, default) = match operator {
        "<%" | "%>" => ("pg_trgm.word_similarity_threshold", 0.6),
        "<<%" | "%>>" => ("pg_trgm.strict_word_similarity_threshold", 0.5),
        _ => (THRESHOLD, 0.3),
    };
    context.session.settings.get(setting).and_then(|value| value.parse().ok()).unwrap_or(default)
}

/// Letters and signs that have a plain form, though Unicode does not decompose them into it.
#[rustfmt::skip]
const PLAIN: &[(&str, &str)] = &[
    ("Æ", "AE"), ("æ", "ae"), ("Œ", "OE"), ("œ", "oe"), ("Ø", "O"), ("ø", "o"), ("ÐĐ", "D"), ("ðđ", "d"), ("Þ", "TH"), ("þ", "th"),
    ("ŁĿ", "L"), ("łŀ", "l"), ("Ħ", "H"), ("ħ", "h"), ("Ŋ", "N"), ("ŋ", "n"), ("Ŧ", "T"), ("ŧ", "t"), ("Ɗ", "D"), ("ɗɖ", "d"),
    ("ẞ", "SS"), ("ß", "ss"), ("ı", "i"), ("ſ", "s"), ("Ɓ", "B"), ("ɓ", "b"), ("Ƙ", "K"), ("ƙ", "k"), ("Ё", "Е"), ("ё", "е"),
    ("Ɛ", "E"), ("ɛ", "e"), ("Ƒ", "F"), ("ƒ", "f"), ("Ɨ", "I"), ("ɨ", "i"), ("Ʉ", "U"), ("ʉ", "u"), ("Ƴ", "Y"), ("ƴ", "y"), ("ĸ", "q"),
    ("‘’‛′ʹʻʼ", "'"), ("“”‟″ʺ", "\""), ("‐‑‒–—―−\u{ad}", "-"), ("‚、", ","), ("„", ",,"), ("。", "."), ("«", "<<"), ("»", ">>"), ("‹", "<"),
    ("›", ">"), ("©", "(C)"), ("®", "(R)"), ("℗", "(P)"), ("¡", "!"), ("¿", "?"), ("±", "+/-"), ("×", "*"), ("÷⁄", "/"), ("ŉ", "'n"),
];

/// Fractions, ligatures, Roman numerals, wide forms and the like: they are spelled out as Unicode decomposes them. Raised and
/// encircled signs are not.
#[rustfmt::skip]
const SPELLED_OUT: [RangeInclusive<char>; 14] = [
    '¼'..='¾', 'Ĳ'..='ĳ', 'Ǆ'..='ǌ', 'Ǳ'..='ǳ', '․'..='…', '‼'..='‼', '⁇'..='⁉', '℀'..='ℝ', '℡'..='℡', 'ℤ'..='↉', '⑴'..='⒵', 'ﬀ'..='ﬆ',
    '﹐'..='﹫', '！'..='～',
];

/// Returns the plain form of a sign that is no letter with diacritics, if it has one.
fn spelled_out(letter: char) -> Option<String> {
    if let Some((_, form)) = PLAIN.iter().find(|(letters, _)| letters.contains(letter)) {
        return Some((*form).to_owned());
    }
    SPELLED_OUT.iter().find(|range| range.contains(&letter))?;
    let mut form = String::new();
    decompose_compatible(letter, |part| form.push(if part == '⁄' { '/' } else { part }));
    form.retain(|part| !is_diacritic(part));
    form.is_ascii().then_some(form)
}

fn is_diacritic(letter: char) -> bool {
    ('\u{300}'..='\u{362}').contains(&letter)
}

/// Takes the diacritics off Latin and Greek letters.
fn unaccent(text: &str) -> Result<String> {
    let mut plain = String::with_capacity(text.len());
    for letter in text.chars().filter(|letter| !is_diacritic(*letter)) {
        interrupt::check()?;
        let mut base = None;
        decompose_canonical(letter, |part| base = base.or(Some(part)));
        match base.filter(|base| base.is_ascii_alphabetic() || ('Α'..='ω').contains(base)) {
            Some(base) => plain.push(base),
            None if letter.is_ascii() => plain.push(letter),
            None => match spelled_out(letter) {
                Some(form) => plain.push_str(&form),
                None => plain.push(letter),
            },
        }
    }
    Ok(plain)
}
