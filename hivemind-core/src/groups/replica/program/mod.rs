//! Runs the code of an application beside its Raft group, so that a slow query, clone or restore
//! causes no election.
//!
//! The state of an application serves one thread at a time. So these take turns, in this order:
//!
//! 1. A job does the [preparation](ReplicatedData::preparation): it restores a snapshot, or
//!    separates the state from its clones.
//! 2. The worker of the group applies some commands.
//! 3. A job responds to queries, until the next tick.
//!
//! During a job, the replica stores entries, commits and votes as usual. Only the commands wait.
//! That is safe, because Raft lets a state lag behind its log, and a read waits for the entries
//! before it.

mod change_waits;
mod query_batch;

use std::collections::VecDeque;
use std::time::Duration;

use hivemind_raft::{JobResult, RaftGroup, StateMachine as _};
use hivemind_records::query_queue::{Asker, MAX_WAITING};

use self::change_waits::ChangeWaits;
pub use self::change_waits::{GRANTED_STREAM, StateMark};
use hivemind_membership::context::Context;
use hivemind_membership::protocol::message::GroupRequest;

use self::query_batch::QueryBatch;
use super::ReplicaOutput;
use crate::groups::channel::MAX_REQUEST_TIME;
use crate::groups::state::replicated_state::ReplicatedState;
use crate::groups::{AccessRules, ReplicatedData};
use crate::ids::NodeId;
use crate::time::Time;

/// A job that takes longer may never end. The replica then counts as stalled, and leaves its work
/// to the other voters.
pub(crate) const MAX_JOB_TIME: Duration = Duration::from_secs(30);
/// The size of the commands in one turn, in bytes. Raft sends no heartbeat while they are applied.
const TURN_BYTES: usize = 256 << 10;

type Group<D> = RaftGroup<ReplicatedState<D>>;
type Outputs = VecDeque<ReplicaOutput>;

/// The turns of one replica. It has no use unless the data
/// [runs a program](ReplicatedData::RUNS_PROGRAM).
#[derive(Default)]
pub(crate) struct ProgramRunner {
    job: Option<JobResult<()>>,
    /// The queries of that job.
    batch: Option<QueryBatch>,
    /// The queries for later jobs.
    queries: VecDeque<(Asker, GroupRequest)>,
    waits: ChangeWaits,
    /// The time of the last tick.
    pub(crate) ticked_at: Option<Time>,
}

impl ProgramRunner {
    /// Takes a query. Its response follows once.
    pub(crate) fn ask(
        &mut self,
        requester: Asker,
        query: GroupRequest,
        outputs: &mut Outputs,
        now: Time,
    ) {
        if self.queries.len() + self.waits.len() >= MAX_WAITING {
            outputs.push_back(ReplicaOutput::no_answer(requester));
        } else if !self.waits.add(requester, &query, now) {
            self.queries.push_back((requester, query));
        }
    }

    /// Takes the results of the job, and decides whether the group may apply commands. Call this
    /// each time before it is processed.
    pub(crate) fn begin_turn<D: ReplicatedData>(
        &mut self,
        group: &mut Group<D>,
        may_use_data: bool,
        outputs: &mut Outputs,
        ctx: &mut Context<'_>,
    ) {
        match self.job.as_mut().and_then(JobResult::take) {
            Some(Ok(())) => {
                self.job = None;
                if let Some(mut batch) = self.batch.take() {
                    batch.close(&mut self.queries, outputs);
                    debug_assert!(
                        batch.give_up().next().is_none(),
                        "a job answers each query that it has begun"
                    );
                }
            }
            // The job keeps its turn, so that nothing uses the state until the replica has stopped.
            Some(Err(error)) => outputs.push_back(ReplicaOutput::Failed(error)),
            None => {}
        }
        group
            .backlog_mut()
            .set_hung(self.job_time(ctx.now.time) >= MAX_JOB_TIME);
        if !may_use_data {
            return;
        }
        if group.transfer().offered_state().is_some_and(is_prepared) {
            group.transfer_handler().accept_offer(ctx);
        }
        if self.job.is_none() && group.state().is_some_and(is_prepared) {
            group.backlog_mut().allow_commands(TURN_BYTES);
        }
    }

    /// Starts the next job. Call this each time after the group was processed. Returns false if it
    /// is the turn of the commands.
    pub(crate) fn end_turn<D: ReplicatedData>(
        &mut self,
        group: &mut Group<D>,
        may_use_data: bool,
        rules: &AccessRules,
        outputs: &mut Outputs,
        ctx: &Context<'_>,
    ) -> bool {
        group.backlog_mut().allow_commands(0);
        if group.stays_behind() {
            self.pass_queries_on(outputs);
        } else if let Some(state) = group.state() {
            let mark = StateMark {
                position: state.position(),
                time: state.log_time(),
                effects: state.effects(),
            };
            self.waits.answer(mark, rules, outputs, ctx);
        }
        if self.job.is_some() {
            return true;
        }
        let preparation = group
            .transfer()
            .offered_state()
            .into_iter()
            .chain(group.state())
            .find_map(|state| state.data.preparation());
        let (job, result) = if let Some(preparation) = preparation {
            JobResult::start(ctx.now.time, move |_| preparation())
        } else if let Some(state) = group.state()
            && !self.queries.is_empty()
            // With the data, the commands have just had their turn.
            && (may_use_data || !group.backlog().has_waiting_commands())
        {
            let (batch, work) = QueryBatch::take(
                &mut self.queries,
                state.data.clone(),
                rules.clone(),
                ctx.node,
            );
            self.batch = Some(batch);
            JobResult::start(ctx.now.time, move |_| {
                work();
                Ok(())
            })
        } else {
            return !group.backlog().has_waiting_commands();
        };
        self.job = Some(result);
        outputs.push_back(ReplicaOutput::Job(job));
        true
    }

    /// Ends the turn of the queries, and lets another voter lead if the job hangs.
    pub(crate) fn tick<D: ReplicatedData>(
        &mut self,
        group: &mut Group<D>,
        outputs: &mut Outputs,
        ctx: &mut Context<'_>,
    ) {
        self.ticked_at = Some(ctx.now.time);
        // If a replay has changed results, the former binary can still get them back from the log.
        let keeps_log = group
            .state()
            .is_some_and(|state| state.contradicts(ctx.node));
        group.snapshots_mut().keep_short_log(keeps_log);
        let job_time = self.job_time(ctx.now.time);
        if let Some(batch) = &mut self.batch {
            batch.close(&mut self.queries, outputs);
            // Earlier, its sender would take the query to the next voter, and make that hang too.
            if job_time >= MAX_REQUEST_TIME {
                outputs.extend(batch.give_up().map(ReplicaOutput::no_answer));
            }
        }
        if job_time >= MAX_JOB_TIME && group.is_leader() && !group.is_transferring_leadership() {
            let voters = group
                .state()
                .map(|state| state.configuration().incoming)
                .unwrap_or_default();
            let others: Vec<NodeId> = (&voters & &group.reachable_nodes(ctx))
                .into_iter()
                .filter(|node| *node != ctx.node)
                .collect();
            if let Some(successor) = ctx.rng.sample(&others, 1).pop() {
                group.transfer_leadership(successor);
            }
        }
    }

    /// What an operator must know about the code or the size of the state machine `name`.
    pub(crate) fn problem<D: ReplicatedData>(
        &self,
        group: &Group<D>,
        name: &str,
        now: Time,
    ) -> Option<String> {
        let title = format!("{} {name}", D::KIND);
        if self.job_time(now) < MAX_JOB_TIME {
            return group.snapshot_problem(&title, now);
        }
        let call = if self.batch.is_some() {
            "`query`"
        } else {
            "`clone` or `restore`"
        };
        Some(format!(
            "{title} applies no command on this host, because its {call} has run for more than {} s; if that does not end, correct the \
             program, and restart it",
            MAX_JOB_TIME.as_secs()
        ))
    }

    /// Gives up all queries. A job cannot be interrupted; its result is dropped.
    pub(crate) fn stop(mut self, outputs: &mut Outputs) {
        if let Some(batch) = &mut self.batch {
            batch.close(&mut self.queries, outputs);
            outputs.extend(batch.give_up().map(ReplicaOutput::no_answer));
        }
        self.pass_queries_on(outputs);
    }

    /// Whether a job has had the state since before the last tick. Encoding the state would wait
    /// for it, perhaps for ever.
    pub(crate) fn is_in_long_job(&self) -> bool {
        self.ticked_at
            .is_some_and(|tick| !self.job_time(tick).is_zero())
    }

    fn job_time(&self, now: Time) -> Duration {
        self.job
            .as_ref()
            .map_or(Duration::ZERO, |job| now.since(job.started_at))
    }

    /// Leaves the queries that have not begun to the other voters.
    fn pass_queries_on(&mut self, outputs: &mut Outputs) {
        outputs.extend(self.queries.drain(..).chain(self.waits.drain()).map(
            |(requester, query)| match requester {
                Asker::Driver(request) => ReplicaOutput::Unanswered { request, query },
                Asker::Node(_) => ReplicaOutput::no_answer(requester),
            },
        ));
    }
}

fn is_prepared<D: ReplicatedData>(state: &ReplicatedState<D>) -> bool {
    state.data.preparation().is_none()
}

/// The node whose permissions a query has.
fn sender_of(requester: Asker, own: NodeId) -> NodeId {
    if let Asker::Node(id) = requester {
        id.node
    } else {
        own
    }
}
