//! A sole founder that has lost its disk looks like a new one, but for the nodes that have joined it: they keep calling. So it listens
//! for a moment before it founds a cluster.

use std::{io, time::Duration};

use base::NodeId;
use tokio::{
    net::{TcpListener, TcpStream},
    task::JoinSet,
    time::timeout,
};

use super::{
    frame::Role,
    server::read_hello,
    stream::{self, Stream, Transport},
};
use crate::error::{Error, Result};

/// Nodes call again twice a second.
const LISTEN_FOR: Duration = Duration::from_millis(1200);
const CALLS_MAX: usize = 128;

/// Fails if a node of a cluster of this name calls. Everybody else is hung up on, and calls again.
pub(super) async fn listen_for_members(listener: &TcpListener, cluster: &str, transport: &Transport) -> Result<()> {
    let mut calls = JoinSet::new();
    let member = async {
        loop {
            tokio::select! {
                Ok((tcp, _)) = listener.accept(), if calls.len() < CALLS_MAX => {
                    calls.spawn(calling_node(tcp, cluster.to_owned(), transport.clone()));
                }
                Some(call) = calls.join_next() => if let Ok(Ok(Some(node))) = call { return node },
                // Nothing can be accepted.
                else => std::future::pending().await,
            }
        }
    };
    let Ok(node) = timeout(LISTEN_FOR, member).await else { return Ok(()) };
    Err(Error::Environment(format!(
        "this node has no data and would found a new cluster, but {node} takes it for a member of a running one. If it has lost its \
         disk, start it with --join and without --peers; else stop {node}"
    )))
}

async fn calling_node(tcp: TcpStream, cluster: String, transport: Transport) -> io::Result<Option<NodeId>> {
    let Stream { read, peer, .. } = stream::accept(tcp, &transport).await?;
    let (_, hello) = read_hello(read).await?;
    Ok(match hello.role {
        Role::Node(node) if hello.cluster == cluster && peer.may_be(hello.role) => Some(node),
        _ => None,
    })
}
