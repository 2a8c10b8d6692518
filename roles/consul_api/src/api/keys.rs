//! `/v1/kv`: the keys of the table `kv`.

use std::collections::BTreeSet;

use bytes::Bytes;
use data_encoding::BASE64;
use hivemind_api::key_escape::{escape, escape_prefix, unescape};
use hivemind_client::internal::{
    Condition, Entry, EntryQuery, Failure, NodeSide as _, PROTECTED, Step, Transaction, Value,
    percent_encoded,
};
use hivemind_client::{Consistency, NewRecord, Revision, SessionId, StreamName};
use hivemind_types::wire::grants::Right;
use http::header::LOCATION;
use http::{HeaderValue, Response, StatusCode};
use serde::Serialize;

use super::key_reader::{KeyReader, index_of, revision_of};
use super::reply::{Refusal, Reply, json, text};
use super::request::Request;

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct KeyJson {
    lock_index: u64,
    pub(super) key: String,
    flags: u64,
    value: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    session: Option<String>,
    create_index: u64,
    modify_index: u64,
}

impl KeyJson {
    pub(super) fn new(Entry { record, attributes }: Entry) -> Self {
        KeyJson {
            lock_index: attributes.locks,
            key: unescape(record.subject.as_str()),
            flags: attributes.flags,
            value: (!record.body.is_empty()).then(|| BASE64.encode(&record.body)),
            session: attributes.holder.map(|id| id.to_string()),
            create_index: index_of(attributes.created),
            modify_index: index_of(record.revision),
        }
    }
}

pub(super) fn table() -> StreamName {
    StreamName::new("kv").expect("a valid name")
}

/// A key or a prefix as the table has it.
pub(super) fn escaped(key: &str, is_prefix: bool) -> Result<String, Refusal> {
    match key {
        "" if !is_prefix => Err(Refusal::bad("Missing key name")),
        _ if !key.is_ascii() && unescape(key) != key => Err(Refusal::bad(
            "a key cannot have a symbol such as ␠, or a part that is only ∅",
        )),
        _ => Ok(if is_prefix {
            escape_prefix(key)
        } else {
            escape(key)
        }),
    }
}

/// Index 0: the key must not exist.
pub(super) fn condition(index: u64) -> Condition {
    Condition::Revision(if index == 0 {
        Revision(0)
    } else {
        revision_of(index)
    })
}

/// Another text than a UUID is like a session that has ended.
pub(super) fn session_id(text: &str) -> SessionId {
    text.parse().unwrap_or(SessionId([0; 16]))
}

fn is_listed(entry: &Entry) -> bool {
    !entry.record.subject.as_str().starts_with(PROTECTED)
}

/// Like Consul, redirects a path with two slashes in a row to that with one. Keys that were created
/// with such a name stay reachable.
async fn redirect(
    request: &Request<'_>,
    key: &str,
    is_prefix: bool,
    right: Right,
) -> Result<Option<Response<Bytes>>, Refusal> {
    if !key.starts_with('/') && !key.contains("//") {
        return Ok(None);
    }
    let query = EntryQuery::new(table(), escaped(key, is_prefix)?, is_prefix);
    match request
        .keys(right)?
        .entries(query, request.consistency())
        .await
        .map_err(Refusal::from)
    {
        Ok(found) if !found.entries.is_empty() => return Ok(None),
        // The grants of the client may cover only the other key.
        Ok(_) | Err(Refusal(StatusCode::FORBIDDEN, _)) => {}
        Err(failure) => return Err(failure),
    }
    let parts: Vec<String> = key
        .split('/')
        .filter(|part| !part.is_empty())
        .map(percent_encoded)
        .collect();
    let mut location = format!("/v1/kv/{}", parts.join("/"));
    if key.ends_with('/') && !parts.is_empty() {
        location.push('/');
    }
    if let Some(query) = request.head.uri.query() {
        location = format!("{location}?{query}");
    }
    let mut response = text(
        StatusCode::MOVED_PERMANENTLY,
        "the key has a slash too many; nothing was read or changed\n",
    );
    response.headers_mut().insert(
        LOCATION,
        HeaderValue::from_str(&location).map_err(Refusal::bad)?,
    );
    Ok(Some(response))
}

pub(super) async fn get(request: &Request<'_>, reader: &KeyReader, key: &str) -> Reply {
    let is_prefix = request.has("recurse") || request.has("keys");
    let with_values = !request.has("keys");
    if let Some(response) = Box::pin(redirect(request, key, is_prefix, Right::Read)).await? {
        return Ok(response);
    }
    let query = EntryQuery {
        with_values,
        ..EntryQuery::new(table(), escaped(key, is_prefix)?, is_prefix)
    };
    let separator = request.text("separator");
    let is_raw = !is_prefix && request.has("raw");
    let found = reader
        .read(
            request,
            query,
            &[Some(key), separator, is_raw.then_some("raw")],
        )
        .await?;
    let is_filtered = is_prefix
        && !request
            .keys(Right::Read)?
            .left_out(&table(), &escaped(key, true)?, Consistency::Stale)
            .await?
            .is_empty();
    let render = |entries: &[Entry]| match entries.first() {
        Some(entry) if is_raw => text(StatusCode::OK, entry.record.body.clone()),
        _ => list(entries, key, separator, with_values),
    };
    let mut response = found.respond(request, render).await;
    if is_filtered {
        response.headers_mut().insert(
            "x-consul-results-filtered-by-acls",
            HeaderValue::from_static("true"),
        );
    }
    Ok(response)
}

/// The entries that start with `key`, or only their names up to the separator.
fn list(
    entries: &[Entry],
    key: &str,
    separator: Option<&str>,
    with_values: bool,
) -> Response<Bytes> {
    let listed = entries.iter().filter(|entry| is_listed(entry)).cloned();
    let mut found: Vec<_> = listed
        .map(KeyJson::new)
        .filter(|entry| entry.key.starts_with(key))
        .collect();
    found.sort_by(|one, other| one.key.cmp(&other.key));
    let end = |name: &str| {
        separator.and_then(|separator| {
            Some(key.len() + name[key.len()..].find(separator)? + separator.len())
        })
    };
    match with_values {
        _ if found.is_empty() && (with_values || !key.is_empty()) => {
            text(StatusCode::NOT_FOUND, "")
        }
        true => json(&found),
        false => json(
            &found
                .iter()
                .map(|KeyJson { key, .. }| &key[..end(key).unwrap_or(key.len())])
                .collect::<BTreeSet<_>>(),
        ),
    }
}

fn refuse_together(request: &Request<'_>, names: &[&'static str]) -> Result<(), Refusal> {
    let is_alone = names.iter().filter(|name| request.has(name)).count() <= 1;
    if !is_alone {
        return Err(Refusal::bad(format!(
            "Conflicting flags: give only one of {}",
            names.join(", ")
        )));
    }
    Ok(())
}

async fn write(request: &Request<'_>, key: &str, step: Step) -> Reply {
    let transaction = Transaction {
        table: table(),
        steps: vec![(escaped(key, step == Step::DeleteAll)?, step)],
        returns_keys: false,
    };
    match request
        .keys(Right::Write)?
        .transact(transaction, Consistency::Latest)
        .await?
        .failures[..]
    {
        [(_, Failure::NoSession)] => Err(Refusal::failed(format!(
            "invalid session {:?}",
            request.text("acquire").unwrap_or_default()
        ))),
        ref failures => Ok(json(&failures.is_empty())),
    }
}

pub(super) async fn put(request: &Request<'_>, key: &str) -> Reply {
    refuse_together(request, &["cas", "acquire", "release"])?;
    if let Some(response) = redirect(request, key, false, Right::Write).await? {
        return Ok(response);
    }
    let value = Value {
        body: request.body.clone(),
        flags: request.number("flags")?.unwrap_or(0),
    };
    let step = match (request.all("acquire").next(), request.all("release").next()) {
        (Some(session), _) => Step::Acquire(value, session_id(session)),
        (_, Some(session)) => Step::Release(value, session_id(session)),
        (None, None) => Step::Set(value, request.number("cas")?.map(condition)),
    };
    write(request, key, step).await
}

pub(super) async fn delete(request: &Request<'_>, key: &str) -> Reply {
    refuse_together(request, &["cas", "recurse"])?;
    // `$FOLDER/` with an empty variable must not be redirected to the deletion of all keys.
    let has_only_slashes = key.chars().all(|char| char == '/');
    if !has_only_slashes
        && let Some(response) = redirect(request, key, request.has("recurse"), Right::Write).await?
    {
        return Ok(response);
    }
    if !request.has("recurse") {
        return write(
            request,
            key,
            Step::Delete(request.number("cas")?.map(condition)),
        )
        .await;
    }
    match write(request, key, Step::DeleteAll).await {
        Err(Refusal(StatusCode::PAYLOAD_TOO_LARGE, _)) => {
            Box::pin(delete_pages(request, key)).await
        }
        reply => reply,
    }
}

/// Deletes more keys than one transaction can.
async fn delete_pages(request: &Request<'_>, prefix: &str) -> Reply {
    let keys = request.keys(Right::Write)?;
    let mut query = EntryQuery::new(table(), escaped(prefix, true)?, true);
    // If an earlier attempt has begun the deletion, keys that came after that stay.
    let mut begun_at = Revision(u64::MAX);
    loop {
        let page = keys.entries(query.clone(), Consistency::Latest).await?;
        for batch in page.entries.chunks(1_000) {
            loop {
                let older = batch
                    .iter()
                    .filter(|entry| is_listed(entry) && entry.record.revision < begun_at);
                let deletions: Vec<_> = older
                    .map(|entry| NewRecord::deletion(entry.record.subject.clone()))
                    .collect();
                if deletions.is_empty() {
                    break;
                }
                let written = keys.region.write(&query.table, deletions).await?;
                if !keys.region.was_repeated() {
                    break;
                }
                begun_at = begun_at.min(written.first);
            }
        }
        let Some(next) = page.next else {
            return Ok(json(&true));
        };
        query.after = Some(next);
    }
}
