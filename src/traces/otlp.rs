//! `ExportTraceServiceRequest` as JSON, by the OTLP specification ("JSON Protobuf Encoding"): ids in hexadecimal, enums as numbers,
//! integers of 64 bits as strings.

use base::trace::{Attribute, SpanKind, SpanRecord};
use serde_json::{Value, json};

const STATUS_CODE_ERROR: u8 = 2;

/// The process that spans come from.
pub struct Resource {
    pub service: String,
    pub instance: String,
}

pub fn encode(resource: &Resource, spans: &[SpanRecord]) -> Vec<u8> {
    let attributes = [
        text("service.name", &resource.service),
        text("service.instance.id", &resource.instance),
        text("service.version", env!("CARGO_PKG_VERSION")),
    ];
    let scope = json!({ "scope": { "name": "locus" }, "spans": spans.iter().map(span).collect::<Value>() });
    let request = json!({ "resourceSpans": [{ "resource": { "attributes": attributes }, "scopeSpans": [scope] }] });
    request.to_string().into_bytes()
}

fn span(record: &SpanRecord) -> Value {
    let start_nanos = u128::try_from(record.start_micros).unwrap_or(0) * 1000;
    let attributes = record.attributes.iter().map(|(key, value)| attribute(key, value));
    let attributes: Value = attributes.chain(record.error.map(|class| text("error.type", class))).collect();
    let kind = match record.kind {
        SpanKind::Internal => 1,
        SpanKind::Server => 2,
        SpanKind::Client => 3,
    };
    json!({
        "traceId": format!("{:032x}", record.context.trace_id),
        "spanId": format!("{:016x}", record.context.span_id),
        "parentSpanId": record.parent_id.map_or_else(String::new, |id| format!("{id:016x}")),
        "name": record.name,
        "kind": kind,
        "startTimeUnixNano": start_nanos.to_string(),
        "endTimeUnixNano": (start_nanos + record.duration.as_nanos()).to_string(),
        "attributes": attributes,
        "status": record.error.map_or_else(|| json!({}), |class| json!({ "code": STATUS_CODE_ERROR, "message": class })),
    })
}

fn attribute(key: &str, value: &Attribute) -> Value {
    match value {
        Attribute::Text(value) => text(key, value),
        Attribute::Number(number) => json!({ "key": key, "value": { "intValue": number.cast_signed().to_string() } }),
        Attribute::Flag(flag) => json!({ "key": key, "value": { "boolValue": flag } }),
    }
}

fn text(key: &str, value: &str) -> Value {
    json!({ "key": key, "value": { "stringValue": value } })
}
