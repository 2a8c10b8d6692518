//! `hivemind ca`: rotation of the cluster's certificate authority (CA).

use hivemind_api::model::{CaStatus, Status};
use hivemind_test_support::host::{Host, free_port};
use serde_json::Value;

use crate::backup_files::tool;

#[test]
fn clients_with_the_old_ca_certificate_stay_connected_until_it_is_retired() {
    let voter = Host::new();
    let port = free_port();
    voter.init_with_http(&format!("0.0.0.0:{port}")).success();
    let _daemon = voter.start_daemon();
    let ca_status = || voter.hivemind(&["ca", "show", "--json"]).json::<CaStatus>();
    let first = ca_status();
    assert!(
        first.issued_own_certificate && first.next.is_none() && first.former.is_none(),
        "{first:?}"
    );
    let ca_file = voter.path("ca.pem");
    std::fs::write(&ca_file, voter.hivemind(&["ca"]).success()).unwrap();
    assert_eq!(
        first.current.certificate,
        std::fs::read_to_string(&ca_file).unwrap()
    );
    assert_eq!(
        voter.hivemind(&["ca", "retire"]).status,
        1,
        "nothing to retire"
    );

    let rotated = voter.hivemind(&["ca", "rotate"]).success();
    let second = ca_status();
    assert_eq!(second.former, Some(first.current.clone()));
    assert!(rotated.contains(&second.current.fingerprint), "{rotated}");
    let early_rotate = voter.hivemind(&["ca", "rotate"]);
    assert!(
        early_rotate.status == 1 && early_rotate.stderr.contains("`hivemind ca retire`"),
        "{early_rotate:?}"
    );
    let early_retire = voter.hivemind(&["ca", "retire"]);
    assert!(
        early_retire.status == 1 && early_retire.stderr.contains("--now"),
        "{early_retire:?}"
    );

    let endpoint = format!("https://127.0.0.1:{port}");
    let credential_file = voter.path("credential");
    std::fs::write(
        &credential_file,
        voter
            .hivemind(&["credential", "create", "--right", "read"])
            .success(),
    )
    .unwrap();
    let ca_file = ca_file.display().to_string();
    let credential_file = credential_file.display().to_string();
    let status_with_old_ca = [
        "status",
        "--json",
        "--endpoint",
        &endpoint,
        "--node",
        "eu1",
        "--ca-file",
        &ca_file,
        "--credential-file",
        &credential_file,
    ];
    let has_new_certificate = (0..2_000).any(|_| {
        assert_eq!(
            voter.hivemind(&status_with_old_ca).json::<Status>().name,
            "eu1"
        );
        ca_status().issued_own_certificate
    });
    assert!(
        has_new_certificate,
        "the node gets a certificate of the new CA"
    );
    assert_eq!(
        voter.hivemind(&status_with_old_ca).json::<Status>().name,
        "eu1"
    );

    voter.hivemind(&["ca", "retire", "--now"]).success();
    assert!(ca_status().former.is_none());
    assert_eq!(
        voter.hivemind(&["ca"]).success(),
        second.current.certificate,
        "only the new CA certificate, without the cross-signed one"
    );
}

#[test]
fn a_ship_that_misses_two_rotations_is_named_and_returns_with_its_queue() {
    let (voter, _daemon) = Host::first_voter();
    tool(&voter, "stream create engine").success();
    let token = || voter.create_token(&["--site", "aurora", "--grant", "write global/engine"]);
    let ship = Host::new();
    ship.join(&[&token(), "--site", "aurora", "--behind-nat"], "bridge")
        .success();
    ship.start_daemon().stop();

    assert!(!tool(&voter, "ca rotate").stderr.contains("bridge"));
    let rotated = || {
        voter.poll(&["ca", "show"], |status: &CaStatus| {
            status.issued_own_certificate
        })
    };
    rotated();
    tool(&voter, "ca retire --now").success();
    for (line, status) in [("ca rotate", 2), ("ca rotate --yes", 0)] {
        let second = tool(&voter, line);
        assert!(
            second.status == status && second.stderr.contains("bridge"),
            "{second:?}"
        );
    }
    rotated();

    let daemon = ship.start_daemon();
    ship.hivemind_with_input(
        &["stream", "append", "--queue", "engine", "aurora.speed"],
        "80",
    )
    .success();
    let is_locked_out = |listed: &Value| {
        listed["problems"]
            .as_array()
            .unwrap()
            .iter()
            .any(|problem| problem["kind"] == "certificate")
    };
    voter.poll(&["problems"], is_locked_out);
    daemon.stop();

    ship.hivemind(&["join", &token()]).success();
    let _daemon = ship.start_daemon();
    voter.poll(&["stream", "show", "engine"], |shown: &Value| {
        shown["stream"]["records"] == 1
    });
    voter.poll(&["problems"], |listed: &Value| !is_locked_out(listed));
}
