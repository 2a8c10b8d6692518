//! A worker and a leader beside the state machine. Both stop in order.
//!
//! If one fails, it only logs that: the host must keep its vote.

use std::time::Duration;

use hivemind_node::client::{Job, Leadership, RegionClient};
use hivemind_node::{Error, Replicated};
use tracing::{error, info};

use crate::ledger::{Command, Ledger, Output, Query};

const LOCK: &str = "ledger/report";

/// Books each record of the stream `deliveries`. Its subject is the item, and its body the count. All hosts share that work.
pub(crate) async fn book_deliveries<const V: u32>(
    region: &RegionClient,
    ledger: &Replicated<Ledger<V>>,
    stop: impl Future,
) {
    if let Err(error) = region
        .consume_until("deliveries", "ledger", stop, |job| book(ledger, job))
        .await
    {
        error!("the worker has failed: {error}");
    }
}

async fn book<const V: u32>(ledger: &Replicated<Ledger<V>>, job: Job) -> Result<(), Error> {
    let item = job.record.subject.to_string();
    info!("booking {item} in attempt {}", job.attempt);
    let count = str::from_utf8(&job.record.body)?.trim().parse()?;
    ledger
        .propose(&Command::Deliver {
            item,
            count,
            revision: job.record.revision.0,
        })
        .await?;
    Ok(())
}

/// Keeps the total in the key `stock/total`. Only one host does that at a time.
pub(crate) async fn report_total<const V: u32>(
    region: &RegionClient,
    ledger: &Replicated<Ledger<V>>,
    stop: impl Future,
) {
    if let Err(error) = region
        .lock(LOCK)
        .lead_until(stop, |leadership| lead(region, ledger, leadership))
        .await
    {
        error!("this host cannot lead: {error}");
    }
}

async fn lead<const V: u32>(
    region: &RegionClient,
    ledger: &Replicated<Ledger<V>>,
    leadership: Leadership,
) {
    info!("reporting begins with the token {}", leadership.token());
    let mut reported = None;
    while !leadership.is_stopping() {
        if let Err(error) = report_change(region, ledger, &leadership, &mut reported).await {
            error!("cannot report the total: {error}");
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }
    info!("reporting ends with the token {}", leadership.token());
}

/// A stop ends the wait for a change, but not the write.
async fn report_change<const V: u32>(
    region: &RegionClient,
    ledger: &Replicated<Ledger<V>>,
    leadership: &Leadership,
    reported: &mut Option<i64>,
) -> Result<(), Error> {
    // After an error, the key can have either value.
    let known = reported.take().map(Output::Count);
    let changed = tokio::select! {
        () = leadership.stopping() => return Ok(()),
        changed = ledger.wait_until(&Query::Total, |total| Some(total) != known.as_ref()) => changed?,
    };
    if let Output::Count(total) = changed {
        region
            .transaction()
            .check_lock(LOCK, leadership.token())
            .put("stock/total", total.to_string())
            .commit()
            .await?;
        *reported = Some(total);
    }
    Ok(())
}
