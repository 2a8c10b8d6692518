//! Commands with the installed package: the daemon has no privileges, and the service
//! `hivemind-commands` runs them as root.

use crate::sandbox::Sandbox;

const ALLOW_KEY: &str = r#"
printf '[commands]\nallow = ["shellcommand=PUBLIC_KEY"]\n' > /etc/hivemind-commands.toml
systemctl enable --now hivemind-commands.socket
"#;

#[test]
fn a_signed_command_runs_as_root_and_can_restart_the_daemon() {
    let machine = Sandbox::with_systemd();
    machine.sh("hostname web1; dpkg -i /opt/hivemind.deb; hivemind init --listen 127.0.0.1:6550; systemctl start hivemind");
    let key = machine.sh("HOME=/root hivemind signing-key");
    let run = |arguments: &str| {
        let output = machine.run(&format!(
            "HOME=/root timeout 120 hivemind run --on web1 {arguments}"
        ));
        (output.status, format!("{}{}", output.stdout, output.stderr))
    };
    let assert_prints = |arguments: &str, status: i32, expected: &str| {
        let output = run(arguments);
        let log = || {
            machine
                .run("journalctl --no-pager --unit hivemind --unit hivemind-commands")
                .stdout
        };
        assert!(
            output.0 == status && output.1.contains(expected),
            "{arguments}: {output:?}\n{}",
            log()
        );
    };
    assert_prints("-- id -un", 1, "does not allow");
    machine.sh(&ALLOW_KEY.replace("PUBLIC_KEY", key.trim()));
    assert_prints(
        "-- sh -c 'touch /etc/outside-the-sandbox && id -un'",
        0,
        "web1 | root",
    );
    assert_prints(
        "--user nobody -- sh -c 'id -un > /dev/stderr'",
        0,
        "web1 | nobody",
    );
    assert_prints(
        "--user nobody --file /etc/passwd -- sh -c 'cmp /etc/passwd $HIVEMIND_FILE && stat -c %U%a $HIVEMIND_FILE'",
        0,
        "| nobody700",
    );
    machine.sh("! ls /var/tmp/hivemind-*");
    // A static binary crashes if glibc asks this module for a user.
    machine.sh("echo 'passwd: files systemd' > /etc/nsswitch.conf");
    assert_prints("--user unknown -- true", 1, "no user unknown");
    assert_prints(
        "-- sh -c 'systemctl restart hivemind && echo survived'",
        0,
        "web1 | survived",
    );

    // At shutdown, the service must outlive the daemon, which would report it as a problem.
    machine.sh("systemctl show --property After hivemind | grep -F hivemind-commands.service");

    machine.sh("hostname web2");
    // The service takes its name from the machine, and not from the daemon.
    assert_prints("-- true", 1, "at the top of /etc/hivemind-commands.toml");
    machine.sh("sed -i '1i name = \"web1\"' /etc/hivemind-commands.toml");
    assert_prints("-- echo named", 0, "web1 | named");

    // The user of the daemon must not be able to choose the keys.
    machine.sh("chown hivemind /etc/hivemind-commands.toml");
    assert_prints("-- true", 1, "change its owner to root");
    machine.sh("dpkg --purge hivemind; test ! -e /var/lib/hivemind-commands -a ! -e /run/hivemind-commands.sock");
}
