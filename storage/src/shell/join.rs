//! How a new node asks a running cluster to admit it.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use base::NodeId;
use tokio::runtime::Handle;

use super::{
    NodeOptions, TcpClient, TokioRuntime,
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

pub(super) async fn join(join: &Join, options: &NodeOptions, tokio: &Handle) -> Result<Joined> {
    let role = Role::Joiner(options.id);
    let caller = Caller::of_client(role, options.store.versions, &options.cluster, &options.transport, tokio);
    let failed = |reason| Error::Environment(format!("cannot join the cluster at {}: {reason}", join.contact));
    let contact = BTreeMap::from([(reach(&join.contact, &caller).await.map_err(failed)?, join.contact.clone())]);
    let client = Arc::new(TcpClient::of(caller, contact.clone(), Locality::ANYWHERE));
    let router = Router::new(client, Arc::new(TokioRuntime::new(tokio.clone())), RouterOptions::new(contact));
    let nonce = random_u64();
    let change = MemberChange::Join { node: options.id, address: join.address.clone(), nonce };
    let members = router.members(Some(change), monotonic_now() + PATIENCE).await.map_err(|error| match error {
        Error::Refused(reason) => failed(reason),
        other => failed(other.to_string()),
    })?;
    let is_new = members.nodes.get(&options.id).is_some_and(|member| member.nonce == Some(nonce));
    Ok(Joined { members, is_new })
}

/// The node that answers at an address, or why none does.
async fn reach(address: &str, caller: &Caller) -> std::result::Result<NodeId, String> {
    let deadline = monotonic_now() + PATIENCE;
    loop {
        match caller.connect(address, None).await {
            Ok(greeted) => return Ok(greeted.node),
            Err(error) if dial::is_refusal(&error) || monotonic_now() >= deadline => {
                let advice = dial::advice(&error, &caller.transport);
                return Err(advice.map_or_else(|| error.to_string(), |advice| format!("{error}. {advice}")));
            }
            Err(_) => tokio::time::sleep(TRY_AGAIN).await,
        }
    }
}
