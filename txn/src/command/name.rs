//! What commands are called in traces.

use super::Command;

impl Command {
    /// Returns the name of its span.
    pub fn name(&self) -> &'static str {
        match self {
            Command::Read(_) | Command::Cuts { .. } => "txn.read",
            Command::Lock(_) | Command::LockSpans(_) | Command::Reclaim(_) => "txn.lock",
            Command::Unlock(_) => "txn.unlock",
            Command::Wait { .. } => "txn.wait",
            Command::Refresh { .. } => "txn.refresh",
            Command::CommitOneRange(_) => "txn.commit_one_range",
            Command::Prewrite(_) => "txn.prewrite",
            Command::WriteEarly { .. } | Command::WriteRun(_) | Command::BulkWrite(_) => "txn.write_early",
            Command::Decide { .. } => "txn.decide",
            Command::Resolve { .. } | Command::ResolveSpan { .. } | Command::ListIntents { .. } => "txn.resolve",
            Command::Query { .. } | Command::Abort { .. } | Command::Prevent { .. } => "txn.recover",
            Command::Heartbeat { .. } => "txn.heartbeat",
            Command::CollectGarbage { .. } | Command::ClearSpan { .. } => "txn.collect",
        }
    }
}
