//! Probes the names whose validation has failed, and ends their pause once the challenge arrives.
//!
//! Each proxy does that, because some cannot reach their own public address. It needs no lock: the
//! write names the revision that it replaces, and the record limits the restarts.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use hivemind_client::ClientError;
use hivemind_runtime::NodeHandle;
use hivemind_sections::why_not_ordered;
use hivemind_types::wire::feature::V0_2_0;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use crate::acme::probe::Probe;
use crate::acme::records::{NameRecord, Reach};
use crate::acme::store::Store;
use crate::acme::system::now;
use crate::acme::table::{Stored, Table, name_key};

const TICK: Duration = Duration::from_secs(1);
/// The time between the probes of a name without a valid certificate.
const INTERVAL: Duration = Duration::from_secs(5);
/// The same for a failed renewal, which no visitor notices yet.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(60);

/// The most probes at a time. The others wait in turn.
static PROBES: Semaphore = Semaphore::const_new(64);

/// `proxy` is the name of this proxy.
pub(crate) async fn run(
    node: &NodeHandle,
    proxy: &str,
    mut tables: watch::Receiver<Table>,
) -> Infallible {
    let store = Store::new(node);
    // The task of a name lasts for its interval.
    let mut tasks = JoinSet::new();
    let mut running = BTreeSet::new();
    loop {
        let table = tables.borrow_and_update().clone();
        for (name, interval) in awaited_names(node, proxy, &table) {
            if let Some(thumbprint) = table.thumbprint().cloned()
                && running.insert(name.clone())
            {
                let store = store.clone();
                // Not supervised: this function passes its panic on.
                tasks.spawn(async move {
                    let end = Instant::now() + interval;
                    if let Err(error) = probe(&store, &name, &thumbprint).await {
                        tracing::debug!(name, %error, "cannot end the pause of a name");
                    }
                    sleep_until(end).await;
                    name
                });
            }
        }
        if running.is_empty() {
            let changed = tables.changed().await;
            changed.expect("the follower runs as long as the prober");
        }
        sleep(TICK).await;
        while let Some(ended) = tasks.try_join_next() {
            running.remove(&ended.expect("a probe is not cancelled, and does not panic"));
        }
    }
}

/// The names of this proxy that wait for the probe, each with its interval.
fn awaited_names(node: &NodeHandle, proxy: &str, table: &Table) -> Vec<(String, Duration)> {
    let now = now();
    let view = node.view();
    let all_count_restarts = view.is_some_and(|view| view.cluster_state.has_feature(V0_2_0));
    let mut names = Vec::new();
    for name in table.demanded_names(|other| other == proxy) {
        let Some(Stored { value: record, .. }) = table.names.get(name) else {
            continue;
        };
        // A proxy of version 0.1.5 drops the fields that limit the restarts.
        let is_awaited = record.failure.as_ref().is_some_and(|failure| {
            failure.awaits_probe(now) && (all_count_restarts || !failure.refused_at.is_empty())
        });
        if is_awaited && why_not_ordered(name, &table.settings().domains).is_none() {
            let is_valid = (record.issued.as_ref()).is_some_and(|one| now < one.not_after)
                && !table.settings().has_staging_certificate(record);
            let interval = if is_valid { RENEWAL_INTERVAL } else { INTERVAL };
            names.push((name.clone(), interval));
        }
    }
    names
}

async fn probe(store: &Store, name: &str, thumbprint: &str) -> Result<(), ClientError> {
    let permit = PROBES.acquire().await;
    let reach = Probe::run(name, thumbprint).await.reach();
    drop(permit);
    if reach == Reach::None {
        return Ok(());
    }
    let key = name_key(name);
    let mut record: Stored<NameRecord> = store.get(&key).await?;
    if let Some(failure) = &mut record.value.failure
        && failure.restart(reach, now())
    {
        store.update(&key, &mut record).await?;
        tracing::info!(name, "the challenge arrives now, so the pause ends");
    }
    Ok(())
}
