//! Tests of a CA rotation while nodes join, leave and restart.

use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};

use hivemind_core::ids::Digest256;
use hivemind_core::wire::command::CA_OVERLAP;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_runtime::CaRotationError;

use super::*;

/// Returns the number of connections that this node refused because of certificates.
fn refused_connections(node: &Node) -> u64 {
    let transport = node.handle().status().transport;
    let count = |why: ConnectionRefusal| transport.refused.get(&why).copied().unwrap_or_default();
    count(ConnectionRefusal::OtherCa) + count(ConnectionRefusal::NoCertificate)
}

/// Returns the issuer name of the certificate in a data directory.
fn certificate_issuer(folder: &Path) -> Vec<u8> {
    let certificate = CertificateDer::from_pem_file(folder.join("certificate.pem")).unwrap();
    webpki::EndEntityCert::try_from(&certificate)
        .unwrap()
        .issuer()
        .to_vec()
}

fn read_ca_key(folder: &Path) -> Option<Vec<u8>> {
    fs::read(folder.join("ca/ca.key")).ok()
}

struct ThreeVoters {
    cluster: Cluster,
    voters: Vec<(Node, TempDir)>,
}

impl ThreeVoters {
    async fn new() -> Self {
        let cluster = Cluster::with_enrollment(DAY).await;
        let token = cluster.token(admit_voters(), 2).await;
        let mut others = Vec::new();
        for node in ["v2", "v3"] {
            let folder = tempfile::tempdir().unwrap();
            let node = in_folder(folder.path(), node)
                .token(token.clone())
                .seeds([cluster.address()])
                .voter(true)
                .start()
                .await
                .unwrap();
            wait_until_member(&node).await;
            wait_until("the voter has the CA key", || {
                read_ca_key(folder.path()).is_some()
            })
            .await;
            others.push((node, folder));
        }
        for (node, _) in &others {
            within(
                "the node is a voter",
                node.handle()
                    .wait_for_status(|status| status.machine.voting_status == VotingStatus::Voter),
            )
            .await
            .unwrap();
        }
        ThreeVoters {
            cluster,
            voters: others,
        }
    }

    fn all(&self) -> impl Iterator<Item = (&Node, &Path)> {
        let others = self
            .voters
            .iter()
            .map(|(node, folder)| (node, folder.path()));
        std::iter::once((&self.cluster.voter, self.cluster.folder.path())).chain(others)
    }

    /// Rotates the CA, and retires the former one when all nodes have new certificates.
    async fn rotate_and_retire(&self, former: &[u8]) {
        let first_voter = self.cluster.voter.handle();
        first_voter.rotate_ca().await.unwrap();
        for (node, folder) in self.all() {
            wait_until("the new CA is the current one", || {
                certificate_issuer(folder) != former
            })
            .await;
            within(
                "all nodes know the change",
                node.handle()
                    .wait_for_view(|view| view.cluster_state.trusted_cas().former().is_some()),
            )
            .await
            .unwrap();
        }
        let retired = first_voter.retire_former_ca(true).await;
        assert!(matches!(retired, Outcome::Committed { .. }), "{retired:?}");
        for (node, _) in self.all() {
            within(
                "all nodes know the change",
                node.handle()
                    .wait_for_view(|view| view.cluster_state.trusted_cas().former().is_none()),
            )
            .await
            .unwrap();
        }
    }

    async fn stop(self) {
        self.cluster.voter.stop().await;
        for (node, _folder) in self.voters {
            node.stop().await;
        }
    }
}

async fn host(folder: &Path, node: &str, token: &JoinToken) -> Node {
    let host = in_folder(folder, node)
        .token(token.clone())
        .seeds(token.addresses().to_vec())
        .role(Host);
    let host = host
        .start()
        .await
        .unwrap_or_else(|error| panic!("{node}: {error}"));
    wait_until_member(&host).await;
    host
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ca_rotation_under_load_refuses_no_connection() {
    let three = ThreeVoters::new().await;
    let token = three.cluster.token(admit_hosts(), 100).await;
    let folder = tempfile::tempdir().unwrap();
    let settled = host(folder.path(), "settled", &token).await;
    let former = certificate_issuer(folder.path());

    // Hosts join, restart and leave all the time, each with new connections.
    let is_finished = Arc::new(AtomicBool::new(false));
    let stop_load = is_finished.clone();
    let load_token = token.clone();
    let first_voter = three.cluster.voter.handle().clone();
    let load = tokio::spawn(async move {
        let mut rounds = 0;
        while !stop_load.load(Ordering::Relaxed) {
            let folder = tempfile::tempdir().unwrap();
            let node = format!("web{rounds}");
            let first = host(folder.path(), &node, &load_token).await;
            first.stop().await;
            let again = in_folder(folder.path(), &node)
                .seeds(load_token.addresses().to_vec())
                .role(Host);
            let again = again.start().await.unwrap();
            wait_until_member(&again).await;
            assert_eq!(refused_connections(&again), 0);
            let node = again.handle().view().unwrap().node;
            let left = first_voter
                .propose(ControlOperation::Leave {
                    node,
                    reason: LeaveReason::Requested,
                })
                .await;
            assert!(matches!(left, Outcome::Committed { .. }), "{left:?}");
            again.stop().await;
            rounds += 1;
        }
        rounds
    });
    let (fingerprint, _) = three.cluster.voter.handle().rotate_ca().await.unwrap();
    assert_ne!(fingerprint, three.cluster.authority.fingerprint());
    for (node, folder) in three.all() {
        let issues = |view: &View| view.cluster_state.trusted_cas().former().is_some();
        within(
            "the new CA is the current one",
            node.handle().wait_for_view(issues),
        )
        .await
        .unwrap();
        wait_until("each voter has a new certificate", || {
            certificate_issuer(folder) != former
        })
        .await;
    }
    wait_until("the host has a new certificate", || {
        certificate_issuer(folder.path()) != former
    })
    .await;
    wait_until("all voters have the new key", || {
        let keys: Vec<_> = three.all().map(|(_, folder)| read_ca_key(folder)).collect();
        keys[0].is_some() && keys.iter().all(|key| *key == keys[0])
    })
    .await;
    assert!(
        three
            .all()
            .all(|(_, folder)| !folder.join("ca/next").exists()),
        "a folder of the next CA is left over"
    );

    let early = three.cluster.voter.handle().retire_former_ca(false).await;
    assert!(
        matches!(early, Outcome::Refused(Refusal::CaOverlap { left }) if left <= CA_OVERLAP),
        "{early:?}"
    );
    let again = three.cluster.voter.handle().rotate_ca().await;
    assert!(
        matches!(
            again,
            Err(CaRotationError::Refused(Refusal::FormerCaTrusted))
        ),
        "{again:?}"
    );
    is_finished.store(true, Ordering::Relaxed);
    assert!(within("the load task ends", load).await.unwrap() > 0);
    let retired = three.cluster.voter.handle().retire_former_ca(true).await;
    assert!(matches!(retired, Outcome::Committed { .. }), "{retired:?}");
    let new = three.cluster.token(admit_hosts(), 1).await;
    assert_eq!(new.ca_fingerprint(), Some(fingerprint));
    let late = tempfile::tempdir().unwrap();
    let latest = host(late.path(), "late", &new).await;
    for (node, _) in three
        .all()
        .chain([(&settled, folder.path()), (&latest, late.path())])
    {
        assert_eq!(
            refused_connections(node),
            0,
            "{:?}",
            node.handle().status().transport.refused
        );
    }
    let outdated = enroll(
        tempfile::tempdir().unwrap().path(),
        &token,
        &name("never"),
        &[Host.spec()],
        false,
    )
    .await;
    assert!(
        matches!(outdated, Err(EnrollError::OtherCa { .. })),
        "a token for the retired CA must be invalid: {outdated:?}"
    );
    settled.stop().await;
    latest.stop().await;
    three.stop().await;
}

#[tokio::test]
async fn a_host_that_was_off_during_the_rotation_rejoins() {
    let three = ThreeVoters::new().await;
    let token = three.cluster.token(admit_hosts(), 1).await;
    let folder = tempfile::tempdir().unwrap();
    host(folder.path(), "web1", &token).await.stop().await;
    let former = certificate_issuer(folder.path());
    three.rotate_and_retire(&former).await;
    let back = in_folder(folder.path(), "web1")
        .seeds(token.addresses().to_vec())
        .role(Host)
        .start()
        .await
        .unwrap();
    wait_until("the node gets a certificate of the new CA", || {
        certificate_issuer(folder.path()) != former
    })
    .await;
    let token = three.cluster.token(admit_hosts(), 1).await;
    let after = three
        .cluster
        .voter
        .handle()
        .view()
        .unwrap()
        .cluster_state
        .position();
    let folder = tempfile::tempdir().unwrap();
    let other = host(folder.path(), "web2", &token).await;
    within(
        "the node sees new events",
        back.handle()
            .wait_for_view(|view| view.cluster_state.position().index > after.index),
    )
    .await
    .unwrap();
    other.stop().await;
    back.stop().await;
    three.stop().await;
}

#[tokio::test]
async fn a_host_that_stopped_before_its_renewal_rejoins_after_the_retirement() {
    let three = ThreeVoters::new().await;
    let token = three.cluster.token(admit_hosts(), 1).await;
    let folder = tempfile::tempdir().unwrap();
    host(folder.path(), "web1", &token).await.stop().await;
    let former = certificate_issuer(folder.path());
    three.rotate_and_retire(&former).await;
    let present = fs::read_to_string(three.cluster.folder.path().join("ca/ca.pem")).unwrap();
    let certificate = fs::read_to_string(folder.path().join("certificate.pem")).unwrap();
    let first = |text: &str| {
        text.split_inclusive("-----END CERTIFICATE-----\n")
            .next()
            .unwrap()
            .to_owned()
    };
    // The file has the old certificate, and only the new CA certificate.
    fs::write(
        folder.path().join("certificate.pem"),
        first(&certificate) + &first(&present),
    )
    .unwrap();
    let back = in_folder(folder.path(), "web1")
        .seeds(token.addresses().to_vec())
        .role(Host)
        .start()
        .await
        .unwrap();
    wait_until("the node gets a certificate of the new CA", || {
        certificate_issuer(folder.path()) != former
    })
    .await;
    let token = three.cluster.token(admit_hosts(), 1).await;
    let after = three
        .cluster
        .voter
        .handle()
        .view()
        .unwrap()
        .cluster_state
        .position();
    let folder = tempfile::tempdir().unwrap();
    let other = host(folder.path(), "web2", &token).await;
    within(
        "the node sees new events",
        back.handle()
            .wait_for_view(|view| view.cluster_state.position().index > after.index),
    )
    .await
    .unwrap();
    other.stop().await;
    back.stop().await;
    three.stop().await;
}

#[tokio::test]
async fn a_voter_that_was_off_during_the_rotation_gets_the_new_ca_key() {
    let mut three = ThreeVoters::new().await;
    let (away, folder) = three.voters.pop().unwrap();
    let former = certificate_issuer(folder.path());
    let seeds = [three.cluster.address()];
    away.kill().await;
    three.rotate_and_retire(&former).await;
    let back = in_folder(folder.path(), "v3")
        .seeds(seeds)
        .voter(true)
        .start()
        .await
        .unwrap();
    wait_until("the node gets a certificate of the new CA", || {
        certificate_issuer(folder.path()) != former
    })
    .await;
    let expected = read_ca_key(three.cluster.folder.path());
    wait_until("the voter has the new key", || {
        read_ca_key(folder.path()) == expected
    })
    .await;
    three.voters.push((back, folder));
    three.stop().await;
}

#[tokio::test]
async fn a_demoted_voter_deletes_the_ca_key_and_gets_it_back_when_promoted() {
    let three = ThreeVoters::new().await;
    let (demoted, folder) = &three.voters[1];
    let node = demoted.handle().view().unwrap().node;
    propose_and_commit(&three.cluster.voter, ControlOperation::RemoveVoter { node }).await;
    wait_until("the key is deleted", || {
        read_ca_key(folder.path()).is_none()
    })
    .await;
    propose_and_commit(&three.cluster.voter, ControlOperation::AddVoter { node }).await;
    wait_until("the key is back", || read_ca_key(folder.path()).is_some()).await;
    three.stop().await;
}

#[tokio::test]
async fn only_voters_can_rotate_and_retire_the_ca() {
    let three = ThreeVoters::new().await;
    let token = three.cluster.token(admit_hosts(), 1).await;
    let folder = tempfile::tempdir().unwrap();
    let host = host(folder.path(), "web1", &token).await;
    let refused = host.handle().rotate_ca().await;
    assert!(
        matches!(refused, Err(CaRotationError::NotHeld)),
        "{refused:?}"
    );
    let retired = host.handle().retire_former_ca(true).await;
    assert!(
        matches!(retired, Outcome::Refused(Refusal::NotAVoter)),
        "{retired:?}"
    );
    let view = three.cluster.voter.handle().view().unwrap();
    let other = view
        .cluster_state
        .raft_members()
        .keys()
        .copied()
        .find(|node| *node != view.node)
        .unwrap();
    for node in [view.node, other] {
        let outcome = host
            .handle()
            .propose(ControlOperation::ReportCaKey {
                node,
                authority: Digest256([1; 32]),
            })
            .await;
        assert!(
            matches!(outcome, Outcome::Refused(Refusal::NotAVoter)),
            "{outcome:?}"
        );
    }
    let for_another = three
        .cluster
        .voter
        .handle()
        .propose(ControlOperation::ReportCaKey {
            node: other,
            authority: Digest256([1; 32]),
        })
        .await;
    assert!(
        matches!(for_another, Outcome::Refused(Refusal::NotAVoter)),
        "{for_another:?}"
    );
    let nothing = three.cluster.voter.handle().retire_former_ca(true).await;
    assert!(
        matches!(nothing, Outcome::Refused(Refusal::NoFormerCa)),
        "{nothing:?}"
    );
    host.stop().await;
    let external_ca = Node::builder(name("alone"))
        .in_memory()
        .certificate_authority(Arc::new(CertificateAuthority::new(CLUSTER).unwrap()));
    let external_ca = external_ca
        .listen("127.0.0.1:0".parse().unwrap())
        .bootstrap()
        .start()
        .await
        .unwrap();
    wait_until_member(&external_ca).await;
    let refused = external_ca.handle().rotate_ca().await;
    assert!(
        matches!(refused, Err(CaRotationError::External)),
        "{refused:?}"
    );
    external_ca.stop().await;
    three.stop().await;
}
