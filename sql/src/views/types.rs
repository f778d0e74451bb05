//! Types; and functions, access methods, collations, which are the same in every cluster.

use super::{Output, SystemViews, flag, int2, int4, letter, objects::collation, oid, text};
use crate::{
    catalog::{details::Method, remarks::COLLATIONS, role::BOOTSTRAP_OID, system::PG_CATALOG_OID, types::row_type},
    expr::function::{self, Volatility},
    search::CONFIGS,
    types::{
        Array, DataType, Value,
        described::range,
        registry,
        user::{Domain, with_names},
    },
};

/// Input functions that clients ask for to tell types apart (the driver for JDBC does): name and OID as in PostgreSQL. Nobody can call
/// them.
pub(crate) const INPUT_FUNCTIONS: [(&str, u32); 4] =
    [("array_in", 750), ("record_in", 2290), ("domain_in", 2597), ("enum_in", 3504)];

fn input_function(ty: DataType) -> u32 {
    let name = match registry::get(ty).map(|info| info.kind) {
        Some('e') => "enum_in",
        Some('d') => "domain_in",
        Some('c') => "record_in",
        _ if ty.is_array() && !ty.is_vector() => "array_in",
        _ => return 0,
    };
    INPUT_FUNCTIONS.iter().find(|(known, _)| *known == name).map_or(0, |(_, oid)| *oid)
}

/// What a domain has from its base type, and what it has of its own.
fn domain_columns(domain: &Domain) -> [(&'static str, Value); 8] {
    let len = registry::get(domain.base).map_or(-1, |info| i64::from(info.len));
    [
        ("typlen", int2(len)),
        ("typbyval", flag((1..=8).contains(&len))),
        ("typcategory", letter(registry::category(domain.base))),
        ("typcollation", oid(collation(domain.base))),
        ("typnotnull", flag(domain.not_null)),
        ("typstorage", letter(super::objects::storage_letter(domain.base))),
        ("typbasetype", oid(domain.over.unwrap_or(domain.base).0)),
        ("typtypmod", int4(i64::from(if domain.over.is_some() { -1 } else { domain.typmod }))),
    ]
}

/// A row of `pg_type`, as far as it is the same for types of users.
fn type_row(ty: DataType, name: &str, schema: u32, owner: u32) -> Vec<(&'static str, Value)> {
    let info = registry::get(ty);
    let len = info.map_or(-1, |info| i64::from(info.len));
    vec![
        ("oid", oid(ty.0)),
        ("typname", text(name)),
        ("typnamespace", oid(schema)),
        ("typowner", oid(owner)),
        ("typlen", int2(len)),
        ("typbyval", flag((1..=8).contains(&len))),
        ("typtype", letter(info.map_or('b', |info| info.kind))),
        ("typcategory", letter(registry::category(ty))),
        ("typispreferred", flag(registry::is_preferred(ty))),
        ("typisdefined", flag(true)),
        ("typdelim", letter(info.map_or(',', |info| info.delimiter))),
        ("typrelid", oid(0)),
        ("typsubscript", oid(0)),
        ("typelem", oid(ty.element().map_or(0, |element| element.0))),
        ("typarray", oid(ty.array().map_or(0, |array| array.0))),
        ("typinput", oid(input_function(ty))),
        ("typoutput", oid(0)),
        ("typreceive", oid(0)),
        ("typsend", oid(0)),
        ("typmodin", oid(0)),
        ("typmodout", oid(0)),
        ("typanalyze", oid(0)),
        ("typalign", letter('i')),
        ("typstorage", letter(super::objects::storage_letter(ty))),
        ("typnotnull", flag(false)),
        ("typbasetype", oid(0)),
        ("typtypmod", int4(-1)),
        ("typndims", int4(0)),
        ("typcollation", oid(collation(ty))),
    ]
}

/// OIDs of functions begin here, in order of the registry.
const FIRST_FUNCTION_OID: u32 = 20_000_000;

pub(crate) fn function_oid(id: crate::expr::FunctionId) -> u32 {
    FIRST_FUNCTION_OID + id.0
}

impl SystemViews {
    pub(super) fn pg_type(&self, output: &mut Output<'_>) {
        for info in registry::all() {
            output.row(type_row(info.oid, info.name, PG_CATALOG_OID, BOOTSTRAP_OID));
        }
        self.row_types(output);
        for ty in self.catalog.snapshot.types() {
            let owner = self.catalog.snapshot.roles.oid(&ty.owner);
            let mut row = type_row(ty.oid, &ty.name, ty.schema_oid, owner);
            row.push(("typacl", self.acl(ty.acl.as_ref())));
            if ty.attributes().is_some() {
                // Its columns are those of a relation with the same OID.
                row.push(("typrelid", oid(ty.oid.0)));
            }
            if let Some(domain) = ty.domain() {
                row.extend(domain_columns(domain));
                row.extend(ty.collation.map(|collation| ("typcollation", oid(collation))));
                let default = domain.default.as_ref();
                row.extend(default.map(|default| ("typdefaultbin", text(default.as_str()))));
                row.extend(default.map(|text_| ("typdefault", text(&*with_names(text_, &self.catalog)))));
            }
            output.row(row);
            if let Some(array) = ty.oid.array() {
                output.row(type_row(array, &format!("_{}", ty.name), ty.schema_oid, owner));
            }
        }
    }

    /// The types of rows.
    fn row_types(&self, output: &mut Output<'_>) {
        for relation in self.catalog.snapshot.relations() {
            let Some(ty) = row_type(relation) else { continue };
            let owner = self.catalog.snapshot.roles.oid(&relation.owner);
            let mut row = type_row(ty, &relation.name, relation.schema_oid, owner);
            row.push(("typrelid", oid(relation.id.0)));
            output.row(row);
            if let Some(array) = ty.array() {
                output.row(type_row(array, &format!("_{}", relation.name), relation.schema_oid, owner));
            }
        }
    }

    pub(super) fn pg_enum(&self, output: &mut Output<'_>) {
        for ty in self.catalog.snapshot.types() {
            for (position, label) in ty.labels().iter().enumerate() {
                output.row([
                    ("oid", oid(label.oid)),
                    ("enumtypid", oid(ty.oid.0)),
                    ("enumsortorder", Value::Float4(position as f32 + 1.0)),
                    ("enumlabel", text(label.name.as_str())),
                ]);
            }
        }
    }

    pub(super) fn pg_range(&self, output: &mut Output<'_>) {
        for (range, multirange, values) in range::types() {
            output.row([
                ("rngtypid", oid(range.0)),
                ("rngsubtype", oid(values.0)),
                ("rngmultitypid", oid(multirange.0)),
                ("rngcollation", oid(0)),
                ("rngsubopc", oid(0)),
                ("rngcanonical", oid(0)),
                ("rngsubdiff", oid(0)),
            ]);
        }
    }

    pub(super) fn pg_ts_config(&self, output: &mut Output<'_>) {
        for (name, id, _) in CONFIGS {
            output.row([
                ("oid", oid(id)),
                ("cfgname", text(name)),
                ("cfgnamespace", oid(PG_CATALOG_OID)),
                ("cfgowner", oid(BOOTSTRAP_OID)),
                ("cfgparser", oid(3722)),
            ]);
        }
    }

    pub(super) fn pg_proc(&self, output: &mut Output<'_>) {
        for (id, function) in function::all().filter(|(_, function)| !function.operator) {
            let args = function.args.iter().map(|ty| oid(ty.0)).collect();
            let volatility = match function.volatility {
                Volatility::Immutable => 'i',
                Volatility::Stable => 's',
                Volatility::Volatile => 'v',
            };
            output.row([
                ("oid", oid(function_oid(id))),
                ("proname", text(function.name)),
                ("pronamespace", oid(PG_CATALOG_OID)),
                ("proowner", oid(BOOTSTRAP_OID)),
                ("prolang", oid(12)),
                ("procost", Value::Float4(1.0)),
                ("prorows", Value::Float4(if function.returns_set { 1000.0 } else { 0.0 })),
                ("provariadic", oid(0)),
                ("prosupport", oid(0)),
                ("prokind", letter(if matches!(function.body, function::Body::Aggregate(_)) { 'a' } else { 'f' })),
                ("prosecdef", flag(false)),
                ("proleakproof", flag(false)),
                ("proisstrict", flag(function.strict)),
                ("proretset", flag(function.returns_set)),
                ("provolatile", letter(volatility)),
                ("proparallel", letter('s')),
                ("pronargs", int2(function.args.len() as i64)),
                ("pronargdefaults", int2(0)),
                ("prorettype", oid(function.returns.0)),
                ("proargtypes", Value::Array(Box::new(Array::vector(DataType::OID, args)))),
                ("prosrc", text(function.name)),
            ]);
        }
    }

    pub(super) fn pg_am(&self, output: &mut Output<'_>) {
        for (id, name, kind) in [(2, "heap", 't')].into_iter().chain(Method::ALL.map(|(_, name, id)| (id, name, 'i'))) {
            output.row([("oid", oid(id)), ("amname", text(name)), ("amhandler", oid(0)), ("amtype", letter(kind))]);
        }
    }

    pub(super) fn pg_collation(&self, output: &mut Output<'_>) {
        for (id, name) in COLLATIONS {
            let (provider, locale) = match name {
                "default" => ('d', None),
                "ucs_basic" => ('c', Some("C")),
                _ => ('c', Some(name)),
            };
            let locale = || locale.map_or(Value::Null, text);
            output.row([
                ("oid", oid(id)),
                ("collname", text(name)),
                ("collnamespace", oid(PG_CATALOG_OID)),
                ("collowner", oid(BOOTSTRAP_OID)),
                ("collprovider", letter(provider)),
                ("collisdeterministic", flag(true)),
                ("collencoding", int4(-1)),
                ("collcollate", locale()),
                ("collctype", locale()),
            ]);
        }
    }

    pub(super) fn pg_language(&self, output: &mut Output<'_>) {
        for (id, name) in [(12, "internal"), (14, "sql"), (super::routines::PLPGSQL_OID, "plpgsql")] {
            output.row([
                ("oid", oid(id)),
                ("lanname", text(name)),
                ("lanowner", oid(BOOTSTRAP_OID)),
                ("lanispl", flag(name == "plpgsql")),
                ("lanpltrusted", flag(name != "internal")),
                // `\dL` lists the languages that have a handler.
                ("lanplcallfoid", oid(if name == "plpgsql" { id - 3 } else { 0 })),
                ("laninline", oid(0)),
                ("lanvalidator", oid(0)),
            ]);
        }
    }
}
