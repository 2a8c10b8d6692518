//! Published data that is not active, and why.

use hivemind_sections::SectionError;
use hivemind_types::ids::{NodeId, NodeName, SectionKind, Seq};
use thiserror::Error;

use crate::dns_name::{DnsName, ParseNameError};

/// Data that a host published and that is not active.
///
/// If a section is invalid, the host's last valid section of that kind stays active. If a record
/// only conflicts with another host, the host's other records are active.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RejectedData {
    /// The host that published the data.
    pub host: NodeId,
    /// The name of that host.
    pub name: NodeName,
    /// The version of the config that contains the data.
    pub seq: Seq,
    /// The kind of the section that contains the data.
    pub kind: SectionKind,
    /// What is wrong.
    pub reason: RejectReason,
}

/// Why published data is not active. The text also says what to do.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RejectReason {
    /// The bytes are not a section of this kind, or the section breaks a limit of
    /// [`hivemind_sections::limits`].
    #[error(transparent)]
    Section(#[from] SectionError),
    /// The DNS name of a service, tag or record is invalid.
    #[error("{text:?} does not make a valid DNS name: {error}")]
    Name {
        /// The name of the service, tag or record.
        text: String,
        /// What is wrong with it.
        error: ParseNameError,
    },
    /// A record is outside the zones of this server.
    #[error(
        "{name} is not in a zone of this server; change the record, or add its zone with `roles.dns_processor.zones` (in hivemind-lite: --zone)"
    )]
    OutsideZones {
        /// The name of the record.
        name: DnsName,
    },
    /// A record is at a name that hivemind creates for another host, a service or a DNS server.
    #[error("{name} belongs to another host or a service; remove the record")]
    NameOfOthers {
        /// The name of the record.
        name: DnsName,
    },
    /// The settings of this server allow only other hosts to publish at this name.
    #[error(
        "this host may not publish {name}; remove the record, or add the host in `roles.dns_processor.publishers`"
    )]
    NotAllowed {
        /// The name of the record.
        name: DnsName,
    },
    /// The section has a CNAME and other data at the same name (RFC 1034 section 3.6.2).
    #[error("{name} has a CNAME and other records; remove one of them")]
    CnameBesideData {
        /// The name of the records.
        name: DnsName,
    },
    /// Another member has records at this name, and at least one of the two members has a CNAME
    /// there. Or it is the reverse name of an address of that member.
    #[error(
        "{winner_name} already has records at {name}, and a name with a CNAME, or the reverse name of a host, cannot have others; remove one of them"
    )]
    Conflict {
        /// The name of the records.
        name: DnsName,
        /// The member whose records are active.
        winner: NodeId,
        /// The name of that member.
        winner_name: NodeName,
    },
}
