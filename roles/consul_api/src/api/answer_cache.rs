//! Keeps the response to each query about the directory, so that all its clients share the work,
//! and wake only if its subject changes.
//!
//! A response has the [index](crate::indexes) of the directory in which it has last changed. A client
//! with another index gets it at once.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use bytes::Bytes;
use hivemind_sections::Datacenters;
use hivemind_types::ids::NodeId;
use hivemind_types::map_changes::differences;
use hivemind_types::view::Condition;
use http::StatusCode;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{sleep_until, timeout};

use super::catalog::Query;
use super::reply::{Refusal, Reply, encoded_json};
use super::request::{READY_TIMEOUT, Request};
use crate::directory::{Host, Hosts};

/// After new responses of this size, those are dropped that no client waits for.
const MAX_NEW_BYTES: usize = 32 << 20;

/// What a response counts besides its body. Its query can be this large.
const OVERHEAD: usize = 8 << 10;

#[derive(Default)]
pub(super) struct AnswerCache {
    answers: Mutex<Answers>,
}

#[derive(Default)]
struct Answers {
    by_query: HashMap<Query, Arc<Answer>>,
    new_bytes: usize,
}

#[derive(Default)]
struct Answer {
    source: Mutex<Source>,
    /// The index and the body.
    current: watch::Sender<(u64, Bytes)>,
    /// The client with this lock follows the directory for all.
    follower: tokio::sync::Mutex<()>,
}

/// The hosts that a response reflects, and the [parts](Query::part) that are not empty.
#[derive(Default)]
struct Source {
    datacenters: Datacenters,
    hosts: Hosts,
    /// By the [rank](Query::rank) and the key of their hosts.
    parts: BTreeMap<(u8, (String, NodeId)), String>,
}

impl Answer {
    fn refresh(&self, query: &Query, request: &Request<'_>) {
        let Source {
            datacenters,
            hosts,
            parts,
        } = &mut *self.source.lock();
        let directory = Arc::clone(&request.directory.borrow());
        let mut former = std::mem::replace(hosts, query.hosts(&directory));
        let mut has_changed = self.current.borrow().0 == 0;
        // Then a host can enter or leave the response without a change of its own.
        if *datacenters != directory.datacenters {
            *datacenters = directory.datacenters.clone();
            former.clear();
            parts.clear();
            has_changed = true;
        }
        let mut is_signal = false;
        let absent = Arc::new(Host::default());
        for (key, old, new) in differences(&former, hosts) {
            let old = old.filter(|host| query.includes(host, datacenters));
            let new = new.filter(|host| query.includes(host, datacenters));
            is_signal |= query.is_signal(old.unwrap_or(&absent), new.unwrap_or(&absent));
            let sort_key = |host: &Host| (query.rank(key.1, host), key.clone());
            let old_part = old.and_then(|host| parts.remove_entry(&sort_key(host)));
            let new_part = new
                .map(|host| (sort_key(host), query.part(host, request.datacenter)))
                .filter(|(_, part)| !part.is_empty());
            has_changed |= old_part != new_part;
            parts.extend(new_part);
        }
        let body = has_changed
            .then(|| query.join(&parts.values().map(String::as_str).collect::<Vec<_>>()));
        let new_body = body.filter(|body| *body != self.current.borrow().1);
        if new_body.is_none() && !is_signal {
            return;
        }
        self.current.send_modify(|(index, body)| {
            *index = directory.index;
            if let Some(new_body) = new_body {
                *body = new_body.into();
            }
        });
    }
}

/// Refuses a read without a quorum, unless the client accepts old data.
async fn check_age(request: &Request<'_>) -> Result<(), Refusal> {
    let view = request.readable_view()?;
    let is_recent = match view.condition {
        _ if request.has("consistent") => request.node.read_with_quorum().await,
        condition
            if condition == Condition::default()
                || request.has("stale")
                || request.has("cached") =>
        {
            true
        }
        _ if request.local_voter(&view).is_some() => true,
        _ => timeout(READY_TIMEOUT, request.node.until_current()).await == Ok(true),
    };
    if !is_recent {
        return Err(Refusal::no_leader());
    }
    Ok(())
}

impl AnswerCache {
    fn fresh(&self, query: &Query, request: &Request<'_>) -> Arc<Answer> {
        let answers = || self.answers.lock();
        let answer = Arc::clone(answers().by_query.entry(query.clone()).or_default());
        let is_new = answer.current.borrow().0 == 0;
        answer.refresh(query, request);
        if is_new {
            let mut answers = answers();
            answers.new_bytes += 2 * answer.current.borrow().1.len() + OVERHEAD;
            if answers.new_bytes > MAX_NEW_BYTES {
                answers
                    .by_query
                    .retain(|_, answer| Arc::strong_count(answer) > 1);
                answers.new_bytes = 0;
            }
        }
        answer
    }

    pub(super) async fn answer(&self, request: &Request<'_>, query: Query) -> Reply {
        let blocking = request.blocking()?;
        check_age(request).await?;
        let mut directory = request.complete_directory().await?;
        let answer = self.fresh(&query, request);
        let mut current = answer.current.subscribe();
        if let Some((known, until)) = blocking {
            let follow = async {
                let _turn = answer.follower.lock().await;
                while directory.changed().await.is_ok() {
                    answer.refresh(&query, request);
                }
            };
            tokio::select! {
                biased;
                _ = current.wait_for(|(index, _)| *index != known) => {}
                () = sleep_until(until) => {}
                () = follow => {}
            }
            // The credential may be revoked by now, and the quorum may be lost. An unchanged index
            // must not hide that.
            check_age(request).await?;
        }
        let (index, body) = current.borrow().clone();
        Ok(request.with_index(index, encoded_json(StatusCode::OK, body)))
    }
}
