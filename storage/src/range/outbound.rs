//! Raft messages on their way out, cut to the size that the transport takes, and with as much news of commits as is useful.

use raft::eraftpb::{Message, MessageType};

/// Above this an append message is cut; one entry may still be larger.
const APPEND_BYTES_MAX: u64 = 4 << 20;
/// Followers apply so many small entries at a time.
const APPLIED_TOGETHER: u64 = 16;
/// Entries of this size are worth a write of their own.
const SMALL_BYTES_MAX: u64 = 32 << 10;

/// Rounds the commit index of an append down. Then a follower applies many entries in one write, which leaves out the intents that they
/// put and delete again, and most appends reach its disk without waiting for that. Followers take turns; a heartbeat tells the rest.
///
/// It is not rounded below `urgent`, nor to an entry of an earlier term. So no change of the replicas is hidden that the leader has
/// applied: `raft` is safe only if whoever has the next change in his log knows that the last one is committed.
pub(super) fn delay_commit(message: &mut Message, urgent: u64, term_of: impl Fn(u64) -> Option<u64>) {
    let is_append = message.get_msg_type() == MessageType::MsgAppend && !message.entries.is_empty();
    if !is_append || entry_bytes(message) >= SMALL_BYTES_MAX {
        return;
    }
    // An odd factor, so that sixteen nodes in a row have different turns.
    let delay = message.commit.wrapping_add(message.to.wrapping_mul(7)) % APPLIED_TOGETHER;
    let told = message.commit.saturating_sub(delay).max(urgent);
    if term_of(told) == Some(message.term) {
        message.commit = message.commit.min(told);
    }
}

fn entry_bytes(message: &Message) -> u64 {
    message.entries.iter().map(|entry| entry.data.len() as u64).sum()
}

/// `raft` gathers all entries of a step into one message, however many they are. Cuts it where it becomes too large for
/// the transport.
pub(super) fn cut(mut message: Message) -> Vec<Message> {
    if message.entries.len() < 2 || entry_bytes(&message) <= APPEND_BYTES_MAX {
        return vec![message];
    }
    let entries = message.take_entries();
    let mut messages = Vec::new();
    let mut part = message.clone();
    let mut bytes = 0;
    for entry in entries {
        bytes += entry.data.len() as u64;
        if let Some(last) = part.entries.last().filter(|_| bytes > APPEND_BYTES_MAX) {
            let mut next = message.clone();
            (next.index, next.log_term) = (last.index, last.term);
            bytes = entry.data.len() as u64;
            messages.push(std::mem::replace(&mut part, next));
        }
        part.mut_entries().push(entry);
    }
    messages.push(part);
    messages
}

#[cfg(test)]
mod tests {
    use raft::eraftpb::Entry;

    use super::*;

    #[test]
    fn small_appends_tell_of_commits_in_steps() {
        let told = |to: u64, commit: u64, bytes: &[u64], urgent: u64| {
            let mut message = Message { to, commit, term: 2, ..Message::default() };
            message.set_msg_type(MessageType::MsgAppend);
            let entry = |bytes: &u64| Entry { data: vec![0; *bytes as usize].into(), ..Entry::default() };
            message.set_entries(bytes.iter().map(entry).collect());
            delay_commit(&mut message, urgent, |index| Some(if index < 70 { 1 } else { 2 }));
            message.commit
        };
        assert_eq!([97, 98, 113, 114].map(|commit| told(2, commit, &[10], 0)), [82, 98, 98, 114]);
        assert_eq!([1, 69, 81].map(|commit| told(2, commit, &[10], 0)), [1, 69, 81], "earlier terms are told");
        assert_eq!([106, 107].map(|commit| told(3, commit, &[10], 0)), [91, 107]);
        assert_eq!([told(2, 110, &[10], 105), told(2, 110, &[10], 120)], [105, 110]);
        assert_eq!([told(2, 110, &[], 0), told(2, 110, &[SMALL_BYTES_MAX], 0)], [110, 110]);
    }

    #[test]
    fn a_large_append_is_cut_into_a_chain() {
        let mut message = Message::default();
        message.set_msg_type(MessageType::MsgAppend);
        (message.index, message.log_term) = (10, 2);
        for index in 11..=20 {
            let mut entry = Entry::default();
            (entry.index, entry.term) = (index, 3);
            entry.data = vec![0; APPEND_BYTES_MAX as usize / 3].into();
            message.mut_entries().push(entry);
        }
        let parts = cut(message);
        assert_eq!(parts.len(), 4);
        let (mut index, mut term) = (10, 2);
        for part in &parts {
            assert_eq!((part.index, part.log_term), (index, term));
            let last = part.entries.last().unwrap();
            (index, term) = (last.index, last.term);
        }
        assert_eq!(index, 20);
    }
}
