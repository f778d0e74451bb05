//! Settings that change while a statement runs. Its expressions see the session as it was when it began; `current_setting` looks here first.

use crate::types::SessionView;

#[derive(Default)]
pub(crate) struct SettingChanges {
    /// What `set_config` has asked for.
    pub pending: Vec<PendingSetting>,
    /// The session as the last function that changed a setting has left it.
    pub after_call: Option<SessionView>,
}

/// `set_config(name, value, is_local)`: applied after the evaluation that called it.
#[derive(Clone, Debug)]
pub(crate) struct PendingSetting {
    pub name: String,
    pub value: Option<String>,
    pub local: bool,
}

impl SettingChanges {
    /// Returns the value of a setting, unless `session` is up to date; `name` is in lower case.
    pub fn value(&self, name: &str, session: &SessionView) -> Option<String> {
        match self.pending.iter().rfind(|pending| pending.name == name) {
            Some(pending) => pending.value.clone(),
            None => self
                .after_call
                .as_ref()
                .filter(|later| later.generation > session.generation)?
                .settings
                .get(name)
                .cloned(),
        }
    }
}
