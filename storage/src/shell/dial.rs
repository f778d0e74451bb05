//! Keeps one connection to each node alive: connects, introduces itself, listens, pings, and begins again when it breaks.

use std::{collections::BTreeMap, io, sync::Arc, time::Duration};

use base::{Monotonic, NodeId};
use parking_lot::RwLock;
use tokio::{runtime::Handle, sync::watch, task::AbortHandle, time::timeout};

use super::{
    acquaintance::Acquaintance,
    frame::{self, FRAME_BYTES_MAX, Frame, FrameReader, HELLO_BYTES_MAX, Hello, Role},
    link::Link,
    runtime::monotonic_now,
    stream::{self, Peer, Stream, Transport},
};
use crate::{
    members::{self, Members},
    version::{self, Versions},
};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
const PING_INTERVAL: Duration = Duration::from_millis(500);
/// Without a sign of life for so long the connection is given up.
const SILENCE_MAX: Duration = Duration::from_secs(3);
/// Operators are told about a node that is away for so long, and again after the other time.
const PATIENCE: Duration = Duration::from_secs(5);
const REMIND_AFTER: Duration = Duration::from_secs(60);
const BACKOFF_FIRST: Duration = Duration::from_millis(20);
const BACKOFF_LAST: Duration = Duration::from_millis(500);
/// Requests that a node has not taken off the connection yet.
const BUFFERED_BYTES_MAX: usize = 128 << 20;

/// The advice when a process is not who it is taken for.
pub const CHECK_THE_LIST: &str = "Look at the list of nodes (--nodes, --peers) here and there";

/// Who this process is to the nodes that it connects to.
#[derive(Clone)]
pub struct Caller {
    pub cluster: String,
    pub role: Role,
    pub versions: Versions,
    pub acquaintance: Arc<Acquaintance>,
    /// What a node has said when it refused this process for its age.
    pub outdated: watch::Sender<Option<String>>,
    pub transport: Transport,
    pub buffered_bytes_max: usize,
    pub tokio: Handle,
}

/// A session with each of a changing set of nodes, and the task that keeps it connected.
pub struct Sessions<S>(RwLock<BTreeMap<NodeId, (Arc<S>, AbortHandle)>>);

struct Dialer {
    address: String,
    /// Who must answer there.
    node: NodeId,
    caller: Caller,
}

/// A connection on which both sides have said who they are.
pub struct Greeted {
    pub node: NodeId,
    process: u64,
    pub reader: FrameReader,
    pub connection: CloseOnDrop,
    peer: Peer,
}

/// The reason that the other side gave for not talking to this process. It says itself what to do about it.
#[derive(Debug, thiserror::Error)]
#[error("rejected: {0}")]
struct Rejected(String);

/// A node that cannot be reached, and what was said about it.
#[derive(Default)]
struct Trouble {
    since: Option<Monotonic>,
    quiet_until: Monotonic,
}

/// What is done with the connection.
pub trait Session: Send + Sync + 'static {
    fn up(&self, link: Arc<Link>);
    fn received(&self, frame: Frame);
    fn down(&self);
    fn rejected(&self, _reason: &str) {}
}

impl<S> Default for Sessions<S> {
    fn default() -> Sessions<S> {
        Sessions(RwLock::default())
    }
}

impl<S: Session> Sessions<S> {
    pub fn get(&self, node: NodeId) -> Option<Arc<S>> {
        self.0.read().get(&node).map(|(session, _)| session.clone())
    }

    /// Connects to those of the nodes that are new, and hangs up on all others.
    pub fn keep(&self, addresses: &BTreeMap<NodeId, String>, caller: &Caller, new: impl Fn(NodeId) -> S) {
        let mut sessions = self.0.write();
        for (node, address) in addresses {
            sessions.entry(*node).or_insert_with(|| {
                let dialer = Dialer { address: address.clone(), node: *node, caller: caller.clone() };
                let session = Arc::new(new(*node));
                (session.clone(), caller.tokio.spawn(dialer.run(session)).abort_handle())
            });
        }
        let gone: Vec<_> = sessions.extract_if(.., |node, _| !addresses.contains_key(node)).collect();
        drop(sessions);
        gone.into_iter().for_each(hang_up);
    }

    pub fn close(&self) {
        let all = std::mem::take(&mut *self.0.write());
        all.into_iter().for_each(hang_up);
    }
}

fn hang_up<S: Session>((_, (session, task)): (NodeId, (Arc<S>, AbortHandle))) {
    task.abort();
    session.down();
}

/// Where the members are. An address that this process was `given` wins: it may reach a node by another way than others do.
pub fn addresses(members: &Members, given: &BTreeMap<NodeId, String>) -> BTreeMap<NodeId, String> {
    let all = members.current().map(|(node, member)| (node, given.get(&node).unwrap_or(&member.address).clone()));
    all.filter(|(_, address)| !address.is_empty()).collect()
}

impl Caller {
    /// A caller that knows no other process yet.
    pub fn new(role: Role, versions: Versions, cluster: &str, transport: &Transport, tokio: &Handle) -> Caller {
        Caller {
            cluster: cluster.to_owned(),
            role,
            versions,
            acquaintance: Arc::default(),
            outdated: Default::default(),
            transport: transport.clone(),
            buffered_bytes_max: BUFFERED_BYTES_MAX,
            tokio: tokio.clone(),
        }
    }

    pub fn hello(&self) -> Hello {
        let mut hello = Hello::new(self.versions, &self.cluster, self.role);
        self.acquaintance.introduce(&mut hello);
        hello
    }

    /// Connects to `node`, or to whichever node of the cluster answers at the address.
    pub async fn connect(&self, address: &str, node: Option<NodeId>) -> io::Result<Greeted> {
        timeout(CONNECT_TIMEOUT, self.greet(address, node))
            .await
            .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
    }

    async fn greet(&self, address: &str, expected: Option<NodeId>) -> io::Result<Greeted> {
        let Stream { read, write, peer } = stream::connect(address, expected, &self.transport).await?;
        let connection = CloseOnDrop(Link::start(write, self.buffered_bytes_max, &self.tokio));
        let mut reader = FrameReader::new(read);
        send(&connection.0, &Frame::Hello(self.hello()))?;
        let mut frames = Vec::new();
        reader.read(&mut frames, HELLO_BYTES_MAX).await?;
        match frames.pop() {
            Some(Frame::Hello(hello @ Hello { role: role @ Role::Node(node), process, .. }))
                if expected.is_none_or(|expected| expected == node) && peer.may_be(role) =>
            {
                let foreign = self.acquaintance.objection_to_cluster("that node", &hello);
                match foreign.or_else(|| self.acquaintance.objection_to_past("that node", &hello)) {
                    Some(objection) => Err(io::Error::other(objection)),
                    None => Ok(Greeted { node, process, reader, connection, peer }),
                }
            }
            Some(Frame::Hello(hello)) => {
                Err(io::Error::other(format!("{:?} answers there. {CHECK_THE_LIST}", hello.role)))
            }
            Some(Frame::Reject(reason)) => {
                if version::is_outdated(&reason) {
                    self.outdated.send_replace(Some(reason.clone()));
                }
                Err(io::Error::other(Rejected(reason)))
            }
            _ => Err(io::ErrorKind::InvalidData.into()),
        }
    }

    /// Returns true for a refusal that ends this process, which then tells it as its last words.
    fn is_ended_by(&self, reason: &str) -> bool {
        version::is_outdated(reason) || matches!(self.role, Role::Node(me) if reason == members::decommissioned(me))
    }
}

/// Completes with the objection of the first node that refuses a [`Caller`] for its age.
pub async fn await_outdated(outdated: &watch::Sender<Option<String>>) -> String {
    // The sender outlives the wait, which therefore does not fail.
    let said = outdated.subscribe().wait_for(Option::is_some).await.ok().and_then(|said| said.clone());
    said.unwrap_or_default()
}

impl Dialer {
    /// Runs until the task is aborted.
    async fn run(self, session: Arc<impl Session>) {
        let mut backoff = BACKOFF_FIRST;
        let mut trouble = Trouble::default();
        loop {
            match self.caller.connect(&self.address, Some(self.node)).await {
                Ok(Greeted { process, reader, connection, peer, .. }) => {
                    tracing::debug!(node = %self.node, address = self.address, "connected");
                    (backoff, trouble) = (BACKOFF_FIRST, Trouble::default());
                    self.caller.acquaintance.note_answering(self.node, Some(process));
                    session.up(connection.0.clone());
                    let ended = tokio::select! {
                        ended = self.listen(reader, &connection.0, &*session) => ended,
                        refused = peer.refused() => refused,
                    };
                    drop(connection);
                    self.caller.acquaintance.note_answering(self.node, None);
                    session.down();
                    tracing::info!(node = %self.node, address = self.address, error = %ended, "connection lost");
                }
                Err(error) => {
                    if let Some(reason) = rejection(&error) {
                        session.rejected(reason);
                    }
                    self.tell(&error, &mut trouble);
                }
            }
            tokio::time::sleep(backoff).await;
            backoff = (backoff * 2).min(BACKOFF_LAST);
        }
    }

    /// Tells the operators, not at every attempt: at once when only they can help, else when it lasts.
    fn tell(&self, error: &io::Error, trouble: &mut Trouble) {
        let now = monotonic_now();
        let since = *trouble.since.get_or_insert(now);
        let (node, address) = (self.node, &self.address);
        let is_due = now >= trouble.quiet_until && (is_refusal(error) || now.since(since) >= PATIENCE);
        if is_due && !rejection(error).is_some_and(|reason| self.caller.is_ended_by(reason)) {
            tracing::warn!(%node, address, "cannot connect: {}", explain(error, &self.caller.transport));
            trouble.quiet_until = now + REMIND_AFTER;
        } else if now == since {
            tracing::info!(%node, address, %error, "cannot connect; trying on");
        }
    }

    /// Passes frames on until the connection breaks; tells why it did.
    async fn listen(&self, mut reader: FrameReader, link: &Link, session: &impl Session) -> io::Error {
        let mut frames = Vec::new();
        let mut silence = Duration::ZERO;
        loop {
            let read = tokio::select! {
                read = timeout(PING_INTERVAL, reader.read(&mut frames, FRAME_BYTES_MAX)) => read,
                () = link.closed() => return io::ErrorKind::BrokenPipe.into(),
            };
            match read {
                Ok(Ok(())) => silence = Duration::ZERO,
                Ok(Err(error)) => return error,
                Err(_) => {
                    silence += PING_INTERVAL;
                    if silence >= SILENCE_MAX {
                        return io::ErrorKind::TimedOut.into();
                    }
                    if let Err(error) = send(link, &Frame::Ping) {
                        return error;
                    }
                }
            }
            for frame in frames.drain(..) {
                if !matches!(frame, Frame::Pong) {
                    session.received(frame);
                }
            }
        }
    }
}

/// Whether somebody answers who will not talk to this process later either.
pub fn is_refusal(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::Other | io::ErrorKind::InvalidData)
}

fn rejection(error: &io::Error) -> Option<&str> {
    error.get_ref()?.downcast_ref().map(|Rejected(reason)| reason.as_str())
}

/// The error with what to look at. Objections bring their own advice; the errors of the network get theirs here.
pub fn explain(error: &io::Error, transport: &Transport) -> String {
    use io::ErrorKind::{ConnectionRefused, ConnectionReset, InvalidData, TimedOut, UnexpectedEof};
    let advice = match (error.kind(), transport) {
        (ConnectionRefused, _) => "Nobody listens there: is the node running, and is this its address?",
        (TimedOut, _) => "Nobody answers there: is the machine up, is this its address, does a firewall drop packets?",
        (UnexpectedEof | ConnectionReset | InvalidData, Transport::Tls(_)) => {
            "This process speaks TLS; does the other run with --insecure, or with certificates of another cluster?"
        }
        (UnexpectedEof | ConnectionReset | InvalidData, Transport::Plain) => {
            "This process runs with --insecure; does the other speak TLS?"
        }
        _ => return error.to_string(),
    };
    format!("{error}. {advice}")
}

pub fn send(link: &Link, frame: &Frame) -> io::Result<()> {
    link.push(|buffer| frame::encode(buffer, frame)).map_err(|error| io::Error::other(format!("{error:?}")))?;
    link.flush()
}

/// Ends the connection when its task is aborted or gives up.
pub struct CloseOnDrop(pub Arc<Link>);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.close();
    }
}
