//! What the server and the clients of the HTTP API share: the JSON types, and the entries of the
//! registry. `docs/guides/http-api.md` describes the API.

// Some limits and patterns appear only in schemas. The build of the workspace has them.
#![cfg_attr(not(feature = "schema"), allow(dead_code, unused_imports))]

mod anonymous;
#[cfg(feature = "http")]
pub mod command_text;
mod consul_switch;
pub mod key_escape;
mod lock_name;
mod lock_turn;
pub mod model;
pub mod origin;
pub mod registry;
pub mod text_table;
mod time_text;

pub use anonymous::Anonymous;
pub use consul_switch::{
    CONSUL_INDEX_PATH, ConsulHost, ConsulHosts, ConsulSwitch, KeysAtSwitch, PortOwner,
};
pub use hivemind_records::SNAPSHOT_VERSION;
pub use lock_name::{LockName, LockNameError};
pub use lock_turn::LockTurn;
pub use model::integer::decode_body;
pub use time_text::rfc3339;

/// A response with a backup has this header for each host that did not send a missing region.
pub const BACKUP_FAILURE: &str = "hivemind-backup-failure";
/// A request for a backup has this header with the [`SNAPSHOT_VERSION`] of its client.
pub const SNAPSHOT_FORMAT: &str = "hivemind-snapshot-format";

/// The default port of the HTTP API.
pub const DEFAULT_HTTP_PORT: u16 = 6553;

/// The header with the time of the data, if it is from the node's cache of a table because no voter
/// responds.
pub const STALE_SINCE: &str = "hivemind-stale-since";
/// With this request header, a read of keys fails as soon as the node knows that it is offline. The
/// client can then read the node's cache.
pub const FAIL_FAST: &str = "hivemind-fail-fast";
/// The response of `/healthz` has this header. Without it, clients of 0.1.5 retry no transaction.
pub const REPEATS_WRITES: &str = "hivemind-repeats-writes";
/// The header and its value by which a client asks for all of a list, even if the node must get it from another one (RFC 7240).
pub const PREFER_COMPLETE: (&str, &str) = ("prefer", "complete");
/// The query parameter with which a client accepts a result without the keys that it may not access.
pub const ALLOW_PARTIAL: &str = "allow_partial";
/// The beginning of the error for such a result, if the client has not accepted it.
pub const PARTIAL_RESULT: &str = "the result would be partial, which needs `allow_partial`";
/// A regular expression for a duration whose first number matches `$first`.
macro_rules! duration_pattern {
    ($first:literal) => {
        concat!(
            $first,
            duration_pattern!(unit),
            "( ?[0-9]{1,9}([.][0-9]{1,9})?",
            duration_pattern!(unit),
            "){0,4}"
        )
    };
    (unit) => {
        " ?(ms|s|sec|seconds?|m|min|minutes?|h|hours?|d|days?|w|weeks?)"
    };
}

/// A duration, such as `30s` or `1h30m`.
pub const DURATION_PATTERN: &str =
    concat!("^", duration_pattern!("[0-9]{1,9}([.][0-9]{1,9})?"), "$");
/// A duration that is not zero.
pub const LIFETIME_PATTERN: &str = concat!(
    "^",
    duration_pattern!("([1-9][0-9]{0,8}([.][0-9]{1,9})?|0[.][0-9]{0,8}[1-9])"),
    "$"
);
/// The values of `from`: a position, an age, or a time.
pub const START_PATTERN: &str = concat!(
    "^(start|new|[0-9]{1,19}|[0-9]{1,11}[smhd]|[0-9]{1,10}ms|",
    duration_pattern!("[0-9]{1,9}([.][0-9]{1,9})?"),
    "|",
    // A day that exists. February 29 needs a leap year.
    "([0-9]{4}-((0[1-9]|1[0-2])-(0[1-9]|1[0-9]|2[0-8])|(0[13-9]|1[0-2])-(29|30)|(0[13578]|1[02])-31)",
    "|([0-9]{2}(0[48]|[2468][048]|[13579][26])|([02468][048]|[13579][26])00)-02-29)",
    // The time of the day, and its offset.
    "([Tt ]([01][0-9]|2[0-3]):[0-5][0-9](:[0-5][0-9]([.][0-9]{1,9})?)?([Zz]|[-+ ]([01][0-9]|2[0-3]):[0-5][0-9])?)?)$"
);
