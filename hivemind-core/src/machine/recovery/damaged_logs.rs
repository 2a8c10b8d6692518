//! Reacts to damage in the Raft logs and snapshots of this node.
//! `hivemind-core/raft/src/log/log_loss.rs` has the rules for its votes.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_membership::context::Report;

use crate::ids::GroupId;
use crate::machine::{Machine, Phase};
use crate::wire::recovery::SignedRecovery;

impl Machine {
    /// The groups still have all their data in memory. So new snapshots replace the damaged files.
    pub(crate) fn on_logs_checked(&mut self, damaged: &BTreeSet<GroupId>) {
        // A lost copy has a problem of its own.
        let lost = self
            .groups
            .failures()
            .lost(Duration::ZERO, self.now.time)
            .map(|(group, _)| group)
            .collect();
        self.problems.has_damaged_logs = !damaged.is_subset(&lost);
        for &group in damaged {
            if group != GroupId::CONTROL {
                self.groups.rewrite_log(group);
            } else if let Some(control) = &mut self.control {
                control.rewrite_log(&mut context!(self));
            }
        }
    }

    /// Recovers a cluster whose only member has lost entries of the control plane. Other members
    /// would have applied the lost events, and follow a new generation only with the consent of an
    /// operator.
    pub(crate) fn continue_after_lost_entries(&mut self) {
        let Some(loss) = self.control.as_ref().and_then(|control| control.loss()) else {
            return;
        };
        let is_only_member = self
            .event_log
            .as_ref()
            .is_some_and(|log| log.cluster_state().member_ids().len() == 1);
        // A recovery would replace a lost region with an empty one.
        if !is_only_member || loss.has_voter_change() || self.groups.failures().has_failed() {
            return;
        }
        if let Ok(recovery) = self.recovery_planner().plan(0, 0) {
            let _repeated_at_next_check = self.begin_generation(
                None,
                SignedRecovery {
                    recovery,
                    signature: None,
                },
            );
        }
    }

    /// Raft cannot take back a commit, so this node needs a new id to follow the others. Their
    /// disks may have lost changes of any region.
    pub(crate) fn abandon_other_history(&mut self) {
        if self.phase == Phase::Joining {
            return;
        }
        let report = Report::Phase(
            "the other voters have lost changes that this voter has; it joins again under a new id"
                .into(),
        );
        self.out.reports.push_back(report);
        let control = self.control_copy();
        self.with_copies(|copies, host| copies.keep_all_as_differing(control, host));
        self.rejoin();
    }
}
