//! The two formats of EXPLAIN: an indented tree, and JSON with PostgreSQL's shape and keys.

use super::Expected;
use crate::plan::figures::Actual;

/// Properties that are arrays in JSON, however many values they have.
const LISTS: [&str; 5] = ["Output", "Order", "Group Key", "Sort Key", "Call"];

/// A described plan.
#[derive(Default)]
pub struct Report {
    /// Each before its inputs.
    pub(super) nodes: Vec<Node>,
    /// What was counted for the whole statement.
    pub counts: Vec<(&'static str, u64)>,
    pub execution_ms: Option<f64>,
}

#[derive(Default)]
pub(super) struct Node {
    pub depth: usize,
    /// What it is to its parent, with a blank behind it; empty for a plain input.
    pub role: String,
    pub kind: String,
    /// What it is about, for text and for JSON.
    pub subject: String,
    pub parts: Vec<(&'static str, String)>,
    pub expected: Option<Expected>,
    pub actual: Option<Actual>,
    pub notes: Vec<(String, Vec<String>)>,
}

impl Report {
    /// One line for each node, and one for each of its properties.
    pub fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for Node { depth, role, kind, subject, expected, actual, notes, .. } in &self.nodes {
            let arrow = if *depth == 0 { String::new() } else { "  ".repeat(depth * 2 - 1) + "->  " };
            let actual = actual.as_ref().map(summary).unwrap_or_default();
            let expected = expected.as_ref().map(estimates).unwrap_or_default();
            lines.push(format!("{arrow}{role}{kind}{subject}{expected}{actual}"));
            let indent = "  ".repeat(depth * 2 + 1);
            lines.extend(notes.iter().map(|(name, values)| format!("{indent}{name}: {}", values.join(", "))));
        }
        lines.extend(self.counts.iter().map(|(name, count)| format!("{name}: {count}")));
        lines.extend(self.execution_ms.map(|time| format!("Execution Time: {time:.3} ms")));
        lines
    }

    /// One document. Each string passes through `named` before it is quoted.
    pub fn json(&self, named: &dyn Fn(String) -> String) -> String {
        let quoted = |text: &str| serde_json::Value::String(named(text.to_owned())).to_string();
        let mut text = String::from("[\n  {\n    \"Plan\": {");
        let indent = |depth: usize| " ".repeat(4 + depth * 4);
        for (position, node) in self.nodes.iter().enumerate() {
            let own = indent(node.depth);
            let members =
                node.members(&quoted).into_iter().map(|(name, value)| format!("\n{own}  \"{name}\": {value}"));
            text += &members.collect::<Vec<_>>().join(",");
            let next = self.nodes.get(position + 1).map_or(0, |next| next.depth);
            if next > node.depth {
                text += &format!(",\n{own}  \"Plans\": [\n{}{{", indent(next));
                continue;
            }
            text += &format!("\n{own}}}");
            text.extend((next..node.depth).rev().map(|depth| format!("\n{0}  ]\n{0}}}", indent(depth))));
            text.extend((next > 0).then(|| format!(",\n{}{{", indent(next))));
        }
        text.extend(self.counts.iter().map(|(name, count)| format!(",\n    \"{name}\": {count}")));
        text.extend(self.execution_ms.map(|time| format!(",\n    \"Execution Time\": {time:.3}")));
        text + "\n  }\n]"
    }
}

impl Node {
    /// Its keys, and their values as JSON.
    fn members(&self, quoted: &dyn Fn(&str) -> String) -> Vec<(&str, String)> {
        let mut members = vec![("Node Type", quoted(&self.kind))];
        if !self.role.is_empty() {
            members.push(("Subplan Name", quoted(self.role.trim_end())));
        }
        members.extend(self.parts.iter().map(|(name, value)| (*name, quoted(value))));
        if let Some(expected) = &self.expected {
            let costs = [("Startup Cost", expected.startup_cost), ("Total Cost", expected.total_cost)];
            members.extend(costs.map(|(name, cost)| (name, format!("{:.2}", bounded(cost)))));
            members.push(("Plan Rows", expected_rows(expected).to_string()));
        }
        if let Some(Actual { loops, rows, times_ms }) = self.actual {
            let times = ["Actual Startup Time", "Actual Total Time"].into_iter().zip(times_ms.into_iter().flatten());
            members.extend(times.map(|(name, time)| (name, format!("{time:.3}"))));
            members.extend([("Actual Rows", rows.to_string()), ("Actual Loops", loops.to_string())]);
        }
        for notes in self.notes.chunk_by(|a, b| a.0 == b.0) {
            let name = notes[0].0.as_str();
            let values: Vec<String> = notes.iter().flat_map(|(_, values)| values).map(|value| quoted(value)).collect();
            let values = values.join(", ");
            members.push((name, if LISTS.contains(&name) { format!("[{values}]") } else { values }));
        }
        members
    }
}

fn estimates(expected: &Expected) -> String {
    let [startup, total] = [expected.startup_cost, expected.total_cost].map(bounded);
    format!("  (cost={startup:.2}..{total:.2} rows={})", expected_rows(expected))
}

/// A guess is rounded up, so that it is never 0.
fn expected_rows(expected: &Expected) -> u64 {
    if expected.is_informed { expected.rows.round() as u64 } else { expected.rows.ceil() as u64 }
}

/// JSON has no infinity, and a product of many tables may come to that.
fn bounded(cost: f64) -> f64 {
    cost.min(u64::MAX as f64)
}

fn summary(actual: &Actual) -> String {
    if actual.loops == 0 {
        return " (never executed)".to_owned();
    }
    let times = actual.times_ms.map(|[startup, total]| format!("time={startup:.3}..{total:.3} "));
    format!(" (actual {}rows={} loops={})", times.unwrap_or_default(), actual.rows, actual.loops)
}
