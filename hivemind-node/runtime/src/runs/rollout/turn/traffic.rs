//! Judges instances by the requests that proxies have sent them.
//!
//! A verdict compares. A proxy chooses an instance at random, so a crawler, an old broken URL or a
//! database outage gives all instances the same share of errors. A changed instance fails only if its
//! share is much higher than that of a *reference*, and chance does not explain that:
//!
//! | the reference | is needed, because |
//! |---|---|
//! | the unchanged instances in rotation | most others may have the bad release already |
//! | all instances of other steps and hosts | the last instance has no unchanged ones |
//! | the service before the turn | an instance may be almost alone. It counts only then |

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_sections::RequestCount;

use crate::rollout_messages::{Fault, Series};

/// Older requests do not count for a verdict, in seconds.
const WINDOW: u64 = 60;
const MIN_ERRORS: u64 = 3;
/// The share of errors must be this many times that of the reference.
const MIN_FACTOR: f64 = 3.0;
/// And it must be at least this high.
const MIN_SHARE: f64 = 0.05;
/// The highest probability that an instance which is like its reference gets so many of the errors.
/// A rollout asks hundreds of times. Next to four good instances, six or seven errors in a row are
/// enough.
const MAX_CHANCE: f64 = 1e-6;
/// With fewer requests, and no error, the other instances do not show what all would do.
const FEW_REQUESTS: u64 = 10;
/// The number of the last requests that decide whether an instance needs time to drain.
const LAST_REQUESTS: u64 = 5;

/// The requests that began within this many seconds.
fn sum<'a>(series: impl IntoIterator<Item = &'a Series>, seconds: u64) -> RequestCount {
    let all = series.into_iter().flat_map(|one| &one.seconds);
    all.filter(|(age, _)| u64::from(*age) < seconds)
        .map(|(_, count)| *count)
        .sum()
}

pub(super) fn total(traffic: &[Series]) -> RequestCount {
    sum(traffic, u64::MAX)
}

/// Whether at least half of the last requests have failed at the instances of this host, except for
/// the `others`.
pub(super) fn is_failing(traffic: &[Series], others: &BTreeSet<String>) -> bool {
    let is_own = |one: &&Series| one.id.as_ref().is_some_and(|id| !others.contains(id));
    let own = || traffic.iter().filter(is_own);
    let mut sums = (1..=WINDOW).map(|seconds| sum(own(), seconds));
    let last = sums.find(|count| count.requests >= LAST_REQUESTS);
    let last = last.unwrap_or_else(|| sum(own(), WINDOW));
    last.errors >= MIN_ERRORS && last.errors >= last.requests.div_ceil(2)
}

/// `resumed` has the changed instances of this host, each with the time of its resume.
pub(super) fn find_fault(
    traffic: &[Series],
    resumed: &BTreeMap<String, Duration>,
    before: RequestCount,
    now: Duration,
) -> Option<Fault> {
    let mut reason = None;
    let mut unaffected = BTreeSet::new();
    for id in resumed.keys() {
        match judge(traffic, resumed, id, before, now) {
            Some(own) => drop(reason.get_or_insert(own)),
            None => drop(unaffected.insert(id.clone())),
        }
    }
    Some(Fault {
        reason: reason?,
        unaffected,
        is_compared: true,
    })
}

/// What is wrong with one of the `resumed` instances, for people.
fn judge(
    traffic: &[Series],
    resumed: &BTreeMap<String, Duration>,
    id: &String,
    before: RequestCount,
    now: Duration,
) -> Option<String> {
    let since = resumed.get(id)?;
    // Only whole seconds after the resume count.
    let seconds = now.saturating_sub(*since).as_secs().min(WINDOW);
    let select = |is_selected: &dyn Fn(&Series) -> bool| {
        sum(traffic.iter().filter(|one| is_selected(one)), seconds)
    };
    let own = select(&|one| one.id.as_ref() == Some(id));
    let unchanged = select(&|one| !one.is_changed && one.is_served && one.id.as_ref() != Some(id));
    let others = select(&|one| one.id.as_ref().and_then(|id| resumed.get(id)) != Some(since));
    let is_alone = others.errors == 0 && others.requests < FEW_REQUESTS;
    let (name, reference) = if is_worse(own, unchanged) {
        ("the others", unchanged)
    } else if is_worse(own, others) {
        ("the others", others)
    } else if is_alone && is_worse(own, before) {
        ("before, the service had", before)
    } else {
        return None;
    };
    Some(format!(
        "{id} {}; {name} {} of {}",
        own.describe_errors(),
        reference.errors,
        reference.requests
    ))
}

fn is_worse(own: RequestCount, reference: RequestCount) -> bool {
    if own.errors < MIN_ERRORS || reference.requests == 0 {
        return false;
    }
    let share = |count: RequestCount| count.errors as f64 / count.requests as f64;
    if share(own) < MIN_SHARE.max(MIN_FACTOR * share(reference)) {
        return false;
    }
    // Fisher's exact test. With such a factor, its other terms add less than this one.
    let requests = own.requests.saturating_add(reference.requests);
    let errors = own.errors.saturating_add(reference.errors);
    let ln_chance = ln_choose(own.requests, own.errors)
        + ln_choose(reference.requests, reference.errors)
        - ln_choose(requests, errors);
    ln_chance < MAX_CHANCE.ln()
}

/// The logarithm of the binomial coefficient.
fn ln_choose(all: u64, chosen: u64) -> f64 {
    ln_factorial(all) - ln_factorial(chosen) - ln_factorial(all.saturating_sub(chosen))
}

/// Stirling's series, whose error is below 0.003.
fn ln_factorial(number: u64) -> f64 {
    if number == 0 {
        return 0.0;
    }
    let n = number as f64;
    n * n.ln() - n + (std::f64::consts::TAU * n).ln() / 2.0 + 1.0 / (12.0 * n)
}
