//! Passes messages, timers and requests about runs to their components, with the data of the region
//! and of the cluster that these need.

use std::sync::Arc;

use hivemind_membership::context::{Context, DropReason};
use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;
use hivemind_membership::protocol::message::RunsMessage;
use hivemind_membership::swim::Membership;
use hivemind_records::wire;

use crate::cluster_state::ClusterState;
use crate::groups::{AccessRules, Call, Groups};
use crate::ids::{NodeId, RequestId};
use crate::machine::effect_queue::EffectQueue;
use crate::machine::requests::control_plane::ProposalOrigin;
use crate::machine::{Effect, Machine, Phase, Reply};
use crate::regions::GLOBAL;
use crate::runs::{OutputRequest, Runs, VacatedNames, VoterView, answer_request, send_response};
use crate::time::Timestamp;
use crate::view::View;
use crate::wire::access::PresentedSecret;
use crate::wire::control_operation::ControlOperation;
use crate::wire::region::RegionName;
use crate::wire::run_order::{QuestionError, RunQuestion, RunResponse};

/// Identifies the proposals of the dispatcher among those of the driver.
pub(crate) const DISPATCHER_REQUEST: RequestId = RequestId(u64::MAX);

impl Machine {
    pub(crate) fn run_router(&mut self) -> RunRouter<'_> {
        let state = self.event_log.as_ref().map(EventLog::cluster_state);
        let view = self.views.current().map(Arc::as_ref);
        let is_current = self.phase == Phase::Member && !self.condition_monitor.condition().stale;
        let voter = match (self.control.as_deref(), state, view) {
            (Some(control), Some(state), Some(view)) if is_current && state.is_full() => {
                voter_view(control, state, view, &self.groups, &self.membership)
            }
            _ => None,
        };
        RunRouter {
            ctx: context!(self),
            wall: self.now.wall,
            phase: self.phase,
            state,
            view,
            voter,
            control: self.control.as_deref(),
            runs: &mut self.runs,
            effects: &mut self.effects,
        }
    }

    /// Lets the dispatcher take its next step, and proposes what it has decided.
    pub(crate) fn dispatch_runs(&mut self) {
        let mut router = self.run_router();
        let Some(view) = router.voter else {
            return router.runs.dispatcher.pause();
        };
        if let Some(operation) = router.runs.dispatcher.handle_timer(view, &mut router.ctx) {
            let call = Call {
                request: DISPATCHER_REQUEST,
                has_extended_timeout: false,
            };
            self.groups.propose(
                call,
                GLOBAL,
                wire::encode_operation(&operation).into(),
                &context!(self),
            );
        }
        if let Some(through) = self.runs.dispatcher.take_settled_departure() {
            self.propose(
                ControlOperation::ConfirmRunsEnded { through },
                ProposalOrigin::Node,
            );
        }
    }
}

/// `None` unless this voter has a replica of the region `global`, and knows its leader.
fn voter_view<'a>(
    control: &'a ControlPlane,
    cluster_state: &'a ClusterState,
    node_view: &'a View,
    groups: &'a Groups,
    membership: &'a Membership,
) -> Option<VoterView<'a>> {
    Some(VoterView {
        runs: groups.overview().runs(GLOBAL)?,
        leader: groups.overview().leader(GLOBAL)?,
        cluster_state,
        unreachable: membership.unreachable(),
        node_view,
        vacated: control.state().map(|state| VacatedNames {
            names: &state.admission.ephemeral.vacated_names,
            index: state.cluster_state.position().index,
        }),
    })
}

/// The components of runs, with what they may read of the node.
pub(crate) struct RunRouter<'a> {
    ctx: Context<'a>,
    /// This node's own clock. That of `ctx` is earlier if most members contradict it.
    wall: Timestamp,
    phase: Phase,
    state: Option<&'a ClusterState>,
    view: Option<&'a View>,
    /// `None` unless this node is a voter with a current replica of the region.
    voter: Option<VoterView<'a>>,
    control: Option<&'a ControlPlane>,
    runs: &'a mut Runs,
    effects: &'a mut EffectQueue,
}

impl RunRouter<'_> {
    /// Lets the dispatcher notice changes of the runs and of the members.
    pub(crate) fn observe(&mut self) {
        match self.voter {
            Some(view) => self.runs.dispatcher.observe(view, &mut self.ctx),
            None => self.runs.dispatcher.pause(),
        }
    }

    /// Asks this node if it can respond, otherwise another voter.
    pub(crate) fn ask(
        &mut self,
        request: RequestId,
        question: RunQuestion,
        credential: Option<PresentedSecret>,
    ) {
        let own = self.ctx.node;
        // Only a member knows the current voters.
        let state = if self.phase == Phase::Member {
            self.state
        } else {
            None
        };
        let is_usable = |voter: &NodeId| {
            *voter != own && state.is_some_and(|state| !state.restarting().contains_key(voter))
        };
        let others: Vec<NodeId> = state
            .iter()
            .flat_map(|state| state.voters())
            .filter(is_usable)
            .collect();
        let home_voter = self.view.and_then(|view| view.home_voter_of(own));
        match self
            .voter
            .map(|_| own)
            .or(home_voter)
            .or_else(|| self.ctx.rng.sample(&others, 1).pop())
        {
            Some(voter) => {
                self.runs
                    .requests
                    .ask(request, voter, question, credential, &mut self.ctx)
            }
            None => self.effects.reply(
                request,
                Reply::Runs(RunResponse::Failed(QuestionError::NoAnswer)),
            ),
        }
    }

    fn finish_request(&mut self, number: u64, response: RunResponse) {
        if let Some(requester) = self
            .runs
            .requests
            .original_requester(number)
            .filter(|requester| *requester != self.ctx.node)
        {
            return send_response(requester, (requester, number), response, &mut self.ctx);
        }
        for request in self.runs.requests.finish(number) {
            self.effects.reply(request, Reply::Runs(response.clone()));
        }
    }

    pub(crate) fn expire_request(&mut self, number: u64) {
        for request in self.runs.requests.expire(number, &mut self.ctx) {
            self.effects.reply(
                request,
                Reply::Runs(RunResponse::Failed(QuestionError::NoAnswer)),
            );
        }
    }

    /// On a voter: responds to the request of a member, or forwards it to the home voter of its
    /// target.
    fn serve_request(
        &mut self,
        from: NodeId,
        number: u64,
        question: RunQuestion,
        credential: Option<PresentedSecret>,
    ) {
        // A replica that may be outdated must not respond. The requester times out.
        let Some(view) = self.voter else {
            return;
        };
        let mut rules = AccessRules::of(view.cluster_state).for_region(RegionName::GLOBAL);
        rules.set_time(self.wall);
        let Some(access) = rules.access(from, credential.as_ref()) else {
            return;
        };
        let enrolled = || {
            self.control
                .iter()
                .filter_map(|control| control.enrolled_keys())
                .flatten()
                .collect()
        };

        if let Some(forwarded) = answer_request(
            (from, number),
            question,
            &access,
            view,
            enrolled,
            &mut self.ctx,
        ) {
            self.runs
                .requests
                .pass_on(forwarded, credential, &mut self.ctx);
        }
    }

    /// # Errors
    /// The reason why the message was dropped.
    pub(crate) fn handle_message(
        &mut self,
        from: NodeId,
        message: RunsMessage,
    ) -> Result<(), DropReason> {
        let Some(cluster_state) = self.state else {
            return Ok(());
        };
        let own = self.ctx.node;
        let is_from_voter = from == own || cluster_state.raft_members().contains_key(&from);
        match message {
            RunsMessage::Steps {
                voter,
                id,
                run,
                steps,
            } => {
                let order = self.runs.relay.handle_steps(
                    (from, voter),
                    (id, run),
                    steps,
                    cluster_state,
                    &mut self.ctx,
                );
                if let Some(order) = order.map_err(DropReason::Invalid)? {
                    self.effects.push(Effect::Order(order));
                }
            }
            RunsMessage::Reports { voter, reports } if voter == own => {
                if let Some(view) = self.voter {
                    self.runs
                        .dispatcher
                        .handle_reports(from, reports, view, &mut self.ctx);
                }
            }
            RunsMessage::Reports { voter, reports } if cluster_state.is_voter(voter) => {
                self.runs
                    .relay
                    .collect((from, voter), reports, &mut self.ctx);
            }
            RunsMessage::Question {
                number,
                question,
                credential,
            } => self.serve_request(from, number, question, credential),
            RunsMessage::ReadOutput {
                asker: requester,
                number,
                nonce,
                offset,
            } if is_from_voter => {
                self.effects.push(Effect::ReadOutput(OutputRequest {
                    nonce,
                    offset,
                    voter: from,
                    asker: requester,
                    number,
                }));
            }
            RunsMessage::Response {
                asker: requester,
                number,
                response,
            } => {
                let is_output = matches!(
                    response,
                    RunResponse::Output(_) | RunResponse::Failed(QuestionError::NoOutput)
                );
                let is_for_voter = is_output && self.control.is_some();
                if requester == own && (is_from_voter || is_for_voter) {
                    self.finish_request(number, response);
                } else if is_for_voter {
                    send_response(requester, (requester, number), response, &mut self.ctx);
                }
            }
            // This node may not know a new voter yet.
            RunsMessage::Reports { .. } | RunsMessage::ReadOutput { .. } => {}
        }
        Ok(())
    }
}
