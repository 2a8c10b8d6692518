//! Polls a part of a task only if that part was woken. `select!` polls all its branches, whichever
//! has woken the task.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

struct PartWaker {
    task: Waker,
    is_woken: AtomicBool,
}

impl Wake for PartWaker {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::Release);
        self.task.wake_by_ref();
    }
}

pub(super) fn with_own_waker<F: Future>(mut part: Pin<&mut F>) -> impl Future<Output = F::Output> {
    let mut waker: Option<Arc<PartWaker>> = None;
    poll_fn(move |cx| {
        waker.take_if(|waker| !waker.task.will_wake(cx.waker()));
        let waker = waker.get_or_insert_with(|| {
            Arc::new(PartWaker {
                task: cx.waker().clone(),
                is_woken: AtomicBool::new(true),
            })
        });
        if !waker.is_woken.swap(false, Ordering::AcqRel) {
            return Poll::Pending;
        }
        part.as_mut()
            .poll(&mut Context::from_waker(&Waker::from(Arc::clone(waker))))
    })
}
