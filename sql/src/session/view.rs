//! The session as expressions see it, kept as long as neither its settings nor the catalog change.

use std::sync::Arc;

use auth::privilege::Privileges;

use super::Session;
use crate::{
    catalog::{SessionCatalog, Snapshot, snapshot::TEMPORARY},
    error::Result,
    exec,
    types::SessionView,
};

/// The session as expressions see it, and what it was derived from.
pub(super) struct View {
    pub generation: u64,
    pub snapshot: Arc<Snapshot>,
    pub view: Arc<SessionView>,
    pub search_path: Arc<[String]>,
}

impl Session {
    pub(super) fn bare_view(&self) -> SessionView {
        let settings = self.settings.all().into_iter().map(|(name, value, _)| (name.to_ascii_lowercase(), value));
        let identity = self.settings.identity();
        let user = self.current_user().to_owned();
        SessionView {
            role: identity.acting(),
            session_role: identity.session,
            search_path: self.settings.search_path(&user),
            temporary_schema: self.temporary.as_ref().map(|temporary| temporary.schema.clone()),
            session_user: self.settings.get("session_authorization").to_owned(),
            user,
            client: self.activity.client.clone(),
            database: self.activity.database.name.clone(),
            backend_pid: self.activity.pid,
            time_zone: self.settings.get("TimeZone").to_owned(),
            settings: settings.collect(),
        }
    }

    /// The session as expressions see it, together with the catalog as names are looked up in it.
    pub(super) fn view(&mut self, snapshot: &Arc<Snapshot>) -> Result<(Arc<SessionView>, SessionCatalog)> {
        let generation = self.settings.generation();
        let fresh = self
            .view
            .as_ref()
            .is_some_and(|view| view.generation == generation && Arc::ptr_eq(&view.snapshot, snapshot));
        if !fresh {
            self.recognise(&snapshot.roles)?;
            let generation = self.settings.generation();
            let mut view = self.bare_view();
            // A user may be called as a system schema; that must not bring the system's views into sight.
            let user = &view.user.clone();
            let names_user = crate::catalog::system::is_system_schema(user);
            if names_user && self.settings.get("search_path").contains("$user") {
                view.search_path.retain(|name| name != user);
            }
            let acting = view.role;
            let visible = |name: &String| {
                crate::catalog::system::is_system_schema(name)
                    || snapshot.schema(name).is_some_and(|schema| {
                        crate::access::schema_held(snapshot, acting, schema.oid).contains(Privileges::USAGE)
                    })
            };
            // Temporary relations are found first, unless the path gives `pg_temp` a place: SECURITY DEFINER functions put it last.
            let listed = view.search_path.iter().position(|name| name == TEMPORARY).unwrap_or(0);
            let place = view.search_path[..listed].iter().filter(|name| visible(name)).count();
            view.search_path.retain(visible);
            let own = view.temporary_schema.iter().filter(|name| snapshot.schema(name).is_some());
            view.search_path.splice(place..place, own.cloned());
            let snapshot = Arc::clone(snapshot);
            // Most changes of the catalog make no difference to it. Plans go by whether it is the same one.
            let is_same = |old: &View| old.generation == generation && *old.search_path == *view.search_path;
            self.view = Some(match self.view.take().filter(is_same) {
                Some(old) => View { snapshot, ..old },
                None => {
                    let search_path: Arc<[String]> = view.search_path.clone().into();
                    View { generation, snapshot, view: Arc::new(view), search_path }
                }
            });
        }
        match &self.view {
            Some(view) => {
                let catalog =
                    SessionCatalog { snapshot: Arc::clone(snapshot), search_path: Arc::clone(&view.search_path) };
                Ok((Arc::clone(&view.view), catalog))
            }
            None => unreachable!("made above"),
        }
    }
}

impl Session {
    /// How much the session's next statement may keep in memory for each sort and hash table, and where it goes on.
    pub(crate) fn workspace(&self) -> exec::Workspace {
        let kilobytes = |name: &'static str| u64::try_from(self.settings.number(name)).ok().map(|count| count * 1024);
        exec::Workspace {
            memory_bytes: kilobytes("work_mem").map_or(0, |bytes| bytes as usize),
            scratch: Arc::clone(&self.database.options.scratch),
            disk: self.disk.with_limit(kilobytes("temp_file_limit")),
        }
    }
}
