//! The released shapes and bytes of queries.

use hivemind_types::wire::codec;

use super::later::{self, LaterQuery};
use super::query::RegionQuery;
use crate::model::MAX_COMMAND_BYTES;
use crate::request::Query;
use crate::request::runs::RunQuery;

impl From<RegionQuery> for Query {
    fn from(query: RegionQuery) -> Self {
        match query {
            RegionQuery::Newest {
                stream,
                filter,
                prefix,
                after,
                limit,
            } => Query::Newest {
                stream,
                filter,
                prefix,
                after,
                limit,
            },
            RegionQuery::Records {
                stream,
                filter,
                from,
                limit,
                wait,
            } => Query::Records {
                stream,
                filter,
                from,
                limit,
                wait,
            },
            RegionQuery::Exact { stream, revisions } => Query::Exact { stream, revisions },
            RegionQuery::ConsumerReady {
                stream,
                consumer,
                scan,
            } => Query::ConsumerReady {
                stream,
                consumer,
                scan,
            },
            RegionQuery::Streams => Query::Streams {},
            RegionQuery::Consumers { stream } => Query::Consumers { stream },
            RegionQuery::FailedRecords { stream, consumer } => {
                Query::FailedRecords { stream, consumer }
            }
            RegionQuery::ReaderSecret { stream, consumer } => {
                Query::ConsumerSecret { stream, consumer }
            }
            RegionQuery::Runs(RunQuery::List {
                before,
                filter,
                limit,
            }) => Query::ListRuns {
                before,
                filter,
                limit,
            },
            RegionQuery::Runs(RunQuery::Run { id, after, wait }) => {
                Query::FollowRun { id, after, wait }
            }
        }
    }
}

impl From<LaterQuery> for Query {
    fn from(query: LaterQuery) -> Self {
        match query {
            LaterQuery::At { revision, query } => Query::At {
                revision,
                query: Box::new(query.into()),
            },
            LaterQuery::Versions { stream } => Query::Versions { stream },
            LaterQuery::Changes(query) => Query::LastChanges { query },
            LaterQuery::Folder {
                stream,
                prefix,
                after,
                limit,
            } => Query::ListFolder {
                stream,
                prefix,
                after,
                limit,
            },
            LaterQuery::Written { stream, times } => Query::CountRecords { stream, times },
            LaterQuery::Entries(query) => Query::ListEntries { query },
            LaterQuery::Transact(transaction) => Query::ReadTransaction { transaction },
            LaterQuery::Losses => Query::Losses {},
            LaterQuery::SavedAnswer(request) => Query::SavedAnswer { request },
            LaterQuery::IsProtected(stream) => Query::IsProtected { stream },
            LaterQuery::OwnEvent(subject) => Query::OwnEvent { subject },
            LaterQuery::Queues => Query::Queues {},
            LaterQuery::RevisionBefore(stream, time) => Query::RevisionBefore { stream, time },
            LaterQuery::OwnSessions => Query::OwnSessions {},
        }
    }
}

/// The shape of a query in the first release, if it has one.
pub fn first_query(query: Query) -> Option<RegionQuery> {
    Some(match query {
        Query::Newest {
            stream,
            filter,
            prefix,
            after,
            limit,
        } => RegionQuery::Newest {
            stream,
            filter,
            prefix,
            after,
            limit,
        },
        Query::Records {
            stream,
            filter,
            from,
            limit,
            wait,
        } => RegionQuery::Records {
            stream,
            filter,
            from,
            limit,
            wait,
        },
        Query::Exact { stream, revisions } => RegionQuery::Exact { stream, revisions },
        Query::ConsumerReady {
            stream,
            consumer,
            scan,
        } => RegionQuery::ConsumerReady {
            stream,
            consumer,
            scan,
        },
        Query::Streams {} => RegionQuery::Streams,
        Query::Consumers { stream } => RegionQuery::Consumers { stream },
        Query::FailedRecords { stream, consumer } => {
            RegionQuery::FailedRecords { stream, consumer }
        }
        Query::ConsumerSecret { stream, consumer } => {
            RegionQuery::ReaderSecret { stream, consumer }
        }
        Query::ListRuns {
            before,
            filter,
            limit,
        } => RegionQuery::Runs(RunQuery::List {
            before,
            filter,
            limit,
        }),
        Query::FollowRun { id, after, wait } => {
            RegionQuery::Runs(RunQuery::Run { id, after, wait })
        }
        _ => return None,
    })
}

/// The shape of a query that came after the first release, if it has one.
pub fn later_query(query: Query) -> Option<LaterQuery> {
    Some(match query {
        Query::At { revision, query } => LaterQuery::At {
            revision,
            query: first_query(*query)?,
        },
        Query::Versions { stream } => LaterQuery::Versions { stream },
        Query::LastChanges { query } => LaterQuery::Changes(query),
        Query::ListFolder {
            stream,
            prefix,
            after,
            limit,
        } => LaterQuery::Folder {
            stream,
            prefix,
            after,
            limit,
        },
        Query::CountRecords { stream, times } => LaterQuery::Written { stream, times },
        Query::ListEntries { query } => LaterQuery::Entries(query),
        Query::ReadTransaction { transaction } => LaterQuery::Transact(transaction),
        Query::Losses {} => LaterQuery::Losses,
        Query::SavedAnswer { request } => LaterQuery::SavedAnswer(request),
        Query::IsProtected { stream } => LaterQuery::IsProtected(stream),
        Query::OwnEvent { subject } => LaterQuery::OwnEvent(subject),
        Query::Queues {} => LaterQuery::Queues,
        Query::RevisionBefore { stream, time } => LaterQuery::RevisionBefore(stream, time),
        Query::OwnSessions {} => LaterQuery::OwnSessions,
        _ => return None,
    })
}

/// Whether the first release has the query. All later ones need a feature.
pub(crate) fn is_first(query: &Query) -> bool {
    query.features().is_empty()
}

pub(crate) fn encode_query(query: &Query) -> Option<Vec<u8>> {
    Some(if is_first(query) {
        codec::encode_exact(&first_query(query.clone())?)
    } else {
        later::encode(&later_query(query.clone())?)
    })
}

pub(crate) fn decode_query(bytes: &[u8]) -> Option<Query> {
    match later::decode::<LaterQuery>(bytes) {
        Some(query) => Some(query.into()),
        None => codec::decode::<RegionQuery, MAX_COMMAND_BYTES>(bytes)
            .ok()
            .map(Query::from),
    }
}
