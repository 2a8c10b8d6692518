//! `/v1/session`.

use std::time::Duration;

use hivemind_client::Consistency;
use hivemind_client::internal::{Entry, KeyClient, Session};
use hivemind_sections::catalog::names;
use hivemind_types::ids::NodeName;
use hivemind_types::view::View;
use hivemind_types::wire::grants::Right;
use serde_json::{Value, json};

use super::fields::{Fields, decode, parse_duration};
use super::key_reader::{KeyReader, index_of};
use super::keys::session_id;
use super::reply::{Refusal, Reply, json};
use super::request::Request;
use crate::directory::HOST_CHECK;

/// A session lasts twice its TTL. Patroni halves its own for that reason: a shorter one would end
/// while the primary still trusts it.
const TTL_FACTOR: u64 = 2;

fn lifetime_ms(ttl: &str) -> Result<Option<u64>, Refusal> {
    match parse_duration(if ttl.is_empty() { "0" } else { ttl }).map(|ttl| ttl.as_millis()) {
        Some(0) => Ok(None),
        Some(milliseconds @ 10_000..=86_400_000) => Ok(Some(TTL_FACTOR * milliseconds as u64)),
        _ => Err(Refusal::failed(format!(
            "Invalid Session TTL '{ttl}', must be between [10s=24h0m0s]"
        ))),
    }
}

/// Whether the session ends with its host.
fn is_tied(fields: &Fields) -> Result<bool, Refusal> {
    // Here, `null` is an empty list, and replaces the default.
    let sent = ["Checks", "NodeChecks"]
        .into_iter()
        .filter(|name| fields.has(name));
    let lists = sent
        .map(|name| fields.get::<Vec<String>>(name))
        .collect::<Result<Vec<_>, _>>()?;
    if fields.is_set("ServiceChecks") || lists.iter().flatten().any(|check| check != HOST_CHECK) {
        return Err(Refusal::bad(format!(
            "in hivemind, a session can depend only on the check {HOST_CHECK}; give it a TTL instead"
        )));
    }
    Ok(lists.is_empty() || lists.iter().any(|list| !list.is_empty()))
}

/// The host that the name of a node stands for. It may be down.
fn host_named(view: &View, node: &str) -> Option<NodeName> {
    names::hosts_of_node(node).find(|name| view.cluster_state.host_by_name(name).is_some())
}

pub(super) async fn create(request: &Request<'_>) -> Reply {
    let keys = request.keys(Right::Write)?;
    let view = request.view()?;
    let fields = decode::<Fields>(&request.body)?;
    let missing = || Refusal::failed("Missing node registration");
    let member = match fields.text("Node")? {
        Some(name) => host_named(&view, &name).and_then(|name| view.member_by_name(&name)),
        None => view.member(view.node),
    };
    let node = member.ok_or_else(missing)?.name.to_string();
    let ttl = fields.get::<String>("TTL")?;
    let lock_delay = match fields.value("LockDelay").and_then(Value::as_f64) {
        Some(seconds @ 0.0..1_000.0) => Duration::from_secs(seconds as u64),
        _ => fields
            .duration("LockDelay")?
            .unwrap_or(Duration::from_secs(15)),
    };
    let deletes_keys = match fields.text("Behavior")?.as_deref() {
        None | Some("release") => false,
        Some("delete") => true,
        Some(other) => {
            return Err(Refusal::failed(format!(
                "Invalid Behavior setting '{other}'"
            )));
        }
    };
    let session = Session {
        name: fields.get("Name")?,
        note: format!("{node} {ttl}"),
        host: is_tied(&fields)?.then_some(node),
        lifetime_ms: lifetime_ms(&ttl)?,
        lock_delay_ms: lock_delay.as_millis().min(60_000) as u64,
        deletes_keys,
    };
    Ok(json(
        &json!({ "ID": keys.create_session(session).await?.ok_or_else(missing)?.to_string() }),
    ))
}

fn session_json(Entry { record, .. }: &Entry) -> Value {
    let session: Session = serde_json::from_slice(&record.body).unwrap_or_default();
    let own_ttl = session
        .lifetime_ms
        .map(|lifetime| format!("{}ms", lifetime / TTL_FACTOR))
        .unwrap_or_default();
    let (node, ttl) = session
        .note
        .split_once(' ')
        .unwrap_or((session.host.as_deref().unwrap_or_default(), &own_ttl));
    json!({
        "ID": record.subject.as_str(), "Name": session.name, "Node": node, "TTL": ttl,
        "LockDelay": session.lock_delay_ms * 1_000_000,
        "Behavior": if session.deletes_keys { "delete" } else { "release" },
        "NodeChecks": session.host.as_ref().map(|_| HOST_CHECK).as_slice(), "ServiceChecks": null,
        "CreateIndex": index_of(record.revision), "ModifyIndex": index_of(record.revision),
    })
}

pub(super) async fn renew(request: &Request<'_>, text: &str) -> Reply {
    let keys = request.keys(Right::Write)?;
    let id = session_id(text);
    if keys.renew_session(id).await?
        && let [entry] = &keys
            .entries(KeyClient::session_query(Some(id)), Consistency::Latest)
            .await?
            .entries[..]
    {
        return Ok(json(&[session_json(entry)]));
    }
    Err(Refusal::missing(format!("Session id '{text}' not found")))
}

pub(super) async fn destroy(request: &Request<'_>, id: &str) -> Reply {
    request
        .keys(Right::Write)?
        .end_session(session_id(id))
        .await?;
    Ok(json(&true))
}

pub(super) async fn list(
    request: &Request<'_>,
    reader: &KeyReader,
    id: Option<&str>,
    node: Option<&str>,
) -> Reply {
    let view = request.view()?;
    let node = node.map(|node| {
        host_named(&view, node).map_or_else(|| node.to_lowercase(), |host| host.to_string())
    });
    // A long poll must not keep an old view in memory.
    drop(view);
    let node = node.as_deref();
    let found = reader
        .read(
            request,
            KeyClient::session_query(id.map(session_id)),
            &[node],
        )
        .await?;
    let render = |entries: &[Entry]| {
        let sessions = entries
            .iter()
            .map(session_json)
            .filter(|session| node.is_none_or(|node| session["Node"] == node));
        json(&sessions.collect::<Vec<_>>())
    };
    Ok(found.respond(request, render).await)
}
