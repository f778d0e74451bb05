//! A leader's knowledge of its followers, where it goes beyond that of `raft`: who has lost its disk, and who is not needed for a quorum.

use base::NodeId;
use raft::{Progress, ProgressState, Raft, eraftpb::Message};

use crate::{range::log::Log, store::thrift::Ranking};

/// Whether a follower takes entries as they come. (`recent_active` would not do: it is false for a moment in every
/// election timeout, which periodic checks may meet every time.)
pub(super) fn follows(progress: &Progress) -> bool {
    progress.state == ProgressState::Replicate
}

/// Returns true if the leader and the quicker followers are a quorum without `node`.
pub(super) fn is_spare(raft: &Raft<Log>, node: NodeId, ranking: &Ranking) -> bool {
    let is_following = |node: &u64| raft.prs().get(*node).is_some_and(follows);
    let quicker = ranking.ahead_of(node).map(|node| node.0).filter(is_following);
    raft.lead_transferee.is_none()
        && is_following(&node.0)
        && raft.prs().has_quorum(&quicker.chain([raft.id]).collect())
}

/// Ranks the sender of an acknowledgement before the followers that have not come as far.
pub(super) fn rank(raft: &Raft<Log>, acknowledgement: &Message, ranking: &mut Ranking) {
    let lags = |node: NodeId| raft.prs().get(node.0).is_some_and(|progress| progress.matched < acknowledgement.index);
    ranking.overtake(NodeId(acknowledgement.from), lags);
}

/// Forgets what the replica on `node` has acknowledged.
pub(super) fn reset(raft: &mut Raft<Log>, node: NodeId) {
    let last = raft.raft_log.last_index();
    if let Some(progress) = raft.mut_prs().get_mut(node.0) {
        probe_after(progress, last);
    }
}

/// A follower that rejects what it had acknowledged has lost its disk (or the response is a late copy, then this costs
/// one more probe): its progress begins anew. `raft` would take the rejection for stale for ever. Returns false for other rejections.
pub(super) fn forget(raft: &mut Raft<Log>, rejection: &Message) -> bool {
    let last = raft.raft_log.last_index();
    let Some(progress) = raft.mut_prs().get_mut(rejection.from) else { return false };
    if rejection.index > progress.matched {
        return false;
    }
    if rejection.reject_hint < progress.matched {
        probe_after(progress, rejection.reject_hint.min(last));
        progress.recent_active = true;
        raft.send_append(rejection.from);
    }
    true
}

fn probe_after(progress: &mut Progress, index: u64) {
    progress.matched = 0;
    progress.become_probe();
    progress.next_idx = index + 1;
}
