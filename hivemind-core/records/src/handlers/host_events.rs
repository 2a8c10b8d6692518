//! The stream `events` of the region `global`. The first token of each subject is the name of a
//! host, which needs no grant to write it.

use std::sync::Arc;

use hivemind_types::ids::NodeName;

use hivemind_types::wire::grants::Right;
use hivemind_types::wire::region::RegionName;

use crate::model::{EVENTS, Record, StreamConfig, StreamName, Subject};
use crate::request::access::Access;
use crate::request::error::Fault;
use crate::request::{Operation, Refusal};
use crate::stream::map::StreamMap;

/// Whether a host creates the stream with its default limits, or only appends events under its own
/// name. Neither needs a grant.
///
/// # Errors
/// [`Refusal::InvalidSubject`] if a subject begins with the name of a host, but has upper-case
/// letters there.
pub(crate) fn is_own_event(
    streams: &StreamMap,
    command: &Operation,
    access: &Access<'_>,
) -> Result<bool, Refusal> {
    let host = access.host().map(NodeName::as_str);
    match command {
        _ if access.region() != RegionName::GLOBAL => Ok(false),
        Operation::ConfigureStream {
            stream,
            config,
            is_new: true,
        } if stream.as_str() == EVENTS => Ok(host.is_some() && *config == StreamConfig::events()),
        // In a table, the tokens would have another separator.
        Operation::Write {
            stream, records, ..
        } if stream.as_str() == EVENTS
            && !streams
                .get(stream)
                .is_some_and(|found| found.config.is_table) =>
        {
            records
                .iter()
                .try_for_each(|record| check_spelling(&record.subject))?;
            Ok(!records.is_empty()
                && records
                    .iter()
                    .all(|record| Some(first_token(&record.subject)) == host))
        }
        _ => Ok(false),
    }
}

/// The newest event of a subject, for the host that writes it. By this it finds out what has
/// arrived. No route passes it on to clients.
pub(crate) fn own_event(
    streams: &StreamMap,
    subject: &Subject,
    access: &Access<'_>,
) -> Result<Option<Arc<Record>>, Fault> {
    if access.region() != RegionName::GLOBAL
        || access.host().map(NodeName::as_str) != Some(first_token(subject))
    {
        return Err(access.refusal(Right::Read, EVENTS, None).into());
    }
    let name = StreamName::new(EVENTS).expect("a valid name");
    let Some(events) = streams.get(&name).filter(|stream| !stream.config.is_table) else {
        return Ok(None);
    };
    Ok(events
        .stored(subject)?
        .map(|stored| events.load(stored))
        .transpose()?)
}

fn first_token(subject: &Subject) -> &str {
    subject.as_str().split('.').next().unwrap_or_default()
}

fn check_spelling(subject: &Subject) -> Result<(), Refusal> {
    let token = first_token(subject);
    if !token.bytes().any(|byte| byte.is_ascii_uppercase()) {
        return Ok(());
    }
    let Ok(name) = NodeName::new(&token.to_ascii_lowercase()) else {
        return Ok(());
    };
    let reason = format!(
        "an event begins with the name of a host, which is lower case; write {name}{}",
        &subject.as_str()[token.len()..]
    );
    Err(Refusal::InvalidSubject {
        text: subject.as_str().into(),
        reason,
    })
}
