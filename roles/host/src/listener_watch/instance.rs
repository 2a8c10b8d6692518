//! Follows the listening sockets of one instance, and decides on its hint.
//!
//! | from | if | to |
//! |---|---|---|
//! | unwatched | its checks pass, and its port has a listener | listening |
//! | listening, unchecked | the port has no listener | gone |
//! | listening, unchecked, gone | all listeners of the port are new | unchecked |
//! | unchecked | all probes have passed since | listening |
//! | gone | all checks have passed since: it does not need the listener | unwatched |

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use tokio::time::Instant;

use super::crashes::Crashes;
use crate::health_checks::{CheckLink, QUICK_RESULTS};

/// The time between two looks at a port whose instance waits for a listener or a probe.
const INTERVAL: Duration = Duration::from_millis(80);
/// The same while it listens. The loss of a listener causes a look at once.
const CALM_INTERVAL: Duration = Duration::from_secs(5);
/// The delays between the looks at a port without a listener here, such as a NAT rule.
const RETRIES: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_mins(1));
/// A crash and a failed repair are not yet a crash loop.
const LOSSES_WITHOUT_HOLD: u32 = 2;
/// For how long each further loss keeps the hint.
const HOLDS: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_mins(1));
/// Losses are forgotten after this time without a loss or a hold.
const CALM: Duration = Duration::from_secs(30);
/// `hivemind problems` reports a crash loop that has kept the hint for this time.
const LASTING: Duration = Duration::from_mins(1);

/// The inodes of the sockets that listen on the port of an instance.
pub(super) type Sockets = BTreeSet<u64>;

/// The checks of an instance.
#[derive(Default)]
pub(super) struct Checks {
    /// The checks that the host runs.
    pub(super) probes: Vec<Arc<CheckLink>>,
    /// The TTL checks.
    pub(super) reports: Vec<Arc<CheckLink>>,
    /// Whether the host publishes one as failing.
    pub(super) is_failing: bool,
}

enum State {
    Unwatched {
        retries: Backoff,
    },
    Listening,
    Gone {
        since: Instant,
    },
    /// No probe has seen the process that listens now.
    Unchecked {
        since: Instant,
    },
}

pub(super) struct Instance {
    pub(super) checks: Checks,
    /// Whether it is drained, or its machine shuts down. A loss is then no crash.
    pub(super) may_stop: bool,
    pub(super) crashes: Crashes,
    state: State,
    sockets: Sockets,
    /// When to look again.
    pub(super) next_look: Instant,
    /// The number of recent losses.
    losses: u32,
    held_until: Instant,
    /// Since when clients should skip it.
    lost_since: Option<Instant>,
    is_crash_loop: bool,
}

impl Instance {
    pub(super) fn new(now: Instant) -> Self {
        Instance {
            checks: Checks::default(),
            may_stop: false,
            crashes: Crashes::default(),
            state: State::Unwatched { retries: RETRIES },
            sockets: Sockets::new(),
            next_look: now,
            losses: 0,
            held_until: now,
            lost_since: None,
            is_crash_loop: false,
        }
    }

    pub(super) fn is_watched(&self) -> bool {
        !matches!(self.state, State::Unwatched { .. })
    }

    /// The listeners at the last look.
    pub(super) fn sockets(&self) -> &Sockets {
        &self.sockets
    }

    /// Whether the host publishes the hint. It does not while a check fails.
    pub(super) fn has_lost_listener(&self) -> bool {
        self.lost_since.is_some() && !self.checks.is_failing
    }

    /// Whether it has kept restarting for long.
    pub(super) fn is_crash_loop(&self) -> bool {
        self.is_crash_loop
    }

    /// Whether the process that listened at the last look is not among these.
    pub(super) fn misses_listener_in(&self, sockets: &Sockets) -> bool {
        // Two processes with `SO_REUSEPORT` overlap, so that one socket always stays.
        !self.sockets.is_empty() && self.sockets.is_disjoint(sockets)
    }

    /// Continues with the sockets that listen now.
    pub(super) fn update(&mut self, sockets: Sockets, now: Instant) {
        self.next_look = now + INTERVAL;
        self.is_crash_loop &= now < self.held_until;
        let is_missing = self.misses_listener_in(&sockets);
        let have_passed = |links: &[Arc<CheckLink>], since: Instant| {
            links.iter().all(|link| link.has_passed_since(since))
        };
        match &mut self.state {
            State::Unwatched { retries } if sockets.is_empty() || self.checks.is_failing => {
                self.next_look = now + retries.next_delay();
                self.end_hint_after_hold(now);
                return;
            }
            State::Unwatched { .. } => self.state = State::Listening,
            _ if is_missing && sockets.is_empty() => {
                self.state = State::Gone { since: now };
                self.note_loss(now);
            }
            _ if is_missing => {
                if self.lost_since.is_some() {
                    self.note_loss(now);
                }
                self.await_probes(now);
            }
            State::Gone { .. } if !sockets.is_empty() => self.await_probes(now),
            State::Gone { since } => {
                if have_passed(&self.checks.probes, *since)
                    && have_passed(&self.checks.reports, *since)
                {
                    self.state = State::Unwatched { retries: RETRIES };
                }
            }
            // The host cannot ask for a report, and the next one may be due in an hour.
            State::Unchecked { since } if have_passed(&self.checks.probes, *since) => {
                self.state = State::Listening;
            }
            // The port was never seen closed, so this may be a graceful handover. It has had the
            // time to prove that.
            State::Unchecked { since } => {
                if self.lost_since.is_none() && now >= *since + QUICK_RESULTS {
                    self.note_loss(now);
                }
            }
            State::Listening => {}
        }
        self.sockets = sockets;
        if matches!(self.state, State::Listening) {
            self.next_look = now + CALM_INTERVAL;
        }
        if matches!(self.state, State::Listening | State::Unwatched { .. }) {
            self.end_hint_after_hold(now);
        }
    }

    fn await_probes(&mut self, now: Instant) {
        self.state = State::Unchecked { since: now };
        for probe in &self.checks.probes {
            probe.announce_new_process();
        }
    }

    fn note_loss(&mut self, now: Instant) {
        if !self.may_stop {
            self.crashes.add(now);
        }
        if now >= self.held_until + CALM {
            self.losses = 0;
        }
        self.losses = self.losses.saturating_add(1);
        let since = *self.lost_since.get_or_insert(now);
        self.held_until = now;
        if self.losses > LOSSES_WITHOUT_HOLD {
            self.held_until += HOLDS.delay_after(self.losses - LOSSES_WITHOUT_HOLD);
            self.is_crash_loop = now >= since + LASTING;
        }
    }

    fn end_hint_after_hold(&mut self, now: Instant) {
        if now >= self.held_until {
            self.lost_since = None;
        } else {
            self.next_look = self.next_look.min(self.held_until);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An instance with one check, whose process listens with the socket 1.
    struct Story {
        instance: Instance,
        check: Arc<CheckLink>,
        now: Instant,
    }

    impl Story {
        fn new() -> Self {
            let now = Instant::now();
            let check = Arc::new(CheckLink::default());
            let mut instance = Instance::new(now);
            instance.checks.probes.push(Arc::clone(&check));
            let mut story = Story {
                instance,
                check,
                now,
            };
            assert!(!story.look(&[1]));
            story
        }

        /// Returns the hint after one more look.
        fn look(&mut self, sockets: &[u64]) -> bool {
            self.now += INTERVAL;
            self.instance
                .update(sockets.iter().copied().collect(), self.now);
            self.instance.has_lost_listener()
        }

        /// Like `look`, after a probe that has passed since the last look.
        fn pass(&mut self, sockets: &[u64]) -> bool {
            self.check.note_pass(self.now);
            self.look(sockets)
        }

        /// The hints during one life of a process, and the pause after it.
        fn run_and_crash(&mut self, socket: u64, life: Duration) -> Vec<bool> {
            let end = self.now + life;
            let mut hints = vec![self.look(&[socket])];
            while self.now < end {
                hints.push(self.pass(&[socket]));
            }
            hints.push(self.look(&[]));
            hints
        }
    }

    #[test]
    fn the_hint_lasts_from_the_loss_until_a_probe_has_seen_the_new_process() {
        let mut story = Story::new();
        assert!(story.pass(&[]), "this probe saw the old process");
        assert!(story.look(&[]));
        assert!(story.look(&[2]));
        assert!(story.look(&[2]));
        assert!(!story.pass(&[2]));
    }

    #[test]
    fn a_failing_check_replaces_the_hint() {
        let mut story = Story::new();
        assert!(story.look(&[]));
        story.instance.checks.is_failing = true;
        assert!(!story.look(&[]));
        assert!(story.instance.is_watched(), "its return is noticed at once");
    }

    #[test]
    fn overlapping_listeners_are_no_loss() {
        let mut story = Story::new();
        for sockets in [&[1, 2][..], &[2], &[2, 3], &[3]] {
            for _ in 0..10 {
                assert!(!story.look(sockets));
            }
        }
    }

    #[test]
    fn a_replaced_listener_is_a_loss_unless_the_check_passes_quickly() {
        let mut story = Story::new();
        assert!(!story.look(&[2]));
        assert!(!story.pass(&[2]));
        let hints = [3; 6].map(|socket| story.look(&[socket]));
        assert_eq!(hints, [false, false, false, true, true, true]);
        assert!(!story.pass(&[3]));
    }

    #[test]
    fn an_instance_that_passes_without_its_listener_is_no_longer_watched() {
        let mut story = Story::new();
        assert!(story.look(&[]));
        assert!(!story.pass(&[]));
        assert!(!story.instance.is_watched());
        assert!(!story.look(&[]));
        assert!(!story.look(&[2]));
        assert!(story.look(&[]), "the new listener was watched");
    }

    #[test]
    fn a_listener_is_not_watched_before_the_checks_pass() {
        let mut story = Story::new();
        story.instance = Instance::new(story.now);
        story.instance.checks.is_failing = true;
        story.look(&[1]);
        story.instance.checks.is_failing = false;
        assert!(!story.look(&[]));
    }

    #[test]
    fn a_new_listener_does_not_wait_for_a_report() {
        let mut story = Story::new();
        story.instance.checks.reports = std::mem::take(&mut story.instance.checks.probes);
        assert!(story.look(&[]));
        assert!(story.look(&[]));
        story.look(&[2]);
        assert!(!story.look(&[2]));
    }

    #[test]
    fn a_crash_loop_changes_the_hint_only_a_few_times_and_becomes_a_problem() {
        for seconds in [1, 3, 10, 25] {
            let mut story = Story::new();
            let mut hints = vec![false, story.look(&[])];
            for socket in 2..100 {
                hints.extend(story.run_and_crash(socket, Duration::from_secs(seconds)));
            }
            hints.dedup();
            let limit = if seconds == 1 { 5 } else { 13 };
            assert!(hints.len() - 1 <= limit, "{seconds} s: {}", hints.len());
            assert!(story.instance.is_crash_loop());

            let stable = story.run_and_crash(100, Duration::from_mins(2));
            let held_looks = stable.iter().take_while(|hint| **hint).count();
            assert_eq!((INTERVAL * (held_looks as u32 + 1)).as_secs(), 60);
            assert!(!story.instance.is_crash_loop());
            story.look(&[101]);
            assert!(!story.pass(&[101]), "the loop is forgotten");
        }
    }
}
