//! Each kind of certificate passes the strict checks of OpenSSL, which are the default of Python
//! since 3.13.

use std::fs;
use std::process::Command;
use std::sync::Arc;

use hivemind_core::ids::{ClusterId, NodeName};
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::{
    CertificateAuthority, certificate_pem, has_authority_key_id, verify_certificate_request,
};
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::time_limit::TimedCommand as _;
use rcgen::{CertificateParams, KeyPair};
use rustls::pki_types::CertificateDer;

fn verify(
    chain: &[CertificateDer<'_>],
    trusted: &[&CertificateAuthority],
    purpose: &str,
) -> CommandOutput {
    let folder = tempfile::tempdir().unwrap();
    let roots: String = trusted
        .iter()
        .map(|ca| certificate_pem(ca.certificate()))
        .collect();
    fs::write(folder.path().join("roots"), roots).unwrap();
    fs::write(
        folder.path().join("chain"),
        chain.iter().map(certificate_pem).collect::<String>(),
    )
    .unwrap();
    let mut openssl = Command::new("openssl");
    openssl.args([
        "verify",
        "-x509_strict",
        "-check_ss_sig",
        "-purpose",
        purpose,
        "-CAfile",
        "roots",
        "-untrusted",
        "chain",
        "chain",
    ]);
    CommandOutput::new(&openssl.current_dir(folder.path()).timed_output().unwrap())
}

/// The chain that a voter issues for itself, and the one that it issues for the request of a host.
fn chains_of(ca: &CertificateAuthority) -> [Vec<CertificateDer<'static>>; 2] {
    let name = NodeName::new("web1").unwrap();
    let own = ca
        .issue(Arc::new(Ed25519Keys::generate().unwrap()), &name)
        .unwrap();
    let request = CertificateParams::default()
        .serialize_request(&KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap())
        .unwrap();
    let (_, key) = verify_certificate_request(request.der()).unwrap();
    [
        own.chain().to_vec(),
        ca.issue_for_request(&key, &name, &[[192, 0, 2, 1].into()])
            .unwrap(),
    ]
}

#[test]
fn chains_pass_strict_checks_also_after_a_rotation_and_a_recovery() {
    let new_ca = || CertificateAuthority::new(ClusterId(1)).unwrap();
    let first = new_ca();
    let rotated = first.successor().unwrap();
    let on_other_voter =
        CertificateAuthority::from_pem_with_key(&rotated.to_pem_with_key()).unwrap();
    let recovered = new_ca()
        .cross_signed_by_recovery_key(&Ed25519Keys::generate().unwrap())
        .unwrap();
    let rotated_after_recovery = recovered.successor().unwrap();
    for (case, issuer, trusted) in [
        ("a new cluster", &first, vec![&first]),
        ("a client with the former CA", &rotated, vec![&first]),
        ("a client with both CAs", &rotated, vec![&first, &rotated]),
        ("a loaded CA", &on_other_voter, vec![&rotated]),
        ("a recovery", &recovered, vec![&recovered]),
        (
            "a rotation after a recovery",
            &rotated_after_recovery,
            vec![&recovered],
        ),
    ] {
        for chain in chains_of(issuer) {
            assert!(chain.iter().all(has_authority_key_id), "{case}");
            for purpose in ["sslserver", "sslclient"] {
                let verdict = verify(&chain, &trusted, purpose);
                assert_eq!(verdict.status, 0, "{case}, {purpose}: {verdict:?}");
            }
        }
    }
    assert_ne!(
        verify(&chains_of(&recovered)[0], &[&first], "sslserver").status,
        0,
        "the lost CA has not signed it"
    );
}
