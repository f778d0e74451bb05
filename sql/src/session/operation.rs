//! ALTER NODE and CANCEL JOB within a session. They take effect at once, outside any transaction, and are audited.

use std::{pin::pin, sync::Arc};

use auth::{audit::Record, privilege, privilege::RoleId};
use base::NodeId;
use txn::MemberChange;

use super::{Portal, Session, Step, backup::audit_before, identity::audit_record, portal::Run};
use crate::{
    access::DENIED,
    catalog::{Snapshot, store},
    ddl::job,
    error::{Result, SqlError, SqlState},
    parse::operation::{NodeOrder, Operation},
    shared::Database,
};

pub(super) async fn operate(session: &mut Session, portal: &mut Portal, operation: Operation) -> Result<Step> {
    portal.run = Run::Done;
    if session.variables.default_characteristics().read_only {
        return Err(SqlError::read_only(operation.tag()));
    }
    let (database, role) = (Arc::clone(&session.database), session.variables.settings.identity().acting());
    let (object, detail) = match operation {
        Operation::AlterNode(node, order) => (node, order.word()),
        Operation::CancelJob(id) => (id, ""),
    };
    let record = audit_record(session, &operation.tag().to_ascii_lowercase(), detail.to_owned());
    let record = Record { object: object.to_string(), succeeded: true, ..record };
    let work = async {
        let catalog = database.catalog.snapshot(&mut database.client.begin()).await?;
        match operation {
            Operation::AlterNode(node, order) => {
                alter_node(&database, (&catalog, role), &record, NodeId(node), order).await
            }
            Operation::CancelJob(id) => cancel_job(&database, (&catalog, role), &record, id).await,
        }
    };
    session.limits().guard(pin!(work)).await?;
    session.indelible += 1;
    Ok(Step::Complete(Vec::new(), operation.tag().to_owned()))
}

/// Returns when the cluster has taken the order, not when it has carried it out.
async fn alter_node(
    database: &Database,
    (catalog, role): (&Snapshot, RoleId),
    record: &Record,
    node: NodeId,
    order: NodeOrder,
) -> Result<()> {
    if !privilege::is_superuser(catalog.roles.facts(), role) {
        return Err(SqlError::new(DENIED, format!("must be superuser to {} a node", order.word())));
    }
    let change = match order {
        NodeOrder::Drain => MemberChange::Drain(node),
        NodeOrder::Decommission => MemberChange::Decommission(node),
        NodeOrder::Recommission => MemberChange::Recommission(node),
    };
    audit_before(database, record).await?;
    let client = &database.client;
    let deadline = client.runtime.now() + client.options.operation_timeout;
    match client.cluster.members(Some(change), deadline).await.map_err(txn::Error::from) {
        Ok(_) => Ok(()),
        // The system range refuses, and says why.
        Err(txn::Error::Internal(reason)) => {
            database.audit_later(Record { succeeded: false, ..record.clone() });
            let message = format!("cannot {} node {}", order.word(), node.0);
            Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).detail(reason))
        }
        Err(error) => Err(error.into()),
    }
}

async fn cancel_job(
    database: &Arc<Database>,
    (catalog, role): (&Snapshot, RoleId),
    record: &Record,
    id: u64,
) -> Result<()> {
    let missing = || SqlError::new(SqlState::UNDEFINED_OBJECT, format!("job {id} does not exist"));
    let builds = store::builds(&mut database.client.begin()).await?;
    let (build, _) = builds.into_iter().find(|(build, _)| u64::from(build.index) == id).ok_or_else(missing)?;
    let table = catalog.relations_everywhere().find(|relation| relation.id == build.table).ok_or_else(missing)?;
    if !catalog.roles.acts_as(role, catalog.roles.oid(&table.owner)) {
        return Err(SqlError::new(DENIED, format!("must be owner of table {}", table.name)));
    }
    audit_before(database, record).await?;
    if job::cancel(database, build).await? { Ok(()) } else { Err(missing()) }
}
