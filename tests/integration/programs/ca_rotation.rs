//! `hivemind ca`: rotation of the cluster's certificate authority (CA).

use hivemind_node::http::model::{CaStatus, Status};
use hivemind_test_support::host::{Host, free_port};

#[test]
fn clients_with_the_old_ca_certificate_stay_connected_until_it_is_retired() {
    let (voter, port) = (Host::new(), free_port());
    voter.init_with_http(&format!("0.0.0.0:{port}")).success();
    let _daemon = voter.start_daemon();
    let ca_status = || voter.hivemind(&["ca", "show", "--json"]).json::<CaStatus>();
    let first = ca_status();
    assert!(first.issued_own_certificate && first.next.is_none() && first.former.is_none(), "{first:?}");
    let ca_file = voter.path("ca.pem");
    std::fs::write(&ca_file, voter.hivemind(&["ca"]).success()).unwrap();
    assert_eq!(first.current.certificate, std::fs::read_to_string(&ca_file).unwrap());
    assert_eq!(voter.hivemind(&["ca", "retire"]).status, 1, "nothing to retire");

    let rotated = voter.hivemind(&["ca", "rotate"]).success();
    let second = ca_status();
    assert_eq!(second.former, Some(first.current.clone()));
    assert!(rotated.contains(&second.current.fingerprint), "{rotated}");
    let early_rotate = voter.hivemind(&["ca", "rotate"]);
    assert!(early_rotate.status == 1 && early_rotate.stderr.contains("`hivemind ca retire`"), "{early_rotate:?}");
    let early_retire = voter.hivemind(&["ca", "retire"]);
    assert!(early_retire.status == 1 && early_retire.stderr.contains("--now"), "{early_retire:?}");

    let endpoint = format!("https://127.0.0.1:{port}");
    let credential_file = voter.path("credential");
    std::fs::write(&credential_file, voter.hivemind(&["credential", "create", "--right", "read"]).success()).unwrap();
    let (ca_file, credential_file) = (ca_file.display().to_string(), credential_file.display().to_string());
    let status_with_old_ca =
        ["status", "--json", "--endpoint", &endpoint, "--node", "eu1", "--ca-file", &ca_file, "--credential-file", &credential_file];
    let has_new_certificate = (0..2_000).any(|_| {
        assert_eq!(voter.hivemind(&status_with_old_ca).json::<Status>().name, "eu1");
        ca_status().issued_own_certificate
    });
    assert!(has_new_certificate, "the node gets a certificate of the new CA");
    assert_eq!(voter.hivemind(&status_with_old_ca).json::<Status>().name, "eu1");

    voter.hivemind(&["ca", "retire", "--now"]).success();
    assert!(ca_status().former.is_none());
    assert_eq!(voter.hivemind(&["ca"]).success(), second.current.certificate, "only the new CA certificate, without the cross-signed one");
}
