//! Whether a node may be stopped now, and if not, why.

use std::collections::BTreeMap;

use serde::Deserialize;
use storage::members::COPIES;

/// What `locus status` has been told, as far as it matters here.
#[derive(Debug, Deserialize)]
pub struct Look {
    nodes: Vec<Node>,
    ranges: Vec<Range>,
    replicas: Vec<Replica>,
}

#[derive(Debug, Deserialize)]
struct Node {
    node_id: u64,
    is_live: bool,
    #[serde(default)]
    counters: BTreeMap<String, u64>,
}

#[derive(Debug, Deserialize)]
struct Range {
    range_id: u64,
    leader: Option<u64>,
    /// The voters, as PostgreSQL writes an array.
    replicas: String,
}

#[derive(Debug, Deserialize)]
struct Replica {
    range_id: u64,
    node_id: u64,
    committed_index: u64,
}

/// Why no node should be stopped; empty when the cluster can do without any one of them. `first` is an earlier look: replicas
/// must have what was committed then, since under load they are always a little behind.
pub fn reasons(first: &Look, now: &Look) -> Vec<String> {
    let mut reasons = Vec::new();
    if now.nodes.len() == 1 {
        reasons.push("there is no other node".to_owned());
    }
    for node in &now.nodes {
        if !node.is_live {
            reasons.push(format!("node {} does not answer", node.node_id));
        } else if node.counters.get("replicas_not_voting").is_some_and(|count| *count > 0) {
            reasons.push(format!("node {} does not vote: it is being brought up to date", node.node_id));
        }
    }
    for range in &now.ranges {
        let Some(leader) = range.leader else {
            reasons.push(format!("range {} has no leader", range.range_id));
            continue;
        };
        let committed = first.committed(range.range_id, leader).unwrap_or(0);
        let voters: Vec<u64> = range.replicas.split(['{', ',', '}']).filter_map(|node| node.parse().ok()).collect();
        if voters.len() < COPIES && now.nodes.len() > 1 {
            reasons.push(format!("range {} has only {} of {COPIES} copies", range.range_id, voters.len()));
        }
        for node in now.nodes.iter().filter(|node| node.is_live && voters.contains(&node.node_id)) {
            match now.committed(range.range_id, node.node_id) {
                None => reasons.push(format!("range {} has no copy on node {} yet", range.range_id, node.node_id)),
                Some(index) if index < committed => reasons.push(format!(
                    "range {} lacks {} entries on node {}",
                    range.range_id,
                    committed - index,
                    node.node_id
                )),
                Some(_) => {}
            }
        }
    }
    reasons
}

impl Look {
    fn committed(&self, range: u64, node: u64) -> Option<u64> {
        let replica = self.replicas.iter().find(|replica| (replica.range_id, replica.node_id) == (range, node));
        replica.map(|replica| replica.committed_index)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn look(live: [bool; 3], leader: Option<u64>, committed: [u64; 3], not_voting: u64) -> Look {
        let node = |id: usize| json!({ "node_id": id + 1, "is_live": live[id], "counters": { "replicas_not_voting": not_voting * id as u64 } });
        let replica = |id: usize| json!({ "range_id": 7, "node_id": id + 1, "committed_index": committed[id] });
        serde_json::from_value(json!({
            "nodes": [node(0), node(1), node(2)],
            "ranges": [{ "range_id": 7, "leader": leader, "replicas": "{1,2,3}" }],
            "replicas": [replica(0), replica(1), replica(2)],
        }))
        .unwrap()
    }

    #[test]
    fn says_what_is_missing() {
        let first = look([true; 3], Some(1), [10, 4, 10], 0);
        assert!(
            reasons(&first, &look([true; 3], Some(1), [30, 12, 10], 0)).is_empty(),
            "a little behind is up to date"
        );
        let found = |now: Look| reasons(&first, &now).join("; ");
        assert_eq!(found(look([true; 3], Some(1), [30, 4, 30], 0)), "range 7 lacks 6 entries on node 2");
        assert_eq!(found(look([true, true, false], Some(1), [30, 30, 0], 0)), "node 3 does not answer");
        assert_eq!(found(look([true; 3], None, [10; 3], 0)), "range 7 has no leader");
        assert!(found(look([true; 3], Some(1), [10; 3], 1)).starts_with("node 2 does not vote"));
    }
}
