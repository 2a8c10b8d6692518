//! Shows how far hosts are with the transfers and repairs of their replicas of regions.

use std::io::{self, IsTerminal as _};
use std::time::Duration;

use hivemind_api::model::{CopyProgress, MemberState, Region, RegionDetail, StateMachineReport};
use hivemind_core::wire::region::RegionName;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::cluster::group_title::title_of;
use crate::cluster::member_lookup::member_name;
use crate::connection::client::ApiClient;
use crate::terminal::printer::{Printer, counted};
use crate::terminal::progress::ProgressLine;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The CLI stops waiting for new voters if none gets any further for this time.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);

/// One line for each replica.
pub(crate) fn describe_progress(
    copies: &[CopyProgress],
    machines: &[StateMachineReport],
) -> String {
    let line = |copy: &CopyProgress| {
        let host = member_name(&copy.member);
        let region = &copy.region;
        let records = counted(copy.missing_records, "record");
        if copy.expected_bytes.is_some() {
            format!(
                "{host} is fetching {}: {}\n",
                title_of(Some(region), machines),
                fetched(copy)
            )
        } else if copy.needs_salvage {
            format!(
                "{host} lacks {records} that no voter can read; see `hivemind region salvage {region}`\n"
            )
        } else {
            let files = counted(copy.damaged_files, "damaged file");
            format!(
                "{host} is repairing the region {region}: {files} and {records} left, {} fetched\n",
                fetched(copy)
            )
        }
    };
    copies.iter().map(line).collect()
}

fn fetched(copy: &CopyProgress) -> String {
    match copy.expected_bytes {
        // The total is an estimate, so it can be too low.
        Some(total) => format!(
            "{} of about {} MiB",
            copy.fetched_bytes >> 20,
            total.max(copy.fetched_bytes).div_ceil(1 << 20)
        ),
        None => format!("{} MiB", copy.fetched_bytes.div_ceil(1 << 20)),
    }
}

fn expects_voters(region: &Region) -> bool {
    let voters = region.hosts.iter().filter(|host| host.voter).count() as u64;
    let running = region
        .hosts
        .iter()
        .filter(|host| host.state == MemberState::Reachable)
        .count() as u64;
    voters < region.size.min(running)
}

/// After a recovery, shows how the other hosts fetch the region. The region works meanwhile, so
/// this waits only on a terminal.
pub(crate) async fn follow_new_voters(client: &ApiClient, name: &RegionName, printer: &Printer) {
    let (text, shown) = watch::channel(String::new());
    let line = ProgressLine::changing(move || {
        format!("adding voters (Ctrl-C is safe){}", *shown.borrow())
    });
    let mut copies = Vec::new();
    let mut machines = Vec::new();
    let mut last_change = Instant::now();
    // The recovery has succeeded, so an error only ends the display.
    while let Ok(found) = client
        .get::<RegionDetail>(&format!("/api/v1/regions/{name}"))
        .await
    {
        if !expects_voters(&found.region) {
            return;
        }
        machines = found.state_machines;
        if found.progress != copies {
            copies = found.progress;
            last_change = Instant::now();
        }
        if !io::stderr().is_terminal() || last_change.elapsed() > STALL_TIMEOUT {
            break;
        }
        text.send_replace(
            copies
                .iter()
                .map(|copy| format!("; {}: {}", member_name(&copy.member), fetched(copy)))
                .collect(),
        );
        sleep(POLL_INTERVAL).await;
    }
    drop(line);
    printer.note(&format!(
        "{}`hivemind region show {name}` shows how far its new voters are",
        describe_progress(&copies, &machines)
    ));
}
