//! The one model of what has happened. The types of the API are made from it.

use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::{
    Event, FormerHost, HistoryEntry, HistoryEntryKind, ListedInstance, LoggedEvent, MemberRef,
};
use hivemind_core::Diagnosis;
use hivemind_core::time::Timestamp;

use super::cursor::Cursor;
use super::problem_changes::ProblemChange;

/// Something that has happened, and when.
#[derive(Debug)]
pub(crate) struct Occurrence {
    /// 0 for the first events of a cluster, which have no time.
    pub(super) time: Timestamp,
    pub(super) fact: Fact,
}

/// What has happened. All nodes agree on committed events; the rest is what this node saw.
#[derive(Debug)]
pub(super) enum Fact {
    Committed {
        position: Cursor,
        event: Event,
        whereabouts: Whereabouts,
    },
    Unreachable(MemberRef),
    Reachable(MemberRef),
    FailureReported {
        suspect: MemberRef,
        reporter: MemberRef,
    },
    /// A host had these services when its membership ended.
    ServicesLeft(FormerHost),
    QuorumLost,
    QuorumRegained,
    /// Only voters know the name of the leader.
    Elected {
        leader: Option<String>,
        term: u64,
    },
    InstanceChanged {
        old: Option<Arc<ListedInstance>>,
        new: Option<Arc<ListedInstance>>,
    },
    Problem(ProblemChange, Box<Diagnosis>),
    Requested(AdminRequest),
}

/// What the JSON of an event does not say about its member.
#[derive(Debug, Default)]
pub(super) struct Whereabouts {
    pub(super) site: Option<String>,
    /// Whether the event marks it as partitioned.
    pub(super) is_cut_off: bool,
    /// Whether the member was already down, and the event only ends its sessions.
    pub(super) was_down: bool,
    /// The region for whose leader the event chooses the site. Such an event has no member.
    pub(super) leader_of: Option<String>,
    /// The time away that the event gives to the site. Such an event has no member either.
    pub(super) time_away: Option<Duration>,
    /// Whether the region of the event is a state machine.
    pub(super) is_state_machine: bool,
}

/// A successful request of an administrator. It tells the author of a change, which the events of
/// the log do not have.
#[derive(Debug, Default)]
pub struct AdminRequest {
    /// What the client has asked for.
    pub line: String,
    /// The user or credential that sent it.
    pub author: String,
    /// The host that it concerns.
    pub host: Option<String>,
    /// The service that it concerns.
    pub service: Option<String>,
    /// Whether it begins or ends a drain.
    pub is_drain: bool,
}

impl Occurrence {
    pub(super) fn time_ms(&self) -> Option<u64> {
        Some(self.time.0).filter(|time| *time > 0)
    }

    /// The position of a committed event.
    pub(super) fn position(&self) -> Option<Cursor> {
        let Fact::Committed { position, .. } = self.fact else {
            return None;
        };
        Some(position)
    }

    /// The member in whose history it belongs.
    pub(super) fn member(&self) -> Option<&MemberRef> {
        match &self.fact {
            Fact::Committed { event, .. } => member_of(event),
            Fact::Unreachable(member)
            | Fact::Reachable(member)
            | Fact::FailureReported {
                suspect: member, ..
            } => Some(member),
            _ => None,
        }
    }

    /// Its form in the list of events.
    pub(super) fn to_event(&self) -> Option<LoggedEvent> {
        let Fact::Committed {
            position, event, ..
        } = &self.fact
        else {
            return None;
        };
        Some(LoggedEvent {
            position: position.to_string(),
            time_ms: self.time_ms(),
            event: event.clone(),
        })
    }

    /// Its form in the history of a member.
    pub(super) fn to_member_entry(&self) -> Option<HistoryEntry> {
        let kind = match &self.fact {
            Fact::Committed {
                position, event, ..
            } => HistoryEntryKind::Committed {
                position: position.to_string(),
                event: event.clone(),
            },
            Fact::Unreachable(_) => HistoryEntryKind::Unreachable,
            Fact::Reachable(_) => HistoryEntryKind::Reachable,
            Fact::FailureReported { reporter, .. } => HistoryEntryKind::FailureReported {
                reporter: reporter.clone(),
            },
            _ => return None,
        };
        let (site, cut_off) = match &self.fact {
            Fact::Committed { whereabouts, .. } => {
                (whereabouts.site.clone(), whereabouts.is_cut_off)
            }
            _ => (None, false),
        };
        Some(HistoryEntry {
            at_ms: self.time_ms(),
            kind,
            site,
            cut_off,
        })
    }
}

/// The member that an event concerns, if there is one.
fn member_of(event: &Event) -> Option<&MemberRef> {
    match event {
        Event::Joined { member, .. }
        | Event::Left { member, .. }
        | Event::VotingStatusChanged { member, .. }
        | Event::Restarting { member, .. }
        | Event::Restarted { member }
        | Event::RestartOverdue { member }
        | Event::AddressesChanged { member, .. }
        | Event::CaKeyHeld { member }
        | Event::MemberUpdated { member, .. }
        | Event::GrantsChanged { member, .. }
        | Event::PermissionsChanged { member }
        | Event::Drained { member, .. }
        | Event::Resumed { member } => Some(member),
        _ => None,
    }
}
