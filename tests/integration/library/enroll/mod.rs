//! Tests of enrollment and certificate renewal, over real sockets.

mod ca_rotation;
mod idle_connections;

use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::SectionKind;
use hivemind_core::machine::{HaltReason, Phase};
use hivemind_core::role::{Role, RoleSpec};
use hivemind_core::view::View;
use hivemind_core::wire::access::{Label, NodePermissions, Right, RolePermissions};
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::{LeaveReason, VotingStatus};
use hivemind_core::wire::grants::Grants;
use hivemind_node::{Node, NodeStartError, StopReason};
use hivemind_pki::{CertificateAuthority, Fingerprint};
use hivemind_runtime::enroll::{EnrollError, JoinToken, enroll};
use hivemind_test_support::cluster::{CLUSTER, Cluster, in_folder, name, wait_until_member};
use hivemind_test_support::wait::within;
use hivemind_transport::ConnectionRefusal;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName};
use tempfile::TempDir;

struct Host;

impl Role for Host {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        let kinds = || Vec::new();
        RoleSpec {
            name: host_role(),
            requires: kinds(),
            bootstraps_from: kinds(),
            publishes: kinds(),
            subscribes: kinds(),
        }
    }

    fn desired(&self, _view: &View) {}
}

fn host_role() -> SectionKind {
    SectionKind::new("host").unwrap()
}

fn admit_hosts() -> NodePermissions {
    NodePermissions {
        roles: vec![RolePermissions::from(&Host.spec())],
        voter: false,
        grants: Grants::default(),
    }
}

fn admit_voters() -> NodePermissions {
    NodePermissions {
        roles: Vec::new(),
        voter: true,
        grants: Grants::default(),
    }
}

/// Polls a condition that has no notification, such as a counter or a file.
async fn wait_until(what: &str, mut condition: impl FnMut() -> bool) {
    let looking = async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    within(what, looking).await;
}

async fn propose_and_commit(node: &Node, command: ControlOperation) {
    let outcome = node.handle().propose(command).await;
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
}

const DAY: Duration = Duration::from_secs(24 * 3600);

#[tokio::test]
async fn a_new_host_joins_with_a_join_token() {
    let cluster = Cluster::with_enrollment(DAY).await;
    let line = cluster.token(admit_hosts(), 1).await.line();
    let folder = tempfile::tempdir().unwrap();
    let token = JoinToken::parse(&line).unwrap();
    within(
        "the host is enrolled",
        enroll(folder.path(), &token, &name("web1"), &[Host.spec()], false),
    )
    .await
    .unwrap();
    within(
        "enrolling again does not use the token",
        enroll(folder.path(), &token, &name("web1"), &[Host.spec()], false),
    )
    .await
    .unwrap();
    let tokens = cluster.voter.handle().tokens().await.unwrap();
    assert_eq!(
        tokens
            .iter()
            .map(|known| known.token.uses)
            .collect::<Vec<_>>(),
        [0]
    );

    let host = in_folder(folder.path(), "web1")
        .seeds(token.addresses().to_vec())
        .role(Host);
    let host = host.start().await.unwrap();
    wait_until_member(&host).await;
    let certificate = host.handle().status().certificate.unwrap();
    assert!(certificate.until > certificate.from);
    let mode = std::fs::metadata(folder.path().join("identity"))
        .unwrap()
        .permissions()
        .mode();
    assert_eq!(mode & 0o077, 0, "only the owner can read the key");
    assert!(
        !folder.path().join("ca").exists(),
        "a node that is not a voter has the CA key"
    );
    assert_eq!(host.handle().tokens().await, None);
    host.stop().await;

    let late = tempfile::tempdir().unwrap();
    let refused = enroll(late.path(), &token, &name("web2"), &[Host.spec()], false).await;
    assert!(
        matches!(refused, Err(EnrollError::Refused(Refusal::TokenUsedUp))),
        "{refused:?}"
    );
    cluster.voter.stop().await;
}

#[tokio::test]
async fn each_invalid_enrollment_has_its_own_error() {
    let cluster = Cluster::with_enrollment(DAY).await;
    let token = cluster.token(admit_hosts(), 5).await;
    let folder = tempfile::tempdir().unwrap();
    let foreign = JoinToken::generate(Fingerprint([9; 32]), token.addresses());
    let refused = enroll(
        folder.path(),
        &foreign,
        &name("web1"),
        &[Host.spec()],
        false,
    )
    .await;
    assert!(
        matches!(refused, Err(EnrollError::OtherCa { address }) if address == cluster.address()),
        "{refused:?}"
    );

    let made_up = JoinToken::generate(token.ca_fingerprint().unwrap(), token.addresses());
    let refused = enroll(
        folder.path(),
        &made_up,
        &name("web1"),
        &[Host.spec()],
        false,
    )
    .await;
    assert!(
        matches!(refused, Err(EnrollError::Refused(Refusal::NoSuchToken))),
        "{refused:?}"
    );
    let refused = enroll(
        folder.path(),
        &token,
        &name("voter1"),
        &[Host.spec()],
        false,
    )
    .await;
    assert!(
        matches!(
            refused,
            Err(EnrollError::Refused(Refusal::NameInUse { .. }))
        ),
        "{refused:?}"
    );
    let refused = enroll(folder.path(), &token, &name("web1"), &[], true).await;
    assert!(
        matches!(
            refused,
            Err(EnrollError::Refused(Refusal::VoterNotAdmitted))
        ),
        "{refused:?}"
    );
    let without_certificate = in_folder(folder.path(), "web1")
        .seeds([cluster.address()])
        .start()
        .await;
    assert!(
        matches!(without_certificate, Err(NodeStartError::NoCertificate(_))),
        "{without_certificate:?}"
    );

    // A certificate of the CA is not sufficient to join, and a certificate of another CA is not
    // sufficient to connect.
    let unknown = Node::builder(name("web2"))
        .in_memory()
        .certificate_authority(cluster.authority.clone());
    let unknown = unknown
        .listen("127.0.0.1:0".parse().unwrap())
        .seeds([cluster.address()])
        .start()
        .await
        .unwrap();
    let reason = within("the node is refused", unknown.handle().stopped()).await;
    assert_eq!(
        reason,
        StopReason::Halted(HaltReason::Refused(Refusal::NotEnrolled))
    );
    let other = Arc::new(CertificateAuthority::new(CLUSTER).unwrap());
    let other_ca_node = Node::builder(name("web3"))
        .in_memory()
        .certificate_authority(other)
        .listen("127.0.0.1:0".parse().unwrap());
    let other_ca_node = other_ca_node
        .seeds([cluster.address()])
        .start()
        .await
        .unwrap();
    let counted = || {
        cluster
            .voter
            .handle()
            .status()
            .transport
            .refused
            .contains_key(&ConnectionRefusal::OtherCa)
    };
    wait_until("the certificate of another CA is refused", counted).await;
    other_ca_node.kill().await;
    cluster.voter.stop().await;
}

#[tokio::test]
async fn an_evicted_node_stops_and_gets_no_new_certificate() {
    let cluster = Cluster::with_enrollment(DAY).await;
    let token = cluster.token(admit_hosts(), 2).await;
    let folder = tempfile::tempdir().unwrap();
    let host = in_folder(folder.path(), "web1")
        .token(token.clone())
        .seeds([cluster.address()])
        .role(Host);
    let host = host.start().await.unwrap();
    wait_until_member(&host).await;
    let node = host.handle().view().unwrap().node;
    propose_and_commit(
        &cluster.voter,
        ControlOperation::Leave {
            node,
            reason: LeaveReason::Evicted,
        },
    )
    .await;
    assert_eq!(
        within("the node stops", host.handle().stopped()).await,
        StopReason::Halted(HaltReason::Left)
    );
    let key = host.public();
    host.stop().await;
    assert_eq!(cluster.voter.handle().admitted_name(key).await, None);
    let again = in_folder(folder.path(), "web1")
        .seeds([cluster.address()])
        .role(Host)
        .start()
        .await
        .unwrap();
    let reason = within("the node is refused", again.handle().stopped()).await;
    assert!(
        matches!(
            reason,
            StopReason::Halted(HaltReason::Left | HaltReason::Refused(Refusal::Revoked))
        ),
        "{reason}"
    );
    let refused = {
        again.stop().await;
        enroll(folder.path(), &token, &name("web1"), &[Host.spec()], false).await
    };
    assert!(
        matches!(refused, Err(EnrollError::Refused(Refusal::Revoked))),
        "{refused:?}"
    );
    cluster.voter.stop().await;
}

#[tokio::test]
async fn certificate_renewals_keep_all_connections_open() {
    let cluster = Cluster::with_enrollment(Duration::from_secs(2)).await;
    let token = cluster.token(admit_hosts(), 2).await;
    let folder = tempfile::tempdir().unwrap();
    let host = in_folder(folder.path(), "web1")
        .token(token.clone())
        .seeds([cluster.address()])
        .role(Host);
    let host = host.start().await.unwrap();
    wait_until_member(&host).await;
    let connection_count = |node: &Node| {
        let transport = node.handle().status().transport;
        transport.dialed + transport.accepted
    };
    let certificate = |node: &Node| node.handle().status().certificate.unwrap().until;
    let wait_for_renewal = async |node: &Node| {
        let before = certificate(node);
        wait_until("the certificate is renewed", || certificate(node) > before).await;
    };
    wait_for_renewal(&host).await;
    let before = (connection_count(&host), connection_count(&cluster.voter));
    for _ in 0..2 {
        wait_for_renewal(&host).await;
        wait_for_renewal(&cluster.voter).await;
    }
    assert_eq!(
        (connection_count(&host), connection_count(&cluster.voter)),
        before,
        "a connection was opened during the renewals"
    );
    assert_eq!(host.handle().status().machine.phase, Phase::Member);
    // New connections use the new certificates. The first ones have expired.
    let other = tempfile::tempdir().unwrap();
    let other = in_folder(other.path(), "web2")
        .token(token)
        .seeds([host.local_addr()])
        .role(Host);
    let other = other.start().await.unwrap();
    wait_until_member(&other).await;
    for node in [other, host, cluster.voter] {
        node.stop().await;
    }
}

#[tokio::test]
async fn a_new_voter_gets_the_ca_key_and_can_replace_the_first_voter() {
    let cluster = Cluster::with_enrollment(DAY).await;
    let token = cluster.token(admit_voters(), 2).await;
    let one = tempfile::tempdir().unwrap();
    let two = tempfile::tempdir().unwrap();
    let mut nodes = Vec::new();
    for (folder, node) in [(&one, "v2"), (&two, "v3")] {
        let node = in_folder(folder.path(), node)
            .token(token.clone())
            .seeds([cluster.address()])
            .voter(true)
            .start()
            .await
            .unwrap();
        wait_until_member(&node).await;
        let key = folder.path().join("ca/ca.key");
        wait_until("the voter has the CA key", || {
            key.exists() && folder.path().join("ca/ca.pem").exists()
        })
        .await;
        assert_eq!(
            std::fs::metadata(&key).unwrap().permissions().mode() & 0o777,
            0o600
        );
        nodes.push(node);
    }
    for node in &nodes {
        within(
            "the node is a voter",
            node.handle()
                .wait_for_status(|status| status.machine.voting_status == VotingStatus::Voter),
        )
        .await
        .unwrap();
    }
    let host_token = cluster.token(admit_hosts(), 1).await;
    assert_eq!(
        host_token.addresses().len(),
        3,
        "the token has the addresses of all voters"
    );
    let secret = cluster
        .voter
        .handle()
        .create_credential(
            Label::new("ci").unwrap(),
            Some(Right::Write),
            Grants::default(),
        )
        .await
        .unwrap();
    cluster.voter.kill().await;
    drop(cluster.folder);
    let folder = tempfile::tempdir().unwrap();
    within(
        "the other voters enroll the host",
        enroll(
            folder.path(),
            &host_token,
            &name("web1"),
            &[Host.spec()],
            false,
        ),
    )
    .await
    .unwrap();
    let host = in_folder(folder.path(), "web1")
        .seeds(host_token.addresses().to_vec())
        .role(Host);
    let host = host.start().await.unwrap();
    wait_until_member(&host).await;
    assert_eq!(
        host.handle().right_of(secret.secret.line()),
        Some((secret.id, Some(Right::Write)))
    );
    assert_eq!(host.handle().right_of("hmc1-guessed"), None);
    host.stop().await;
    for node in nodes {
        node.stop().await;
    }
}

/// Returns whether the certificate in a data directory is valid for a DNS name or an IP address.
fn is_valid_for(folder: &Path, subject: &str) -> bool {
    let certificate = CertificateDer::from_pem_file(folder.join("certificate.pem")).unwrap();
    let parsed = webpki::EndEntityCert::try_from(&certificate).unwrap();
    assert_eq!(
        parsed.valid_uri_names().count(),
        1,
        "the certificate must have exactly one SPIFFE id"
    );
    parsed
        .verify_is_valid_for_subject_name(&ServerName::try_from(subject).unwrap())
        .is_ok()
}

#[tokio::test]
async fn a_certificate_never_contains_an_address_that_another_member_advertises() {
    let cluster = Cluster::with_enrollment(DAY).await;
    let token = cluster.token(admit_hosts(), 2).await;
    let mut nodes = Vec::new();
    for (node, addresses) in [
        ("web1", &["127.0.0.1:0", "192.0.2.1:0"][..]),
        ("web2", &["127.0.0.1:0", "192.0.2.1:0", "[2001:db8::9]:0"]),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let started = in_folder(folder.path(), node)
            .token(token.clone())
            .seeds(token.addresses().to_vec())
            .role(Host);
        let started = started
            .advertise(
                addresses
                    .iter()
                    .map(|one| one.parse().unwrap())
                    .collect::<Vec<_>>(),
            )
            .certify_addresses(true);
        let started = started.start().await.unwrap();
        wait_until_member(&started).await;
        nodes.push((started, folder));
    }
    let second = nodes[1].1.path();
    wait_until("the certificate contains the address", || {
        is_valid_for(second, "2001:db8::9")
    })
    .await;
    assert!(is_valid_for(second, "web2"));
    for other in ["192.0.2.1", "127.0.0.1", "web1", "voter1"] {
        assert!(!is_valid_for(second, other), "{other}");
    }
    for (node, _folder) in nodes {
        node.stop().await;
    }
}
