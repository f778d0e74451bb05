//! Statements as spans of traces.

use std::pin::Pin;

use base::trace::{self, OpenSpan, Parent};

use crate::error::{End, Fault, Outcome};

/// Runs a statement within its span, if it has one, and ends that. Returns it too: the commit at Sync still belongs to it.
pub(crate) async fn traced(
    span: Option<OpenSpan>,
    statement: Pin<&mut impl Future<Output = Outcome<()>>>,
) -> (Option<Parent>, Outcome<()>) {
    let parent = span.as_ref().map(OpenSpan::as_parent);
    let outcome = trace::within(parent.clone(), statement).await;
    if let (Some(mut span), Err(fault)) = (span, &outcome) {
        // Never the message, which may quote values.
        span.set_error(Some(match fault {
            Fault::Error(error) | Fault::End(End::Fatal(error)) => error.state().0,
            Fault::End(End::Closed | End::Terminated) => "disconnected",
        }));
    }
    (parent, outcome)
}
