//! The address of a member is recorded for good, and its id is never used again. So the node that is asked for an admission first
//! calls the address, and repeats the hello of the one who asks. Only that process knows the hello for its own, and answers.

use std::{convert::Infallible, future::pending, io, time::Duration};

use base::NodeId;
use tokio::{
    io::AsyncWriteExt,
    net::{TcpListener, TcpStream},
    task::JoinSet,
    time::timeout,
};

use super::{
    frame::{self, Frame, FrameReader, HELLO_BYTES_MAX, Hello},
    server::read_hello,
    stream::{self, Stream, Transport, WriteHalf},
};

/// Together these are shorter than the time after which a router gives a request up and sends it anew.
const CONNECT_PATIENCE: Duration = Duration::from_millis(1200);
const ANSWER_PATIENCE: Duration = Duration::from_millis(600);
const CALLS_MAX: usize = 128;

/// Returns why the sender of `hello` cannot be admitted as `node` at `address`.
pub(super) async fn objection(node: NodeId, address: &str, hello: &Hello, transport: &Transport) -> Option<String> {
    let problem = match timeout(CONNECT_PATIENCE, TcpStream::connect(address)).await {
        Err(_) => "nobody answers there".to_owned(),
        Ok(Err(error)) => error.to_string(),
        Ok(Ok(tcp)) => match timeout(ANSWER_PATIENCE, ask(tcp, node, hello, transport)).await {
            // A node of an earlier release listens, but is silent until it is admitted.
            Ok(Ok(true)) | Err(_) => return None,
            Ok(_) => "another process answers there".to_owned(),
        },
    };
    Some(format!(
        "the cluster does not reach {node} at {address}: {problem}. Look at --advertise, --listen and firewalls; the id is still free"
    ))
}

/// Returns true if the process at the other end is the sender of `hello`.
async fn ask(tcp: TcpStream, node: NodeId, hello: &Hello, transport: &Transport) -> io::Result<bool> {
    let Stream { read, mut write, .. } = stream::begin(tcp, Some(node), transport).await?;
    say(&mut write, &Frame::Hello(hello.clone())).await?;
    let mut frames = Vec::new();
    FrameReader::new(read).read(&mut frames, HELLO_BYTES_MAX).await?;
    Ok(matches!(frames[..], [Frame::Pong]))
}

/// Answers the calls for `process` while it asks for admission. Everybody else is hung up on, and calls again.
pub(super) async fn answer_all(listener: &TcpListener, process: u64, transport: &Transport) -> Infallible {
    let mut calls = JoinSet::new();
    loop {
        tokio::select! {
            Ok((tcp, _)) = listener.accept(), if calls.len() < CALLS_MAX => {
                calls.spawn(answer(tcp, process, transport.clone()));
            }
            Some(_) = calls.join_next() => {}
            // Nothing can be accepted.
            else => pending().await,
        }
    }
}

async fn answer(tcp: TcpStream, process: u64, transport: Transport) -> io::Result<()> {
    let Stream { read, mut write, .. } = stream::accept(tcp, &transport).await?;
    let (_reader, hello) = read_hello(read).await?;
    if hello.process == process { say(&mut write, &Frame::Pong).await } else { Ok(()) }
}

async fn say(write: &mut WriteHalf, frame: &Frame) -> io::Result<()> {
    let mut bytes = Vec::new();
    frame::encode(&mut bytes, frame);
    write.write_all(&bytes).await?;
    write.flush().await
}
