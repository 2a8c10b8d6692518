//! The majority of the voters is lost for good, or all hosts are.

use std::fs;

use hivemind_api::model::{Member, MemberState, Members, Region, Status, Voters, VotingStatus};
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;

use crate::backup::add_to_region;
use crate::cluster::{Cluster, VOTERS};

/// Replaces the recovery key, loses two of three voters with their data, and waits until the third
/// one has no leader. Also returns the former key.
fn cluster_without_majority() -> (Cluster, String) {
    let mut cluster = Cluster::new(5, Family::V4);
    let new_key = cluster.hosts[0]
        .hivemind(&["recovery-key", "--yes"])
        .success()
        .trim()
        .to_owned();
    let former_key = std::mem::replace(&mut cluster.recovery_key, new_key);
    let refused = cluster.hosts[0].hivemind(&["recover", "--yes", "--without-key"]);
    assert_eq!(refused.status, 1, "a majority answers: {refused:?}");
    for index in 1..VOTERS {
        cluster.daemons[index].take().unwrap().kill();
        fs::remove_dir_all(cluster.hosts[index].data_dir()).unwrap();
        fs::remove_file(cluster.hosts[index].path("node.toml")).unwrap();
    }
    for index in [0, 3, 4] {
        cluster.hosts[index].poll(&["status"], |status: &Status| status.condition.degraded);
    }
    assert_eq!(
        cluster.hosts[0].hivemind(&["token", "create"]).status,
        3,
        "there is no majority"
    );
    let drain = cluster.hosts[3].hivemind(&["drain", "--allow-outage"]);
    assert!(
        drain.status == 3 && drain.stderr.contains("`hivemind service drain SERVICE`"),
        "{drain:?}"
    );
    (cluster, former_key)
}

/// The arguments of the command that `recover` and `restore` print for the other hosts.
pub(crate) fn follow_arguments(output: &CommandOutput) -> Vec<&str> {
    let command = output
        .stderr
        .lines()
        .map(str::trim)
        .find(|line| line.starts_with("hivemind recover --follow"));
    command
        .unwrap_or_else(|| panic!("{output:?}"))
        .split(' ')
        .skip(1)
        .collect()
}

pub(crate) fn follow(cluster: &Cluster, index: usize, generation: &str) {
    let is_in = |status: &Status| {
        status
            .position
            .as_ref()
            .is_some_and(|position| position.starts_with(generation))
    };
    cluster.hosts[index].poll(&["status"], |status: &Status| {
        is_in(status) && status.condition == Default::default()
    });
}

#[test]
fn one_voter_continues_the_cluster_and_new_machines_replace_the_lost_ones() {
    let (mut cluster, former_key) = cluster_without_majority();
    let before = cluster.member_ids();
    let survivor = &cluster.hosts[0];
    let refused = cluster.hosts[3].hivemind(&["recover", "--yes", "--without-key"]);
    assert!(
        refused.status == 1 && refused.stderr.contains("on h1"),
        "only a voter has the data: {refused:?}"
    );
    let key_file = survivor.path("recovery-key").display().to_string();
    fs::write(&key_file, former_key).unwrap();
    let refused = survivor.hivemind(&["recover", "--yes", "--key-file", &key_file]);
    assert_eq!(refused.status, 1, "the key was replaced: {refused:?}");
    fs::write(&key_file, &cluster.recovery_key).unwrap();
    survivor
        .hivemind(&["recover", "--yes", "--key-file", &key_file])
        .success();
    for index in [0, 3, 4] {
        follow(&cluster, index, "2.");
    }
    cluster.commit(0, "after the recovery");
    for index in 1..VOTERS {
        survivor
            .hivemind(&["evict", &cluster.hosts[index].name, "--yes"])
            .success();
    }
    let token = survivor
        .hivemind(&["token", "create", "--voter", "--uses", "2"])
        .success();
    for index in 1..VOTERS {
        fs::create_dir(cluster.hosts[index].data_dir()).unwrap();
        cluster.hosts[index]
            .set_up(&["join", token.trim(), "--voter"])
            .success();
        cluster.daemons[index] = Some(cluster.hosts[index].start_daemon());
    }
    cluster.wait_until_healthy();
    let after = cluster.member_ids();
    assert!(
        ["h1", "h4", "h5"]
            .iter()
            .all(|name| after[*name] == before[*name]),
        "{before:?} {after:?}"
    );
}

#[test]
fn without_the_recovery_key_each_host_is_told_to_follow() {
    let (cluster, _) = cluster_without_majority();
    let output = cluster.hosts[0].hivemind(&["recover", "--yes", "--without-key"]);
    let arguments = follow_arguments(&output);
    for index in [3, 4] {
        cluster.hosts[index].hivemind(&arguments).success();
        follow(&cluster, index, "2.");
    }
    let is_voter = |list: &Voters| {
        list.voters
            .iter()
            .any(|voter| voter.voting_status == VotingStatus::Voter)
    };
    cluster.hosts[0].poll(&["voters"], |list: &Voters| {
        list.leader.is_some() && is_voter(list)
    });
    until(
        || "the hosts that follow are reachable".to_owned(),
        || {
            let list: Members = cluster.hosts[0].try_json(&["members"])?;
            let reachable = list
                .members
                .iter()
                .filter(|member| member.state == MemberState::Reachable)
                .count();
            (reachable >= 3).then_some(())
        },
    );
}

/// Drops all packets between a host and these addresses.
fn cut_off(host: &Host, others: &str) {
    host.namespaces.sh(&format!(
        "nft add table inet cut; nft 'add chain inet cut in {{ type filter hook input priority 0; }}'; nft 'add chain inet cut out {{ type \
         filter hook output priority 0; }}'; nft add rule inet cut in ip saddr '{{ {others} }}' drop; nft add rule inet cut out ip daddr '{{ {others} }}' drop"
    ));
}

#[test]
fn a_voter_that_is_cut_off_from_the_other_voters_only_cannot_take_the_cluster() {
    let cluster = Cluster::new(5, Family::V4);
    cut_off(&cluster.hosts[0], "10.0.0.2, 10.0.0.3");
    cluster.hosts[0].poll(&["status"], |status: &Status| status.condition.degraded);
    let refused = cluster.hosts[0].hivemind(&["recover", "--yes", "--without-key"]);
    assert!(
        refused.status == 1 && refused.stderr.contains("the cluster works: h"),
        "{refused:?}"
    );
    cluster.hosts[0].namespaces.sh("nft delete table inet cut");
    cluster.commit(0, "the same cluster");
}

#[test]
fn a_former_voter_continues_the_cluster_if_the_recovered_voter_is_lost_too() {
    let mut cluster = Cluster::new(5, Family::V4);
    let key_file = cluster.hosts[0].path("recovery-key").display().to_string();
    fs::write(&key_file, &cluster.recovery_key).unwrap();
    let recover = |host: &Host| {
        host.poll(&["status"], |status: &Status| status.condition.degraded);
        let attempt = || host.hivemind(&["recover", "--yes", "--key-file", &key_file]);
        until(
            || format!("all hosts notice the loss: {:?}", attempt()),
            || Some(attempt()).filter(|output| output.status == 0),
        )
    };
    (1..VOTERS).for_each(|index| cluster.daemons[index].take().unwrap().kill());
    recover(&cluster.hosts[0]);
    [3, 4]
        .into_iter()
        .for_each(|index| follow(&cluster, index, "2."));
    cluster.daemons[0].take().unwrap().kill();
    for host in &cluster.hosts[VOTERS..] {
        host.poll(&["status"], |status: &Status| {
            status
                .problems
                .iter()
                .any(|problem| problem.message.starts_with("h1, the only voter"))
        });
    }

    // The mistake: a majority of the former voters continues its generation, and removes the hosts.
    (1..VOTERS)
        .for_each(|index| cluster.daemons[index] = Some(cluster.hosts[index].spawn_daemon(&[])));
    cluster.hosts[1].poll(&["status"], |status: &Status| status.leader.is_some());
    cluster.commit(1, "in the former generation");
    cluster.daemons[2].take().unwrap().kill();
    let output = recover(&cluster.hosts[1]);
    for host in &cluster.hosts[VOTERS..] {
        host.hivemind(&follow_arguments(&output)).success();
    }
    cluster.commit(1, "after the second recovery");
    cluster.wait_until_in_sync();
}

#[test]
fn a_voter_of_a_region_that_is_cut_off_from_the_other_voters_only_cannot_take_the_region() {
    let mut cluster = Cluster::new(6, Family::V4);
    (3..6).for_each(|index| add_to_region(&mut cluster, index));
    cluster.wait_until_healthy();
    let voter = &cluster.hosts[0];
    let cut = &cluster.hosts[3];
    voter.hivemind(&["region", "create", "eu"]).success();
    voter.poll(&["region", "show", "eu"], |region: &Region| region.ready);
    cut_off(cut, "10.0.0.5, 10.0.0.6");
    let is_refused = || {
        let refused = cut.hivemind(&["region", "recover", "eu", "--yes"]);
        assert_eq!(refused.status, 1, "{refused:?}");
        refused.stderr.contains("cannot compare").then_some(())
    };
    until(|| "the voter has lost its leader".to_owned(), is_refused);
}

/// Joins a host, and runs its daemon, with one command. The host finds its address itself.
fn join_in_foreground(host: &Host, command: &str) -> Process {
    let mut join = host.hivemind_command();
    join.args(command.split_whitespace().skip(1)).args([
        "--data-dir",
        &host.data_dir(),
        "--foreground",
    ]);
    Process::with_log(&mut join, host.path("log"))
}

/// What each host does and may do, once all are members and three of them vote.
fn duties(hosts: &[Host]) -> Vec<String> {
    let is_complete = |list: &Members| {
        let voters = list
            .members
            .iter()
            .filter(|member| member.voting_status == VotingStatus::Voter)
            .count();
        list.members.len() == hosts.len() && voters == VOTERS
    };
    let describe = |Member {
                        name,
                        roles,
                        voter_eligible,
                        behind_nat,
                        grants,
                        ..
                    }| {
        format!("{name}: {roles:?}, votes: {voter_eligible}, behind NAT: {behind_nat}, {grants:?}")
    };
    hosts[0]
        .poll(&["members"], is_complete)
        .members
        .into_iter()
        .map(describe)
        .collect()
}

#[test]
fn seven_lost_hosts_return_with_two_commands_on_the_first_and_one_on_each_other() {
    let network = VirtualNetwork::new();
    let safe = tempfile::tempdir().unwrap();
    let [backup, key_file] =
        ["cluster.backup", "recovery-key"].map(|name| safe.path().join(name).display().to_string());
    let machines = |first: usize| -> Vec<Host> {
        let machine = |at: usize| {
            let mut host = Host::in_network(&network, first + at, Family::V4);
            host.name = format!("h{at}");
            host
        };
        (1..=7).map(machine).collect()
    };
    let before = {
        let hosts = machines(0);
        let secrets = hosts[0]
            .set_up(&["init", "--roles", "dns_processor,host,observer"])
            .success();
        fs::write(
            &key_file,
            secrets
                .lines()
                .find(|line| line.starts_with("hmr1-"))
                .unwrap(),
        )
        .unwrap();
        let mut daemons = vec![hosts[0].start_daemon()];
        let options: [(&[&str], &str); 6] = [
            (&["--voter"], "--voter"),
            (
                &["--voter", "--roles", "dns_processor"],
                "--voter --roles dns_processor",
            ),
            (&[], ""),
            (&["--grant", "write global/orders"], ""),
            (&["--regions", "eu"], "--regions eu"),
            (&[], "--behind-nat"),
        ];
        for (host, (for_token, for_join)) in hosts[1..].iter().zip(options) {
            let token = hosts[0].create_token(for_token);
            daemons.push(join_in_foreground(
                host,
                &format!("hivemind join {token} --name {} {for_join}", host.name),
            ));
        }
        let before = duties(&hosts);
        hosts[0]
            .hivemind(&["region", "create", "eu", "--voters", "1"])
            .success();
        hosts[0].poll(&["region", "show", "eu"], |region: &Region| region.ready);
        for region in ["global", "eu"] {
            hosts[0]
                .hivemind(&["kv", "set", "--region", region, "place", region])
                .success();
        }
        hosts[0].hivemind(&["backup", &backup]).success();
        before
    };

    // The new machines have other addresses, and no files.
    let hosts = machines(10);
    let printed = hosts[0]
        .set_up(&[
            "restore",
            &backup,
            "--all-hosts-lost",
            "--key-file",
            &key_file,
            "--yes",
        ])
        .success();
    let mut daemons = vec![hosts[0].start_daemon()];
    for host in &hosts[1..] {
        let command = printed.lines().find(|line| {
            line.starts_with("hivemind join ") && line.ends_with(&format!(" --name {}", host.name))
        });
        daemons.push(join_in_foreground(
            host,
            command.unwrap_or_else(|| panic!("no command for {}: {printed}", host.name)),
        ));
    }
    assert_eq!(duties(&hosts), before);
    for region in ["global", "eu"] {
        let read = || hosts[3].hivemind(&["kv", "show", "--region", region, "place"]);
        until(
            || format!("{region} has its records: {:?}", read()),
            || (read().stdout == region).then_some(()),
        );
    }
    for server in ["10.0.0.11", "10.0.0.13"] {
        let ask = || {
            hosts[3].namespaces.sh(&format!(
                "dig @{server} -p 5300 +short +tries=1 h5.node.hive A || true"
            ))
        };
        until(
            || format!("{server} knows the new address of h5: {}", ask()),
            || (ask() == "10.0.0.15\n").then_some(()),
        );
    }
}
