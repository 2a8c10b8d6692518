//! The installed service under a real systemd.

use hivemind_api::model::Members;
use hivemind_test_support::wait::until;

use crate::sandbox::Sandbox;

/// Creates a cluster. DNS uses port 53, which needs the capability of the unit.
const INIT: &str = "hivemind init --name eu1 --address 192.0.2.1 --roles observer,host,dns_processor --set dns_processor.listen=127.0.0.1:53";

fn member_id(machine: &Sandbox) -> String {
    let list =
        || serde_json::from_str::<Members>(&machine.run("hivemind members --json").stdout).ok();
    until(
        || "the node is a member".to_owned(),
        || Some(list()?.members.first()?.id.clone()),
    )
}

/// Runs a script. Panics with the service's log if it fails.
fn run(machine: &Sandbox, script: &str) {
    let output = machine.run(script);
    assert_eq!(
        output.status,
        0,
        "{script}: {output:?}\n{}",
        machine.run("journalctl --unit hivemind --no-pager").stdout
    );
}

fn main_pid(machine: &Sandbox) -> String {
    machine
        .sh("systemctl show hivemind --property MainPID --value")
        .trim()
        .to_owned()
}

#[test]
fn systemd_starts_reloads_restarts_and_revives_the_service() {
    let machine = Sandbox::with_network();
    machine.sh("dpkg -i /opt/hivemind.deb");
    assert_eq!(
        machine.run("systemctl is-enabled hivemind").stdout,
        "disabled\n",
        "there is no node yet"
    );
    run(&machine, INIT);
    run(&machine, "systemctl start hivemind");
    assert_eq!(
        machine.run("systemctl is-enabled hivemind").stdout,
        "enabled\n"
    );
    let before = member_id(&machine);
    machine.wait_for_output("dig +short @127.0.0.1 eu1.node.hive A", "192.0.2.1\n");
    assert_eq!(
        machine
            .sh("stat -c '%U:%G %a' /run/hivemind /run/hivemind/hivemind.sock /var/lib/hivemind"),
        "hivemind:hivemind 755\nhivemind:hivemind 660\nhivemind:hivemind 700\n"
    );
    let first_pid = main_pid(&machine);
    let show_privileges = format!(
        "stat -c %U /proc/{first_pid}; sed -n 's/^\\(CapEff\\|NoNewPrivs\\|Seccomp\\):\\s*/\\1 /p' /proc/{first_pid}/status"
    );
    assert_eq!(
        machine.sh(&show_privileges),
        "hivemind\nCapEff 0000000000000400\nNoNewPrivs 1\nSeccomp 2\n"
    );

    let doctor = machine.run("hivemind doctor");
    assert!(doctor.stdout.contains("ok    systemd"), "{doctor:?}");
    let in_group =
        machine.run("setpriv --reuid nobody --regid nogroup --groups hivemind hivemind members");
    assert!(
        in_group.status == 0 && in_group.stdout.contains("eu1"),
        "members of the group hivemind are operators: {in_group:?}"
    );
    let not_in_group =
        machine.run("setpriv --reuid nobody --regid nogroup --clear-groups hivemind members");
    assert_eq!(
        not_in_group.status, 3,
        "other users are not: {not_in_group:?}"
    );

    run(&machine, "systemctl reload hivemind");
    assert_eq!(main_pid(&machine), first_pid);
    run(&machine, "systemctl restart hivemind");
    let second_pid = main_pid(&machine);
    assert_ne!(second_pid, first_pid);
    machine.sh("dpkg -i /opt/hivemind.deb");
    assert_ne!(
        main_pid(&machine),
        second_pid,
        "an upgrade restarts the service"
    );
    // The watchdog restarts a daemon that hangs. A short timeout saves time.
    machine.sh("mkdir -p /run/systemd/system/hivemind.service.d");
    machine.sh("printf '[Service]\\nWatchdogSec=2s\\nRestartSec=100ms\\n' > /run/systemd/system/hivemind.service.d/short.conf");
    run(
        &machine,
        "systemctl daemon-reload && systemctl restart hivemind",
    );
    machine.sh("systemctl kill --signal STOP hivemind");
    run(
        &machine,
        "until [ $(systemctl show hivemind --property NRestarts --value) -ge 1 ]; do :; done; systemctl start hivemind",
    );
    assert_eq!(member_id(&machine), before);
    let log = machine.sh("journalctl --unit hivemind --no-pager");
    assert!(
        log.contains("Watchdog timeout") && log.contains("grace="),
        "the restarts were announced: {log}"
    );
    assert!(
        !log.contains("Operation not permitted") && !log.contains("SYS"),
        "the sandbox allows all that the daemon needs: {log}"
    );

    machine.sh("systemctl stop hivemind; echo damaged > /var/lib/hivemind/format");
    assert_ne!(machine.run("systemctl start hivemind").status, 0);
    let property = |name| {
        machine.sh(&format!(
            "systemctl show hivemind --property {name} --value"
        ))
    };
    assert_eq!(
        (property("ActiveState"), property("ExecMainStatus")),
        ("failed\n".to_owned(), "7\n".to_owned()),
        "no further restart"
    );
    run(
        &machine,
        "journalctl --sync; journalctl --unit hivemind --priority err --output cat | grep '^hivemind-node: '",
    );

    machine.sh("dpkg --purge hivemind");
    assert_eq!(
        machine.sh("ls -d /etc/hivemind /var/lib/hivemind /run/hivemind 2>/dev/null || true"),
        ""
    );
    assert_ne!(
        machine.run("systemctl is-active hivemind").stdout,
        "active\n"
    );
}
