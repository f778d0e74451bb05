//! Read-ahead. While a statement works on one page of a long scan, the leader reads the next. It is the request that would have been
//! sent later, and at the same timestamp it has the same answer, unless the transaction itself writes early in between.

use base::{Span, trace};
use futures::channel::oneshot;
use parking_lot::Mutex;
use storage::Route;

use crate::{
    client::TxnClient,
    command::{Command, Page, ReadReply},
};

#[derive(Default)]
pub(super) struct ReadAhead {
    /// The rest of the last scan whose page one range has filled. Other ranges would work on it for nothing.
    pub dense: Option<Span>,
    request: Mutex<Option<Box<(Command, oneshot::Receiver<Page>)>>>,
}

impl ReadAhead {
    /// Sends a scan in the background.
    pub fn start(&self, client: &TxnClient, route: Route, command: Command) {
        let (sender, receiver) = oneshot::channel();
        *self.request.lock() = Some(Box::new((command.clone(), receiver)));
        let (runtime, client) = (&client.runtime, client.clone());
        runtime.spawn(Box::pin(trace::inherit(async move {
            if let Ok((ReadReply::Rows(page), _)) = client.send(&route, &command, client.deadline()).await {
                let _not_wanted_any_more = sender.send(page);
            }
        })));
    }

    /// Returns the page, if this very command was sent ahead and has brought one.
    pub async fn take(&self, command: &Command) -> Option<Page> {
        let request = self.request.lock().take_if(|request| request.0 == *command)?;
        request.1.await.ok()
    }

    pub fn forget(&mut self) {
        *self.request.get_mut() = None;
    }
}
