//! Types; and functions, access methods, collations, which are the same in every cluster.

use super::{
    Output, SystemViews, definition::domain_default, flag, int2, int4, letter, members, objects::collation, oid,
    support, text, type_functions,
};
use crate::{
    bind::extension_of,
    catalog::{
        CatalogView,
        details::{IndexOptions, Method},
        remarks::COLLATIONS,
        role::BOOTSTRAP_OID,
        routine::Language,
        standard_domains,
        system::PG_CATALOG_OID,
        types::row_type,
    },
    encode::classes,
    expr::function::{self, Volatility},
    types::{
        DataType, Value,
        described::range::{self, RangeFamily},
        registry,
        user::{Definition, Difference, Domain},
    },
};

/// `typalign`, which tells nothing here: values are not laid out as in PostgreSQL.
pub(super) fn alignment(ty: DataType) -> char {
    let part = ty.element().or(ty.range_values());
    match (part, registry::get(ty).map_or(-1, |info| info.len)) {
        (Some(part), _) if alignment(part) == 'd' => 'd',
        (None, _) if ty.is_record() || matches!(ty, DataType::ANYARRAY | DataType::ANYCOMPATIBLEARRAY) => 'd',
        (None, _) if matches!(ty, DataType::UUID | DataType::NAME | DataType::UNKNOWN) => 'c',
        (None, 1) => 'c',
        (None, 2) => 's',
        (None, 8..) if ty != DataType::MACADDR8 => 'd',
        _ => 'i',
    }
}

fn is_by_value(ty: DataType) -> bool {
    registry::get(ty).is_some_and(|info| matches!(info.len, 1 | 2 | 4 | 8)) && ty != DataType::MACADDR8
}

fn function_column(ty: DataType, column: &'static str) -> (&'static str, Value) {
    (column, oid(type_functions::name_of(ty, column).and_then(|name| support::named(&name)).unwrap_or(0)))
}

/// What a domain has from its base type, and what it has of its own.
fn domain_columns(domain: &Domain) -> [(&'static str, Value); 12] {
    let len = registry::get(domain.base).map_or(-1, |info| i64::from(info.len));
    [
        ("typlen", int2(len)),
        ("typbyval", flag(is_by_value(domain.base))),
        ("typalign", letter(alignment(domain.base))),
        function_column(domain.base, "typoutput"),
        function_column(domain.base, "typsend"),
        function_column(domain.base, "typanalyze"),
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
        ("typbyval", flag(is_by_value(ty))),
        ("typtype", letter(info.map_or('b', |info| info.kind))),
        ("typcategory", letter(registry::category(ty))),
        ("typispreferred", flag(registry::is_preferred(ty))),
        ("typisdefined", flag(true)),
        ("typdelim", letter(info.map_or(',', |info| info.delimiter))),
        ("typrelid", oid(0)),
        function_column(ty, "typsubscript"),
        ("typelem", oid(ty.element().map_or(0, |element| element.0))),
        ("typarray", oid(ty.array().map_or(0, |array| array.0))),
        function_column(ty, "typinput"),
        function_column(ty, "typoutput"),
        function_column(ty, "typreceive"),
        function_column(ty, "typsend"),
        function_column(ty, "typmodin"),
        function_column(ty, "typmodout"),
        function_column(ty, "typanalyze"),
        ("typalign", letter(alignment(ty))),
        ("typstorage", letter(super::objects::storage_letter(ty))),
        ("typnotnull", flag(false)),
        ("typbasetype", oid(0)),
        ("typtypmod", int4(-1)),
        ("typndims", int4(0)),
        ("typcollation", oid(collation(ty))),
    ]
}

/// OIDs of functions begin here, in order of the registry: below those of users, by which tools tell what is built in.
const FIRST_FUNCTION_OID: u32 = 4_000;

pub(crate) fn function_oid(id: crate::expr::FunctionId) -> u32 {
    FIRST_FUNCTION_OID + id.0
}

impl SystemViews {
    pub(super) fn pg_type(&self, output: &mut Output<'_>) {
        for info in registry::all() {
            let (schema, owner) = members::home(&self.catalog.snapshot, registry::extension(info.oid));
            output.row(type_row(info.oid, info.name, schema, owner));
        }
        self.row_types(output);
        for ty in standard_domains::all().chain(self.catalog.snapshot.types()) {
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
                row.extend(default.map(|default| ("typdefault", text(domain_default(&self.catalog, default)))));
            }
            output.row(row);
            if let Some(array) = ty.oid.array() {
                output.row(type_row(array, &format!("_{}", ty.name), ty.schema_oid, owner));
            }
        }
    }

    /// The types of rows.
    fn row_types(&self, output: &mut Output<'_>) {
        for relation in &self.catalog.relations() {
            let Some(ty) = row_type(relation) else { continue };
            let (schema, owner) = members::home_of_relation(&self.catalog.snapshot, relation);
            let mut row = type_row(ty, &relation.name, schema, owner);
            row.push(("typrelid", oid(relation.id.0)));
            output.row(row);
            if let Some(array) = ty.array() {
                output.row(type_row(array, &format!("_{}", relation.name), schema, owner));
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
        let row = |RangeFamily { range, multirange, values }, named_collation: Option<u32>| {
            let class = classes::of_key(&IndexOptions::default(), 0, values);
            vec![
                ("rngtypid", oid(range.0)),
                ("rngsubtype", oid(values.0)),
                ("rngmultitypid", oid(multirange.0)),
                ("rngcollation", oid(named_collation.unwrap_or(collation(values)))),
                ("rngsubopc", oid(class.map_or(0, |class| class.oid))),
                function_column(range, "rngcanonical"),
            ]
        };
        for family in range::built_in() {
            output.row(row(family, None).into_iter().chain([function_column(family.range, "rngsubdiff")]));
        }
        for ty in self.catalog.snapshot.types() {
            let (Definition::Range(difference), Some(family)) = (&ty.definition, ty.oid.range_family()) else {
                continue;
            };
            let difference = match difference {
                Some(Difference::BuiltIn(name)) => support::named(name),
                _ => ty.difference_routine(),
            };
            output.row(row(family, ty.collation).into_iter().chain([("rngsubdiff", oid(difference.unwrap_or(0)))]));
        }
    }

    pub(super) fn pg_proc(&self, output: &mut Output<'_>) {
        let snapshot = &self.catalog.snapshot;
        for (id, function) in function::all().filter(|(_, function)| !function.operator) {
            let volatility = match function.volatility {
                Volatility::Immutable => 'i',
                Volatility::Stable => 's',
                Volatility::Volatile => 'v',
            };
            let home = members::home(snapshot, extension_of(function));
            let mut row = function_row(function_oid(id), function.name, &function.args, function.returns, home);
            row.extend([
                ("prorows", Value::Float4(if function.returns_set { 1000.0 } else { 0.0 })),
                ("provariadic", oid(function.args.last().filter(|_| function.variadic).map_or(0, |ty| ty.0))),
                ("prokind", letter(if matches!(function.body, function::Body::Aggregate(_)) { 'a' } else { 'f' })),
                ("proisstrict", flag(function.strict)),
                ("proretset", flag(function.returns_set)),
                ("provolatile", letter(volatility)),
            ]);
            output.row(row);
        }
        for function in support::all() {
            let home = members::home(snapshot, function.extension());
            let row = function_row(function.oid, &function.name, &function.args, function.returns, home);
            output.row(row.into_iter().chain([("prokind", letter(function.kind))]));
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
        for language in [Language::Internal, Language::Sql, Language::PlPgSql] {
            let (id, name) = (super::routines::language_oid(language), language.name());
            output.row([
                ("oid", oid(id)),
                ("lanname", text(name)),
                ("lanowner", oid(BOOTSTRAP_OID)),
                ("lanispl", flag(name == "plpgsql")),
                ("lanpltrusted", flag(name != "internal")),
                // `\dL` lists the languages that have a handler.
                ("lanplcallfoid", oid(support::named(&format!("{name}_call_handler")).unwrap_or(0))),
                ("laninline", oid(0)),
                ("lanvalidator", oid(0)),
            ]);
        }
    }
}

/// A row of `pg_proc` for a plain function that is built in. `home`: the OIDs of its schema and its owner.
fn function_row(
    id: u32,
    name: &str,
    args: &[DataType],
    returns: DataType,
    home: (u32, u32),
) -> Vec<(&'static str, Value)> {
    vec![
        ("oid", oid(id)),
        ("proname", text(name)),
        ("pronamespace", oid(home.0)),
        ("proowner", oid(home.1)),
        ("prolang", oid(12)),
        ("procost", Value::Float4(1.0)),
        ("prorows", Value::Float4(0.0)),
        ("provariadic", oid(0)),
        ("prosupport", oid(0)),
        ("prosecdef", flag(false)),
        ("proleakproof", flag(false)),
        ("proisstrict", flag(true)),
        ("proretset", flag(false)),
        ("provolatile", letter('i')),
        ("proparallel", letter('s')),
        ("pronargs", int2(args.len() as i64)),
        ("pronargdefaults", int2(0)),
        ("prorettype", oid(returns.0)),
        ("proargtypes", super::objects::oidvector(args.iter().map(|ty| ty.0))),
        ("prosrc", text(name)),
    ]
}

/// Aggregates are not made of other functions here, so only their own OIDs are told.
pub(super) fn pg_aggregate(output: &mut Output<'_>) {
    for (id, _) in function::all().filter(|(_, function)| matches!(function.body, function::Body::Aggregate(_))) {
        output.row([("aggfnoid", oid(function_oid(id)))]);
    }
}
