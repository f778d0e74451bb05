//! A gateway's connections to the nodes.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
    time::Duration,
};

use base::{
    BoxFuture, NodeId,
    trace::{SpanContext, SpanKind},
};
use parking_lot::Mutex;
use tokio::runtime::Handle;

use super::{
    acquaintance::Acquaintance,
    clients::{NotBegun, Pending, timeout_ms},
    dial::{self, Caller, Session, Sessions},
    frame::{self, Frame, Role},
    link::{Link, PushError},
    spans,
    stream::Transport,
};
use crate::{
    gather,
    locality::Locality,
    members::Members,
    message::{Request, RequestBody, ResponseBody},
    router::{CallError, NodeClient},
    version::{Version, Versions},
};

/// One row travels in one piece.
const TOO_LONG: &str = "one row, with what belongs to it, may have about 48 MB";

/// [`NodeClient`] over TCP: one multiplexed connection to each member, kept alive in the background. Nodes tell it who the members
/// are.
pub struct TcpClient(Arc<Shared>);

struct Shared {
    caller: Caller,
    given: BTreeMap<NodeId, String>,
    locality: Locality,
    nodes: Sessions<Node>,
    known: Mutex<Option<Known>>,
}

/// The newest list of members that a node has told.
struct Known {
    version: u64,
    /// Decommissioned ones included.
    members: u64,
    cluster_version: Version,
    addresses: Arc<BTreeMap<NodeId, String>>,
}

struct Node {
    id: NodeId,
    client: Weak<Shared>,
    connection: Mutex<Option<Connection>>,
}

#[derive(Clone)]
struct Connection {
    link: Arc<Link>,
    pending: Arc<Pending>,
    /// What the node has told last.
    members: Option<Arc<Members>>,
}

impl Session for Node {
    fn up(&self, link: Arc<Link>) {
        let client = self.client.upgrade();
        let members = client.as_ref().and_then(|client| Some(client.known.lock().as_ref()?.members));
        // If this fails the link closes, and the dialer begins again.
        let _ = dial::send(&link, &Frame::Subscribe(members.unwrap_or(0)));
        if let Some(client) = client.filter(|client| client.locality != Locality::ANYWHERE) {
            // No call has this id: the answer is dropped.
            let request = Request { id: 0, timeout_ms: 0, body: RequestBody::Origin(client.locality.clone()) };
            let _ = dial::send(&link, &Frame::Request(request, None));
        }
        *self.connection.lock() = Some(Connection { link, pending: Arc::default(), members: None });
    }

    fn received(&self, frame: Frame) {
        match frame {
            Frame::Response(response) => {
                let connection = self.connection.lock().clone();
                let Some(connection) = connection else { return };
                // Only the leader of a system range gives these two answers.
                let members = match &response.body {
                    ResponseBody::Stamp(_) => connection.members.as_deref(),
                    ResponseBody::Members(members) => Some(members),
                    _ => None,
                };
                if let Some(members) = members
                    && let Some(client) = self.client.upgrade()
                {
                    client.choose_cluster(members);
                }
                connection.pending.answer(response);
            }
            Frame::Members(members) => {
                let Some(client) = self.client.upgrade() else { return };
                if client.locality.node() == Some(self.id) {
                    client.choose_cluster(&members);
                }
                client.learn(&members);
                if let Some(connection) = &mut *self.connection.lock() {
                    connection.members = Some(Arc::new(members));
                }
                self.connection_within(&client.caller.acquaintance);
            }
            _ => {}
        }
    }

    fn down(&self) {
        let connection = self.connection.lock().take();
        if let Some(connection) = connection {
            connection.pending.close();
        }
    }
}

impl Node {
    /// The connection, unless it leads to another cluster. Then it is closed: the dialer begins again, and says why it is in vain.
    fn connection_within(&self, cluster: &Acquaintance) -> Option<Connection> {
        let connection = self.connection.lock().clone()?;
        if cluster.is_foreign(connection.members.as_ref().and_then(|members| members.cluster_id)) {
            connection.link.close();
            return None;
        }
        Some(connection)
    }
}

impl TcpClient {
    /// Begins to connect to these nodes, and through them to all of the cluster.
    pub fn new(
        cluster: &str,
        addresses: &BTreeMap<NodeId, String>,
        transport: &Transport,
        tokio: &Handle,
    ) -> TcpClient {
        TcpClient::speaking(Versions::BINARY, cluster, addresses, transport, tokio)
    }

    /// As [`TcpClient::new`], in a process that may have been given other versions than those of its binary.
    pub fn speaking(
        versions: Versions,
        cluster: &str,
        addresses: &BTreeMap<NodeId, String>,
        transport: &Transport,
        tokio: &Handle,
    ) -> TcpClient {
        TcpClient::located(Locality::ANYWHERE, versions, cluster, addresses, transport, tokio)
    }

    /// The same for a gateway that stands in `locality`, which it tells each node.
    pub fn located(
        locality: Locality,
        versions: Versions,
        cluster: &str,
        addresses: &BTreeMap<NodeId, String>,
        transport: &Transport,
        tokio: &Handle,
    ) -> TcpClient {
        let caller = Caller::new(Role::Client, versions, cluster, transport, tokio);
        TcpClient::of(caller, addresses.clone(), locality)
    }

    /// Runs `work`, unless the cluster refuses this process for its age, which it then does for ever. The error says so.
    pub async fn unless_outdated<T>(&self, work: impl Future<Output = T>) -> crate::Result<T> {
        tokio::select! {
            done = work => Ok(done),
            objection = dial::await_outdated(&self.0.caller.outdated) => Err(crate::Error::Environment(objection)),
        }
    }

    pub(super) fn of(caller: Caller, given: BTreeMap<NodeId, String>, locality: Locality) -> TcpClient {
        let shared = Arc::new(Shared { caller, given, locality, nodes: Sessions::default(), known: Mutex::default() });
        shared.connect(&shared.given);
        TcpClient(shared)
    }

    fn send(
        &self,
        node: NodeId,
        body: RequestBody,
        timeout: Duration,
        caller: Option<SpanContext>,
    ) -> BoxFuture<'_, Result<ResponseBody, CallError>> {
        let done = |result| -> BoxFuture<'_, Result<ResponseBody, CallError>> { Box::pin(std::future::ready(result)) };
        let unsent = |why: &str| Err(CallError::Unsent(why.to_owned()));
        let Some(connection) = self.0.connection(node) else { return done(unsent("not connected")) };
        let call = match connection.pending.begin() {
            Ok(call) => call,
            Err(NotBegun::Closed) => return done(unsent("not connected")),
            Err(NotBegun::TooMany) => {
                return done(Ok(ResponseBody::Overloaded("too many requests are in flight".into())));
            }
        };
        let request = Request { id: call.id, timeout_ms: timeout_ms(timeout), body };
        match connection.link.push(|buffer| frame::encode_request(buffer, &request, caller)) {
            Ok(()) => {}
            Err(PushError::Closed) => return done(unsent("not connected")),
            Err(PushError::Full) => {
                return done(Ok(ResponseBody::Overloaded("the connection is backed up".into())));
            }
            Err(PushError::TooLong) => return done(Ok(ResponseBody::TooLarge(TOO_LONG.into()))),
        }
        // If this fails the link closes, and with it the call.
        gather::deliver(move || drop(connection.link.flush()));
        Box::pin(async move { call.wait().await.ok_or_else(|| CallError::Lost("the connection broke".into())) })
    }
}

impl Shared {
    /// Binds this process to the first cluster whose system range has served it, or to that of its own node. The first
    /// node that answers might be one with a wrong disk.
    fn choose_cluster(self: &Arc<Shared>, members: &Members) {
        let acquaintance = &self.caller.acquaintance;
        if acquaintance.cluster().is_none() && members.cluster_id.is_some() {
            acquaintance.belong_to(members.cluster_id);
            *self.known.lock() = None;
            self.learn(members);
            // So that the operator hears of a wrong address now, not when that node is first needed.
            self.given.keys().for_each(|node| drop(self.connection(*node)));
        }
    }

    fn connection(&self, node: NodeId) -> Option<Connection> {
        self.nodes.get(node)?.connection_within(&self.caller.acquaintance)
    }

    fn learn(self: &Arc<Shared>, members: &Members) {
        let mut known = self.known.lock();
        if self.caller.acquaintance.is_foreign(members.cluster_id) {
            return;
        }
        if known.as_ref().is_none_or(|known| known.version < members.version) {
            let addresses = Arc::new(dial::addresses(members, &self.given));
            // The list may be an old one: a node that was given and is not on it may know better.
            let unlisted = self.given.iter().filter(|(node, _)| members.state(**node).is_none());
            self.connect(&unlisted.chain(&*addresses).map(|(node, address)| (*node, address.clone())).collect());
            *known = Some(Known {
                version: members.version,
                members: members.nodes.len() as u64,
                cluster_version: members.cluster_version.active,
                addresses,
            });
        }
    }

    fn connect(self: &Arc<Shared>, addresses: &BTreeMap<NodeId, String>) {
        let session = |id| Node { id, client: Arc::downgrade(self), connection: Mutex::default() };
        self.nodes.keep(addresses, &self.caller, session);
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        self.nodes.close();
    }
}

impl NodeClient for TcpClient {
    fn call(
        &self,
        node: NodeId,
        body: RequestBody,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<ResponseBody, CallError>> {
        spans::call(node, SpanKind::Client, body, |body, caller| self.send(node, body, timeout, caller))
    }

    fn nodes(&self) -> Option<Arc<BTreeMap<NodeId, String>>> {
        self.0.known.lock().as_ref().map(|known| known.addresses.clone())
    }

    fn version(&self) -> Version {
        self.0.known.lock().as_ref().map_or(Version::FIRST, |known| known.cluster_version)
    }
}
