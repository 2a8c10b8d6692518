//! Writes batches to disk, several per call, and reports when they are durable. Each [`Lane`] has a
//! thread, so that the control plane does not wait for the writes of regions. The second one starts
//! with its first batch.
//!
//! A write to a failing disk may never return, and its thread cannot be stopped. So each write has
//! a timeout. After it, the node stops without waiting for the thread, which ends with the process.

use std::collections::VecDeque;
use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use hivemind_base::supervisor::{TaskTracker, panic_text};
use hivemind_core::ids::WriteId;
use hivemind_core::machine::MachineInput;
use hivemind_core::storage::{Lane, WRITE_TIMEOUT, Write};
use hivemind_storage::{GroupLogs, Storage, Written};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, timeout};

use super::alarm::Alarm;
use crate::measurements::Measurements;

/// Batches that may wait for the disk. If the queue is full, the state machine waits.
const QUEUE_CAPACITY: usize = 256;
/// Batches that one call writes at most.
const MAX_GROUP: usize = 64;
/// A thread never blocks on sending a result; otherwise it and the state machine could wait for
/// each other.
const RESULT_CAPACITY: usize = 2 * (QUEUE_CAPACITY + MAX_GROUP + 1);

/// Extra time after the timeout. The whole computer may have been suspended, and the disk with it.
const SECOND_TIMEOUT: Duration = Duration::from_secs(1);

struct Batch {
    write_id: WriteId,
    writes: Vec<Write>,
}

enum Step {
    Write(Batch),
    /// Opens the logs of the regions again.
    Reopen {
        logs: GroupLogs,
        after: WriteId,
    },
    /// Tells the other thread that all earlier batches are durable.
    Signal(oneshot::Sender<()>),
    /// Waits for that signal.
    Wait(oneshot::Receiver<()>),
}

type WriteFn = Box<dyn FnMut(&[Write]) -> Result<Written, String> + Send>;

/// Measures each call of `write` that waits for the disk. The cache does not.
fn timed<T>(
    measurements: Arc<Measurements>,
    mut write: impl FnMut(&[Write]) -> T,
) -> impl FnMut(&[Write]) -> T {
    move |writes| {
        let start = Instant::now();
        let result = write(writes);
        let duration = start.elapsed();
        let is_cache = |write: &Write| matches!(write, Write::Cache(_) | Write::ClearCache);
        if writes.iter().all(is_cache) {
            return result;
        }
        if writes.iter().any(Write::is_of_group) {
            measurements.syncs.regions.record(duration);
        } else {
            measurements.syncs.control.record(duration);
        }
        measurements.note_sync(duration);
        result
    }
}

/// The thread of [`Lane::Groups`].
enum GroupsThread {
    /// The first thread writes all batches.
    Absent,
    Unstarted(WriteFn),
    Started(mpsc::Sender<Step>),
}

/// The disk thread panicked: a bug. Nothing more is written.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct DiskThreadPanic(pub(super) String);

/// Sends batches to the disk thread and receives its results.
pub(super) struct DiskWriter {
    steps: mpsc::Sender<Step>,
    groups: GroupsThread,
    /// [`Lane::Groups`] or [`Lane::Both`], whichever had a batch last.
    last_shared: Lane,
    /// The last batch that was queued.
    last_write: WriteId,
    /// See [`Storage::needed_format`].
    needed_format: Arc<AtomicU32>,
    /// The format that the queued batches give the directory.
    format: u32,
    results: mpsc::Receiver<Result<MachineInput, DiskThreadPanic>>,
    /// What a further thread needs, while the first one runs.
    shared: (
        mpsc::WeakSender<Result<MachineInput, DiskThreadPanic>>,
        Weak<oneshot::Sender<()>>,
    ),
    abandoned: Arc<AtomicBool>,
    /// Writes without a result, oldest first, and when they were queued.
    in_flight: VecDeque<(WriteId, Instant)>,
    /// When the oldest write in flight exceeded its timeout.
    timed_out_at: Option<Instant>,
    alarm: Alarm,
    /// A batch was lost because the queue stayed full. Nothing after it may be written.
    lost_batch: bool,
    /// Tells the task that tracks the thread not to wait for it, because it hangs.
    detach: Option<oneshot::Sender<()>>,
}

impl DiskWriter {
    pub(super) fn start(
        mut storage: Storage,
        measurements: &Arc<Measurements>,
        tasks: &TaskTracker,
    ) -> Self {
        let logs = storage.group_logs();
        let needed_format = storage.needed_format();
        let groups = logs.map_or(GroupsThread::Absent, |logs| {
            GroupsThread::Unstarted(boxed(timed(Arc::clone(measurements), move |writes| {
                logs.write(writes)
            })))
        });
        let write = timed(Arc::clone(measurements), move |writes| {
            storage.write(writes)
        });
        DiskWriter {
            groups,
            needed_format,
            ..DiskWriter::with_write_fn(write, tasks)
        }
    }

    /// Like [`DiskWriter::start`], with one thread and another write function.
    pub(super) fn with_write_fn<E: Display>(
        write: impl FnMut(&[Write]) -> Result<Written, E> + Send + 'static,
        tasks: &TaskTracker,
    ) -> Self {
        let (results_in, results) = mpsc::channel(RESULT_CAPACITY);
        let abandoned = Arc::new(AtomicBool::new(false));
        let (running, ended) = oneshot::channel::<()>();
        let (detach, detached) = oneshot::channel();
        let running = Arc::new(running);
        let shared = (results_in.downgrade(), Arc::downgrade(&running));
        let disk = Disk {
            write: boxed(write),
            results: results_in,
            abandoned: Arc::clone(&abandoned),
            _running: running,
        };
        let steps = disk.start_thread();
        // Not supervised: if the thread ends, the driver stops the node.
        tasks.spawn(async move {
            let hangs = async {
                // In a graceful stop, the thread still writes what is queued.
                if detached.await.is_err() {
                    sleep(WRITE_TIMEOUT).await;
                }
            };
            tokio::select! {
                _ = ended => {}
                () = hangs => {}
            }
        });
        DiskWriter {
            steps,
            groups: GroupsThread::Absent,
            last_shared: Lane::Both,
            last_write: WriteId(0),
            needed_format: Arc::default(),
            format: 1,
            results,
            shared,
            abandoned,
            in_flight: VecDeque::new(),
            timed_out_at: None,
            alarm: Alarm::default(),
            lost_batch: false,
            detach: Some(detach),
        }
    }

    /// Queues a batch. Waits while the queue is full, up to the timeout.
    pub(super) async fn write(&mut self, write_id: WriteId, writes: Vec<Write>) {
        self.in_flight.push_back((write_id, Instant::now()));
        let needed = self.needed_format.load(Ordering::Acquire);
        let raises_format = needed > self.format;
        self.format = self.format.max(needed);
        let lane = if raises_format || matches!(self.groups, GroupsThread::Absent) {
            Lane::Both
        } else {
            Lane::of(&writes)
        };
        self.last_write = write_id;
        let batch = Batch { write_id, writes };
        self.send_in_order(lane, Step::Write(batch)).await;
    }

    /// Opens the logs again after all queued writes to them. The result is a
    /// [`MachineInput::GroupLogsReopened`].
    pub(super) async fn reopen(&mut self, logs: GroupLogs) {
        self.send_in_order(
            Lane::Groups,
            Step::Reopen {
                logs,
                after: self.last_write,
            },
        )
        .await;
    }

    /// Whether each batch has had its result.
    pub(super) fn is_idle(&self) -> bool {
        self.in_flight.is_empty()
    }

    async fn send_in_order(&mut self, lane: Lane, step: Step) {
        if lane != Lane::Control && lane != self.last_shared {
            let (signal, wait) = oneshot::channel();
            let earlier = std::mem::replace(&mut self.last_shared, lane);
            self.send(earlier, Step::Signal(signal)).await;
            self.send(lane, Step::Wait(wait)).await;
        }
        self.send(lane, step).await;
    }

    /// If a thread has ended, it has sent an error first. The node stops on that error.
    async fn send(&mut self, lane: Lane, step: Step) {
        if lane == Lane::Groups && matches!(self.groups, GroupsThread::Unstarted(_)) {
            let unstarted = std::mem::replace(&mut self.groups, GroupsThread::Absent);
            if let (GroupsThread::Unstarted(write), Some(results), Some(running)) =
                (unstarted, self.shared.0.upgrade(), self.shared.1.upgrade())
            {
                let disk = Disk {
                    write,
                    results,
                    abandoned: Arc::clone(&self.abandoned),
                    _running: running,
                };
                self.groups = GroupsThread::Started(disk.start_thread());
            }
        }
        let steps = if let (Lane::Groups, GroupsThread::Started(steps)) = (lane, &self.groups) {
            steps
        } else {
            &self.steps
        };
        if !self.lost_batch
            && let Err(mpsc::error::TrySendError::Full(step)) = steps.try_send(step)
        {
            self.lost_batch = timeout(WRITE_TIMEOUT, steps.send(step)).await.is_err();
        }
    }

    /// Waits for the next result. Cancel safe.
    pub(super) async fn next_result(&mut self) -> Result<MachineInput, DiskThreadPanic> {
        let result = loop {
            let Some((write_id, until)) = self.oldest_deadline() else {
                break self.results.recv().await;
            };
            if self.lost_batch {
                return Ok(self.give_up(write_id));
            }
            tokio::select! {
                biased;
                result = self.results.recv() => break result,
                () = self.alarm.wait(Some(until)) => {}
            }
            if self.timed_out_at.is_some() {
                return Ok(self.give_up(write_id));
            }
            self.timed_out_at = Some(Instant::now());
        };
        if let Some(Ok(
            MachineInput::Stored { write_id }
            | MachineInput::StoreFailed { write_id, .. }
            | MachineInput::GroupStoreFailed { write_id, .. },
        )) = &result
        {
            if self
                .in_flight
                .front()
                .is_some_and(|(oldest, _)| oldest == write_id)
            {
                self.timed_out_at = None;
            }
            self.in_flight.retain(|(waiting, _)| waiting != write_id);
        }
        // If the thread ended without a result, nothing more is written either.
        result.unwrap_or_else(|| Err(DiskThreadPanic("the disk thread ended".to_owned())))
    }

    /// The oldest write in flight and its deadline.
    fn oldest_deadline(&self) -> Option<(WriteId, Instant)> {
        let &(write_id, since) = self.in_flight.front()?;
        Some((
            write_id,
            self.timed_out_at
                .map_or(since + WRITE_TIMEOUT, |found| found + SECOND_TIMEOUT),
        ))
    }

    fn give_up(&mut self, write_id: WriteId) -> MachineInput {
        if let Some(detach) = self.detach.take() {
            // An error means that the thread has just ended.
            let _ = detach.send(());
        }
        let error = format!(
            "a write has not finished for {} s; check for a full, failing or detached disk",
            WRITE_TIMEOUT.as_secs()
        );
        MachineInput::StoreFailed { write_id, error }
    }

    /// Discards the queued batches, as a crash of the process would.
    pub(super) fn abandon(&self) {
        self.abandoned.store(true, Ordering::Relaxed);
    }
}

fn boxed<E: Display>(
    mut write: impl FnMut(&[Write]) -> Result<Written, E> + Send + 'static,
) -> WriteFn {
    Box::new(move |writes| write(writes).map_err(|error| error.to_string()))
}

/// What the thread of a lane owns.
struct Disk {
    write: WriteFn,
    results: mpsc::Sender<Result<MachineInput, DiskThreadPanic>>,
    abandoned: Arc<AtomicBool>,
    /// The last field, so that a stop waits until the others are dropped.
    _running: Arc<oneshot::Sender<()>>,
}

impl Disk {
    /// The thread ends after the result is dropped.
    fn start_thread(mut self) -> mpsc::Sender<Step> {
        let (steps, mut queue) = mpsc::channel(QUEUE_CAPACITY);
        tokio::task::spawn_blocking(move || {
            if let Err(payload) = catch_unwind(AssertUnwindSafe(|| self.write_all(&mut queue))) {
                let text = format!("the disk thread: {}", panic_text(payload.as_ref()));
                self.send(Err(DiskThreadPanic(text)));
            }
            // Its steps may have the data directory open, so they must go before the disk.
            drop(queue);
        });
        steps
    }

    fn write_all(&mut self, queue: &mut mpsc::Receiver<Step>) {
        let mut steps = Vec::new();
        let mut group = Vec::new();
        while queue.blocking_recv_many(&mut steps, MAX_GROUP) > 0 {
            let take = |step| match step {
                Step::Write(batch) => {
                    group.push(batch);
                    true
                }
                Step::Reopen { logs, after } => {
                    self.write(&mut group)
                        && self.send(Ok(MachineInput::GroupLogsReopened {
                            after,
                            logs: logs.reopen(),
                        }))
                }
                Step::Signal(signal) => self.write(&mut group) && signal.send(()).is_ok(),
                Step::Wait(signal) => self.write(&mut group) && signal.blocking_recv().is_ok(),
            };
            if !steps.drain(..).all(take) || !self.write(&mut group) {
                return;
            }
        }
    }

    /// Writes a group with one call. Returns false if nothing more may be written.
    fn write(&mut self, group: &mut Vec<Batch>) -> bool {
        if self.abandoned.load(Ordering::Relaxed) || group.is_empty() {
            return !self.abandoned.load(Ordering::Relaxed);
        }
        let mut writes = Vec::new();
        let mut write_ids = Vec::new();
        for batch in group.drain(..) {
            write_ids.push((batch.write_id, batch.writes.iter().any(Write::is_of_group)));
            writes.extend(batch.writes);
        }
        match (self.write)(&writes) {
            Ok(Written { groups_error }) => {
                write_ids.into_iter().all(|(write_id, has_group_writes)| {
                    self.send(Ok(match &groups_error {
                        Some(error) if has_group_writes => MachineInput::GroupStoreFailed {
                            write_id,
                            error: error.clone(),
                        },
                        _ => MachineInput::Stored { write_id },
                    }))
                })
            }
            Err(error) => {
                let (write_id, _) = *write_ids.first().expect("a group is never empty");
                self.send(Ok(MachineInput::StoreFailed { write_id, error }));
                false
            }
        }
    }

    fn send(&self, result: Result<MachineInput, DiskThreadPanic>) -> bool {
        self.results.blocking_send(result).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use hivemind_core::ids::{BootNonce, ClusterId, Epoch, GroupId, NodeId, NodeName, Seq};
    use hivemind_core::storage::{Identity, RaftWrite};

    use super::*;
    use hivemind_pki::node_keys::Ed25519Keys;

    fn new_key() -> Vec<u8> {
        Ed25519Keys::generate().unwrap().pkcs8().to_vec()
    }

    fn identity() -> Identity {
        Identity {
            cluster: ClusterId(1),
            epoch: Epoch {
                generation: 1,
                number: 0,
                tag: 1,
            },
            node: NodeId::new(1, 1),
            name: NodeName::new("a").unwrap(),
            raft_groups: Default::default(),
            boot: BootNonce::new(1, 1),
            reserved_seq: Seq(0),
            recovery_key: None,
            recovery_notice: None,
            recovered_by: None,
        }
    }

    #[tokio::test]
    async fn batches_are_written_and_confirmed_in_order() {
        let folder = tempfile::tempdir().unwrap();
        let tasks = TaskTracker::new();
        let (storage, _, _) = Storage::open(folder.path(), &new_key).unwrap();
        let mut disk = DiskWriter::start(storage, &Arc::default(), &tasks);
        disk.write(WriteId(0), vec![Write::Identity(identity())])
            .await;
        for number in 1..200 {
            disk.write(
                WriteId(number),
                vec![Write::Cache(vec![(Bytes::from_static(b"key"), None)])],
            )
            .await;
        }
        for number in 0..200 {
            assert!(
                matches!(disk.next_result().await, Ok(MachineInput::Stored { write_id }) if write_id == WriteId(number))
            );
        }
        drop(disk);
        tasks.wait_until_empty().await;
        let (_, recovered, _) = Storage::open(folder.path(), &new_key).unwrap();
        assert_eq!(recovered.identity, Some(identity()));
    }

    #[tokio::test]
    async fn a_failed_write_is_reported() {
        let folder = tempfile::tempdir().unwrap();
        let tasks = TaskTracker::new();
        let (storage, _, _) = Storage::open(folder.path(), &new_key).unwrap();
        let mut disk = DiskWriter::start(storage, &Arc::default(), &tasks);
        // Storage refuses Raft writes before the node has an identity.
        disk.write(
            WriteId(7),
            vec![Write::Raft {
                group: GroupId::CONTROL,
                write: RaftWrite::Compact { below: 3 },
            }],
        )
        .await;
        assert!(matches!(
            disk.next_result().await,
            Ok(MachineInput::StoreFailed {
                write_id: WriteId(7),
                ..
            })
        ));
        tasks.wait_until_empty().await;
    }

    /// A disk whose writes block until the returned sender is dropped.
    fn hanging_disk(tasks: &TaskTracker) -> (DiskWriter, std::sync::mpsc::SyncSender<()>) {
        let (release, held) = std::sync::mpsc::sync_channel::<()>(0);
        let write = move |_: &[Write]| {
            // Returns as soon as the sender is dropped.
            let _ = held.recv();
            Ok::<Written, String>(Written::default())
        };
        (DiskWriter::with_write_fn(write, tasks), release)
    }

    #[tokio::test(start_paused = true)]
    async fn a_write_to_a_hanging_disk_times_out_and_the_thread_is_not_awaited() {
        let tasks = TaskTracker::new();
        let (mut disk, release) = hanging_disk(&tasks);
        disk.write(WriteId(1), Vec::new()).await;
        disk.write(WriteId(2), Vec::new()).await;
        let time = async {
            for time in [WRITE_TIMEOUT, SECOND_TIMEOUT] {
                tokio::time::advance(time).await;
                tokio::task::yield_now().await;
            }
        };
        let (result, ()) = tokio::join!(disk.next_result(), time);
        assert!(matches!(
            result,
            Ok(MachineInput::StoreFailed {
                write_id: WriteId(1),
                ..
            })
        ));
        tasks.wait_until_empty().await;
        drop(release);
    }

    #[tokio::test]
    async fn only_the_control_plane_passes_a_slow_write_of_a_region() {
        let tasks = TaskTracker::new();
        let (release, held) = std::sync::mpsc::sync_channel::<()>(0);
        let slow = boxed(move |_| {
            Ok::<_, String>(held.recv().map(|()| Written::default()).unwrap_or_default())
        });
        let fast = DiskWriter::with_write_fn(|_| Ok::<_, String>(Written::default()), &tasks);
        let mut disk = DiskWriter {
            groups: GroupsThread::Unstarted(slow),
            ..fast
        };
        let log = |group| Write::Raft {
            group,
            write: RaftWrite::Compact { below: 1 },
        };
        let writes = [
            log(GroupId(1)),
            log(GroupId::CONTROL),
            Write::Identity(identity()),
            log(GroupId(1)),
        ];
        for (number, write) in (1..).zip(writes) {
            disk.write(WriteId(number), vec![write]).await;
        }
        assert!(matches!(
            disk.next_result().await,
            Ok(MachineInput::Stored {
                write_id: WriteId(2)
            })
        ));
        drop(release);
        for number in [1, 3, 4] {
            assert!(
                matches!(disk.next_result().await, Ok(MachineInput::Stored { write_id }) if write_id == WriteId(number)),
                "{number}"
            );
        }
    }

    #[tokio::test]
    async fn a_panic_of_the_disk_thread_is_reported() {
        let tasks = TaskTracker::new();
        let mut disk = DiskWriter::with_write_fn(
            |_: &[Write]| -> Result<Written, String> { panic!("injected panic") },
            &tasks,
        );
        disk.write(WriteId(1), Vec::new()).await;
        assert!(
            matches!(disk.next_result().await, Err(DiskThreadPanic(text)) if text == "the disk thread: injected panic")
        );
        tasks.wait_until_empty().await;
    }

    #[tokio::test]
    async fn an_error_of_other_raft_groups_is_reported_only_for_their_batches() {
        let tasks = TaskTracker::new();
        let write = |_: &[Write]| {
            Ok::<_, String>(Written {
                groups_error: Some("injected".into()),
            })
        };
        let mut disk = DiskWriter::with_write_fn(write, &tasks);
        disk.write(
            WriteId(1),
            vec![Write::Raft {
                group: GroupId(1),
                write: RaftWrite::Compact { below: 1 },
            }],
        )
        .await;
        disk.write(WriteId(2), vec![Write::ClearCache]).await;
        assert!(matches!(
            disk.next_result().await,
            Ok(MachineInput::GroupStoreFailed {
                write_id: WriteId(1),
                ..
            })
        ));
        assert!(matches!(
            disk.next_result().await,
            Ok(MachineInput::Stored {
                write_id: WriteId(2)
            })
        ));
    }
}
