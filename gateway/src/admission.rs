//! Who may be here: one place for each session.

use std::{collections::BTreeMap, sync::Arc};

use auth::privilege::RoleId;
use parking_lot::Mutex;
use sql::{SqlError, SqlState, catalog::Role};

/// Sessions. The last places are for superusers: somebody must be able to look what the others are doing.
pub(crate) struct Places {
    places: usize,
    reserved: usize,
    taken: Mutex<BTreeMap<RoleId, usize>>,
}

/// The place of a session. Given back when dropped.
pub(crate) struct Place {
    places: Arc<Places>,
    role: RoleId,
}

impl Places {
    pub(crate) fn new(places: usize, reserved: usize) -> Arc<Places> {
        // With very few places nobody else could come in.
        let reserved = if reserved < places { reserved } else { 0 };
        Arc::new(Places { places, reserved, taken: Mutex::default() })
    }

    /// A place for a role that has signed in, within its `CONNECTION LIMIT`.
    pub(crate) fn take(self: &Arc<Places>, role: &Role) -> Result<Place, SqlError> {
        let full = |message: &str| Err(SqlError::new(SqlState::TOO_MANY_CONNECTIONS, message));
        let mut taken = self.taken.lock();
        let all: usize = taken.values().sum();
        if all >= self.places {
            return full("sorry, too many clients already");
        }
        if !role.superuser && all >= self.places - self.reserved {
            return full("remaining connection slots are reserved for non-replication superuser connections");
        }
        let own = taken.entry(role.oid).or_default();
        let limit = usize::try_from(role.connection_limit).unwrap_or(usize::MAX);
        if !role.superuser && *own >= limit {
            return full(&format!("too many connections for role \"{}\"", role.name));
        }
        *own += 1;
        Ok(Place { places: Arc::clone(self), role: role.oid })
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut taken = self.places.taken.lock();
        if let Some(own) = taken.get_mut(&self.role) {
            *own -= 1;
            if *own == 0 {
                taken.remove(&self.role);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_places_are_for_superusers() {
        let places = Places::new(3, 1);
        let clerk = Role { connection_limit: -1, ..Role::new(20000, "clerk") };
        let limited = Role { connection_limit: 1, ..Role::new(20001, "limited") };
        let first = places.take(&limited).map_err(|_| "a place").expect("a place");
        let message = |role: &Role| places.take(role).err().map(|error| error.fields().message.clone());
        assert_eq!(message(&limited).as_deref(), Some("too many connections for role \"limited\""));
        let _second = places.take(&clerk).map_err(|_| "a place").expect("a place");
        assert!(message(&clerk).is_some_and(|message| message.contains("reserved")));
        let _third = places.take(&Role::bootstrap()).map_err(|_| "a place").expect("the reserved one");
        assert_eq!(message(&Role::bootstrap()).as_deref(), Some("sorry, too many clients already"));
        drop(first);
        assert!(message(&clerk).is_some(), "the one that is free is the reserved one");
        assert!(places.take(&Role::bootstrap()).is_ok());
    }
}
