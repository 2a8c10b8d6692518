//! The bytes of queries.

use std::fmt;

use hivemind_types::wire::codec;
use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::{MARKER, fields_of, marked, number_of, plain, table};
use crate::model::MAX_COMMAND_BYTES;
use crate::request::Query;
use crate::request::runs::RunQuery;

table! {
    Query, marked, encode_marked, decode_marked;
    1 => Versions(stream),
    2 => LastChanges(query),
    3 => ListFolder(stream, prefix, after, limit),
    4 => CountRecords(stream, times),
    5 => ListEntries(query),
    6 => ReadTransaction(transaction),
    7 => Losses(),
    8 => SavedAnswer(request),
    9 => IsProtected(stream),
    10 => OwnEvent(subject),
    11 => Queues(),
    12 => RevisionBefore(stream, time),
    13 => OwnSessions(),
}

/// Defines the bytes of the queries without a marker. They can wait for a change, and be a part of
/// other values, so serde decodes them.
macro_rules! plain_table {
    ($($number:literal => $Name:ident($($field:ident),*)),* $(,)?) => {
        /// Whether the bytes of a query have no marker.
        pub(crate) fn is_plain(query: &Query) -> bool {
            matches!(query, $(Query::$Name { .. })|* | Query::ListRuns { .. } | Query::FollowRun { .. })
        }

        /// `None` unless the query [is plain](is_plain).
        pub(super) fn encode_plain(query: &Query) -> Option<Vec<u8>> {
            Some(match query {
                $(Query::$Name { $($field),* } => plain($number, ($($field,)*)),)*
                Query::ListRuns { before, filter, limit } => plain(RUNS, (0_u8, before, filter, limit)),
                Query::FollowRun { id, after, wait } => plain(RUNS, (1_u8, id, after, wait)),
                _ => return None,
            })
        }

        fn read_plain<'de, A: SeqAccess<'de>>(parts: &mut A) -> Result<Query, A::Error> {
            match next::<u32, A>(parts)? {
                $($number => next(parts).map(|($($field,)*)| Query::$Name { $($field),* }),)*
                number if number == u32::from(RUNS) => next(parts).map(about_runs),
                _ => Err(Error::custom("an unknown query")),
            }
        }
    };
}

plain_table! {
    0 => Newest(stream, filter, prefix, after, limit),
    1 => Records(stream, filter, from, limit, wait),
    2 => Exact(stream, revisions),
    3 => ConsumerReady(stream, consumer, scan),
    4 => Streams(),
    5 => Consumers(stream),
    6 => FailedRecords(stream, consumer),
    7 => ConsumerSecret(stream, consumer),
}

/// The number before a [`RunQuery`].
const RUNS: u8 = 8;

fn about_runs(query: RunQuery) -> Query {
    match query {
        RunQuery::List {
            before,
            filter,
            limit,
        } => Query::ListRuns {
            before,
            filter,
            limit,
        },
        RunQuery::Run { id, after, wait } => Query::FollowRun { id, after, wait },
    }
}

fn next<'de, T: Deserialize<'de>, A: SeqAccess<'de>>(parts: &mut A) -> Result<T, A::Error> {
    parts
        .next_element()?
        .ok_or_else(|| Error::custom("a truncated query"))
}

struct PlainQuery;

impl<'de> Visitor<'de> for PlainQuery {
    type Value = Query;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the number of a query, and its fields")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut parts: A) -> Result<Query, A::Error> {
        read_plain(&mut parts)
    }
}

/// Reads only the queries without a marker, which are those that can wait for a change.
/// [`decode_query`](crate::wire::decode_query) reads all.
impl<'de> Deserialize<'de> for Query {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_tuple(2, PlainQuery)
    }
}

/// `None` for a query that has its number in its declaration.
pub(in crate::request) fn encode(query: &Query) -> Option<Vec<u8>> {
    match query {
        Query::At { revision, query } => Some([marked(0, revision), encode_plain(query)?].concat()),
        _ => encode_plain(query).or_else(|| encode_marked(query)),
    }
}

pub(in crate::request) fn decode(bytes: &[u8]) -> Option<Query> {
    match bytes {
        [MARKER, rest @ ..] if number_of(rest)? == 0 => {
            fields_of(rest).map(|(revision, query)| Query::At { revision, query })
        }
        [MARKER, rest @ ..] => decode_marked(rest),
        _ => codec::decode::<Query, MAX_COMMAND_BYTES>(bytes).ok(),
    }
}
