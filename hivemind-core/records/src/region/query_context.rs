//! What all queries that wait at a replica have in common.

use std::time::Duration;

use bytes::Bytes;
use hivemind_types::ids::{NodeId, ProposalId, RequestId};
use hivemind_types::time::Time;
use hivemind_types::wire::access::PresentedSecret;

use crate::request::access::{Access, AccessRules};

/// A query that waits for a change gets a response after this time at the latest.
pub const QUERY_WAIT: Duration = Duration::from_secs(2);
/// The maximum number of queries that wait at a replica. Further ones get no response. Nodes hold
/// theirs back long before.
pub const MAX_WAITING: usize = 196_608;

/// The origin of a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(alias = "requester")]
pub enum Asker {
    /// An application on this node.
    Driver(RequestId),
    /// The query came from another member.
    Node(ProposalId),
}

/// What the response to a query depends on, besides the query.
pub struct Answering<'a, D> {
    /// The data of the replica.
    pub data: &'a D,
    /// The permissions of all members and credentials.
    pub rules: &'a AccessRules,
    /// The id of the node that responds.
    pub node: NodeId,
    /// The time of this node.
    pub now: Time,
}

impl<D> Answering<'_, D> {
    pub(super) fn access(
        &self,
        requester: Asker,
        credential: Option<&PresentedSecret>,
    ) -> Option<Access<'_>> {
        self.rules.access(
            if let Asker::Node(id) = requester {
                id.node
            } else {
                self.node
            },
            credential,
        )
    }
}

/// A response. `None`: this node cannot respond now.
pub type AskerAnswer = (Asker, Option<Bytes>);
