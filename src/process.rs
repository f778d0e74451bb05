//! Processes: when this one shall stop, and what becomes of others.

use std::{fs, io::Write, time::Duration};

use anyhow::{Context, Result};
use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, kill_process, setrlimit};
use tokio::{
    signal::unix::{SignalKind, signal},
    sync::{oneshot, watch},
};

/// Lets this process open as many files as the system allows it. The usual limit of 1,024 is there for programs that use `select`.
pub fn raise_file_limit() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        tracing::debug!(%error, "the limit of open files stays");
    }
}

/// What may hold file descriptors in numbers that clients choose. The engine has half of all, and must never find none: it would end
/// the process. The shares here are 7/16 together; the last sixteenth is for listeners, connections to nodes, logs and backups.
#[derive(Clone, Copy, Debug)]
pub enum FileUse {
    Sessions,
    TempFiles,
    /// Connections to the gateway that have not signed in.
    Strangers,
    /// Connections to the page.
    Browsers,
    /// Sessions of the page. Each has two sockets.
    Relays,
}

/// How many of these the process can afford under its limit of open files.
pub fn share_of_files(purpose: FileUse) -> usize {
    let parts = match purpose {
        FileUse::Sessions => 4,
        FileUse::TempFiles | FileUse::Strangers => 16,
        FileUse::Browsers => 32,
        FileUse::Relays => 64,
    };
    getrlimit(Resource::Nofile).current.and_then(|limit| usize::try_from(limit / parts).ok()).unwrap_or(usize::MAX)
}

/// Replaces this process by a new one with the same arguments and the same pid. To its files that is a crash. The program is found as
/// it was the first time, since its file may have been upgraded.
pub fn restart() -> ! {
    use std::os::unix::process::CommandExt;
    tracing::warn!("this process starts anew");
    let mut words = std::env::args_os();
    let error = std::process::Command::new(words.next().unwrap_or_default()).args(words).exec();
    tracing::error!(%error, "cannot start anew; start this process again");
    std::process::abort()
}

/// Prints a line for whoever has started this process. Who has read that of the first start may be gone at a restart.
pub fn announce(line: &str) {
    let _may_be_closed = writeln!(std::io::stdout(), "{line}");
}

/// Becomes true when this process shall stop: by SIGINT, by SIGTERM, or by the end of standard input if that was asked for.
#[derive(Clone)]
pub struct StopSignal(watch::Receiver<bool>);

impl StopSignal {
    #[allow(clippy::disallowed_methods)]
    pub fn listen(with_stdin: bool) -> Result<StopSignal> {
        let mut interrupt = signal(SignalKind::interrupt()).context("cannot handle SIGINT")?;
        let mut terminate = signal(SignalKind::terminate()).context("cannot handle SIGTERM")?;
        let (sender, receiver) = watch::channel(false);
        tokio::spawn(async move {
            tokio::select! {
                _ = interrupt.recv() => tracing::info!("stopping: interrupted"),
                _ = terminate.recv() => tracing::info!("stopping: terminated"),
                () = end_of_stdin(), if with_stdin => tracing::info!("stopping: the parent is gone"),
            }
            // Nobody listens any more when the program is about to end anyway.
            let _ = sender.send(true);
            // From now on the program stops in its own time; a second signal is not heard.
            std::future::pending::<()>().await;
        });
        Ok(StopSignal(receiver))
    }

    /// A signal for one part of this process, and what raises it.
    pub fn of_part() -> (watch::Sender<bool>, StopSignal) {
        let (sender, receiver) = watch::channel(false);
        (sender, StopSignal(receiver))
    }

    pub fn receiver(&self) -> watch::Receiver<bool> {
        self.0.clone()
    }

    pub fn is_raised(&self) -> bool {
        *self.0.borrow()
    }

    pub async fn raised(&mut self) {
        // An error means that the listener is gone, which happens at the very end.
        let _ = self.0.wait_for(|stop| *stop).await;
    }
}

/// Completes when standard input has ended. Reads in a thread of its own, which ends with the process.
async fn end_of_stdin() {
    let (sender, receiver) = oneshot::channel::<()>();
    let read = move || {
        // An error is an end as well.
        let _ = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
        drop(sender);
    };
    match std::thread::Builder::new().name("stdin".into()).spawn(read) {
        // The sender says nothing; it goes.
        Ok(_) => drop(receiver.await),
        Err(error) => {
            tracing::error!(%error, "cannot watch standard input");
            std::future::pending().await
        }
    }
}

/// Names a process for good: ids are used again, but not with the same start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct ProcessId {
    pub pid: u32,
    /// When it started, in the kernel's ticks since boot.
    pub started: u64,
}

impl ProcessId {
    /// The process that has this id now; `None` when there is none (or it has ended and waits for its parent).
    pub fn of(pid: u32) -> Option<ProcessId> {
        let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        // The command's name may hold spaces and parentheses; fields are counted from behind it.
        let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
        // The state is that of the first thread. The others may still hold the files, and their locks.
        if matches!(*fields.first()?, "Z" | "X") && fields.get(17)?.parse::<u32>().ok()? <= 1 {
            return None;
        }
        Some(ProcessId { pid, started: fields.get(19)?.parse().ok()? })
    }

    pub fn is_alive(self) -> bool {
        ProcessId::of(self.pid) == Some(self)
    }

    /// Returns true once it has been sent SIGKILL. On a busy machine it may be alive for a good while after that.
    pub fn is_killed(self) -> bool {
        let status = fs::read_to_string(format!("/proc/{}/status", self.pid)).unwrap_or_default();
        let pending =
            status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("ShdPnd:")?.trim(), 16).ok());
        pending.is_some_and(|pending| pending & (1 << (Signal::KILL.as_raw() - 1)) != 0)
    }

    fn send(self, signal: Signal) {
        let pid = i32::try_from(self.pid).ok().and_then(Pid::from_raw);
        if let (Some(pid), true) = (pid, self.is_alive()) {
            // It may have ended in between.
            let _ = kill_process(pid, signal);
        }
    }

    /// Asks the process to stop, and kills it when it has not stopped in time.
    pub async fn stop(self, patience: Duration) {
        self.send(Signal::TERM);
        if !self.ended_within(patience).await {
            tracing::warn!(pid = self.pid, "process did not stop in time and is killed");
            self.send(Signal::KILL);
            self.ended_within(patience).await;
        }
    }

    /// Waits for the end; false when it has not come in time.
    pub async fn ended_within(self, patience: Duration) -> bool {
        let ended = async {
            while self.is_alive() {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::time::timeout(patience, ended).await.is_ok()
    }
}
