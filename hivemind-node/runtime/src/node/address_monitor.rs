//! Checks the addresses that nodes advertise. A host with a wrong address seems to work as long as
//! it connects to the others itself.
//!
//! Each node checks whether its machine still has its addresses. Voters also check whether each
//! member responds at them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::ops::Bound::{Excluded, Unbounded};
use std::time::Duration;

use hivemind_base::net::{is_local_address, is_private};
use hivemind_core::ids::{NodeId, PublicKey};
use hivemind_core::problem::ProblemKind;
use hivemind_core::view::View;
use hivemind_core::{ProblemSubject, Symptom};
use hivemind_transport::has_listener;
use tokio::time::sleep;

use crate::NodeHandle;
use crate::rpc::member_checks::answers_at;

/// The time between two checks. Each has one more member, those with new addresses, and all that
/// did not respond before.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// `hivemind problems` reports a member that does not respond after this number of checks. A failed
/// member is removed sooner.
const MIN_FAILURES: u32 = 3;
/// While this many members do not respond, no further ones are checked.
const MAX_SILENT: usize = 8;

/// Which members a voter checks.
struct MemberChecks {
    /// The position of the round robin over all members.
    last: NodeId,
    /// The members to check, each with its number of consecutive failures.
    failures: BTreeMap<NodeId, u32>,
    /// The addresses that do not count as new. `None` before the first check as a voter.
    known: Option<BTreeMap<NodeId, Vec<SocketAddr>>>,
    /// The members that have proved their key at their known addresses.
    verified: BTreeSet<NodeId>,
}

impl MemberChecks {
    /// Chooses the members of the next check.
    fn select(&mut self, view: &View) {
        let state = &view.cluster_state;
        if !state.is_voter(view.node) {
            self.failures.clear();
            return;
        }
        let is_checked = |node: &NodeId| {
            *node != view.node
                && state.is_member(*node)
                && state.can_connect(view.node, *node)
                && !view.has_failed(*node)
                && !view.unreachable.contains(node)
                && state.restarting_until(*node).is_none()
        };
        self.failures.retain(|node, _| is_checked(node));
        if self.failures.len() < MAX_SILENT {
            let members = state.members();
            let next = members
                .range((Excluded(self.last), Unbounded))
                .chain(members.iter())
                .find(|(node, _)| state.can_connect(view.node, **node));
            self.last = next.map_or(NodeId::NONE, |(node, _)| *node);
            if is_checked(&self.last) {
                self.failures.entry(self.last).or_default();
            }
        }
        // A round through a large cluster takes hours, and most wrong addresses are new.
        let members = || state.members().values();
        let known = self.known.get_or_insert_with(|| {
            members()
                .map(|member| (member.node, member.addresses.clone()))
                .collect()
        });
        known.retain(|node, addresses| {
            state
                .member(*node)
                .is_some_and(|member| member.addresses == *addresses)
        });
        self.verified.retain(|node| known.contains_key(node));
        let new = members()
            .filter(|member| !known.contains_key(&member.node) && is_checked(&member.node));
        for member in new
            .take(MAX_SILENT.saturating_sub(self.failures.len()))
            .collect::<Vec<_>>()
        {
            known.insert(member.node, member.addresses.clone());
            self.failures.entry(member.node).or_default();
        }
    }
}

pub(super) struct AddressMonitor {
    pub(super) handle: NodeHandle,
}

impl AddressMonitor {
    pub(super) async fn run(&self) {
        // Whether the machine has had all its addresses since the start of the node.
        let mut had_all = false;
        let mut checks = MemberChecks {
            last: NodeId::NONE,
            failures: BTreeMap::new(),
            known: None,
            verified: BTreeSet::new(),
        };
        loop {
            sleep(CHECK_INTERVAL).await;
            let Some(view) = self.handle.view() else {
                continue;
            };
            self.check_own_addresses(&mut had_all, &view).await;
            checks.select(&view);
            let problems = self.check_members(&mut checks, &view).await;
            self.handle.problems.report("addresses", problems);
        }
    }

    async fn check_own_addresses(&self, had_all: &mut bool, view: &View) {
        if let Some(member) = view.member(view.node) {
            let lost = self.lost_address(had_all, &member.addresses).await;
            let problem = lost.map(|ip| {
                format!(
                    "this machine does not have the address {ip}, at which the other \
                         hosts try to reach it; correct `addresses` in its settings, and restart \
                         the daemon. If the settings are already correct, no other host has \
                         heard of the change: add the new address of a voter to `seeds`, and \
                         restart the daemon"
                )
            });
            self.handle
                .set_problems_of("unreachable", ProblemKind::Unreachable, problem);
        }
    }

    async fn check_members(&self, checks: &mut MemberChecks, view: &View) -> Vec<Symptom> {
        let mut problems = Vec::new();
        for node in checks.failures.keys().copied().collect::<Vec<_>>() {
            let Some(member) = view.cluster_state.member(node) else {
                continue;
            };
            // A handshake costs fifty times the bytes of a probe.
            let still_listens =
                checks.verified.remove(&node) && has_any_listener(&member.addresses).await;
            if still_listens || self.answers(&member.addresses, member.key).await {
                checks.verified.insert(node);
                checks.failures.remove(&node);
                continue;
            }
            let count = checks.failures.entry(node).or_default();
            *count += 1;
            if *count >= MIN_FAILURES {
                let addresses: Vec<String> =
                    member.addresses.iter().map(ToString::to_string).collect();
                let message = format!(
                    "{} does not answer at {}, although it connects to others; change `addresses` in its settings, or its firewall. If it is \
                         behind NAT, set `behind_nat = true` in its settings, and restart it",
                    member.name,
                    addresses.join(", ")
                );
                let host = ProblemSubject::Host(member.name.to_string());
                problems.push(
                    Symptom::new(ProblemKind::Unreachable, "unreachable", message)
                        .about(host.clone())
                        .explained_by([host]),
                );
            }
        }
        problems
    }

    /// The first advertised address that this machine has lost. Private addresses can be translated
    /// on the way too (NAT), so an address that the machine never had counts only if nobody can
    /// reach it there.
    async fn lost_address(&self, had_all: &mut bool, addresses: &[SocketAddr]) -> Option<IpAddr> {
        let missing = addresses
            .iter()
            .find(|address| is_private(address.ip()) && !is_local_address(address.ip()));
        *had_all |= !addresses.is_empty() && missing.is_none();
        let missing = missing?;
        let is_reached = async || {
            self.handle.status().transport.accepted > 0
                || self
                    .answers(&[*missing], self.handle.identity().public())
                    .await
        };
        (*had_all || !is_reached().await).then_some(missing.ip())
    }

    /// Whether the member with this key responds at one of the addresses.
    async fn answers(&self, addresses: &[SocketAddr], key: PublicKey) -> bool {
        for address in addresses {
            if answers_at(
                &self.handle.identity(),
                *address,
                key,
                self.handle.transport.round_trip_to(&key),
            )
            .await
            {
                return true;
            }
        }
        false
    }
}

async fn has_any_listener(addresses: &[SocketAddr]) -> bool {
    for address in addresses {
        if has_listener(*address).await {
            return true;
        }
    }
    false
}
