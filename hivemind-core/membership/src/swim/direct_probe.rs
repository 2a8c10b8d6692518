//! The direct probe of one member: pings that this node sends itself, outside SWIM.
//!
//! A ping counts as unanswered only if it left this node. Pings do not count while a connection is
//! being made, or while a busy member refuses connections. An attempt to connect without a response
//! counts as half of the pings that make a probe fail. So a dead host is found without a
//! connection, and a single slow handshake is not a failure. While this node is late, nothing
//! counts, because the responses may wait to be read.

use std::time::Duration;

use hivemind_types::settings::MembershipSettings;

/// If a member responds, but SWIM still considers it down after this many announcements, SWIM's
/// entry is replaced.
const MAX_ANNOUNCEMENTS: u32 = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProbeState {
    /// It has not responded yet.
    Pending,
    /// It responds, but SWIM still considers it down.
    Answering,
    /// It did not respond to enough pings. This node reports it as failed.
    Failed,
}

/// What the caller must do, besides sending a ping.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProbeAction {
    /// Send the ping only.
    Ping,
    /// Mark the member as unreachable.
    Fail,
    /// Send a SWIM announcement, so that the member learns that it was declared down.
    Announce,
    /// Replace SWIM's entry of the member, which announcements did not correct.
    Readmit,
}

/// The direct probe of one member.
#[derive(Clone, Copy, Debug)]
pub(super) struct DirectProbe {
    state: ProbeState,
    /// The number of pings without a response since the last response of the member.
    unanswered: u32,
    /// The number of intervals between pings since that response.
    silent_intervals: u32,
    /// Whether `unanswered` includes the last ping.
    last_ping_counts: bool,
    /// The number of announcements since the member began to respond.
    announcements: u32,
    /// The round of the timer that counts. Pings carry it as their token.
    pub(super) timer_round: u64,
}

impl DirectProbe {
    /// A probe whose first ping is due with the timer `timer_round`.
    pub(super) fn new(timer_round: u64) -> Self {
        DirectProbe {
            state: ProbeState::Pending,
            unanswered: 0,
            silent_intervals: 0,
            last_ping_counts: false,
            announcements: 0,
            timer_round,
        }
    }

    pub(super) fn state(&self) -> ProbeState {
        self.state
    }

    /// Whether the voters should know of this member: it failed, or did not respond to the last
    /// pings.
    pub(super) fn should_report(&self, settings: &MembershipSettings) -> bool {
        self.state == ProbeState::Failed || self.unanswered > settings.confirm_pings / 3
    }

    /// The member responded to a ping, but SWIM still considers it down.
    pub(super) fn response_received(&mut self) {
        self.unanswered = 0;
        self.silent_intervals = 0;
        self.last_ping_counts = false;
        if self.state != ProbeState::Answering {
            self.state = ProbeState::Answering;
            self.announcements = 0;
        }
    }

    /// The last ping did not leave this node, so it does not count.
    pub(super) fn ping_not_sent(&mut self) {
        if std::mem::take(&mut self.last_ping_counts) {
            self.unanswered -= 1;
        }
    }

    /// An attempt to connect to the member got no response.
    pub(super) fn dial_timed_out(&mut self, settings: &MembershipSettings) {
        self.unanswered = self
            .unanswered
            .saturating_add(settings.confirm_pings.div_ceil(2));
    }

    /// Returns the next action, and the time until the one after it. With `is_excused`, a missing
    /// response proves nothing.
    pub(super) fn next_action(
        &mut self,
        is_excused: bool,
        settings: &MembershipSettings,
    ) -> (ProbeAction, Duration) {
        // Failed attempts to connect shorten a probe, but not by the additional time that an
        // operator has granted.
        let has_waited = self.silent_intervals
            >= settings
                .confirm_pings
                .saturating_sub(MembershipSettings::default().confirm_pings);
        self.silent_intervals = self.silent_intervals.saturating_add(1);
        let action = match self.state {
            ProbeState::Pending | ProbeState::Answering
                if !is_excused && has_waited && self.unanswered >= settings.confirm_pings =>
            {
                self.state = ProbeState::Failed;
                ProbeAction::Fail
            }
            ProbeState::Pending | ProbeState::Failed => ProbeAction::Ping,
            ProbeState::Answering => {
                self.announcements += 1;
                if self.announcements > MAX_ANNOUNCEMENTS {
                    ProbeAction::Readmit
                } else {
                    ProbeAction::Announce
                }
            }
        };
        self.last_ping_counts = !is_excused;
        self.unanswered = self
            .unanswered
            .saturating_add(u32::from(self.last_ping_counts));
        let wait = match self.state {
            ProbeState::Pending | ProbeState::Answering => settings.confirm_interval,
            ProbeState::Failed => settings.failure_report_interval,
        };
        (action, wait)
    }
}
