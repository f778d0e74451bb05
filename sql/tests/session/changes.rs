//! Reads a replication slot, as a gateway does for a client.

use sql::{
    Result, Session,
    session::replication::{self, Answer, Command, Lsn},
};

/// Returns the kinds of the messages up to `until`, a transaction in each line, and confirms them. Leaves after
/// `messages_max` of them. As some readers do, it confirms each place that it is told plus one.
pub async fn read(
    session: &mut Session,
    slot: &str,
    publication: &str,
    until: Lsn,
    messages_max: usize,
) -> Result<String> {
    let text =
        format!("START_REPLICATION SLOT {slot} LOGICAL 0/0 (proto_version '1', publication_names '{publication}')");
    let command = Command::parse(&text)?.expect("a command");
    let Answer::Stream(mut feed, reader) = replication::run(session, command, &text).await? else {
        panic!("no stream")
    };
    let (mut kinds, mut transaction) = (String::new(), Vec::new());
    loop {
        let batch = feed.next().await?;
        let confirm = |lsn: Lsn| {
            assert_eq!(Lsn(lsn.0 + 1).before(), lsn.before(), "a commit at the very next timestamp would be lost");
            reader.confirm(Lsn(lsn.0 + 1).min(batch.position));
        };
        for message in batch.messages.iter().take(messages_max - kinds.len()) {
            kinds.push(char::from(message.data[0]));
            confirm(message.lsn);
            transaction.push((message.data[0], message.lsn));
            if message.data[0] == b'C' {
                check_places(&std::mem::take(&mut transaction));
            }
        }
        if kinds.len() == messages_max {
            kinds.push('\n');
            break;
        }
        confirm(batch.position);
        if batch.position >= until {
            break;
        }
    }
    reader.finish(session).await?;
    Ok(kinds.replace('C', "C\n").replace("\n\n", "\n"))
}

/// Checks the places of a transaction's messages, given with their kinds.
fn check_places(messages: &[(u8, Lsn)]) {
    let (begin, end) = (messages[0].1, messages[messages.len() - 1].1);
    let places = |kinds: &'static [u8]| messages.iter().filter(move |(kind, _)| kinds.contains(kind)).map(|m| m.1);
    assert_eq!(begin.before().next(), end.before(), "a transaction keeps to the places of its timestamp");
    assert!(places(b"RYTDUI").all(|lsn| begin <= lsn && Lsn(lsn.0 + 1).before() == begin.before()));
    assert!(places(b"TD").all(|removal| places(b"I").all(|insertion| removal < insertion)));
    assert!(places(b"RY").all(|lsn| lsn == begin), "Debezium fails at a place that its search has not seen");
    // Debezium sees TRUNCATE only on request.
    for kinds in [&b"BTDUIC"[..], b"BDUIC"] {
        let seen: Vec<Lsn> = places(kinds).collect();
        for stored in 0..seen.len() - 1 {
            let resumed = resume(&seen, seen[stored]);
            assert!(resumed <= stored + 1, "who stops after message {stored} goes on with {resumed}");
            assert!(stored + 2 < seen.len() || resumed == stored + 1, "a whole transaction is not repeated");
        }
    }
}

/// Returns the number of the message with which Debezium goes on when it has stored a place.
fn resume(places: &[Lsn], stored: Lsn) -> usize {
    let next = places.iter().skip_while(|lsn| **lsn != stored).find(|lsn| **lsn != stored);
    places.iter().position(|lsn| Some(lsn) == next).expect("a Commit follows")
}
