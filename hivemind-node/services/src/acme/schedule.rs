//! Decides when a server name needs work. It has no clock and no effects.
//!
//! All times are seconds since 1970.

use std::ops::Range;
use std::sync::Arc;

use hivemind_sections::{IssuedCertificate, PrivateKey};

use crate::acme::fault::{Fault, FaultKind};
use crate::acme::records::{
    AccountRecord, Failure, NameRecord, OpenOrder, PendingDeactivation, Reach, Restarts,
};
use crate::acme::settings::Settings;

const MINUTE: u64 = 60;
pub(crate) const HOUR: u64 = 60 * MINUTE;
pub(crate) const DAY: u64 = 24 * HOUR;

/// Let's Encrypt allows this many failed validations of a name in an hour.
const REFUSALS_PER_HOUR: usize = 5;
/// The pauses after refusals. The last one repeats. They leave one validation of the first hour for
/// the probe, or for `hivemind acme retry`.
const AFTER_REFUSAL: [u64; 6] = [15, 2 * MINUTE, 15 * MINUTE, HOUR, 2 * HOUR, 4 * HOUR];
/// After this many refusals, about two weeks, each pause is a day. Let's Encrypt blocks a name after
/// 1,152 failed validations in a row, and forgives one a day.
const MAX_FREQUENT_REFUSALS: u32 = 90;
/// The least time between the first two restarts of the pauses. Each further one is four times as
/// long, so a probe that flaps for years causes about a dozen.
const RESTART_SPACING: u64 = 15;
/// The pauses after the CA was unavailable. These attempts continue the same order.
const AFTER_OUTAGE: [u64; 7] = [5, 10, 20, 40, 2 * MINUTE, 5 * MINUTE, 15 * MINUTE];
/// An order that is still open after this time is replaced.
const MAX_ORDER_AGE: u64 = HOUR;

/// What a server name needs next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Job {
    Order,
    /// Ask the CA when to renew (RFC 9773).
    CheckRenewal,
}

impl Failure {
    /// The failures after a further one.
    pub(crate) fn after(former: Option<&Failure>, fault: &Fault, proxy: &str, now: u64) -> Self {
        let mut failure = former.cloned().unwrap_or_default();
        let pause = match fault.kind {
            FaultKind::NotValidated(reach) => {
                // The name may have moved between the CA's request and the probe. So only the first
                // refusal, whose pause is short, accepts an improvement as seen.
                if failure.refusals == 0 || reach < failure.reach {
                    failure.reach = reach;
                }
                failure.count_refusal(now)
            }
            FaultKind::Refused | FaultKind::Unauthorized => {
                // No probe can show that such a cause is gone.
                failure.reach = Reach::All;
                failure.count_refusal(now)
            }
            FaultKind::Unavailable | FaultKind::UnknownAccount => {
                let pause = nth_pause(&AFTER_OUTAGE, failure.outages);
                failure.outages = failure.outages.saturating_add(1);
                pause
            }
        };
        // `now` is rounded down, and the CA's time must have passed.
        let wish = fault.retry_after.map_or(0, |time| time.as_secs() + 1);
        failure.next_attempt = now + pause.max(wish);
        failure.reason.clone_from(&fault.reason);
        proxy.clone_into(&mut failure.proxy);
        failure
    }

    /// Returns the pause.
    fn count_refusal(&mut self, now: u64) -> u64 {
        let step = self.refusals.saturating_sub(self.restarts.refusals);
        self.refusals = self.refusals.saturating_add(1);
        self.outages = 0;
        self.refused_at.push(now);
        if self.refused_at.len() > REFUSALS_PER_HOUR {
            self.refused_at.remove(0);
        }
        if self.refusals > MAX_FREQUENT_REFUSALS && step as usize >= AFTER_REFUSAL.len() {
            return DAY;
        }
        let pause = nth_pause(&AFTER_REFUSAL, step);
        pause.max(self.end_of_hourly_limit().saturating_sub(now))
    }

    /// From when a further refusal stays within the hourly limit.
    fn end_of_hourly_limit(&self) -> u64 {
        if self.refused_at.len() < REFUSALS_PER_HOUR {
            return 0;
        }
        self.refused_at[0] + HOUR + 1
    }

    /// Whether a better result of the probe would end the pause. It never ends one that the CA has
    /// asked for.
    pub(crate) fn awaits_probe(&self, now: u64) -> bool {
        self.reach < Reach::All && self.refusals > 0 && self.outages == 0 && now < self.next_attempt
    }

    /// Lets the pauses begin anew if the probe reaches more than before. One attempt would not be
    /// enough, because the CA's resolver may still have the former address. Returns whether it did.
    pub(crate) fn restart(&mut self, reach: Reach, now: u64) -> bool {
        if !self.awaits_probe(now) || reach <= self.reach || now < self.restarts.next {
            return false;
        }
        let spacing = RESTART_SPACING.saturating_mul(4_u64.saturating_pow(self.restarts.count));
        self.restarts = Restarts {
            count: self.restarts.count + 1,
            refusals: self.refusals,
            next: now.saturating_add(spacing),
        };
        self.reach = reach;
        self.next_attempt = self.next_attempt.min(now.max(self.end_of_hourly_limit()));
        true
    }
}

fn nth_pause(pauses: &[u64], step: u32) -> u64 {
    pauses[(step as usize).min(pauses.len() - 1)]
}

impl AccountRecord {
    /// Whether the CA lacks an account with the shared `key`, or has another address for it.
    pub(crate) fn needs_registration(&self, settings: &Settings, key: Option<&PrivateKey>) -> bool {
        self.url.is_none() || self.key.as_ref() != key || self.email != settings.email
    }

    /// Whether an account with another key than the shared one is due to be deactivated.
    pub(crate) fn needs_deactivation(&self, key: Option<&PrivateKey>, now: u64) -> bool {
        let is_outdated = self.url.is_some() && key.is_some() && self.key.as_ref() != key;
        is_outdated || self.retired.is_some() || self.still_active.iter().any(|one| one.is_due(now))
    }
}

impl PendingDeactivation {
    pub(crate) fn is_due(&self, now: u64) -> bool {
        (self.failure.as_ref()).is_none_or(|failure| failure.next_attempt <= now)
    }
}

impl NameRecord {
    /// The record of a new certificate. It is renewed after two thirds of its lifetime, unless the
    /// CA suggests another time.
    pub(crate) fn with(issued: Arc<IssuedCertificate>) -> Self {
        let renewal = issued.not_before + lifetime(&issued) * 2 / 3;
        NameRecord {
            renewal: sensible_renewal(&issued, renewal),
            next_check: Some(issued.obtained),
            issued: Some(issued),
            order: None,
            failure: None,
        }
    }

    /// When it needs a new certificate. One of another CA is replaced at once.
    pub(crate) fn renewal_at(&self, directory: &str) -> u64 {
        match &self.issued {
            Some(issued) if issued.directory == directory => self.renewal,
            _ => 0,
        }
    }

    /// The job of a name that a proxy asks for, if one is due.
    pub(crate) fn due_job(&self, directory: &str, now: u64) -> Option<Job> {
        if self.renewal_at(directory) > now {
            let is_due = self.next_check.is_some_and(|time| time <= now);
            return is_due.then_some(Job::CheckRenewal);
        }
        let next_attempt = self.failure.as_ref().map_or(0, |one| one.next_attempt);
        (next_attempt <= now).then_some(Job::Order)
    }

    /// The order to continue.
    pub(crate) fn open_order(&self, directory: &str, now: u64) -> Option<&OpenOrder> {
        let order = self.order.as_ref()?;
        (order.directory == directory && now < order.started + MAX_ORDER_AGE).then_some(order)
    }

    pub(crate) fn fail(&mut self, fault: &Fault, proxy: &str, now: u64) {
        self.failure = Some(Failure::after(self.failure.as_ref(), fault, proxy, now));
        if fault.kind != FaultKind::Unavailable {
            self.order = None;
        }
    }

    /// Moves the renewal into the window that the CA suggests (RFC 9773, section 4.2).
    pub(crate) fn follow_suggestion(&mut self, window: Range<u64>, random: u64) {
        let Some(issued) = &self.issued else { return };
        // A new choice at each check would favour early times.
        if window.is_empty() || window.contains(&self.renewal) {
            return;
        }
        let chosen = window.start + random % (window.end - window.start);
        self.renewal = sensible_renewal(issued, chosen);
    }

    /// Whether it can be deleted if no proxy asks for its name. Until then, a route that returns
    /// gets its certificate again, and its failures still count.
    pub(crate) fn is_obsolete(&self, now: u64) -> bool {
        let expiry = self.issued.as_ref().map(|issued| issued.not_after);
        let failure = self.failure.as_ref().map(|one| one.next_attempt + DAY);
        let order = self.order.as_ref().map(|one| one.started + DAY);
        [expiry, failure, order]
            .into_iter()
            .flatten()
            .all(|time| time < now)
    }
}

/// When to ask again for a suggestion (RFC 9773, section 4.3). `wish` is the CA's `Retry-After`.
pub(crate) fn next_check(wish: Option<u64>, now: u64) -> u64 {
    now + wish.unwrap_or(6 * HOUR).clamp(MINUTE, DAY)
}

fn lifetime(issued: &IssuedCertificate) -> u64 {
    issued.not_after.saturating_sub(issued.not_before)
}

/// A wrong clock or suggestion must cause neither a loop of orders nor an expiry.
fn sensible_renewal(issued: &IssuedCertificate, wanted: u64) -> u64 {
    let earliest = issued.obtained + MINUTE.min(lifetime(issued) / 3);
    let latest = issued.not_after - lifetime(issued) / 10;
    wanted.min(latest).max(earliest)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const CA: &str = "https://ca.test/dir";
    const START: u64 = 1_800_000_000;

    fn valid_for(lifetime: u64) -> NameRecord {
        NameRecord::with(Arc::new(IssuedCertificate {
            chain: String::new(),
            key: PrivateKey(String::new()),
            directory: CA.to_owned(),
            obtained: START,
            not_before: START,
            not_after: START + lifetime,
        }))
    }

    /// The times of the attempts in a day, if the CA responds to them with these faults in turn.
    fn attempts(faults: &[Fault]) -> Vec<(u64, FaultKind)> {
        let mut record = NameRecord::default();
        let mut attempts = Vec::new();
        for now in START..START + DAY {
            if record.due_job(CA, now).is_some() {
                let fault = &faults[attempts.len() % faults.len()];
                record.fail(fault, "proxy1", now);
                attempts.push((now, fault.kind));
            }
        }
        attempts
    }

    #[test]
    fn no_hour_has_five_refusals_even_between_outages() {
        let refused = || Fault::refused("no");
        for faults in [
            vec![refused()],
            vec![refused(), Fault::unavailable("later")],
        ] {
            let mut refusals = attempts(&faults);
            refusals.retain(|(_, kind)| *kind == FaultKind::Refused);
            assert!(refusals.len() >= 10, "it keeps trying: {refusals:?}");
            assert!(refusals.windows(5).all(|five| five[4].0 - five[0].0 > HOUR));
        }
    }

    #[test]
    fn years_of_refusals_do_not_get_a_name_blocked() {
        let mut failure = Failure::default();
        while failure.next_attempt < 3_000 * DAY {
            let now = failure.next_attempt;
            failure = Failure::after(Some(&failure), &Fault::refused("no"), "proxy1", now);
            assert!(u64::from(failure.refusals) < 1_152 + now / DAY);
        }
    }

    /// The times of the failed validations of a name, if the probe has these results.
    fn validations(duration: u64, probe: impl Fn(u64) -> Reach) -> Vec<u64> {
        let mut failure = Failure::default();
        let mut times = Vec::new();
        let mut now = 0;
        while now < duration {
            failure.restart(probe(now), now);
            if failure.next_attempt <= now {
                let fault = Fault {
                    kind: FaultKind::NotValidated(probe(now + 1)),
                    ..Fault::refused("no")
                };
                failure = Failure::after(Some(&failure), &fault, "proxy1", now);
                times.push(now);
            }
            now = (now + 1).max(failure.restarts.next.min(failure.next_attempt));
        }
        times
    }

    #[test]
    fn only_a_probe_that_begins_to_pass_ends_a_pause() {
        for reach in [Reach::None, Reach::Some, Reach::All] {
            assert_eq!(validations(HOUR, |_| reach), [0, 15, 135, 1035]);
        }
        let from = |time| move |now| if now < time { Reach::None } else { Reach::All };
        // The name moves between the second validation and its probe.
        assert_eq!(validations(MINUTE, from(16)), [0, 15, 16, 31]);
        let late = validations(DAY + HOUR, from(DAY));
        assert!(late.ends_with(&[DAY, DAY + 15, DAY + 135, DAY + 1035]));
    }

    #[test]
    fn a_flapping_probe_exceeds_no_limit() {
        for period in [1, 7, 600, 7 * HOUR] {
            let results = [Reach::None, Reach::All, Reach::Some];
            let times = validations(3_000 * DAY, |now| results[(now / period % 3) as usize]);
            assert!(times.windows(6).all(|six| six[5] - six[0] > HOUR));
            for (count, time) in (1..).zip(times) {
                assert!(count < 1_152 + time / DAY, "{period}");
            }
        }
    }

    #[test]
    fn the_probe_ends_no_pause_that_has_another_cause() {
        let unreached = Fault {
            kind: FaultKind::NotValidated(Reach::None),
            ..Fault::refused("no")
        };
        let first = Failure::after(None, &unreached, "proxy1", START);
        for fault in [Fault::refused("CAA"), Fault::unavailable("rate limit")] {
            let mut failure = Failure::after(Some(&first), &fault, "proxy1", START);
            assert!(!failure.restart(Reach::All, START));
        }
    }

    #[test]
    fn retry_after_is_obeyed_but_shortens_no_pause() {
        for (wish, pause) in [(0, 5), (600, 601)] {
            let mut fault = Fault::unavailable("later");
            fault.retry_after = Some(Duration::from_secs(wish));
            assert_eq!(attempts(&[fault])[1].0, START + pause);
        }
    }

    #[test]
    fn a_certificate_is_renewed_after_two_thirds_or_for_another_ca() {
        for days in [6, 45, 90] {
            let mut record = valid_for(days * DAY);
            record.next_check = None;
            let renewal = START + days * DAY * 2 / 3;
            assert_eq!(record.due_job(CA, renewal - 1), None);
            assert_eq!(record.due_job(CA, renewal), Some(Job::Order));
            assert_eq!(
                record.due_job("https://other.test", START),
                Some(Job::Order)
            );
        }
    }

    #[test]
    fn a_suggestion_counts_unless_it_would_cause_a_loop_or_an_expiry() {
        for (window, renewal) in [
            (START + DAY..START + 2 * DAY, START + DAY + 7),
            (START + 59 * DAY..START + 61 * DAY, START + 60 * DAY),
            (START - DAY..START, START + MINUTE),
            (START + 100 * DAY..START + 101 * DAY, START + 81 * DAY),
            (START..START, START + 60 * DAY),
        ] {
            let mut record = valid_for(90 * DAY);
            record.follow_suggestion(window.clone(), 7);
            assert_eq!(record.renewal, renewal, "{window:?}");
        }
    }

    #[test]
    fn a_record_outlasts_its_certificate_and_its_pause() {
        let mut record = valid_for(HOUR);
        assert!(!record.is_obsolete(START + HOUR));
        assert!(record.is_obsolete(START + HOUR + 1));
        record.fail(&Fault::refused("no"), "proxy1", START);
        assert!(!record.is_obsolete(START + DAY));
    }
}
