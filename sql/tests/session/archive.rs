//! Archives in memory, and what scripts do to them. Files are named by the beginning of their name: the first that has it is meant.
//!
//! | `archive …` | |
//! |---|---|
//! | `flip`, `cut`, `remove` `LOCATION FILE` | damages a file |
//! | `copy LOCATION FILE LOCATION FILE` | puts one in the place of another |
//! | `keep`, `back` | remembers all files, and puts them back |
//! | `forget LOCATION` | removes its last five manifests |
//! | `fail N`, `slow [SECONDS]`, `mend` | requests fail after so many more, take a second or more each, or are as they should be |
//! | `careless` | files are replaced though they are asked not to be |
//! | `holds LOCATION TEXT` | whether any file has this text |

use std::{collections::BTreeMap, fmt, io, sync::Arc, time::Duration};

use base::{BoxFuture, Runtime};
use bytes::Bytes;
use parking_lot::Mutex;
use sql::backup::{Archive, Archives, BackupOptions};

#[derive(Clone)]
pub struct Shelves {
    runtime: Arc<dyn Runtime>,
    state: Arc<Mutex<State>>,
    /// Of the one that is open, with a slash.
    location: String,
}

#[derive(Default)]
struct State {
    files: BTreeMap<String, Bytes>,
    kept: BTreeMap<String, Bytes>,
    requests_left: Option<u32>,
    delay: Duration,
    is_careless: bool,
}

impl Shelves {
    pub fn new(runtime: impl Runtime) -> Shelves {
        Shelves { runtime: Arc::new(runtime), state: Arc::default(), location: String::new() }
    }

    /// Files are tiny, so that there are many.
    pub fn options(&self) -> BackupOptions {
        BackupOptions {
            archives: Some(Arc::new(self.clone())),
            file_bytes: 512,
            checkpoint_every: Duration::ZERO,
            compaction_fan_in: 4,
        }
    }

    pub fn at(&self, location: &str) -> Arc<dyn Archive> {
        Arc::new(Shelves { location: format!("{location}/"), ..self.clone() })
    }

    pub fn take_files(&self, other: &Shelves) {
        self.state.lock().files = std::mem::take(&mut other.state.lock().files);
    }

    pub fn run(&self, words: &[&str]) -> String {
        let state = &mut *self.state.lock();
        let find = |location: &str, start: &str| {
            let mut files = state.files.iter().filter(|(name, _)| name.starts_with(&format!("{location}/{start}")));
            files.next().map(|(name, content)| (name.clone(), content.to_vec())).expect("such a file")
        };
        match *words {
            [verb @ ("flip" | "cut" | "remove"), location, start] => {
                let (name, mut content) = find(location, start);
                let middle = content.len() / 2;
                if verb == "flip" {
                    content[middle] ^= 1
                } else {
                    content.truncate(middle)
                }
                state.files.remove(&name);
                state.files.extend((verb != "remove").then(|| (name, content.into())));
            }
            ["copy", from, from_start, to, to_start] => {
                let ((_, content), (name, _)) = (find(from, from_start), find(to, to_start));
                state.files.insert(name, content.into());
            }
            ["keep"] => state.kept = state.files.clone(),
            ["back"] => state.files = state.kept.clone(),
            ["fail", count] => state.requests_left = Some(count.parse().expect("a number")),
            ["slow"] => state.delay = Duration::from_secs(1),
            ["slow", seconds] => state.delay = Duration::from_secs(seconds.parse().expect("a number")),
            ["careless"] => state.is_careless = true,
            ["forget", location] => {
                let names = state.files.keys().filter(|name| name.starts_with(&format!("{location}/manifests/")));
                let last: Vec<String> = names.rev().take(5).cloned().collect();
                state.files.retain(|name, _| !last.contains(name));
            }
            ["mend"] => (state.requests_left, state.delay) = (None, Duration::ZERO),
            ["holds", location, text] => {
                let mut files = state.files.iter().filter(|(name, _)| name.starts_with(&format!("{location}/")));
                let holds = files.any(|(_, content)| content.windows(text.len()).any(|part| part == text.as_bytes()));
                return format!("{holds}\n");
            }
            _ => panic!("no such command: {words:?}"),
        }
        String::new()
    }

    fn request<'a, T: 'a>(
        &'a self,
        name: &str,
        work: impl FnOnce(&mut BTreeMap<String, Bytes>, String) -> io::Result<T> + Send + 'a,
    ) -> BoxFuture<'a, io::Result<T>> {
        let (name, delay) = (format!("{}{name}", self.location), self.state.lock().delay);
        Box::pin(async move {
            self.runtime.sleep(delay).await;
            let mut state = self.state.lock();
            if let Some(left) = &mut state.requests_left {
                *left = left.checked_sub(1).ok_or_else(|| io::Error::other("the archive is gone"))?;
            }
            work(&mut state.files, name)
        })
    }
}

impl fmt::Debug for Shelves {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Shelves")
    }
}

impl Archives for Shelves {
    fn open(&self, location: &str, options: &[(String, String)]) -> io::Result<Arc<dyn Archive>> {
        match options {
            [] => Ok(self.at(location)),
            [(name, _), ..] => Err(io::Error::new(io::ErrorKind::InvalidInput, format!("no option {name}"))),
        }
    }
}

impl Archive for Shelves {
    fn put<'a>(&'a self, name: &'a str, content: Bytes, replaces: bool) -> BoxFuture<'a, io::Result<()>> {
        let replaces = replaces || self.state.lock().is_careless;
        self.request(name, move |files, name| {
            if !replaces && files.contains_key(&name) {
                return Err(io::ErrorKind::AlreadyExists.into());
            }
            files.insert(name, content);
            Ok(())
        })
    }

    /// Files of any size are read, so that it is the checksums that find a wrong one.
    fn get<'a>(&'a self, name: &'a str, _: u64) -> BoxFuture<'a, io::Result<Bytes>> {
        self.request(name, |files, name| files.get(&name).cloned().ok_or(io::ErrorKind::NotFound.into()))
    }

    fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, io::Result<Vec<String>>> {
        self.request(&format!("{folder}/"), |files, folder| {
            Ok(files.keys().filter_map(|name| name.strip_prefix(&folder)).map(str::to_owned).collect())
        })
    }

    fn delete<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<()>> {
        self.request(name, |files, name| {
            files.remove(&name);
            Ok(())
        })
    }
}

/// Hides the times, sizes and names of files in what a backup or a restore says: any change of how things are stored would show in them.
pub fn blurred(output: &str) -> String {
    let line = |line: &str| {
        let has_moment = line.contains("+00") && (line.contains(" | ") || line.starts_with("20"));
        let is_told = has_moment || line.contains("backup") || line.starts_with("DETAIL");
        let is_state = |word: &str| word.len() == 6 && word.ends_with(':');
        let blur = |word: &str| {
            is_told && word.contains(|c: char| c.is_ascii_digit()) && !is_state(word) && !word.contains("manifests/")
        };
        line.split(' ').map(|word| if blur(word) { "#" } else { word }).collect::<Vec<_>>().join(" ")
    };
    output.split('\n').map(line).collect::<Vec<_>>().join("\n")
}
