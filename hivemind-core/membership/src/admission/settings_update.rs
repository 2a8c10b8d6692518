//! Tells the cluster which roles, vote and features this node has now, if that differs from its
//! membership.
//!
//! The cluster may refuse a role, the vote or the site, because the host was not admitted for it.
//! The node then announces the rest, shows the difference as a problem, and tries again from time
//! to time: an operator may have allowed it since.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_types::ids::SectionKind;
use hivemind_types::member_watch;
use hivemind_types::time::Time;
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::member_info::{MemberInfo, RoleSpec};
use hivemind_types::wire::region::RegionName;
use hivemind_types::wire::site::{Location, SiteName};

use super::own_membership::{NodeProfile, OwnMembership, declared_features};
use crate::context::Context;

/// The cluster may not have applied a proposal before this time is over.
const PROPOSAL_INTERVAL: Duration = Duration::from_secs(2);
/// After a refusal, everything is tried again this often.
const REFUSED_RETRY: Duration = Duration::from_secs(5);
/// A node that has watched the members keeps that role this long after its start, so that a
/// restart needs no quorum.
const WATCH_GRACE: Duration = Duration::from_secs(60);

/// When this node proposes its settings next, and which of them the cluster has refused.
#[derive(Debug, Default)]
pub struct SettingsUpdate {
    /// When the settings were first compared with the membership.
    first_at: Option<Time>,
    /// The earliest time of the next proposal.
    next_at: Time,
    /// When the cluster last refused something. `None` if it never did since the start.
    refused_at: Option<Time>,
    /// The roles that it refused.
    refused_roles: BTreeSet<SectionKind>,
    /// Whether it refused the change of the vote.
    is_vote_refused: bool,
    /// Whether it refused the change of the site.
    is_site_refused: bool,
    /// The site that the last such refusal named.
    fixed_site: Option<SiteName>,
    /// The site in the settings.
    wanted_site: Option<SiteName>,
}

impl SettingsUpdate {
    /// The command that makes the membership equal to the settings, without what was refused.
    pub fn next_command(
        &mut self,
        own: &OwnMembership<'_>,
        ctx: &Context<'_>,
    ) -> Option<ControlOperation> {
        let node = ctx.node;
        let now = ctx.now.time;
        let member = own.cluster_state?.member(node)?;
        if now < self.next_at {
            return None;
        }
        if self
            .refused_at
            .is_some_and(|refused_at| now.since(refused_at) >= REFUSED_RETRY)
        {
            self.refused_roles.clear();
            self.is_vote_refused = false;
            self.is_site_refused = false;
        }
        // The member keeps what it had instead of a refused change.
        let known = |name: &SectionKind| member.roles.iter().find(|role| role.name == *name);
        let admitted = |role: &RoleSpec| {
            if self.refused_roles.contains(&role.name) {
                known(&role.name).cloned()
            } else {
                Some(role.clone())
            }
        };
        let mut roles: Vec<RoleSpec> = own.profile.roles.iter().filter_map(admitted).collect();
        let may_watch_again = now.since(*self.first_at.get_or_insert(now)) < WATCH_GRACE
            && member_watch::is_watching(member, own.cluster_state?);
        if own.profile.watches_members || may_watch_again {
            roles.extend(member_watch::role(own.cluster_state?));
        }
        let voter_eligible = if self.is_vote_refused {
            member.voter_eligible
        } else {
            own.profile.voter_eligible
        };
        let mut features = declared_features(ctx.settings, own.cluster_state?.keeps_sites());
        self.wanted_site = ctx.settings.location().map(|location| location.site);
        if self.is_site_refused {
            Location::declare(
                Location::declared_in(&member.features).as_ref(),
                &mut features,
            );
        }
        if (&member.roles, member.voter_eligible, &member.features)
            == (&roles, voter_eligible, &features)
        {
            return None;
        }
        self.next_at = now + PROPOSAL_INTERVAL;
        Some(ControlOperation::UpdateMember {
            node,
            roles,
            voter_eligible,
            features,
        })
    }

    /// The cluster refused a proposal of this node.
    pub fn on_refused(&mut self, refusal: Refusal, now: Time) {
        match refusal {
            Refusal::RoleNotAdmitted { role } | Refusal::KindNotAdmitted { role, .. } => {
                self.refused_roles.insert(role);
            }
            Refusal::VoterNotAdmitted | Refusal::LastVoter { .. } => self.is_vote_refused = true,
            Refusal::SiteIsFixed { site } => {
                self.fixed_site = Some(site);
                self.is_site_refused = true;
            }
            _ => return,
        }
        self.refused_at = Some(now);
        self.next_at = now;
    }

    /// What the cluster does not admit, and what to do.
    pub fn problem(&self, profile: &NodeProfile, member: &MemberInfo) -> Option<String> {
        self.refused_at?;
        self.site_problem(member)
            .or_else(|| Self::role_problem(profile, member))
    }

    fn site_problem(&self, member: &MemberInfo) -> Option<String> {
        let wanted = self.wanted_site.as_ref().map(SiteName::as_str);
        // The cluster has accepted the site of the settings.
        if wanted == member.site() {
            return None;
        }
        let fixed = self.fixed_site.as_ref()?;
        let setting =
            wanted.map_or_else(|| "no site".to_owned(), |site| format!("the site {site}"));
        let option =
            wanted.map_or_else(|| "--any-site".to_owned(), |site| format!("--site {site}"));
        Some(format!(
            "the settings of this host have {setting}, but it is admitted only for the site {fixed}; set `site = \"{fixed}\"`, and restart it. \
             If it has moved, run on a voter: hivemind member set {} {option}",
            member.name
        ))
    }

    fn role_problem(profile: &NodeProfile, member: &MemberInfo) -> Option<String> {
        let name_of = |role: &RoleSpec| match RegionName::of_role(&role.name) {
            Some(region) => format!("the region {region}"),
            None => format!("the role {}", role.name),
        };
        let missing = profile
            .roles
            .iter()
            .filter(|role| !member.roles.contains(role))
            .map(name_of);
        let vote =
            (profile.voter_eligible && !member.voter_eligible).then(|| "the vote".to_owned());
        let missing: Vec<String> = missing.chain(vote).collect();
        if missing.is_empty() {
            let keeps_vote = member.voter_eligible && !profile.voter_eligible;
            let message = "this host is the only one that may vote, so it still does; first set `voter = true` on another host";
            return keeps_vote.then(|| message.to_owned());
        }
        let names = profile.roles.iter().map(|role| &role.name);
        let (regions, roles): (Vec<&SectionKind>, Vec<&SectionKind>) =
            names.partition(|name| RegionName::of_role(name).is_some());
        let mut command = format!("hivemind member set {}", profile.name);
        if !roles.is_empty() {
            command += &format!(
                " --roles {}",
                roles
                    .iter()
                    .map(|role| role.as_str())
                    .collect::<Vec<_>>()
                    .join(",")
            );
        }
        if !regions.is_empty() {
            let regions: Vec<String> = regions
                .into_iter()
                .filter_map(RegionName::of_role)
                .map(|region| region.to_string())
                .collect();
            command += &format!(" --regions {}", regions.join(","));
        }
        if profile.voter_eligible {
            command += " --voter";
        }
        Some(format!(
            "the settings of this host have {}, but the cluster does not allow that; run on a voter: {command}",
            missing.join(" and ")
        ))
    }
}
