//! Tells the rule for [completeness](crate::machine::health::completeness) how much this node has
//! of each source of its view.

use bytes::Bytes;
use hivemind_membership::admission::own_membership::NodeProfile;
use hivemind_membership::configs::Configs;
use hivemind_membership::context::Context;
use hivemind_membership::context::timers::Timer;
use hivemind_membership::events::EventLog;
use hivemind_membership::storage::{EMPTY_REGISTRY_KEY, Write};
use hivemind_membership::swim::Membership;
use hivemind_types::PortProbes;

use crate::machine::health::completeness::{Completeness, subscribed_state};
use crate::machine::health::condition_monitor::ConditionMonitor;
use crate::machine::interface::source::{Source, SourceState};
use crate::machine::view_builder::ViewBuilder;
use crate::machine::{Machine, Phase, cluster_context};

impl Machine {
    pub(crate) fn source_tracker(&mut self) -> SourceTracker<'_> {
        SourceTracker {
            ctx: context!(self),
            phase: self.phase,
            profile: &self.profile,
            log: self.event_log.as_ref(),
            membership: &self.membership,
            condition_monitor: &self.condition_monitor,
            views: &self.views,
            configs: &mut self.configs,
            completeness: &mut self.completeness,
        }
    }
}

/// Derives the state of each source from the subsystem that has it.
pub(crate) struct SourceTracker<'a> {
    ctx: Context<'a>,
    phase: Phase,
    profile: &'a NodeProfile,
    log: Option<&'a EventLog>,
    membership: &'a Membership,
    condition_monitor: &'a ConditionMonitor,
    views: &'a ViewBuilder,
    configs: &'a mut Configs,
    completeness: &'a mut Completeness,
}

impl SourceTracker<'_> {
    /// Makes the view of a subscriber incomplete until it has its sources.
    pub(crate) fn await_sources(&mut self) {
        // Only subscribers need the configs of other hosts.
        let roles = &self.profile.roles;
        if !self.profile.watches_members && roles.iter().all(|role| role.subscribes.is_empty()) {
            return;
        }
        let configs = if self.has_config_of_each_host() {
            SourceState::Stored
        } else {
            SourceState::Missing
        };
        self.completeness.begin_wait(configs, self.ctx.now.time);
    }

    /// Handles the driver's report about one of its sources.
    pub(crate) fn on_source_changed(&mut self, source: Source, state: SourceState) {
        if source == Source::Registry && state != SourceState::Missing {
            let is_empty = !self.views.has_registered();
            if std::mem::replace(&mut self.completeness.was_registry_empty, is_empty) != is_empty {
                self.ctx.out.writes.push(Write::Cache(vec![(
                    EMPTY_REGISTRY_KEY,
                    is_empty.then(Bytes::new),
                )]));
            }
        }
        self.completeness.set(source, state);
        if state == SourceState::Missing {
            self.completeness.record_progress(self.ctx.now.time);
        }
    }

    /// Fetches the configs once more if hosts have joined while this node was stopped. Returns
    /// whether it does.
    pub(crate) fn sync_hosts_of_missed_events(&mut self) -> bool {
        // This matters only during the wait, and only a current member knows all hosts.
        if self.completeness.is_complete()
            || self.condition_monitor.condition().stale
            || self.phase != Phase::Member
        {
            return false;
        }
        let Some(log) = self.log else {
            return false;
        };
        let Some(known) = self
            .completeness
            .synced_from
            .take_if(|known| *known < log.position().index)
        else {
            return false;
        };
        let has_new_hosts = log
            .cluster_state()
            .members()
            .values()
            .any(|member| member.joined > known);
        if !has_new_hosts || self.has_config_of_each_host() {
            return false;
        }
        self.configs
            .start_membership(&cluster_context(log, self.membership), &mut self.ctx);
        true
    }

    /// Returns whether the view has just become complete. The caller must then update the
    /// condition.
    pub(crate) fn update_completeness(&mut self) -> bool {
        if self.completeness.is_complete() || self.phase == Phase::Starting {
            return false;
        }
        let Some(state) =
            subscribed_state(self.log.map(EventLog::cluster_state), &self.profile.name)
        else {
            return false;
        };
        let own = self.ctx.node;
        let now = self.ctx.now.time;
        // Until the end of its restart is committed, the node would leave out its own instances.
        let lacks_events =
            self.condition_monitor.condition().stale || state.restarting().contains_key(&own);
        let stored_if = |is_old| {
            if is_old {
                SourceState::Stored
            } else {
                SourceState::Current
            }
        };
        let configs = self.configs.by_member();
        let is_unpublished = configs
            .get(&own)
            .map(|signed| signed.config.seq)
            .unwrap_or_default()
            < self.configs.own_seq();
        self.completeness
            .set(Source::Members, stored_if(lacks_events));
        self.completeness
            .set(Source::OwnConfig, stored_if(is_unpublished));
        self.completeness
            .set(Source::SiteOrder, stored_if(!self.views.has_site_order));
        self.completeness.record_config_count(configs.len(), now);
        if self.may_have_new_ports() {
            self.completeness.set(Source::Ports, SourceState::Stored);
        }

        // A node is only in these phases because a member has responded.
        let is_online = self.condition_monitor.last_leader_contact().is_some()
            || matches!(self.phase, Phase::Joining | Phase::Resyncing);
        let has_answers = !self.completeness.is_missing(Source::Configs)
            || configs.keys().any(|host| *host != own);
        if let Some(at) = self.completeness.update(is_online, has_answers, now) {
            self.ctx.timers.set(at, Timer::Roles);
        }
        self.completeness.is_complete()
    }

    /// Whether the next view can have instances on silent hosts that the driver has not seen.
    fn may_have_new_ports(&self) -> bool {
        let changed = &self.views.changed;
        let Some(view) = self
            .views
            .current()
            .filter(|view| PortProbes::of(view).is_some())
        else {
            return false;
        };
        PortProbes::unheard_hosts(view)
            .any(|host| changed.everything || changed.configs.contains(&host))
    }

    /// A cache can lack configs, for example after a crash during the first synchronization.
    fn has_config_of_each_host(&self) -> bool {
        let Some(state) =
            subscribed_state(self.log.map(EventLog::cluster_state), &self.profile.name)
        else {
            return false;
        };
        let kinds = || self.profile.roles.iter().flat_map(|role| &role.subscribes);
        let others = state
            .members()
            .values()
            .filter(|member| member.name != self.profile.name);
        let mut publishers = others.filter(|member| kinds().any(|kind| member.publishes(kind)));
        // A limited ship never gets the configs of the hosts that it does not use.
        let is_limited = self.configs.is_limited(self.ctx.node, state);
        publishers.all(|member| {
            self.configs.by_member().contains_key(&member.node)
                || (is_limited && member.site() != state.site_of(self.ctx.node))
        })
    }
}
