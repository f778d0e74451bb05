//! What `ANALYZE` has found: `pg_stats`, and its part of `pg_class` and `pg_stat_user_tables`.

use super::{Output, SystemViews, array, flag, int4, int8, text};
use crate::{
    catalog::{CatalogView, Relation, Snapshot, statistics::ColumnStatistics},
    types::{DataType, FormatOptions, Value, datetime::POSTGRES_EPOCH_MICROS, to_text},
};

/// PostgreSQL's, in which `relpages` counts.
const PAGE_BYTES: u64 = 8192;

type Fields = Vec<(&'static str, Value)>;

/// Lists the columns that the reader may select: their statistics hold values of theirs.
pub(super) fn pg_stats(views: &SystemViews, output: &mut Output<'_>, options: &FormatOptions) {
    let reader = views.reader();
    for relation in views.catalog.snapshot.relations() {
        let Some(statistics) = views.catalog.statistics(relation.id) else { continue };
        for column in relation.columns().iter().filter(|column| reader.may_select(relation, column.id)) {
            let Some(found) = statistics.columns.get(&column.id) else { continue };
            let names = [
                ("schemaname", text(relation.schema.as_str())),
                ("tablename", text(relation.name.as_str())),
                ("attname", text(column.name.as_str())),
            ];
            output.row(names.into_iter().chain(distribution(found, statistics.rows, options)));
        }
    }
}

fn distribution(column: &ColumnStatistics, rows: f64, options: &FormatOptions) -> Fields {
    // A number of values that seems to grow with the table is shown as a negative share of its rows.
    let distinct = if column.distinct > rows / 10.0 { -(column.distinct / rows).min(1.0) } else { column.distinct };
    let mut fields = vec![
        ("inherited", flag(false)),
        ("null_frac", float4(column.null_share)),
        ("avg_width", int4(i64::from(column.width))),
        ("n_distinct", float4(distinct)),
        ("correlation", column.correlation.map_or(Value::Null, float4)),
    ];
    if !column.common.is_empty() {
        let shares = column.common.iter().map(|(_, share)| float4(*share)).collect();
        fields.push(("most_common_vals", list(column.common.iter().map(|(value, _)| value), column.ty, options)));
        fields.push(("most_common_freqs", array(DataType::FLOAT4, shares)));
    }
    if !column.histogram.is_empty() {
        fields.push(("histogram_bounds", list(column.histogram.iter(), column.ty, options)));
    }
    fields
}

/// Returns the text of an array, which stands in for PostgreSQL's `anyarray`.
fn list<'a>(values: impl Iterator<Item = &'a Value>, ty: DataType, options: &FormatOptions) -> Value {
    let texts = values.map(|value| text(to_text(value, ty, options))).collect();
    text(to_text(&array(DataType::TEXT, texts), DataType::TEXT_ARRAY, options))
}

/// Returns the columns of `pg_class` that tell a table's size; none if it is not known.
pub(super) fn class_size(snapshot: &Snapshot, relation: &Relation) -> Fields {
    let analysis = snapshot.analyses.get(&relation.id);
    let Some(analysis) = analysis.filter(|found| relation.table().is_some_and(|table| found.describes(table))) else {
        return Vec::new();
    };
    let pages = i32::try_from(analysis.summary.bytes.div_ceil(PAGE_BYTES)).unwrap_or(i32::MAX);
    vec![("reltuples", float4(analysis.summary.rows as f64)), ("relpages", Value::Int4(pages))]
}

/// Returns the columns of `pg_stat_user_tables` that are about analyses; none if there was none.
pub(super) fn table_activity(snapshot: &Snapshot, relation: &Relation) -> Fields {
    let (Some(analysis), Some(table)) = (snapshot.analyses.get(&relation.id), relation.table()) else {
        return Vec::new();
    };
    let time = |micros: Option<i64>| micros.map_or(Value::Null, |at| Value::TimestampTz(at - POSTGRES_EPOCH_MICROS));
    let summary = &analysis.summary;
    vec![
        ("n_live_tup", int8(if analysis.describes(table) { summary.rows as i64 } else { 0 })),
        ("last_analyze", time(summary.by_statement.last_micros)),
        ("last_autoanalyze", time(summary.automatic.last_micros)),
        ("analyze_count", int8(summary.by_statement.count as i64)),
        ("autoanalyze_count", int8(summary.automatic.count as i64)),
    ]
}

fn float4(value: f64) -> Value {
    Value::Float4(value as f32)
}
