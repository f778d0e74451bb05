//! How a new node asks a running cluster to admit it.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use base::NodeId;
use tokio::{net::TcpListener, runtime::Handle};

use super::{
    NodeOptions, TcpClient, TokioRuntime, call_back,
    dial::{self, Caller},
    frame::Role,
    monotonic_now, random_u64,
};
use crate::{
    error::{Error, Result},
    locality::Locality,
    members::MemberChange,
    router::{Router, RouterOptions},
    store::Joined,
};

/// For reaching the cluster, and again for its answer: the nodes may be starting just now.
const PATIENCE: Duration = Duration::from_secs(20);
const TRY_AGAIN: Duration = Duration::from_millis(200);

/// Where to ask for admission.
#[derive(Clone, Debug)]
pub struct Join {
    /// The address of any member.
    pub contact: String,
    /// Where the others reach this node.
    pub address: String,
}

pub(super) async fn join(join: &Join, listener: &TcpListener, options: &NodeOptions, tokio: &Handle) -> Result<Joined> {
    let role = Role::Joiner(options.id);
    let caller = Caller::new(role, options.store.versions, &options.cluster, &options.transport, tokio);
    let process = caller.acquaintance.process;
    tokio::select! {
        joined = ask(join, caller, options.id) => joined,
        never = call_back::answer_all(listener, process, &options.transport) => match never {},
    }
}

async fn ask(join: &Join, caller: Caller, node: NodeId) -> Result<Joined> {
    let runtime = Arc::new(TokioRuntime::new(caller.tokio.clone()));
    let failed = |reason| Error::Environment(format!("cannot join the cluster at {}: {reason}", join.contact));
    let contact = BTreeMap::from([(reach(&join.contact, &caller).await.map_err(failed)?, join.contact.clone())]);
    let client = Arc::new(TcpClient::of(caller, contact.clone(), Locality::ANYWHERE));
    let router = Router::new(client, runtime, RouterOptions::new(contact));
    let nonce = random_u64();
    let change = MemberChange::Join { node, address: join.address.clone(), nonce };
    let members = router.members(Some(change), monotonic_now() + PATIENCE).await.map_err(|error| match error {
        Error::Refused(reason) => failed(reason),
        other => failed(other.to_string()),
    })?;
    let is_new = members.nodes.get(&node).is_some_and(|member| member.nonce == Some(nonce));
    Ok(Joined { members, is_new })
}

/// The node that answers at an address, or why none does.
async fn reach(address: &str, caller: &Caller) -> std::result::Result<NodeId, String> {
    let deadline = monotonic_now() + PATIENCE;
    loop {
        match caller.connect(address, None).await {
            Ok(greeted) => return Ok(greeted.node),
            Err(error) if dial::is_refusal(&error) || monotonic_now() >= deadline => {
                return Err(dial::explain(&error, &caller.transport));
            }
            Err(_) => tokio::time::sleep(TRY_AGAIN).await,
        }
    }
}
