//! Foreign and deferrable keys as `pg_trigger` lists them. The executor checks keys by itself, at the moments at which PostgreSQL's
//! internal triggers fire; tools find in these rows which table a key watches for which event.

use super::{Output, flag, int2, letter, oid, support, text};
use crate::{
    catalog::{ForeignKeyAction, Relation, SessionCatalog, Snapshot},
    names::quote_identifier,
    parse::Event,
    types::Value,
};

pub(super) struct KeyTrigger {
    pub oid: u32,
    pub constraint: u32,
    name: String,
    table: u32,
    /// The table at the other end of a foreign key, or 0.
    other: u32,
    index: u32,
    events: &'static [Event],
    function: String,
    /// Whether it is deferred at first, if it can be.
    deferrable: Option<bool>,
}

/// Their OIDs are made from that of the constraint, above those that are given out.
const OID_BASE: u32 = 0x3000_0000;
const RECHECK: &str = "unique_key_recheck";

fn action_word(action: ForeignKeyAction) -> &'static str {
    match action {
        ForeignKeyAction::NoAction => "noaction",
        ForeignKeyAction::Restrict => "restrict",
        ForeignKeyAction::Cascade => "cascade",
        ForeignKeyAction::SetNull => "setnull",
        ForeignKeyAction::SetDefault => "setdefault",
    }
}

pub(super) fn function_names() -> impl Iterator<Item = String> {
    let actions = ["noaction", "restrict", "cascade", "setnull", "setdefault"];
    let of_actions =
        actions.into_iter().flat_map(|action| ["del", "upd"].map(|event| format!("RI_FKey_{action}_{event}")));
    of_actions.chain(["RI_FKey_check_ins", "RI_FKey_check_upd", RECHECK].map(str::to_owned))
}

pub(super) fn all(snapshot: &Snapshot) -> impl Iterator<Item = KeyTrigger> {
    snapshot.relations().flat_map(|relation| of_relation(relation))
}

fn of_relation(relation: &Relation) -> Vec<KeyTrigger> {
    let Some(table) = relation.table() else { return Vec::new() };
    let mut found = Vec::new();
    for index in &table.indexes {
        let oid = OID_BASE | index.oid << 2;
        found.extend(table.details.deferrable.get(&index.oid).map(|deferred| KeyTrigger {
            oid,
            constraint: index.oid,
            name: format!("{}_ConstraintTrigger_{oid}", if table.is_primary_key(index) { "PK" } else { "Unique" }),
            table: relation.id.0,
            other: 0,
            index: index.oid,
            events: &[Event::Insert, Event::Update],
            function: RECHECK.to_owned(),
            deferrable: Some(*deferred),
        }));
    }
    for key in &table.foreign_keys {
        let (own, parent) = (relation.id.0, key.referenced_table.0);
        let parts: [(&'static [Event], &str, Option<ForeignKeyAction>); 4] = [
            (&[Event::Delete], "del", Some(key.on_delete)),
            (&[Event::Update], "upd", Some(key.on_update)),
            (&[Event::Insert], "ins", None),
            (&[Event::Update], "upd", None),
        ];
        for ((events, suffix, action), oid) in parts.into_iter().zip(OID_BASE | key.oid << 2..) {
            // Actions are never put off, only checks.
            let is_check = action.is_none_or(|action| action == ForeignKeyAction::NoAction);
            let (side, on, other) = if action.is_some() { ('a', parent, own) } else { ('c', own, parent) };
            found.push(KeyTrigger {
                oid,
                constraint: key.oid,
                name: format!("RI_ConstraintTrigger_{side}_{oid}"),
                table: on,
                other,
                index: key.referenced_index,
                events,
                function: format!("RI_FKey_{}_{suffix}", action.map_or("check", action_word)),
                deferrable: table.details.deferrable.get(&key.oid).copied().filter(|_| is_check),
            });
        }
    }
    found
}

pub(super) fn pg_trigger(snapshot: &Snapshot, output: &mut Output<'_>) {
    for trigger in all(snapshot) {
        output.row([
            ("oid", oid(trigger.oid)),
            ("tgrelid", oid(trigger.table)),
            ("tgparentid", oid(0)),
            ("tgname", text(trigger.name)),
            ("tgfoid", oid(support::named(&trigger.function).unwrap_or(0))),
            ("tgtype", int2(trigger.events.iter().map(super::routines::event_bit).sum::<i64>() + 1)),
            ("tgenabled", letter('O')),
            ("tgisinternal", flag(true)),
            ("tgconstrrelid", oid(trigger.other)),
            ("tgconstrindid", oid(trigger.index)),
            ("tgconstraint", oid(trigger.constraint)),
            ("tgdeferrable", flag(trigger.deferrable.is_some())),
            ("tginitdeferred", flag(trigger.deferrable == Some(true))),
            ("tgnargs", int2(0)),
            ("tgattr", super::objects::int2vector(std::iter::empty())),
            ("tgargs", Value::Bytea(Vec::new().into())),
        ]);
    }
}

/// `pg_get_triggerdef`.
pub(super) fn definition(catalog: &SessionCatalog, oid: u32, is_pretty: bool) -> Option<String> {
    let trigger = all(&catalog.snapshot).find(|trigger| trigger.oid == oid)?;
    let relation = |oid| catalog.snapshot.get(base::TableId(oid));
    let table = relation(trigger.table)?;
    let table = match is_pretty {
        true => catalog.shown_name(table),
        false => format!("{}.{}", quote_identifier(&table.schema), quote_identifier(&table.name)),
    };
    Some(format!(
        "CREATE CONSTRAINT TRIGGER {} AFTER {} ON {table}{} {}DEFERRABLE INITIALLY {} FOR EACH ROW EXECUTE FUNCTION {}()",
        quote_identifier(&trigger.name),
        Vec::from_iter(trigger.events.iter().map(|event| event.name())).join(" OR "),
        relation(trigger.other).map_or(String::new(), |other| format!(" FROM {}", catalog.shown_name(other))),
        if trigger.deferrable.is_some() { "" } else { "NOT " },
        if trigger.deferrable == Some(true) { "DEFERRED" } else { "IMMEDIATE" },
        quote_identifier(&trigger.function),
    ))
}
