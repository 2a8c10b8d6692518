//! A thread for the protocol, which requests to the node's DNS and HTTP servers cannot delay.
//!
//! Waking another thread, and being woken by it, costs more than most work that the driver has for
//! one. So the protocol's thread does short work itself, as an *inline task*. Any inline task may
//! still wait for a disk that hangs, so a second thread stands by:
//!
//! 1. When the tasks of the runtime have run, the protocol's thread leaves the runtime, sets a
//!    timer of the kernel, and runs one inline task.
//! 2. Usually it cancels the timer in time, and the standby thread sleeps on.
//! 3. Otherwise, that thread runs the runtime until the inline task ends. All other work goes to
//!    its own threads meanwhile.
//!
//! So no inline task delays the protocol by more than [`TAKEOVER_DELAY`], whatever it does. Go's
//! scheduler treats system calls in this way.

use std::collections::VecDeque;
use std::io;
use std::os::fd::OwnedFd;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
    timerfd_settime,
};
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::Notify;

use crate::runtime_shutdown::shut_down_promptly;

/// The standby thread takes over if an inline task lasts this long.
const TAKEOVER_DELAY: Duration = Duration::from_millis(2);

/// Work that has a thread of its own, but that the protocol's thread may do instead.
pub(super) trait InlineTask: Send {
    /// Does the work, outside of any runtime. It may block.
    fn run(self: Box<Self>);

    /// Passes the work to its own thread.
    fn hand_over(self: Box<Self>);
}

/// A tokio runtime for the protocol of one node. Its threads end after this is dropped.
pub struct ProtocolRuntime {
    pub(crate) handle: Handle,
    pub(crate) inline_tasks: Arc<InlineTasks>,
}

impl ProtocolRuntime {
    /// Starts the threads.
    ///
    /// # Errors
    /// The system refuses a thread or a file descriptor.
    pub fn start() -> io::Result<Self> {
        let timer = timerfd_create(TimerfdClockId::Monotonic, TimerfdFlags::CLOEXEC)?;
        let inline_tasks = Arc::new(InlineTasks {
            state: Mutex::default(),
            added: Notify::new(),
            returned: Notify::new(),
            timer,
        });
        let own = Arc::clone(&inline_tasks);
        let (started, result) = sync_channel(1);
        // Not supervised: the runtime catches the panics of its tasks, and inline tasks catch their own.
        std::thread::Builder::new()
            .name("protocol".into())
            .spawn(move || {
                if let Err(error) = run_threads(&own, &started) {
                    let _ = started.send(Err(error));
                }
            })?;
        Ok(ProtocolRuntime {
            handle: result.recv().map_err(io::Error::other)??,
            inline_tasks,
        })
    }
}

impl Drop for ProtocolRuntime {
    fn drop(&mut self) {
        self.inline_tasks.state().is_closed = true;
        self.inline_tasks.added.notify_one();
    }
}

fn run_threads(
    inline_tasks: &InlineTasks,
    started: &SyncSender<io::Result<Handle>>,
) -> io::Result<()> {
    let runtime = Builder::new_current_thread()
        .thread_name("disk")
        .enable_all()
        .build()?;
    let result = std::thread::scope(|scope| -> io::Result<()> {
        // Not supervised: it only runs the same runtime.
        std::thread::Builder::new()
            .name("standby".into())
            .spawn_scoped(scope, || inline_tasks.stand_by(&runtime))?;
        let _ = started.send(Ok(runtime.handle().clone()));
        inline_tasks.serve(&runtime);
        Ok(())
    });
    // One of its threads may wait for a disk that hangs.
    shut_down_promptly(runtime);
    result
}

/// The inline tasks of the protocol's thread.
pub(crate) struct InlineTasks {
    state: Mutex<State>,
    added: Notify,
    /// An inline task has ended.
    returned: Notify,
    /// The standby thread waits for it. Unlike with a timer of tokio or a condition variable,
    /// setting it wakes no thread.
    timer: OwnedFd,
}

#[derive(Default)]
struct State {
    waiting: VecDeque<Box<dyn InlineTask>>,
    /// Whether the protocol's thread is running an inline task.
    is_running_inline: bool,
    is_closed: bool,
}

impl InlineTasks {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Schedules an inline task to run soon, on one thread or the other.
    pub(super) fn add(&self, inline_task: Box<dyn InlineTask>) {
        let mut state = self.state();
        if state.is_running_inline || state.is_closed {
            inline_task.hand_over();
        } else {
            state.waiting.push_back(inline_task);
            self.added.notify_one();
        }
    }

    /// Afterwards, each inline task has begun, or its own thread has it.
    pub(super) fn hand_over_waiting(&self) {
        // The lock stays held, so that this is also true for a second caller.
        for inline_task in self.state().waiting.drain(..) {
            inline_task.hand_over();
        }
    }

    /// The loop of the protocol's thread.
    fn serve(&self, runtime: &Runtime) {
        while let Some(inline_task) = runtime.block_on(self.begin_next()) {
            self.set_timer(TAKEOVER_DELAY);
            inline_task.run();
            self.set_timer(Duration::ZERO);
            self.state().is_running_inline = false;
            self.returned.notify_one();
        }
        // The standby thread ends when it wakes.
        self.set_timer(TAKEOVER_DELAY);
    }

    /// `None` if the runtime must end.
    async fn begin_next(&self) -> Option<Box<dyn InlineTask>> {
        // The replies that the last inline task has made possible must not wait for the next one.
        if !self.state().waiting.is_empty() {
            tokio::task::yield_now().await;
        }
        loop {
            {
                let mut state = self.state();
                let next = state.waiting.pop_front();
                if next.is_some() || state.is_closed {
                    state.is_running_inline = next.is_some();
                    return next;
                }
            }
            self.added.notified().await;
        }
    }

    /// The loop of the standby thread.
    fn stand_by(&self, runtime: &Runtime) {
        while !self.state().is_closed {
            // Only a signal makes it fail, and waking too early is harmless.
            let _ = rustix::io::read(&self.timer, &mut [0_u8; 8]);
            runtime.block_on(async {
                while self.state().is_running_inline {
                    self.hand_over_waiting();
                    self.returned.notified().await;
                }
            });
        }
    }

    /// Zero cancels the timer.
    fn set_timer(&self, delay: Duration) {
        let once = Itimerspec {
            it_interval: Timespec::default(),
            it_value: delay.try_into().expect("the delay is short"),
        };
        timerfd_settime(&self.timer, TimerfdTimerFlags::empty(), &once)
            .expect("the timer and its time are valid");
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::Receiver;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(20);

    /// Reports what happens to it, and then blocks until it is released.
    struct Blocking {
        events: SyncSender<String>,
        held: Receiver<()>,
    }

    impl InlineTask for Blocking {
        fn run(self: Box<Self>) {
            self.events
                .send(format!("inline on {}", thread_name()))
                .unwrap();
            let _ = self.held.recv();
        }

        fn hand_over(self: Box<Self>) {
            self.events.send("handed over".into()).unwrap();
        }
    }

    fn thread_name() -> String {
        std::thread::current().name().unwrap().to_owned()
    }

    #[tokio::test]
    async fn an_inline_task_that_hangs_stops_neither_the_runtime_nor_other_inline_tasks() {
        let runtime = ProtocolRuntime::start().unwrap();
        let (events, seen) = sync_channel(4);
        let blocking = || {
            let (release, held) = sync_channel(0);
            (
                release,
                Box::new(Blocking {
                    events: events.clone(),
                    held,
                }),
            )
        };
        let running_thread = async || {
            tokio::time::timeout(TIMEOUT, runtime.handle.spawn(async { thread_name() }))
                .await
                .unwrap()
                .unwrap()
        };
        for _ in 0..3 {
            let (release, hanging) = blocking();
            let (_, behind) = blocking();
            let inline_tasks = Arc::clone(&runtime.inline_tasks);
            runtime.handle.spawn(async move {
                inline_tasks.add(hanging);
                inline_tasks.add(behind);
            });
            let mut both = [(); 2].map(|()| seen.recv_timeout(TIMEOUT).unwrap());
            both.sort();
            assert_eq!(both, ["handed over", "inline on protocol"]);
            assert_eq!(running_thread().await, "standby");
            runtime.inline_tasks.add(blocking().1);
            assert_eq!(seen.try_recv().unwrap(), "handed over");

            drop(release);
            let returned = async { while running_thread().await != "protocol" {} };
            tokio::time::timeout(TIMEOUT, returned).await.unwrap();
        }
    }

    #[tokio::test]
    async fn the_tasks_end_with_the_runtime() {
        let runtime = ProtocolRuntime::start().unwrap();
        let task = runtime.handle.spawn(std::future::pending::<()>());
        drop(runtime);
        assert!(
            tokio::time::timeout(TIMEOUT, task)
                .await
                .unwrap()
                .unwrap_err()
                .is_cancelled()
        );
    }
}
