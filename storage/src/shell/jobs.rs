//! The threads that run jobs: one for each core and priority.

use std::collections::VecDeque;

use parking_lot::{Condvar, Mutex};

use super::driver::{AbortOnPanic, Driver};
use crate::{
    job::{Done, Job, Priority},
    message::{Event, Reply},
};

#[derive(Default)]
pub struct JobQueue {
    state: Mutex<State>,
    wake: Condvar,
}

#[derive(Default)]
struct State {
    jobs: VecDeque<Job>,
    stopping: bool,
}

impl JobQueue {
    pub fn push(&self, job: Job) {
        let mut state = self.state.lock();
        if !state.stopping {
            state.jobs.push_back(job);
            self.wake.notify_one();
        }
    }

    /// Nobody waits for the rest any more; each holds the engine.
    pub fn stop(&self) {
        let mut state = self.state.lock();
        state.stopping = true;
        state.jobs.clear();
        self.wake.notify_all();
    }

    /// `None` when the node stops.
    fn take(&self) -> Option<Job> {
        let mut state = self.state.lock();
        while state.jobs.is_empty() && !state.stopping {
            self.wake.wait(&mut state);
        }
        state.jobs.pop_front()
    }
}

/// How far threads of low priority stand back behind those that decide, log and answer by key: what they do takes long anyway.
const NICENESS: i32 = 5;

/// One of these threads.
pub fn run_jobs(driver: &Driver, priority: Priority) {
    // On Linux this concerns the calling thread alone; elsewhere it would be the whole process.
    if cfg!(target_os = "linux")
        && priority == Priority::Low
        && let Err(error) = rustix::process::setpriority_process(None, NICENESS)
    {
        tracing::debug!(%error, "scans have the priority of everything else");
    }
    let _guard = AbortOnPanic;
    while let Some(job) = driver.jobs[priority as usize].take() {
        if let Some(reply) = run(driver, job) {
            driver.reply(reply);
        }
    }
}

/// Runs a job on this thread, which must not hold the core. Returns its answer to a client, or reports its end to the core.
pub fn run(driver: &Driver, job: Job) -> Option<Reply> {
    let priority = job.priority;
    match job.run() {
        Ok(Done::Reply(reply)) => Some(reply),
        Ok(Done::Finished(finished)) => {
            driver.push(Event::Finished(Box::new(finished)));
            // A thread that stands back must not hold the core.
            if priority == Priority::High {
                driver.drive()
            } else {
                driver.wake_worker()
            }
            None
        }
        Ok(Done::Silently) => None,
        Err(error) => driver.fail(&error),
    }
}
