//! Where a node stands: `region=eu,zone=eu-1,rack=7`, from the widest tier to the narrowest. Nodes that agree in their first tiers
//! may fail together, so placement keeps the copies of a range apart. The names of tiers mean nothing here; the notation is
//! CockroachDB's.

use std::{fmt, str::FromStr};

use base::NodeId;
use serde::{Deserialize, Serialize};

pub const TIERS_MAX: usize = 8;
const BYTES_MAX: usize = 255;
/// Begins the only tier of [`Locality::within`].
const WITHIN: &str = "locus.node=";

/// Nodes without one, the default, count as standing in one place.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Locality(String);

impl Locality {
    /// The locality without tiers, in which every node lies.
    pub const ANYWHERE: Locality = Locality(String::new());

    /// The origin of requests that come from the SQL in a node's own process.
    pub fn within(node: NodeId) -> Locality {
        Locality(format!("{WITHIN}{}", node.0))
    }

    /// The node of [`Locality::within`]; `None` for any other locality.
    pub fn node(&self) -> Option<NodeId> {
        self.0.strip_prefix(WITHIN)?.parse().ok().map(NodeId)
    }

    /// The tiers, each as `NAME=VALUE`.
    pub fn tiers(&self) -> impl Iterator<Item = &str> {
        self.0.split_terminator(',')
    }

    /// Returns true if this has every tier of `area`: `region=eu,zone=a` lies in `region=eu`, and in `zone=a`.
    pub fn lies_in(&self, area: &Locality) -> bool {
        area.0.is_empty() || area.tiers().all(|wanted| self.tiers().any(|tier| tier == wanted))
    }

    /// Returns how much of these tiers `other` begins with, from 0 to 100.
    pub fn percent_shared_with(&self, other: &Locality) -> u64 {
        let shared = self.tiers().zip(other.tiers()).take_while(|(ours, theirs)| ours == theirs).count();
        (shared * 100).checked_div(self.tiers().count()).unwrap_or(0) as u64
    }
}

impl FromStr for Locality {
    /// The reason, for people.
    type Err = String;

    fn from_str(text: &str) -> Result<Locality, String> {
        let is_word = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c));
        let is_tier = |tier: &str| tier.split_once('=').is_some_and(|(name, value)| is_word(name) && is_word(value));
        if text.len() > BYTES_MAX || text.split(',').count() > TIERS_MAX {
            return Err(format!("a locality has at most {TIERS_MAX} tiers and {BYTES_MAX} bytes"));
        }
        let names: Vec<&str> = text.split(',').filter_map(|tier| Some(tier.split_once('=')?.0)).collect();
        if let Some((_, name)) = names.iter().enumerate().find(|(at, name)| names[..*at].contains(name)) {
            return Err(format!("the tier \"{name}\" is given twice"));
        }
        match text.split(',').find(|tier| !text.is_empty() && !is_tier(tier)) {
            Some(tier) => Err(format!("\"{tier}\" is not NAME=VALUE; a locality is like region=eu,zone=eu-1")),
            None => Ok(Locality(text.to_owned())),
        }
    }
}

impl TryFrom<String> for Locality {
    type Error = String;

    fn try_from(text: String) -> Result<Locality, String> {
        text.parse()
    }
}

impl From<Locality> for String {
    fn from(locality: Locality) -> String {
        locality.0
    }
}

impl fmt::Display for Locality {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_zone_is_shared_only_within_its_region() {
        let shared = |a: &str, b: &str| a.parse::<Locality>().unwrap().percent_shared_with(&b.parse().unwrap());
        assert_eq!(shared("region=eu,zone=a", "region=eu,zone=b"), 50);
        assert_eq!(shared("region=eu,zone=a", "region=us,zone=a"), 0);
        assert_eq!(shared("region=eu", ""), 0);
        assert_eq!(shared("region=eu", "region=eu,zone=a"), 100);
    }

    #[test]
    fn slips_of_the_pen_are_refused() {
        let nine = (1..=9).map(|tier| format!("t{tier}=a")).collect::<Vec<_>>().join(",");
        for text in ["eu", "region=", "region=eu,", "region=eu, zone=a", "a=b=c", "zone=a,zone=b", &nine] {
            assert!(text.parse::<Locality>().is_err(), "{text}");
        }
    }
}
