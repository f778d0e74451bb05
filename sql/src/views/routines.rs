//! Functions and triggers of users, in `pg_proc`, `pg_trigger` and `information_schema`.

use std::sync::Arc;

use super::{Output, SystemViews, array, flag, int2, int4, letter, oid, routine_text, text, yes_no};
use crate::{
    catalog::{
        Column, ColumnId, Trigger, builtin,
        routine::{Event, Language, Mode, Timing},
    },
    expr::function::Volatility,
    types::{Array, DataType, Value, user::with_names},
};

/// `pg_language.oid` of PL/pgSQL.
pub(crate) const PLPGSQL_OID: u32 = 13563;

/// `pg_language.oid`.
pub(super) fn language_oid(language: Language) -> u32 {
    match language {
        Language::Internal => 12,
        Language::Sql => 14,
        Language::PlPgSql => PLPGSQL_OID,
    }
}

impl SystemViews {
    pub(super) fn pg_proc_of_users(&self, output: &mut Output<'_>) {
        for routine in self.catalog.snapshot.routines.all().chain(builtin::all()) {
            let types: Vec<Value> = routine.input_types().into_iter().map(|ty| oid(ty.0)).collect();
            let parameters = &routine.parameters;
            let has_outputs = routine.outputs().next().is_some() || routine.is_variadic();
            let variadic = parameters.iter().find(|parameter| parameter.mode == Mode::Variadic);
            let has_names = parameters.iter().any(|parameter| !parameter.name.is_empty());
            let list =
                |there: bool, element, values: Vec<Value>| if there { array(element, values) } else { Value::Null };
            let defaults =
                Vec::from_iter(routine.defaults().map(|one| routine_text::shown_default(&self.catalog, one)));
            let settings = routine.settings.iter().map(|(name, value)| text(format!("{name}={value}"))).collect();
            output.row([
                ("oid", oid(routine.oid)),
                ("proname", text(routine.name.as_str())),
                ("pronamespace", oid(routine.schema_oid)),
                ("proowner", self.role_oid(&routine.owner)),
                ("prolang", oid(language_oid(routine.language))),
                ("procost", Value::Float4(routine.cost.unwrap_or(100.0))),
                ("prorows", Value::Float4(routine.rows.unwrap_or(if routine.returns_set { 1000.0 } else { 0.0 }))),
                ("provariadic", oid(variadic.and_then(|last| last.ty.element()).map_or(0, |element| element.0))),
                ("prosupport", oid(0)),
                ("prokind", letter(if routine.is_procedure { 'p' } else { 'f' })),
                ("prosecdef", flag(routine.security_definer)),
                ("proleakproof", flag(routine.leakproof)),
                ("proisstrict", flag(routine.strict)),
                ("proretset", flag(routine.returns_set)),
                ("provolatile", letter(volatility(routine.volatility))),
                ("proparallel", letter(routine.parallel)),
                ("pronargs", int2(types.len() as i64)),
                ("pronargdefaults", int2(defaults.len() as i64)),
                ("prorettype", oid(routine.returns.0)),
                ("proargtypes", Value::array(Array::vector(DataType::OID, types))),
                (
                    "proallargtypes",
                    list(has_outputs, DataType::OID, parameters.iter().map(|one| oid(one.ty.0)).collect()),
                ),
                (
                    "proargmodes",
                    list(
                        has_outputs,
                        DataType::INTERNAL_CHAR,
                        parameters.iter().map(|one| letter(mode(one.mode))).collect(),
                    ),
                ),
                (
                    "proargnames",
                    list(has_names, DataType::TEXT, parameters.iter().map(|one| text(one.name.as_str())).collect()),
                ),
                ("proargdefaults", if defaults.is_empty() { Value::Null } else { text(defaults.join(", ")) }),
                ("prosrc", text(if routine.is_standard_body { "" } else { &routine.body })),
                ("prosqlbody", if routine.is_standard_body { text(routine.body.as_str()) } else { Value::Null }),
                ("proconfig", list(!routine.settings.is_empty(), DataType::TEXT, settings)),
                ("proacl", self.acl(routine.acl.as_ref())),
            ]);
        }
    }

    pub(super) fn pg_trigger(&self, output: &mut Output<'_>) {
        for trigger in self.catalog.snapshot.routines.triggers() {
            let timing = match trigger.timing {
                Timing::Before => 2,
                Timing::After => 0,
                Timing::InsteadOf => 64,
            };
            let kind = trigger.events.iter().map(event_bit).sum::<i64>() + timing + i64::from(trigger.each_row);
            let columns = trigger.columns.iter().map(|column| int2(i64::from(column.0))).collect();
            let arguments: Vec<u8> =
                trigger.arguments.iter().flat_map(|argument| argument.bytes().chain([0])).collect();
            let condition = trigger.condition.as_ref().map_or(Value::Null, |condition| text(condition.as_str()));
            output.row([
                ("oid", oid(trigger.oid)),
                ("tgrelid", oid(trigger.table.0)),
                ("tgparentid", oid(0)),
                ("tgname", text(trigger.name.as_str())),
                ("tgfoid", oid(trigger.function)),
                ("tgtype", int2(kind)),
                ("tgenabled", letter(trigger.enabled)),
                ("tgisinternal", flag(false)),
                ("tgconstrrelid", oid(trigger.referenced.map_or(0, |table| table.0))),
                ("tgconstrindid", oid(0)),
                ("tgconstraint", oid(if trigger.options.is_constraint { trigger.oid } else { 0 })),
                ("tgdeferrable", flag(trigger.options.deferrable.is_some())),
                ("tginitdeferred", flag(trigger.options.deferrable == Some(true))),
                ("tgoldtable", trigger.options.old_table.as_deref().map_or(Value::Null, text)),
                ("tgnewtable", trigger.options.new_table.as_deref().map_or(Value::Null, text)),
                ("tgnargs", int2(trigger.arguments.len() as i64)),
                ("tgattr", Value::array(Array::vector(DataType::INT2, columns))),
                ("tgargs", Value::Bytea(arguments.into())),
                ("tgqual", condition),
            ]);
        }
    }

    pub(super) fn information_routines(&self, output: &mut Output<'_>) {
        let reader = self.reader();
        for routine in self.catalog.snapshot.routines.all().filter(|routine| reader.may_use_routine(routine)) {
            let mut result = Vec::new();
            if !routine.is_procedure {
                let [ty, (_, schema), (_, name)] =
                    self.type_columns(&Column::plain(ColumnId(0), String::new(), routine.returns, -1));
                result = vec![
                    ty,
                    ("type_udt_catalog", output.catalog()),
                    ("type_udt_schema", schema),
                    ("type_udt_name", name),
                ];
                result.extend([("dtd_identifier", text("0")), ("is_null_call", yes_no(routine.strict))]);
            }
            output.row(result.into_iter().chain([
                ("specific_catalog", output.catalog()),
                ("specific_schema", text(routine.schema.as_str())),
                ("specific_name", text(format!("{}_{}", routine.name, routine.oid))),
                ("routine_catalog", output.catalog()),
                ("routine_schema", text(routine.schema.as_str())),
                ("routine_name", text(routine.name.as_str())),
                ("routine_type", text(if routine.is_procedure { "PROCEDURE" } else { "FUNCTION" })),
                ("routine_body", text(if routine.language == Language::Sql { "SQL" } else { "EXTERNAL" })),
                (
                    "routine_definition",
                    if reader.knows_owner(&routine.owner) { text(routine.body.as_str()) } else { Value::Null },
                ),
                ("external_language", text(routine.language.name().to_uppercase())),
                ("is_deterministic", yes_no(routine.volatility == Volatility::Immutable)),
                ("parameter_style", text("GENERAL")),
                ("sql_data_access", text("MODIFIES")),
                ("schema_level_routine", yes_no(true)),
                ("max_dynamic_result_sets", int4(0)),
                ("as_locator", yes_no(false)),
                ("is_udt_dependent", yes_no(false)),
                ("security_type", text(if routine.security_definer { "DEFINER" } else { "INVOKER" })),
            ]));
        }
    }

    pub(super) fn information_parameters(&self, output: &mut Output<'_>) {
        for routine in self.catalog.snapshot.routines.all().filter(|routine| self.reader().may_use_routine(routine)) {
            for (parameter, position) in routine.parameters.iter().zip(1..) {
                let mode = match parameter.mode {
                    Mode::In | Mode::Variadic => "IN",
                    Mode::InOut => "INOUT",
                    Mode::Out | Mode::Table => "OUT",
                };
                let mut row = vec![
                    ("specific_catalog", output.catalog()),
                    ("specific_schema", text(routine.schema.as_str())),
                    ("specific_name", text(format!("{}_{}", routine.name, routine.oid))),
                    ("ordinal_position", int4(position)),
                    ("parameter_mode", text(mode)),
                    ("is_result", yes_no(false)),
                    ("as_locator", yes_no(false)),
                    (
                        "parameter_name",
                        if parameter.name.is_empty() { Value::Null } else { text(parameter.name.as_str()) },
                    ),
                    ("udt_catalog", output.catalog()),
                    ("dtd_identifier", text(position.to_string())),
                    (
                        "parameter_default",
                        parameter
                            .default
                            .as_deref()
                            .map_or(Value::Null, |default| text(routine_text::shown_default(&self.catalog, default))),
                    ),
                ];
                row.extend(self.type_columns(&Column::plain(ColumnId(0), String::new(), parameter.ty, -1)));
                output.row(row);
            }
        }
    }

    pub(super) fn information_triggers(&self, output: &mut Output<'_>) {
        for trigger in self.catalog.snapshot.routines.triggers() {
            let Some(table) = self.catalog.snapshot.get(trigger.table) else { continue };
            for event in trigger.events.iter().filter(|event| **event != Event::Truncate) {
                let is_earlier = |other: &&Arc<Trigger>| {
                    (other.timing, other.each_row) == (trigger.timing, trigger.each_row)
                        && other.events.contains(event)
                        && other.name <= trigger.name
                };
                let order = self.catalog.snapshot.routines.triggers_of(table.id).iter().filter(is_earlier).count();
                output.row([
                    ("trigger_catalog", output.catalog()),
                    ("trigger_schema", text(table.schema.as_str())),
                    ("trigger_name", text(trigger.name.as_str())),
                    ("event_manipulation", text(event.name())),
                    ("event_object_catalog", output.catalog()),
                    ("event_object_schema", text(table.schema.as_str())),
                    ("event_object_table", text(table.name.as_str())),
                    ("action_order", int4(order as i64)),
                    (
                        "action_condition",
                        trigger.condition.as_ref().map_or(Value::Null, |one| text(&*with_names(one, &self.catalog))),
                    ),
                    ("action_statement", text(routine_text::action(&self.catalog, trigger))),
                    ("action_orientation", text(if trigger.each_row { "ROW" } else { "STATEMENT" })),
                    ("action_timing", text(trigger.timing.name())),
                    ("action_reference_old_table", trigger.options.old_table.as_deref().map_or(Value::Null, text)),
                    ("action_reference_new_table", trigger.options.new_table.as_deref().map_or(Value::Null, text)),
                ]);
            }
        }
    }
}

/// The bit of an event in `pg_trigger.tgtype`.
pub(super) fn event_bit(event: &Event) -> i64 {
    match event {
        Event::Insert => 4,
        Event::Delete => 8,
        Event::Update => 16,
        Event::Truncate => 32,
    }
}

fn volatility(volatility: Volatility) -> char {
    match volatility {
        Volatility::Immutable => 'i',
        Volatility::Stable => 's',
        Volatility::Volatile => 'v',
    }
}

fn mode(mode: Mode) -> char {
    match mode {
        Mode::In => 'i',
        Mode::Out => 'o',
        Mode::InOut => 'b',
        Mode::Variadic => 'v',
        Mode::Table => 't',
    }
}
