//! Tickets and the rules of sign-in.

use std::sync::Arc;

use auth::{
    privilege,
    rules::{Attempt, Method, Rules},
};

use super::{
    SchemaChange,
    role::{DENIED, audit, find_role, is_superuser, refuse_by_ticket},
};
use crate::{
    catalog::role::BOOTSTRAP_OID,
    error::{Result, SqlError, SqlState},
    parse::roles::RoleName,
    types::{Row, Value, datetime::POSTGRES_EPOCH_MICROS},
};

pub(super) async fn create_ticket(change: &mut SchemaChange<'_>) -> Result<Vec<Row>> {
    let role = find_role(change, &RoleName::SessionUser)?;
    let session = Arc::clone(&change.environment.eval.session);
    let note = session.settings.get("application_name").cloned().unwrap_or_default();
    let database = Arc::clone(change.database);
    let (name, secret, expires) = database.create_ticket(change.txn, &role, &session.client, &note).await?;
    audit(change, "ticket", &name, "created");
    let expires = Value::TimestampTz(expires as i64 * 1000 - POSTGRES_EPOCH_MICROS);
    let options = crate::types::FormatOptions::from_session(&session);
    let expires = crate::types::text::to_text(&expires, crate::types::DataType::TIMESTAMPTZ, &options);
    Ok(vec![vec![Value::text(name), Value::text(secret), Value::text(expires)]])
}

pub(super) async fn drop_ticket(change: &mut SchemaChange<'_>, id: &str) -> Result<()> {
    let database = Arc::clone(change.database);
    let own = change.environment.eval.session.session_role;
    database.drop_ticket(change.txn, id, (!is_superuser(change)).then_some(own)).await?;
    audit(change, "ticket", id, "dropped");
    Ok(())
}

/// Sets the rules, unless whoever does so could not sign in again in the way it did.
pub(super) async fn change_rules(change: &mut SchemaChange<'_>, text: Option<&str>) -> Result<()> {
    if !is_superuser(change) {
        return Err(SqlError::new(DENIED, "permission denied to set parameter \"locus.hba\""));
    }
    refuse_by_ticket(change)?;
    let rules = match text {
        Some(text) => Rules::parse(text).map_err(|error| {
            SqlError::new(SqlState::INVALID_PARAMETER_VALUE, "invalid rules").detail(error.to_string())
        })?,
        None => Rules::standard(),
    };
    let session = Arc::clone(&change.environment.eval.session);
    if let Some(address) = session.client.address {
        let attempt = Attempt {
            encrypted: session.client.encrypted,
            database: &session.database,
            role: &session.session_user,
            address,
        };
        let admitted = rules.decide(&attempt, &|group| is_member(change, &session.session_user, group));
        let method = admitted.map_or(Method::Reject, |(_, rule)| rule.method);
        let role = find_role(change, &RoleName::SessionUser)?;
        let credential = crate::security::credential(change.txn, role.oid).await?;
        let owns_key = role.oid == BOOTSTRAP_OID && change.database.security().cluster_key.is_some();
        if !credential.can_pass(method, attempt.may_send_password(), owns_key) {
            let message = "these rules would lock you out";
            return Err(SqlError::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).detail(format!(
                "User \"{}\" cannot sign in from address {address} by method {}.",
                session.session_user,
                method.name()
            )));
        }
    }
    let database = Arc::clone(change.database);
    database.store_rules(change.txn, text).await?;
    audit(change, "rule", "locus.hba", if text.is_some() { "set" } else { "reset" });
    Ok(())
}

fn is_member(change: &SchemaChange<'_>, role: &str, group: &str) -> bool {
    let roles = &change.catalog.snapshot.roles;
    let group = roles.named(group).map(|group| group.oid);
    group.is_some_and(|group| privilege::membership(roles.facts(), roles.oid(role), false).contains(&group))
}

/// Which rule decides on a sign-in: its number, its text, its method.
pub(super) async fn test_rules(
    change: &mut SchemaChange<'_>,
    role: &RoleName,
    address: &str,
    encrypted: bool,
    database: Option<&str>,
) -> Result<Vec<Row>> {
    if !is_superuser(change) {
        return Err(SqlError::new(DENIED, "permission denied to test rules"));
    }
    let name = match role {
        // Of roles that do not exist as well.
        RoleName::Named(name) => name.clone(),
        other => find_role(change, other)?.name.clone(),
    };
    let address = address.parse().map_err(|_| {
        let message = format!("invalid input syntax for type inet: \"{address}\"");
        SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
    })?;
    let own = Arc::clone(change.database);
    let rules = own.rules(change.txn).await?;
    let database = database.unwrap_or(&change.environment.eval.session.database).to_owned();
    let attempt = Attempt { encrypted, database: &database, role: &name, address };
    let found = rules.decide(&attempt, &|group| is_member(change, &name, group));
    let (number, text, method) = match found {
        Some((position, rule)) => {
            (Value::text((position + 1).to_string()), Value::text(rule.to_string()), rule.method.name())
        }
        None => (Value::Null, Value::Null, "reject"),
    };
    Ok(vec![vec![number, text, Value::text(method)]])
}
