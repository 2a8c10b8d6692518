//! Look-ups of host names. A static binary crashes if glibc loads a module for them. `commands.rs`
//! looks up users.

use hivemind_test_support::wait::until;

use crate::sandbox::Sandbox;

/// The node is the DNS server of its machine. The first source of names is a module.
const SET_UP: &str = "
echo 'hosts: systemd files dns' > /etc/nsswitch.conf
rm -f /etc/resolv.conf /etc/hosts
echo 'nameserver 127.0.0.1' > /etc/resolv.conf
echo '192.0.2.1 in-file.test' > /etc/hosts
ip address add 192.0.2.1 dev lo
hivemind init --name eu1 --address 192.0.2.1 --data-dir /srv/data --roles dns_processor,host --set dns_processor.listen=127.0.0.1:53";

#[test]
fn the_program_finds_names_in_the_hosts_file_and_in_dns() {
    let sandbox = Sandbox::with_package();
    sandbox.sh(SET_UP);
    let _daemon = sandbox.start_daemon("hivemind-node");
    let doctor = || {
        sandbox
            .run("HIVEMIND_SET_SEEDS=in-file.test,eu1.node.hive,unknown.node.hive hivemind doctor")
    };
    let only_one_is_unknown = |report: &String| {
        report.matches("cannot resolve").count() == 1
            && report.contains("resolve unknown.node.hive")
    };
    until(
        || format!("two of three seeds are resolved: {:?}", doctor()),
        || Some(doctor().stdout).filter(only_one_is_unknown),
    );
}
