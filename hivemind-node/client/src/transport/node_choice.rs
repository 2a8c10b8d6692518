//! Which node a client tries first.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// The client leaves a node after cancelled calls have waited this long for it, without a response
/// in between. A caller with a short deadline would otherwise never let it see a timeout.
const MAX_VAIN_WAIT: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
pub(crate) struct NodeChoice(Mutex<Preferred>);

#[derive(Debug, Default)]
struct Preferred {
    number: usize,
    /// The total time of the calls that were cancelled since its last response.
    vain_wait: Duration,
    responded_at: Option<Instant>,
}

impl NodeChoice {
    pub(super) fn number(&self) -> usize {
        self.0.lock().number
    }

    /// Many requests can fail at one node. Only the first of them changes the choice.
    pub(super) fn leave(&self, number: usize, next: usize) {
        let mut preferred = self.0.lock();
        if preferred.number == number {
            *preferred = Preferred {
                number: next,
                ..Preferred::default()
            };
        }
    }

    /// Observes a call that the node should respond at once. `next` is the node after it.
    pub(super) fn begin_call(&self, number: usize, next: usize) -> OpenCall<'_> {
        OpenCall {
            choice: self,
            number,
            next,
            since: Instant::now(),
        }
    }

    pub(super) fn on_response(&self, number: usize) {
        let mut preferred = self.0.lock();
        if preferred.number == number {
            preferred.vain_wait = Duration::ZERO;
            preferred.responded_at = Some(Instant::now());
        }
    }
}

/// If this is dropped, and the node has not responded since its start, the wait was in vain.
pub(super) struct OpenCall<'a> {
    choice: &'a NodeChoice,
    number: usize,
    next: usize,
    since: Instant,
}

impl Drop for OpenCall<'_> {
    fn drop(&mut self) {
        let mut preferred = self.choice.0.lock();
        if preferred.number != self.number || preferred.responded_at >= Some(self.since) {
            return;
        }
        preferred.vain_wait += self.since.elapsed();
        if preferred.vain_wait >= MAX_VAIN_WAIT {
            drop(preferred);
            self.choice.leave(self.number, self.next);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use http::Method;
    use tokio::net::TcpListener;
    use tokio::time::timeout;

    use crate::request::ApiRequest;
    use crate::{HttpClient, HttpSettings};

    #[tokio::test]
    async fn cancelled_calls_move_the_client_on_but_cancelled_long_polls_do_not() {
        // Like paused nodes, they accept connections, and never respond.
        let first = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let second = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoints =
            [&first, &second].map(|node| format!("http://{}", node.local_addr().unwrap()));
        let client = HttpClient::new(&HttpSettings {
            endpoints: endpoints.into(),
            ..HttpSettings::default()
        })
        .unwrap();
        let read = ApiRequest::new(Method::GET, "/".to_owned());
        let mut long_poll = read.clone();
        long_poll.wait = Duration::from_secs(5);

        for (request, reaches_first) in [(&long_poll, true), (&read, true), (&read, false)] {
            let mut call = Box::pin(client.call::<()>(request));
            let (is_first, _connection) = tokio::select! {
                connection = first.accept() => (true, connection),
                connection = second.accept() => (false, connection),
                result = &mut call => panic!("{result:?}"),
            };
            assert_eq!(is_first, reaches_first);
            timeout(Duration::from_millis(600), call).await.unwrap_err();
        }
    }
}
