//! Disks that are full or read-only.

use std::fs;
use std::process::Stdio;

use hivemind_api::model::{Configs, Problems, Record, Streams};
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::TimedChild as _;
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::cluster::{Cluster, VOTERS};
use crate::lost_write_check::{FENCE, under_load};

/// Mounts a disk of this size at the data directory.
pub(crate) fn mount_disk(host: &Host, size: &str) {
    host.namespaces.sh(&format!(
        "mount -t tmpfs -o mode=700,size={size} data {}",
        host.data_dir()
    ));
}

fn remount_disk(host: &Host, options: &str) {
    host.namespaces.sh(&format!(
        "mount --options-mode ignore -o remount,{options} {}",
        host.data_dir()
    ));
}

pub(crate) fn fill_disk(host: &Host) {
    host.namespaces.sh(&format!(
        "dd if=/dev/zero of={}/ballast bs=4k 2>/dev/null || true",
        host.data_dir()
    ));
}

/// Creates the stream `log`, as soon as the region can use files.
fn create_log(host: &Host) {
    until(
        || "the region is upgraded".to_owned(),
        || {
            host.hivemind(&["stream", "show", "kv"])
                .stdout
                .find("the last 10 of each key")
        },
    );
    host.hivemind(&["stream", "create", "log"]).success();
}

fn append_large(host: &Host) -> CommandOutput {
    host.hivemind_with_input(&["stream", "append", "log", "a"], "x".repeat(500_000))
}

/// Fills the disk until this many MiB are free.
pub(crate) fn leave_free(host: &Host, mib: u64) {
    let data = host.data_dir();
    host.namespaces.sh(&format!(
        "rm -f {data}/ballast; fallocate -l $(($(stat -f -c '%a * %S' {data}) - {})) {data}/ballast",
        mib << 20
    ));
}

pub(crate) fn free_disk(host: &Host) {
    host.namespaces
        .sh(&format!("rm {}/ballast", host.data_dir()));
}

/// Makes the data directory read-only for files that are opened from now on. The kernel does not
/// allow it for files that are open already; the storage tests cover that case.
fn make_read_only(host: &Host) {
    host.namespaces.sh(&format!(
        "mount --bind {0} {0}; mount --options-mode ignore -o remount,bind,ro {0}",
        host.data_dir()
    ));
}

fn make_writable(host: &Host) {
    host.namespaces.sh(&format!("umount {}", host.data_dir()));
}

/// Waits until the daemon exits because of its disk, and returns the exit status.
fn wait_for_exit(host: &Host, daemon: &mut Process) -> i32 {
    until(
        || format!("{} exits because of its disk; {}", host.name, host.log()),
        || daemon.exit_status(),
    )
}

#[test]
fn an_interrupted_init_can_be_repeated() {
    let network = VirtualNetwork::new();
    let host = Host::in_network(&network, 1, Family::V4);
    for size in ["4k", "12k", "20k", "28k", "36k"] {
        mount_disk(&host, size);
        let output = host.set_up(&["init", "--roles", "observer,host"]);
        assert!(
            output.status == 1 && output.stderr.to_lowercase().contains("no space left"),
            "{size}: {output:?}"
        );
        assert!(!host.path("node.toml").exists(), "{size}");
        remount_disk(&host, "size=64m");
        assert!(
            host.set_up(&["init", "--roles", "observer,host"])
                .success()
                .starts_with("hmc1-"),
            "{size}"
        );
        fs::remove_file(host.path("node.toml")).unwrap();
        host.namespaces.sh(&format!("umount {}", host.data_dir()));
    }
    for file in ["unfinished", "identity", "raft", "certificate.pem"] {
        let mut init = host
            .set_up_command(&["init"])
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let file_exists = || host.path("data").join(file).exists();
        until(
            || format!("{file} exists"),
            || (file_exists() || init.try_wait().unwrap().is_some()).then_some(()),
        );
        init.kill().unwrap();
        init.timed_wait();
        // It may have finished before the kill.
        if host.path("node.toml").exists() {
            fs::remove_file(host.path("node.toml")).unwrap();
            host.namespaces.sh(&format!("rm -r {}/*", host.data_dir()));
        }
    }
    host.set_up(&["init", "--roles", "observer,host"]).success();
    host.start_daemon();
    assert!(!host.path("data/unfinished").exists());
}

#[test]
fn a_voter_with_a_full_disk_stops_and_starts_again_with_its_reserve() {
    // The disk is so small that the Raft log does not preallocate space.
    let mut cluster = Cluster::with_prepared_hosts(3, Family::V4, |host| mount_disk(host, "1m"));
    let before = cluster.member_ids();
    let leader = cluster.leader(&[0, 1, 2]);
    let full = (leader + 1) % 3;
    let host = &cluster.hosts[full];
    fill_disk(host);
    let mut daemon = cluster.daemons[full].take().unwrap();
    let mut number = 0;
    let status = until(
        || format!("the voter exits; {}", host.log()),
        || {
            number += 1;
            cluster.commit(leader, &format!("fill {number}"));
            daemon.exit_status()
        },
    );
    assert_eq!(status, 1, "{}", host.log());
    cluster.commit(leader, "without the voter");
    let daemon = host.start_daemon();
    free_disk(host);
    cluster.daemons[full] = Some(daemon);
    cluster.wait_until_healthy();
    assert_eq!(cluster.member_ids(), before);
}

#[test]
fn regions_refuse_writes_on_an_almost_full_disk_and_the_control_plane_goes_on() {
    let mut cluster = Cluster::with_prepared_hosts(1, Family::V4, |host| mount_disk(host, "160m"));
    let host = &cluster.hosts[0];
    let put = |key: &str| host.hivemind(&["kv", "put", key, "1"]);
    let wait_until_written = |key: &str| {
        until(
            || format!("{key} is written: {:?}", put(key)),
            || (put(key).status == 0).then_some(()),
        )
    };
    let wait_until_refused = |limit: &str| {
        host.poll(&["problems"], |problems: &Value| {
            problems
                .to_string()
                .contains(&format!("less than {limit} free"))
        });
        let refused = until(
            || "a write is refused".to_owned(),
            || Some(put("probe")).filter(|output| output.status == 1),
        );
        assert!(refused.stderr.contains("almost full"), "{refused:?}");
    };
    wait_until_written("old");
    leave_free(host, 7);
    // This is 5 % of the disk.
    wait_until_refused("8 MiB");
    assert_eq!(
        (
            put("new").status,
            host.hivemind(&["kv", "get", "new"]).status
        ),
        (1, 1)
    );
    assert_eq!(host.hivemind(&["kv", "get", "old"]).success(), "1");
    host.hivemind(&["kv", "delete", "old"]).success();
    cluster.commit(0, "the control plane goes on");

    cluster.daemons[0].take().unwrap().stop();
    let settings = fs::read_to_string(host.path("node.toml")).unwrap();
    fs::write(
        host.path("node.toml"),
        format!("min_free_space = 4\n{settings}"),
    )
    .unwrap();
    let _daemon = host.start_daemon();
    wait_until_written("lower-limit");
    leave_free(host, 3);
    wait_until_refused("4 MiB");
    free_disk(host);
    wait_until_written("new");
}

#[test]
fn a_stream_that_fills_a_small_disk_stops_only_itself() {
    let cluster = Cluster::with_prepared_hosts(1, Family::V4, |host| mount_disk(host, "16m"));
    let host = &cluster.hosts[0];
    create_log(host);
    let refused = (0..40)
        .map(|_| append_large(host))
        .find(|output| output.status != 0)
        .expect("the disk fills");
    assert!(
        refused.status == 1 && refused.stderr.contains("almost full"),
        "{refused:?}"
    );
    host.poll(&["problems"], |problems: &Value| {
        problems.to_string().contains("large streams: log;")
    });
    host.hivemind(&["kv", "put", "a", "1"]).success();
    host.hivemind(&["lock", "l", "--", "true"]).success();
    host.hivemind(&["stream", "delete", "log", "--yes"])
        .success();
    create_log(host);
    append_large(host).success();
}

#[test]
fn a_queue_that_fills_a_small_disk_leaves_room_for_keys_and_for_a_start() {
    let mut cluster = Cluster::with_prepared_hosts(1, Family::V4, |host| mount_disk(host, "16m"));
    let host = &cluster.hosts[0];
    create_log(host);
    leave_free(host, 4);
    let queue = || {
        host.hivemind_with_input(
            &["stream", "append", "--queue", "missing", "a"],
            "x".repeat(200_000),
        )
    };
    let refused = (0..40)
        .map(|_| queue())
        .find(|output| output.status != 0)
        .expect("the disk fills");
    assert!(
        refused.status == 1 && refused.stderr.contains("almost full"),
        "{refused:?}"
    );

    cluster.daemons[0].take().unwrap().kill();
    let _daemon = host.start_daemon();
    until(
        || format!("a key is written; {}", host.log()),
        || (host.hivemind(&["kv", "put", "a", "1"]).status == 0).then_some(()),
    );
}

#[test]
fn damage_that_a_backup_finds_is_a_problem() {
    let cluster = Cluster::new(1, Family::V4);
    let host = &cluster.hosts[0];
    let folder = cluster.hosts[0].data_dir();
    create_log(host);
    // The node verifies the file with the lowest name automatically.
    let second_file = || {
        append_large(host).success();
        let name = host.namespaces.sh(&format!(
            "ls {folder}/records 2>/dev/null | grep -v tmp | sed -n 2p"
        ));
        Some(name.trim().to_owned()).filter(|name| !name.is_empty())
    };
    let name = until(|| "there are two files".to_owned(), second_file);
    host.namespaces.sh(&format!(
        "echo damage | dd of={folder}/records/{name} conv=notrunc 2>/dev/null"
    ));
    let mut backups = (0..).map(|number| {
        host.hivemind(&[
            "backup",
            host.path(&format!("backup{number}")).to_str().unwrap(),
        ])
    });
    until(
        || "a backup has the file".to_owned(),
        || {
            backups
                .next()
                .filter(|output| output.status != 0 || output.stderr.contains("warning"))
        },
    );
    // A sole voter cannot repair it.
    host.poll(&["problems"], |problems: &Value| {
        problems.to_string().contains("region salvage global")
    });
}

#[test]
fn acknowledged_records_survive_a_disk_that_fills_during_an_append() {
    let mut cluster = Cluster::with_prepared_hosts(1, Family::V4, |host| mount_disk(host, "1m"));
    // Without a limit, the region does not refuse the appends first.
    cluster.daemons[0].take().unwrap().stop();
    let host = &cluster.hosts[0];
    let settings = fs::read_to_string(host.path("node.toml")).unwrap();
    fs::write(
        host.path("node.toml"),
        format!("min_free_space = 0\n{settings}"),
    )
    .unwrap();
    let daemon = host.start_daemon();
    let streams = || host.poll(&["stream", "list"], |_: &Streams| true).streams;
    streams();
    host.hivemind(&["stream", "create", "orders"]).success();
    let text = |number: u64| format!("{number:05}").repeat(10_000);
    let append = |number: u64| {
        host.hivemind_with_input(&["stream", "append", "orders", "created"], text(number))
    };
    for number in 0..3 {
        append(number).success();
    }
    fill_disk(host);
    // There is disk space for a part of the next record.
    host.namespaces
        .sh(&format!("truncate -s -20K {}/ballast", host.data_dir()));
    let acknowledged = (3..100)
        .find(|number| append(*number).status != 0)
        .expect("the disk fills");
    until(
        || format!("the full disk is reported; {}", host.log()),
        || host.log().contains("no space left").then_some(()),
    );
    daemon.kill();

    remount_disk(host, "size=64m");
    let _daemon = host.start_daemon();
    let count = streams()
        .iter()
        .find(|stream| stream.name == "orders")
        .unwrap()
        .records;
    assert!(
        count == acknowledged || count == acknowledged + 1,
        "{count} records after {acknowledged} acknowledged ones"
    );
    append(count).success();
    let read = host
        .hivemind(&[
            "stream",
            "watch",
            "orders",
            "--from",
            "start",
            "--count",
            &(count + 1).to_string(),
            "--json",
        ])
        .success();
    let texts = read
        .lines()
        .filter_map(|line| serde_json::from_str::<Record>(line).ok()?.text);
    assert!(
        texts.eq((0..=count).map(text)),
        "the records are complete and in order"
    );
}

#[test]
fn a_daemon_does_not_start_with_a_read_only_data_folder() {
    let mut cluster = Cluster::with_prepared_hosts(3, Family::V6, |host| mount_disk(host, "64m"));
    let before = cluster.member_ids();
    cluster.daemons[2].take().unwrap().stop();
    let host = &cluster.hosts[2];
    remount_disk(host, "ro");
    assert_eq!(host.spawn_daemon(&[]).wait(), Some(1), "{}", host.log());
    remount_disk(host, "rw");
    cluster.daemons[2] = Some(host.start_daemon());
    cluster.wait_until_healthy();
    assert_eq!(cluster.member_ids(), before);
}

#[test]
fn a_leader_whose_disk_fills_under_load_loses_no_acknowledged_change() {
    let mut cluster =
        Cluster::with_prepared_hosts(VOTERS, Family::V4, |host| mount_disk(host, "1m"));
    let before = cluster.member_ids();
    let leader = cluster.leader(&[0, 1, 2]);
    let others: Vec<usize> = (0..VOTERS).filter(|index| *index != leader).collect();
    others
        .iter()
        .for_each(|index| remount_disk(&cluster.hosts[*index], "size=64m"));
    let host = &cluster.hosts[leader];
    let mut daemon = cluster.daemons[leader].take().unwrap();
    let ledger = under_load(&cluster.hosts, |load| {
        load.wait_for_acknowledged(5);
        fill_disk(host);
        assert_eq!(wait_for_exit(host, &mut daemon), 1, "{}", host.log());
        load.wait_for_acknowledged(10);
    });
    let doctor = host.hivemind(&["doctor"]);
    assert!(
        doctor.status == 1 && doctor.stdout.contains("FAIL  space"),
        "{doctor:?}"
    );
    let new_leader = cluster.leader(&others);
    cluster.commit(new_leader, "without the old leader");
    free_disk(host);
    cluster.daemons[leader] = Some(host.start_daemon());
    cluster.wait_until_healthy();
    cluster.commit(leader, FENCE);
    println!("{ledger}");
    ledger.check(&cluster.hosts);
    cluster.wait_until_in_sync();
    assert_eq!(cluster.member_ids(), before);
}

#[test]
fn a_daemon_whose_disk_becomes_read_only_stops_and_recovers() {
    let mut cluster = Cluster::new(VOTERS + 1, Family::V6);
    let before = cluster.member_ids();
    let plain_host = VOTERS;
    until(
        || "the first host is the leader".to_owned(),
        || {
            let leader = cluster.leader(&[0, 1, 2]);
            (leader == 0
                || cluster.hosts[leader]
                    .hivemind(&["leader", "transfer", &cluster.hosts[0].name])
                    .status
                    == 0)
                .then_some(())
        },
    );
    let hosts = &cluster.hosts;
    let daemons = &mut cluster.daemons;
    let ledger = under_load(&hosts[..VOTERS], |load| {
        for index in [plain_host, 0] {
            let host = &hosts[index];
            let mut daemon = daemons[index].take().unwrap();
            load.wait_for_acknowledged(3);
            make_read_only(host);
            // Publishing the new file writes to the disk.
            fs::write(
                host.path(&format!("hosts.d/{}.toml", host.name)),
                "addresses = [\"10.0.0.9\"]\n",
            )
            .unwrap();
            assert_eq!(wait_for_exit(host, &mut daemon), 1, "{}", host.log());
            assert_eq!(host.spawn_daemon(&[]).wait(), Some(1), "{}", host.log());
            load.wait_for_acknowledged(3);
            make_writable(host);
            daemons[index] = Some(host.start_daemon());
        }
    });
    cluster.wait_until_healthy();
    cluster.hosts[0].poll(&["configs"], |list: &Configs| {
        [0, plain_host].iter().all(|index| {
            list.configs
                .iter()
                .any(|config| config.host == cluster.hosts[*index].name)
        })
    });
    cluster.commit(0, FENCE);
    ledger.check(&cluster.hosts[..VOTERS]);
    cluster.wait_until_in_sync();
    let after = cluster.member_ids();
    for host in &cluster.hosts[..VOTERS] {
        assert_eq!(
            after.get(&host.name),
            before.get(&host.name),
            "{} lost its membership",
            host.name
        );
    }
    assert!(after.keys().eq(before.keys()), "the same hosts are members");
}

#[test]
fn a_cache_that_cannot_be_written_and_a_damaged_list_of_drained_services_are_problems() {
    let network = VirtualNetwork::new();
    let host = Host::in_network(&network, 1, Family::V4);
    host.set_up(&["init", "--roles", "host"]).success();
    host.namespaces.sh(&format!(
        "cd {}; echo garbage > host-state.toml; mkdir cache.tmp",
        host.data_dir()
    ));
    let _daemon = host.start_daemon();
    let has = |list: &Problems, text: &str| {
        list.problems
            .iter()
            .any(|one| one.problem.message.contains(text))
    };
    host.poll(&["problems"], |list| {
        has(list, "cannot write the cache") && has(list, "no service is drained any more")
    });
    host.hivemind(&["service", "add", "web", "--port", "80"])
        .success();
    host.hivemind(&["service", "drain", "web", "--allow-outage"])
        .success();
    host.poll(&["problems"], |list| {
        !has(list, "no service is drained any more")
    });
}
