//! The domains of `information_schema`. They are built in, and numbered from the far end of the numbers of users' domains.

use std::{
    collections::BTreeMap,
    sync::{Arc, LazyLock},
};

use super::{
    role::BOOTSTRAP_ROLE,
    system::{INFORMATION_SCHEMA, INFORMATION_SCHEMA_OID},
};
use crate::types::{
    DataType, UserType, parse_type_name,
    user::{Definition, Domain, DomainCheck, Kind},
};

/// Of the first one. Tables and views keep these numbers: new domains go to the end.
const FIRST_NUMBER: u32 = 67_108_000;
const FIRST_CHECK_OID: u32 = 13210;

/// Name, base type, default, and the name and condition of a check.
type Entry = (&'static str, &'static str, Option<&'static str>, Option<(&'static str, &'static str)>);

const ENTRIES: [Entry; 5] = [
    ("cardinal_number", "integer", None, Some(("cardinal_number_domain_check", "(VALUE >= 0)"))),
    ("character_data", "varchar", None, None),
    ("sql_identifier", "name", None, None),
    ("time_stamp", "timestamptz(2)", Some("CURRENT_TIMESTAMP(2)"), None),
    ("yes_or_no", "varchar(3)", None, Some(("yes_or_no_check", "(VALUE IN ('YES', 'NO'))"))),
];

static DOMAINS: LazyLock<Vec<Arc<UserType>>> = LazyLock::new(|| {
    let domains = ENTRIES.into_iter().zip(0..).map(|(entry, place)| domain(entry, place).map(Arc::new));
    domains.collect::<Option<_>>().expect("the standard's domains are over built-in types")
});

pub fn all<'t>() -> impl Iterator<Item = &'t Arc<UserType>> {
    DOMAINS.iter()
}

pub fn get<'t>(oid: DataType) -> Option<&'t Arc<UserType>> {
    all().find(|domain| domain.oid == oid)
}

pub(super) fn named(schema: &str, name: &str) -> Option<DataType> {
    all().find(|domain| domain.schema == schema && domain.name == name).map(|domain| domain.oid)
}

fn domain((name, base, default, check): Entry, place: u32) -> Option<UserType> {
    let (base, typmod) = parse_type_name(base).ok()?;
    let checks = Vec::from_iter(check.map(|(name, condition)| DomainCheck {
        oid: FIRST_CHECK_OID + place,
        name: name.to_owned(),
        expression: condition.to_owned(),
        is_valid: true,
    }));
    let default = default.map(str::to_owned);
    Some(UserType {
        oid: Kind::Domain.oid((FIRST_NUMBER + place).into())?,
        schema_oid: INFORMATION_SCHEMA_OID,
        schema: INFORMATION_SCHEMA.to_owned(),
        name: name.to_owned(),
        owner: BOOTSTRAP_ROLE.to_owned(),
        acl: None,
        definition: Definition::Domain(Domain { base, typmod, over: None, not_null: false, default, checks }),
        collation: None,
        attribute_collations: BTreeMap::new(),
    })
}
