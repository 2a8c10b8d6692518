//! The streams `events` and `runs` of the region `global` are *private*. They have the syslog
//! messages of all hosts, and the scripts and errors of commands, which a host shows only to its
//! administrators.
//!
//! | client | reads a private log | checked by |
//! |---|---|---|
//! | with a credential | if its grants cover the stream | the region |
//! | on the Unix socket, or an embedded node | if [`Access::check_private_log`] accepts its host | the region |
//! | anonymous | never, because any user of the machine can be one | its node, since a query has no author |
//!
//! No stored state is involved, so this holds whichever release has created the cluster.

use hivemind_types::wire::grants::Right;
use hivemind_types::wire::region::RegionName;

use super::access::Access;
use super::{Operation, Prohibition, Query, wire};
use crate::model::{EVENTS, RUNS_STREAM};

/// The names of the private logs in the region `global`.
pub const PRIVATE_LOGS: [&str; 2] = [EVENTS, RUNS_STREAM];

/// How the names of the consumers begin with which daemons forward messages to syslog servers.
pub const SYSLOG_CONSUMERS: &str = "syslog-";

/// Refuses a stream if it is a private log.
///
/// # Errors
/// It is one. The error says who may read it.
pub fn refuse_private_log(region: &str, stream: &str) -> Result<(), Prohibition> {
    match (region, stream) {
        (RegionName::GLOBAL, EVENTS) => Err(Prohibition::PrivateEvents),
        (RegionName::GLOBAL, RUNS_STREAM) => Err(Prohibition::PrivateRuns),
        _ => Ok(()),
    }
}

impl Access<'_> {
    /// Refuses a private log to a host, unless that is a voter or has a grant that names the log.
    /// By default, each host has `read */*`.
    ///
    /// # Errors
    /// The error says who may read the log.
    pub fn check_private_log(&self, stream: &str) -> Result<(), Prohibition> {
        let Err(refusal) = refuse_private_log(self.region(), stream) else {
            return Ok(());
        };
        // A host that may start a run must be able to follow it.
        let sufficient = if stream == RUNS_STREAM {
            Right::Write
        } else {
            Right::Admin
        };
        let is_named = self
            .grants()
            .is_some_and(|grants| grants.name_stream(self.region(), stream));
        if self.host().is_none() || is_named || self.check(sufficient, stream).is_ok() {
            Ok(())
        } else {
            Err(refusal)
        }
    }
}

impl Query {
    /// The log whose content the response would show. Counts and limits are not content.
    pub(crate) fn shown_log(&self) -> Option<&str> {
        match self {
            Query::Newest { stream, .. }
            | Query::Records { stream, .. }
            | Query::Exact { stream, .. }
            | Query::BodyChunk { stream, .. }
            | Query::RevisionBefore { stream, .. } => Some(stream.as_str()),
            Query::At { query, .. } => query.shown_log(),
            Query::ListRuns { .. }
            | Query::FollowRun { .. }
            | Query::ReadRunFile { .. }
            | Query::ReceivedBytes { .. }
            | Query::KeptOutput { .. }
            | Query::ReplacedTurns { .. }
            | Query::Releases { .. }
            | Query::UntouchedTargets { .. } => Some(RUNS_STREAM),
            _ => None,
        }
    }

    /// Checks that an anonymous client may ask this.
    ///
    /// # Errors
    /// The response would show a private log.
    pub fn check_anonymous(&self, region: &str) -> Result<(), Prohibition> {
        if let Query::StartPage { query, .. } = self
            && let Some(query) = wire::decode_query(query)
        {
            return query.check_anonymous(region);
        }
        match self.shown_log() {
            Some(log) => refuse_private_log(region, log),
            None => Ok(()),
        }
    }
}

impl Operation {
    /// Checks that an anonymous client may send this.
    ///
    /// # Errors
    /// The result would show a private log, or it is about a run that the client could not follow.
    pub fn check_anonymous(&self, region: &str) -> Result<(), Prohibition> {
        match self {
            Operation::Fetch { stream, .. } => refuse_private_log(region, stream.as_str()),
            Operation::Runs { .. }
            | Operation::UploadRunFile { .. }
            | Operation::DiscardRunFile { .. } => refuse_private_log(region, RUNS_STREAM),
            _ => Ok(()),
        }
    }
}
