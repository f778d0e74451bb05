//! Orders of those who operate the cluster: `ALTER NODE id DRAIN | DECOMMISSION | RECOMMISSION` and `CANCEL JOB id`. The numbers are
//! those of `locus.members` and `locus.jobs`.

use sqlparser::parser::{Parser, ParserError};

use super::{
    own::{OwnStatement, Read},
    rescue::is_word,
};

#[derive(Clone, Copy, Debug)]
pub enum Operation {
    AlterNode(u64, NodeOrder),
    CancelJob(u64),
}

#[derive(Clone, Copy, Debug)]
pub enum NodeOrder {
    Drain,
    Decommission,
    Recommission,
}

impl Operation {
    pub fn tag(self) -> &'static str {
        match self {
            Operation::AlterNode(..) => "ALTER NODE",
            Operation::CancelJob(_) => "CANCEL JOB",
        }
    }
}

impl NodeOrder {
    pub fn word(self) -> &'static str {
        match self {
            NodeOrder::Drain => "drain",
            NodeOrder::Decommission => "decommission",
            NodeOrder::Recommission => "recommission",
        }
    }
}

/// Reads a statement that begins with the two words of one of these.
pub(super) fn read(parser: &mut Parser<'_>) -> Result<Read, ParserError> {
    let cancels = is_word(&parser.next_token(), "CANCEL");
    parser.next_token();
    let id = parser.parse_literal_uint()?;
    let operation = if cancels { Operation::CancelJob(id) } else { Operation::AlterNode(id, node_order(parser)?) };
    Ok(Read::Own(OwnStatement::Operation(operation)))
}

fn node_order(parser: &mut Parser<'_>) -> Result<NodeOrder, ParserError> {
    let (token, orders) = (parser.next_token(), [NodeOrder::Drain, NodeOrder::Decommission, NodeOrder::Recommission]);
    match orders.into_iter().find(|order| is_word(&token, order.word())) {
        Some(order) => Ok(order),
        None => parser.expected("DRAIN, DECOMMISSION or RECOMMISSION", token),
    }
}
