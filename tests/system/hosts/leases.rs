//! Leases during partitions and clock jumps.

use std::fs;
use std::path::PathBuf;

use hivemind_test_support::network::Family;
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;

use crate::cluster::{Cluster, VOTERS};

/// Clients on all hosts that compete for a lock. The holder adds its token and the number of its
/// host to a file, again and again.
struct Contest<'a> {
    cluster: &'a Cluster,
    timeline: PathBuf,
    contenders: Vec<Process>,
}

impl<'a> Contest<'a> {
    fn start(cluster: &'a Cluster) -> Self {
        let timeline = cluster.hosts[0].path("timeline");
        let mut contest = Contest {
            cluster,
            timeline,
            contenders: Vec::new(),
        };
        contest.contenders = (0..cluster.hosts.len())
            .map(|index| contest.start_contender(index))
            .collect();
        contest
    }

    fn start_contender(&self, index: usize) -> Process {
        // It also ends with the directory of the test.
        let work = format!(
            "while echo $HIVEMIND_LOCK_TOKEN {index} >> {}; do sleep 0.01; done",
            self.timeline.display()
        );
        // The shell does the work in another process, like most scripts.
        let command = ["sh", "-c", "sh -c \"$0\"; exit", &work];
        let mut lock = self.cluster.hosts[index].hivemind_command();
        Process::spawn(
            lock.args(["lock", "job", "--ttl", "2s", "--wait", "10m", "--"])
                .args(command)
                .stderr(std::process::Stdio::null()),
        )
    }

    /// The tokens of the holders and the indexes of their hosts, in the order of their work,
    /// without repetitions.
    fn timeline(&self) -> Vec<(u64, usize)> {
        let text = fs::read_to_string(&self.timeline).unwrap_or_default();
        let entry = |line: &str| {
            line.split_once(' ')
                .and_then(|(token, host)| Some((token.parse().ok()?, host.parse().ok()?)))
        };
        let mut timeline: Vec<_> = text
            .lines()
            .map(|line| entry(line).unwrap_or_else(|| panic!("{line}")))
            .collect();
        timeline.dedup();
        timeline
    }

    /// Waits until a holder with a higher token works. Returns its token and host.
    fn next_holder(&mut self, token: u64) -> (u64, usize) {
        until(
            || format!("a holder follows {token}"),
            || {
                for index in 0..self.contenders.len() {
                    if self.contenders[index].exit_status().is_some() {
                        // It has lost the lock, and tries again.
                        self.contenders[index] = self.start_contender(index);
                    }
                }
                self.timeline()
                    .last()
                    .copied()
                    .filter(|(last, _)| *last > token)
            },
        )
    }
}

/// Whether a holder has worked after one with a higher token.
fn has_overlap(timeline: &[(u64, usize)]) -> bool {
    !timeline.is_sorted_by_key(|(token, _)| token)
}

#[test]
fn a_lock_never_has_two_holders_although_hosts_are_disconnected_and_clocks_jump() {
    assert!(has_overlap(&[(3, 0), (5, 1), (3, 0)]));
    let cluster = Cluster::with_prepared_hosts(VOTERS, Family::V4, |host| {
        let month = host.current_month();
        host.jump_clock("+31d");
        assert_ne!(
            host.current_month(),
            month,
            "libfaketime is missing: install it"
        );
        host.jump_clock("+0");
    });
    let mut contest = Contest::start(&cluster);
    let (mut token, mut holder) = contest.next_holder(0);
    for (own, others) in [("-1h", "+0"), ("+0", "+1h"), ("+2h", "-1h"), ("-3h", "+3h")] {
        // The holder believes that it has more time, or the others believe that its time is over.
        cluster
            .hosts
            .iter()
            .enumerate()
            .for_each(|(index, host)| host.jump_clock(if index == holder { own } else { others }));
        cluster.network.set_connected(holder + 1, false);
        let (next, host) = contest.next_holder(token);
        assert_ne!(host, holder);
        cluster.network.set_connected(holder + 1, true);
        token = next;
        holder = host;
    }
    cluster.wait_until_healthy();
    let timeline = contest.timeline();
    assert!(!has_overlap(&timeline), "{timeline:?}");
}
