//! Regular backups under a real systemd.

use crate::sandbox::Sandbox;

const FILES: &str = "/var/lib/hivemind-backups/*";

const DROP_INS: &str = r#"
cd /run/systemd/system
mkdir hivemind-backup.service.d hivemind-backup.timer.d
printf '[Service]\nEnvironment=KEEP=2 "OPTIONS=--recipients-file /etc/hivemind/recipients"\n' > hivemind-backup.service.d/test.conf
printf '[Timer]\nOnCalendar=\nOnActiveSec=1ms\nAccuracySec=1ms\nRandomizedDelaySec=0\n' > hivemind-backup.timer.d/test.conf
systemctl daemon-reload
"#;

#[test]
fn the_timer_keeps_the_last_backups_through_a_failure_and_a_purge() {
    let machine = Sandbox::with_network();
    machine.sh("dpkg -i /opt/hivemind.deb; hivemind init");
    let verified = machine.run("systemd-analyze verify --man=no --recursive-errors=no /usr/lib/systemd/system/hivemind-backup.timer");
    assert!(
        verified.status == 0 && verified.stderr.is_empty(),
        "{verified:?}"
    );
    machine.wait_for_output("hivemind kv set colour blue", "colour");
    machine.sh(&format!(
        "systemctl start hivemind-backup; hivemind backup verify {FILES}"
    ));
    let list = || machine.sh(&format!("ls {FILES}"));
    let first = list();

    machine.sh("age-keygen -o /run/key; age-keygen -y /run/key | install -m 644 /dev/stdin /etc/hivemind/recipients");
    machine.sh(DROP_INS);
    machine.sh("systemctl start hivemind-backup; systemctl enable --now hivemind-backup.timer");
    machine.wait_for_output(
        &format!(
            "test -e {} || systemctl show hivemind-backup --property ActiveState",
            first.trim()
        ),
        "inactive",
    );
    let kept = list();
    assert_eq!(kept.lines().count(), 2, "{kept}");
    for file in kept.lines() {
        machine.sh(&format!(
            "hivemind backup verify {file} --identity-file /run/key --json | jq -e .encrypted"
        ));
    }

    let is_reported =
        r#"hivemind problems --json | jq 'any(.problems[]; .id | endswith("/backup"))'"#;
    assert_eq!(machine.sh(is_reported).trim(), "false");
    machine.sh("systemctl stop hivemind");
    assert_ne!(machine.run("systemctl start hivemind-backup").status, 0);
    assert_eq!(list(), kept);
    machine.sh("systemctl start hivemind");
    machine.wait_for_output(is_reported, "true");
    machine.wait_for_output("hivemind kv set colour red", "colour");
    machine.sh("systemctl reset-failed; systemctl start hivemind-backup");
    machine.wait_for_output(is_reported, "false");

    // Without this directory, systemd cannot start any command of the unit.
    machine.sh("echo ReadWritePaths=/missing >> /run/systemd/system/hivemind-backup.service.d/test.conf; systemctl daemon-reload");
    assert_ne!(machine.run("systemctl start hivemind-backup").status, 0);
    machine.wait_for_output(is_reported, "true");

    let kept = list();
    machine.sh("dpkg --purge hivemind; test ! -L /etc/systemd/system/timers.target.wants/hivemind-backup.timer");
    assert_eq!(list(), kept);
}
