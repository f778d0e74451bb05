//! The configurations, dictionaries, templates and the parser of text search. All of them are built in.

use super::{Output, int4, oid, text};
use crate::{
    catalog::{comment::class, role::BOOTSTRAP_OID, system::PG_CATALOG_OID},
    search::{CONFIGS, Config, DICTIONARIES, Kind, PARSER_OID},
    types::Value,
};

/// Returns the name and the OID of the template of a dictionary.
fn template(dictionary: Config) -> (&'static str, u32) {
    match dictionary {
        Config::Simple => ("simple", 3727),
        Config::English => ("snowball", 13162),
    }
}

/// Returns what is said of them, by catalog and OID.
pub(super) fn descriptions() -> impl Iterator<Item = (u32, u32, &'static str)> {
    let what = |config| match config {
        Config::Simple => "every word, in small letters",
        Config::English => "stems of English words, without the most frequent ones",
    };
    let configs = CONFIGS.map(|(_, oid, config)| (class::SEARCH_CONFIGURATION, oid, what(config)));
    let dictionaries = DICTIONARIES.map(|(_, oid, config)| (class::SEARCH_DICTIONARY, oid, what(config)));
    let templates = DICTIONARIES.map(|(.., config)| (class::SEARCH_TEMPLATE, template(config).1, what(config)));
    let parser = (class::SEARCH_PARSER, PARSER_OID, "cuts a text into words, numbers and addresses");
    [configs, dictionaries, templates].into_iter().flatten().chain([parser])
}

pub(super) fn list(view: &str, output: &mut Output<'_>) {
    let (schema, owner) = (|| oid(PG_CATALOG_OID), || oid(BOOTSTRAP_OID));
    match view {
        "pg_ts_config" => CONFIGS.into_iter().for_each(|(name, id, _)| {
            output.row([
                ("oid", oid(id)),
                ("cfgname", text(name)),
                ("cfgnamespace", schema()),
                ("cfgowner", owner()),
                ("cfgparser", oid(PARSER_OID)),
            ])
        }),
        "pg_ts_config_map" => CONFIGS.into_iter().for_each(|(_, id, config)| list_mapping(id, config, output)),
        "pg_ts_dict" => DICTIONARIES.into_iter().for_each(|(name, id, config)| {
            let options = (config == Config::English).then(|| text("language = 'english', stopwords = 'english'"));
            output.row([
                ("oid", oid(id)),
                ("dictname", text(name)),
                ("dictnamespace", schema()),
                ("dictowner", owner()),
                ("dicttemplate", oid(template(config).1)),
                ("dictinitoption", options.unwrap_or(Value::Null)),
            ])
        }),
        "pg_ts_template" => DICTIONARIES.into_iter().map(|(.., config)| template(config)).for_each(|(name, id)| {
            let own = [("oid", oid(id)), ("tmplname", text(name)), ("tmplnamespace", schema())];
            output.row(own.into_iter().chain(["tmplinit", "tmpllexize"].map(|function| (function, oid(0)))))
        }),
        "pg_ts_parser" => {
            let own = [("oid", oid(PARSER_OID)), ("prsname", text("default")), ("prsnamespace", schema())];
            let functions = ["prsstart", "prstoken", "prsend", "prsheadline", "prslextype"];
            output.row(own.into_iter().chain(functions.map(|function| (function, oid(0)))))
        }
        _ => {}
    }
}

fn list_mapping(id: u32, config: Config, output: &mut Output<'_>) {
    for (kind, ..) in Kind::ALL.into_iter().filter(|(kind, ..)| !kind.is_nothing()) {
        let dictionary = DICTIONARIES.iter().find(|(.., known)| *known == config.dictionary(kind));
        output.row([
            ("mapcfg", oid(id)),
            ("maptokentype", int4(kind as i64)),
            ("mapseqno", int4(1)),
            ("mapdict", oid(dictionary.map_or(0, |(_, id, _)| *id))),
        ]);
    }
}
