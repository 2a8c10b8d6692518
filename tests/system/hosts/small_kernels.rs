//! Hosts on which IPv6 is disabled, or which lack files in `/proc`.

use std::fs;

use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};

#[test]
fn with_ipv6_disabled_the_api_falls_back_to_the_loopback_address_of_ipv4() {
    let network = VirtualNetwork::new();
    let host = Host::in_network(&network, 1, Family::V4);
    host.namespaces
        .sh("echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6");
    host.init_with_http("[::1]:6553").success();
    let _daemon = host.start_daemon();
    host.hivemind(&["status", "--endpoint", "http://localhost:6553"])
        .success();
}

#[test]
fn a_credential_is_sent_without_proc() {
    let network = VirtualNetwork::new();
    let host = Host::in_network(&network, 1, Family::V4);
    host.set_up(&["init"]).success();
    let _daemon = host.start_daemon();
    let credential = host.path("credential");
    fs::write(
        &credential,
        host.hivemind(&["credential", "create", "--right", "read"])
            .success(),
    )
    .unwrap();

    let mut client = Host::new();
    client.namespaces = host.namespaces.with_own_mounts();
    client.namespaces.sh("mount -t tmpfs none /proc");
    let status = [
        "status",
        "--endpoint",
        "http://127.0.0.1:6553",
        "--credential-file",
        credential.to_str().unwrap(),
    ];
    client.hivemind(&status).success();
}

#[test]
fn a_daemon_without_proc_keeps_its_data_and_warns_that_it_cannot_detect_reboots() {
    let network = VirtualNetwork::new();
    let host = Host::in_network(&network, 1, Family::V4);
    host.namespaces.sh("mount -t tmpfs none /proc");
    host.init().success();
    let daemon = host.start_daemon();
    host.hivemind(&["kv", "set", "color", "blue"]).success();
    assert!(daemon.stop().contains("/proc/sys/kernel/random/boot_id"));

    let _daemon = host.start_daemon();
    assert_eq!(
        host.hivemind(&["kv", "get", "color"]).success().trim(),
        "blue"
    );
}
