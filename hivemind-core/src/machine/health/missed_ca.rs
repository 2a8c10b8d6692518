//! Finds the hosts that may not know the current CA. They cannot verify the next one.

use crate::ids::NodeName;
use crate::machine::Machine;

impl Machine {
    /// The hosts without contact to the voters since the CA was replaced, by name. Empty unless
    /// this node is a voter or learner.
    pub fn hosts_without_current_ca(&self) -> Vec<NodeName> {
        let Some(control) = &self.control else {
            return Vec::new();
        };
        let Some(replicated) = control.state() else {
            return Vec::new();
        };
        let state = &replicated.cluster_state;
        let Some(current) = state.trusted_cas().current() else {
            return Vec::new();
        };
        // A restore renews all marks, so their times say nothing.
        let is_from_restore = state
            .recovery()
            .is_some_and(|signed| signed.recovery.new_ca.as_ref() == Some(current));
        let changed_at = replicated.ca_changed_at;

        let mut names = Vec::new();
        for (key, enrolled) in replicated.admission.enrolled_keys.entries() {
            let has_missed_it = match state
                .member_by_key(key)
                .filter(|member| !state.is_dormant(member.node))
            {
                None => is_from_restore || enrolled.last_seen <= changed_at,
                Some(member) => {
                    let node = member.node;
                    let is_absent = state.restarting().contains_key(&node)
                        || self.membership.out_of_reach().contains(&node);
                    let until = state
                        .absent_by_id()
                        .get(&node)
                        .map_or_else(|| control.log_time(self.now), |absent| absent.since);
                    let silence = self.sites.max_silence(node, &self.settings, self.now.time);
                    let was_silent =
                        u128::from(until.0.saturating_sub(changed_at.0)) <= silence.as_millis();
                    // A ship gets its mark only after minutes.
                    (is_absent && is_from_restore)
                        || (was_silent && (is_absent || member.is_aboard()))
                }
            };
            if has_missed_it {
                names.push(enrolled.name.clone());
            }
        }
        names.sort_unstable();
        names
    }
}
