//! Formats frames and effects for the scripts. SWIM packets, pings and Raft heartbeats are left
//! out, because they are frequent; the scripts in the `testdata` of `hivemind-membership` show
//! them.

use hivemind_core::frame::Channel;
use hivemind_core::machine::{Effect, Reply};
use hivemind_core::message::{
    AdmissionMessage, ConfigsMessage, EventBatch, EventsMessage, MembershipMessage,
};
use hivemind_core::storage::{RaftWrite, Write};
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::host_config::HeldConfig;
use hivemind_core::{ControlGroupMessage, NodeFrame, NodeMessage};
use protobuf::Message as _;
use raft::eraftpb::MessageType;

pub(crate) fn frame(bytes: &[u8], channel: Channel) -> Option<String> {
    let frame = NodeFrame::decode(bytes, channel).expect("machines send valid frames");
    let message = message(&frame.message)?;
    Some(format!(
        "({} at {}) {message}",
        frame.header.from, frame.header.index
    ))
}

fn message(message: &NodeMessage) -> Option<String> {
    Some(match message {
        NodeMessage::Admission(message) => admission(message),
        NodeMessage::Membership(
            MembershipMessage::Swim { .. }
            | MembershipMessage::Ping { .. }
            | MembershipMessage::Pong { .. },
        ) => {
            return None;
        }
        NodeMessage::Membership(MembershipMessage::PeerSample { members, .. }) => {
            format!("peer-sample of {}", members.len())
        }
        NodeMessage::Membership(MembershipMessage::NeighborhoodKeepalive { neighborhood }) => {
            format!("keepalive of {neighborhood:?}")
        }
        NodeMessage::Membership(MembershipMessage::FailureReport(report)) => {
            format!(
                "failure-report: failed {:?}, suspected {:?}",
                report.failed, report.suspected
            )
        }
        NodeMessage::Membership(MembershipMessage::ProbeRequest { suspect }) => {
            format!("probe of {suspect}")
        }
        NodeMessage::Membership(MembershipMessage::NotFollowing { nodes }) => {
            format!("not-following {nodes:?}")
        }
        NodeMessage::Control(message) => control(message)?,
        NodeMessage::Events(message) => events(message),
        NodeMessage::Configs(message) => configs(message),

        NodeMessage::Group { group, .. }
        | NodeMessage::Peer { group, .. }
        | NodeMessage::Request { group, .. }
        | NodeMessage::Response { group, .. } => format!("message of group {group}"),
        // The scripts are about membership.
        _ => return None,
    })
}

fn admission(message: &AdmissionMessage) -> String {
    match message {
        AdmissionMessage::Join(join) => match join.request.previous {
            Some(previous) => format!("join as {}, before {previous}", join.request.name),
            None => format!("join as {}", join.request.name),
        },
        AdmissionMessage::Granted { node, snapshot, .. } => {
            format!("granted: {node} at {}", snapshot.cluster_state.position())
        }
        AdmissionMessage::Refused { refusal, .. } => format!("refused: {refusal:?}"),
        AdmissionMessage::RetryLater { .. } => "retry-later".into(),
        AdmissionMessage::Redirect { voters } => format!("redirect to {} voters", voters.len()),
        AdmissionMessage::SnapshotChunk { offset, total, .. } => {
            format!("snapshot-chunk {offset} of {total}")
        }
        AdmissionMessage::SnapshotChunkRequest { offset, .. } => {
            format!("snapshot-chunk-request {offset}")
        }
        AdmissionMessage::GrantExpired { .. } => "grant-expired".into(),
        AdmissionMessage::NewGeneration(signed) => {
            format!("new generation {}", signed.recovery.epoch)
        }
        AdmissionMessage::Resume { position } => format!("resume at {position}"),
        AdmissionMessage::ResumeResponse { node, answer } => {
            format!("resume-response for {node}: {answer:?}")
        }
    }
}

fn control(message: &ControlGroupMessage) -> Option<String> {
    Some(match message {
        ControlGroupMessage::Raft(bytes) => {
            let raft = raft::eraftpb::Message::parse_from_bytes(bytes)
                .expect("machines send valid Raft messages");
            let kind = raft.get_msg_type();
            if matches!(
                kind,
                MessageType::MsgHeartbeat | MessageType::MsgHeartbeatResponse
            ) {
                return None;
            }
            let entries = if raft.entries.is_empty() {
                String::new()
            } else {
                format!(" with {}", raft.entries.len())
            };
            let reject = if raft.reject { " reject" } else { "" };
            format!(
                "{kind:?} term {} index {}{entries}{reject}",
                raft.term, raft.index
            )
        }
        ControlGroupMessage::Forward(proposal) => format!("forward {}", command(&proposal.command)),
        ControlGroupMessage::Outcome { outcome, .. } => outcome_of(outcome),
        ControlGroupMessage::ReadIndex { .. } => "read-index".into(),
        ControlGroupMessage::ReadIndexResponse { index, .. } => {
            format!("read-index-response {index:?}")
        }
        ControlGroupMessage::SnapshotChunk(chunk) => {
            format!("snapshot-chunk {} of {}", chunk.offset, chunk.total)
        }
        ControlGroupMessage::SnapshotChunkRequest(request) => {
            format!("snapshot-chunk-request {}", request.offset)
        }
        ControlGroupMessage::Query { .. } | ControlGroupMessage::Answer { .. } => "query".into(),
        ControlGroupMessage::NotInGroup { raft_index } => format!("not-in-group at {raft_index}"),
    })
}

fn command(command: &ControlOperation) -> String {
    match command {
        ControlOperation::Join(join) => format!("join of {}", join.request.name),
        ControlOperation::Enroll(signed) => format!("enrollment of {}", signed.enrollment.name),
        ControlOperation::CreateToken { label, uses, .. } => format!("token {label} for {uses}"),
        _ => format!("{command:?}"),
    }
}

fn outcome_of(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Committed { position } => format!("committed at {position}"),
        Outcome::Refused(refusal) => format!("refused: {refusal:?}"),
        Outcome::OutcomeUnknown => "outcome-unknown".into(),
    }
}

fn events(message: &EventsMessage) -> String {
    let batch = |batch: &EventBatch| match (batch.events.first(), batch.events.last()) {
        (Some(first), Some(last)) => format!("{}..{}", first.index, last.index),
        _ => "nothing".into(),
    };
    match message {
        EventsMessage::Push(pushed) => format!("push {}", batch(pushed)),
        EventsMessage::Announce => "announce".into(),
        EventsMessage::TryAnotherPeer => "try-another-peer".into(),
        EventsMessage::Pull { after } => format!("pull after {after}"),
        EventsMessage::PullResponse(events) => format!("pull-response {}", batch(events)),
        EventsMessage::Compacted { floor } => format!("compacted below {floor}"),
        EventsMessage::ResyncRequest => "resync-request".into(),
        EventsMessage::Snapshot(snapshot) => {
            format!("snapshot at {}", snapshot.cluster_state.position())
        }
    }
}

fn configs(message: &ConfigsMessage) -> String {
    let held = |entries: &[HeldConfig]| {
        let entries: Vec<String> = entries
            .iter()
            .map(|entry| {
                format!(
                    "{}={}#{}",
                    entry.member, entry.config.config.node, entry.config.config.seq
                )
            })
            .collect();
        if entries.is_empty() {
            "nothing".into()
        } else {
            entries.join(" ")
        }
    };
    match message {
        ConfigsMessage::Offer { entry, root } if root.is_none() => {
            format!("offer {}", held(std::slice::from_ref(entry)))
        }
        ConfigsMessage::Offer { entry, root } => format!(
            "offer {} in the tree of {root}",
            held(std::slice::from_ref(entry))
        ),
        ConfigsMessage::Advertise {
            member,
            version,
            root,
        } => {
            format!(
                "advertise {member}={}#{} in the tree of {root}",
                version.node, version.seq
            )
        }
        ConfigsMessage::Stored { member, version } => match version {
            Some(version) => format!("stored {member}={}#{}", version.node, version.seq),
            None => format!("stored {member}: none"),
        },
        ConfigsMessage::Compare { index, buckets } => {
            format!(
                "compare {} at {index}",
                if buckets.is_empty() {
                    "nothing"
                } else {
                    "buckets"
                }
            )
        }
        ConfigsMessage::InSync { complete } => format!("in-sync, complete {complete}"),
        ConfigsMessage::Busy => "busy".into(),
        ConfigsMessage::LeafHashes { buckets, rest } => {
            let buckets: Vec<String> = buckets
                .iter()
                .map(|one| format!("{}/{}", one.bucket, one.hashes.len()))
                .collect();
            format!("leaf-hashes {}, rest {rest}", buckets.join(" "))
        }
        ConfigsMessage::Versions {
            leaves,
            held,
            complete,
            rest,
        } => {
            let held: Vec<String> = held
                .iter()
                .map(|held| format!("{}#{}", held.member, held.seq))
                .collect();
            format!(
                "versions in {} buckets: {}; complete {complete}, rest {rest}",
                leaves.len(),
                held.join(" ")
            )
        }
        ConfigsMessage::Fetch { nodes } => format!("fetch {nodes:?}"),
        ConfigsMessage::Batch { configs, missing } => {
            format!("batch {}, missing {missing:?}", held(configs))
        }
        ConfigsMessage::SeqRequest => "seq-request".into(),
    }
}

/// An effect. Messages are formatted by [`frame`].
pub(crate) fn effect(effect: &Effect) -> Option<String> {
    Some(match effect {
        Effect::Send { .. } => return None,
        Effect::Store { writes, .. } => {
            let writes: Vec<String> = writes.iter().filter_map(write).collect();
            if writes.is_empty() {
                return None;
            }
            format!("stores {}", writes.join(", "))
        }
        Effect::Reply { reply, .. } => match reply {
            Reply::Proposed(outcome) => format!("reply: {}", outcome_of(outcome)),
            Reply::Published { seq } => format!("reply: published {seq}"),
            Reply::Readable { position } => format!("reply: readable at {position}"),
            _ => {
                format!("reply: {reply:?}")
            }
        },
        Effect::View { view, .. } => {
            let condition = view.condition;
            let words = [
                (condition.degraded, " degraded"),
                (condition.stale, " stale"),
                (condition.incomplete, " incomplete"),
            ];
            let words: String = words
                .iter()
                .filter(|(holds, _)| *holds)
                .map(|(_, word)| *word)
                .collect();
            format!(
                "view at {}: {} members, {} configs{words}",
                view.cluster_state.position(),
                view.cluster_state.members().len(),
                view.configs.len()
            )
        }
        Effect::Applied {
            position, event, ..
        } => match &**event {
            hivemind_core::wire::event::Event::Joined {
                member, supersedes, ..
            } => {
                let supersedes = supersedes
                    .map(|old| format!(", in place of {old}"))
                    .unwrap_or_default();
                format!(
                    "applied {position}: {} joined as {}{supersedes}",
                    member.name, member.node
                )
            }
            other => format!("applied {position}: {other:?}"),
        },
        Effect::Order(_) | Effect::ReadOutput(_) => return None,
        Effect::Desired { desired, .. } => {
            let hosts =
                desired.downcast_ref::<std::collections::BTreeMap<
                    hivemind_core::ids::NodeName,
                    hivemind_core::ids::Seq,
                >>()?;
            format!("desires {hosts:?}")
        }
        Effect::Report(report) => format!("reports {report:?}"),
        Effect::Halt(reason) => format!("halts: {reason:?}"),
    })
}

fn write(write: &Write) -> Option<String> {
    Some(match write {
        Write::Identity(identity) => {
            format!(
                "identity {} boot {} voter {}",
                identity.node,
                identity.boot.count(),
                identity.was_voter()
            )
        }
        Write::Raft {
            write:
                RaftWrite::Append {
                    hard_state,
                    entries,
                },
            ..
        } => {
            format!(
                "log{} of {} entries",
                if hard_state.is_some() { " state" } else { "" },
                entries.len()
            )
        }
        Write::Raft {
            write: RaftWrite::Snapshot(snapshot),
            ..
        } => format!("snapshot {}", snapshot.index),
        Write::Raft {
            write: RaftWrite::Compact { below },
            ..
        } => format!("compact below {below}"),
        Write::Raft {
            write: RaftWrite::Clear { .. },
            group,
        } => format!("clear the log of group {group}"),
        Write::DropRaftLogs { .. } => "drop log".into(),
        Write::OwnConfig(own) => format!("own config {:?}", own.as_ref().map(|own| own.config.seq)),
        // The cache can be rebuilt, so the scripts do not show it.
        Write::Cache(_) | Write::ClearCache => return None,
    })
}
