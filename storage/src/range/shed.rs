//! A copy that a check has condemned is *shed*: nothing is read from it any more, and a snapshot replaces it.
//!
//! Its log, term and vote are sound and stay, so it has forgotten nothing. Its data stays too, until the snapshot is complete.
//!
//! | a shed replica | does | because |
//! |---|---|---|
//! | follows | answers its leader as an empty one would | that brings the snapshot |
//! | follows a leader that has committed nothing in its term | takes entries | that leader's snapshot might be older than the replica |
//! | is asked for its vote, or hears no leader | votes, campaigns | its log may be the longest that is left |
//! | leads | serves nothing, sends no snapshot, hands over | only its log is of use |

use base::{NodeId, Span};

use crate::{
    engine::{ColumnFamily, Engine, Reader, WriteBatch},
    error::{Error, Result},
    keys,
    range::replica::Replica,
    store::output::{Context, Target},
};

/// The keys of this node's engine that wait to be replaced. Spans and not ranges, so that the mark outlasts splits.
#[derive(Default)]
pub struct ShedSpans(Vec<Span>);

impl ShedSpans {
    pub fn load(reader: &dyn Reader) -> Result<ShedSpans> {
        let Some(bytes) = reader.get(ColumnFamily::Meta, &keys::shed_spans())? else { return Ok(ShedSpans::default()) };
        postcard::from_bytes(&bytes).map(ShedSpans).map_err(corrupt)
    }

    pub fn overlaps(&self, span: &Span) -> bool {
        self.0.iter().any(|shed| shed.overlaps(span))
    }

    /// Marks a span; durably with the next flush.
    pub fn add(&mut self, span: Span, engine: &dyn Engine) -> Result<()> {
        self.cut_out(&span);
        self.0.push(span);
        self.save(engine)
    }

    /// Takes the mark off a span. Returns false if it had none.
    pub fn remove(&mut self, span: &Span, engine: &dyn Engine) -> Result<bool> {
        if !self.overlaps(span) {
            return Ok(false);
        }
        self.cut_out(span);
        self.save(engine).map(|()| true)
    }

    fn cut_out(&mut self, span: &Span) {
        let before = (!span.start.is_empty()).then(|| Span::new(Vec::new(), span.start.clone()));
        let after = (!span.end.is_empty()).then(|| Span::new(span.end.clone(), Vec::new()));
        let rests = self.0.iter().flat_map(|shed| before.iter().chain(&after).filter_map(|side| shed.intersect(side)));
        self.0 = rests.collect();
    }

    fn save(&self, engine: &dyn Engine) -> Result<()> {
        let mut batch = WriteBatch::default();
        if self.0.is_empty() {
            batch.delete(ColumnFamily::Meta, keys::shed_spans());
        } else {
            batch.put(ColumnFamily::Meta, keys::shed_spans(), postcard::to_stdvec(&self.0).map_err(corrupt)?);
        }
        engine.write(&batch)
    }
}

fn corrupt(error: postcard::Error) -> Error {
    Error::Corrupt(format!("the list of shed copies: {error}"))
}

/// Stops reading from a copy until a snapshot has replaced it. A leader hands over as soon as a voter has its whole log,
/// rather not to one that it has filled itself.
pub fn enforce(replica: &mut Replica, cx: &mut Context<'_>) {
    replica.machine.shed();
    let is_heir = |node: &NodeId| *node != cx.options.node && replica.matched(*node) == Some(replica.raft.last_index());
    let was_filled = |node: &NodeId| replica.leading.as_ref().is_some_and(|leading| leading.filled.contains(node));
    let heirs = replica.descriptor().into_iter().flat_map(|range| range.replicas.iter().copied()).filter(is_heir);
    let heir = heirs.min_by_key(was_filled);
    // A follower that is shed too shows it in its answer to a heartbeat; it would hand back.
    let may_hand_over = replica.leading.as_ref().is_some_and(|leading| {
        !leading.lease.is_forfeited() && cx.now.since(leading.since) >= cx.options.election_timeout() / 2
    });
    if let Some(heir) = heir.filter(|_| may_hand_over) {
        replica.transfer_leader(heir, Target::Nobody, cx);
    }
}
