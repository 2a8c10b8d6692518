//! The bytes of the requests that are declared with `wire: codec`, and of their replies. Logs and
//! idempotency records store them, so they never change.
//!
//! Each is a number and its fields. Some have the byte 200 before the number:
//!
//! | number | operation | after 200 | query | after 200 |
//! |---|---|---|---|---|
//! | 0 | `ConfigureStream` | `BeginRules`, `Versions` | `Newest` | `At` |
//! | 1 | `DeleteStream` | `TrimHistory` | `Records` | `Versions` |
//! | 2 | `Write` | `KeepVersions` | `Exact` | `LastChanges` |
//! | 3 | `Renew` | `Extend` | `ConsumerReady` | `ListFolder` |
//! | 4 | `ConfigureConsumer` | 6, `Fetch` with records | `Streams` | `CountRecords` |
//! | 5 | `DeleteConsumer` | `BeginRules`, `Sessions` | `Consumers` | `ListEntries` |
//! | 6 | `Fetch` | `Session` | `FailedRecords` | `ReadTransaction` |
//! | 7 | `Expire` | `Transact` | `ConsumerSecret` | `Losses` |
//! | 8 | `BeginTerm` | `BeginRules`, `Records3` | `ListRuns`, `FollowRun` | `SavedAnswer` |
//! | 9 | `Runs` | `Purge` | | `IsProtected` |
//! | 10 | | `MarkLost` | | `OwnEvent` |
//! | 11 | | `RestoreLost` | | `Queues` |
//! | 12 | | `GiveUpLost` | | `RevisionBefore` |
//! | 13 | | `Session` with an owner | | `OwnSessions` |
//! | 14 | | `ProtectLog` | | |
//! | 15 | | `Once` | | |
//! | 16 | | `SaveAnswer` | | |
//! | 17 | | `WriteQueued` | | |
//! | 18 | | `ReportQueue` | | |
//! | 19 | | `RenewTies` | | |
//!
//! [`replies`] has the table of the replies.

pub(super) mod operations;
pub(super) mod queries;
pub(super) mod replies;

use hivemind_types::wire::codec;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::model::MAX_COMMAND_BYTES;

/// The byte before the numbers of the second series.
pub(super) const MARKER: u8 = 200;

fn plain(number: u8, fields: impl Serialize) -> Vec<u8> {
    codec::encode_exact(&(number, fields))
}

fn marked(number: u8, fields: impl Serialize) -> Vec<u8> {
    codec::encode_exact(&(MARKER, number, fields))
}

/// The number at the start of a request, after its marker.
fn number_of(bytes: &[u8]) -> Option<u32> {
    codec::take::<u32, 8>(&mut &*bytes).ok()
}

/// The fields after that number.
fn fields_of<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    // The number counts for the limit, so that all versions accept the same commands.
    let (_, fields) = codec::decode::<(u32, T), MAX_COMMAND_BYTES>(bytes).ok()?;
    Some(fields)
}

/// Defines the encoder and the decoder of requests whose bytes are a number and these fields. The
/// encoder returns `None` for other requests, and the decoder for other numbers.
macro_rules! table {
    ($Kind:ident, $series:ident, $encode:ident, $decode:ident; $($number:literal => $Name:ident($($field:ident),*)),* $(,)?) => {
        fn $encode(request: &$Kind) -> Option<Vec<u8>> {
            match request {
                $($Kind::$Name { $($field),* } => Some($series($number, ($($field,)*))),)*
                _ => None,
            }
        }

        fn $decode(bytes: &[u8]) -> Option<$Kind> {
            match number_of(bytes)? {
                $($number => fields_of(bytes).map(|($($field,)*)| $Kind::$Name { $($field),* }),)*
                _ => None,
            }
        }
    };
}

use table;
