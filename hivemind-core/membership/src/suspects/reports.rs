//! Finds the suspects in the failure reports that a voter receives.
//!
//! The leader removes a member only on fresh reports. Here a report counts until its sender's next
//! turn, which is minutes away in a large cluster. A withdrawal can get lost, so a member stops
//! being a suspect when half of its reporters have withdrawn.

use std::collections::BTreeMap;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use super::{are_neighbors, can_be_suspect};
use crate::context::Context;
use crate::protocol::message::{FailureReport, REPORT_TURN};

/// A single reporter may be partitioned, or malicious.
const MIN_REPORTERS: usize = 2;

#[derive(Debug, Default)]
pub(super) struct Reports(BTreeMap<NodeId, ReportedMember>);

#[derive(Debug, Default)]
struct ReportedMember {
    /// The last report of each reporter since this voter has heard the member.
    reports: BTreeMap<NodeId, Report>,
    first_reported_at: Time,
    heard_at: Option<Time>,
}

#[derive(Debug)]
struct Report {
    received_at: Time,
    is_withdrawn: bool,
}

impl ReportedMember {
    fn reporters(&self) -> impl Iterator<Item = NodeId> {
        let standing = self
            .reports
            .iter()
            .filter(|(_, report)| !report.is_withdrawn);
        standing.map(|(reporter, _)| *reporter)
    }

    fn is_heard(&self, ctx: &Context<'_>) -> bool {
        let window = ctx.settings.control.failure_report_window;
        self.heard_at
            .is_some_and(|at| ctx.now.time.since(at) <= window)
    }
}

impl Reports {
    /// Adds a report, which replaces the previous one of its sender.
    pub(super) fn add(
        &mut self,
        reporter: NodeId,
        report: &FailureReport,
        state: &ClusterState,
        ctx: &Context<'_>,
    ) {
        self.withdraw_all(reporter, state);
        for &node in &report.failed {
            // Only voters and neighbors probe a member, so no other sender can know its state.
            let can_know = state.is_voter(reporter) || are_neighbors(reporter, node, state);
            if !can_know || node == ctx.node || !can_be_suspect(node, state) {
                continue;
            }
            let member = self.0.entry(node).or_default();
            // A recent frame proves that its machine runs, and the report may be older.
            if member.is_heard(ctx) {
                continue;
            }
            if member.reports.is_empty() {
                member.first_reported_at = ctx.now.time;
            }
            let report = Report {
                received_at: ctx.now.time,
                is_withdrawn: false,
            };
            member.reports.insert(reporter, report);
        }
    }

    /// A report about a former neighbor stands, because its sender no longer probes that member.
    fn withdraw_all(&mut self, reporter: NodeId, state: &ClusterState) {
        let withdraw = |member: &mut ReportedMember| {
            if let Some(report) = member.reports.get_mut(&reporter) {
                report.is_withdrawn = true;
            }
        };
        if state.is_voter(reporter) {
            self.0.values_mut().for_each(withdraw);
        } else if let Some((_, home)) = state.neighborhood_of(reporter) {
            for neighbor in &home.members {
                if let Some(member) = self.0.get_mut(neighbor) {
                    withdraw(member);
                }
            }
        }
    }

    pub(super) fn record_frame(&mut self, sender: NodeId, now: Time) {
        if let Some(member) = self.0.get_mut(&sender) {
            member.reports.clear();
            member.heard_at = Some(now);
        }
    }

    /// Forgets the reports whose senders have missed two turns.
    pub(super) fn expire(&mut self, state: &ClusterState, ctx: &Context<'_>) {
        let ttl = REPORT_TURN * 2 * state.turns_at_voters() as u32;
        self.0.retain(|node, member| {
            member
                .reports
                .retain(|_, report| ctx.now.time.since(report.received_at) <= ttl);
            can_be_suspect(*node, state) && (!member.reports.is_empty() || member.is_heard(ctx))
        });
    }

    /// The members with enough reports for a probe of their ports.
    pub(super) fn credible(&self, state: &ClusterState) -> impl Iterator<Item = NodeId> {
        let credible = self.0.iter().filter(|(_, member)| {
            let reporters = member.reporters().count();
            let are_enough = reporters >= MIN_REPORTERS || is_reported_by_quorum(member, state);
            are_enough && reporters * 2 > member.reports.len()
        });
        credible.map(|(node, _)| *node)
    }

    pub(super) fn lost_by_quorum<'a>(
        &'a self,
        leader: NodeId,
        state: &'a ClusterState,
    ) -> impl Iterator<Item = (NodeId, Time)> {
        let lost = self.0.iter().filter(move |(_, member)| {
            is_reported_by_quorum(member, state) && member.reporters().any(|node| node == leader)
        });
        lost.map(|(node, member)| (*node, member.first_reported_at))
    }
}

fn is_reported_by_quorum(member: &ReportedMember, state: &ClusterState) -> bool {
    let voters = member.reporters().filter(|node| state.is_voter(*node));
    voters.count() * 2 > state.voters().count()
}
