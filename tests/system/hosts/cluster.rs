//! A cluster of test hosts. The first three are voters.

use std::collections::BTreeMap;

use hivemind_api::model::{MemberState, Members, Status, Voters, VotingStatus};
use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;

/// The number of hosts that may become voters.
pub(crate) const VOTERS: usize = 3;

/// Hosts and their daemons. A daemon is `None` while the host is down.
pub(crate) struct Cluster {
    pub(crate) daemons: Vec<Option<Process>>,
    pub(crate) hosts: Vec<Host>,
    pub(crate) network: VirtualNetwork,
    /// What `hivemind init` printed.
    pub(crate) recovery_key: String,
}

impl Cluster {
    /// Creates a healthy cluster of `size` members.
    pub(crate) fn new(size: usize, family: Family) -> Self {
        Cluster::with_prepared_hosts(size, family, |_| {})
    }

    /// Like [`new`](Self::new), but calls `prepare` for each host first.
    pub(crate) fn with_prepared_hosts(
        size: usize,
        family: Family,
        prepare: impl Fn(&Host),
    ) -> Self {
        let network = VirtualNetwork::new();
        let hosts: Vec<Host> = (1..=size)
            .map(|number| Host::in_network(&network, number, family))
            .collect();
        hosts.iter().for_each(prepare);
        let first = &hosts[0];
        let secrets = first
            .set_up(&["init", "--roles", "observer,host"])
            .success();
        let recovery_key = secrets
            .lines()
            .find(|line| line.starts_with("hmr1-"))
            .unwrap()
            .to_owned();
        let mut daemons = vec![Some(first.start_daemon())];
        let create_token = |options: &[&str]| {
            first
                .hivemind(&[&["token", "create", "--uses", "10"], options].concat())
                .success()
                .trim()
                .to_owned()
        };
        let voter_token = create_token(&["--voter"]);
        let host_token = create_token(&[]);
        for (index, host) in hosts.iter().enumerate().skip(1) {
            let output = if index < VOTERS {
                host.set_up(&["join", &voter_token, "--voter"])
            } else {
                host.set_up(&["join", &host_token])
            };
            output.success();
            daemons.push(Some(host.spawn_daemon(&[])));
        }
        for host in &hosts[1..] {
            host.wait_until_member();
        }
        let cluster = Cluster {
            daemons,
            hosts,
            network,
            recovery_key,
        };
        cluster.wait_until_healthy();
        if size >= VOTERS {
            cluster.wait_until_any_voter_can_stop();
            // Voters store the end of a joint configuration with their next entry. If two crash
            // before, they still need the first voter.
            cluster.commit(0, "after the change of voters");
            cluster.wait_until_in_sync();
        }
        cluster
    }

    /// Waits until the control plane and all regions survive the loss of any voter.
    pub(crate) fn wait_until_any_voter_can_stop(&self) {
        for host in &self.hosts[..VOTERS] {
            let ask = || host.hivemind(&["voters", "--can-stop", &host.name]);
            until(
                || format!("{} can stop; {:?}", host.name, ask()),
                || (ask().status == 0).then_some(()),
            );
        }
    }

    /// Waits until all running hosts reach all members, and the expected number of voters is
    /// active.
    pub(crate) fn wait_until_healthy(&self) {
        let size = self.hosts.len();
        for (host, _) in self.running() {
            host.poll(&["members"], |list: &Members| {
                list.total == size as u64
                    && list
                        .members
                        .iter()
                        .all(|member| member.state == MemberState::Reachable)
            });
            host.poll(&["status"], |status: &Status| {
                status.condition == Default::default()
            });
        }
        let voters = hivemind_core::settings::odd_voters(VOTERS.min(size));
        self.hosts[0].poll(&["voters"], |list: &Voters| {
            list.leader.is_some()
                && list
                    .voters
                    .iter()
                    .filter(|voter| voter.voting_status == VotingStatus::Voter)
                    .count()
                    == voters
        });
    }

    /// Waits until all running hosts have the same position in the event log.
    pub(crate) fn wait_until_in_sync(&self) {
        until(
            || "all hosts have the same position".to_owned(),
            || {
                let statuses: Option<Vec<Status>> = self
                    .running()
                    .map(|(host, _)| host.try_json(&["status"]))
                    .collect();
                let statuses = statuses?;
                statuses
                    .iter()
                    .all(|status| {
                        status.position.is_some() && status.position == statuses[0].position
                    })
                    .then_some(())
            },
        );
    }

    /// The hosts with running daemons.
    pub(crate) fn running(&self) -> impl Iterator<Item = (&Host, &Process)> {
        self.hosts
            .iter()
            .zip(&self.daemons)
            .filter_map(|(host, daemon)| Some((host, daemon.as_ref()?)))
    }

    /// The member ids by host name. A host that left and joined again has a new id.
    pub(crate) fn member_ids(&self) -> BTreeMap<String, String> {
        let list: Members = self.hosts[0].poll(&["members"], |list: &Members| {
            list.members.len() == self.hosts.len()
        });
        list.members
            .into_iter()
            .map(|member| (member.name, member.id))
            .collect()
    }

    /// Waits until one of these hosts is the leader, and returns its index.
    pub(crate) fn leader(&self, candidates: &[usize]) -> usize {
        until(
            || "a leader".to_owned(),
            || {
                let mut names = candidates.iter().filter_map(|index| {
                    self.hosts[*index]
                        .try_json::<Status>(&["status"])?
                        .leader?
                        .name
                });
                let name = names.next()?;
                let index = self.hosts.iter().position(|host| host.name == name)?;
                candidates.contains(&index).then_some(index)
            },
        )
    }

    /// Creates a credential at a host, and retries until it is committed.
    pub(crate) fn commit(&self, index: usize, label: &str) {
        let create =
            || self.hosts[index].hivemind(&["credential", "create", label, "--right", "read"]);
        until(
            || format!("{label} is committed; last output: {:?}", create()),
            || (create().status == 0).then_some(()),
        );
    }
}
