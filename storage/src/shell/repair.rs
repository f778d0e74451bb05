//! A node whose disk is damaged puts its store aside and comes back as one that has forgotten everything; but only when the cluster has
//! shown that it can do without that store. The argument: `docs/decisions/2026-12-26-check.md`.
//!
//! | the damage is met | the node |
//! |---|---|
//! | by a request, a write or a flush | marks its directory, and is started anew at once |
//! | by a check | marks its directory, and is started anew when the others look ready |
//! | at the start, or its mark is | asks the others ([`survey`]) before it listens. If they are not ready it runs on what it has, or waits |

mod quarantine;
mod survey;

use std::{collections::BTreeMap, future::pending, sync::Arc, thread, time::Duration};

use base::NodeId;
use tokio::{runtime::Handle, sync::watch, time::sleep};

use self::{
    quarantine::Quarantine,
    survey::{Obstacle, Survey},
};
use super::{
    Node, NodeOptions, Transport,
    dial::{self, Caller},
    driver::{Driver, fatal},
    frame::Role,
    identity::Identity,
    random_u64,
};
use crate::{
    error::{Error, Result},
    evaluate::EvaluateFactory,
    members::COPIES,
    store::Joined,
    version::Versions,
};

/// A disk that damages a second store within this time gets no third.
const REPAIRS_APART: Duration = Duration::from_secs(3600);
/// How long a thread that has met damage waits for the process to be replaced, before it ends it.
const RESTART_PATIENCE: Duration = Duration::from_secs(10);
const HAND_OVER_PATIENCE: Duration = Duration::from_secs(3);
/// The least and the greatest pause between two looks of a damaged node that runs: random, so that two do not keep stopping together.
const LOOK_AGAIN_MS: (u64, u64) = (1000, 10_000);

#[derive(Debug)]
pub(super) struct Repair {
    node: NodeId,
    cluster: String,
    versions: Versions,
    transport: Transport,
    peers: BTreeMap<NodeId, String>,
    quarantine: Quarantine,
    state: watch::Sender<State>,
}

/// From better to worse; it never goes back while a store is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum State {
    Sound,
    /// It waits for its turn.
    Damaged,
    /// Some range has no good copy elsewhere: the store stays.
    Needed,
    /// The core cannot go on.
    Failed,
}

impl Node {
    /// Like [`Node::start`], but a damaged store is replaced where other nodes have copies; that may take as long as one of them is
    /// away. The caller must await [`Node::wants_restart`] while the node runs.
    pub async fn start_repairing(mut options: NodeOptions, factory: EvaluateFactory) -> Result<Node> {
        let Some(dir) = &options.data_dir else { return Node::start(options, factory) };
        Identity::open(dir, &options.cluster, options.id, options.store.versions)?;
        let repair = Arc::new(Repair {
            node: options.id,
            cluster: options.cluster.clone(),
            versions: options.store.versions,
            transport: options.transport.clone(),
            peers: options.peers.clone(),
            quarantine: Quarantine::open(dir)?,
            state: watch::Sender::new(State::Sound),
        });
        options.repair = Some(repair.clone());
        loop {
            let is_marked = repair.quarantine.is_marked() && repair.has_copies();
            let state = if is_marked { repair.attempt().await? } else { State::Sound };
            repair.state.send_replace(state);
            // An empty log must not make it a founder.
            if let Some(members) = repair.quarantine.members().filter(|_| repair.quarantine.age().is_some()) {
                (options.join, options.store.joined) = (None, Some(Joined { members, is_new: false }));
            }
            match Node::start(options.clone(), factory.clone()) {
                Err(error @ (Error::Corrupt(_) | Error::Damaged(_))) if state != State::Needed => {
                    if state == State::Sound && !repair.mark(&error.to_string()) {
                        return Err(error);
                    }
                }
                started => return started,
            }
        }
    }

    /// Completes when the process must be replaced at once by a new one with the same arguments, which will repair the store.
    pub async fn wants_restart(&self) {
        let Some(repair) = self.driver.repair.get() else { return pending().await };
        let planned = async {
            repair.await_turn().await;
            self.hand_over(HAND_OVER_PATIENCE).await;
        };
        tokio::select! {
            () = repair.await_state(State::Failed) => {}
            () = planned => {}
            () = repair.keep_members(&self.driver) => {}
        }
    }
}

impl Driver {
    /// Ends the process over an error of the engine or of a job.
    pub fn fail(&self, error: &Error) -> ! {
        if let Error::Damaged(_) = error {
            self.meet_damage(&error.to_string(), true);
        }
        fatal(&error.to_string())
    }

    /// Notes that the disk is damaged. If `is_fatal`, returns only where the process is not replaced.
    #[expect(clippy::disallowed_methods, reason = "this thread must do nothing any more")]
    pub fn meet_damage(&self, reason: &str, is_fatal: bool) {
        let Some(repair) = self.repair.get().filter(|repair| repair.mark(reason)) else {
            return tracing::error!(reason, "this node's disk is damaged");
        };
        let worse = if is_fatal { State::Failed } else { State::Damaged };
        repair.state.send_modify(|state| *state = worse.max(*state));
        if is_fatal {
            thread::sleep(RESTART_PATIENCE);
        }
    }
}

impl Repair {
    /// Marks the store as damaged. Returns false if no repair can come of it.
    fn mark(&self, reason: &str) -> bool {
        if !self.has_copies() {
            return false;
        }
        tracing::error!(reason, "this node's disk is damaged: its data is fetched anew as soon as that is safe");
        self.quarantine.mark(reason).inspect_err(|error| tracing::error!(%error, "cannot mark the damage")).is_ok()
    }

    /// The members as they were last heard of, without the log, which may be unreadable.
    fn addresses(&self) -> BTreeMap<NodeId, String> {
        self.quarantine.members().map_or_else(|| self.peers.clone(), |members| dial::addresses(&members, &self.peers))
    }

    fn has_copies(&self) -> bool {
        self.addresses().len() >= COPIES
    }

    fn survey(&self) -> Survey {
        let role = Role::Joiner(self.node);
        let caller = Caller::new(role, self.versions, &self.cluster, &self.transport, &Handle::current());
        Survey::new(self.node, caller, self.addresses())
    }

    /// Puts the store aside if the others can do without it. The node must be down: that keeps them from doing the same.
    async fn attempt(&self) -> Result<State> {
        let place = self.quarantine.place();
        if self.quarantine.age().is_some_and(|age| age < REPAIRS_APART) {
            return Err(Error::Environment(format!(
                "the store is damaged for the second time within an hour: replace the disk. To try it once more, move {} away",
                place.display()
            )));
        }
        match self.survey().verify().await {
            Ok(members) => {
                self.quarantine.put_aside(&members)?;
                tracing::warn!(place = %place.display(), "the damaged store was put aside; this node begins empty");
                Ok(State::Sound)
            }
            Err(Obstacle::NotNow(reason)) => {
                tracing::warn!("the damaged store stays for now: {reason}");
                Ok(State::Damaged)
            }
            Err(Obstacle::NoGoodCopy(reason)) => {
                tracing::error!("the damaged store stays: {reason}. Keep all directories, and restore a backup");
                Ok(State::Needed)
            }
        }
    }

    async fn await_state(&self, wanted: State) {
        // The sender lives as long as `self`.
        let _ = self.state.subscribe().wait_for(|state| *state == wanted).await;
    }

    /// Completes when the store is damaged and the others look ready. That is a hint: [`Repair::attempt`] decides.
    async fn await_turn(&self) {
        self.await_state(State::Damaged).await;
        let (survey, (least, most)) = (self.survey(), LOOK_AGAIN_MS);
        loop {
            sleep(Duration::from_millis(least + random_u64() % (most - least))).await;
            if survey.look().await.is_ok() {
                return;
            }
        }
    }

    /// Writes down the members whenever they change. Never completes.
    async fn keep_members(&self, driver: &Driver) {
        let mut members = driver.members.subscribe();
        loop {
            let newest = members.borrow_and_update().clone();
            if let Err(error) = self.quarantine.keep_members(&newest) {
                tracing::warn!(%error, "cannot write down the members of the cluster");
            }
            // The sender lives as long as `driver`.
            let _ = members.changed().await;
        }
    }
}
