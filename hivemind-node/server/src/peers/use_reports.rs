//! Saves the last uses of credentials, and tells them to the voters. They never enter a Raft log.
//!
//! A host reports to one voter, and a voter to all others. The response has what that voter knows.
//! A node without news sends nothing.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::{Request, header};
use hivemind_core::ids::NodeId;
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};

use super::call::{CallError, exchange, read_json};
use super::selection::responders;
use crate::operation::Responder;
use crate::state::AppState;
use crate::state::credential_uses::{News, Uses};

/// The route of a report. Only members reach it.
pub(crate) const PATH: &str = "/members/credential-uses";
/// The time between two looks for news. The first use of a secret is reported then.
const TICK: Duration = Duration::from_secs(2);
/// The time between two reports of later uses.
const INTERVAL: Duration = Duration::from_mins(1);
/// The same on a ship. Each report needs a handshake, and the link may be metered.
const INTERVAL_ABOARD: Duration = Duration::from_hours(1);
/// A host pauses this long for each member. So the voters get about five reports per second in a
/// cluster of any size.
const PAUSE_PER_MEMBER: Duration = Duration::from_millis(200);
const REPORT_TIMEOUT: Duration = Duration::from_secs(5);
/// The time for which a list waits for a voter, and the server for its disk.
const SHORT_TIMEOUT: Duration = Duration::from_secs(2);
/// All secrets of all credentials need less.
const MAX_BYTES: usize = 1 << 20;

/// Saves and reports new uses. Never returns.
pub(crate) async fn run(app: &AppState) {
    let mut news = News::None;
    let mut last_report = Instant::now();
    let mut known_voters: Vec<NodeId> = Vec::new();
    loop {
        sleep(TICK).await;
        let Some(view) = app.handle.view() else {
            continue;
        };
        let state = &view.cluster_state;
        let is_voter = state.is_voter(view.node);
        news = news.max(app.credential_uses.take_news());
        // A new voter knows no uses.
        if is_voter
            && !state.voters().eq(known_voters.iter().copied())
            && !app.credential_uses.all().is_empty()
        {
            known_voters = state.voters().collect();
            news = News::FirstUse;
        }
        let pause = if is_voter {
            Duration::ZERO
        } else {
            pause_of_hosts(&view)
        };
        let pause = match news {
            News::None => continue,
            News::LaterUse if state.is_aboard(view.node) => pause.max(INTERVAL_ABOARD),
            News::LaterUse => pause.max(INTERVAL),
            News::FirstUse => pause,
        };
        if last_report.elapsed() < pause {
            continue;
        }
        app.credential_uses.merge(
            Uses::new(),
            state.credential_table(),
            app.handle.wall_time(),
        );
        save(app).await;
        let is_reported = if is_voter {
            report_to_all(app, &view).await
        } else {
            report_to_one(app, &view).await.is_some()
        };
        news = if is_reported {
            News::None
        } else {
            News::LaterUse
        };
        last_report = Instant::now();
    }
}

fn pause_of_hosts(view: &View) -> Duration {
    PAUSE_PER_MEMBER * u32::try_from(view.cluster_state.member_ids().len()).unwrap_or(u32::MAX)
}

/// The time after which all voters know of a use, if all nodes run.
pub(crate) fn max_delay(view: &View) -> Duration {
    pause_of_hosts(view).max(INTERVAL) + INTERVAL
}

/// Writes the uses to the data directory, if there are new ones.
pub(crate) async fn save(app: &AppState) {
    if !app.credential_uses.is_unsaved() {
        return;
    }
    let uses = Arc::clone(&app.credential_uses);
    if let Ok(Ok(Err(error))) = timeout(SHORT_TIMEOUT, spawn_blocking(move || uses.save())).await {
        tracing::warn!("cannot save the last uses of credentials: {error}");
    }
}

/// Gets the uses of other hosts, if this node is not a voter. Returns whether it has them.
pub(crate) async fn fetch(app: &AppState, view: &View) -> bool {
    if view.cluster_state.is_voter(view.node) {
        return true;
    }
    let Ok(Some(uses)) = timeout(SHORT_TIMEOUT, report_to_one(app, view)).await else {
        return false;
    };
    app.credential_uses.merge(
        uses,
        view.cluster_state.credential_table(),
        app.handle.wall_time(),
    );
    true
}

async fn report_to_one(app: &AppState, view: &View) -> Option<Uses> {
    for voter in responders(Responder::Voter, view) {
        if let Some(uses) = report(app, voter).await {
            return Some(uses);
        }
    }
    None
}

/// Returns whether all other voters have responded.
async fn report_to_all(app: &AppState, view: &View) -> bool {
    let mut is_complete = true;
    for voter in responders(Responder::Voter, view) {
        if voter.node != view.node {
            is_complete &= report(app, voter).await.is_some();
        }
    }
    is_complete
}

async fn report(app: &AppState, voter: &MemberInfo) -> Option<Uses> {
    let body = serde_json::to_vec(&app.credential_uses.all()).ok()?;
    let send = async {
        let request = Request::post(PATH)
            .header(header::CONTENT_TYPE, "application/json")
            .header(header::CONNECTION, "close");
        // The runtime logs the cause for each address.
        let tunnel = app
            .handle
            .open_single_tunnel(voter)
            .await
            .ok_or_else(|| CallError::Connect("cannot open a tunnel".to_owned()))?;
        let response = exchange(tunnel, request.body(Body::from(body))?).await?;
        read_json(response.map(Body::new), MAX_BYTES).await
    };
    // Boxed, because the state of a handshake would take memory on every idle host.
    timeout(REPORT_TIMEOUT, Box::pin(send))
        .await
        .unwrap_or(Err(CallError::Timeout(REPORT_TIMEOUT)))
        .inspect_err(|error| {
            tracing::debug!(peer = %voter.name, %error, "cannot report the uses of credentials");
        })
        .ok()
}
