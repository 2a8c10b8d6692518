//! The request of an application that a worker or a leader stops in order.

use std::convert::Infallible;
use std::future::pending;

use tokio::sync::watch;

/// Tells any task whether the application wants a call to stop. A call that has ended or was
/// dropped counts as stopped.
#[derive(Clone, Debug)]
pub(crate) struct Stop(watch::Receiver<bool>);

impl Stop {
    /// Runs a call to its end. Its stop is requested when `signal` completes.
    pub(crate) async fn on<F: Future>(
        signal: impl Future,
        call: impl FnOnce(Stop) -> F,
    ) -> F::Output {
        let (sender, receiver) = watch::channel(false);
        let forward = async {
            signal.await;
            sender.send_replace(true);
            pending::<Infallible>().await
        };
        tokio::select! {
            // The call must not begin new work after the signal.
            biased;
            never = forward => match never {},
            output = call(Stop(receiver)) => output,
        }
    }

    pub(crate) fn is_requested(&self) -> bool {
        *self.0.borrow() || self.0.has_changed().is_err()
    }

    /// Waits for the request. Cancel safe.
    pub(crate) async fn requested(&self) {
        let mut receiver = self.0.clone();
        let _ = receiver.wait_for(|is_requested| *is_requested).await;
    }

    /// Runs a future that is safe to cancel. `None` if the stop comes first.
    pub(crate) async fn interrupting<F: Future>(&self, future: F) -> Option<F::Output> {
        tokio::select! {
            biased;
            () = self.requested() => None,
            output = future => Some(output),
        }
    }
}
