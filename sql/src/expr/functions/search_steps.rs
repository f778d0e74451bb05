//! The steps of text search one by one: the parser's tokens, and what a dictionary makes of one.

use std::sync::Arc;

use super::leak;
use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Body, Registry, define},
    interrupt,
    search::{DICTIONARIES, Kind, PARSER_OID, tokens},
    types::{
        Array, DataType, Record, RowType, Value,
        convert::{FromValue, Oid},
        limit::check_items,
        user::Attribute,
    },
};

pub(super) fn register(registry: &mut Registry) {
    for parser in ["text", "oid"] {
        let signature = format!("ts_token_type({parser}) setof (tokid int4, alias text, description text)");
        registry.add(leak(signature), Body::Set(|_, args| token_types(args)));
        let signature = format!("ts_parse({parser}, text) setof (tokid int4, token text)");
        registry.add(leak(signature), Body::Set(|_, args| parse(args)));
    }
    define!(registry, "ts_lexize(regdictionary, text) text[]", |_, dictionary: Oid, token: &str| {
        let found = DICTIONARIES.iter().find(|(_, oid, _)| *oid == dictionary.0);
        found.ok_or_else(|| missing("dictionary", &dictionary.0.to_string())).map(|(.., config)| {
            let word = config.word(Kind::Word, token).filter(|word| !word.is_empty());
            Array::new(DataType::TEXT, word.into_iter().map(Value::text).collect())
        })
    });
}

fn missing(kind: &str, name: &str) -> SqlError {
    SqlError::new(SqlState::UNDEFINED_OBJECT, format!("text search {kind} \"{name}\" does not exist"))
}

fn check_parser(parser: &Value) -> Result<()> {
    match parser {
        Value::Oid(PARSER_OID) => Ok(()),
        Value::Oid(other) => Err(missing("parser", &other.to_string())),
        name => match <&str>::from_value(name)? {
            "default" | "pg_catalog.default" => Ok(()),
            other => Err(missing("parser", other)),
        },
    }
}

/// Returns a maker of rows that have the number of a kind of token, and then texts of these names.
fn rows_with(names: &[&str]) -> impl Fn(Kind, &[&str]) -> Value + use<> {
    let field = |name: &str, ty| Attribute { name: name.to_owned(), ty, typmod: -1 };
    let fields =
        [field("tokid", DataType::INT4)].into_iter().chain(names.iter().map(|name| field(name, DataType::TEXT)));
    let ty = Arc::new(RowType(fields.collect()));
    move |kind, texts| {
        let values = [Value::Int4(kind as i32)].into_iter().chain(texts.iter().map(|text| Value::text(*text)));
        Value::Record(Record { row_type: Arc::clone(&ty), values: values.collect() })
    }
}

fn token_types(args: &[Value]) -> Result<Vec<Value>> {
    check_parser(&args[0])?;
    let row = rows_with(&["alias", "description"]);
    Ok(Kind::ALL.iter().map(|(kind, alias, description)| row(*kind, &[alias, description])).collect())
}

fn parse(args: &[Value]) -> Result<Vec<Value>> {
    check_parser(&args[0])?;
    let row = rows_with(&["token"]);
    let rows = tokens(<&str>::from_value(&args[1])?).enumerate().map(|(count, token)| {
        check_items(count)?;
        interrupt::check().map(|()| row(token.kind, &[token.text]))
    });
    rows.collect()
}
