//! Functions that look at the catalog: definitions as text, visibility, comments, sizes, and those that act on sessions.

use std::sync::Arc;

use auth::privilege;
use base::TableId;
use parking_lot::Mutex;

use super::{
    comments, definition,
    index_text::{column_list, deferral_text, index_definition, key_definition, timing_text},
    members, operators,
    privileges::{self, Privileged},
    routine_text, support,
};
use crate::{
    bind::Subject,
    catalog::{
        CatalogView, Column, ForeignKey, ForeignKeyAction, Relation, SessionCatalog, Snapshot, Table, role::predefined,
        snapshot::Named, types,
    },
    encode::classes,
    error::{Result, SqlError, SqlState},
    names::{is_temporary, quote_all, quote_identifier},
    search::{DICTIONARIES, UNACCENT},
    settings::{self, PendingSetting, SettingChanges},
    shared::Database,
    types::{
        CatalogFunctions, DataType, SessionView, UserTypes, Value, format_type, name::split_qualified, registry,
        user::with_names,
    },
};

const REGROLE: DataType = DataType(4096);

/// The functions as one statement calls them.
pub struct SessionFunctions {
    database: Arc<Database>,
    catalog: SessionCatalog,
    changes: Arc<Mutex<SettingChanges>>,
    /// `quote_all_identifiers`.
    quotes_all: bool,
}

impl SessionFunctions {
    pub(crate) fn new(
        database: Arc<Database>,
        catalog: SessionCatalog,
        changes: Arc<Mutex<SettingChanges>>,
        quotes_all: bool,
    ) -> SessionFunctions {
        SessionFunctions { database, catalog, changes, quotes_all }
    }

    fn snapshot(&self) -> &Snapshot {
        &self.catalog.snapshot
    }

    fn index_def(&self, args: &[Value]) -> Value {
        let Some((relation, index)) = oid_arg(args, 0).and_then(|oid| self.snapshot().index_by_oid(oid)) else {
            return Value::Null;
        };
        let relation = &definition::with_shown_index(&self.catalog, relation, index.oid, is_pretty(args));
        match args.get(1).and_then(integer) {
            // One column only.
            Some(position) if position > 0 => {
                let Some(table) = relation.table() else { return Value::Null };
                let mut parts = table.key_parts(index, quote_identifier);
                parts.extend(
                    index
                        .include
                        .iter()
                        .filter_map(|id| table.column(*id))
                        .map(|column| quote_identifier(&column.name)),
                );
                let part = parts.get(position as usize - 1);
                part.map_or(Value::Null, |part| Value::text(&*with_names(part, &self.catalog)))
            }
            _ => Value::text(index_definition(&self.catalog, relation, index, self.qualify(relation, args))),
        }
    }

    /// Pretty printing leaves out the schema of what is on the search path.
    fn qualify(&self, relation: &Relation, args: &[Value]) -> bool {
        let pretty = is_pretty(args);
        !pretty || !self.is_visible(relation)
    }

    fn is_visible(&self, relation: &Relation) -> bool {
        let found = self.catalog.relation(None, &relation.name);
        found.is_some_and(|found| found.id == relation.id)
    }

    fn table_is_visible(&self, oid: u32) -> Value {
        if let Some(relation) = self.catalog.relation_by_id(TableId(oid)) {
            let extension = members::extension_of_relation(&relation);
            return Value::Bool(self.is_visible(&relation) && members::is_visible(&self.catalog, extension));
        }
        match self.snapshot().index_by_oid(oid) {
            Some((_, index)) => {
                let found = self.catalog.named(None, &index.name);
                Value::Bool(matches!(found, Some(Named::Index { oid: other, .. }) if other == oid))
            }
            None if self.snapshot().user_type(DataType(oid)).is_some() => {
                Value::Bool(is_visible(&self.catalog, "pg_type_is_visible", oid))
            }
            None => Value::Null,
        }
    }

    fn constraint_def(&self, args: &[Value]) -> Value {
        let Some(oid) = oid_arg(args, 0) else { return Value::Null };
        let pretty = is_pretty(args);
        let domains = self.snapshot().types().filter_map(|ty| ty.domain());
        let check_definition =
            |text: &str, subject| format!("CHECK ({})", definition::expression(&self.catalog, text, subject, pretty));
        if let Some((base, check)) = domains
            .flat_map(|domain| domain.checks.iter().map(|check| (domain.base, check)))
            .find(|(_, check)| check.oid == oid)
        {
            let valid = if check.is_valid { "" } else { " NOT VALID" };
            return Value::text(check_definition(&check.expression, Subject::Value(base)) + valid);
        }
        if let Some(trigger) = self.snapshot().routines.trigger(oid).filter(|trigger| trigger.options.is_constraint) {
            return Value::text(format!("TRIGGER{}", deferral_text(trigger.options.deferrable)));
        }
        for relation in self.snapshot().relations() {
            let Some(table) = relation.table() else { continue };
            if let Some(index) = table.indexes.iter().find(|index| index.oid == oid && index.constraint) {
                let excluding = super::exclusion::exclusion_definition(&self.catalog, relation, index, pretty);
                return Value::text(excluding.unwrap_or_else(|| key_definition(table, index)));
            }
            let validity = if table.is_validated(oid) { "" } else { " NOT VALID" };
            if let Some(check) = table.checks.iter().find(|check| check.oid == oid) {
                let inheritance = if table.details.remarks.uninherited.contains(&oid) { " NO INHERIT" } else { "" };
                return Value::text(
                    check_definition(&check.expression, Subject::Row(relation)) + inheritance + validity,
                );
            }
            if let Some(key) = table.foreign_keys.iter().find(|key| key.oid == oid) {
                return Value::text(self.foreign_key_definition(table, key) + validity);
            }
        }
        Value::Null
    }

    fn foreign_key_definition(&self, table: &Table, key: &ForeignKey) -> String {
        let parent = self.snapshot().get(key.referenced_table);
        let name = parent.map_or("?".to_owned(), |parent| self.catalog.shown_name(parent));
        let parent_columns = parent
            .and_then(|parent| parent.table())
            .map_or(String::new(), |parent| column_list(parent, &key.referenced_columns));
        let mut text =
            format!("FOREIGN KEY ({}) REFERENCES {name}({parent_columns})", column_list(table, &key.columns));
        if table.details.full_matches.contains(&key.oid) {
            text.push_str(" MATCH FULL");
        }
        for (event, action) in [("UPDATE", key.on_update), ("DELETE", key.on_delete)] {
            if action != ForeignKeyAction::NoAction {
                text.push_str(&format!(" ON {event} {}", action_text(action)));
            }
        }
        if let Some(set) = table.details.set_on_delete.get(&key.oid) {
            text.push_str(&format!(" ({})", column_list(table, set)));
        }
        text.push_str(timing_text(table, key.oid));
        text
    }

    /// `pg_get_expr`: the catalog keeps expressions as text.
    fn expression_text(&self, args: &[Value]) -> Value {
        let (Some(Value::Text(stored)), Some(oid)) = (args.first(), oid_arg(args, 1)) else { return Value::Null };
        let column = self.snapshot().get(TableId(oid)).and_then(|relation| {
            let owned = |column: &&Column| column.default.as_deref() == Some(&**stored);
            relation.columns().iter().find(owned).cloned()
        });
        let shown = column.and_then(|column| shown_default(&self.catalog, &column));
        // That of a domain is about no relation; `pg_dump` names `pg_type`.
        let is_of_type = self.snapshot().get(TableId(oid)).is_none();
        let shown = shown.or_else(|| is_of_type.then(|| with_relation_names(&self.catalog, stored)));
        let domains = self.snapshot().types().filter_map(|ty| ty.domain()).filter(|_| oid == 0);
        let base = domains
            .filter(|domain| domain.checks.iter().any(|check| check.expression == **stored))
            .map(|domain| domain.base)
            .next();
        let subject =
            self.snapshot().get(TableId(oid)).map_or(Subject::Value(base.unwrap_or(DataType::TEXT)), Subject::Row);
        Value::text(definition::expression(&self.catalog, shown.as_deref().unwrap_or(stored), subject, is_pretty(args)))
    }

    fn view_def(&self, args: &[Value]) -> Result<Value> {
        let relation = match args.first() {
            Some(Value::Text(name)) => self.relation_named(name),
            _ => oid_arg(args, 0).and_then(|oid| self.catalog.relation_by_id(TableId(oid))),
        };
        let is_pretty = matches!(args, [_, Value::Bool(true) | Value::Int4(_)]);
        relation
            .filter(|relation| relation.query().is_some())
            .map_or(Ok(Value::Null), |view| definition::view(&self.catalog, &view, is_pretty).map(Value::text))
    }

    fn relation_named(&self, name: &str) -> Option<Arc<Relation>> {
        let parts = split_qualified(name);
        match &parts[..] {
            [name] => self.catalog.relation(None, name),
            [schema, name] => self.catalog.relation(Some(schema), name),
            [_, schema, name] => self.catalog.relation(Some(schema), name),
            _ => None,
        }
    }

    fn serial_sequence(&self, args: &[Value]) -> Result<Value> {
        let (Some(Value::Text(table)), Some(Value::Text(column))) = (args.first(), args.get(1)) else {
            return Ok(Value::Null);
        };
        let relation = self
            .relation_named(table)
            .ok_or_else(|| SqlError::new(SqlState::UNDEFINED_TABLE, format!("relation \"{table}\" does not exist")))?;
        let found = relation.columns().iter().find(|other| *other.name == **column).ok_or_else(|| {
            let message = format!("column \"{column}\" of relation \"{table}\" does not exist");
            SqlError::new(SqlState::UNDEFINED_COLUMN, message)
        })?;
        let sequence = found.owned_sequence.and_then(|id| self.snapshot().get(id));
        Ok(sequence.map_or(Value::Null, |sequence| {
            Value::text(format!("{}.{}", quote_identifier(&sequence.schema), quote_identifier(&sequence.name)))
        }))
    }

    fn description(&self, function: &str, args: &[Value]) -> Value {
        let catalog = match args.get(1) {
            Some(Value::Text(name)) => Some(&**name),
            _ => None,
        };
        let (object, is_shared) = (oid_arg(args, 0).unwrap_or(0), function == "shobj_description");
        comments::description(self.snapshot(), object, catalog, is_shared).map_or(Value::Null, Value::text)
    }

    fn user_by_oid(&self, oid: u32) -> Value {
        let found = self.snapshot().roles.get(oid).map(|role| role.name.clone());
        Value::text(found.unwrap_or_else(|| format!("unknown (OID={oid})")))
    }

    /// Members of the role whose session it is may stop what it runs.
    /// `pg_cancel_backend` and `pg_terminate_backend`.
    fn cancel(&self, name: &str, pid: i32, session: &SessionView) -> Result<Value> {
        let roles = &self.snapshot().roles;
        if let Some(user) = self.database.user_of(pid) {
            let acting = session.role;
            let message = if privilege::is_superuser(roles.facts(), user) {
                "must be a superuser to cancel superuser query"
            } else {
                "must be a member of the role whose query is being canceled or member of pg_signal_backend"
            };
            let superuser = privilege::is_superuser(roles.facts(), acting);
            let allowed = superuser
                || !privilege::is_superuser(roles.facts(), user)
                    && [user, predefined::SIGNAL_BACKEND].into_iter().any(|group| roles.acts_as(acting, group));
            if !allowed {
                return Err(SqlError::new(SqlState("42501"), message));
            }
        }
        let act = if name == "pg_cancel_backend" { Database::cancel } else { Database::terminate };
        if !act(&self.database, pid) {
            let message = format!("PID {pid} is not a session of this gateway");
            let hint = "Sessions of other gateways are cancelled there.";
            return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message).hint(hint));
        }
        Ok(Value::Bool(true))
    }

    fn set_config(&self, args: &[Value], session: &SessionView) -> Result<Value> {
        let Some(Value::Text(name)) = args.first() else {
            return Err(SqlError::new(SqlState("22004"), "SET requires parameter name"));
        };
        let (name, local) = (name.to_ascii_lowercase(), matches!(args.get(2), Some(Value::Bool(true))));
        let date_style = || self.newer_setting("datestyle", session).or(session.settings.get("datestyle").cloned());
        // NULL: back to the default.
        let value = match args.get(1) {
            // The session decides on these.
            Some(Value::Text(value)) if matches!(&*name, "role" | "session_authorization") => Some(value.to_string()),
            Some(Value::Text(value)) => Some(settings::shown_as(&name, value, &date_style().unwrap_or_default())?),
            _ => None,
        };
        let pending = PendingSetting { name, value: value.clone(), local };
        let all = &mut self.changes.lock().pending;
        all.retain(|earlier| (&earlier.name, earlier.local) != (&pending.name, pending.local));
        let size = |setting: &PendingSetting| setting.name.len() + setting.value.as_ref().map_or(0, String::len);
        settings::check_size(all.iter().chain([&pending]).map(size))?;
        all.push(pending);
        Ok(value.map_or(Value::Null, Value::text))
    }
}

impl SessionFunctions {
    fn answer(&self, name: &str, args: &[Value], session: &SessionView) -> Result<Value> {
        let oid = oid_arg(args, 0);
        let own_temporary = || Some(self.snapshot().schema(session.temporary_schema.as_ref()?)?.oid);
        Ok(match name {
            "pg_get_indexdef" => self.index_def(args),
            "pg_get_constraintdef" => self.constraint_def(args),
            "pg_get_expr" => self.expression_text(args),
            "pg_get_viewdef" => self.view_def(args)?,
            "pg_get_ruledef" => {
                definition::rule(&self.catalog, oid.unwrap_or(0), is_pretty(args)).map_or(Value::Null, Value::text)
            }
            "pg_get_serial_sequence" => return self.serial_sequence(args),
            "pg_get_userbyid" => self.user_by_oid(oid.unwrap_or(0)),
            "pg_table_is_visible" => self.table_is_visible(oid.unwrap_or(0)),
            name if name.ends_with("_is_visible") => Value::Bool(is_visible(&self.catalog, name, oid.unwrap_or(0))),
            name if name.starts_with("has_") && name.ends_with("_privilege") => {
                return Privileged { catalog: &self.catalog, session }.has(name, args);
            }
            "acldefault" => return Ok(privileges::default_acl(self.snapshot(), args)),
            "pg_has_role" => return Privileged { catalog: &self.catalog, session }.has_role(args),
            "pg_my_temp_schema" => Value::Oid(own_temporary().unwrap_or(0)),
            "pg_is_other_temp_schema" => {
                let schema = oid.filter(|_| oid != own_temporary()).and_then(|oid| self.snapshot().schema_by_oid(oid));
                Value::Bool(schema.is_some_and(|schema| is_temporary(&schema.name)))
            }
            "pg_relation_is_updatable" | "pg_column_is_updatable" => definition::updatable(&self.catalog, args),
            "row_security_active" => Value::Bool(false),

            "pg_relation_is_publishable" | "pg_get_replica_identity_index" => {
                super::replication::describe(name, oid.and_then(|oid| self.snapshot().get(TableId(oid))))
            }
            "pg_tablespace_location" => Value::text(""),
            "pg_postmaster_start_time" | "pg_conf_load_time" => {
                super::observe::instant(Some(self.database.started_micros))
            }

            "pg_cancel_backend" | "pg_terminate_backend" => {
                return self.cancel(name, integer(&args[0]).unwrap_or(0) as i32, session);
            }
            "pg_stat_statements_reset" if !privilege::is_superuser(self.snapshot().roles.facts(), session.role) => {
                return Err(SqlError::new(SqlState("42501"), format!("permission denied for function {name}")));
            }
            "pg_stat_statements_reset" => {
                self.database.statistics.reset();
                Value::text("")
            }
            "set_config" => return self.set_config(args, session),
            name if name.starts_with("to_reg") => match args.first() {
                Some(Value::Text(object)) => self
                    .object_id(crate::types::parse_type_name(&name["to_".len()..])?.0, object, session)
                    .map_or(Value::Null, Value::Oid),
                _ => Value::Null,
            },
            "pg_get_function_arg_default" => {
                let position = args.get(1).and_then(integer).and_then(|at| usize::try_from(at - 1).ok());
                let parameter = || routine_text::routine(&self.catalog, oid?)?.parameters.get(position?);
                parameter().and_then(|found| found.default.as_deref()).map_or(Value::Null, Value::text)
            }
            name if name.starts_with("pg_get_function") || name == "pg_get_triggerdef" => {
                let pretty = is_pretty(args);
                routine_text::call(&self.catalog, name, oid.unwrap_or(0), pretty)
            }
            "obj_description" | "shobj_description" => self.description(name, args),
            "col_description" => {
                let column = args.get(1).and_then(integer).unwrap_or(0);
                let found = comments::column_description(self.snapshot(), oid.unwrap_or(0), column);
                found.map_or(Value::Null, Value::text)
            }
            // No partitions and no statistics objects.
            "pg_get_partkeydef"
            | "pg_get_statisticsobjdef"
            | "pg_get_statisticsobjdef_columns"
            | "pg_get_partition_constraintdef" => Value::Null,
            other => {
                let message = format!("function {other}() is not available here");
                return Err(SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, message));
            }
        })
    }
}

impl CatalogFunctions for SessionFunctions {
    fn call(&self, name: &str, args: &[Value], session: &SessionView) -> Result<Value> {
        Ok(match self.answer(name, args, session)? {
            Value::Text(text) if name.starts_with("pg_get_") && name != "pg_get_userbyid" => {
                Value::text(session.quoted(text.to_string()))
            }
            other => other,
        })
    }

    fn object_id(&self, ty: DataType, name: &str, _session: &SessionView) -> Option<u32> {
        let parts = split_qualified(name);
        match ty {
            DataType::REGCLASS => {
                if let Some(relation) = self.relation_named(name) {
                    return Some(relation.id.0);
                }
                let (schema, name) = match &parts[..] {
                    [name] => (None, name),
                    [schema, name] => (Some(schema.as_str()), name),
                    _ => return None,
                };
                match self.catalog.named(schema, name) {
                    Some(Named::Index { oid, .. }) => Some(oid),
                    Some(Named::Relation(id)) => Some(id.0),
                    None => self.catalog.type_named(schema, name).filter(|ty| ty.is_composite()).map(|ty| ty.0),
                }
            }
            DataType::REGTYPE => types::data_type(name, &self.catalog).ok().map(|(ty, _)| ty.0),
            DataType::REGNAMESPACE => {
                let name = parts.first()?;
                self.catalog.schemas().iter().find(|schema| schema.name == *name).map(|schema| schema.oid)
            }
            DataType::REGPROCEDURE => {
                let supporting = || support::all().find(|function| name.split('(').next() == Some(&function.name));
                routine_text::by_signature(&self.catalog, name).or_else(|| Some(supporting()?.oid))
            }
            DataType::REGPROC => {
                let built_in = match &parts[..] {
                    [schema, _] if schema != "pg_catalog" && !self.catalog.holds_extension(schema) => None,
                    _ => support::named(parts.last()?),
                };
                built_in.or_else(|| routine_text::named(&self.catalog, &parts))
            }
            DataType::REGOPERATOR => operators::by_signature(&self.catalog, name),
            DataType::REGDICTIONARY if parts.last()? == UNACCENT.0 => {
                (parts.len() == 1 || self.catalog.holds_extension(&parts[0])).then_some(UNACCENT.1)
            }
            DataType::REGDICTIONARY => {
                let name = parts.last().filter(|_| parts.len() == 1 || parts[0] == "pg_catalog")?;
                DICTIONARIES.iter().find(|(known, ..)| known == name).map(|(_, oid, _)| *oid)
            }
            REGROLE => {
                let name = parts.first()?;
                self.snapshot().roles.named(name).map(|role| role.oid)
            }
            _ => None,
        }
    }

    fn object_name(&self, ty: DataType, oid: u32) -> Option<String> {
        let name = match ty {
            DataType::REGCLASS => match self.catalog.relation_by_id(TableId(oid)) {
                Some(relation) => Some(self.catalog.shown_name(&relation)),
                None if self.snapshot().user_type(DataType(oid)).is_some() => self.catalog.type_name(DataType(oid)),
                None => {
                    let (relation, index) = self.snapshot().index_by_oid(oid)?;
                    let name = quote_identifier(&index.name);
                    let visible = self.catalog.named(None, &index.name)
                        == Some(Named::Index { table: relation.id, oid: index.oid });
                    Some(if visible { name } else { format!("{}.{name}", quote_identifier(&relation.schema)) })
                }
            },
            DataType::REGTYPE if DataType(oid).user_kind().is_some() => self.catalog.type_name(DataType(oid)),
            DataType::REGTYPE => registry::get(DataType(oid)).map(|_| format_type(DataType(oid), -1)),
            DataType::REGNAMESPACE => {
                let schemas = self.catalog.schemas();
                schemas.iter().find(|schema| schema.oid == oid).map(|schema| quote_identifier(&schema.name))
            }
            REGROLE => self.snapshot().roles.get(oid).map(|role| quote_identifier(&role.name)),
            DataType::REGPROC | DataType::REGPROCEDURE => {
                routine_text::reference(&self.catalog, oid, ty == DataType::REGPROCEDURE)
            }
            DataType::REGOPERATOR => operators::signature(&self.catalog, oid),
            DataType::REGDICTIONARY if oid == UNACCENT.1 => Some(self.catalog.extension_member(UNACCENT.0, UNACCENT.0)),
            DataType::REGDICTIONARY => {
                DICTIONARIES.iter().find(|(_, known, _)| *known == oid).map(|(name, ..)| (*name).to_owned())
            }
            _ => None,
        };
        name.map(|name| if self.quotes_all { quote_all(&name) } else { name })
    }

    fn newer_setting(&self, name: &str, session: &SessionView) -> Option<String> {
        self.changes.lock().value(name, session)
    }

    fn types(&self) -> Arc<dyn UserTypes> {
        Arc::new(self.catalog.clone())
    }
}

/// Answers the `pg_…_is_visible` of this name for an object that is no relation.
fn is_visible(catalog: &SessionCatalog, function: &str, oid: u32) -> bool {
    let extension = match function {
        "pg_type_is_visible" => {
            let ty = DataType(oid).element().filter(|_| DataType(oid).user_kind().is_some()).unwrap_or(DataType(oid));
            let relation = ty.relation().and_then(|id| catalog.relation_by_id(id));
            match catalog.snapshot.user_type(ty).map(|found| &found.name).or(relation.as_ref().map(|found| &found.name))
            {
                Some(name) => return catalog.type_named(None, name) == Some(ty),
                None => registry::extension(ty),
            }
        }
        "pg_function_is_visible" | "pg_operator_is_visible" => match routine_text::routine(catalog, oid) {
            Some(routine) => return routine_text::is_visible(catalog, routine),
            None => routine_text::built_in(oid).and_then(|found| found.extension),
        },
        "pg_opclass_is_visible" | "pg_opfamily_is_visible" => {
            classes::all().find(|class| class.oid == oid).and_then(|class| class.extension)
        }
        _ => None,
    };
    members::is_visible(catalog, extension)
}

/// A default as it is shown: relations and types by their names of today, qualified only where the search path does not find them.
pub fn shown_default(catalog: &SessionCatalog, column: &Column) -> Option<String> {
    if column.identity.is_some() {
        return None;
    }
    Some(with_relation_names(catalog, column.default.as_ref()?))
}

/// Returns a kept default with names where it has the OIDs of relations and types.
pub(super) fn with_relation_names(catalog: &SessionCatalog, default: &str) -> String {
    let SessionCatalog { snapshot, search_path } = catalog;
    let name = |oid: &str| {
        let relation = snapshot.get(TableId(oid.parse().ok()?))?;
        let visible = search_path.iter().find_map(|schema| snapshot.named(schema, &relation.name))
            == Some(Named::Relation(relation.id));
        let name = quote_identifier(&relation.name);
        Some(if visible { name } else { format!("{}.{name}", quote_identifier(&relation.schema)) })
    };
    let mut parts = default.split("'::regclass").peekable();
    let mut shown = String::new();
    while let Some(part) = parts.next() {
        let literal = part.rsplit_once('\'').filter(|_| parts.peek().is_some());
        match literal.and_then(|(before, oid)| Some((before, name(oid)?))) {
            Some((before, name)) => shown.push_str(&format!("{before}'{}", name.replace('\'', "''"))),
            None => shown.push_str(part),
        }
        if parts.peek().is_some() {
            shown.push_str("'::regclass");
        }
    }
    with_names(&shown, catalog).into_owned()
}

fn action_text(action: ForeignKeyAction) -> &'static str {
    match action {
        ForeignKeyAction::NoAction => "NO ACTION",
        ForeignKeyAction::Restrict => "RESTRICT",
        ForeignKeyAction::Cascade => "CASCADE",
        ForeignKeyAction::SetNull => "SET NULL",
        ForeignKeyAction::SetDefault => "SET DEFAULT",
    }
}

fn oid_arg(args: &[Value], position: usize) -> Option<u32> {
    match args.get(position)? {
        Value::Oid(oid) => Some(*oid),
        other => integer(other).and_then(|number| u32::try_from(number).ok()),
    }
}

fn integer(value: &Value) -> Option<i64> {
    match value {
        Value::Int2(number) => Some(i64::from(*number)),
        Value::Int4(number) => Some(i64::from(*number)),
        Value::Int8(number) => Some(*number),
        Value::Oid(number) => Some(i64::from(*number)),
        _ => None,
    }
}

fn is_pretty(args: &[Value]) -> bool {
    matches!(args.last(), Some(Value::Bool(true)))
}
