//! Decides whether an order of the operations on a register explains their responses.
//!
//! The general problem takes exponential time. The version of these registers only grows, so each
//! version has one moment at which it was set. The check gives each version the earliest possible
//! moment, in ascending order.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::Bound::{Excluded, Included, Unbounded};

use super::window::{Operation, RegisterOperation, RegisterResponse, Version};

/// What the operations say about one version. All times are positions in the window.
#[derive(Clone, Copy, Debug)]
struct Evidence {
    /// When the operation that set the version started. `None` if no operation did.
    setter_started_at: Option<u64>,
    /// The version was set before this.
    set_before: u64,
    /// The next version was set after this.
    next_set_after: u64,
}

impl Default for Evidence {
    fn default() -> Self {
        Evidence {
            setter_started_at: None,
            set_before: u64::MAX,
            next_set_after: 0,
        }
    }
}

/// Returns whether an order exists that explains the responses, and keeps each operation after all
/// that ended before it started.
pub(super) fn is_linearizable(first: Version, operations: &[Operation]) -> bool {
    if first.is_exact {
        return is_linearizable_from(first.at_least, operations);
    }
    // If any first version is possible, the lowest possible one is, or one that a response shows.
    let shown =
        operations
            .iter()
            .filter_map(|operation| match (operation.kind, operation.response()) {
                (RegisterOperation::Read, RegisterResponse::Read(version))
                | (RegisterOperation::Raise(version), RegisterResponse::Outdated) => Some(version),
                _ => None,
            });
    let mut candidates = shown
        .filter(|version| *version > first.at_least)
        .chain([first.at_least]);
    candidates.any(|version| is_linearizable_from(version, operations))
}

fn is_linearizable_from(first: u64, operations: &[Operation]) -> bool {
    // The versions that were certainly reached.
    let mut reached = BTreeMap::from([(
        first,
        Evidence {
            setter_started_at: Some(0),
            ..Evidence::default()
        },
    )]);
    // Versions that were possibly reached, with the earliest start of an operation that may have
    // set them.
    let mut possible: BTreeMap<u64, u64> = BTreeMap::new();
    for operation in operations {
        match (operation.kind, operation.response()) {
            (RegisterOperation::Raise(to), RegisterResponse::Raised) => {
                let evidence = reached.entry(to).or_default();
                if evidence
                    .setter_started_at
                    .replace(operation.started_at)
                    .is_some()
                {
                    return false;
                }
                evidence.set_before = evidence.set_before.min(operation.ended_at());
            }
            (RegisterOperation::Read, RegisterResponse::Read(version)) => {
                let evidence = reached.entry(version).or_default();
                evidence.set_before = evidence.set_before.min(operation.ended_at());
                evidence.next_set_after = evidence.next_set_after.max(operation.started_at);
            }
            (RegisterOperation::Raise(to), RegisterResponse::Unknown) => match possible.entry(to) {
                Entry::Vacant(entry) => drop(entry.insert(operation.started_at)),
                Entry::Occupied(mut entry) => {
                    *entry.get_mut() = operation.started_at.min(*entry.get())
                }
            },
            _ => {}
        }
    }
    // The time at which each version was set, and after which the next one can have been set.
    let mut times: BTreeMap<u64, (u64, u64)> = BTreeMap::new();
    let mut earliest = 0;
    for (&version, evidence) in &reached {
        let Some(setter_started_at) = evidence
            .setter_started_at
            .or_else(|| possible.get(&version).copied())
        else {
            return false;
        };
        let set_at = earliest.max(setter_started_at);
        if version < first || set_at > evidence.set_before {
            return false;
        }
        earliest = set_at.max(evidence.next_set_after);
        times.insert(version, (set_at, earliest));
    }
    // An outdated operation shows that this version or a higher one was set before it ended.
    let is_explained = |version: u64, ended_at: u64| {
        let next = times.range(version..).next();
        let earliest = times
            .range(..version)
            .next_back()
            .map_or(0, |(_, (_, earliest))| *earliest);
        let before_next = next.map_or(Unbounded, |(next, _)| Excluded(*next));
        next.is_some_and(|(_, (set_at, _))| *set_at < ended_at)
            || (next.is_none_or(|(next, _)| *next > version)
                && possible
                    .range((Included(version), before_next))
                    .any(|(_, started_at)| earliest.max(*started_at) < ended_at))
    };
    operations
        .iter()
        .all(|operation| match (operation.kind, operation.response()) {
            (RegisterOperation::Raise(to), RegisterResponse::Outdated) => {
                is_explained(to, operation.ended_at())
            }
            _ => true,
        })
}

#[cfg(test)]
mod tests {
    use hivemind_core::rng::Rng;

    use super::*;

    /// Tries all orders.
    fn search(version: u64, left: &[Operation]) -> bool {
        let first_end = left
            .iter()
            .map(Operation::ended_at)
            .min()
            .unwrap_or(u64::MAX);
        left.iter()
            .all(|operation| operation.response() == RegisterResponse::Unknown)
            || (0..left.len()).any(|at| {
                let operation = left[at];
                let after = match (operation.kind, operation.response()) {
                    (RegisterOperation::Raise(to), RegisterResponse::Raised) => {
                        (to > version).then_some(to)
                    }
                    (RegisterOperation::Raise(to), RegisterResponse::Outdated) => {
                        (to <= version).then_some(version)
                    }
                    (RegisterOperation::Raise(to), _) => Some(to.max(version)),
                    (RegisterOperation::Read, response) => {
                        (response == RegisterResponse::Read(version)).then_some(version)
                    }
                };
                let others: Vec<Operation> = left
                    .iter()
                    .enumerate()
                    .filter(|(other, _)| *other != at)
                    .map(|(_, other)| *other)
                    .collect();
                operation.started_at < first_end
                    && after.is_some_and(|after| search(after, &others))
            })
    }

    /// Draws operations with overlapping times, and responses that are often possible.
    fn random_operations(rng: &mut Rng) -> Vec<Operation> {
        let count = 1 + rng.below(6) as usize;
        let mut times: Vec<u64> = (1..=2 * count as u64).collect();
        times = rng.sample(&times, times.len());
        let operation = |at: usize| {
            let one = times[2 * at];
            let other = times[2 * at + 1];
            let version = rng.below(5);
            let (kind, response) = match rng.below(5) {
                0 | 1 => (RegisterOperation::Raise(version), RegisterResponse::Raised),
                2 => (
                    RegisterOperation::Raise(version),
                    RegisterResponse::Outdated,
                ),
                3 => (RegisterOperation::Raise(version), RegisterResponse::Unknown),
                _ => (RegisterOperation::Read, RegisterResponse::Read(version)),
            };
            Operation {
                client: at as u64,
                kind,
                started_at: one.min(other),
                ended: Some((one.max(other), response)),
                started_alone: false,
            }
        };
        (0..count).map(operation).collect()
    }

    #[test]
    fn the_result_is_that_of_a_search_through_all_orders() {
        let mut rng = Rng::new(1);
        let mut possible = 0;
        for _ in 0..40_000 {
            let first = rng.below(2);
            let operations = random_operations(&mut rng);
            let expected = search(first, &operations);
            possible += u32::from(expected);
            assert_eq!(
                is_linearizable_from(first, &operations),
                expected,
                "from {first}: {operations:?}"
            );
            let any = (first..6).any(|version| search(version, &operations));
            assert_eq!(
                is_linearizable(
                    Version {
                        at_least: first,
                        is_exact: false
                    },
                    &operations
                ),
                any,
                "from {first} or more: {operations:?}"
            );
        }
        assert!(
            (4_000..36_000).contains(&possible),
            "{possible} of 40,000 histories are possible"
        );
    }
}
