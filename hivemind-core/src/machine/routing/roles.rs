//! Updates the roles after a change of the view, notifies them of events, and does what they ask
//! for.

use hivemind_membership::configs::PublishOutcome;
use hivemind_membership::context::Report;

use crate::machine::requests::control_plane::ProposalOrigin;
use crate::machine::requests::publish_requests::publish;
use crate::machine::{Effect, Machine};
use crate::role::RoleEvent;

impl Machine {
    pub(crate) fn update_roles(&mut self) {
        self.update_view();
        let Some(view) = self.views.current() else {
            return;
        };
        for state in self.roles.update(view, self.now.time) {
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

    /// Notifies all roles, or only the one with this index.
    pub(crate) fn notify_roles(&mut self, role: Option<usize>, event: RoleEvent<'_>) {
        let Some(view) = self.views.current().cloned() else {
            return;
        };
        let requests = match role {
            Some(role) => vec![(
                role,
                self.roles
                    .handle_event_for(role, event, &view, self.now.time),
            )],
            None => self.roles.handle_event(event, &view, self.now.time),
        };
        for (role, requests) in requests {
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
            for (request, command) in requests.propose {
                self.propose(command.into(), ProposalOrigin::Role { role, request });
            }
        }
    }
}
