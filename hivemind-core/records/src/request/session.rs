//! The commands that create, renew and end sessions.

use serde::{Deserialize, Serialize};

use super::access::MemberTie;
use crate::model::SessionId;

/// The settings of a session. Its key has them as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    /// A description for people.
    pub name: String,
    /// It ends if this host leaves, reboots, or is down for too long.
    pub host: Option<String>,
    /// It ends if it is not renewed for this time, in milliseconds.
    pub lifetime_ms: Option<u64>,
    /// For this time after its end, no session can acquire the keys that it has held. In
    /// milliseconds.
    pub lock_delay_ms: u64,
    /// Whether its end deletes these keys. Otherwise they are only released.
    pub deletes_keys: bool,
    /// Any text of the client that has created it.
    pub note: String,
}

/// A change of the sessions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SessionCommand {
    /// Creates a session, unless it exists. The tie is that to [`Session::host`].
    Create(SessionId, Session, Option<MemberTie>),
    /// Starts the TTL again. Refused with [`Refusal::Conflict`](crate::Refusal::Conflict)
    /// if the session has ended.
    Renew(SessionId),
    /// Ends those of these sessions that exist.
    End(Vec<SessionId>),
}
