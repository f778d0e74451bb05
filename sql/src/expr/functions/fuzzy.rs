//! Texts that are nearly the same: the extensions `pg_trgm` and `unaccent`.

use unicode_normalization::char::decompose_canonical;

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
    ("ŁĿ", "L"), ("łŀ", "l"), ("Ħ", "H"), ("ħ", "h"), ("Ŋ", "N"), ("ŋ", "n"), ("Ŧ", "T"), ("ŧ", "t"), ("Ĳ", "IJ"), ("ĳ", "ij"),
    ("ẞ", "SS"), ("ß", "ss"), ("ı", "i"), ("ſ", "s"), ("ﬀ", "ff"), ("ﬁ", "fi"), ("ﬂ", "fl"), ("Ё", "Е"), ("ё", "е"),
    ("‘’", "'"), ("“”", "\""), ("‐‑‒–—", "-"), ("…", "..."), ("«", "<<"), ("»", ">>"), ("©", "(C)"), ("®", "(R)"), ("¡", "!"), ("¿", "?"),
];

/// Takes the diacritics off Latin and Greek letters.
fn unaccent(text: &str) -> Result<String> {
    let mut plain = String::with_capacity(text.len());
    for letter in text.chars().filter(|letter| !('\u{300}'..='\u{362}').contains(letter)) {
        interrupt::check()?;
        let mut base = None;
        decompose_canonical(letter, |part| base = base.or(Some(part)));
        match base.filter(|base| base.is_ascii_alphabetic() || ('Α'..='ω').contains(base)) {
            Some(base) => plain.push(base),
            None => match PLAIN.iter().find(|(letters, _)| letters.contains(letter)) {
                Some((_, form)) => plain.push_str(form),
                None => plain.push(letter),
            },
        }
    }
    Ok(plain)
}
