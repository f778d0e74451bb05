//! The way to the cluster for SQL that runs in a node's own process.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use base::{BoxFuture, NodeId};
use tokio::runtime::Handle;

use super::{Node, NodeHandle, NodeOptions, TcpClient, Transport, dial::Caller, frame::Role};
use crate::{
    locality::Locality,
    message::{RequestBody, ResponseBody},
    router::{CallError, NodeClient},
    version::Version,
};

/// [`NodeClient`] that calls its own node as a function, and the others over TCP. To all of them its requests come from
/// [`Locality::within`] that node, so leaders move there.
pub struct PeerClient {
    own: NodeHandle,
    /// Also has a connection to the own node, over which it hears of the members as any gateway does.
    others: TcpClient,
}

impl PeerClient {
    /// `options` are those that `node` was started with, and `address` is where this process reaches it. `transport` is that of a
    /// gateway.
    pub fn new(node: &Node, options: &NodeOptions, address: String, transport: &Transport) -> PeerClient {
        let mut given = options.peers.clone();
        given.insert(node.id(), address);
        let caller = Caller::new(Role::Client, options.store.versions, &options.cluster, transport, &Handle::current());
        PeerClient { own: node.sql_client(), others: TcpClient::of(caller, given, Locality::within(node.id())) }
    }
}

impl NodeClient for PeerClient {
    fn call(
        &self,
        node: NodeId,
        body: RequestBody,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<ResponseBody, CallError>> {
        if node == self.own.node() { self.own.call(node, body, timeout) } else { self.others.call(node, body, timeout) }
    }

    fn nodes(&self) -> Option<Arc<BTreeMap<NodeId, String>>> {
        self.others.nodes()
    }

    fn version(&self) -> Version {
        self.own.version()
    }
}
