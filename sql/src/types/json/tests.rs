use std::hash::{DefaultHasher, Hash, Hasher};

use proptest::prelude::*;

use super::*;
use crate::error::SqlState;

/// Documents of a few levels, as text.
fn text(levels: u32) -> BoxedStrategy<String> {
    let scalar = prop_oneof![
        Just("null".to_owned()),
        any::<bool>().prop_map(|value| value.to_string()),
        (-30i32..30, 0u32..3).prop_map(|(digits, exponent)| format!("{digits}e-{exponent}")),
        any::<i64>().prop_map(|value| value.to_string()),
        "[a-c]{0,3}".prop_map(|text| format!("\"{text}\"")),
        "[ -~é\u{1F600}]{0,3}".prop_map(|text| {
            let mut out = String::new();
            write_string(&text, &mut out);
            out
        }),
    ];
    scalar
        .prop_recursive(levels, 24, 4, |inner| {
            let member = ("[a-c]{0,2}", inner.clone()).prop_map(|(key, value)| format!("\"{key}\" : {value}"));
            prop_oneof![
                prop::collection::vec(inner, 0..4).prop_map(|items| format!("[{}]", items.join(", "))),
                prop::collection::vec(member, 0..4).prop_map(|members| format!("{{{}}}", members.join(","))),
            ]
        })
        .boxed()
}

pub(crate) fn documents() -> BoxedStrategy<Value> {
    text(3).prop_map(|text| Value::Jsonb(parse_jsonb(&text).unwrap())).boxed()
}

fn shown(document: &Jsonb) -> String {
    let mut out = String::new();
    document.root().write(&mut out);
    out
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn both_types_find_the_same(text in text(3), key in "[a-c]{0,2}", index in -3i32..3) {
        let (json, jsonb) = (parse_json(&text).unwrap(), Value::Jsonb(parse_jsonb(&text).unwrap()));
        let (json, jsonb) = (Document::of(&json), Document::of(&jsonb));
        let same = |a: Option<Document<'_>>, b: Option<Document<'_>>| {
            let read = |document: Option<Document<'_>>| match document.map(Document::to_value) {
                Some(Value::Text(text)) => Some(parse_jsonb(&text).unwrap()),
                Some(Value::Jsonb(value)) => Some(value),
                _ => None,
            };
            read(a) == read(b)
        };
        prop_assert_eq!(json.kind(), jsonb.kind());
        prop_assert_eq!(json.items().count(), jsonb.items().count());
        prop_assert!(same(json.get(&key).unwrap(), jsonb.get(&key).unwrap()));
        prop_assert!(same(json.at(index), jsonb.at(index)));
    }

    #[test]
    fn equal_documents_hash_alike(a in text(1), b in text(1)) {
        let (a, b) = (parse_jsonb(&a).unwrap(), parse_jsonb(&b).unwrap());
        let hash = |document: &Jsonb| {
            let mut hasher = DefaultHasher::new();
            document.hash(&mut hasher);
            hasher.finish()
        };
        prop_assert!(a != b || hash(&a) == hash(&b));
        prop_assert_eq!(a.cmp(&b), b.cmp(&a).reverse());
        prop_assert_eq!(a == b, a.cmp(&b).is_eq());
    }

    #[test]
    fn any_text_reads_or_fails_without_panic(text in "[]\\[{}\",:0-9eE+.\\\\untrf é-]{0,24}") {
        let _ = parse_json(&text);
        let _ = path::Path::parse(&text);
        let document = Value::text(&*text);
        Document::of(&document).members().take(30).for_each(|_| {});
        Document::of(&document).items().take(30).for_each(|_| {});
    }

    #[test]
    fn any_path_reads_or_fails_without_panic(text in "[$@.a*()\\[\\]?!&|=<>1-9+ \"\\\\ux{}]{0,24}") {
        if let Ok(path) = path::Path::parse(&text) {
            let shown = path.to_string();
            prop_assert_eq!(path::Path::parse(&shown).unwrap().to_string(), shown);
        }
    }
}

/// As PostgreSQL 15 says it: detail and context.
#[test]
fn errors_tell_what_is_wrong_and_where() {
    let long = format!("{{\"{}\":1:2 , 444 }}", "a".repeat(66));
    let cases = [
        ("{\"a\":1", "The input string ended unexpectedly.", "JSON data, line 1: {\"a\":1"),
        ("{\"a\":\n 1,}", "Expected string, but found \"}\".", "JSON data, line 2:  1,}"),
        ("\"\\ud83d\"", "Unicode low surrogate must follow a high surrogate.", "JSON data, line 1: \"\\ud83d\""),
        ("\"\\ud83dx\"", "Unicode low surrogate must follow a high surrogate.", "JSON data, line 1: \"\\ud83dx..."),
        (
            "\"\\ud83d\\ud83d\"",
            "Unicode high surrogate must not follow a high surrogate.",
            "JSON data, line 1: \"\\ud83d\\ud83d...",
        ),
        ("\"a\nb\"", "Character with value 0x0a must be escaped.", "JSON data, line 1: \"a"),
        ("\"\\v\"", "Escape sequence \"\\v\" is invalid.", "JSON data, line 1: \"\\v..."),
        ("\"\\u00\"", "\"\\u\" must be followed by four hexadecimal digits.", "JSON data, line 1: \"\\u00\""),
        ("\"\\u00zz\"", "\"\\u\" must be followed by four hexadecimal digits.", "JSON data, line 1: \"\\u00z..."),
        ("\"abc", "Token \"\"abc\" is invalid.", "JSON data, line 1: \"abc"),
        ("   ", "The input string ended unexpectedly.", "JSON data, line 1:    "),
        (
            &long,
            "Expected \",\" or \"}\", but found \":\".",
            &format!("JSON data, line 1: ...{}\":1:...", "a".repeat(45)),
        ),
        ("01", "Token \"01\" is invalid.", "JSON data, line 1: 01"),
        ("1 2", "Expected end of input, but found \"2\".", "JSON data, line 1: 1 2"),
        ("[1,]", "Expected JSON value, but found \"]\".", "JSON data, line 1: [1,]"),
        ("{1:1}", "Expected string or \"}\", but found \"1\".", "JSON data, line 1: {1..."),
        ("{\"a\":\"é\" é }", "Token \"é\" is invalid.", "JSON data, line 1: {\"a\":\"é\" é..."),
        ("'x", "Token \"'\" is invalid.", "JSON data, line 1: '..."),
        ("{\"a\",1}", "Expected \":\", but found \",\".", "JSON data, line 1: {\"a\",..."),
        ("[1 2]", "Expected \",\" or \"]\", but found \"2\".", "JSON data, line 1: [1 2..."),
        ("{\"a\":1 \"b\"}", "Expected \",\" or \"}\", but found \"\"b\"\".", "JSON data, line 1: {\"a\":1 \"b\"..."),
    ];
    for (text, detail, context) in cases {
        let error = parse_jsonb(text).unwrap_err();
        let fields = error.fields();
        assert_eq!((fields.state, &*fields.message), (SqlState("22P02"), "invalid input syntax for type json"));
        assert_eq!((fields.detail.as_deref(), fields.context.as_deref()), (Some(detail), Some(context)), "{text}");
    }
    let error = parse_jsonb("[\"\\u0000\"]").unwrap_err();
    assert_eq!(error.state(), SqlState("22P05"));
    assert_eq!(error.fields().context.as_deref(), Some("JSON data, line 1: [\"\\u0000..."));
}

/// As deep as a document may be, on the stack of a thread that nobody made for it.
#[test]
fn the_deepest_documents_need_no_more_stack_than_any_thread_has() {
    let deep = |levels: usize| format!("{}1{}", "[{\"a\":".repeat(levels / 2), "}]".repeat(levels / 2));
    assert_eq!(parse_jsonb(&deep(DEPTH_MAX + 2)).unwrap_err().state(), SqlState("54001"));
    assert_eq!(parse_json(&deep(DEPTH_MAX + 2)).unwrap_err().state(), SqlState("54001"));
    let walk = move || {
        let (a, b) =
            (parse_jsonb(&deep(DEPTH_MAX)).unwrap(), parse_jsonb(&deep(DEPTH_MAX).replace('1', "1.0")).unwrap());
        assert!(a == b && a.root().contains(b.root()).unwrap());
        a.hash(&mut DefaultHasher::new());
        assert_eq!(parse_jsonb(&shown(&a)).unwrap(), b);
        let mut wrapped = Writer::default();
        wrapped.begin(Container::Array).unwrap();
        wrapped.jsonb(a.root()).unwrap();
        assert_eq!(wrapped.end().unwrap_err().state(), SqlState("54001"));
    };
    std::thread::Builder::new().stack_size(512 << 10).spawn(walk).unwrap().join().unwrap();
}

#[test]
fn keys_are_ordered_and_each_is_there_once() {
    let document = parse_jsonb("{\"bb\": 1, \"a\": 2, \"c\": {}, \"a\": 3, \"\": 4}").unwrap();
    assert_eq!(shown(&document), "{\"\": 4, \"a\": 3, \"c\": {}, \"bb\": 1}");
}
