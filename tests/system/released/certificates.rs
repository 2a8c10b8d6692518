//! An upgraded cluster replaces the certificates that strict clients refuse, and keeps its CA.

use serde_json::json;

use crate::release::Release;
use crate::since_f1457315::MINUTE;

/// A script that checks the certificate of a host against the CA that the release has stored.
fn strict_check(host: &str) -> String {
    format!(
        "openssl verify -x509_strict -no_check_time -CAfile released.pem {host}/data/certificate.pem >&2"
    )
}

fn assert_replaced(commit: &'static str, hosts: &[&str]) {
    // No regular renewal is due for hours.
    let mut machine = Release(commit).unpack(MINUTE);
    machine
        .run("openssl x509 -in $(find eu1/data -maxdepth 2 -name ca.pem -o -name authority.pem) -out released.pem")
        .success();
    for host in hosts {
        let before = machine.run(&strict_check(host));
        assert!(
            before.stderr.contains("Missing Authority Key Identifier"),
            "{before:?}"
        );
        machine.start(host);
    }
    for host in hosts {
        machine.poll(&strict_check(host), &json!(""));
    }
}

#[test]
fn hosts_of_96024b3_get_strict_certificates_from_their_rotated_ca() {
    assert_replaced("96024b3", &["eu1", "eu2", "eu3", "web1"]);
}

#[test]
fn hosts_of_releases_up_to_a46b41d6_get_strict_certificates() {
    for commit in ["f1457315", "f96f4a33", "a46b41d6"] {
        assert_replaced(commit, &["eu1", "web1"]);
    }
}
