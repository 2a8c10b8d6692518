//! Answers the queries that never wait, and adds records to the results of commands.

use hivemind_types::wire::grants::Right;

use super::queries::Reader;
use super::{audit, browse, entries, host_events, transaction};
use crate::model::Revision;
use crate::request::access::Access;
use crate::request::command::RegionResult;
use crate::request::error::Fault;
use crate::request::later::{self, LaterAnswer, LaterQuery, ResultWithRecords, decode_outcome, encode_outcome, first_result};
use crate::request::query::RegionAnswer;
use crate::state::data::RegionData;
use crate::storage::ReadError;

/// Adds the records to a [`ResultWithRecords`] or an [`Outcome`](crate::request::transaction::Outcome). `None` for any other result.
pub(crate) fn add_records(data: &RegionData, result: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
    if let Some(first) = first_result(result) {
        return Ok(add_records(data, first)?.as_deref().map(later::mark_as_repeated));
    }
    if let Some((table, outcome)) = decode_outcome(result) {
        if outcome.returned.iter().all(|returned| returned.entry.is_some()) {
            return Ok(None);
        }
        if let Some(whole) = data.receipts.whole_result(result) {
            return Ok(Some(whole.to_vec()));
        }
        return Ok(Some(encode_outcome(&table, &transaction::add_entries(&data.streams, &table, outcome)?)));
    }
    let Some(mut found) = later::decode::<ResultWithRecords>(result) else { return Ok(None) };
    let (RegionResult::Fetched { deliveries, .. }, Ok(stream)) = (&found.result, data.streams.find(&found.stream)) else { return Ok(None) };
    found.records = stream.exact(deliveries.iter().map(|delivery| delivery.revision))?;
    Ok(Some(later::encode(&found)))
}

pub(crate) fn answer_later_query(data: &RegionData, query: LaterQuery, access: &Access<'_>) -> Result<LaterAnswer, ReadError> {
    let answer = || match query {
        LaterQuery::At { revision, mut query } => {
            let answer = Reader::new(data, access).answer_at(&mut query, false, Some(revision))?;
            Ok(LaterAnswer::Answer(answer.expect("a query that must not wait has an answer")))
        }
        LaterQuery::Entries(query) => {
            let page = entries::read_page(&data.streams, &query, access)?;
            audit::log_read(&data.streams, &query.table, page.entries.iter().map(|entry| entry.record.subject.as_str()), access);
            Ok(LaterAnswer::Entries(page))
        }
        LaterQuery::SavedAnswer(request) => {
            request.check_answer_access(access)?;
            Ok(LaterAnswer::SavedAnswer(data.receipts.answer_to(&request)))
        }
        LaterQuery::IsProtected(stream) => {
            data.streams.rights(access, Right::Read, &stream)?;
            Ok(LaterAnswer::IsProtected(data.protected_logs.contains(&data.streams, &stream)))
        }
        LaterQuery::OwnSessions => Ok(LaterAnswer::OwnSessions(data.sessions.of_host(access))),
        LaterQuery::Queues => Ok(LaterAnswer::Queues(data.queues.reports())),
        LaterQuery::RevisionBefore(stream, time) => {
            data.streams.rights(access, Right::Read, &stream)?;
            data.protected_logs.check_access(&data.streams, &stream, access)?;
            let stream = data.streams.find(&stream)?;
            let revision = stream.revision_before((time, Revision(0)))?;
            Ok(LaterAnswer::Revision(if stream.records.len() == 0 { Revision(0) } else { revision }))
        }
        LaterQuery::OwnEvent(subject) => host_events::own_event(&data.streams, &subject, access).map(LaterAnswer::OwnEvent),
        LaterQuery::Transact(transaction) => {
            transaction::check_access(&data.streams, &transaction, access)?;
            let outcome = transaction::outcome_of(data, &transaction)?;
            let entries = outcome.returned.iter().flat_map(|returned| &returned.entry);
            audit::log_read(&data.streams, &transaction.table, entries.map(|entry| entry.record.subject.as_str()), access);
            Ok(LaterAnswer::Outcome(outcome))
        }
        LaterQuery::Changes(query) => Ok(LaterAnswer::Changes(browse::last_changes(&data.streams, &query, access)?)),
        LaterQuery::Losses => Ok(LaterAnswer::Losses(
            data.streams.losses().filter(|loss| data.streams.rights(access, Right::Read, &loss.stream).is_ok()).collect(),
        )),
        LaterQuery::Folder { stream, prefix, after, limit } => {
            browse::folder(&data.streams, &stream, (&prefix, &after), limit, access).map(LaterAnswer::Folder)
        }
        LaterQuery::Written { stream, times } => browse::written(&data.streams, &stream, &times, access).map(LaterAnswer::Written),
        LaterQuery::Versions { stream } => {
            data.streams.rights(access, Right::Read, &stream)?;
            data.streams.find(&stream)?.require_table("versions of keys")?;
            Ok(LaterAnswer::Versions(data.streams.find(&stream)?.versions()))
        }
    };
    answer().or_else(|fault: Fault| Ok(LaterAnswer::Answer(RegionAnswer::Refused(fault.refusal()?))))
}
