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
    catalog::RoleSet,
    error::{Result, SqlError, SqlState},
    names::fold,
    settings::Identity,
};

const ROLE: &str = "role";
const SESSION: &str = "session_authorization";
const INVALID_AUTHORIZATION: SqlState = SqlState("28000");

impl Session {
    /// Looks its roles up. One that was dropped has no rights any more; without the role that has signed in the session ends.
    pub(super) fn recognise(&mut self, roles: &RoleSet) -> Result<()> {
        if roles.get(self.activity.role).is_none() {
            self.activity.canceller.terminate();
            return Err(SqlError::new(INVALID_AUTHORIZATION, "the role of this session was dropped"));
        }
        let Identity { session, role } = self.settings.identity();
        if [Some(session), role].into_iter().flatten().any(|role| roles.get(role).is_none()) {
            return Err(SqlError::new(INVALID_AUTHORIZATION, "the role that this session acts as was dropped")
                .hint("Use RESET ROLE or RESET SESSION AUTHORIZATION."));
        }
        self.settings.show_identity(&|role| shown(roles, role));
        Ok(())
    }

    /// Runs the statement if it is one of these; its tag.
    pub(super) async fn identity_statement(&mut self, syntax: &Ast) -> Result<Option<&'static str>> {
        match syntax {
            Ast::Set(Set::SetRole { context_modifier, role_name }) => {
                let name = role_name.as_ref().map(fold).filter(|name| name != "none");
                let local = matches!(context_modifier, Some(ContextModifier::Local));
                self.set_role(name, local).await?;
                Ok(Some("SET"))
            }
            Ast::Set(Set::SetSessionAuthorization(param)) => {
                let name = match &param.kind {
                    Authorization::Default => None,
                    Authorization::User(name) => Some(fold(name)),
                };
                self.set_session_user(name, matches!(param.scope, ContextModifier::Local)).await?;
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
                let none = value == "none" || value == "default";
                let local = matches!(scope, Some(ContextModifier::Local));
                match name.as_str() {
                    ROLE => self.set_role((!none).then_some(value), local).await?,
                    _ => self.set_session_user((!none).then_some(value), local).await?,
                }
                Ok(Some("SET"))
            }
            Ast::Reset(reset) => match &reset.reset {
                ast::Reset::SessionAuthorization => {
                    self.set_session_user(None, false).await?;
                    Ok(Some("RESET"))
                }
                ast::Reset::ConfigurationParameter(name) if name.to_string().eq_ignore_ascii_case(ROLE) => {
                    self.set_role(None, false).await?;
                    Ok(Some("RESET"))
                }
                _ => Ok(None),
            },
            _ => Ok(None),
        }
    }

    fn must_be_unrestricted(&self, setting: &str) -> Result<()> {
        if self.programs.is_restricted {
            return Err(SqlError::new(
                DENIED,
                format!("cannot set parameter \"{setting}\" within security-definer function"),
            ));
        }
        Ok(())
    }

    async fn set_role(&mut self, name: Option<String>, local: bool) -> Result<()> {
        self.must_be_unrestricted(ROLE)?;
        let snapshot = self.snapshot().await?;
        let session = self.settings.identity().session;
        let role = match name {
            None => None,
            Some(name) => {
                let role = named(&snapshot.roles, &name)?;
                let facts = snapshot.roles.facts();
                let member = privilege::membership(facts, session, false).contains(&role);
                if !member && !privilege::is_superuser(facts, session) {
                    return Err(SqlError::new(DENIED, format!("permission denied to set role \"{name}\"")));
                }
                Some(role)
            }
        };
        self.settings.set_identity(Identity { session, role }, local, &|role| shown(&snapshot.roles, role));
        Ok(())
    }

    async fn set_session_user(&mut self, name: Option<String>, local: bool) -> Result<()> {
        self.must_be_unrestricted(SESSION)?;
        let own = self.activity.role;
        let snapshot = self.snapshot().await?;
        let session = name.map_or(Ok(own), |name| named(&snapshot.roles, &name))?;
        if session != own && !privilege::is_superuser(snapshot.roles.facts(), own) {
            return Err(SqlError::new(DENIED, "permission denied to set session authorization"));
        }
        self.settings.set_identity(Identity { session, role: None }, local, &|role| shown(&snapshot.roles, role));
        Ok(())
    }

    /// Writes down that something was refused.
    pub(super) fn audit_denied(&self, error: &SqlError) {
        if error.state() != DENIED {
            return;
        }
        self.database.audit_later(Record {
            unix_micros: self.database.client.runtime.wall_micros(),
            event: "denied".to_owned(),
            role: self.current_user().to_owned(),
            address: self.activity.client.address.map_or(String::new(), |address| address.to_string()),
            object: self.activity.database.name.clone(),
            succeeded: false,
            detail: error.fields().message.clone(),
        });
    }

    /// Whoever has signed in is who the session works for again.
    pub(super) fn reset_identity(&mut self) {
        let identity = Identity { session: self.activity.role, role: None };
        // By the name of the sign-in, until the next statement looks into the catalog.
        let (user, superuser) = (&self.activity.user, self.activity.client.superuser);
        self.settings.set_identity(identity, false, &|_| (user.clone(), superuser));
    }

    /// The name of the role that is acting, as it was seen last.
    pub(super) fn current_user(&self) -> &str {
        match self.settings.get(ROLE) {
            "none" => self.settings.get(SESSION),
            role => role,
        }
    }
}

fn named(roles: &RoleSet, name: &str) -> Result<RoleId> {
    let message = || format!("role \"{name}\" does not exist");
    roles.named(name).map(|role| role.oid).ok_or_else(|| SqlError::new(SqlState::INVALID_PARAMETER_VALUE, message()))
}

pub(super) fn shown(roles: &RoleSet, role: RoleId) -> (String, bool) {
    (roles.name(role), privilege::is_superuser(roles.facts(), role))
}
