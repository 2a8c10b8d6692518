//! The clusters with sites, and with the state machine of an application, that releases have stored
//! since a46b41d6 continue.

use hivemind_test_support::paths::program;

use crate::release::{Machine, Release};
use crate::since_f1457315::{MINUTE, perform};

hivemind_test_support::for_each_release! {
    in ["a46b41d6", "5a38b83d"]

    #[test]
    fn sites_queues_and_ephemeral_hosts_continue() {
        super::perform(concat!(commit!(), "/sites"), "cluster", super::MINUTE);
    }

    #[test]
    fn the_encrypted_backups_open_and_restore_the_sites() {
        super::perform(concat!(commit!(), "/sites"), "backup", super::MINUTE);
    }

    #[test]
    fn a_program_continues_with_the_snapshot_and_the_log_of_its_state_machine() {
        super::continue_program(concat!(commit!(), "/state-machine"));
    }

    #[test]
    fn the_backup_and_the_folder_of_a_program_restore_its_state_machine() {
        super::restore_program(concat!(commit!(), "/state-machine"));
    }
}

/// A machine with the archive of this directory, on which scripts find today's `ledger`.
pub(crate) fn unpack_with_program(folder: &'static str) -> Machine {
    let machine = Release(folder).unpack(MINUTE);
    std::os::unix::fs::symlink(program("examples/ledger"), machine.path("bin/ledger")).unwrap();
    machine
}

fn continue_program(folder: &'static str) {
    let mut machine = unpack_with_program(folder);
    machine.perform(&Release(folder).read("scenarios/cluster.jsonl"));

    // The application runs until its input ends, so the feature makes a region of a running state
    // machine. After a46b41d6, it is one from the start.
    let adoption = "exec 3> >(as-host ledger /run/ledger1/data > stock)
        timeout 30 bash -c 'until on ledger1 features enable --all && on ledger1 region show ledger; do sleep 0.2; done'
        echo 'desks 3' >&3; exec 3>&-; wait $!";
    let stock = "as-host ledger /run/ledger1/data < /dev/null";
    let mut expected: serde_json::Value =
        serde_json::from_str(&machine.run(stock).success()).unwrap();
    machine.run(adoption).success();
    expected["desks"] = 3.into();
    machine.poll(stock, &expected);
}

fn restore_program(folder: &'static str) {
    let machine = unpack_with_program(folder);
    machine
        .run(&format!(
            "tar -xf '{}' --no-same-owner",
            Release(folder).path("backup.tar.xz").display()
        ))
        .success();
    // Only its log has the chairs.
    machine
        .run("hivemind backup folder.backup --data-dir ledger1/data")
        .success();
    for (file, key) in [
        ("cluster.backup", "--key-file recovery-key"),
        ("folder.backup", "--without-key"),
    ] {
        machine
            .run(&format!(
                "hivemind backup verify {file}; rm -r ledger1; mkdir ledger1"
            ))
            .success();
        let node = "--name ledger1 --data-dir /run/ledger1/data --listen 127.0.0.1:6550";
        machine
            .run(&format!(
                "on ledger1 restore {file} --all-hosts-lost --yes {key} {node}"
            ))
            .success();
        machine.poll(
            "as-host ledger /run/ledger1/data < /dev/null",
            &serde_json::json!({"chairs": 7, "lamps": 80200}),
        );
    }
}
