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
    let mut kinds = String::new();
    loop {
        let batch = feed.next().await?;
        let confirm = |lsn: Lsn| {
            assert_eq!(Lsn(lsn.0 + 1).before(), lsn.before(), "a commit at the very next timestamp would be lost");
            reader.confirm(Lsn(lsn.0 + 1).min(batch.position));
        };
        for message in batch.messages.iter().take(messages_max - kinds.len()) {
            kinds.push(char::from(message.data[0]));
            confirm(message.lsn);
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
