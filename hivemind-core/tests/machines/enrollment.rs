//! A cluster that only admits enrolled keys.

use std::time::Duration;

use hivemind_core::ids::{Digest256, Index, NodeName, RequestId};
use hivemind_core::keys::Keys;
use hivemind_core::machine::{HaltReason, MachineInput, Phase, Reply};
use hivemind_core::problem::ProblemKind;
use hivemind_core::wire::access::{
    AdmissionPolicy, Credential, CredentialId, Enrollment, Label, NodePermissions, Right,
    RolePermissions, SignedEnrollment,
};
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_core::wire::grants::Grants;

use super::network::{CLUSTER, Network, NodeKind, keys_of, kind, spec};

const SECOND: Duration = Duration::from_secs(1);
/// The hash of the secret of [`create_credential`].
const HASH: Digest256 = Digest256([7; 32]);

fn all_permissions() -> NodePermissions {
    NodePermissions {
        roles: ["host", "subscriber"]
            .map(|name| RolePermissions::unrestricted(kind(name)))
            .into(),
        voter: true,
        grants: Grants::default(),
    }
}

/// Creates the token `name`, for all kinds of nodes, valid for 100 s.
pub(crate) fn create_token(name: &str, uses: u32) -> ControlOperation {
    ControlOperation::CreateToken {
        id: keys_of(name).public(),
        label: Label::new(name).expect("a valid label"),
        permissions: all_permissions(),
        ttl: 100 * SECOND,
        uses,
    }
}

/// Creates the token `name` for one host, which is forgotten after an hour of absence.
pub(crate) fn create_ephemeral_token(name: &str) -> ControlOperation {
    ControlOperation::CreateEphemeralToken {
        id: keys_of(name).public(),
        label: Label::new(name).expect("a valid label"),
        permissions: NodePermissions {
            voter: false,
            ..all_permissions()
        },
        ttl: 100 * SECOND,
        uses: 1,
        forget_after: 3600 * SECOND,
    }
}

/// Enrolls the key of `node` under its own name.
pub(crate) fn enroll(token: &str, node: &str, node_kind: NodeKind) -> ControlOperation {
    ControlOperation::Enroll(
        SignedEnrollment::new(
            enrollment(token, node, node, node_kind),
            &keys_of(token),
            &keys_of(node),
        )
        .into(),
    )
}

/// An enrollment that gives `name` to the key of `node`.
fn enrollment(token: &str, node: &str, name: &str, node_kind: NodeKind) -> Enrollment {
    let roles = match node_kind {
        NodeKind::Voter => vec![],
        NodeKind::Host | NodeKind::VotingHost => vec![spec("host", &["host"], &[])],
        NodeKind::RegionHost | NodeKind::RegionVoter => vec![spec("region-eu", &[], &[])],
        NodeKind::Subscriber | NodeKind::VotingSubscriber | NodeKind::PanickingRole => {
            vec![spec("subscriber", &[], &["host"])]
        }
    };
    Enrollment {
        cluster: CLUSTER,
        token: keys_of(token).public(),
        key: keys_of(node).public(),
        name: NodeName::new(name).expect("a valid name"),
        roles,
        voter: node_kind == NodeKind::Voter,
        channel: Digest256::default(),
    }
}

/// Creates the credential 1.
pub(crate) fn create_credential() -> ControlOperation {
    let credential = Credential {
        label: Label::new("ci").expect("a valid label"),
        hash: HASH,
        right: Some(Right::Write),
        grants: Grants::default(),
    };
    ControlOperation::CreateCredential {
        id: CredentialId(1),
        credential,
    }
}

struct EnrolledCluster {
    net: Network,
    requests: u64,
}

impl EnrolledCluster {
    /// One voter, and the token `t`, which can be used `uses` times.
    fn new(uses: u32) -> Self {
        let mut net = Network::new();
        net.settings.control.admission = AdmissionPolicy::Enrolled;
        net.bootstrap("v1", NodeKind::Voter);
        net.run(2 * SECOND);
        let mut cluster = EnrolledCluster { net, requests: 0 };
        cluster.commit(create_token("t", uses));
        cluster
    }

    /// Proposes a command through a node, and returns the outcome.
    fn propose(&mut self, through: &str, command: ControlOperation) -> Outcome {
        self.requests += 1;
        self.net.propose(through, self.requests, command);
        self.net.run(SECOND);
        self.net
            .outcome(through, self.requests)
            .expect("a reply within a second")
            .clone()
    }

    fn commit(&mut self, command: ControlOperation) {
        let outcome = self.propose("v1", command);
        assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    }

    /// Enrolls a node with the token `t`, and starts it.
    fn add_member(&mut self, name: &str, node_kind: NodeKind) {
        self.commit(enroll("t", name, node_kind));
        self.net.start(name, node_kind, &["v1"]);
        self.net.run(2 * SECOND);
        assert_eq!(self.net.phase(name), Some(Phase::Member), "{name}");
    }

    /// Waits until a node has halted because the cluster refused it.
    fn refusal_of(&mut self, name: &str) -> Refusal {
        self.net.run(10 * SECOND);
        match &self.net.nodes[name].halted {
            Some(HaltReason::Refused(refusal)) => refusal.clone(),
            other => panic!("{name} was not refused: {other:?}"),
        }
    }
}

#[test]
fn only_voters_create_tokens_and_credentials() {
    let mut cluster = EnrolledCluster::new(5);
    cluster.add_member("h1", NodeKind::Host);
    assert_eq!(
        cluster.propose("h1", create_credential()),
        Outcome::Refused(Refusal::NotAVoter)
    );
    assert_eq!(
        cluster.propose("h1", create_token("other", 1)),
        Outcome::Refused(Refusal::NotAVoter)
    );
    assert!(matches!(
        cluster.propose("v1", create_credential()),
        Outcome::Committed { .. }
    ));
}

#[test]
fn other_members_only_propose_commands_about_themselves() {
    let mut cluster = EnrolledCluster::new(6);
    cluster.add_member("h1", NodeKind::Host);
    cluster.add_member("h2", NodeKind::Host);
    let own = cluster.net.node("h1");
    let other = cluster.net.node("h2");
    let grace = SECOND;
    let commands_about = |node| {
        [
            ControlOperation::AnnounceRestart { node, grace },
            ControlOperation::FinishRestart { node },
            ControlOperation::UpdateAddresses {
                node,
                seq: 9,
                addresses: vec![],
            },
            ControlOperation::UpdateMember {
                node,
                roles: Vec::new(),
                voter_eligible: false,
                features: Default::default(),
            },
            ControlOperation::Leave {
                node,
                reason: LeaveReason::Evicted,
            },
        ]
    };
    let about_others = [
        ControlOperation::AdvanceEpoch { floor: Index(1) },
        ControlOperation::TransferLeadership { target: None },
    ];
    for command in commands_about(other).into_iter().chain(about_others) {
        assert_eq!(
            cluster.propose("h1", command.clone()),
            Outcome::Refused(Refusal::NotAVoter),
            "{command:?}"
        );
    }
    let [about_itself @ .., leave] = commands_about(own);
    for command in about_itself {
        assert_ne!(
            cluster.propose("h1", command.clone()),
            Outcome::Refused(Refusal::NotAVoter),
            "{command:?}"
        );
    }
    cluster.net.propose("h1", 99, leave);
    cluster.net.run(2 * SECOND);
    assert_eq!(cluster.net.phase("h1"), None, "it has left");
}

#[test]
fn only_an_enrolled_node_becomes_a_member() {
    let mut cluster = EnrolledCluster::new(2);
    cluster.net.start("h1", NodeKind::Host, &["v1"]);
    assert_eq!(cluster.refusal_of("h1"), Refusal::NotEnrolled);
    cluster.commit(enroll("t", "h1", NodeKind::Host));
    cluster.net.restart("h1");
    cluster.net.run(2 * SECOND);
    assert_eq!(cluster.net.phase("h1"), Some(Phase::Member));
    cluster.add_member("c1", NodeKind::Subscriber);
    assert_eq!(
        cluster.propose("v1", enroll("t", "h2", NodeKind::Host)),
        Outcome::Refused(Refusal::TokenUsedUp)
    );
}

#[test]
fn an_admitted_host_that_is_gone_is_a_problem_until_it_returns_or_is_evicted() {
    let mut cluster = EnrolledCluster::new(3);
    for name in ["h1", "h2", "h3"] {
        cluster.add_member(name, NodeKind::Host);
    }
    let absent = |cluster: &mut EnrolledCluster| -> Vec<String> {
        cluster.requests += 1;
        let request = RequestId(cluster.requests);
        cluster
            .net
            .handle("v1", MachineInput::ListProblems { request });
        let Reply::Problems(list) = &cluster.net.nodes["v1"].replies[&request] else {
            panic!("not a list of problems")
        };
        let problems = list.member_problems();
        let findings = problems
            .iter()
            .map(|one| &one.problem.finding)
            .filter(|finding| finding.kind == ProblemKind::AbsentHost);
        findings.map(|finding| finding.message.clone()).collect()
    };
    cluster.net.kill("h1");
    cluster.net.kill("h2");
    cluster.net.run(100 * SECOND);
    let messages = absent(&mut cluster);
    assert!(
        messages.len() == 2
            && messages
                .iter()
                .any(|text| text.starts_with("h1 is absent: ")),
        "{messages:?}"
    );
    cluster.net.restart("h1");
    cluster.commit(ControlOperation::RevokeEnrollment {
        key: keys_of("h2").public(),
    });
    cluster.net.run(10 * SECOND);
    assert_eq!(absent(&mut cluster), Vec::<String>::new());
}

/// The attacker has a join token. It tries to rename the key of a host, then waits until the host
/// is down, and tries to take its name.
#[test]
fn a_stolen_token_cannot_take_the_name_of_an_enrolled_host() {
    let mut cluster = EnrolledCluster::new(4);
    cluster.add_member("web1", NodeKind::Host);
    cluster.add_member("attacker", NodeKind::Host);
    let renamed = enrollment("t", "web1", "other", NodeKind::Host);
    let forged = ControlOperation::Enroll(
        SignedEnrollment::new(renamed, &keys_of("t"), &keys_of("attacker")).into(),
    );
    assert_eq!(
        cluster.propose("v1", forged.clone()),
        Outcome::Refused(Refusal::BadProof)
    );
    assert_eq!(
        cluster.propose("attacker", forged),
        Outcome::Refused(Refusal::BadProof)
    );
    assert_eq!(
        cluster.propose("attacker", enroll("t", "other", NodeKind::Host)),
        Outcome::Refused(Refusal::NotAVoter),
        "not a voter"
    );

    let before = cluster.net.node("web1");
    cluster.net.kill("web1");
    cluster.net.run(30 * SECOND);
    assert!(
        !cluster
            .net
            .machine("v1")
            .view()
            .expect("a view")
            .cluster_state
            .is_member(before)
    );
    for key in ["attacker", "other"] {
        let renamed = SignedEnrollment::new(
            enrollment("t", key, "web1", NodeKind::Host),
            &keys_of("t"),
            &keys_of(key),
        );
        let outcome = cluster.propose("v1", ControlOperation::Enroll(renamed.into()));
        assert!(
            matches!(outcome, Outcome::Refused(Refusal::NameInUse { .. })),
            "{outcome:?}"
        );
    }
    cluster.net.restart("web1");
    cluster.net.run(5 * SECOND);
    assert_eq!(
        cluster.net.phase("web1"),
        Some(Phase::Member),
        "it keeps its name"
    );
}

#[test]
fn if_only_one_member_answers_its_refusal_ends_a_join() {
    let mut cluster = EnrolledCluster::new(1);
    cluster.add_member("h1", NodeKind::Host);
    cluster.net.kill("h1");
    cluster.net.start("h2", NodeKind::Host, &["v1", "h1"]);
    cluster.net.run(5 * SECOND);
    assert_eq!(cluster.refusal_of("h2"), Refusal::NotEnrolled);
}

#[test]
fn an_expired_token_enrolls_no_node() {
    let mut cluster = EnrolledCluster::new(2);
    cluster.net.run(120 * SECOND);
    assert_eq!(
        cluster.propose("v1", enroll("t", "h1", NodeKind::Host)),
        Outcome::Refused(Refusal::TokenExpired)
    );
}

#[test]
fn an_eviction_revokes_the_key_and_a_removal_after_a_failure_keeps_it() {
    let mut cluster = EnrolledCluster::new(3);
    for name in ["h1", "h2", "h3"] {
        cluster.add_member(name, NodeKind::Host);
    }
    // The cluster removes an isolated member. It joins again automatically, without a token.
    let before = cluster.net.node("h1");
    cluster.net.isolate("h1", true);
    cluster.net.run(30 * SECOND);
    assert!(
        !cluster
            .net
            .machine("v1")
            .view()
            .expect("a view")
            .cluster_state
            .is_member(before)
    );
    cluster.net.isolate("h1", false);
    cluster.net.run(30 * SECOND);
    assert_eq!(cluster.net.phase("h1"), Some(Phase::Member));
    assert_ne!(cluster.net.node("h1"), before);

    let node = cluster.net.node("h2");
    cluster.commit(ControlOperation::Leave {
        node,
        reason: LeaveReason::Evicted,
    });
    assert_eq!(cluster.net.nodes["h2"].halted, Some(HaltReason::Left));
    cluster.net.lose_disk("h2");
    cluster.net.restart("h2");
    assert_eq!(cluster.refusal_of("h2"), Refusal::Revoked);

    let node = cluster.net.node("h3");
    cluster.commit(ControlOperation::Leave {
        node,
        reason: LeaveReason::Requested,
    });
    cluster.net.lose_disk("h3");
    cluster.net.restart("h3");
    assert_eq!(cluster.refusal_of("h3"), Refusal::NotEnrolled);
}

#[test]
fn all_voters_know_the_tokens_and_enrolled_keys() {
    let mut cluster = EnrolledCluster::new(6);
    for name in ["v2", "v3"] {
        cluster.add_member(name, NodeKind::Voter);
    }
    cluster.net.run(10 * SECOND);
    let known = cluster
        .net
        .machine("v1")
        .queries()
        .tokens()
        .expect("a voter knows them");
    assert_eq!(
        known
            .iter()
            .map(|known| known.token.uses)
            .collect::<Vec<_>>(),
        [4]
    );
    for name in ["v2", "v3"] {
        assert_eq!(
            cluster.net.machine(name).queries().tokens().as_ref(),
            Some(&known),
            "{name}"
        );
        assert_eq!(
            cluster
                .net
                .machine(name)
                .queries()
                .admitted_name(&keys_of("v1").public())
                .expect("v1 is enrolled")
                .as_str(),
            "v1"
        );
    }
    cluster.net.kill("v1");
    cluster.net.run(10 * SECOND);
    let outcome = cluster.propose("v2", enroll("t", "h1", NodeKind::Host));
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    cluster.net.start("h1", NodeKind::Host, &["v2", "v3"]);
    cluster.net.run(2 * SECOND);
    assert_eq!(cluster.net.phase("h1"), Some(Phase::Member));
    assert_eq!(
        cluster.net.machine("h1").queries().tokens(),
        None,
        "only voters know the tokens"
    );
}

#[test]
fn every_member_knows_the_credentials_whether_it_joined_before_or_after_them() {
    let mut cluster = EnrolledCluster::new(3);
    cluster.add_member("h1", NodeKind::Host);
    cluster.commit(create_credential());
    cluster.add_member("h2", NodeKind::Host);
    cluster.add_member("c1", NodeKind::Subscriber);
    let known = |cluster: &EnrolledCluster, name: &str| {
        let view = cluster.net.machine(name).view().expect("a view").clone();
        view.cluster_state
            .credential_of(&HASH)
            .map(|(id, credential)| (id, credential.right))
    };
    for name in ["v1", "h1", "h2", "c1"] {
        assert_eq!(
            known(&cluster, name),
            Some((CredentialId(1), Some(Right::Write))),
            "{name}"
        );
    }
    cluster.commit(ControlOperation::RevokeCredential {
        id: CredentialId(1),
    });
    for name in ["v1", "h1", "h2", "c1"] {
        assert_eq!(known(&cluster, name), None, "{name}");
    }
}
