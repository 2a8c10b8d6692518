//! Passes the steps of runs from a voter to this member and its neighbors, and their reports back.
//!
//! Steps and reports are signed. So a relay can delay or drop them, and nothing else. The voter
//! then retries the step through another member.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_membership::context::timers::Timer;
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::protocol::message::RunsMessage;

use crate::bounded_map::BoundedMap;
use crate::cluster_state::ClusterState;
use crate::ids::{Digest256, NodeId};
use crate::keys::Purpose;
use crate::wire::codec;
use crate::wire::run::{Progress, RunId, RunReport, SignedRun};
use crate::wire::run_order::{Order, SignedReport, SignedStep, Step};
use crate::wire::target_tree::TargetProof;

/// A relay collects reports for this long.
const BATCH_DELAY: Duration = Duration::from_millis(10);
/// The maximum number of reports of one neighbor in a batch. The voter asks again for further ones.
const MAX_SHARE: usize = 64;
/// The maximum number of reports in a batch. They fit in a frame.
const MAX_BATCH: usize = 4_096;
/// The maximum number of runs whose way back is remembered.
const MAX_ROUTES: usize = 1_024;

/// What a voter signs for a step.
pub(super) fn step_digest(
    id: RunId,
    run: &SignedRun,
    (target, step, proof, salt): (NodeId, Step, &TargetProof, u32),
) -> Digest256 {
    Purpose::RunStep.digest(&codec::encode(&(id, run, target, step, proof, salt)))
}

/// What a target signs for a report.
pub(super) fn report_digest(target: NodeId, report: &RunReport) -> Digest256 {
    Purpose::RunReport.digest(&codec::encode(&(target, report)))
}

#[derive(Debug, Default)]
pub(crate) struct Relay {
    /// By the nonce of a run: the member that passed on the last step for this node, and the voter
    /// that sent it.
    routes: BoundedMap<u128, (NodeId, NodeId), MAX_ROUTES>,
    /// The last steps that other members passed on. A member that retries one must not draw the
    /// reports to itself.
    relayed: BoundedMap<Digest256, (), MAX_ROUTES>,
    /// Reports that wait to be sent, by voter.
    batches: BTreeMap<NodeId, Vec<SignedReport>>,
}

impl Relay {
    /// Passes on the steps of other members. Returns the one of this node.
    ///
    /// # Errors
    /// The rule that the sender violated.
    pub(crate) fn handle_steps(
        &mut self,
        (from, voter): (NodeId, NodeId),
        (id, run): (RunId, Arc<SignedRun>),
        steps: Vec<SignedStep>,
        cluster_state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Result<Option<Order>, &'static str> {
        // This node may not know a new voter yet.
        if !cluster_state.is_voter(voter) {
            return Ok(None);
        }
        let Some(key) = cluster_state.member(voter).map(|voter| voter.key) else {
            return Ok(None);
        };
        let mut own = None;
        for step in steps {
            if step.target == ctx.node {
                own = Some(step);
            } else if from == voter {
                let message = RunsMessage::Steps {
                    voter,
                    id,
                    run: Arc::clone(&run),
                    steps: vec![step.clone()],
                };
                ctx.transmit(step.target, Channel::Ordered, message);
            }
        }
        let Some(SignedStep {
            target,
            step,
            proof,
            salt,
            signature,
        }) = own
        else {
            return Ok(None);
        };
        if from != voter {
            let digest = step_digest(id, &run, (target, step, &proof, salt));
            if self.relayed.get(&digest).is_some() {
                return Ok(None);
            }
            if !ctx.keys.verify(&key, &digest, &signature) {
                return Err("a step of a run without the signature of a voter");
            }
            self.relayed.insert(digest, ());
        }
        let nonce = run.request.nonce;
        self.routes.insert(nonce, (from, voter));
        if run.request.cluster != cluster_state.cluster() {
            self.report(
                RunReport {
                    id,
                    nonce,
                    progress: Progress::declined("the run was signed for another cluster"),
                },
                ctx,
            );
            return Ok(None);
        }
        Ok(Some(Order {
            id,
            run,
            proof,
            step,
        }))
    }

    /// Sends a report of this node back. If no step has arrived since its start, the response to
    /// the next one does that.
    pub(crate) fn report(&mut self, report: RunReport, ctx: &mut Context<'_>) {
        let Some(&(relay, voter)) = self.routes.get(&report.nonce) else {
            return;
        };
        let signature = ctx.keys.sign(&report_digest(ctx.node, &report));
        let reports = vec![SignedReport {
            target: ctx.node,
            report,
            signature,
        }];
        ctx.transmit(
            relay,
            Channel::Ordered,
            RunsMessage::Reports { voter, reports },
        );
    }

    /// Collects the reports of a neighbor for a voter.
    pub(crate) fn collect(
        &mut self,
        (from, voter): (NodeId, NodeId),
        reports: Vec<SignedReport>,
        ctx: &mut Context<'_>,
    ) {
        if self.batches.is_empty() {
            ctx.set_timer(BATCH_DELAY, Timer::RunReports);
        }
        let batch = self.batches.entry(voter).or_default();
        let is_valid = |signed: &SignedReport| {
            signed.target == from && signed.report.progress.is_within_limits()
        };
        let capacity = MAX_SHARE - batch.iter().filter(|signed| signed.target == from).count();
        batch.extend(
            reports
                .into_iter()
                .filter(is_valid)
                .take(capacity.min(MAX_BATCH - batch.len())),
        );
    }

    /// Sends the collected reports.
    pub(crate) fn flush(&mut self, ctx: &mut Context<'_>) {
        for (voter, reports) in std::mem::take(&mut self.batches) {
            ctx.transmit(
                voter,
                Channel::Ordered,
                RunsMessage::Reports { voter, reports },
            );
        }
    }
}
