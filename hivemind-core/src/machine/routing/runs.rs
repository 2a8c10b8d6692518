//! Passes messages, timers and requests about runs to their components, with the data of the region
//! and of the cluster that these need.

use hivemind_membership::context::DropReason;
use hivemind_membership::protocol::message::RunsMessage;
use hivemind_records::internal::wire;

use crate::groups::AccessRules;
use crate::groups::Call;
use crate::ids::{NodeId, RequestId};
use crate::machine::requests::control_plane::ProposalOrigin;
use crate::machine::{Effect, Machine, Phase, Reply};
use crate::regions::GLOBAL;
use crate::runs::{OutputRequest, VacatedNames, VoterView, answer_request, send_response};
use crate::wire::access::PresentedSecret;
use crate::wire::control_operation::ControlOperation;
use crate::wire::region::RegionName;
use crate::wire::run_order::{QuestionError, RunQuestion, RunResponse};

/// Identifies the proposals of the dispatcher among those of the driver.
pub(crate) const DISPATCHER_REQUEST: RequestId = RequestId(u64::MAX);

/// The [`VoterView`] of a [`Machine`], if it is a voter with a current copy of the region.
macro_rules! voter_view {
    ($machine:expr) => {{
        let is_current = $machine.control.is_some()
            && $machine.phase == Phase::Member
            && !$machine.condition_monitor.condition().stale;
        let cluster_state = $machine
            .event_log
            .as_ref()
            .filter(|_| is_current)
            .map(|log| log.cluster_state());
        cluster_state
            .filter(|state| state.is_full())
            .and_then(|cluster_state| {
                let (runs, leader) = $machine
                    .groups
                    .overview()
                    .runs(GLOBAL)
                    .zip($machine.groups.overview().leader(GLOBAL))?;
                let vacated = $machine
                    .control
                    .as_ref()?
                    .state()
                    .map(|state| VacatedNames {
                        names: &state.admission.ephemeral.vacated_names,
                        index: state.cluster_state.position().index,
                    });
                let node_view = $machine.views.current()?;
                Some(VoterView {
                    runs,
                    cluster_state,
                    unreachable: $machine.membership.unreachable(),
                    node_view,
                    leader,
                    vacated,
                })
            })
    }};
}

impl Machine {
    /// Lets the dispatcher notice changes of the runs and of the members.
    pub(crate) fn observe_runs(&mut self) {
        match voter_view!(self) {
            Some(view) => self.runs.dispatcher.observe(view, &mut context!(self)),
            None => self.runs.dispatcher.pause(),
        }
    }

    pub(crate) fn dispatch_runs(&mut self) {
        let Some(view) = voter_view!(self) else {
            return self.runs.dispatcher.pause();
        };
        if let Some(operation) = self.runs.dispatcher.handle_timer(view, &mut context!(self)) {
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

    /// Asks this node if it can answer, otherwise another voter.
    pub(crate) fn ask_about_runs(
        &mut self,
        request: RequestId,
        question: RunQuestion,
        credential: Option<PresentedSecret>,
    ) {
        let own = self.node();
        let state = self
            .event_log
            .as_ref()
            .filter(|_| self.phase == Phase::Member)
            .map(|log| log.cluster_state());
        let is_usable = |voter: &NodeId| {
            *voter != own && state.is_some_and(|state| !state.restarting().contains_key(voter))
        };
        let others: Vec<NodeId> = state
            .iter()
            .flat_map(|state| state.voters())
            .filter(is_usable)
            .collect();
        let home_voter = self
            .views
            .current()
            .and_then(|view| view.home_voter_of(own));
        match voter_view!(self)
            .map(|_| own)
            .or(home_voter)
            .or_else(|| self.rng.sample(&others, 1).pop())
        {
            Some(voter) => {
                self.runs
                    .requests
                    .ask(request, voter, question, credential, &mut context!(self))
            }
            None => self.effects.reply(
                request,
                Reply::Runs(RunResponse::Failed(QuestionError::NoAnswer)),
            ),
        }
    }

    fn finish_run_request(&mut self, number: u64, response: RunResponse) {
        if let Some(requester) = self
            .runs
            .requests
            .original_requester(number)
            .filter(|requester| *requester != self.node())
        {
            return send_response(
                requester,
                (requester, number),
                response,
                &mut context!(self),
            );
        }
        for request in self.runs.requests.finish(number) {
            self.effects.reply(request, Reply::Runs(response.clone()));
        }
    }

    pub(crate) fn expire_run_request(&mut self, number: u64) {
        for request in self.runs.requests.expire(number, &mut context!(self)) {
            self.effects.reply(
                request,
                Reply::Runs(RunResponse::Failed(QuestionError::NoAnswer)),
            );
        }
    }

    /// On a voter: answers the request of a member, or forwards it to the home voter of its target.
    fn serve_run_request(
        &mut self,
        from: NodeId,
        number: u64,
        question: RunQuestion,
        credential: Option<PresentedSecret>,
    ) {
        let Some(view) = voter_view!(self) else {
            return;
        };
        let mut rules = AccessRules::of(view.cluster_state).for_region(RegionName::GLOBAL);
        rules.set_time(self.now.wall);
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
        let mut ctx = context!(self);
        if let Some(forwarded) =
            answer_request((from, number), question, &access, view, enrolled, &mut ctx)
        {
            self.runs.requests.pass_on(forwarded, credential, &mut ctx);
        }
    }

    /// # Errors
    /// The reason why the message was dropped.
    pub(crate) fn handle_runs_message(
        &mut self,
        from: NodeId,
        message: RunsMessage,
    ) -> Result<(), DropReason> {
        let Some(cluster_state) = self.event_log.as_ref().map(|log| log.cluster_state()) else {
            return Ok(());
        };
        let own = self.node();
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
                    &mut context!(self),
                );
                if let Some(order) = order.map_err(DropReason::Invalid)? {
                    self.effects.push(Effect::Order(order));
                }
            }
            RunsMessage::Reports { voter, reports } if voter == own => {
                if let Some(view) = voter_view!(self) {
                    self.runs
                        .dispatcher
                        .handle_reports(from, reports, view, &mut context!(self));
                }
            }
            RunsMessage::Reports { voter, reports } if cluster_state.is_voter(voter) => {
                self.runs
                    .relay
                    .collect((from, voter), reports, &mut context!(self));
            }
            RunsMessage::Question {
                number,
                question,
                credential,
            } => self.serve_run_request(from, number, question, credential),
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
                    self.finish_run_request(number, response);
                } else if is_for_voter {
                    send_response(
                        requester,
                        (requester, number),
                        response,
                        &mut context!(self),
                    );
                }
            }
            // This node may not know a new voter yet.
            RunsMessage::Reports { .. } | RunsMessage::ReadOutput { .. } => {}
        }
        Ok(())
    }
}
