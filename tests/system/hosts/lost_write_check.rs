//! Creates and revokes credentials in the background, and checks that no acknowledged change is
//! lost.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

use hivemind_api::model::{Credentials, NewCredential};
use hivemind_test_support::host::Host;
use hivemind_test_support::wait::until;

/// One in this many credentials is kept. The others are revoked, because a cluster allows only
/// 1,000.
pub(crate) const KEPT: usize = 5;

/// The label of a credential that is committed after the load. A host that has it also has all
/// earlier changes.
pub(crate) const FENCE: &str = "fence";

/// A load that runs in the background.
pub(crate) struct Load<'a> {
    voters: &'a [Host],
    acknowledged: AtomicUsize,
    is_done: AtomicBool,
}

/// The requested changes and their results, by the labels of the credentials.
#[derive(Default)]
pub(crate) struct Ledger {
    /// Credentials that must exist.
    existing: BTreeSet<String>,
    /// Credentials that must not exist: their creation was refused, or they were revoked.
    absent: BTreeSet<String>,
    /// Credentials with an unknown result.
    unknown: BTreeSet<String>,
    acknowledged: usize,
}

/// Runs `action` while the voters process a load, one after another.
pub(crate) fn under_load(voters: &[Host], action: impl FnOnce(&Load<'_>)) -> Ledger {
    let load = Load {
        voters,
        acknowledged: AtomicUsize::new(0),
        is_done: AtomicBool::new(false),
    };
    thread::scope(|scope| {
        let thread = scope.spawn(|| load.run());
        // Stops the load also if `action` panics.
        let stop = StopOnDrop(&load.is_done);
        action(&load);
        drop(stop);
        thread.join().unwrap()
    })
}

struct StopOnDrop<'a>(&'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Load<'_> {
    /// Waits until `count` more changes are acknowledged.
    pub(crate) fn wait_for_acknowledged(&self, count: usize) {
        let before = self.acknowledged.load(Ordering::Relaxed);
        until(
            || {
                format!(
                    "{count} changes after the first {before}; {}",
                    self.voters[0].log()
                )
            },
            || (self.acknowledged.load(Ordering::Relaxed) >= before + count).then_some(()),
        );
    }

    fn run(&self) -> Ledger {
        let mut ledger = Ledger::default();
        let mut number = 0;
        while !self.is_done.load(Ordering::Relaxed) {
            number += 1;
            let label = format!("load {number}");
            let host = &self.voters[number % self.voters.len()];
            let output =
                host.hivemind(&["credential", "create", &label, "--right", "read", "--json"]);
            match output.status {
                0 => {
                    let created: NewCredential = output.json();
                    if self
                        .acknowledged
                        .fetch_add(1, Ordering::Relaxed)
                        .is_multiple_of(KEPT)
                    {
                        ledger.existing.insert(label);
                        continue;
                    }
                    // Sends the revocation to another voter.
                    let revoked = self.voters[(number + 1) % self.voters.len()].hivemind(&[
                        "credential",
                        "revoke",
                        &created.id,
                    ]);
                    match revoked.status {
                        0 => ledger.absent.insert(label),
                        // 1: this voter does not know the credential yet. 3: no response.
                        1 | 3 => ledger.existing.insert(label),
                        4 => ledger.unknown.insert(label),
                        other => panic!("{other}: {revoked:?}"),
                    };
                }
                1 | 3 => drop(ledger.absent.insert(label)),
                4 => drop(ledger.unknown.insert(label)),
                other => panic!("{other}: {output:?}"),
            }
        }
        ledger.acknowledged = self.acknowledged.load(Ordering::Relaxed);
        ledger
    }
}

impl Ledger {
    /// Checks that each host has all acknowledged changes exactly once, and no others. Commit
    /// [`FENCE`] first.
    pub(crate) fn check(&self, hosts: &[Host]) {
        for host in hosts {
            let list: Credentials = host.poll(&["credential", "list"], |list: &Credentials| {
                list.credentials
                    .iter()
                    .any(|credential| credential.credential.label == FENCE)
            });
            let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
            for credential in &list.credentials {
                *counts.entry(&credential.credential.label).or_default() += 1;
            }
            for label in &self.existing {
                assert_eq!(
                    counts.get(label.as_str()),
                    Some(&1),
                    "{label} was acknowledged, but {} does not have it once",
                    host.name
                );
            }
            for label in &self.absent {
                assert_eq!(
                    counts.get(label.as_str()),
                    None,
                    "{label} was revoked or refused, but {} has it",
                    host.name
                );
            }
        }
    }

    /// The number of credentials that must exist.
    pub(crate) fn existing_count(&self) -> usize {
        self.existing.len()
    }
}

impl std::fmt::Display for Ledger {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let existing = self.existing.len();
        let absent = self.absent.len();
        let unknown = self.unknown.len();
        write!(
            f,
            "acknowledged: {}, existing: {existing}, absent: {absent}, unknown: {unknown}",
            self.acknowledged
        )
    }
}
