//! The logs that are [protected](crate::request::protection). A table keeps its protected paths
//! itself.

use hivemind_types::wire::grants::Right;
use imbl::OrdSet;

use super::streams::Streams;
use crate::model::{EVENTS, MAX_STREAMS, RUNS_STREAM, RegionTopic, StreamName};
use crate::request::access::Access;
use crate::request::limits::author_of_reader;
use crate::request::private_logs::SYSLOG_CONSUMERS;
use crate::request::{Operation, Prohibition, Refusal};
use crate::stream::map::StreamMap;

/// The names of the protected logs. A name stays protected if its log is deleted.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProtectedLogs {
    pub(super) names: OrdSet<StreamName>,
}

impl ProtectedLogs {
    pub(crate) fn set(
        &mut self,
        streams: &mut Streams,
        name: StreamName,
        is_protected: bool,
    ) -> Result<(), Refusal> {
        if name.as_str() == RUNS_STREAM {
            return Err(Refusal::unsuitable(
                &name,
                "it cannot be protected, because the grants on it also permit runs",
            ));
        }
        // The first event creates its stream, also after a deletion. So the name keeps the
        // protection.
        let needs_stream = name.as_str() != EVENTS && !self.names.contains(&name);
        if needs_stream && streams.find(&name)?.config.is_table {
            return Err(Refusal::unsuitable(
                &name,
                "it is a table; protect its paths with `hivemind kv protect`",
            ));
        }
        if is_protected {
            Refusal::at_most("protected logs", self.names.len(), MAX_STREAMS)?;
            self.names.insert(name.clone());
        } else {
            self.names.remove(&name);
        }
        streams.note_effect(&(&name, self.names.contains(&name)));
        streams.note_change(RegionTopic::Stream(name));
        Ok(())
    }

    pub(crate) fn contains(&self, streams: &StreamMap, name: &StreamName) -> bool {
        self.names.contains(name)
            && streams
                .get(name)
                .is_none_or(|stream| !stream.config.is_table)
    }

    /// Refuses a request for the records of a protected log, unless it has a credential for exactly
    /// this stream. Other logs may be [private](crate::request::private_logs).
    pub(crate) fn check_access(
        &self,
        streams: &StreamMap,
        name: &StreamName,
        access: &Access<'_>,
    ) -> Result<(), Refusal> {
        if !self.contains(streams, name) || access.passes_protection(name.as_str()) {
            return Ok(access.check_private_log(name.as_str())?);
        }
        if access.host().is_some() {
            return Err(Prohibition::ProtectedLog {
                region: access.region().into(),
                log: name.clone(),
            }
            .into());
        }
        let is_named = access
            .grants()
            .is_some_and(|grants| grants.name_stream(access.region(), name.as_str()));
        if is_named {
            Ok(())
        } else {
            Err(access.refusal(Right::Read, name.as_str(), None).into())
        }
    }

    /// The rules of protected logs for commands. Appending needs no further permission.
    pub(crate) fn check_operation(
        &self,
        streams: &StreamMap,
        operation: &Operation,
        access: &Access<'_>,
    ) -> Result<(), Refusal> {
        match operation {
            // The daemon itself forwards messages to syslog servers. Its clients have longer names.
            Operation::Fetch {
                consumer, reader, ..
            } if consumer.as_str().starts_with(SYSLOG_CONSUMERS)
                && access
                    .host()
                    .is_some_and(|host| host.as_str() == author_of_reader(reader)) =>
            {
                Ok(())
            }
            Operation::Fetch { stream, .. } => self.check_access(streams, stream, access),
            Operation::ProtectLog {
                stream,
                is_protected: false,
            } if !access.passes_protection(stream.as_str()) => {
                Err(Prohibition::EndOfLogProtection.into())
            }
            _ => Ok(()),
        }
    }
}
