//! Writing down what a block is asked and answers. Nothing happens outside of blocks, where the transaction cannot be repeated any
//! more, and while it is being repeated.

use std::sync::Arc;

use super::{
    Prepared, Session, Statement,
    state::State,
    transcript::{Digest, Digester, Extent, NOTHING, Pins, Request, Scene, Text, UNREPEATABLE_ERROR, is_passing},
};
use crate::{
    error::{Result, SqlError},
    types::{DataType, Row, Value},
};

impl Session {
    /// Whether queries and their answers are written down.
    fn writes_down(&self) -> bool {
        let transcript = match &self.state {
            State::Open(transaction) => &transaction.transcript,
            _ => return false,
        };
        transcript.is_kept() && !transcript.is_off()
    }

    /// What will make another run of the statement that begins now the same as this one.
    pub(super) fn pins(&mut self) -> Option<Pins> {
        match &self.state {
            State::Open(transaction) if transaction.transcript.is_off() => {
                self.ask(|| Request::Once("locus.retry_transactions = off"));
                return None;
            }
            _ if self.writes_down() => {}
            _ => return None,
        }

        Some(Pins { portal: self.repetitions.next_portal(), micros: self.now_micros(), draws: Arc::default() })
    }

    /// The plan of a statement is about to be started.
    pub(super) fn ask_start(&mut self, prepared: &Prepared, parameters: &Arc<[Value]>, pins: &Pins) {
        self.ask(|| {
            let text = Text::new(&prepared.statement, &prepared.parameters);
            Request::Start { text, parameters: Arc::clone(parameters), pins: pins.clone() }
        });
    }

    /// A query is about to be bound.
    pub(super) fn ask_description(&mut self, statement: &Statement, types: &[DataType]) {
        if self.writes_down() {
            self.ask(|| Request::Prepare(Text::new(statement, types)));
        }
    }

    /// Before something is asked of the transaction.
    pub(super) fn ask(&mut self, request: impl FnOnce() -> Request) {
        if let State::Open(transaction) = &mut self.state
            && transaction.transcript.is_kept()
        {
            let scene =
                Scene { settings: self.variables.settings.mark(), characteristics: transaction.characteristics };
            transaction.transcript.ask(scene, request());
        }
    }

    /// What came of it.
    pub(super) fn answer(&mut self, digest: impl FnOnce(&Digester) -> Result<Digest>) -> Result<()> {
        if self.writes_down() {
            let digest = digest(&self.repetitions.digester())?;
            if let State::Open(transaction) = &mut self.state {
                transaction.transcript.answer(digest);
            }
        }
        Ok(())
    }

    /// As [`Session::answer`], for rows of a portal; with the command tag if they were the last.
    pub(super) fn answer_rows(
        &mut self,
        prepared: &Prepared,
        rows: &[Row],
        tag: Option<&str>,
        pins: &Pins,
    ) -> Result<()> {
        if self.writes_down() {
            if !pins.draws.are_known() {
                self.ask(|| Request::Once("too many values of volatile functions"));
                return Ok(());
            }
            let mut digest = self.repetitions.digester().rows(prepared);
            digest.add(rows, &|| self.format_options())?;
            let extent = if tag.is_some() { Extent::End(rows.len()) } else { Extent::Rows(rows.len()) };
            let digest = digest.finish(tag);
            if let State::Open(transaction) = &mut self.state {
                transaction.transcript.answer_rows(extent, digest, pins.draws.take_bytes());
            }
        }
        Ok(())
    }

    /// The client is told what came of its request.
    pub(super) fn settle(&mut self) {
        if let State::Open(transaction) = &mut self.state {
            transaction.transcript.settle();
        }
    }

    /// Something has been done that says nothing, and is to be done again.
    pub(super) fn note(&mut self, request: impl FnOnce() -> Request) {
        self.ask(request);
        if let State::Open(transaction) = &mut self.state {
            transaction.transcript.answer(NOTHING);
            transaction.transcript.settle();
        }
    }

    /// The client is told of an error. It concludes from it what it would from rows: that a key exists, that a divisor is zero.
    pub(super) fn refuse(&mut self, error: &SqlError) {
        let digest = self.writes_down().then(|| self.repetitions.digester().error(error));
        if let State::Open(transaction) = &mut self.state {
            match digest {
                _ if is_passing(error) => transaction.transcript.forget_unanswered(),
                Some(Ok(digest)) => transaction.transcript.refuse(digest),
                _ => transaction.transcript.give_up(UNREPEATABLE_ERROR),
            }
        }
    }
}
