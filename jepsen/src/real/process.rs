//! One process of the cluster: started, killed, paused, and noticed when it ends by itself.

use std::{
    fs,
    os::unix::process::ExitStatusExt,
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use anyhow::{Context, Result};
use rustix::process::{Pid, Signal, kill_process};
use tokio::{
    process::{Child, Command},
    time::timeout,
};

/// How long a process may take to stop by itself.
const STOP_PATIENCE: Duration = Duration::from_secs(15);

pub struct Process {
    pub name: String,
    /// Program and arguments.
    command: Vec<String>,
    environment: Vec<(String, String)>,
    pub log: PathBuf,
    child: Option<Child>,
    /// It was asked to stop: its end surprises nobody.
    leaving: bool,
    /// A spare machine, or a node that has left for good: [`Process::start`] does nothing.
    pub is_shelved: bool,
    /// It may end by itself, as a node does that fails to join or is decommissioned.
    pub may_end: bool,
    /// It runs with another environment than its next start would give it.
    is_stale: bool,
}

impl Process {
    pub fn new(name: String, command: Vec<String>, environment: Vec<(String, String)>, log: PathBuf) -> Process {
        Process {
            name,
            command,
            environment,
            log,
            child: None,
            leaving: false,
            is_shelved: false,
            may_end: false,
            is_stale: false,
        }
    }

    /// Starts it if it does not run. Its standard input is a pipe from this process: however the harness ends, the process
    /// ends with it.
    pub fn start(&mut self) -> Result<()> {
        if self.child.is_some() || self.is_shelved {
            return Ok(());
        }
        let log = fs::OpenOptions::new().create(true).append(true).open(&self.log);
        let log = log.with_context(|| format!("cannot write {}", self.log.display()))?;
        let (program, arguments) = self.command.split_first().context("no command")?;
        let mut command = Command::new(program);
        command.args(arguments).envs(self.environment.iter().map(|(name, value)| (name, value)));
        command.stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log).process_group(0).kill_on_drop(true);
        (self.leaving, self.is_stale) = (false, false);
        self.child = Some(command.spawn().with_context(|| format!("cannot start {}", self.name))?);
        Ok(())
    }

    /// Sets a variable of its environment from the next start on.
    pub fn set_variable(&mut self, name: &str, value: &str) {
        self.environment.retain(|(known, _)| known != name);
        self.environment.push((name.to_owned(), value.to_owned()));
        self.is_stale = true;
    }

    /// Returns true if a variable was set since its last start.
    pub fn is_stale(&self) -> bool {
        self.is_stale
    }

    /// Starts it if it does not run. One that was asked to stop by somebody who did not wait for the end is waited for first.
    pub async fn revive(&mut self) -> Result<()> {
        if self.leaving {
            self.stop().await?;
        }
        self.start()
    }

    pub fn is_up(&self) -> bool {
        self.child.is_some()
    }

    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref()?.id()
    }

    /// SIGKILL, and waits for the end. A process holds its port and its directory until then, which on a busy machine is a while: so
    /// it stays known if the wait is cancelled, and [`Process::revive`] takes the wait up.
    pub async fn kill(&mut self) -> Result<()> {
        self.leaving = true;
        let Some(child) = &mut self.child else { return Ok(()) };
        let pid = child.id();
        child.kill().await.with_context(|| format!("cannot kill {}", self.name))?;
        self.child = None;
        pid.into_iter().for_each(forget_clock);
        Ok(())
    }

    /// Asks it to stop, and kills it when it does not in time.
    pub async fn stop(&mut self) -> Result<()> {
        self.leaving = true;
        self.signal(Signal::TERM);
        let Some(child) = &mut self.child else { return Ok(()) };
        let pid = child.id();
        match timeout(STOP_PATIENCE, child.wait()).await {
            Ok(status) => {
                status?;
                self.child = None;
                pid.into_iter().for_each(forget_clock);
                Ok(())
            }
            Err(_) => {
                tracing::warn!(name = self.name, "does not stop in time and is killed");
                self.kill().await
            }
        }
    }

    /// Stands still until [`Process::resume`].
    pub fn pause(&self) {
        self.signal(Signal::STOP);
    }

    pub fn resume(&self) {
        self.signal(Signal::CONT);
    }

    fn signal(&self, signal: Signal) {
        let pid = self.pid().and_then(|pid| i32::try_from(pid).ok()).and_then(Pid::from_raw);
        if let Some(pid) = pid {
            // It is our child and has not been waited for: the id is still its own.
            let _ = kill_process(pid, signal);
        }
    }

    /// How it ended, when it has ended by itself since it was started; says so once.
    pub fn ended(&mut self) -> Option<String> {
        let child = self.child.as_mut()?;
        let pid = child.id();
        let status = child.try_wait().ok()??;
        self.child = None;
        pid.into_iter().for_each(forget_clock);
        if self.leaving || self.may_end {
            return None;
        }
        let how = match (status.code(), status.signal()) {
            (Some(code), _) => format!("ended with code {code}"),
            (None, Some(signal)) => format!("was ended by signal {signal}"),
            (None, None) => "ended".to_owned(),
        };
        Some(format!("{} {how}: {}", self.name, last_line(&self.log)))
    }
}

/// What a process said last, without its beginning.
fn last_line(log: &Path) -> String {
    let text = fs::read_to_string(log).unwrap_or_default();
    text.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or("it said nothing").trim().to_owned()
}

/// libfaketime leaves shared memory behind when its process is killed.
fn forget_clock(pid: u32) {
    for name in [format!("faketime_shm_{pid}"), format!("sem.faketime_sem_{pid}")] {
        // Mostly it is not there.
        let _ = fs::remove_file(Path::new("/dev/shm").join(name));
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    /// The end of a run cancels a nemesis wherever it is.
    #[tokio::test]
    async fn no_process_is_started_beside_one_that_is_still_dying() {
        let command = vec!["sleep".to_owned(), "600".to_owned()];
        let mut process = Process::new("sleeper".to_owned(), command, Vec::new(), PathBuf::from("/dev/null"));
        for _ in 0..20 {
            process.revive().await.unwrap();
            let old = process.pid().unwrap();
            let _ = process.kill().now_or_never();
            process.revive().await.unwrap();
            assert_ne!(process.pid().unwrap(), old);
            assert!(!Path::new(&format!("/proc/{old}")).exists(), "{old} is still there");
        }
    }
}
