//! Lends a replica to a worker thread for everything that uses its data.
//!
//! One thread runs failure detection and all Raft groups of a node. If it also applied commands and
//! read files, one slow query would make the whole node look dead. So the machine only steps Raft
//! and checks proposals. To apply entries, respond to queries or work on snapshots, it moves the
//! whole replica into a [`Task`], and passes that to [`Workers::start`].
//!
//! | the replica is | a new input | the machine reads |
//! |---|---|---|
//! | with the machine | is handled at the next [`LentReplica::process`] | the replica |
//! | with a worker | waits in a queue | its last [`ReplicaStatus`] |
//!
//! # Why it is safe
//!
//! A replica never has two owners, and handles its inputs in their order. A worker sends nothing
//! itself: the task collects messages and timers, and the machine takes them when the task is back.
//! For Raft, that is only a delay. A full queue drops only inputs that their senders retry.

use std::cell::OnceCell;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use hivemind_membership::context::timers::Timers;
use hivemind_membership::context::{Context, Outbox};
use hivemind_membership::storage::RaftSnapshot;
use hivemind_raft::{GroupPanic, Job};

use super::{Replica, ReplicaInput, ReplicaOutput, ReplicaStatus};
use crate::groups::AccessRules;
use crate::ids::{BootNonce, GroupId, NodeId};
use crate::keys::Keys;
use crate::rng::Rng;
use crate::settings::Settings;
use crate::time::Now;

/// The maximum size of the requests and messages that wait for a replica. Their senders retry the
/// ones that are dropped.
const MAX_WAITING_BYTES: usize = 64 << 20;

/// Runs the tasks of Raft groups beside the machine. A group has at most one task at a time.
pub trait Workers: Send + Sync {
    /// Has [`Task::run`] called soon. After that, the driver must report
    /// [`TasksFinished`](crate::machine::MachineInput::TasksFinished).
    fn start(&self, task: Box<Task>);

    /// Whether the last task of a group has run. Does not wait.
    fn has_finished(&self, group: GroupId) -> bool;

    /// Returns the last task of a group, and waits for it if necessary. The machine waits only if
    /// it needs the data itself: to back it up or to set it aside, and for
    /// [`Machine::group_data`](crate::machine::Machine::group_data).
    fn take(&self, group: GroupId) -> Box<Task>;

    /// Runs code of an application, or encodes a snapshot, beside all tasks and other jobs. It may
    /// never end, and the machine never waits for it. After it, the driver must report
    /// [`TasksFinished`](crate::machine::MachineInput::TasksFinished). By default, it runs at once.
    fn start_job(&self, _group: GroupId, job: Box<dyn FnOnce() + Send>) {
        job();
    }

    /// A job calls this with a snapshot that its group will probably store. The driver may write
    /// the file now, so that no log waits for it.
    fn write_ahead(&self, _group: GroupId, _snapshot: &RaftSnapshot) {}
}

/// What all tasks of a machine share.
pub(crate) struct WorkerContext {
    pub(crate) workers: Arc<dyn Workers>,
    pub(crate) settings: Settings,
    pub(crate) keys: Arc<dyn Keys>,
}

/// What a task takes along from the machine's [`Context`].
struct TaskStart {
    shared: Arc<WorkerContext>,
    now: Now,
    node: NodeId,
    boot: BootNonce,
    rng: Rng,
}

/// The replica of a Raft group, with work for it.
pub struct Task {
    group: GroupId,
    replica: Box<dyn Replica>,
    inputs: VecDeque<ReplicaInput>,
    /// The rest of its [`Context`], until it has run.
    start: Option<TaskStart>,
    out: Outbox,
    timers: Timers,
    /// It has stopped the replica.
    panic: Option<GroupPanic>,
}

impl Task {
    /// The Raft group of the replica.
    pub fn group(&self) -> GroupId {
        self.group
    }

    /// Does the work. It may wait for the disk. A second call does nothing.
    pub fn run(&mut self) {
        let Some(mut start) = self.start.take() else {
            return;
        };
        let mut out = std::mem::take(&mut self.out);
        let mut timers = std::mem::take(&mut self.timers);
        let mut ctx = Context {
            now: start.now,
            node: start.node,
            boot: start.boot,
            settings: &start.shared.settings,
            keys: &*start.shared.keys,
            rng: &mut start.rng,
            out: &mut out,
            timers: &mut timers,
        };
        // The machine has left committed entries, which come before the inputs.
        self.guard(|replica| replica.process(true, &mut ctx));
        if !self.inputs.is_empty() {
            self.work(true, &mut ctx);
        }
        self.out = out;
        self.timers = timers;
    }

    /// Handles the inputs and their consequences. Unless `may_use_data` is set, it stops before the
    /// data. Returns whether all is done.
    fn work(&mut self, may_use_data: bool, ctx: &mut Context<'_>) -> bool {
        while let Some(input) = self
            .inputs
            .pop_front_if(|input| may_use_data || !input.uses_data())
        {
            let requester = input.requester();
            if self.guard(|replica| replica.handle(input, ctx)).is_none() {
                self.replica.give_up(requester);
            }
        }
        self.guard(|replica| replica.process(may_use_data, ctx))
            .unwrap_or(true)
            && self.inputs.is_empty()
    }

    fn guard<T>(&mut self, call: impl FnOnce(&mut dyn Replica) -> T) -> Option<T> {
        let result = GroupPanic::catch(|| call(&mut *self.replica));
        if result.is_err() {
            self.replica.stop();
        }
        result.map_err(|panic| self.panic = Some(panic)).ok()
    }
}

/// A replica as the machine sees it.
pub(crate) struct LentReplica {
    group: GroupId,
    /// Empty while a worker has it.
    task: OnceCell<Box<Task>>,
    /// Whether the results of a worker are still to come.
    is_lent: bool,
    /// Whether the last [`LentReplica::process`] has left no work.
    is_done: bool,
    /// Whether a job has ended since then.
    has_job_ended: Arc<AtomicBool>,
    /// `None`: the machine does all work itself.
    pub(crate) worker_context: Option<Arc<WorkerContext>>,
    waiting: VecDeque<ReplicaInput>,
    waiting_bytes: usize,
    pub(crate) status: ReplicaStatus,
    pub(crate) access_rules: AccessRules,
    /// Whether to refuse proposals that add data, as the leader.
    pub(crate) is_disk_full: bool,
}

impl LentReplica {
    pub(crate) fn new(group: GroupId, replica: Box<dyn Replica>) -> Self {
        LentReplica {
            group,
            status: replica.status(),
            task: Box::new(Task {
                group,
                replica,
                inputs: VecDeque::new(),
                start: None,
                out: Outbox::default(),
                timers: Timers::default(),
                panic: None,
            })
            .into(),
            is_lent: false,
            is_done: false,
            has_job_ended: Arc::default(),
            worker_context: None,
            waiting: VecDeque::new(),
            waiting_bytes: 0,
            access_rules: AccessRules::default(),
            is_disk_full: false,
        }
    }

    fn task(&self) -> &Task {
        self.task.get_or_init(|| {
            self.worker_context
                .as_ref()
                .expect("only a worker takes the task")
                .workers
                .take(self.group)
        })
    }

    fn task_mut(&mut self) -> &mut Task {
        self.task();
        self.is_lent = false;
        self.is_done = false;
        self.task.get_mut().expect("it is back")
    }

    /// The replica itself. Waits for its worker.
    pub(crate) fn wait(&self) -> &dyn Replica {
        &*self.task().replica
    }

    /// Calls the replica at once. Waits for its worker. `None` if the call panics.
    pub(crate) fn call<T>(&mut self, call: impl FnOnce(&mut dyn Replica) -> T) -> Option<T> {
        let result = self.task_mut().guard(call);
        self.status = self.wait().status();
        result
    }

    /// Stops the replica. What it has not handled or sent yet is lost.
    pub(crate) fn stop(&mut self) {
        let waiting = std::mem::take(&mut self.waiting);
        let task = self.task_mut();
        task.replica.stop();
        waiting
            .iter()
            .for_each(|input| task.replica.give_up(input.requester()));
        task.out = Outbox::default();
        task.timers = Timers::default();
        self.status = self.wait().status();
        self.waiting_bytes = 0;
    }

    /// The panic that has stopped the replica since the last call.
    pub(crate) fn take_panic(&mut self) -> Option<GroupPanic> {
        let task = self.task.get_mut()?;
        // The panic of a lent task counts when its other results do.
        if self.is_lent {
            return None;
        }
        task.panic.take()
    }

    /// Keeps an input for [`LentReplica::process`]. Returns false if it is dropped.
    pub(crate) fn push(&mut self, input: ReplicaInput) -> bool {
        let bytes = input.droppable_bytes();
        let is_kept =
            self.status.node.is_some() && (bytes == 0 || self.waiting_bytes < MAX_WAITING_BYTES);
        if is_kept {
            self.waiting_bytes += bytes;
            self.waiting.push_back(input);
        }
        is_kept
    }

    pub(crate) fn start_job(&mut self, job: Job) {
        let Some(worker_context) = &self.worker_context else {
            job(&|_| ());
            self.is_done = false;
            return;
        };
        let group = self.group;
        let workers = Arc::downgrade(&worker_context.workers);
        let has_ended = Arc::clone(&self.has_job_ended);
        let run = move || {
            job(&|snapshot| {
                // A job can outlive its node.
                if let Some(workers) = workers.upgrade() {
                    workers.write_ahead(group, snapshot);
                }
            });
            has_ended.store(true, Ordering::Release);
        };
        worker_context.workers.start_job(group, Box::new(run));
    }

    /// Whether a worker or a job has finished, and its results wait for [`LentReplica::process`].
    pub(crate) fn has_results(&self) -> bool {
        if self.is_lent {
            self.has_returned()
        } else {
            self.has_job_ended.load(Ordering::Acquire)
        }
    }

    fn has_returned(&self) -> bool {
        self.is_lent
            && self
                .worker_context
                .as_ref()
                .is_some_and(|worker_context| worker_context.workers.has_finished(self.group))
    }

    /// Whether a further [`LentReplica::process`] at the same time could do anything.
    pub(crate) fn has_work(&self) -> bool {
        !self.is_done || !self.waiting.is_empty() || self.has_job_ended.load(Ordering::Acquire)
    }

    /// Takes the results of the worker, handles the inputs that wait, and lends the replica if it
    /// needs its data. Returns its outputs.
    pub(crate) fn process(&mut self, ctx: &mut Context<'_>) -> VecDeque<ReplicaOutput> {
        if self.is_lent && !self.has_returned() {
            return VecDeque::new();
        }
        self.task_mut();
        // Unlike a store, a swap makes the result of that job visible.
        self.has_job_ended.swap(false, Ordering::AcqRel);
        let mut task = self.task.take().expect("it is back");
        ctx.out.transmits.append(&mut task.out.transmits);
        ctx.out.reports.append(&mut task.out.reports);
        ctx.timers.append(&mut task.timers);
        self.access_rules.set_time(ctx.now.wall);
        task.replica
            .set_conditions(&self.access_rules, self.is_disk_full);
        std::mem::swap(&mut task.inputs, &mut self.waiting);
        self.waiting_bytes = 0;
        let worker_context = if self.status.node.is_some() {
            self.worker_context.as_ref()
        } else {
            None
        };
        // After a panic, only the queries that wait need a response.
        let is_done = task.work(worker_context.is_none(), ctx)
            || (task.panic.is_some() && task.work(true, ctx));
        self.is_done = is_done;
        self.status = task.replica.status();
        let outputs = task.replica.take_outputs();
        match worker_context {
            Some(worker_context) if !is_done => {
                task.start = Some(TaskStart {
                    shared: Arc::clone(worker_context),
                    now: ctx.now,
                    node: ctx.node,
                    boot: ctx.boot,
                    rng: ctx.rng.fork(),
                });
                task.timers.links = ctx.timers.links.clone();
                task.timers.tick_origin = ctx.timers.tick_origin;
                self.is_lent = true;
                worker_context.workers.start(task);
            }
            Some(_) | None => self.task = task.into(),
        }
        outputs
    }
}
