//! Raft messages on their way out, cut to the size that the transport takes.

use raft::eraftpb::Message;

/// Above this an append message is cut; one entry may still be larger.
const APPEND_BYTES_MAX: u64 = 4 << 20;

/// `raft` gathers all entries of a step into one message, however many they are. Cuts it where it becomes too large for
/// the transport.
pub(super) fn cut(mut message: Message) -> Vec<Message> {
    let total: u64 = message.entries.iter().map(|entry| entry.data.len() as u64).sum();
    if message.entries.len() < 2 || total <= APPEND_BYTES_MAX {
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
    use raft::eraftpb::{Entry, MessageType};

    use super::*;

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
