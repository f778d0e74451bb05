//! The way in: connections of other nodes and of gateways.

use std::{
    collections::{BTreeMap, VecDeque},
    io,
    net::SocketAddr,
    sync::{Arc, Weak},
    time::Duration,
};

use base::{
    NodeId,
    trace::{SpanContext, Tracer},
};
use parking_lot::Mutex;
use tokio::{
    io::AsyncRead,
    net::{TcpListener, TcpStream},
    sync::watch,
    task::{AbortHandle, JoinSet},
    time::timeout,
};

use super::{
    call_back,
    clients::{self, Connection, IN_FLIGHT_MAX},
    dial::{CHECK_THE_LIST, Caller, CloseOnDrop, send},
    driver::Driver,
    frame::{FRAME_BYTES_MAX, Frame, FrameReader, HELLO_BYTES_MAX, Hello, Role},
    link::Link,
    spans::Served,
    stream::{self, Peer, Stream},
};
use crate::{
    members::{self, MemberChange, MemberState, Members},
    message::{ClientId, Event, Request, RequestBody, Response, ResponseBody},
};

const CONNECTIONS_MAX: usize = 4096;
/// Connections that have not said who they are; one more displaces the oldest. Strangers must not take the descriptors that the log
/// and the engine need.
const GREETINGS_MAX: usize = 128;
/// Who connects must say who he is within this time.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
/// Dialers ping twice a second: a connection that is silent for so long is half-open.
const SILENCE_MAX: Duration = Duration::from_secs(15);
/// Answers that a gateway has not read yet.
const BUFFERED_BYTES_MAX: usize = 128 << 20;

pub struct Server {
    /// Who this node is, to those that it calls and to those that call it.
    me: Caller,
    driver: Arc<Driver>,
    tracer: Option<Arc<Tracer>>,
    /// The current incoming stream of each node, by a number that grows with each.
    streams: Mutex<BTreeMap<NodeId, u64>>,
}

impl Server {
    pub fn new(me: Caller, driver: Arc<Driver>, tracer: Option<Arc<Tracer>>) -> Server {
        Server { me, driver, tracer, streams: Mutex::default() }
    }

    /// Accepts until the task is aborted; that ends all connections, too.
    pub async fn run(self: Arc<Self>, listener: TcpListener) {
        let mut connections = JoinSet::new();
        // Each task holds its token until its hello is accepted.
        let mut greeting: VecDeque<(AbortHandle, Weak<()>)> = VecDeque::new();
        loop {
            while connections.try_join_next().is_some() {}
            match listener.accept().await {
                Ok((_, address)) if connections.len() >= CONNECTIONS_MAX => {
                    tracing::warn!(%address, "too many connections");
                }
                Ok((tcp, address)) => {
                    greeting.retain(|(_, token)| token.strong_count() > 0);
                    if greeting.len() >= GREETINGS_MAX
                        && let Some((oldest, _)) = greeting.pop_front()
                    {
                        oldest.abort();
                    }
                    let token = Arc::new(());
                    let held = Arc::downgrade(&token);
                    let task = connections.spawn_on(self.clone().connection(tcp, address, token), &self.me.tokio);
                    greeting.push_back((task, held));
                }
                // Out of file descriptors, most likely: others will be closed.
                Err(error) => {
                    tracing::warn!(%error, "cannot accept connections");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            }
        }
    }

    async fn connection(self: Arc<Self>, tcp: TcpStream, address: SocketAddr, token: Arc<()>) {
        match self.serve(tcp, token).await {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {}
            Err(error) => tracing::info!(%address, %error, "connection closed"),
            Ok(()) => {}
        }
    }

    async fn serve(&self, tcp: TcpStream, token: Arc<()>) -> io::Result<()> {
        let greeted = timeout(HELLO_TIMEOUT, self.greet(tcp)).await;
        drop(token);
        let (mut reader, connection, hello, peer) = greeted.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))?;
        let link = connection.0.clone();
        tokio::select! {
            result = async {
                match hello.role {
                    Role::Node(from) => self.serve_node(from, &hello, &mut reader, &link).await,
                    Role::Client | Role::Joiner(_) => self.serve_client(&hello, &mut reader, &link).await,
                }
            } => result,
            () = link.closed() => Err(io::ErrorKind::BrokenPipe.into()),
            refused = peer.refused() => Err(refused),
        }
    }

    async fn greet(&self, tcp: TcpStream) -> io::Result<(FrameReader, CloseOnDrop, Hello, Peer)> {
        let Stream { read, write, peer } = stream::accept(tcp, &self.me.transport).await?;
        let connection = CloseOnDrop(Link::start(write, BUFFERED_BYTES_MAX, &self.me.tokio));
        let (reader, hello) = read_hello(read).await?;
        if let Some(reason) = self.objection(&hello, &peer) {
            send(&connection.0, &Frame::Reject(reason.clone()))?;
            return Err(io::Error::other(reason));
        }
        send(&connection.0, &Frame::Hello(self.me.hello()))?;
        Ok((reader, connection, hello, peer))
    }

    /// Returns why the sender of `hello` is not let in, with what its operator can do.
    fn objection(&self, hello: &Hello, peer: &Peer) -> Option<String> {
        let (ours, theirs) = (&self.me.cluster, &hello.cluster);
        if ours != theirs {
            return Some(format!(
                "this node belongs to cluster {ours:?}, not {theirs:?}. Look at --cluster here and there"
            ));
        }
        if !peer.may_be(hello.role) {
            return Some(format!("the certificate is not that of {:?}. {CHECK_THE_LIST}", hello.role));
        }
        if let Role::Node(node) = hello.role
            && hello.role == self.me.role
        {
            return Some(format!("this node is {node} itself. {CHECK_THE_LIST}"));
        }
        self.objection_by_now(hello).or_else(|| self.me.acquaintance.objection_to_past("the caller", hello))
    }

    /// The objections that depend on what this node has heard of its cluster, and so may come up while a connection lasts.
    fn objection_by_now(&self, hello: &Hello) -> Option<String> {
        let foreign = self.me.acquaintance.objection_to_cluster("the caller", hello);
        foreign.or_else(|| self.objection_to_node(hello)).or_else(|| self.objection_to_versions(hello))
    }

    fn objection_to_versions(&self, hello: &Hello) -> Option<String> {
        let (theirs, members) = (hello.versions(), self.driver.members.borrow());
        let cluster = members.cluster_version;
        // This node may have missed a raise, and only other nodes can tell it.
        let is_ahead = matches!(hello.role, Role::Node(_))
            && (cluster.required..=self.me.versions.newest).contains(&theirs.oldest);
        let objection = cluster.objection_to(theirs).filter(|_| !is_ahead)?;
        // Until a list is recorded the version is this node's guess, for which nobody else must stop.
        Some(if members.version > 0 {
            objection
        } else {
            format!("this node speaks version {}, not {theirs}. Look at the releases here and there", self.me.versions)
        })
    }

    /// An unknown node may have joined since this one last heard of the cluster; the core takes nothing from it but that news. Then it
    /// knows the id of the cluster, as this one does.
    fn objection_to_node(&self, hello: &Hello) -> Option<String> {
        let Role::Node(node) = hello.role else { return None };
        let members = self.driver.members.borrow();
        match members.state(node) {
            None if members.nodes.len() == 1 || members.cluster_id.is_some() && hello.cluster_id.is_none() => {
                Some(format!("{node} is not a member of the cluster: a new node needs --join, and no --peers"))
            }
            Some(MemberState::Decommissioned) => Some(members::decommissioned(node)),
            _ => self.me.acquaintance.objection_to_twin(hello),
        }
    }

    async fn serve_node(
        &self,
        from: NodeId,
        hello: &Hello,
        reader: &mut FrameReader,
        link: &Arc<Link>,
    ) -> io::Result<()> {
        let stream = {
            let mut streams = self.streams.lock();
            let stream = streams.entry(from).or_default();
            *stream += 1;
            *stream
        };
        let mut frames = Vec::new();
        loop {
            read(reader, &mut frames).await?;
            // It connects again, and is told why.
            if let Some(reason) = self.objection_by_now(hello) {
                return Err(io::Error::other(reason));
            }
            let pinged = frames.iter().any(|frame| matches!(frame, Frame::Ping));
            {
                // What is left in an older stream must not mix with the messages of the new one.
                let streams = self.streams.lock();
                if streams.get(&from) != Some(&stream) {
                    return Err(io::Error::other(format!("{from} has connected anew")));
                }
                let messages = frames.drain(..).filter_map(|frame| match frame {
                    Frame::Peer(message) => Some(message),
                    _ => None,
                });
                self.driver.push_peer(from, messages);
            }
            self.driver.drive();
            if pinged {
                send(link, &Frame::Pong)?;
            }
        }
    }

    async fn serve_client(&self, hello: &Hello, reader: &mut FrameReader, link: &Arc<Link>) -> io::Result<()> {
        let spans = self.tracer.clone().map(Served::new);
        let (client, connection) = self.driver.clients.register_connection(link.clone(), spans);
        let _gone = ReportGone { driver: &self.driver, client };
        let newest = hello.versions().newest;
        if newest < self.me.versions.newest {
            self.driver.push(Event::OldClient { client, newest });
        }
        let mut frames = Vec::new();
        let mut subscription = None;
        loop {
            read(reader, &mut frames).await?;
            if let Some(reason) = self.objection_to_versions(hello) {
                return Err(io::Error::other(reason));
            }
            for frame in frames.drain(..) {
                match frame {
                    Frame::Request(request, caller) if may_ask(hello.role, &request.body) => {
                        match self.objection_to_address(hello, &request.body).await {
                            Some(reason) => {
                                connection.send(&Response { id: request.id, body: ResponseBody::Refused(reason) })
                            }
                            None => self.request(client, &connection, request, caller),
                        }
                    }
                    Frame::Subscribe(known) => subscription = Some(self.subscribe(known)?),
                    Frame::Ping => send(link, &Frame::Pong)?,
                    _ => return Err(io::ErrorKind::InvalidData.into()),
                }
            }
            if let Some(members) = subscription.as_mut().filter(|members| members.has_changed().unwrap_or(false)) {
                let members = members.borrow_and_update().clone();
                send(link, &Frame::Members(members))?;
            }
            self.driver.drive();
            link.flush()?;
        }
    }

    /// Calls back a node that asks to join. An id or an address that the list has already is left to the core.
    async fn objection_to_address(&self, hello: &Hello, body: &RequestBody) -> Option<String> {
        let RequestBody::Members { change: Some(change @ MemberChange::Join { node, address, .. }) } = body else {
            return None;
        };
        let is_new = {
            let members = self.driver.members.borrow();
            members.state(*node).is_none() && members.changed(change).is_ok()
        };
        if is_new { Box::pin(call_back::objection(*node, address, hello, &self.me.transport)).await } else { None }
    }

    /// A sole founder that has lost its disk founds another cluster. Clients of the one that has grown must not take it for theirs.
    fn subscribe(&self, known_members: u64) -> io::Result<watch::Receiver<Members>> {
        let mut members = self.driver.members.subscribe();
        if known_members > 1 && members.borrow().nodes.len() == 1 {
            return Err(io::Error::other(
                "the client knows of more members: a node that has lost its data must --join",
            ));
        }
        members.mark_changed();
        Ok(members)
    }

    fn request(&self, client: ClientId, connection: &Connection, request: Request, caller: Option<SpanContext>) {
        use std::sync::atomic::Ordering::Relaxed;
        let id = request.id;
        if let (Some(spans), Some(caller)) = (&connection.spans, caller) {
            spans.begin(caller, &request);
        }
        // Counted before it is pushed: another thread may answer it at once.
        let pushed = match connection.in_flight.fetch_add(1, Relaxed) < IN_FLIGHT_MAX {
            true => self.driver.push_request(client, request),
            false => Err(clients::overloaded()),
        };
        if let Err(body) = pushed {
            connection.in_flight.fetch_sub(1, Relaxed);
            connection.send(&Response { id, body });
        }
    }
}

/// A node joins under the id that its certificate names, and nobody joins for it.
fn may_ask(role: Role, body: &RequestBody) -> bool {
    match body {
        RequestBody::Members { change: Some(MemberChange::Join { node, .. }) } => role == Role::Joiner(*node),
        // What a damaged node must know: see `shell::repair`.
        RequestBody::Members { change: None }
        | RequestBody::Lookup { .. }
        | RequestBody::LocalRanges
        | RequestBody::NodeStatus
        | RequestBody::Check { .. }
        | RequestBody::Checks { .. } => true,
        _ => role == Role::Client,
    }
}

/// Reads the first frame of a connection.
pub(super) async fn read_hello(stream: Box<dyn AsyncRead + Send + Unpin>) -> io::Result<(FrameReader, Hello)> {
    let (mut reader, mut frames) = (FrameReader::new(stream), Vec::new());
    reader.read(&mut frames, HELLO_BYTES_MAX).await?;
    let Some(Frame::Hello(hello)) = frames.pop() else { return Err(io::ErrorKind::InvalidData.into()) };
    Ok((reader, hello))
}

async fn read(reader: &mut FrameReader, frames: &mut Vec<Frame>) -> io::Result<()> {
    let read = timeout(SILENCE_MAX, reader.read(frames, FRAME_BYTES_MAX)).await;
    read.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

/// Tells the core when the connection's task ends, in whatever way.
struct ReportGone<'a> {
    driver: &'a Driver,
    client: ClientId,
}

impl Drop for ReportGone<'_> {
    fn drop(&mut self) {
        self.driver.clients.remove(self.client);
        self.driver.push(Event::ClientGone { client: self.client });
        self.driver.wake_worker();
    }
}
