//! Clients use one key through all daemons, while these are killed or partitioned, and while the
//! region writes files and checkpoints.

#[path = "../../sim/tests/injected_bugs/key_model.rs"]
#[expect(dead_code, reason = "these clients have no conditions")]
mod key_model;

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{fs, thread};

use hivemind_test_support::host::{Host, try_send};
use hivemind_test_support::network::Family;
use hivemind_test_support::wait::until;
use stateright::semantics::{ConsistencyTester as _, LinearizabilityTester};

use crate::cluster::{Cluster, VOTERS};
use key_model::{Key, Operation, Response};

/// The number of operations of a client in one round. The tester searches for an order of all of
/// them.
const OPERATIONS: u64 = 15;
/// Each operation follows a write of this size, so that a round has more than a region keeps in
/// memory.
const BALLAST_BYTES: usize = 300_000;
/// The fault of a round begins after this many operations, and ends after this many.
const FAULT: (usize, usize) = (6, 27);

type History = Mutex<LinearizabilityTester<u64, Key>>;

fn request(host: &Host, method: &str, key: &str, body: &str) -> Option<(u16, String)> {
    try_send(
        &host.path("data/hivemind.sock"),
        method,
        &format!("/api/v1/kv/{key}"),
        body,
    )
}

/// Returns whether the outcome is known. Otherwise the operation stays in the history: it may have
/// taken effect, or may still do so.
fn run(host: &Host, key: &str, (client, operation): (u64, Operation), history: &History) -> bool {
    history
        .lock()
        .unwrap()
        .on_invoke(client, operation)
        .unwrap();
    let (method, body) = match operation {
        Operation::Put(value) | Operation::Replace { value, .. } => ("PUT", value.to_string()),
        Operation::Delete => ("DELETE", String::new()),
        Operation::Get => ("GET", String::new()),
    };
    let response = match (method, request(host, method, key, &body)) {
        ("PUT", Some((200, _))) => Response::Written,
        ("DELETE", Some((status @ (200 | 404), _))) => Response::Deleted {
            existed: status == 200,
        },
        ("GET", Some((status @ (200 | 404), value))) => {
            Response::Found((status == 200).then(|| value.parse().unwrap()))
        }
        _ => return false,
    };
    history.lock().unwrap().on_return(client, response).is_ok()
}

/// Runs the operations of a round. A client whose host is partitioned also tries to read, and goes
/// on under another number.
fn run_client(host: &Host, key: &str, number: u64, history: &History, progress: &AtomicUsize) {
    let mut client = number;
    for step in 0..OPERATIONS {
        let operation = [
            Operation::Put(number << 32 | step),
            Operation::Get,
            Operation::Get,
            Operation::Delete,
            Operation::Get,
        ];
        if !run(
            host,
            key,
            (
                client,
                operation[(step + number) as usize % operation.len()],
            ),
            history,
        ) {
            client += VOTERS as u64;
            run(host, key, (client, Operation::Get), history);
            client += VOTERS as u64;
            until(
                || host.log(),
                || request(host, "PUT", "back", "").filter(|(status, _)| *status == 200),
            );
        }
        progress.fetch_add(1, Ordering::Relaxed);
        let _ = request(
            host,
            "PUT",
            &format!("ballast/{key}/{number}/{step}"),
            &"x".repeat(BALLAST_BYTES),
        );
    }
}

#[test]
fn operations_are_linearizable_while_daemons_with_files_are_killed_and_cut_off() {
    let mut cluster = Cluster::new(VOTERS, Family::V4);
    for round in 0..4 {
        let key = format!("key{round}");
        let history = Mutex::new(LinearizabilityTester::new(Key::default()));
        let progress = AtomicUsize::new(0);
        let victim = cluster.leader(&[0, 1, 2]);
        let is_killed = round % 2 == 0;
        let Cluster {
            hosts,
            daemons,
            network,
            ..
        } = &mut cluster;
        thread::scope(|scope| {
            for (number, host) in (0..).zip(hosts.iter()) {
                let key = &key;
                let history = &history;
                let progress = &progress;
                scope.spawn(move || run_client(host, key, number, history, progress));
            }
            let wait_for = |count| {
                until(
                    || format!("{progress:?} operations"),
                    || (progress.load(Ordering::Relaxed) >= count).then_some(()),
                )
            };
            wait_for(FAULT.0);
            if is_killed {
                daemons[victim] = None
            } else {
                network.set_connected(victim + 1, false)
            }
            wait_for(FAULT.1);
            if is_killed {
                daemons[victim] = Some(hosts[victim].start_daemon())
            } else {
                network.set_connected(victim + 1, true)
            }
        });
        cluster.wait_until_healthy();
        cluster.wait_until_any_voter_can_stop();
        assert!(
            run(
                &cluster.hosts[victim],
                &key,
                (u64::MAX, Operation::Get),
                &history
            ),
            "a read after the fault"
        );
        let tester = history.into_inner().unwrap();
        assert!(
            tester.is_consistent(),
            "no order explains the responses: {tester:#?}"
        );
    }
    for host in &cluster.hosts {
        let has_files = || fs::read_dir(host.path("data/records")).unwrap().count() > 1;
        until(
            || format!("{} has files", host.name),
            || has_files().then_some(()),
        );
    }
}
