//! With whose rights a session works: SET ROLE and SET SESSION AUTHORIZATION. They look at the catalog as it is, not as it was
//! cached, so that a membership that was revoked opens nothing.
//!
//! A session belongs to roles and not to their names: a rename takes nothing from it, and whoever gets the name of a role that
//! was dropped gets none of its sessions.

use auth::{
    audit::Record,
    privilege::{self, RoleId},
};
use sqlparser::ast::{self, ContextModifier, Set, SetSessionAuthorizationParamKind as Authorization, Statement as Ast};

use super::Session;
use crate::{
    access::DENIED,
    catalog::{RoleSet, Snapshot},
    error::{Result, SqlError, SqlState},
    names::fold,
    settings::Identity,
};

pub(super) const ROLE: &str = "role";
pub(super) const SESSION: &str = "session_authorization";
const NONE: &str = "none";

/// Runs the statement if it is one of these; its tag.
pub(super) async fn identity_statement(session: &mut Session, syntax: &Ast) -> Result<Option<&'static str>> {
    match syntax {
        Ast::Set(Set::SetRole { context_modifier, role_name }) => {
            let name = Some(role_name.as_ref().map_or(NONE.to_owned(), fold));
            let local = matches!(context_modifier, Some(ContextModifier::Local));
            set_role(session, name, local).await?;
            Ok(Some("SET"))
        }
        Ast::Set(Set::SetSessionAuthorization(param)) => {
            let name = match &param.kind {
                Authorization::Default => None,
                Authorization::User(name) => Some(fold(name)),
            };
            set_session_user(session, name, matches!(param.scope, ContextModifier::Local)).await?;
            Ok(Some("SET"))
        }
        Ast::Set(Set::SingleAssignment { scope, variable, values, .. }) => {
            let name = variable.to_string().to_ascii_lowercase();
            if name != ROLE && name != SESSION {
                return Ok(None);
            }
            let value = match &values[..] {
                [ast::Expr::Identifier(word)] => fold(word),
                [ast::Expr::Value(value)] => match &value.value {
                    ast::Value::SingleQuotedString(text) => text.clone(),
                    other => other.to_string(),
                },
                _ => return Err(SqlError::new(SqlState::SYNTAX_ERROR, format!("syntax error in \"{syntax}\""))),
            };
            let (is_default, none) = (value == "default", value == NONE || value == "default");
            let local = matches!(scope, Some(ContextModifier::Local));
            match name.as_str() {
                ROLE => set_role(session, (!is_default).then_some(value), local).await?,
                _ => set_session_user(session, (!none).then_some(value), local).await?,
            }
            Ok(Some("SET"))
        }
        Ast::Reset(reset) => match &reset.reset {
            ast::Reset::SessionAuthorization => {
                set_session_user(session, None, false).await?;
                Ok(Some("RESET"))
            }
            ast::Reset::ConfigurationParameter(name) if name.to_string().eq_ignore_ascii_case(ROLE) => {
                set_role(session, None, false).await?;
                Ok(Some("RESET"))
            }
            _ => Ok(None),
        },
        _ => Ok(None),
    }
}

fn must_be_unrestricted(session: &Session, setting: &str) -> Result<()> {
    if session.programs.is_restricted {
        return Err(SqlError::new(
            DENIED,
            format!("cannot set parameter \"{setting}\" within security-definer function"),
        ));
    }
    Ok(())
}

async fn set_role(session: &mut Session, name: Option<String>, local: bool) -> Result<()> {
    must_be_unrestricted(session, ROLE)?;
    let snapshot = session.snapshot().await?;
    change_role(session, &snapshot, name.as_deref(), local)
}

/// `set_config` of `role` or `session_authorization`, by the catalog of the statement that called it. False for other settings.
pub(super) fn set_identity_by_name(
    session: &mut Session,
    name: &str,
    value: Option<&str>,
    local: bool,
) -> Result<bool> {
    let change = match name {
        ROLE => change_role,
        SESSION => change_session_user,
        _ => return Ok(false),
    };
    must_be_unrestricted(session, name)?;
    let snapshot = session.variables.last_catalog().cloned().ok_or_else(|| SqlError::internal("no catalog"))?;
    change(session, &snapshot, value.filter(|value| name == ROLE || *value != NONE), local).map(|()| true)
}

fn change_role(session: &mut Session, snapshot: &Snapshot, name: Option<&str>, local: bool) -> Result<()> {
    let user = session.variables.settings.identity().session;
    let role = match name {
        None => session.variables.first_role(&snapshot.roles, user),
        Some(name) => allowed_role(&snapshot.roles, user, name)?,
    };
    session.variables.set_identity(Identity { session: user, role }, local, &snapshot.roles);
    Ok(())
}

/// Returns the role that a value of the setting `role` names; `None` for `none`. 42501 unless `user` may take it.
pub(super) fn allowed_role(roles: &RoleSet, user: RoleId, name: &str) -> Result<Option<RoleId>> {
    if name == NONE {
        return Ok(None);
    }
    let (role, facts) = (named(roles, name)?, roles.facts());
    if !privilege::membership(facts, user, false).contains(&role) && !privilege::is_superuser(facts, user) {
        return Err(SqlError::new(DENIED, format!("permission denied to set role \"{name}\"")));
    }
    Ok(Some(role))
}

async fn set_session_user(session: &mut Session, name: Option<String>, local: bool) -> Result<()> {
    must_be_unrestricted(session, SESSION)?;
    let snapshot = session.snapshot().await?;
    change_session_user(session, &snapshot, name.as_deref(), local)
}

fn change_session_user(session: &mut Session, snapshot: &Snapshot, name: Option<&str>, local: bool) -> Result<()> {
    let own = session.activity.role;
    let user = name.map_or(Ok(own), |name| named(&snapshot.roles, name))?;
    if user != own && !privilege::is_superuser(snapshot.roles.facts(), own) {
        return Err(SqlError::new(DENIED, "permission denied to set session authorization"));
    }
    let role = session.variables.first_role(&snapshot.roles, user).filter(|_| name.is_none());
    session.variables.set_identity(Identity { session: user, role }, local, &snapshot.roles);
    Ok(())
}

/// Writes down that something was refused.
pub(super) fn audit_denied(session: &Session, error: &SqlError) {
    if error.state() != DENIED {
        return;
    }
    session.database.audit_later(audit_record(session, "denied", error.fields().message.clone()));
}

/// Returns a row for the audit log, of something that the session has not succeeded in within its database.
pub(super) fn audit_record(session: &Session, event: &str, detail: String) -> Record {
    Record {
        unix_micros: session.database.client.runtime.wall_micros(),
        event: event.to_owned(),
        role: session.variables.current_user().to_owned(),
        address: session.activity.client.address.map_or(String::new(), |address| address.to_string()),
        object: session.activity.database.name.clone(),
        succeeded: false,
        detail,
    }
}

fn named(roles: &RoleSet, name: &str) -> Result<RoleId> {
    let message = || format!("role \"{name}\" does not exist");
    roles.named(name).map(|role| role.oid).ok_or_else(|| SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message()))
}
