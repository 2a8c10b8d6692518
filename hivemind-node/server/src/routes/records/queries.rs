//! The queries that several files for records use.

use hivemind_core::regions::{Revision, StreamName, Subject, SubjectFilter};

use crate::query::read_start::Start;
use crate::query::route_query;

route_query! {
    /// The table of the keys that the path or the body names.
    pub(super) struct TableQuery {
        table: StreamName = TABLE,
    }
}

route_query! {
    /// The TTL of what a request writes.
    pub(crate) struct LifetimeQuery {
        lifetime_ms: Option<u64> = TTL_MS,
    }
}

route_query! {
    /// A page or an event stream of keys.
    pub(super) struct KeysQuery {
        table: StreamName = TABLE,
        prefix: String = PREFIX,
        filter: SubjectFilter = FILTER,
        after: Option<Subject> = AFTER_KEY,
        revision: Option<Revision> = AT_REVISION,
        limit: usize = LIMIT,
        allows_partial: bool = ALLOW_PARTIAL,
    }
}

route_query! {
    /// A page or an event stream of the records of a stream.
    pub(super) struct RecordsQuery {
        from: Option<Start> = FROM,
        filter: SubjectFilter = FILTER,
        limit: usize = LIMIT,
        allows_partial: bool = ALLOW_PARTIAL,
    }
}

route_query! {
    /// A list of the registry.
    pub(crate) struct PartialQuery {
        allows_partial: bool = ALLOW_PARTIAL,
    }
}
