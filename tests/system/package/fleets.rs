//! Follows the guide for many hosts as printed, on machines with systemd. The first one is set up as in the quick start.

use crate::sandbox::Sandbox;
use crate::{quickstart, warnings};

const MANUAL: &str = include_str!("../../../docs/guides/fleets.md");

/// Writes the block of the manual whose first line names this file.
fn install_file(machine: &Sandbox, path: &str) {
    let text = MANUAL.split_once(&format!("```toml\n# {path}\n")).unwrap().1.split_once("```").unwrap().0;
    machine.sh(&format!("install -D -m 644 /dev/stdin {path} <<'END'\n{text}END"));
}

/// Runs the first command of the manual that begins with `start`, and returns the token that it has written.
fn create_token(voter: &Sandbox, start: &str) -> String {
    let command = MANUAL.lines().find(|line| line.starts_with(start)).unwrap();
    voter.wait_for_output(&format!("cd /run; {command}"), "");
    voter.sh("cat /run/join-token").trim().to_owned()
}

#[test]
fn hosts_with_the_same_files_join_by_themselves_and_nothing_warns() {
    let machines: [Sandbox; 4] = Sandbox::network();
    let [first, second, third, host] = &machines;
    let [unpack] = quickstart::commands(1);
    first.sh(&format!("cd /opt/dist; {unpack}"));
    for machine in [second, third, host] {
        machine.sh("dpkg -i /opt/hivemind.deb");
    }
    host.sh("systemctl enable --now hivemind");
    assert_eq!(host.run("systemctl is-active hivemind").stdout, "inactive\n", "there is nothing to start with");
    for machine in &machines {
        install_file(machine, "/etc/hivemind/node.toml");
    }
    for voter in [first, second, third] {
        install_file(voter, "/etc/hivemind/conf.d/voter.toml");
    }
    first.sh("mount --mkdir -t tmpfs -o mode=755 volume /var/lib/hivemind; mkdir -m 700 /var/lib/hivemind/lost+found");
    let [init, _] = quickstart::commands(2);
    first.sh(init);
    let for_voters = create_token(first, "hivemind token create --voter");
    let for_hosts = create_token(first, "hivemind token create --ttl");
    for (machine, token) in [(second, &for_voters), (third, &for_voters), (host, &for_hosts)] {
        machine.sh(&format!("echo {token} | install -g hivemind -m 640 /dev/stdin /etc/hivemind/join-token"));
        machine.sh("systemctl enable --now hivemind");
    }
    first.wait_for_output("hivemind members --json", "192.0.2.4:6550");
    warnings::wait_for_none(&machines);
    for machine in [first, host] {
        machine.wait_for_output("setpriv --reuid nobody --regid nogroup --groups hivemind hivemind members", "eu2");
        assert_eq!(machine.run("setpriv --reuid nobody --regid nogroup --clear-groups hivemind members").status, 3);
    }
    assert_only_a_stop_ends_an_ephemeral_membership(first, host);
}

fn assert_only_a_stop_ends_an_ephemeral_membership(voter: &Sandbox, host: &Sandbox) {
    host.sh("systemctl stop hivemind; rm -r /var/lib/hivemind");
    voter.sh("hivemind member delete eu4");
    let token = voter.sh("hivemind token create --ephemeral");
    host.sh(&format!("echo {} > /etc/hivemind/join-token; systemctl start hivemind", token.trim()));
    host.wait_for_output("hivemind members", "eu4");
    let show_id = "hivemind member show eu4 --json | jq -e .id";
    voter.wait_for_output(show_id, "");
    let id = voter.sh(show_id);
    // An upgrade of the package does this.
    host.sh("systemctl try-restart hivemind");
    host.wait_for_output("systemctl show hivemind --property StatusText", "Member");
    assert_eq!(voter.sh(show_id), id);
    host.sh("systemctl stop hivemind");
    voter.wait_for_output("hivemind members --all --json | jq -c .ephemeral", "[]");
}
