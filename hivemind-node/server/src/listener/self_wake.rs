//! Polls a future again at once if it has woken itself.
//!
//! hyper passes a request body to its handler through a channel, whose two ends are in the same
//! task. So that task wakes itself for each body. tokio takes this for a busy task, and wakes
//! another thread, which costs more than the request.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};

use parking_lot::Mutex;

/// After this many polls in a row, other tasks get their turn.
const MAX_POLLS: usize = 3;

enum State {
    Polling,
    /// A wake has come since the last poll began.
    Woken,
    /// The next wake is for this task.
    Waiting(Waker),
}

struct Relay(Mutex<State>);

impl Wake for Relay {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        let former = std::mem::replace(&mut *self.0.lock(), State::Woken);
        if let State::Waiting(task) = former {
            task.wake();
        }
    }
}

/// Runs a future. tokio's `yield_now` and its budget still let other tasks run, because they wake
/// only after the poll.
pub(crate) async fn absorb<T>(future: &mut (dyn Future<Output = T> + Send + Unpin)) -> T {
    let relay = Arc::new(Relay(Mutex::new(State::Polling)));
    let waker = Waker::from(Arc::clone(&relay));
    poll_fn(|task| {
        for _ in 0..MAX_POLLS {
            *relay.0.lock() = State::Polling;
            if let Poll::Ready(output) =
                Pin::new(&mut *future).poll(&mut Context::from_waker(&waker))
            {
                return Poll::Ready(output);
            }
            let mut state = relay.0.lock();
            if matches!(*state, State::Polling) {
                *state = State::Waiting(task.waker().clone());
                return Poll::Pending;
            }
        }
        task.waker().wake_by_ref();
        Poll::Pending
    })
    .await
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[derive(Default)]
    struct Task(AtomicUsize);

    impl Wake for Task {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Polls a future that wakes itself this often. Returns the task, and the waker that the future
    /// has got.
    fn poll_once(mut own_wakes: usize) -> (Arc<Task>, Waker) {
        let task = Arc::new(Task::default());
        let mut kept = None;
        let mut future = poll_fn(|context| {
            kept = Some(context.waker().clone());
            if own_wakes > 0 {
                own_wakes -= 1;
                context.waker().wake_by_ref();
            }
            Poll::<()>::Pending
        });
        let waker = Waker::from(Arc::clone(&task));
        let polled = pin!(absorb(&mut future)).poll(&mut Context::from_waker(&waker));
        assert!(polled.is_pending());
        (task, kept.unwrap())
    }

    #[test]
    fn only_a_wake_after_the_poll_reaches_the_task() {
        let (task, waker) = poll_once(MAX_POLLS - 1);
        assert_eq!(task.0.load(Ordering::Relaxed), 0);
        waker.wake();
        assert_eq!(task.0.load(Ordering::Relaxed), 1);
    }

    #[test]
    fn a_future_that_always_wakes_itself_yields_and_runs_again() {
        let (task, _) = poll_once(usize::MAX);
        assert_eq!(task.0.load(Ordering::Relaxed), 1);
    }
}
