//! Decides when a server name needs work. It has no clock and no effects.
//!
//! All times are seconds since 1970.

use std::ops::Range;
use std::sync::Arc;

use hivemind_sections::internal::IssuedCertificate;

use crate::fault::{Fault, FaultKind};
use crate::records::{AccountRecord, Failure, NameRecord, OpenOrder, Settings};

const MINUTE: u64 = 60;
pub(crate) const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;

/// The pauses after refusals. The last one repeats. Let's Encrypt allows five failed validations
/// of a name in an hour, and these leave one for `hivemind acme retry`.
const AFTER_REFUSAL: [u64; 6] = [15, 2 * MINUTE, 15 * MINUTE, HOUR, 2 * HOUR, 4 * HOUR];
/// After this many refusals, about two weeks, each pause is a day. Let's Encrypt blocks a name after
/// 1,152 failed validations in a row, and forgives one a day.
const MAX_FREQUENT_REFUSALS: u32 = 90;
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
            FaultKind::Refused => {
                failure.outages = 0;
                let pause = next_pause(&AFTER_REFUSAL, &mut failure.refusals);
                if failure.refusals > MAX_FREQUENT_REFUSALS {
                    DAY
                } else {
                    pause
                }
            }
            FaultKind::Unavailable | FaultKind::UnknownAccount => {
                next_pause(&AFTER_OUTAGE, &mut failure.outages)
            }
        };
        // `now` is rounded down, and the CA's time must have passed.
        let wish = fault.retry_after.map_or(0, |time| time.as_secs() + 1);
        failure.next_attempt = now + pause.max(wish);
        failure.reason.clone_from(&fault.reason);
        proxy.clone_into(&mut failure.proxy);
        failure
    }
}

fn next_pause(pauses: &[u64], count: &mut u32) -> u64 {
    let pause = pauses[(*count as usize).min(pauses.len() - 1)];
    *count = count.saturating_add(1);
    pause
}

impl AccountRecord {
    /// Whether the CA lacks the account, or has another address for it.
    pub(crate) fn needs_registration(&self, settings: &Settings) -> bool {
        self.url.is_none() || self.email != settings.email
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

    use hivemind_sections::internal::PrivateKey;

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
