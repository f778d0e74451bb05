//! An object store in memory. Requests take a while; they fail before or after their effect, or all of them for seconds; and some
//! arrive long after their gateway has died.

use std::{collections::BTreeMap, fmt, io, sync::Arc, time::Duration};

use base::{BoxFuture, Monotonic, Runtime};
use bytes::Bytes;
use futures::channel::oneshot;
use parking_lot::Mutex;
use sql::backup::{Archive, Archives};

use super::executor::SimRuntime;

/// The option without which no location opens: whoever takes a backup over must have got it from the cluster.
pub const TOKEN: (&str, &str) = ("token", "open sesame");

/// One of so many requests meets each mishap. Reads are spared more often, as a restore needs hundreds in a row.
const WRITE_ODDS: u64 = 150;
const READ_ODDS: u64 = 1500;
const LATE: Duration = Duration::from_millis(2500);

type Files = BTreeMap<String, Bytes>;

#[derive(Clone)]
pub struct ObjectStore {
    /// Of no process: requests that have left are not ended by a kill.
    clock: Arc<SimRuntime>,
    state: Arc<Mutex<State>>,
    /// Of the archive that is open, with a slash.
    prefix: String,
}

#[derive(Default)]
struct State {
    files: Files,
    is_unreliable: bool,
    down_until: Monotonic,
}

impl ObjectStore {
    pub fn new(clock: Arc<SimRuntime>) -> ObjectStore {
        ObjectStore { clock, state: Arc::default(), prefix: String::new() }
    }

    pub fn at(&self, location: &str) -> Arc<dyn Archive> {
        Arc::new(ObjectStore { prefix: format!("{location}/"), ..self.clone() })
    }

    pub fn set_unreliable(&self, is_unreliable: bool) {
        self.state.lock().is_unreliable = is_unreliable;
    }

    /// Fails all requests for a while, as long as it is unreliable.
    pub fn go_down(&self, time: Duration) {
        self.state.lock().down_until = self.clock.now() + time;
    }

    fn request<T: Send + 'static>(
        &self,
        name: &str,
        odds: u64,
        work: impl FnOnce(&mut Files, String) -> io::Result<T> + Send + 'static,
    ) -> BoxFuture<'static, io::Result<T>> {
        let (store, name, (sender, answer)) = (self.clone(), format!("{}{name}", self.prefix), oneshot::channel());
        let is_unreliable = self.state.lock().is_unreliable;
        let [is_late, is_lost, is_unanswered] =
            [(); 3].map(|()| is_unreliable && self.clock.random_u64().is_multiple_of(odds));
        let delay = if is_late { LATE } else { Duration::from_micros(self.clock.random_u64() % 3000) };
        self.clock.spawn(Box::pin(async move {
            store.clock.sleep(delay).await;
            let mut state = store.state.lock();
            if is_lost || state.is_unreliable && store.clock.now() < state.down_until {
                return;
            }
            let result = work(&mut state.files, name);
            if !is_unanswered {
                let _ = sender.send(result);
            }
        }));
        Box::pin(async { answer.await.unwrap_or_else(|_| Err(io::ErrorKind::ConnectionReset.into())) })
    }
}

impl fmt::Debug for ObjectStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ObjectStore")
    }
}

impl Archives for ObjectStore {
    fn open(&self, location: &str, options: &[(String, String)]) -> io::Result<Arc<dyn Archive>> {
        match options {
            [(name, value)] if (name.as_str(), value.as_str()) == TOKEN => Ok(self.at(location)),
            _ => Err(io::ErrorKind::InvalidInput.into()),
        }
    }
}

impl Archive for ObjectStore {
    fn put<'a>(&'a self, name: &'a str, content: Bytes, replaces: bool) -> BoxFuture<'a, io::Result<()>> {
        self.request(name, WRITE_ODDS, move |files, name| {
            if !replaces && files.contains_key(&name) {
                return Err(io::ErrorKind::AlreadyExists.into());
            }
            files.insert(name, content);
            Ok(())
        })
    }

    fn get<'a>(&'a self, name: &'a str, bytes_max: u64) -> BoxFuture<'a, io::Result<Bytes>> {
        self.request(name, READ_ODDS, move |files, name| match files.get(&name) {
            Some(content) if content.len() as u64 > bytes_max => Err(io::ErrorKind::FileTooLarge.into()),
            found => found.cloned().ok_or(io::ErrorKind::NotFound.into()),
        })
    }

    fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, io::Result<Vec<String>>> {
        self.request(&format!("{folder}/"), READ_ODDS, |files, folder| {
            Ok(files.keys().filter_map(|name| name.strip_prefix(&folder)).map(str::to_owned).collect())
        })
    }

    fn delete<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<()>> {
        self.request(name, WRITE_ODDS, |files, name| {
            files.remove(&name);
            Ok(())
        })
    }
}
