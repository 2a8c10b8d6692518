//! Rollouts of six instances on three hosts under random requests, with the verdict of each host in
//! each second.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_sections::RequestCount;
use hivemind_types::rng::Rng;

use crate::rollout_messages::Series;
use crate::runs::rollout::turn::traffic::{find_fault, total};

const INSTANCES: usize = 6;
/// The second of the first drain.
const START: u64 = 120;
/// The seconds from a drain to its resume, and to the next drain.
const DRAINED: u64 = 12;
const STEP: u64 = 13;
const END: u64 = START + STEP * INSTANCES as u64 + 5;

fn drained_at(instance: usize) -> u64 {
    START + STEP * instance as u64
}

fn is_served(instance: usize, second: u64) -> bool {
    !(drained_at(instance)..drained_at(instance) + DRAINED).contains(&second)
}

fn is_changed(instance: usize, second: u64) -> bool {
    second + 2 >= drained_at(instance) + DRAINED
}

/// The number of requests in a second, and the percentages of them that fail in the old and in the new
/// release.
type Load<'a> = &'a dyn Fn(u64) -> (u64, u64, u64);

/// Returns the second of the first fault, with the number of errors so far.
fn roll_out(rng: &mut Rng, load: Load<'_>) -> Option<(u64, u64)> {
    let mut counts: [Vec<RequestCount>; INSTANCES] = Default::default();
    let mut before = [RequestCount::default(); INSTANCES / 2];
    let mut errors = 0;
    for second in 0..END {
        let served: Vec<usize> = (0..INSTANCES)
            .filter(|own| is_served(*own, second))
            .collect();
        for own in &mut counts {
            own.push(RequestCount::default());
        }
        let (requests, old, new) = load(second);
        for _ in 0..requests {
            let instance = served[rng.next() as usize % served.len()];
            let percent = if is_changed(instance, second) {
                new
            } else {
                old
            };
            let is_error = rng.next() % 100 < percent;
            let count = counts[instance].last_mut().unwrap();
            count.requests += 1;
            count.errors += u64::from(is_error);
            errors += u64::from(is_error && second >= START);
        }
        for (host, before) in before.iter_mut().enumerate() {
            let own = [2 * host, 2 * host + 1];
            if second < drained_at(own[0]) {
                continue;
            }
            let series = |(instance, counts): (usize, &Vec<RequestCount>)| Series {
                id: own.contains(&instance).then(|| instance.to_string()),
                is_changed: is_changed(instance, second),
                is_served: is_served(instance, second),
                seconds: (0..120).zip(counts.iter().rev().copied()).collect(),
            };
            let traffic: Vec<Series> = counts.iter().enumerate().map(series).collect();
            if second == drained_at(own[0]) {
                *before = total(&traffic);
            }
            let resumed: BTreeMap<String, Duration> = own
                .map(|instance| (instance.to_string(), drained_at(instance) + DRAINED))
                .into_iter()
                .filter(|(_, time)| *time <= second)
                .map(|(id, time)| (id, Duration::from_secs(time)))
                .collect();
            if find_fault(&traffic, &resumed, *before, Duration::from_secs(second)).is_some() {
                return Some((second, errors));
            }
        }
    }
    None
}

#[test]
fn background_errors_crawlers_and_database_outages_stop_no_good_rollout() {
    for seed in 0..200 {
        let mut rng = Rng::new(seed);
        let [first_burst, second_burst, outage] = [(); 3].map(|()| {
            let start = START + rng.next() % (END - START);
            start..start + 1 + rng.next() % 20
        });
        let load = |second| {
            let is_crawled = first_burst.contains(&second) || second_burst.contains(&second);
            let percent = match (outage.contains(&second), is_crawled) {
                (true, _) => 100,
                (false, true) => 40,
                (false, false) => 2,
            };
            (if is_crawled { 100 } else { 10 }, percent, percent)
        };
        assert_eq!(roll_out(&mut rng, &load), None, "seed {seed}");
    }
}

#[test]
fn a_release_that_answers_500_is_found_before_the_second_command() {
    for seed in 0..200 {
        let (second, errors) = roll_out(&mut Rng::new(seed), &|_| (10, 0, 100)).unwrap();
        assert!(
            !is_changed(1, second) && errors <= 20,
            "seed {seed}: {second}, {errors}"
        );
    }
}

#[test]
fn a_release_that_fails_a_part_of_its_requests_is_found_among_background_errors() {
    for seed in 0..20 {
        assert!(roll_out(&mut Rng::new(seed), &|_| (10, 2, 50)).is_some());
        assert!(roll_out(&mut Rng::new(seed), &|_| (300, 1, 10)).is_some());
    }
}
