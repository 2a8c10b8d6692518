//! Updates the roles after a change of the view, notifies them of events, and does what they ask
//! for.

use std::collections::BTreeMap;

use hivemind_membership::admission::own_membership::NodeProfile;
use hivemind_membership::configs::{Configs, PublishOutcome};
use hivemind_membership::context::Report;
use hivemind_membership::context::timers::{Timer, Timers};
use hivemind_membership::events::EventLog;
use hivemind_membership::swim::Membership;

use crate::ids::NodeId;
use crate::machine::effect_queue::EffectQueue;
use crate::machine::requests::publish_requests::publish;
use crate::machine::view_builder::ViewBuilder;
use crate::machine::{Effect, Machine, cluster_context};
use crate::role::{AnyDesiredState, InstalledRoles, RoleEvent};
use crate::settings::Settings;
use crate::time::Time;
use crate::view::Condition;

impl Machine {
    pub(crate) fn view_publisher(&mut self) -> ViewPublisher<'_> {
        ViewPublisher {
            now: self.now.time,
            node: self.stored_node(),
            condition: self.condition_monitor.condition(),
            settings: &self.settings,
            profile: &self.profile,
            log: self.event_log.as_ref(),
            membership: &self.membership,
            configs: &self.configs,
            views: &mut self.views,
            roles: &mut self.roles,
            withheld_states: &mut self.withheld_states,
            timers: &mut self.timers,
            effects: &mut self.effects,
        }
    }

    /// Passes an event to all roles, and publishes what they ask for.
    pub(crate) fn notify_roles(&mut self, event: RoleEvent<'_>) {
        let Some(view) = self.views.current().cloned() else {
            return;
        };
        for requests in self.roles.handle_event(event, &view, self.now.time) {
            if !requests.publish.is_empty() {
                let outcome = publish(
                    &requests.publish,
                    &self.profile.roles,
                    &mut self.configs,
                    &mut context!(self),
                );
                if !matches!(
                    outcome,
                    Ok(PublishOutcome::Storing(_) | PublishOutcome::Unchanged(_))
                ) {
                    context!(self).report(Report::Limit(
                        "a role tried to publish an undeclared kind of section, or a config that is too large",
                    ));
                }
            }
        }
    }
}

/// Builds views, and passes them to the driver and the roles.
pub(crate) struct ViewPublisher<'a> {
    now: Time,
    /// The id in the identity. While the node joins again, that is its former one.
    node: NodeId,
    condition: Condition,
    settings: &'a Settings,
    profile: &'a NodeProfile,
    log: Option<&'a EventLog>,
    membership: &'a Membership,
    configs: &'a Configs,
    views: &'a mut ViewBuilder,
    roles: &'a mut InstalledRoles,
    withheld_states: &'a mut BTreeMap<usize, AnyDesiredState>,
    timers: &'a mut Timers,
    effects: &'a mut EffectQueue,
}

impl ViewPublisher<'_> {
    /// Creates a new view if anything changed, and schedules an update of the roles.
    pub(crate) fn update_view(&mut self) {
        if self.views.changed.is_empty() {
            return;
        }
        // The changes are kept until the node has a cluster state.
        let Some(log) = self.log else { return };
        let cluster = cluster_context(log, self.membership);
        let (view, changed) = self.views.build(
            self.node,
            &cluster,
            self.configs,
            self.condition,
            self.settings,
        );
        if self.roles.add_changes(changed.clone()) {
            let interval = self.settings.role_update_delay;
            let due = self.roles.next_update(self.now, interval);
            self.timers.set(due, Timer::Roles);
        }
        self.effects.push(Effect::View { view, changed });
    }

    /// Lets the roles compute their desired states from the current view.
    pub(crate) fn update_roles(&mut self) {
        self.update_view();
        let Some(view) = self.views.current() else {
            return;
        };
        for state in self.roles.update(view, self.now) {
            self.withheld_states.insert(state.role, state.desired);
        }
        // No role can apply half of the data: its outer half keeps the last state until the view is
        // complete.
        let may_apply = |role: usize| {
            !view.condition.incomplete || self.profile.roles[role].subscribes.is_empty()
        };
        for (role, desired) in self
            .withheld_states
            .extract_if(.., |role, _| may_apply(*role))
        {
            self.effects.push(Effect::Desired { role, desired });
        }
    }
}
