//! Reads a replication slot, as a gateway does for a client.

use sql::{
    Result, Session,
    session::replication::{self, Answer, Command, Lsn},
};

/// Returns the kinds of the messages up to `until`, a transaction in each line, and confirms them.
pub async fn read(session: &mut Session, slot: &str, publication: &str, until: Lsn) -> Result<String> {
    let text =
        format!("START_REPLICATION SLOT {slot} LOGICAL 0/0 (proto_version '1', publication_names '{publication}')");
    let command = Command::parse(&text)?.expect("a command");
    let Answer::Stream(mut feed, reader) = replication::run(session, command, &text).await? else {
        panic!("no stream")
    };
    let mut kinds = String::new();
    loop {
        let batch = feed.next().await?;
        kinds.extend(batch.messages.iter().map(|message| char::from(message.data[0])));
        reader.confirm(batch.position);
        if batch.position >= until {
            break;
        }
    }
    reader.finish(session).await?;
    Ok(kinds.replace('C', "C\n"))
}
