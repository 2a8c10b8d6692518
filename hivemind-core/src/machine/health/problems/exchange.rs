//! Tells the voters the problems of this node, and lists those of the whole cluster.
//!
//! Each member reports its own problems to the voters, which keep them in memory for a limited
//! time. So a voter can list all problems at once. Any other node asks the voters, and lists only
//! its own problems if none of them responds in time.

use std::sync::Arc;

use hivemind_membership::context::{Context, DropReason, Report};
use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::suspects::Suspects;
use hivemind_types::{Outage, ProblemList, ProblemSubject, QUORUM_PROBLEM, SymptomReport};

use super::maintenance::excuse_stopped_hosts;
use super::monitor::{MAX_LISTED, ProblemMonitor, limit_report};
use super::outages::SilentHostList;
use crate::cluster_state::ClusterState;
use crate::ids::{NodeId, NodeName, RequestId};
use crate::machine::effect_queue::EffectQueue;
use crate::machine::interface::effect::Reply;
use crate::machine::{Machine, Phase};
use crate::node_message::NodeMessage;
use crate::node_message::symptoms::{LastingSymptom, SymptomsMessage};
use crate::problem::{MAX_PROBLEMS, ProblemKind};
use crate::time::Now;
use crate::view::View;

impl Machine {
    pub(crate) fn problem_exchange(&mut self) -> ProblemExchange<'_> {
        ProblemExchange {
            ctx: context!(self),
            now: self.now,
            name: &self.profile.name,
            phase: self.phase,
            is_degraded: self.condition_monitor.condition().degraded,
            home_voter: self.sites.home_voter(),
            state: self.event_log.as_ref().map(EventLog::cluster_state),
            view: self.views.current().map(Arc::as_ref),
            control: self.control.as_deref(),
            suspects: &self.suspects,
            monitor: &mut self.problems,
            effects: &mut self.effects,
        }
    }
}

/// Sends and receives the messages about problems.
pub(crate) struct ProblemExchange<'a> {
    ctx: Context<'a>,
    /// This node's own clock. That of `ctx` is earlier if most members contradict it.
    now: Now,
    name: &'a NodeName,
    phase: Phase,
    is_degraded: bool,
    home_voter: Option<NodeId>,
    state: Option<&'a ClusterState>,
    view: Option<&'a View>,
    control: Option<&'a ControlPlane>,
    suspects: &'a Suspects,
    monitor: &'a mut ProblemMonitor,
    effects: &'a mut EffectQueue,
}

impl ProblemExchange<'_> {
    /// Sends what is due after a check of this node's problems.
    pub(super) fn tick(&mut self) {
        self.expire_requests();
        // Until its membership is confirmed, this node may know outdated members and voters.
        if self.phase == Phase::Member
            && let Some(state) = self.state
        {
            self.ping_silent_members(state);
            self.report(state);
        }
    }

    fn ping_silent_members(&mut self, state: &ClusterState) {
        // A partitioned member has a problem of its own, and returns automatically.
        let should_respond =
            |node| state.is_member(node) && !state.is_cut_off(node) && !state.is_dormant(node);
        for node in self.monitor.due_pings(should_respond, self.now.time) {
            self.ctx.ping(node, 0);
        }
    }

    /// Sends the problems of this node to the voters, if a report is due.
    fn report(&mut self, state: &ClusterState) {
        let own = self.ctx.node;
        let home_voter = self.home_voter;
        // A ship without a home voter has no link. It reports when the link returns.
        if state.is_aboard(own) && home_voter.is_none() {
            return;
        }
        let is_large = state.turns_at_voters() > 1;
        let Some(symptoms) = self
            .monitor
            .report(is_large || home_voter.is_some(), self.now.time)
        else {
            return;
        };
        let mut voters: Vec<NodeId> = state
            .voters()
            .filter(|voter| *voter != own && home_voter.is_none_or(|home| home == *voter))
            .collect();
        // In a large cluster, each report needs a new connection. The voter passes it on.
        if is_large {
            voters = self.ctx.rng.sample(&voters, 1);
        }
        self.send_symptoms(&voters, SymptomsMessage::Report(symptoms));
    }

    fn send_symptoms(&mut self, recipients: &[NodeId], message: SymptomsMessage) {
        // Version 0.1.5 sends an empty message in the shorter form.
        let message = if message.is_empty() {
            NodeMessage::Problems(message.texts())
        } else {
            NodeMessage::Symptoms(message)
        };
        for &node in recipients {
            self.ctx.transmit(node, Channel::Ordered, message.clone());
        }
    }

    /// Responds to a request of the driver, or asks the voters.
    pub(crate) fn list(&mut self, request: RequestId) {
        if self.knows_all_problems() {
            return self.reply_with_problems(&[request], self.known_problems(MAX_LISTED));
        }
        self.monitor.wait_for_answer(request, self.now.time);
        let voters: Vec<NodeId> = self.state.iter().flat_map(|state| state.voters()).collect();
        self.send_symptoms(&voters, SymptomsMessage::Request);
    }

    /// Responds to the requests for which no voter has sent a list in time.
    fn expire_requests(&mut self) {
        let expired = self
            .monitor
            .take_expired(&self.ctx.timers.links, self.now.time);
        if !expired.is_empty() {
            self.reply_with_problems(
                &expired,
                ProblemList {
                    is_complete: false,
                    ..self.known_problems(MAX_LISTED)
                },
            );
        }
    }

    fn reply_with_problems(&mut self, requests: &[RequestId], mut list: ProblemList) {
        // No member reports this kind to others, so it is from this node, or from the voter that
        // has responded. If that voter has no quorum either, the link of a ship is not the cause.
        let without_quorum = list
            .reports
            .iter()
            .filter(|report| report.symptom.kind == ProblemKind::NoQuorum);
        if let Some(report) = without_quorum
            .max_by_key(|report| (report.id() == QUORUM_PROBLEM, report.member == *self.name))
        {
            list.outages.push(Outage {
                report: report.clone(),
                lost: [ProblemSubject::Cluster].into(),
                part_of: None,
                is_lasting: true,
            });
        }
        for &request in requests {
            self.effects.reply(request, Reply::Problems(list.clone()));
        }
    }

    fn knows_all_problems(&self) -> bool {
        self.state_as_voter().is_some() && self.monitor.is_complete(self.now.time)
    }

    /// What this node knows without asking, with at most `own_limit` problems of its own.
    fn known_problems(&self, own_limit: usize) -> ProblemList {
        let Some((state, control)) = self.state_as_voter().zip(self.control) else {
            return ProblemList {
                reports: self.own_reports(),
                outages: Vec::new(),
                is_complete: false,
            };
        };
        let leader = control.leader().and_then(|leader| state.member(leader));
        let planned =
            self.monitor
                .planned_stops(self.ctx.node, state, control, self.is_degraded, self.now);
        let mut silent = SilentHostList::new(
            state,
            control,
            self.suspects,
            &self.monitor.missed_aboard(state, self.now.time),
            |host| planned.is_away(host),
            self.now,
        );
        if let Some(view) = self.view {
            silent.add_hidden_sites(view);
        }
        let reporter = leader.map_or(self.name, |leader| &leader.name);
        let mut outages = silent.outages(reporter);
        outages.extend(planned.outages(reporter));
        outages.sort_by_cached_key(|outage| {
            (outage.part_of.is_some(), outage.report.symptom.is_notice())
        });
        let is_complete = self.knows_all_problems()
            && outages.get(MAX_LISTED).is_none_or(|omitted| {
                omitted.part_of.is_some() || omitted.report.symptom.is_notice()
            });
        outages.truncate(MAX_LISTED);
        let reports = self
            .monitor
            .of_cluster(self.ctx.node, own_limit, state, self.now.time);
        let mut list = ProblemList {
            reports,
            outages,
            is_complete,
        };
        planned.excuse(&mut list);
        list
    }

    fn own_reports(&self) -> Vec<SymptomReport> {
        let own = self.monitor.own_up_to(MAX_LISTED).into_iter();
        own.map(|LastingSymptom { since, symptom }| SymptomReport {
            member: self.name.clone(),
            since,
            symptom,
        })
        .collect()
    }

    /// The cluster state, if this node is a voter.
    fn state_as_voter(&self) -> Option<&ClusterState> {
        self.control
            .filter(|control| ControlPlane::is_voter_or_learner(control))?;
        self.state.filter(|state| state.is_voter(self.ctx.node))
    }

    /// Stores the problems of a member, if this node is a voter and has capacity. Returns whether
    /// it did.
    fn store_report(&mut self, member: NodeId, symptoms: Vec<LastingSymptom>) -> bool {
        if self.state_as_voter().is_none() {
            return false;
        }
        let is_stored = self.monitor.on_report(member, symptoms, self.now.time);
        if !is_stored {
            self.ctx
                .report(Report::Limit("members whose problems a voter keeps"));
        }
        is_stored
    }

    /// Handles messages about problems.
    ///
    /// # Errors
    /// The reason why the message was dropped.
    pub(crate) fn handle_message(
        &mut self,
        from: NodeId,
        message: SymptomsMessage,
    ) -> Result<(), DropReason> {
        match message {
            SymptomsMessage::Report(symptoms) => {
                let symptoms = limit_report(symptoms);
                let is_news = !symptoms.is_empty() || self.monitor.has_report_of(from);
                if self.store_report(from, symptoms.clone()) && is_news {
                    let voters = self.state.iter().flat_map(|state| state.voters());
                    let others: Vec<NodeId> = voters
                        .filter(|voter| ![self.ctx.node, from].contains(voter))
                        .collect();
                    self.send_symptoms(
                        &others,
                        SymptomsMessage::Forwarded {
                            member: from,
                            symptoms,
                        },
                    );
                }
            }
            SymptomsMessage::Forwarded { member, symptoms } => {
                // Another sender is not at fault: it may be a voter by an event that this node does
                // not have yet.
                if self
                    .state_as_voter()
                    .is_some_and(|state| state.is_voter(from))
                {
                    self.store_report(member, limit_report(symptoms));
                }
            }
            SymptomsMessage::Request if self.knows_all_problems() => {
                let mut list = self.known_problems(MAX_PROBLEMS);
                // A ship must not pay for the voyages of all others.
                if self
                    .state_as_voter()
                    .is_some_and(|state| state.is_aboard(from))
                {
                    list.reports.retain(|report| !report.symptom.is_notice());
                    list.outages
                        .retain(|outage| !outage.report.symptom.is_notice());
                }
                self.send_symptoms(&[from], SymptomsMessage::Response(list));
            }
            // The requester has asked all voters, and another one may know more.
            SymptomsMessage::Request => {}
            SymptomsMessage::Response(mut list) => {
                let is_from_voter = self.state.is_some_and(|state| state.is_voter(from));
                if !is_from_voter || list.reports.len().max(list.outages.len()) > MAX_LISTED {
                    return Err(DropReason::Invalid(
                        "a list of problems from a node that is not a voter, or a list that is too long",
                    ));
                }
                // The voters may not know the latest problems of this node yet.
                list.reports.retain(|report| report.member != *self.name);
                list.reports.extend(self.own_reports());
                excuse_stopped_hosts(&mut list);
                list.reports
                    .sort_by_cached_key(|report| (report.since, report.member.clone()));
                let waiting = self.monitor.take_waiting();
                if !waiting.is_empty() {
                    self.reply_with_problems(&waiting, list);
                }
            }
        }
        Ok(())
    }
}
