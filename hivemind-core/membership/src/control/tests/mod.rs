//! Tests of the control plane on a simulated network.

mod network;

mod ca_rotation;
mod chaos;
mod cluster_states;
mod elections;
mod ephemeral_hosts;
mod failure_reports;
mod features;
mod golden_scripts;
mod invalid_raft_messages;
mod joint_changes;
mod late_answers;
mod leader_transfer;
mod log_recovery;
mod member_commands;
mod read_rounds;

mod slow_voters;
mod snapshots;
mod tokens_and_credentials;
mod unauthorized_senders;
mod voter_changes;
mod voter_count;
mod voter_overrides;

fn with_voters(count: usize) -> hivemind_types::settings::Settings {
    let mut settings = hivemind_types::settings::Settings::default();
    settings.control.voters = Some(count);
    settings
}

/// Like [`with_voters`], but a failure report stands for more than 30 s of silence. So the leader
/// replaces a reported voter at once.
fn with_late_reports(voters: usize) -> hivemind_types::settings::Settings {
    let mut settings = with_voters(voters);
    settings.membership.confirm_pings = 200;
    settings
}
