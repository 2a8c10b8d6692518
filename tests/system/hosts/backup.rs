//! All voters are lost, and a new machine continues the cluster from a backup.

use std::fs;

use hivemind_api::model::{Member, MemberState, Members, Region, RegionCopies, Status};
use hivemind_daemon::ExitStatus;
use hivemind_test_support::host::Host;
use hivemind_test_support::network::Family;
use hivemind_test_support::wait::until;

use crate::cluster::{Cluster, VOTERS};
use crate::recovery::{follow, follow_arguments};

const PASSPHRASE: &str = "a long passphrase";

/// A cluster with a backup, and a machine that is not a member yet.
struct BackedUpCluster {
    cluster: Cluster,
    new_machine: Host,
    backup: String,
    key_file: String,
    passphrase_file: String,
}

impl BackedUpCluster {
    /// Creates a backup at the first voter.
    fn new(options: &[&str]) -> Self {
        let cluster = Cluster::new(5, Family::V4);
        let new_machine = Host::in_network(&cluster.network, 6, Family::V4);
        let path = |name: &str| new_machine.path(name).display().to_string();
        let backup = path("cluster.backup");
        let key_file = path("recovery-key");
        let passphrase_file = path("passphrase");
        fs::write(&key_file, &cluster.recovery_key).unwrap();
        fs::write(&passphrase_file, format!("{PASSPHRASE}\n")).unwrap();
        let created = BackedUpCluster {
            cluster,
            new_machine,
            backup,
            key_file,
            passphrase_file,
        };
        created.cluster.hosts[0]
            .hivemind(&[&["backup", &created.backup], options].concat())
            .success();
        created
    }

    /// Loses all voters with their data, and waits until the others notice it.
    fn lose_all_voters(&mut self) {
        for index in 0..VOTERS {
            self.cluster.daemons[index].take().unwrap().kill();
            fs::remove_dir_all(self.cluster.hosts[index].data_dir()).unwrap();
            fs::remove_file(self.cluster.hosts[index].path("node.toml")).unwrap();
        }
        for (host, _) in self.cluster.running() {
            host.poll(&["status"], |status: &Status| status.condition.degraded);
        }
    }

    fn restore(&self, options: &[&str]) -> hivemind_test_support::command_output::CommandOutput {
        self.new_machine
            .set_up(&[&["restore", &self.backup, "--yes"], options].concat())
    }
}

/// The certificate of a host, as PEM.
fn certificate(host: &Host) -> String {
    let file = fs::read_to_string(host.path("data/certificate.pem")).unwrap();
    file.split_inclusive("-----END CERTIFICATE-----")
        .next()
        .unwrap()
        .to_owned()
}

#[test]
fn without_the_ca_key_the_restored_cluster_gets_a_new_ca_that_the_recovery_key_signed() {
    let mut backed_up = BackedUpCluster::new(&[]);
    let former = [3, 4].map(|index| certificate(&backed_up.cluster.hosts[index]));
    let new_key = backed_up.cluster.hosts[0]
        .hivemind(&["recovery-key", "--yes"])
        .success();
    backed_up.cluster.wait_until_in_sync();
    backed_up.lose_all_voters();
    let refused = backed_up.restore(&["--key-file", &backed_up.key_file]);
    assert!(
        refused.status == 1 && refused.stderr.contains("was replaced after this backup"),
        "{refused:?}"
    );
    fs::write(&backed_up.key_file, new_key).unwrap();
    backed_up
        .restore(&["--key-file", &backed_up.key_file])
        .success();
    let _daemon = backed_up.new_machine.start_daemon();
    for index in [3, 4] {
        follow(&backed_up.cluster, index, "2.");
    }
    let renewed = || {
        [3, 4]
            .map(|index| certificate(&backed_up.cluster.hosts[index]))
            .iter()
            .zip(&former)
            .all(|(new, old)| new != old)
    };
    until(
        || "the hosts have certificates of the new CA".to_owned(),
        || renewed().then_some(()),
    );
    backed_up
        .new_machine
        .poll(&["members"], |list: &Members| reachable(list) == 3);
}

#[test]
fn a_host_follows_although_the_backup_knows_none_of_its_cas() {
    let mut backed_up = BackedUpCluster::new(&[]);
    let cluster = &backed_up.cluster;
    // A host also presents a certificate of the CA before its own.
    for _rotation in 0..2 {
        let former: Vec<String> = cluster.hosts.iter().map(certificate).collect();
        cluster.hosts[0]
            .hivemind(&["ca", "rotate", "--yes"])
            .success();
        let renewed = || {
            cluster
                .hosts
                .iter()
                .map(certificate)
                .zip(&former)
                .all(|(new, old)| new != *old)
        };
        until(
            || "the hosts have certificates of the new CA".to_owned(),
            || renewed().then_some(()),
        );
        cluster.hosts[0]
            .hivemind(&["ca", "retire", "--now", "--yes"])
            .success();
        cluster.wait_until_in_sync();
    }
    backed_up.lose_all_voters();
    let output = backed_up.restore(&["--without-key"]);
    let _daemon = backed_up.new_machine.start_daemon();
    backed_up.cluster.hosts[3]
        .hivemind(&follow_arguments(&output))
        .success();
    follow(&backed_up.cluster, 3, "2.");
}

#[test]
fn without_any_key_each_host_is_told_to_follow_the_restored_cluster() {
    let mut backed_up = BackedUpCluster::new(&[]);
    backed_up.lose_all_voters();
    let output = backed_up.restore(&["--without-key"]);
    let arguments = follow_arguments(&output);
    let _daemon = backed_up.new_machine.start_daemon();
    for index in [3, 4] {
        backed_up.cluster.hosts[index]
            .hivemind(&arguments)
            .success();
        follow(&backed_up.cluster, index, "2.");
    }
    backed_up
        .new_machine
        .poll(&["members"], |list: &Members| reachable(list) == 3);
}

/// Lets a host take part in the region `eu`.
pub(crate) fn add_to_region(cluster: &mut Cluster, index: usize) {
    let host = &cluster.hosts[index];
    cluster.hosts[0]
        .hivemind(&["member", "set", &host.name, "--regions", "eu"])
        .success();
    cluster.daemons[index].take().unwrap().stop();
    let settings = fs::read_to_string(host.path("node.toml")).unwrap();
    let others = settings
        .lines()
        .filter(|line| !line.starts_with("regions ="));
    fs::write(
        host.path("node.toml"),
        ["regions = [\"eu\"]"]
            .into_iter()
            .chain(others)
            .collect::<Vec<_>>()
            .join("\n"),
    )
    .unwrap();
    cluster.daemons[index] = Some(host.start_daemon());
}

#[test]
fn a_region_continues_after_a_restore_with_a_voter_that_the_backup_does_not_know() {
    let mut backed_up = BackedUpCluster::new(&[]);
    let cluster = &mut backed_up.cluster;
    add_to_region(cluster, 3);
    cluster.hosts[0]
        .hivemind(&["region", "create", "eu", "--voters", "1"])
        .success();
    cluster.hosts[0].poll(&["region", "show", "eu"], |region: &Region| region.ready);
    add_to_region(cluster, 4);
    cluster.wait_until_healthy();
    cluster.hosts[0]
        .hivemind(&["backup", "--force", &backed_up.backup])
        .success();
    cluster.hosts[3].hivemind(&["leave", "--yes"]).success();
    cluster.daemons[3].take().unwrap().wait();
    cluster.hosts[0]
        .hivemind(&["kv", "put", "--region", "eu", "after", "the backup"])
        .success();
    backed_up.lose_all_voters();
    let restored = backed_up.restore(&["--without-key"]);
    assert!(
        restored.stderr.contains("The region eu continues on h5"),
        "{restored:?}"
    );
    let _daemon = backed_up.new_machine.start_daemon();

    // That voter does not even follow yet.
    let refused = backed_up
        .new_machine
        .hivemind(&["region", "recover", "eu", "--yes"]);
    assert!(
        refused.status == 1 && refused.stderr.contains("run this on h5"),
        "{refused:?}"
    );
    backed_up.cluster.hosts[4]
        .hivemind(&follow_arguments(&restored))
        .success();
    wait_for_record(&backed_up.new_machine, "after", "the backup");
    backed_up
        .new_machine
        .poll(&["region", "copies"], |found: &RegionCopies| {
            found.copies.iter().all(|copy| !copy.copy.set_aside)
        });
}

fn wait_for_record(host: &Host, key: &str, value: &str) {
    let has_record = || host.hivemind(&["kv", "get", "--region", "eu", key]).stdout == value;
    until(
        || format!("{key} is {value} in the region"),
        || has_record().then_some(()),
    );
}

#[test]
fn a_restore_goes_back_to_the_records_of_a_running_region_on_request() {
    let mut backed_up = BackedUpCluster::new(&[]);
    let cluster = &mut backed_up.cluster;
    add_to_region(cluster, 3);
    let first = &cluster.hosts[0];
    first
        .hivemind(&["region", "create", "eu", "--voters", "1"])
        .success();
    first.poll(&["region", "show", "eu"], |region: &Region| region.ready);
    first
        .hivemind(&["kv", "put", "--region", "eu", "colour", "blue"])
        .success();
    first
        .hivemind(&["backup", "--force", &backed_up.backup])
        .success();
    first
        .hivemind(&["kv", "put", "--region", "eu", "colour", "red"])
        .success();
    backed_up.lose_all_voters();
    assert_eq!(
        backed_up
            .restore(&["--key-file", &backed_up.key_file, "--reset-region", "us"])
            .status,
        2
    );
    backed_up
        .restore(&["--key-file", &backed_up.key_file, "--reset-region", "eu"])
        .success();
    let _daemon = backed_up.new_machine.start_daemon();
    wait_for_record(&backed_up.new_machine, "colour", "blue");

    let found = backed_up
        .new_machine
        .poll(&["region", "copies", "eu"], |found: &RegionCopies| {
            found
                .copies
                .iter()
                .any(|copy| copy.copy.host == "h4" && copy.copy.set_aside)
                && found
                    .copies
                    .iter()
                    .any(|copy| copy.copy.host == "h4" && !copy.copy.set_aside)
        });
    let host = &backed_up.cluster.hosts[3];
    let copy = found
        .copies
        .iter()
        .find(|copy| copy.copy.host == "h4" && copy.copy.set_aside)
        .unwrap();
    let file = host.path("data/set-aside/1");
    until(
        || "the copy has a file".to_owned(),
        || file.exists().then_some(()),
    );
    assert_eq!(
        backed_up
            .new_machine
            .hivemind(&["region", "delete-copy", &copy.copy.id, "--yes"])
            .status,
        1,
        "it is on another host"
    );
    host.hivemind(&["region", "delete-copy", &copy.copy.id, "--yes"])
        .success();
    until(
        || "the file is deleted".to_owned(),
        || (!file.exists()).then_some(()),
    );
}

#[test]
fn a_host_that_joined_after_the_backup_brings_its_region_back() {
    let mut backed_up = BackedUpCluster::new(&[]);
    let first = &backed_up.cluster.hosts[0];
    let late = Host::in_network(&backed_up.cluster.network, 7, Family::V4);
    let token = |voter: &Host| {
        voter
            .hivemind(&["token", "create", "--regions", "eu"])
            .success()
            .trim()
            .to_owned()
    };
    late.set_up(&["join", &token(first), "--regions", "eu"])
        .success();
    let daemon = late.start_daemon();
    first
        .hivemind(&["region", "create", "eu", "--voters", "1"])
        .success();
    first.poll(&["region", "show", "eu"], |region: &Region| region.ready);
    first
        .hivemind(&["kv", "put", "--region", "eu", "colour", "blue"])
        .success();
    backed_up.lose_all_voters();
    backed_up
        .restore(&["--key-file", &backed_up.key_file])
        .success();
    let _voter = backed_up.new_machine.start_daemon();
    follow(&backed_up.cluster, 3, "2.");
    daemon.wait();
    assert!(
        late.log().contains("run `hivemind join` with a new token"),
        "{}",
        late.log()
    );

    late.hivemind(&["join", &token(&backed_up.new_machine)])
        .success();
    let _daemon = late.start_daemon();
    let recover =
        || (late.hivemind(&["region", "recover", "eu", "--yes"]).status == 0).then_some(());
    until(|| "the region is recovered".to_owned(), recover);
    wait_for_record(&backed_up.new_machine, "colour", "blue");
}

#[test]
fn a_region_is_not_recovered_from_a_backup_while_one_of_its_voters_runs() {
    let mut backed_up = BackedUpCluster::new(&[]);
    let cluster = &mut backed_up.cluster;
    (2..5).for_each(|index| add_to_region(cluster, index));
    cluster.wait_until_healthy();
    let first = &cluster.hosts[0];
    first.hivemind(&["region", "create", "eu"]).success();
    first.poll(&["region", "show", "eu"], |region: &Region| region.ready);
    first
        .hivemind(&["backup", "--force", &backed_up.backup])
        .success();
    first
        .hivemind(&["kv", "put", "--region", "eu", "after", "the backup"])
        .success();
    // The voter that will be left has the record.
    let has_record = || {
        cluster.hosts[3]
            .hivemind(&["kv", "get", "--region", "eu", "after"])
            .status
            == 0
    };
    until(
        || "the record is there".to_owned(),
        || has_record().then_some(()),
    );
    backed_up.lose_all_voters();
    backed_up.cluster.daemons[4].take().unwrap().kill();
    backed_up
        .restore(&["--key-file", &backed_up.key_file])
        .success();
    let _daemon = backed_up.new_machine.start_daemon();
    follow(&backed_up.cluster, 3, "2.");

    let survivor = &backed_up.cluster.hosts[3];
    let recover = ["region", "recover", "eu", "--yes"];
    let refused = backed_up.new_machine.hivemind(&recover);
    assert!(
        refused.status == 1
            && refused
                .stderr
                .contains(&format!("run this on {}", survivor.name)),
        "{refused:?}"
    );
    let stale = survivor.hivemind(&["kv", "get", "--region", "eu", "after"]);
    assert!(
        stale.status == 0 && stale.stderr.contains("answers; this is what"),
        "{stale:?}"
    );
    survivor.hivemind(&recover).success();
    assert_eq!(
        survivor
            .hivemind(&["kv", "get", "--region", "eu", "after"])
            .success(),
        "the backup"
    );
}

#[test]
fn nobody_follows_the_test_of_a_backup() {
    let backed_up = BackedUpCluster::new(&[]);
    backed_up.cluster.network.set_connected(6, false);
    backed_up.restore(&["--without-key", "--new-ca"]).success();
    let _daemon = backed_up.new_machine.start_daemon();
    backed_up.new_machine.poll(&["status"], |status: &Status| {
        status
            .position
            .as_ref()
            .is_some_and(|position| position.starts_with("2."))
    });
    backed_up.cluster.network.set_connected(6, true);
    backed_up.cluster.commit(0, "during the test");
    backed_up
        .new_machine
        .poll(&["members"], |list: &Members| list.total < 6);
    backed_up.cluster.wait_until_healthy();
    for host in &backed_up.cluster.hosts {
        let status: Status = host.poll(&["status"], |status: &Status| status.position.is_some());
        assert!(
            status
                .position
                .is_some_and(|position| position.starts_with("1.")),
            "{} follows",
            host.name
        );
    }
}

fn reachable(list: &Members) -> usize {
    list.members
        .iter()
        .filter(|member| member.state == MemberState::Reachable)
        .count()
}

#[test]
fn a_new_machine_restores_the_cluster_and_the_remaining_hosts_follow() {
    let mut backed_up = BackedUpCluster::new(&[]);
    let backup = backed_up.backup.clone();
    let passphrase_file = backed_up.passphrase_file.clone();
    let key_file = backed_up.key_file.clone();
    let with_key = [
        "backup",
        &backup,
        "--with-ca-key",
        "--passphrase-file",
        &passphrase_file,
    ];
    assert_eq!(
        backed_up.cluster.hosts[0].hivemind(&with_key).status,
        1,
        "the file exists"
    );
    assert_eq!(
        backed_up.cluster.hosts[3]
            .hivemind(&[&with_key[..], &["--force"]].concat())
            .status,
        1,
        "not a voter"
    );
    backed_up.cluster.hosts[0]
        .hivemind(&[&with_key[..], &["--force"]].concat())
        .success();
    let before = backed_up.cluster.member_ids();
    let options = [
        "--passphrase-file",
        &passphrase_file,
        "--key-file",
        &key_file,
    ];
    assert_eq!(backed_up.restore(&options).status, 1, "the cluster works");
    // The CA in the backup is not trusted any more.
    for arguments in [
        &["ca", "rotate", "--yes"][..],
        &["ca", "retire", "--now", "--yes"],
    ] {
        backed_up.cluster.hosts[0].hivemind(arguments).success();
    }
    backed_up.cluster.wait_until_in_sync();
    for index in 0..2 {
        backed_up.cluster.daemons[index].take().unwrap().kill();
    }
    for host in &backed_up.cluster.hosts[2..] {
        host.poll(&["status"], |status: &Status| status.condition.degraded);
    }
    let refused = backed_up.restore(&options);
    assert!(
        refused.status == 1 && refused.stderr.contains("h3"),
        "a voter still runs: {refused:?}"
    );
    for index in 0..2 {
        backed_up.cluster.daemons[index] = Some(backed_up.cluster.hosts[index].spawn_daemon(&[]));
    }
    backed_up.lose_all_voters();

    assert_eq!(
        backed_up
            .restore(&["--passphrase-file", &key_file, "--key-file", &key_file])
            .status,
        1,
        "a wrong passphrase"
    );
    let other_key = backed_up
        .new_machine
        .path("other-key")
        .display()
        .to_string();
    fs::write(
        &other_key,
        "hmr1-AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA",
    )
    .unwrap();
    assert_eq!(
        backed_up
            .restore(&[
                "--passphrase-file",
                &passphrase_file,
                "--key-file",
                &other_key
            ])
            .status,
        1,
        "a wrong recovery key"
    );
    let file = fs::read(&backup).unwrap();
    fs::write(&backup, &file[..file.len() - 1]).unwrap();
    assert_eq!(backed_up.restore(&options).status, 1, "a damaged file");
    fs::write(&backup, file).unwrap();

    backed_up.restore(&options).success();
    let _daemon = backed_up.new_machine.start_daemon();
    for index in [3, 4] {
        follow(&backed_up.cluster, index, "2.");
    }
    let members: Members = backed_up
        .new_machine
        .poll(&["members"], |list: &Members| list.total == 3);
    let ids = members
        .members
        .iter()
        .map(|member| (member.name.clone(), member.id.clone()));
    let kept = ids
        .filter(|(name, _)| name != "h6")
        .all(|(name, id)| before.get(&name) == Some(&id));
    assert!(kept, "no host joined again: {before:?} {members:?}");
    // The new machine admits others, also under the names of lost hosts.
    backed_up
        .new_machine
        .hivemind(&["evict", "h1", "--yes"])
        .success();
    let token = backed_up
        .new_machine
        .hivemind(&["token", "create"])
        .success();
    fs::create_dir(backed_up.cluster.hosts[0].data_dir()).unwrap();
    backed_up.cluster.hosts[0]
        .set_up(&["join", token.trim()])
        .success();
    backed_up.cluster.daemons[0] = Some(backed_up.cluster.hosts[0].start_daemon());
}

#[test]
fn a_restore_lists_what_it_undoes_and_a_host_that_joined_later_can_follow_the_advice() {
    let mut backed_up = BackedUpCluster::new(&[]);
    let first = &backed_up.cluster.hosts[0];
    first
        .hivemind(&["member", "set", "h4", "--roles", "host,observer"])
        .success();
    let late = Host::in_network(&backed_up.cluster.network, 7, Family::V4);
    late.set_up(&["join", &first.create_token(&[])]).success();
    let late_daemon = late.start_daemon();
    first.hivemind(&["evict", "h5", "--yes"]).success();
    backed_up.cluster.daemons.pop();
    backed_up.cluster.hosts.pop();
    backed_up.cluster.wait_until_in_sync();
    backed_up.lose_all_voters();
    late.poll(&["status"], |status: &Status| status.condition.degraded);
    backed_up
        .restore(&["--key-file", &backed_up.key_file])
        .success();
    let _daemon = backed_up.new_machine.start_daemon();
    follow(&backed_up.cluster, 3, "2.");
    let changes = [
        "the permissions of h4 were changed",
        "h5 was evicted",
        "was revoked",
        "h7 joined",
    ];
    let problems = || backed_up.new_machine.hivemind(&["problems"]).stdout;
    until(problems, || {
        Some(problems()).filter(|problems| changes.iter().all(|change| problems.contains(change)))
    });

    assert_eq!(late_daemon.wait(), Some(ExitStatus::NotAMember as i32));
    let token = backed_up
        .new_machine
        .hivemind(&["token", "create"])
        .success();
    for advice in [late.log(), late.hivemind(&["doctor"]).stdout] {
        assert!(
            advice.contains("joined after the backup") && !advice.contains("left or was evicted"),
            "{advice}"
        );
    }
    late.hivemind(&["join", token.trim()]).success();
    let _late_daemon = late.start_daemon();
    let is_reachable =
        |member: &Member| member.name == late.name && member.state == MemberState::Reachable;
    backed_up.new_machine.poll(&["members"], |list: &Members| {
        list.members.iter().any(is_reachable)
    });
    let events = backed_up.new_machine.hivemind(&["events"]);
    assert!(
        events.stderr.contains("recovery"),
        "it says why earlier events are missing: {events:?}"
    );
}
