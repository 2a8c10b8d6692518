//! Tracks one request, and decides what to do while its response is missing.
//!
//! | state | event | next step |
//! |---|---|---|
//! | unsent | it is due | send the body |
//! | sent | no response in time | ask for the status, ahead of large frames |
//! | sent | the voter does not work on it | ask for the status behind the large frames |
//! | behind bulk | the voter still does not work on it | the body or the response is lost: retry it |
//! | sent | status requests get no response | the voter is silent: ask another one |
//! | any | the voter refuses | it is unsent again |
//!
//! Large frames keep their order. So a status request behind them cannot overtake the body, and a
//! working connection carries each body once.

use std::time::Duration;

use hivemind_membership::context::Context;

use crate::ids::NodeId;
use crate::injected_bug::InjectedBug;
use crate::node_message::channel::{Lane, Status};
use crate::raft::client::{ELECTION_DELAY, response_time};
use crate::time::Time;

/// No request lasts longer, whatever the voters say about its progress.
pub(crate) const MAX_REQUEST_TIME: Duration = Duration::from_mins(10);
/// From this round trip on, the bytes on a link cost more than their compression.
pub(super) const SLOW_ROUND_TRIP: Duration = Duration::from_millis(200);
/// The other hosts of a ship can fill its link for this time, before the round trip of this one
/// shows that. A request that took it for silence would add a handshake with each other voter.
const SHARED_LINK_DELAY: Duration = Duration::from_secs(3);
/// Status requests about an old request become rarer, by up to this time.
const MAX_STATUS_BACKOFF: Duration = Duration::from_millis(750);
/// On a busy link, a voter is silent only after this many status requests.
const STATUS_REQUESTS_ON_BUSY_LINK: u32 = 4;
/// A node that is this late for a request was paused.
const MIN_PAUSE: Duration = Duration::from_secs(1);
/// After this many refusals, the voters' word about progress does not count any more.
const MAX_REFUSALS: u32 = 16;

#[derive(Debug, Default)]
pub(super) struct Delivery {
    started_at: Time,
    /// The timeout counts from here.
    pub(super) progress_at: Time,
    pub(super) due_at: Time,
    /// The voter to which the body was sent last.
    pub(super) voter: Option<NodeId>,
    /// Whether that voter owes a response.
    pub(super) is_sent: bool,
    /// The number of status requests since its last response.
    unanswered: u32,
    /// Whether a status request is on its way behind large frames.
    is_behind_bulk: bool,
    refusals: u32,
    /// [`SHARED_LINK_DELAY`], if the request has crossed the slow link of a ship.
    slack: Duration,
    /// Whether the timeout has started again, because this node was paused.
    was_paused: bool,
}

/// What to do for a request that is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Wait,
    /// No voter has the body.
    Send,
    RequestStatus(NodeId),
    /// This voter may have failed.
    Silent(NodeId),
}

/// What a status means for the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Finding {
    Nothing,
    /// The request or its response is on its way, or lost. A status request behind the large frames
    /// will tell.
    Unclear,
    Lost,
}

impl Delivery {
    pub(super) fn new(now: Time) -> Self {
        Delivery {
            started_at: now,
            progress_at: now,
            due_at: now,
            ..Delivery::default()
        }
    }

    pub(super) fn deadline(&self, ctx: &Context<'_>) -> Time {
        let round_trip = self
            .voter
            .map_or(Duration::ZERO, |voter| ctx.link(voter).round_trip);
        (self.progress_at + ctx.settings.raft.proposal_timeout + round_trip * 4 + self.slack)
            .min(self.started_at + MAX_REQUEST_TIME)
    }

    /// Whether the deadline has passed. A pause of this node says nothing about the voters, so the
    /// request gets one more chance.
    pub(super) fn is_over(&mut self, ctx: &Context<'_>) -> bool {
        if ctx.is_late() && ctx.now.time.since(self.due_at) >= MIN_PAUSE && !self.was_paused {
            self.was_paused = true;
            self.progress_at = ctx.now.time;
        }
        self.deadline(ctx) <= ctx.now.time
    }

    /// Whether this voter owes the response.
    pub(super) fn is_at(&self, voter: NodeId) -> bool {
        self.is_sent && self.voter == Some(voter)
    }

    /// Whether the voter has let a status request pass without a response.
    pub(super) fn is_silent(&self) -> bool {
        self.is_sent && self.unanswered > 1
    }

    /// The voter may need the time `processing_time` for the response itself.
    pub(super) fn on_sent(&mut self, voter: NodeId, processing_time: Duration, ctx: &Context<'_>) {
        self.voter = Some(voter);
        self.is_sent = true;
        self.unanswered = 0;
        self.is_behind_bulk = false;
        self.due_at = ctx.now.time + processing_time + response_time(voter, ctx);
        if ctx.timers.links.home_voter == Some(voter)
            && ctx.link(voter).round_trip >= SLOW_ROUND_TRIP
        {
            self.slack = SHARED_LINK_DELAY;
            self.due_at = self.due_at + self.slack;
        }
    }

    /// The voter cannot decide now, or there is none to ask.
    pub(super) fn postpone(&mut self, now: Time) {
        self.is_sent = false;
        self.refusals += 1;
        self.due_at = now + ELECTION_DELAY;
    }

    /// Call this when the request is due.
    pub(super) fn next_step(&mut self, can_request_status: bool, ctx: &Context<'_>) -> Step {
        debug_assert!(
            self.due_at <= ctx.now.time,
            "an early step would count an answer as missing"
        );
        if !self.is_sent {
            return Step::Send;
        }
        let voter = self.voter.expect("a sent request has a voter");
        let now = ctx.now.time;
        self.due_at = now
            + response_time(voter, ctx)
            + (self.progress_at.since(self.started_at) / 4).min(MAX_STATUS_BACKOFF);
        let is_link_busy = ctx.link(voter).is_busy(now);
        if ctx.settings.has_bug(InjectedBug::BodySentAgain) {
            return Step::Send;
        }
        if !can_request_status && is_link_busy {
            self.progress_at = now;
            return Step::Wait;
        }
        self.unanswered += 1;
        let tolerated = if is_link_busy {
            STATUS_REQUESTS_ON_BUSY_LINK
        } else {
            1
        };
        if can_request_status && self.unanswered <= tolerated {
            Step::RequestStatus(voter)
        } else {
            Step::Silent(voter)
        }
    }

    /// Handles a response of the voter to which the body was sent.
    pub(super) fn on_status(&mut self, status: Status, lane: Lane, ctx: &Context<'_>) -> Finding {
        debug_assert!(
            self.is_sent,
            "only the voter that owes the response can report a loss"
        );
        if let Status::Working { idle } = status {
            self.is_behind_bulk = false;
            self.on_progress(ctx.now.time - idle);
            // A stuck voter counts as silent.
            if idle < ctx.settings.raft.proposal_timeout / 2 {
                self.unanswered = 0;
            }
            return Finding::Nothing;
        }
        self.unanswered = 0;
        let was_behind_bulk = self.is_behind_bulk;
        self.is_behind_bulk = lane == Lane::Fast;
        match (lane, was_behind_bulk) {
            (Lane::Fast, false) => Finding::Unclear,
            // The connection works, and still carries large frames. The transport closes it if
            // these make no progress.
            (Lane::Fast, true) => {
                self.on_progress(ctx.now.time);
                Finding::Unclear
            }
            (Lane::BehindBulk, true) => Finding::Lost,
            // It is about an earlier attempt.
            (Lane::BehindBulk, false) => Finding::Nothing,
        }
    }

    pub(super) fn on_progress(&mut self, at: Time) {
        if self.refusals < MAX_REFUSALS {
            self.progress_at = self.progress_at.max(at);
        }
    }
}
