//! Asks a few members of one part of the cluster, the *contacts*, again and again.
//!
//! A part is *unknown* until its first response, and then *answered*. It is *silent* if no contact
//! has responded for some time. One response ends the silence. Time in which this node is late, or
//! its link is busy, does not count. So a slow node does not hide healthy members.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;
use hivemind_types::wire::timing::Timing;

use crate::context::Context;
use crate::protocol::message::FailureReport;
use crate::protocol::node_message::SiteMessage;

/// The time between two requests, unless a response is missing or a member is suspected.
const INTERVAL: Duration = Duration::from_secs(1);
/// If a contact has not responded after this time and a round trip, a further one is chosen.
const OVERDUE_AFTER: Duration = Duration::from_millis(400);
/// The contact is given up after this time, which allows for a handshake.
const GIVE_UP_AFTER: Duration = Duration::from_secs(3);
/// The verdicts of a contact count for this time.
const VERDICT_TTL: Duration = Duration::from_secs(2);
const MAX_CONTACTS: usize = 6;
/// The shortest of this many round trips counts.
const SAMPLES: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PollKind {
    /// Whether any member responds, and how fast.
    Reachability,
    /// Which members of a neighborhood have failed. Two contacts must agree, because one may have a
    /// fault of its own.
    Verdicts,
}

#[derive(Debug, Default)]
struct Contact {
    unanswered_since: Option<Time>,
    verdicts: Option<(Time, FailureReport)>,
}

#[derive(Debug)]
pub(super) struct Poll {
    pub(super) kind: PollKind,
    contacts: BTreeMap<NodeId, Contact>,
    next_at: Time,
    /// Since when no contact has responded.
    unanswered_since: Option<Time>,
    first_answer_at: Option<Time>,
    samples: VecDeque<Duration>,
    /// Whether the whole part is out of reach.
    pub(super) is_silent: bool,
    /// The members that the contacts cannot reach.
    pub(super) failed: BTreeSet<NodeId>,
    /// It follows only large changes, so that two sites at about the same distance keep their
    /// order.
    pub(super) round_trip: Option<Duration>,
}

impl Poll {
    pub(super) fn new(kind: PollKind) -> Self {
        Poll {
            kind,
            contacts: BTreeMap::new(),
            next_at: Time::ZERO,
            unanswered_since: None,
            first_answer_at: None,
            samples: VecDeque::new(),
            is_silent: false,
            failed: BTreeSet::new(),
            round_trip: None,
        }
    }

    pub(super) fn hides_members(&self) -> bool {
        self.is_silent || !self.failed.is_empty()
    }

    pub(super) fn is_answered(&self) -> bool {
        self.first_answer_at.is_some() && !self.is_silent
    }

    /// The number of contacts that have not responded. Each may occupy a dial of the transport.
    pub(super) fn waiting_contacts(&self) -> usize {
        self.contacts
            .values()
            .filter(|contact| contact.unanswered_since.is_some())
            .count()
    }

    pub(super) fn retain_contacts(&mut self, is_candidate: impl Fn(NodeId) -> bool) {
        self.contacts.retain(|node, _| is_candidate(*node));
    }

    /// Asks the contacts if that is due. Takes at most `capacity` new ones from `candidates`, and
    /// subtracts them.
    pub(super) fn tick(
        &mut self,
        candidates: impl FnOnce() -> Vec<NodeId>,
        capacity: &mut usize,
        ctx: &mut Context<'_>,
    ) {
        let now = ctx.now.time;
        let is_unsettled = |report: &FailureReport| !report.suspected.is_empty();
        let is_urgent = self.waiting_contacts() > 0
            || self
                .current_verdicts(now)
                .any(|(_, report)| is_unsettled(report));
        if now < self.next_at && (self.is_silent || !is_urgent) {
            return;
        }
        self.next_at = now + INTERVAL;
        let had_capacity = self.renew_contacts(candidates, capacity, ctx);
        // If so many sites are silent at once, the own link has failed. Many silent hosts say
        // nothing about the rest of a neighborhood.
        if (!had_capacity && self.kind == PollKind::Verdicts)
            || ctx.is_late()
            || self
                .contacts
                .keys()
                .any(|node| ctx.link(*node).is_busy(now))
        {
            // The silence proves nothing.
            self.unanswered_since = self
                .unanswered_since
                .map(|since| now.min(since + ctx.settings.control.leader_heartbeat_interval));
        } else if self
            .unanswered_since
            .is_some_and(|since| now.since(since) >= self.silence_timeout(ctx))
        {
            self.is_silent = true;
        }
        for (&node, contact) in &mut self.contacts {
            if self.kind == PollKind::Verdicts {
                SiteMessage::VerdictRequest.send(node, ctx);
            }
            // A member that restarts or resyncs responds only to pings.
            if self.kind == PollKind::Reachability || contact.unanswered_since.is_some() {
                let token = now.since_origin().as_micros() as u64;
                ctx.ping(node, token);
            }
            contact.unanswered_since.get_or_insert(now);
            self.unanswered_since.get_or_insert(now);
        }
        if cfg!(debug_assertions) {
            self.check_invariants();
        }
    }

    fn check_invariants(&self) {
        assert!(
            self.contacts.len() <= MAX_CONTACTS,
            "a poll has few contacts"
        );
        assert!(
            !self.is_silent || self.unanswered_since.is_some(),
            "only a part that was asked can be silent"
        );
        assert_eq!(
            self.round_trip.is_none(),
            self.samples.is_empty(),
            "the round trip is measured"
        );
        if !self.failed.is_empty() {
            assert!(
                self.kind == PollKind::Verdicts && self.first_answer_at.is_some(),
                "only verdicts make a member fail"
            );
        }
    }

    /// The time without any response after which the whole part is out of reach.
    fn silence_timeout(&self, ctx: &Context<'_>) -> Duration {
        // A neighborhood seldom fails as a whole, so more of its members are tried. A first
        // response needs a handshake.
        let extra = match self.kind {
            PollKind::Verdicts => GIVE_UP_AFTER * 2,
            PollKind::Reachability => self
                .round_trip
                .map_or(GIVE_UP_AFTER, |round_trip| round_trip * 3),
        };
        Timing::of(ctx.settings).down_after + extra
    }

    /// Adds contacts while too few respond, and drops the others when enough do. Returns false if
    /// one was not added for lack of capacity.
    fn renew_contacts(
        &mut self,
        candidates: impl FnOnce() -> Vec<NodeId>,
        capacity: &mut usize,
        ctx: &mut Context<'_>,
    ) -> bool {
        let now = ctx.now.time;
        let wanted = if self.kind == PollKind::Verdicts {
            2
        } else {
            1
        };
        if self.contacts.len() - self.waiting_contacts() >= wanted {
            self.contacts
                .retain(|_, contact| contact.unanswered_since.is_none());
            while self.contacts.len() > wanted {
                self.contacts.pop_last();
            }
            return true;
        }
        let round_trip = self.round_trip.unwrap_or_default();
        let is_within = |contact: &Contact, limit: Duration| {
            contact
                .unanswered_since
                .is_none_or(|since| now.since(since) < limit + round_trip)
        };
        self.contacts
            .retain(|_, contact| is_within(contact, GIVE_UP_AFTER));
        let timely = self
            .contacts
            .values()
            .filter(|contact| is_within(contact, OVERDUE_AFTER))
            .count();
        let limit = if self.is_silent { wanted } else { MAX_CONTACTS };
        let missing = wanted
            .saturating_sub(timely)
            .min(limit.saturating_sub(self.contacts.len()));
        if missing == 0 || *capacity == 0 {
            return missing == 0;
        }
        let mut candidates = candidates();
        candidates.retain(|node| !self.contacts.contains_key(node));
        if candidates.iter().any(|node| !self.failed.contains(node)) {
            candidates.retain(|node| !self.failed.contains(node));
        }
        for node in ctx.rng.sample(&candidates, missing.min(*capacity)) {
            self.contacts.insert(node, Contact::default());
            *capacity -= 1;
        }
        true
    }

    fn on_answer(&mut self, node: NodeId, now: Time) {
        self.unanswered_since = None;
        self.is_silent = false;
        self.first_answer_at.get_or_insert(now);
        self.failed.remove(&node);
    }

    /// A member of this part has responded to a ping, perhaps one of another subsystem.
    pub(super) fn handle_pong(&mut self, node: NodeId, token: u64, now: Time) {
        self.on_answer(node, now);
        // A contact that owes verdicts has not responded yet.
        if self.kind != PollKind::Reachability {
            return;
        }
        let Some(contact) = self.contacts.get_mut(&node) else {
            return;
        };
        contact.unanswered_since = None;
        let sample = now.since_origin().checked_sub(Duration::from_micros(token));
        let Some(sample) = sample.filter(|sample| *sample < GIVE_UP_AFTER * 2) else {
            return;
        };
        self.samples.push_front(sample);
        self.samples.truncate(SAMPLES);
        let shortest = self.samples.iter().copied().min().unwrap_or(sample);
        if self
            .round_trip
            .is_none_or(|known| known.abs_diff(shortest) > known / 8 + Duration::from_millis(1))
        {
            self.round_trip = Some(shortest);
        }
    }

    /// A member fails when all contacts say so, and returns when none does. A contact that has just
    /// restarted knows of no failure yet.
    pub(super) fn handle_verdicts(&mut self, node: NodeId, verdicts: FailureReport, now: Time) {
        self.on_answer(node, now);
        let Some(contact) = self.contacts.get_mut(&node) else {
            return;
        };
        let named = verdicts.failed.clone();
        *contact = Contact {
            unanswered_since: None,
            verdicts: Some((now, verdicts)),
        };
        let current: BTreeMap<NodeId, &FailureReport> = self.current_verdicts(now).collect();
        let awaits_second = current.len() == 1
            && self
                .first_answer_at
                .is_some_and(|at| now.since(at) < OVERDUE_AFTER);
        let confirms = |report: &FailureReport, member: &NodeId| {
            report.failed.contains(member) || report.suspected.contains(member)
        };
        let agreed = named.iter().filter(|member| {
            !awaits_second && current.values().all(|report| confirms(report, member))
        });
        let kept = self
            .failed
            .iter()
            .filter(|member| current.values().any(|report| confirms(report, member)));
        self.failed = agreed
            .chain(kept)
            .copied()
            .filter(|member| !current.contains_key(member))
            .collect();
    }

    fn current_verdicts(&self, now: Time) -> impl Iterator<Item = (NodeId, &FailureReport)> {
        self.contacts.iter().filter_map(move |(node, contact)| {
            let (_, report) = contact
                .verdicts
                .as_ref()
                .filter(|(at, _)| now.since(*at) < VERDICT_TTL)?;
            Some((*node, report))
        })
    }
}
