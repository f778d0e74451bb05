//! The settings and the identity of a session, and the forms of them that are kept until they or the catalog change.

use std::sync::Arc;

use auth::privilege::{self, Privileges, RoleId};
use parking_lot::Mutex;

use super::identity::{ROLE, SESSION, allowed_role};
use crate::{
    access::schema_held,
    catalog::{RoleSet, SessionCatalog, Snapshot, snapshot::TEMPORARY, system::is_system_schema},
    error::{Result, SqlError, SqlState},
    expr::Seeded,
    settings::{Basis, Characteristics, Identity, Settings},
    settings::{PendingSetting, SettingChanges},
    shared::{Database, activity::Activity},
    types::{FormatOptions, SessionView},
    views::functions::SessionFunctions,
};

const INVALID_AUTHORIZATION: SqlState = SqlState("28000");
/// Enough for blocks of two kinds, and the statements between them.
const RECENT_VIEWS_MAX: usize = 3;

pub(super) struct Variables {
    database: Arc<Database>,
    activity: Arc<Activity>,
    pub settings: Settings,
    pub seeded: Arc<Seeded>,
    /// Settings changed by functions (`set_config`) of the running statement.
    changes: Arc<Mutex<SettingChanges>>,
    temporary_schema: Option<String>,
    /// The name of the role that the session began as, and that RESET ROLE returns to.
    first_role: Option<String>,
    view: Option<View>,
    /// The last views that were made, the newest last. Plans go by whether the view is the same one, and should outlast a
    /// `BEGIN READ ONLY` or a `SET LOCAL` that comes with every transaction.
    recent: Vec<(Basis, Arc<SessionView>)>,
    /// The result of `format_options` for this `view`, and the generation of the settings that it was made from.
    formats: Mutex<Option<(u64, Arc<FormatOptions>)>>,
}

/// The session as expressions see it, and what it was derived from.
struct View {
    generation: u64,
    snapshot: Arc<Snapshot>,
    view: Arc<SessionView>,
    search_path: Arc<[String]>,
}

impl View {
    fn is_for(&self, snapshot: &Arc<Snapshot>, settings: &Settings) -> bool {
        self.generation == settings.generation() && Arc::ptr_eq(&self.snapshot, snapshot)
    }
}

impl Variables {
    pub(super) fn new(database: Arc<Database>, activity: Arc<Activity>, settings: Settings) -> Variables {
        let mut variables = Variables {
            database,
            activity,
            settings,
            seeded: Arc::default(),
            changes: Arc::default(),
            temporary_schema: None,
            first_role: None,
            view: None,
            recent: Vec::new(),
            formats: Mutex::default(),
        };
        variables.reset_identity();
        variables
    }

    /// The catalog of the last statement.
    pub(super) fn last_catalog(&self) -> Option<&Arc<Snapshot>> {
        self.view.as_ref().map(|view| &view.snapshot)
    }

    pub(super) fn set_temporary_schema(&mut self, schema: Option<String>) {
        self.temporary_schema = schema;
        self.view = None;
        self.recent.clear();
        *self.formats.get_mut() = None;
    }

    /// The functions that look into `catalog` or change settings.
    fn functions(&self, catalog: SessionCatalog) -> SessionFunctions {
        let quotes_all = self.settings.is_on("quote_all_identifiers");
        SessionFunctions::new(Arc::clone(&self.database), catalog, Arc::clone(&self.changes), quotes_all)
    }

    fn bare_view(&self) -> SessionView {
        let settings = self.settings.all().into_iter().map(|(name, value, _)| (name.to_ascii_lowercase(), value));
        let identity = self.settings.identity();
        let user = self.current_user().to_owned();
        SessionView {
            role: identity.acting(),
            session_role: identity.session,
            search_path: self.settings.search_path(&user),
            temporary_schema: self.temporary_schema.clone(),
            session_user: self.settings.get("session_authorization").to_owned(),
            user,
            client: self.activity.client.clone(),
            database: self.activity.database.name.clone(),
            backend_pid: self.activity.pid,
            time_zone: self.settings.get("TimeZone").to_owned(),
            settings: settings.collect(),
            generation: self.settings.generation(),
        }
    }

    /// The session as expressions see it, together with the catalog as names are looked up in it.
    pub(super) fn view(&mut self, snapshot: &Arc<Snapshot>) -> Result<(Arc<SessionView>, SessionCatalog)> {
        let view = match self.view.as_ref().filter(|view| view.is_for(snapshot, &self.settings)) {
            Some(view) => view,
            None => self.renew_view(snapshot)?,
        };
        let catalog = SessionCatalog { snapshot: Arc::clone(snapshot), search_path: Arc::clone(&view.search_path) };
        Ok((Arc::clone(&view.view), catalog))
    }

    /// The first part of [`Variables::view`], if that has nothing to renew.
    pub(super) fn current_view(&self, snapshot: &Arc<Snapshot>) -> Option<&Arc<SessionView>> {
        self.view.as_ref().filter(|view| view.is_for(snapshot, &self.settings)).map(|view| &view.view)
    }

    fn renew_view(&mut self, snapshot: &Arc<Snapshot>) -> Result<&View> {
        self.recognise(&snapshot.roles)?;
        *self.formats.get_mut() = None;
        let (generation, search_path, snapshot) =
            (self.settings.generation(), self.search_path(snapshot), Arc::clone(snapshot));
        // Most changes of the catalog make no difference to it. Plans go by whether it is the same one.
        let view = match self.view.take().filter(|old| old.generation == generation && *old.search_path == *search_path)
        {
            Some(old) => View { snapshot, ..old },
            None => View {
                generation,
                snapshot,
                search_path: search_path.as_slice().into(),
                view: self.view_with(search_path),
            },
        };
        Ok(self.view.insert(view))
    }

    fn view_with(&mut self, search_path: Vec<String>) -> Arc<SessionView> {
        if let Some(view) = self.recent_view().filter(|view| view.search_path == search_path) {
            return Arc::clone(view);
        }
        let view = Arc::new(SessionView { search_path, ..self.bare_view() });
        if self.recent.len() == RECENT_VIEWS_MAX {
            self.recent.remove(0);
        }
        self.recent.push((self.settings.basis(), Arc::clone(&view)));
        view
    }

    /// A view that was made for such settings as there are now. Not one from before a function has changed any: to
    /// [`SettingChanges::value`] it would look out of date.
    fn recent_view(&self) -> Option<&Arc<SessionView>> {
        let (_, view) = self.recent.iter().rfind(|(basis, _)| self.settings.has_basis(basis))?;
        self.changes.lock().after_call.as_ref().is_none_or(|later| later.generation <= view.generation).then_some(view)
    }

    /// The schemas of the setting `search_path` that exist and that the acting role may use.
    fn search_path(&self, snapshot: &Snapshot) -> Vec<String> {
        let (user, acting) = (self.current_user(), self.settings.identity().acting());
        let mut path = self.settings.search_path(user);
        // A user may be called as a system schema; that must not bring the system's views into sight.
        if is_system_schema(user) && self.settings.get("search_path").contains("$user") {
            path.retain(|name| name != user);
        }
        let visible = |name: &String| {
            is_system_schema(name)
                || snapshot
                    .schema(name)
                    .is_some_and(|schema| schema_held(snapshot, acting, schema.oid).contains(Privileges::USAGE))
        };
        // Temporary relations are found first, unless the path gives `pg_temp` a place: SECURITY DEFINER functions put it last.
        let listed = path.iter().position(|name| name == TEMPORARY).unwrap_or(0);
        let place = path[..listed].iter().filter(|name| visible(name)).count();
        path.retain(visible);
        path.splice(place..place, self.temporary_schema.clone().filter(|name| snapshot.schema(name).is_some()));
        path
    }

    /// The session's settings as output functions need them, with the catalog of the last statement for the names that
    /// `regclass` and its kin are shown by.
    pub(super) fn format_options(&self) -> Arc<FormatOptions> {
        let generation = self.settings.generation();
        let mut formats = self.formats.lock();
        let before = formats.take().filter(|(made_at, _)| *made_at == generation).map(|(_, options)| options);
        let options = before.unwrap_or_else(|| {
            // After a change of the catalog alone the view is still true, and much cheaper than a new one.
            let fresh = self.view.as_ref().filter(|view| view.generation == generation);
            let fresh = fresh.map(|view| &view.view).or_else(|| self.recent_view());
            let session = fresh.map_or_else(|| Arc::new(self.bare_view()), Arc::clone);
            let mut options = FormatOptions::from_session(&session);
            if let Some(view) = &self.view {
                let (snapshot, search_path) = (Arc::clone(&view.snapshot), Arc::clone(&view.search_path));
                let catalog = SessionCatalog { snapshot, search_path };
                options.types = Some(Arc::new(catalog.clone()));
                options.catalog = Some(Arc::new(self.functions(catalog)));
                options.session = Some(Arc::clone(&view.view));
            }
            Arc::new(options)
        });
        Arc::clone(&formats.insert((generation, options)).1)
    }

    /// What `set_config` has asked for since the last call.
    pub(super) fn take_pending_settings(&self) -> Vec<PendingSetting> {
        std::mem::take(&mut self.changes.lock().pending)
    }

    pub(super) fn forget_pending_settings(&self) {
        self.changes.lock().pending.clear();
    }

    /// Shows the statements that are under way what a function has set, which was called at this generation of the settings.
    pub(super) fn publish_since(&self, generation: u64) {
        if self.settings.generation() != generation {
            self.changes.lock().after_call = Some(self.bare_view());
        }
    }

    /// Changes the roles that the session works for; if `local`, until the transaction ends.
    pub(super) fn set_identity(&mut self, identity: Identity, local: bool, roles: &RoleSet) {
        self.settings.set_identity(identity, local, &|role| shown(roles, role));
    }

    /// Looks its roles up. One that was dropped has no rights any more; without the role that has signed in the session ends.
    fn recognise(&mut self, roles: &RoleSet) -> Result<()> {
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

    /// Takes the role that the setting `role` names at start-up. Errors are those of SET ROLE.
    pub(super) fn begin_as(&mut self, name: String) -> Result<()> {
        let snapshot = self.database.catalog.latest().ok_or_else(|| SqlError::internal("no catalog"))?;
        let session = self.activity.role;
        let role = allowed_role(&snapshot.roles, session, &name)?;
        self.set_identity(Identity { session, role }, false, &snapshot.roles);
        self.first_role = Some(name);
        Ok(())
    }

    /// The role that RESET ROLE gives to `user`: the one that the session began as, if that is still allowed.
    pub(super) fn first_role(&self, roles: &RoleSet, user: RoleId) -> Option<RoleId> {
        allowed_role(roles, user, self.first_role.as_deref()?).ok()?
    }

    /// Whoever has signed in is who the session works for again, in the role that it began as.
    pub(super) fn reset_identity(&mut self) {
        let identity = Identity { session: self.activity.role, role: None };
        // By the name of the sign-in, until the next statement looks into the catalog.
        let (user, superuser) = (&self.activity.user, self.activity.client.superuser);
        self.settings.set_identity(identity, false, &|_| (user.clone(), superuser));
        if let Some(snapshot) = self.first_role.as_ref().and_then(|_| self.database.catalog.latest()) {
            let role = self.first_role(&snapshot.roles, identity.session);
            self.set_identity(Identity { role, ..identity }, false, &snapshot.roles);
        }
    }

    /// The name of the role that is acting, as it was seen last.
    pub(super) fn current_user(&self) -> &str {
        match self.settings.get(ROLE) {
            "none" => self.settings.get(SESSION),
            role => role,
        }
    }

    /// What a transaction that begins now is like.
    pub(super) fn default_characteristics(&self) -> Characteristics {
        self.settings.frequent().default_characteristics
    }
}

fn shown(roles: &RoleSet, role: RoleId) -> (String, bool) {
    (roles.name(role), privilege::is_superuser(roles.facts(), role))
}
