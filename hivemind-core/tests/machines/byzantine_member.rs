//! A member that sends false messages. On its word alone, no other member stops, joins again,
//! deletes its Raft log, or accepts a false cluster state.

use std::time::Duration;

use hivemind_core::cluster_state::{ClusterState, NeighborhoodLimits};
use hivemind_core::frame::{Channel, Header, LeaderHeartbeat};
use hivemind_core::ids::{BootNonce, Digest256, Epoch, Index, NeighborhoodId, NodeId, ProposalId};
use hivemind_core::keys::Keys;
use hivemind_core::machine::{MachineInput, Phase};
use hivemind_core::message::{
    AdmissionMessage, ClusterSnapshot, EventsMessage, MembershipMessage, ResumeResponse,
};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::{Checkpoint, Event, LeaveReason, LogEvent, VotingStatus};
use hivemind_core::{ControlGroupMessage, NodeFrame, NodeMessage};

use super::network::{CLUSTER, Network, NodeKind, keys_of, seconds};

const VOTERS: [&str; 3] = ["v1", "v2", "v3"];
const HONEST: [&str; 5] = ["v1", "v2", "v3", "c1", "h1"];

/// A cluster in which `mallory` is the attacker.
struct Attacker {
    net: Network,
    /// The header of a frame that the attacker sent itself.
    header: Header,
}

impl Attacker {
    fn new() -> Attacker {
        let mut net = Network::new();
        net.bootstrap("v1", NodeKind::Voter);
        let others = [
            ("v2", NodeKind::Voter),
            ("v3", NodeKind::Voter),
            ("c1", NodeKind::Subscriber),
            ("h1", NodeKind::Host),
            ("mallory", NodeKind::Host),
        ];
        for (name, kind) in others {
            net.start(name, kind, &["v1"]);
            net.run(Duration::from_secs(2));
        }
        net.captured = Some(Vec::new());
        net.run(Duration::from_secs(2));
        let captured = net.captured.take().expect("it was set above");
        let frame = captured
            .iter()
            .rfind(|frame| frame.from == "mallory")
            .expect("it sends frames like any member");
        let header = NodeFrame::decode(&frame.bytes, frame.channel)
            .expect("machines send valid frames")
            .header;
        Attacker { net, header }
    }

    /// Removes all events so far from the log.
    fn compact_history(&mut self) {
        let floor = self
            .net
            .machine("v1")
            .status()
            .position
            .expect("a member")
            .index;
        self.net
            .propose("v1", 30, ControlOperation::AdvanceEpoch { floor });
    }

    /// The attacker sends a message.
    fn send(&mut self, to: &str, header: Header, message: NodeMessage) {
        self.send_as("mallory", to, header, message);
    }

    fn send_as(&mut self, from: &str, to: &str, header: Header, message: NodeMessage) {
        let peer = self.net.nodes[from].keys.0;
        let source = self.net.nodes[from].address;
        let bytes = NodeFrame { header, message }.encode();
        self.net.handle(
            to,
            MachineInput::Received {
                peer,
                source,
                channel: Channel::Ordered,
                bytes,
                queued_for: Duration::ZERO,
            },
        );
    }

    /// For 30 s, the attacker gives all others the same response to a resume request, and claims to
    /// be far ahead of them.
    fn send_resume_responses(&mut self, answer: impl Fn(BootNonce) -> ResumeResponse, epoch: u32) {
        for _ in 0..60 {
            for name in HONEST {
                let node = self.net.node(name);
                let answer = answer(
                    self.net
                        .disk(name)
                        .recover()
                        .identity
                        .expect("a member")
                        .boot,
                );
                let mut header = Header {
                    index: Index(u64::MAX / 2),
                    ..self.header
                };
                header.epoch.number = header.epoch.number.max(epoch);
                self.send(
                    name,
                    header,
                    NodeMessage::Admission(AdmissionMessage::ResumeResponse { node, answer }),
                );
            }
            self.net.run(Duration::from_millis(500));
        }
    }

    fn ids(&self) -> Vec<NodeId> {
        HONEST.iter().map(|name| self.net.node(name)).collect()
    }

    fn assert_no_effect(&self, before: &[NodeId]) {
        for name in HONEST {
            assert_eq!(
                self.net.phase(name),
                Some(Phase::Member),
                "{name}: {:?}",
                self.net.nodes[name].halted
            );
        }
        assert_eq!(self.ids(), before, "a member joined again");
        assert!(
            VOTERS
                .iter()
                .all(|name| self.net.machine(name).status().voting_status == VotingStatus::Voter)
        );
        let has_resynced = |name: &&str| {
            self.net.nodes[*name]
                .reports
                .iter()
                .any(|report| format!("{report:?}").contains("Resyncing"))
        };
        assert!(
            !HONEST.iter().any(has_resynced),
            "a member dropped its view"
        );
    }
}

/// Checks that a false response to resume requests has no effect.
fn is_ignored(answer: impl Fn(BootNonce) -> ResumeResponse, epoch: u32) {
    let mut attacker = Attacker::new();
    let before = attacker.ids();
    attacker.send_resume_responses(answer, epoch);
    attacker.assert_no_effect(&before);
}

#[test]
fn one_member_cannot_stop_others_by_a_claim_that_they_are_copies() {
    is_ignored(|boot| ResumeResponse::DuplicateId { boot }, 0);
}

#[test]
fn one_member_cannot_make_others_join_again_or_delete_their_log() {
    is_ignored(|_| ResumeResponse::NotAMember, 0);
}

#[test]
fn one_member_cannot_make_others_drop_their_view() {
    is_ignored(|_| ResumeResponse::MustResync, 1_000);
}

#[test]
fn a_node_whose_voters_are_silent_believes_three_members_that_its_events_were_compacted() {
    let mut cluster = Attacker::new();
    cluster.net.start("h2", NodeKind::Host, &["v1"]);
    cluster.net.captured = Some(Vec::new());
    cluster.net.run(seconds(4));
    let captured = cluster.net.captured.take().expect("it was set above");
    for phase in [Phase::Member, Phase::Resyncing] {
        for name in ["mallory", "c1", "h2"] {
            let frame = captured
                .iter()
                .rfind(|frame| frame.from == name)
                .expect("every member sends frames");
            let header = NodeFrame::decode(&frame.bytes, frame.channel)
                .expect("machines send valid frames")
                .header;
            cluster.send_as(
                name,
                "h1",
                header,
                NodeMessage::Events(EventsMessage::Compacted {
                    floor: Index(1_000),
                }),
            );
        }
        assert_eq!(cluster.net.phase("h1"), Some(phase));
        cluster.net.skip_time(seconds(30));
    }
}

#[test]
fn one_member_cannot_make_others_drop_their_view_by_a_claim_that_events_were_compacted() {
    let mut attacker = Attacker::new();
    let before = attacker.ids();
    for _ in 0..80 {
        for name in HONEST {
            attacker.send(
                name,
                attacker.header,
                NodeMessage::Events(EventsMessage::Compacted {
                    floor: Index(1_000),
                }),
            );
        }
        attacker.net.run(Duration::from_millis(500));
    }
    attacker.assert_no_effect(&before);
}

/// A snapshot of a false cluster state, in which the attacker is the only voter, and `node` is a
/// member. Its position is far ahead.
fn false_snapshot(net: &Network, node: NodeId, number: u32) -> ClusterSnapshot {
    let cluster_state = &net
        .machine("v1")
        .view()
        .expect("a member has a view")
        .cluster_state;
    let first = cluster_state
        .member(net.node("mallory"))
        .expect("a member")
        .as_ref()
        .clone();
    let epoch = Epoch {
        number,
        ..cluster_state.epoch()
    };
    let mut forged = ClusterState::bootstrap(CLUSTER, epoch, NeighborhoodLimits::default(), first);
    let victim = cluster_state
        .member(node)
        .expect("a member")
        .as_ref()
        .clone();
    let joined = Event::Joined {
        member: victim,
        neighborhood: NeighborhoodId(0),
        supersedes: None,
        listed: vec![],
    };
    forged
        .apply(&LogEvent::new(Index(1), Default::default(), &joined))
        .expect("a valid event");
    while forged.position().index < Index(60) {
        let index = forged.position().index.next();
        forged
            .apply(&LogEvent::new(
                index,
                Default::default(),
                &Event::Restarting {
                    node,
                    until: Timestamp(1),
                },
            ))
            .expect("a valid event");
    }
    let cluster_state = forged.slice_for(node).expect("the node is a member");
    let position = cluster_state.position();
    let voter = net.node("mallory");
    let digest = Checkpoint::digest(
        CLUSTER,
        position.epoch,
        position.index,
        &position.chain,
        voter,
    );
    let signature = net.nodes["mallory"].keys.sign(&digest);
    let checkpoint = Checkpoint {
        cluster: CLUSTER,
        epoch: position.epoch,
        index: position.index,
        chain: position.chain,
        voter,
        signature,
    };
    ClusterSnapshot {
        cluster_state,
        checkpoint,
    }
}

#[test]
fn a_resync_rejects_a_snapshot_without_the_signature_of_a_known_voter() {
    let mut attacker = Attacker::new();
    let node = attacker.net.node("h1");
    // The host is down while the events are removed. When it starts again, it only reaches the
    // attacker.
    attacker.net.propose(
        "h1",
        7,
        ControlOperation::AnnounceRestart {
            node,
            grace: Duration::from_secs(600),
        },
    );
    attacker.net.run(Duration::from_secs(1));
    attacker.net.kill("h1");
    attacker.net.run(Duration::from_secs(1));
    let other = attacker.net.node("c1");
    for request in 0..4 {
        attacker.net.propose(
            "v1",
            20 + request,
            ControlOperation::AnnounceRestart {
                node: other,
                grace: Duration::from_secs(1),
            },
        );
        attacker.net.run(Duration::from_secs(1));
    }
    attacker.compact_history();
    attacker.net.run(Duration::from_secs(1));
    let links = ["v1", "v2", "v3", "c1"]
        .map(|name| [(name, "h1"), ("h1", name)])
        .concat();
    links
        .iter()
        .for_each(|(from, to)| attacker.net.cut_link(from, to, true));
    // The attacker was a voter when the host joined, and is not one any more.
    attacker.net.set_first_voters("h1", &["mallory"]);
    attacker.net.restart("h1");
    attacker.net.run(Duration::from_millis(200));
    let snapshot = false_snapshot(&attacker.net, node, 2);
    let header = Header {
        index: snapshot.cluster_state.position().index,
        epoch: snapshot.cluster_state.epoch(),
        ..attacker.header
    };
    for _ in 0..20 {
        attacker.send(
            "h1",
            header,
            NodeMessage::Admission(AdmissionMessage::ResumeResponse {
                node,
                answer: ResumeResponse::MustResync,
            }),
        );
        attacker.send(
            "h1",
            header,
            NodeMessage::Events(EventsMessage::Snapshot(Box::new(snapshot.clone()))),
        );
        attacker.net.run(Duration::from_millis(500));
        let view = attacker
            .net
            .machine("h1")
            .view()
            .expect("it keeps its last view");
        assert_ne!(
            view.cluster_state.position().chain,
            snapshot.cluster_state.position().chain,
            "it accepted the false snapshot"
        );
    }
    links
        .iter()
        .for_each(|(from, to)| attacker.net.cut_link(from, to, false));
    attacker.net.run(Duration::from_secs(10));
    assert_eq!(
        (attacker.net.phase("h1"), attacker.net.node("h1")),
        (Some(Phase::Member), node)
    );
    let position = |name: &str| attacker.net.machine(name).status().position;
    assert_eq!(position("h1"), position("v1"));
}

#[test]
fn the_first_seed_cannot_refuse_a_join_alone() {
    let mut attacker = Attacker::new();
    attacker.net.captured = Some(Vec::new());
    attacker
        .net
        .start("h2", NodeKind::Host, &["mallory", "v1", "v2"]);
    for answer in 0..40 {
        attacker.net.run(Duration::from_micros(700));
        let nonces: Vec<u64> = attacker
            .net
            .captured
            .iter()
            .flatten()
            .filter(|captured| captured.from == "h2")
            .filter_map(nonce)
            .collect();
        let Some(&nonce) = nonces.last() else {
            continue;
        };
        let refusals = [
            AdmissionMessage::Refused {
                nonce,
                refusal: Refusal::Revoked,
            },
            AdmissionMessage::GrantExpired { nonce },
        ];
        attacker.send(
            "h2",
            attacker.header,
            NodeMessage::Admission(refusals[answer % 2].clone()),
        );
        if answer == 2 {
            // More responses than these would not look like those of an honest member.
            break;
        }
    }
    attacker.net.run(Duration::from_secs(3));
    assert_eq!(
        attacker.net.phase("h2"),
        Some(Phase::Member),
        "{:?}",
        attacker.net.nodes["h2"].halted
    );
}

#[test]
fn one_member_cannot_refuse_a_join_by_repeated_answers() {
    let mut attacker = Attacker::new();
    attacker.net.captured = Some(Vec::new());
    // The joining node also asks the voter, whose responses are delayed.
    ["v1", "mallory"]
        .iter()
        .for_each(|name| attacker.net.cut_link(name, "h2", true));
    attacker.net.start("h2", NodeKind::Host, &["mallory", "v1"]);
    for _ in 0..30 {
        attacker.net.run(Duration::from_millis(100));
        let nonces: Vec<u64> = attacker
            .net
            .captured
            .iter()
            .flatten()
            .filter(|captured| captured.from == "h2")
            .filter_map(nonce)
            .collect();
        let &nonce = nonces.last().expect("it sends join requests");
        for _ in 0..4 {
            attacker.send(
                "h2",
                attacker.header,
                NodeMessage::Admission(AdmissionMessage::Refused {
                    nonce,
                    refusal: Refusal::Revoked,
                }),
            );
            attacker.send(
                "h2",
                attacker.header,
                NodeMessage::Admission(AdmissionMessage::GrantExpired { nonce }),
            );
            attacker.send(
                "h2",
                attacker.header,
                NodeMessage::Admission(AdmissionMessage::Redirect { voters: Vec::new() }),
            );
        }
    }
    attacker.net.cut_link("v1", "h2", false);
    attacker.net.run(Duration::from_secs(3));
    assert_eq!(
        attacker.net.phase("h2"),
        Some(Phase::Member),
        "{:?}",
        attacker.net.nodes["h2"].halted
    );
}

fn nonce(captured: &super::network::CapturedFrame) -> Option<u64> {
    match NodeFrame::decode(&captured.bytes, captured.channel)
        .ok()?
        .message
    {
        NodeMessage::Admission(AdmissionMessage::Join(join)) => Some(join.request.nonce),
        _ => None,
    }
}

#[test]
fn a_forged_leader_heartbeat_has_no_lasting_effect() {
    let mut attacker = Attacker::new();
    let degraded = |net: &Network| {
        HONEST
            .iter()
            .filter(|name| net.machine(name).status().condition.degraded)
            .count()
    };
    for name in HONEST {
        let header = Header {
            leader_heartbeat: LeaderHeartbeat {
                term: u64::MAX,
                count: u64::MAX,
            },
            ..attacker.header
        };
        attacker.send(
            name,
            header,
            NodeMessage::Membership(MembershipMessage::Ping { token: 1 }),
        );
    }
    let bound = attacker.net.settings.control.degraded_after * 2 + Duration::from_secs(4);
    attacker.net.run(bound);
    attacker.net.run_checked(Duration::from_secs(30), |net| {
        assert_eq!(degraded(net), 0, "there is a leader")
    });
    assert!(
        HONEST
            .iter()
            .all(|name| attacker.net.machine(name).status().term < 100),
        "a member forwards the forged term"
    );
    // Without a quorum, all members still become degraded.
    ["v2", "v3"].iter().for_each(|name| attacker.net.kill(name));
    attacker.net.run(Duration::from_secs(20));
    for name in ["v1", "c1", "h1"] {
        assert!(
            attacker.net.machine(name).status().condition.degraded,
            "{name}"
        );
    }
}

#[test]
fn a_removed_member_joins_again_when_voters_report_its_removal() {
    let mut attacker = Attacker::new();
    let former = attacker.net.node("h1");
    attacker.net.isolate("h1", true);
    attacker.net.run(Duration::from_secs(20));
    attacker.compact_history();
    attacker.net.run(Duration::from_secs(2));
    attacker.net.isolate("h1", false);
    attacker.net.run(Duration::from_secs(10));
    assert_eq!(attacker.net.phase("h1"), Some(Phase::Member));
    assert!(
        attacker.net.node("h1") > former,
        "it joined again, although the event is not in the log any more"
    );
    assert_ne!(
        attacker
            .net
            .machine("h1")
            .status()
            .position
            .map(|position| position.chain),
        Some(Digest256::default())
    );
}

#[test]
fn a_removed_member_that_reaches_no_voter_joins_again_after_a_while() {
    let mut attacker = Attacker::new();
    let former = attacker.net.node("h1");
    for name in ["h2", "h3"] {
        attacker.net.start(name, NodeKind::Host, &["v1"]);
    }
    attacker.net.run(Duration::from_secs(5));
    // The host gets neither the event that ends its membership nor any frame of a voter. The others
    // forward leader heartbeats.
    ["v1", "v2", "v3"]
        .iter()
        .for_each(|name| attacker.net.cut_link(name, "h1", true));
    attacker.net.isolate("h1", true);
    attacker.net.propose(
        "v1",
        77,
        ControlOperation::Leave {
            node: former,
            reason: LeaveReason::Failed {
                reporters: Vec::new(),
            },
        },
    );
    attacker.net.run(Duration::from_secs(1));
    attacker.net.start("h4", NodeKind::Host, &["v1"]);
    attacker.net.run(Duration::from_secs(3));
    attacker.compact_history();
    attacker.net.run(Duration::from_secs(1));
    attacker.net.isolate("h1", false);
    attacker.net.run(Duration::from_secs(20));
    assert_eq!(
        (attacker.net.phase("h1"), attacker.net.node("h1")),
        (Some(Phase::Member), former),
        "20 s are not enough"
    );
    attacker.net.run(Duration::from_secs(25));
    assert!(attacker.net.node("h1") > former, "it joined again");
}

/// A removed voter still has its Raft log, and only knows the other voters from its view.
#[test]
fn one_member_cannot_reply_to_a_removed_voter_in_place_of_the_voters() {
    let mut attacker = Attacker::new();
    let former = attacker.net.node("v3");
    attacker
        .net
        .propose("v1", 30, ControlOperation::RemoveVoter { node: former });
    attacker.net.run(Duration::from_secs(5));
    assert_eq!(
        attacker.net.machine("v3").status().voting_status,
        VotingStatus::None
    );
    let position = attacker
        .net
        .machine("v3")
        .status()
        .position
        .expect("a member");
    let header = attacker.header;
    let before = attacker.net.machine("v3").status().dropped_frames;
    for counter in 0..100 {
        let id = ProposalId {
            node: former,
            boot: header.boot,
            counter,
        };
        attacker.send(
            "v3",
            header,
            NodeMessage::Control(ControlGroupMessage::Outcome {
                id,
                outcome: Outcome::Committed { position },
            }),
        );
        attacker.send(
            "v3",
            header,
            NodeMessage::Control(ControlGroupMessage::ReadIndexResponse {
                id,
                index: Some(position.index),
                raft_index: 0,
            }),
        );
    }
    attacker.send("v3", header, NodeMessage::Events(EventsMessage::Announce));
    assert_eq!(
        attacker.net.machine("v3").status().dropped_frames - before,
        200,
        "all replies are dropped, but not the announcement"
    );
}

#[test]
fn a_new_node_joins_only_the_cluster_whose_voters_admitted_it() {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    net.bootstrap_forged_cluster("forger");
    net.run(seconds(2));
    net.start_admitted_by("admitted", NodeKind::Host, &["forger"], &["v1"]);
    net.run(seconds(60));
    assert_eq!(net.phase("admitted"), Some(Phase::Joining));
    net.start_admitted_by("other", NodeKind::Host, &["forger", "v1"], &["v1"]);
    net.run(seconds(60));
    assert_eq!(net.phase("other"), Some(Phase::Member));
    assert!(net.machine("other").view().is_some_and(|view| {
        view.cluster_state
            .member_by_key(&keys_of("v1").public())
            .is_some()
    }));
}
