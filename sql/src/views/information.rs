//! `information_schema`.

use std::{collections::BTreeSet, sync::Arc};

use super::{
    Output, SystemViews, definition,
    functions::shown_default,
    int4, members,
    objects::{collation_of, shown_indexes},
    standard, text, usage, yes_no,
};
use crate::{
    bind::{self, Subject},
    catalog::{
        CatalogView, Column, ColumnId, ForeignKeyAction, Relation, RelationKind, SessionCatalog, Table, View,
        descriptor::Identity,
        remarks::{COLLATIONS, DEFAULT_COLLATION},
        snapshot::TEMPORARY,
        system::PG_CATALOG,
    },
    names::is_temporary,
    parse::Event,
    types::{DataType, Value, format_type, registry},
};

/// Whether a relation is listed here. The standard knows no materialized views, and shows nobody what is of no use to them.
pub(super) fn is_standard(views: &SystemViews, relation: &Relation) -> bool {
    relation.materialized().is_none()
        && (!is_temporary(&relation.schema) || views.catalog.meant(TEMPORARY) == relation.schema)
        && views.reader().may_use(relation)
}

fn number(value: i64) -> Value {
    text(value.to_string())
}

impl SystemViews {
    pub(super) fn information_schema(&self, name: &str, output: &mut Output<'_>) {
        match name {
            "information_schema_catalog_name" => output.row([("catalog_name", output.catalog())]),
            "schemata" => {
                let listed = self.catalog.schemas().into_iter().filter(|schema| self.catalog.lists(&schema.name));
                for schema in listed.filter(|schema| self.reader().may_use_schema(schema)) {
                    output.row([
                        ("catalog_name", output.catalog()),
                        ("schema_name", text(schema.name.as_str())),
                        ("schema_owner", text(schema.owner.as_str())),
                    ]);
                }
            }
            "tables" => self.information_tables(output),
            "columns" => self.information_columns(output),
            "views" => self.information_views(output),
            "sequences" => self.information_sequences(output),
            "table_constraints" => self.table_constraints(output),
            "key_column_usage" => self.key_column_usage(output),
            "constraint_column_usage" => self.constraint_column_usage(output),
            "referential_constraints" => self.referential_constraints(output),
            "check_constraints" => self.check_constraints(output),
            "domains" => self.domains(output),
            "domain_constraints" => self.domain_constraints(output),
            "routines" => self.information_routines(output),
            "parameters" => self.information_parameters(output),
            "view_table_usage" => self.view_table_usage(output),
            "triggers" => self.information_triggers(output),
            "table_privileges" | "role_table_grants" => usage::table_privileges(self, output),
            "column_privileges" => usage::column_privileges(self, output),
            "enabled_roles" => usage::enabled_roles(self, output),
            "constraint_table_usage" => usage::constraint_table_usage(self, output),
            "view_column_usage" => usage::view_column_usage(self, output),
            "element_types" => usage::element_types(self, output),
            name => standard::list(self, name, output),
        }
    }

    /// Returns for each column whether it can be written without a trigger; nothing if none can.
    fn updatable_columns(&self, relation: &Arc<Relation>) -> Vec<bool> {
        match relation.kind {
            RelationKind::View(_) => {
                bind::updatable_columns(relation, Event::Update, &self.catalog).unwrap_or_default()
            }
            RelationKind::Table(_) => vec![true; relation.columns().len().max(1)],
            _ => Vec::new(),
        }
    }

    fn has_instead(&self, relation: &Relation, event: Event) -> Value {
        yes_no(self.catalog.triggers(relation.id).iter().any(|trigger| trigger.is_instead_of(event)))
    }

    fn information_tables(&self, output: &mut Output<'_>) {
        for relation in self.catalog.relations().into_iter().filter(|relation| is_standard(self, relation)) {
            let kind = match relation.kind {
                RelationKind::Table(_) if is_temporary(&relation.schema) => "LOCAL TEMPORARY",
                RelationKind::Table(_) => "BASE TABLE",
                RelationKind::System { .. } if relation.id.0 < 12000 => "BASE TABLE",
                RelationKind::View(_) | RelationKind::System { .. } => "VIEW",
                RelationKind::Sequence(_) => continue,
            };
            output.row([
                ("table_catalog", output.catalog()),
                ("table_schema", text(relation.schema.as_str())),
                ("table_name", text(relation.name.as_str())),
                ("table_type", text(kind)),
                ("is_insertable_into", yes_no(self.updatable_columns(&relation).contains(&true))),
                ("is_typed", yes_no(false)),
            ]);
        }
    }

    fn information_columns(&self, output: &mut Output<'_>) {
        for relation in self.catalog.relations().into_iter().filter(|relation| is_standard(self, relation)) {
            let updatable = self.updatable_columns(&relation);
            let columns = relation.columns().iter().enumerate();
            for (position, column) in columns.filter(|(_, column)| self.reader().may_use_column(&relation, column.id)) {
                let mut row = column_row(output.catalog(), &relation, column);
                row.extend(identity_fields(&self.catalog, column));
                row.extend(collation_fields(output, collation_of(&self.catalog, &relation, column)));
                row.push(("is_updatable", yes_no(updatable.get(position) == Some(&true))));
                if let Some(default) = shown_default(&self.catalog, column) {
                    row.push((
                        "column_default",
                        self.of_owner(&relation, || {
                            definition::expression(&self.catalog, &default, Subject::Row(&relation), false)
                        }),
                    ));
                }
                let generated = relation.table().and_then(|table| table.details.generated.get(&column.id));
                row.extend(generated.map(|kept| {
                    (
                        "generation_expression",
                        text(definition::expression(&self.catalog, kept, Subject::Row(&relation), false)),
                    )
                }));
                row.extend(self.type_columns(column));
                let domain = relation.domain_of(column.id);
                if let Some(domain) = domain.and_then(|domain| self.catalog.snapshot.user_type(domain)) {
                    row.push(("domain_catalog", output.catalog()));
                    row.extend(
                        domain.domain().filter(|domain| domain.not_null).map(|_| ("is_nullable", yes_no(false))),
                    );
                    row.push(("domain_schema", text(domain.schema.as_str())));
                    row.push(("domain_name", text(domain.name.as_str())));
                }
                output.row(row);
            }
        }
    }

    fn view_table_usage(&self, output: &mut Output<'_>) {
        for view in self.catalog.snapshot.relations() {
            let read: BTreeSet<_> =
                view.view().iter().flat_map(|view| &view.meanings.relations).map(|named| named.id).collect();
            for table in read.into_iter().filter_map(|id| self.catalog.snapshot.get(id)) {
                output.row([
                    ("view_catalog", output.catalog()),
                    ("view_schema", text(view.schema.as_str())),
                    ("view_name", text(view.name.as_str())),
                    ("table_catalog", output.catalog()),
                    ("table_schema", text(table.schema.as_str())),
                    ("table_name", text(table.name.as_str())),
                ]);
            }
        }
    }

    /// The type of a column and where it is.
    pub(super) fn type_columns(&self, column: &Column) -> [(&'static str, Value); 3] {
        let made_by = self.catalog.snapshot.user_type(column.ty.element().unwrap_or(column.ty));
        let snapshot = &self.catalog.snapshot;
        let home = snapshot.schema_by_oid(members::home(snapshot, registry::extension(column.ty)).0);
        let of_rows = column.ty.element().unwrap_or(column.ty).relation().and_then(|id| snapshot.get(id));
        let made_by = made_by.map(|ty| (&ty.schema, &ty.name)).or(of_rows.map(|table| (&table.schema, &table.name)));
        let (schema, name) = match (made_by, registry::get(column.ty)) {
            (Some((schema, name)), _) if column.ty.is_array() => (schema.as_str(), format!("_{name}")),
            (Some((schema, name)), _) => (schema.as_str(), name.clone()),
            (None, info) => (home.map_or(PG_CATALOG, |home| &home.name), info.map_or("", |info| info.name).to_owned()),
        };
        let data_type = match schema {
            _ if column.ty.is_array() => "ARRAY".to_owned(),
            PG_CATALOG => format_type(column.ty, -1),
            _ => "USER-DEFINED".to_owned(),
        };
        [("data_type", text(data_type)), ("udt_schema", text(schema)), ("udt_name", text(name))]
    }

    /// Definitions are shown here to owners only, as the standard wants it.
    fn of_owner(&self, relation: &Relation, definition: impl FnOnce() -> String) -> Value {
        if self.reader().knows_owner(&relation.owner) { text(definition()) } else { Value::Null }
    }

    fn information_views(&self, output: &mut Output<'_>) {
        for relation in usage::listed(self) {
            if let RelationKind::View(view) = &relation.kind {
                output.row([
                    ("table_catalog", output.catalog()),
                    ("table_schema", text(relation.schema.as_str())),
                    ("table_name", text(relation.name.as_str())),
                    (
                        "view_definition",
                        match self.reader().knows_owner(&relation.owner) {
                            true => definition::listed_view(&self.catalog, relation),
                            false => Value::Null,
                        },
                    ),
                    (
                        "check_option",
                        text(
                            view.options
                                .get(View::CHECK_OPTION)
                                .map_or("NONE".to_owned(), |level| level.to_uppercase()),
                        ),
                    ),
                    ("is_updatable", yes_no(self.updatable_columns(relation).contains(&true))),
                    ("is_insertable_into", yes_no(self.updatable_columns(relation).contains(&true))),
                    ("is_trigger_updatable", self.has_instead(relation, Event::Update)),
                    ("is_trigger_deletable", self.has_instead(relation, Event::Delete)),
                    ("is_trigger_insertable_into", self.has_instead(relation, Event::Insert)),
                ]);
            }
        }
    }

    fn information_sequences(&self, output: &mut Output<'_>) {
        for relation in usage::listed(self) {
            let RelationKind::Sequence(sequence) = &relation.kind else { continue };
            let mut columns = sequence
                .owned_by
                .and_then(|(table, _)| self.catalog.snapshot.get(table))
                .into_iter()
                .flat_map(|table| table.columns());
            if columns.any(|column| column.identity.is_some() && column.owned_sequence == Some(relation.id)) {
                continue;
            }
            let bits = match sequence.ty {
                DataType::INT2 => 16,
                DataType::INT4 => 32,
                _ => 64,
            };
            output.row([
                ("sequence_catalog", output.catalog()),
                ("sequence_schema", text(relation.schema.as_str())),
                ("sequence_name", text(relation.name.as_str())),
                ("data_type", text(format_type(sequence.ty, -1))),
                ("numeric_precision", int4(bits)),
                ("numeric_precision_radix", int4(2)),
                ("numeric_scale", int4(0)),
                ("start_value", number(sequence.start)),
                ("minimum_value", number(sequence.min)),
                ("maximum_value", number(sequence.max)),
                ("increment", number(sequence.increment)),
                ("cycle_option", yes_no(sequence.cycle)),
            ]);
        }
    }

    fn each_table(&self) -> impl Iterator<Item = (&Arc<Relation>, &Table)> {
        usage::listed(self).filter_map(|relation| Some((relation, relation.table()?)))
    }

    fn table_constraints(&self, output: &mut Output<'_>) {
        for (relation, table) in self.each_table() {
            let keys = shown_indexes(table).filter(|index| table.is_key(index)).map(|index| {
                let kind = if table.is_primary_key(index) { "PRIMARY KEY" } else { "UNIQUE" };
                (index.name.as_str(), kind)
            });
            let checks = table.checks.iter().map(|check| (check.name.as_str(), "CHECK"));
            let foreign = table.foreign_keys.iter().map(|key| (key.name.as_str(), "FOREIGN KEY"));
            let not_nulls = Vec::from_iter(not_nulls(relation).map(|(name, _)| name));
            for (name, kind) in
                keys.chain(checks).chain(foreign).chain(not_nulls.iter().map(|name| (name.as_str(), "CHECK")))
            {
                let unique = table.indexes.iter().find(|index| index.name == name && kind == "UNIQUE");
                let deferrable = table.constraint_oid(name).and_then(|oid| table.details.deferrable.get(&oid));
                output.row([
                    ("constraint_catalog", output.catalog()),
                    ("constraint_schema", text(relation.schema.as_str())),
                    ("constraint_name", text(name)),
                    ("table_catalog", output.catalog()),
                    ("table_schema", text(relation.schema.as_str())),
                    ("table_name", text(relation.name.as_str())),
                    ("constraint_type", text(kind)),
                    ("is_deferrable", yes_no(deferrable.is_some())),
                    ("initially_deferred", yes_no(deferrable == Some(&true))),
                    ("enforced", yes_no(true)),
                    (
                        "nulls_distinct",
                        unique.map_or(Value::Null, |index| yes_no(!table.index_options(index).nulls_are_equal)),
                    ),
                ]);
            }
        }
    }

    fn key_column_usage(&self, output: &mut Output<'_>) {
        for (relation, table) in self.each_table() {
            let mut usage = |name: &str, position: usize, column: &Column, referenced: Option<usize>| {
                output.row([
                    ("constraint_catalog", output.catalog()),
                    ("constraint_schema", text(relation.schema.as_str())),
                    ("constraint_name", text(name)),
                    ("table_catalog", output.catalog()),
                    ("table_schema", text(relation.schema.as_str())),
                    ("table_name", text(relation.name.as_str())),
                    ("column_name", text(column.name.as_str())),
                    ("ordinal_position", int4(position as i64 + 1)),
                    ("position_in_unique_constraint", referenced.map_or(Value::Null, |at| int4(at as i64 + 1))),
                ]);
            };
            for index in shown_indexes(table).filter(|index| table.is_key(index)) {
                for (position, key) in index.columns.iter().enumerate() {
                    if let Some(column) = table.column(key.column) {
                        usage(&index.name, position, column, None);
                    }
                }
            }
            for key in &table.foreign_keys {
                for (position, id) in key.columns.iter().enumerate() {
                    if let Some(column) = table.column(*id) {
                        let referenced = key.referenced_columns.get(position).copied();
                        let unique = self.catalog.snapshot.get(key.referenced_table).and_then(|parent| {
                            parent.table()?.indexes.iter().find(|index| index.oid == key.referenced_index)
                        });
                        let place = unique
                            .and_then(|index| index.columns.iter().position(|key| Some(key.column) == referenced));
                        usage(&key.name, position, column, place);
                    }
                }
            }
        }
    }

    fn constraint_column_usage(&self, output: &mut Output<'_>) {
        for (relation, table) in self.each_table() {
            let mut usage = |owner: &Relation, column: &Column, name: &str| {
                output.row([
                    ("table_catalog", output.catalog()),
                    ("table_schema", text(owner.schema.as_str())),
                    ("table_name", text(owner.name.as_str())),
                    ("column_name", text(column.name.as_str())),
                    ("constraint_catalog", output.catalog()),
                    ("constraint_schema", text(relation.schema.as_str())),
                    ("constraint_name", text(name)),
                ]);
            };
            for index in shown_indexes(table).filter(|index| table.is_key(index)) {
                for column in index.columns.iter().filter_map(|key| table.column(key.column)) {
                    usage(relation, column, &index.name);
                }
            }
            for check in &table.checks {
                let read = definition::columns_in(&self.catalog, relation, &check.expression);
                read.into_iter()
                    .filter_map(|id| table.column(id))
                    .for_each(|column| usage(relation, column, &check.name));
            }
            for key in &table.foreign_keys {
                let Some(parent) = self.catalog.snapshot.get(key.referenced_table) else { continue };
                let columns = key.referenced_columns.iter().filter_map(|id| parent.table()?.column(*id));
                for column in columns {
                    usage(parent, column, &key.name);
                }
            }
        }
    }

    fn referential_constraints(&self, output: &mut Output<'_>) {
        for (relation, table) in self.each_table() {
            for key in &table.foreign_keys {
                let unique = self.catalog.snapshot.index_by_oid(key.referenced_index);
                let (schema, name) = unique.map_or((Value::Null, Value::Null), |(parent, index)| {
                    (text(parent.schema.as_str()), text(index.name.as_str()))
                });
                output.row([
                    ("constraint_catalog", output.catalog()),
                    ("constraint_schema", text(relation.schema.as_str())),
                    ("constraint_name", text(key.name.as_str())),
                    ("unique_constraint_catalog", output.catalog()),
                    ("unique_constraint_schema", schema),
                    ("unique_constraint_name", name),
                    ("match_option", text(if table.details.full_matches.contains(&key.oid) { "FULL" } else { "NONE" })),
                    ("update_rule", text(action_rule(key.on_update))),
                    ("delete_rule", text(action_rule(key.on_delete))),
                ]);
            }
        }
    }

    fn domains(&self, output: &mut Output<'_>) {
        for ty in self.catalog.snapshot.types() {
            let Some(domain) = ty.domain() else { continue };
            let column = Column::plain(ColumnId(1), String::new(), domain.over.unwrap_or(domain.base), domain.typmod);
            let length = type_figures(&column).into_iter().filter(|_| domain.over.is_none());
            let default = domain.default.as_ref().map(|default| definition::domain_default(&self.catalog, default));
            let own = [
                ("domain_catalog", output.catalog()),
                ("domain_schema", text(ty.schema.as_str())),
                ("domain_name", text(ty.name.as_str())),
                ("domain_default", default.map_or(Value::Null, text)),
                ("udt_catalog", output.catalog()),
                ("dtd_identifier", number(1)),
            ];
            output.row(
                own.into_iter()
                    .chain(length)
                    .chain(collation_fields(output, ty.collation.unwrap_or(0)))
                    .chain(self.type_columns(&column)),
            );
        }
    }

    fn domain_constraints(&self, output: &mut Output<'_>) {
        for ty in self.catalog.snapshot.types() {
            for check in ty.domain().into_iter().flat_map(|domain| &domain.checks) {
                output.row([
                    ("constraint_catalog", output.catalog()),
                    ("constraint_schema", text(ty.schema.as_str())),
                    ("constraint_name", text(check.name.as_str())),
                    ("domain_catalog", output.catalog()),
                    ("domain_schema", text(ty.schema.as_str())),
                    ("domain_name", text(ty.name.as_str())),
                    ("is_deferrable", yes_no(false)),
                    ("initially_deferred", yes_no(false)),
                ]);
            }
        }
    }

    fn check_constraints(&self, output: &mut Output<'_>) {
        let mut add = |schema: &str, name: &str, clause: Value| {
            output.row([
                ("constraint_catalog", output.catalog()),
                ("constraint_schema", text(schema)),
                ("constraint_name", text(name)),
                ("check_clause", clause),
            ])
        };
        let clause = |kept: &str, subject: Subject<'_>, is_valid: bool| {
            format!(
                "({}){}",
                definition::expression(&self.catalog, kept, subject, false),
                if is_valid { "" } else { " NOT VALID" }
            )
        };
        for (relation, table) in self.each_table() {
            for check in &table.checks {
                let shown = || clause(&check.expression, Subject::Row(relation), table.is_validated(check.oid));
                add(&relation.schema, &check.name, self.of_owner(relation, shown));
            }
            not_nulls(relation)
                .for_each(|(name, column)| add(&relation.schema, &name, text(format!("{} IS NOT NULL", column.name))));
        }
        for ty in self.catalog.snapshot.types().filter(|ty| self.reader().knows_owner(&ty.owner)) {
            let Some(domain) = ty.domain() else { continue };
            for check in &domain.checks {
                add(
                    &ty.schema,
                    &check.name,
                    text(clause(&check.expression, Subject::Value(domain.base), check.is_valid)),
                );
            }
        }
    }
}

/// The standard counts NOT NULL among the checks. Returns their names, as PostgreSQL makes them up, and their columns.
fn not_nulls(relation: &Relation) -> impl Iterator<Item = (String, &Column)> {
    let columns = relation.columns().iter().filter(|column| column.not_null);
    columns.map(|column| (format!("{}_{}_{}_not_null", relation.schema_oid, relation.id.0, column.id.0), column))
}

fn identity_fields(catalog: &SessionCatalog, column: &Column) -> Vec<(&'static str, Value)> {
    let sequence = column.identity.and(column.owned_sequence).and_then(|id| catalog.snapshot.get(id));
    let Some(RelationKind::Sequence(sequence)) = sequence.map(|relation| &relation.kind) else {
        return vec![("identity_cycle", yes_no(false))];
    };
    vec![
        ("identity_start", number(sequence.start)),
        ("identity_increment", number(sequence.increment)),
        ("identity_maximum", number(sequence.max)),
        ("identity_minimum", number(sequence.min)),
        ("identity_cycle", yes_no(sequence.cycle)),
    ]
}

/// Nothing for the default collation.
fn collation_fields(output: &Output<'_>, collation: u32) -> Vec<(&'static str, Value)> {
    let named = COLLATIONS.iter().find(|(oid, _)| *oid == collation && collation != DEFAULT_COLLATION);
    named.map_or(Vec::new(), |(_, name)| {
        vec![
            ("collation_catalog", output.catalog()),
            ("collation_schema", text(PG_CATALOG)),
            ("collation_name", text(*name)),
        ]
    })
}

fn action_rule(action: ForeignKeyAction) -> &'static str {
    match action {
        ForeignKeyAction::NoAction => "NO ACTION",
        ForeignKeyAction::Restrict => "RESTRICT",
        ForeignKeyAction::Cascade => "CASCADE",
        ForeignKeyAction::SetNull => "SET NULL",
        ForeignKeyAction::SetDefault => "SET DEFAULT",
    }
}

/// Lengths and precisions of a column's type.
pub(super) fn type_figures(column: &Column) -> [(&'static str, Value); 7] {
    let precision = match column.ty {
        DataType::INT2 => Some((16, 2, Some(0))),
        DataType::INT4 => Some((32, 2, Some(0))),
        DataType::INT8 => Some((64, 2, Some(0))),
        DataType::FLOAT4 => Some((24, 2, None)),
        DataType::FLOAT8 => Some((53, 2, None)),
        DataType::NUMERIC if column.typmod >= 4 => {
            let packed = i64::from(column.typmod - 4);
            Some((packed >> 16, 10, Some(packed & 0x7ff)))
        }
        _ => None,
    };
    let length = match column.ty {
        DataType::VARCHAR | DataType::BPCHAR if column.typmod >= 4 => Some(i64::from(column.typmod - 4)),
        DataType::BIT | DataType::VARBIT if column.typmod >= 0 => Some(i64::from(column.typmod)),
        _ => None,
    };
    let is_text = matches!(column.ty, DataType::TEXT | DataType::VARCHAR | DataType::BPCHAR);
    let fields = (column.ty == DataType::INTERVAL).then(|| format_type(column.ty, column.typmod).to_uppercase());
    let fields = fields.as_ref().and_then(|name| name.strip_prefix("INTERVAL "));
    let is_time = matches!(
        column.ty,
        DataType::TIMESTAMP
            | DataType::TIMESTAMPTZ
            | DataType::TIME
            | DataType::TIMETZ
            | DataType::INTERVAL
            | DataType::DATE
    );
    let optional = |value: Option<i64>| value.map_or(Value::Null, int4);
    let time_precision = match column.ty {
        DataType::DATE => 0,
        // The modifier of an interval has its fields above the digits.
        _ if column.typmod & 0xffff != 0xffff => i64::from(column.typmod & 0xffff),
        _ => 6,
    };
    [
        ("character_maximum_length", optional(length)),
        ("character_octet_length", optional(is_text.then(|| length.map_or(1 << 30, |length| length * 4)))),
        ("interval_type", fields.map_or(Value::Null, text)),
        ("numeric_precision", optional(precision.map(|(digits, _, _)| digits))),
        (
            "numeric_precision_radix",
            optional(precision.map(|(_, radix, _)| radix).or((column.ty == DataType::NUMERIC).then_some(10))),
        ),
        ("numeric_scale", optional(precision.and_then(|(_, _, scale)| scale))),
        ("datetime_precision", optional(is_time.then_some(time_precision))),
    ]
}

fn column_row(catalog: Value, relation: &Relation, column: &Column) -> Vec<(&'static str, Value)> {
    let generated = relation.table().and_then(|table| table.details.generated.get(&column.id));
    let mut row = vec![
        ("table_catalog", catalog.clone()),
        ("table_schema", text(relation.schema.as_str())),
        ("table_name", text(relation.name.as_str())),
        ("column_name", text(column.name.as_str())),
        ("ordinal_position", int4(i64::from(column.id.0))),
        ("is_nullable", yes_no(!column.not_null)),
        ("udt_catalog", catalog),
        ("dtd_identifier", number(i64::from(column.id.0))),
        ("is_self_referencing", yes_no(false)),
        ("is_identity", yes_no(column.identity.is_some())),
        (
            "identity_generation",
            match column.identity {
                None => Value::Null,
                Some(Identity::Always) => text("ALWAYS"),
                Some(Identity::ByDefault) => text("BY DEFAULT"),
            },
        ),
        ("is_generated", text(if generated.is_some() { "ALWAYS" } else { "NEVER" })),
    ];
    row.extend(type_figures(column));
    row
}
