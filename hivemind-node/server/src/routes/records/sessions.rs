//! Sessions, transactions, and keys with their attributes.

use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hivemind_api::LockName;
use hivemind_api::model::{
    Content, KeyAttributes, KeyEntries, KeyEntry, SessionBody, SessionInfo, SessionList, StepBody,
    TransactionBody,
};
use hivemind_client::internal::{
    Condition, Entries, Entry, EntryQuery, FencedTransaction, KeyClient, NodeSide as _,
    RecordSelection, Session, Step, Value,
};
use hivemind_client::{Revision, SessionId, StreamName, Subject, SubjectFilter};

use super::queries::{LifetimeQuery, TableQuery};
use super::{RegionAccess, acquiring, api_error, record_json, retries};
use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Method, Operation, Route};
use crate::query::parameter::{Parameter, REGION, WAIT};
use crate::query::route_query;
use crate::request::context::{RequestContext, bad_body};
use crate::request::response;

const ID: &[Parameter] = &[Parameter::in_path("session", "The id of a session.", &[])];

pub(crate) const ROUTES: &[Route] = &[
    Operation::read_records::<SessionList>(
        "/api/v1/sessions",
        "listSessions",
        "The sessions of a region",
    )
    .handled(&WithQuery(|request, query| Box::pin(list(request, query)))),
    Operation::write_records::<SessionInfo>(
        Method::Post,
        "/api/v1/sessions",
        "createSession",
        "Create a session",
    )
    .optional_json::<SessionBody>()
    .handled(&WithQuery(|request, query| {
        Box::pin(create(request, query))
    })),
    Operation::read_records::<SessionInfo>(
        "/api/v1/sessions/{session}",
        "getSession",
        "One session",
    )
    .path_parameters(ID)
    .handled_by(|request| Box::pin(async { Ok(json(request, &find(request).await?.1)) })),
    Operation::write_records::<SessionInfo>(
        Method::Post,
        "/api/v1/sessions/{session}/renew",
        "renewSession",
        "Renew the session's TTL",
    )
    .path_parameters(ID)
    .answers_from_results()
    .handled_by(|request| Box::pin(renew(request))),
    Operation::write_records::<SessionInfo>(
        Method::Delete,
        "/api/v1/sessions/{session}",
        "endSession",
        "End it, and free its keys",
    )
    .path_parameters(ID)
    .handled_by(|request| Box::pin(end(request))),
    Operation::write_records::<KeyEntries>(
        Method::Post,
        "/api/v1/transactions",
        "transact",
        "Read, check and write keys at once",
    )
    .parameters(&[REGION, WAIT])
    .batch_json::<TransactionBody>()
    .answers_from_results()
    .handled(&WithQuery(|request, query| {
        Box::pin(transact(request, query))
    })),
    Operation::read_records::<KeyEntries>(
        "/api/v1/entries",
        "listEntries",
        "The keys of a table with their values and attributes",
    )
    .handled(&WithQuery(|request, query| {
        Box::pin(entries(request, query))
    })),
];

fn json(request: &RequestContext, body: &impl serde::Serialize) -> Response {
    request.app.handle.view().map_or_else(
        || response::json(body),
        |view| response::with_view_headers(&request.app, &view, response::json(body)),
    )
}

async fn read(request: &RequestContext, query: EntryQuery) -> Result<Entries, ApiError> {
    let region = RegionAccess::new(request);
    let keys = region.key_client();
    region
        .read_in_time(keys.entries(query, region.consistency()))
        .await
}

fn session_json(Entry { record, .. }: &Entry) -> SessionInfo {
    let Session {
        name,
        host,
        lifetime_ms,
        lock_delay_ms,
        deletes_keys,
        ..
    } = serde_json::from_slice(&record.body).unwrap_or_default();
    let settings = SessionBody {
        name: name.chars().take(256).collect(),
        host,
        lock_delay_ms,
        delete_keys: deletes_keys,
    };
    SessionInfo {
        id: record.subject.to_string(),
        author: record.author.to_string(),
        ttl_ms: lifetime_ms,
        settings,
    }
}

route_query! {
    struct SessionsQuery {
        after: Option<Subject> = AFTER_KEY,
    }
}

async fn list(request: &RequestContext, query: &SessionsQuery) -> Result<Response, ApiError> {
    let sessions = EntryQuery {
        after: query.after.clone(),
        ..KeyClient::session_query(None)
    };
    let Entries { entries, next, .. } = read(request, sessions).await?;
    Ok(json(
        request,
        &SessionList {
            sessions: entries.iter().map(session_json).collect(),
            next: next.map(|id| id.to_string()),
        },
    ))
}

async fn create(request: &RequestContext, query: &LifetimeQuery) -> Result<Response, ApiError> {
    let region = RegionAccess::new(request);
    let keys = region.key_client();
    let settings: SessionBody = request.body()?;
    let ttl_ms = query.lifetime_ms;
    let SessionBody {
        name,
        host,
        lock_delay_ms,
        delete_keys,
    } = settings.clone();
    if name.chars().count() > 256 {
        return Err(bad_body("`name` has more than 256 characters"));
    }
    let session = Session {
        name,
        host,
        lifetime_ms: ttl_ms,
        lock_delay_ms,
        deletes_keys: delete_keys,
        note: String::new(),
    };
    let id = region.write_in_time(keys.create_session(session)).await?;
    let id = id.ok_or_else(|| {
        ApiError::not_found(
            "this node knows no such running host; see `hivemind members`, or ask that host",
        )
    })?;
    Ok(json(
        request,
        &SessionInfo {
            id: id.to_string(),
            author: keys.region.author().to_string(),
            ttl_ms,
            settings,
        },
    ))
}

fn ended() -> ApiError {
    ApiError::not_found(
        "this session does not exist, or has ended; `hivemind session list` shows all",
    )
}

async fn find(request: &RequestContext) -> Result<(SessionId, SessionInfo), ApiError> {
    let id = request.path_parameter(0).parse().map_err(|_| ended())?;
    Ok((
        id,
        session_json(
            read(request, KeyClient::session_query(Some(id)))
                .await?
                .entries
                .first()
                .ok_or_else(ended)?,
        ),
    ))
}

async fn renew(request: &RequestContext) -> Result<Response, ApiError> {
    let region = RegionAccess::new(request);
    let keys = region.key_client();
    let (id, session) = find(request).await?;
    region
        .write_in_time(keys.renew_session(id))
        .await?
        .then(|| json(request, &session))
        .ok_or_else(ended)
}

async fn end(request: &RequestContext) -> Result<Response, ApiError> {
    let region = RegionAccess::new(request);
    let keys = region.key_client();
    let (id, session) = find(request).await?;
    let mut response = json(request, &session);
    retries::answer_ahead(request, &mut response).await;
    region.write_in_time(keys.end_session(id)).await?;
    Ok(response)
}

fn entry_json(Entry { record, attributes }: &Entry) -> KeyEntry {
    let session = attributes.holder.map(|id| id.to_string());
    KeyEntry {
        record: record_json(record),
        attributes: KeyAttributes {
            created: attributes.created.0,
            flags: attributes.flags,
            session,
        },
    }
}

route_query! {
    struct EntriesQuery {
        table: StreamName = TABLE,
        prefix: String = PREFIX,
        key: String = ONE_KEY,
        after: Option<Subject> = AFTER_KEY,
        revision: Option<Revision> = AT_REVISION,
    }
}

async fn entries(request: &RequestContext, query: &EntriesQuery) -> Result<Response, ApiError> {
    let is_prefix = query.key.is_empty();
    let text = if is_prefix { &query.prefix } else { &query.key };
    let selected = EntryQuery {
        table: query.table.clone(),
        text: text.clone(),
        is_prefix,
        with_values: true,
        after: query.after.clone(),
        at: query.revision,
    };
    let Entries {
        entries,
        through,
        next,
        ..
    } = read(request, selected).await?;
    let left_out = if is_prefix {
        let selection =
            RecordSelection::new(query.table.clone(), SubjectFilter::all()).with_prefix(text);
        RegionAccess::new(request)
            .left_out(&selection, query.revision.is_none().then_some(through))
            .await?
    } else {
        None
    };
    let page = KeyEntries {
        records: entries.iter().map(entry_json).collect(),
        revision: through.0,
        next: next.map(|key| key.to_string()),
        left_out,
    };
    Ok(json(request, &page))
}

fn step_of(
    StepBody {
        action,
        key,
        value,
        flags,
        revision,
        session,
    }: StepBody,
) -> Result<(String, Step), Box<dyn std::error::Error>> {
    let has_content = value.is_some() || flags.is_some();
    let session = session.map(|id| id.parse::<SessionId>()).transpose()?;
    let body = match value {
        Some(Content::Bytes { base64 }) => STANDARD
            .decode(base64)
            .map_err(|_| "its value is not Base64")?,
        Some(Content::Text(text)) => text.into_bytes(),
        None if matches!(action.as_str(), "set" | "acquire" | "release") => {
            return Err("it writes the key, so it needs a `value`".into());
        }
        None => Vec::new(),
    };
    let value = Value {
        body: body.into(),
        flags: flags.unwrap_or(0),
    };
    let condition = revision
        .map(|revision| Condition::Revision(Revision(revision)))
        .or(session.map(|_| Condition::Holder(session)));
    let step = match (action.as_str(), has_content, condition, session) {
        _ if revision.is_some() && session.is_some() => {
            return Err("give `revision` or `session`; the other can have a step `check`".into());
        }
        ("list", false, None, _) => return Ok((key, Step::List)),
        ("delete_all", false, None, _) => return Ok((key, Step::DeleteAll)),
        ("get", false, None, _) => Step::Get,
        ("check", false, Some(condition), _) => Step::Check(condition),
        ("delete", false, ..) => Step::Delete(condition),
        ("set", ..) => Step::Set(value, condition),
        ("acquire", .., Some(session)) => Step::Acquire(value, session),
        ("release", .., Some(session)) => Step::Release(value, session),
        ("acquire" | "release", ..) => return Err("it needs a `session`".into()),
        _ => return Err(
            "its action is unknown, or needs other fields; see `hivemind kv transaction --help`"
                .into(),
        ),
    };
    Ok(Subject::key(&key).map(|_| (key, step))?)
}

fn add_step(
    transaction: &mut FencedTransaction,
    step: StepBody,
) -> Result<(), Box<dyn std::error::Error>> {
    if step.action != "check_lock" {
        transaction.keys.steps.push(step_of(step)?);
        return Ok(());
    }
    let StepBody {
        key,
        revision: Some(token),
        value: None,
        flags: None,
        session: None,
        ..
    } = step
    else {
        return Err(
            "it needs the name of the lock as `key`, its token as `revision`, and no other field"
                .into(),
        );
    };
    transaction.check_lock(LockName::new(&key)?, Revision(token));
    Ok(())
}

async fn transact(request: &RequestContext, query: &TableQuery) -> Result<Response, ApiError> {
    let region = RegionAccess::new(request);
    let keys = region.key_client();
    let TransactionBody { steps } = request.body()?;
    let mut transaction = FencedTransaction::new(query.table.clone());
    for (index, step) in steps.into_iter().enumerate() {
        // Clients retry a transaction after a conflict, so an invalid step must not look like one.
        if let Err(reason) = add_step(&mut transaction, step) {
            return Err(ApiError::bad_request(format!(
                "step {} is invalid, so nothing was changed: {reason}",
                index + 1
            )));
        }
    }
    let outcome = acquiring::transact(&region, &keys, &transaction).await?;
    if let Some(error) = transaction.failure(&outcome) {
        return Err(api_error(error));
    }
    let revision = outcome
        .returned
        .iter()
        .map(|returned| returned.revision.0)
        .max()
        .unwrap_or(0);
    Ok(json(
        request,
        &KeyEntries {
            records: outcome
                .returned
                .iter()
                .flat_map(|returned| &returned.entry)
                .map(entry_json)
                .collect(),
            revision,
            next: None,
            left_out: None,
        },
    ))
}
