//! Sets the log clock back, after the wall clocks of the voters were ahead.

use hivemind_types::time::Timestamp;
use hivemind_types::wire::command::Refusal;

use super::{Decision, ReplicatedState};

impl ReplicatedState {
    /// Sets the log clock back to `to`. Stored times that would be in the future move with it, so a
    /// new join token keeps its remaining TTL. A token that has expired stays expired.
    pub(super) fn set_clock_back(&mut self, to: Timestamp) -> Decision {
        // All nodes know the deadline of a restart, so it cannot move without an event.
        if let Some(node) = self.cluster_state.first_restarting() {
            return Err(Refusal::Restarting { node });
        }
        let Some(step) = self.log_time.0.checked_sub(to.0) else {
            return Ok(None);
        };
        let moved = |time: Timestamp| Timestamp(time.0.saturating_sub(step));
        self.admission.remove_expired_tokens(self.log_time);
        for (id, mut token) in self
            .admission
            .tokens
            .clone()
            .into_iter()
            .filter(|(_, token)| token.created > to)
        {
            token.created = moved(token.created);
            token.expires = moved(token.expires);
            self.admission.tokens.insert(id, token);
        }
        for (key, enrolled) in self
            .admission
            .enrolled_keys
            .entries()
            .clone()
            .iter()
            .filter(|(_, enrolled)| enrolled.last_seen > to)
        {
            self.admission
                .enrolled_keys
                .set_last_seen(key, moved(enrolled.last_seen));
        }
        if self.ca_changed_at > to {
            self.ca_changed_at = moved(self.ca_changed_at);
        }
        self.log_time = to;
        Ok(None)
    }
}
