//! Security-restricted operations, as PostgreSQL calls them: a session runs the functions of a table's owner, who may have fewer rights
//! than it has, to build an index or refresh a view. Nothing of them may be left that would later run with the session's rights: no
//! setting, cursor or deferred trigger. Schema changes are refused to them by `session::change`.

use std::{collections::BTreeMap, sync::Arc};

use crate::{
    error::{Result, SqlError, SqlState},
    exec::change::deferred::Modes,
    session::{Prepared, Session, state::failed_block},
    settings::SettingsMark,
};

/// What the session had before.
pub(super) struct Confinement {
    settings: SettingsMark,
    modes: Modes,
    /// With their queries: a name may be given anew.
    cursors: BTreeMap<String, Arc<Prepared>>,
}

impl Confinement {
    pub fn begin(session: &mut Session) -> Result<Confinement> {
        let settings = session.variables.settings.mark();
        let transaction = session.transaction().ok_or_else(failed_block)?;
        let cursors = transaction.cursors.iter().map(|(name, cursor)| (name.clone(), cursor.portal.prepared.clone()));
        Ok(Confinement { settings, cursors: cursors.collect(), modes: transaction.deferral.set_firings_aside() })
    }

    /// Undoes what was left behind, and passes `outcome` on. Fails with 42501 if a trigger was deferred.
    pub fn end<T>(self, session: &mut Session, outcome: Result<T>) -> Result<T> {
        session.variables.settings.return_to(self.settings);
        let Some(transaction) = session.transaction() else { return outcome };
        let is_deferring = !transaction.deferral.take_firings(None).is_empty();
        transaction.deferral.return_to(&self.modes);
        transaction.cursors.retain(|name, cursor| {
            self.cursors.get(name).is_some_and(|query| Arc::ptr_eq(query, &cursor.portal.prepared))
        });
        outcome.and_then(|value| if is_deferring { Err(restricted("fire deferred trigger")) } else { Ok(value) })
    }
}

pub(in crate::session) fn restricted(what: &str) -> SqlError {
    SqlError::new(SqlState("42501"), format!("cannot {what} within security-restricted operation"))
}
