//! `hivemind timing`: how long a host may be silent before each consequence.

use std::time::Duration;

use clap::Args;
use hivemind_api::model::{ChangedTiming, ClusterTiming, TimingBody};
use hivemind_core::duration_text::{format as format_duration, parse as parse_duration};

use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

const PATH: &str = "/api/v1/timing";

// The options of `hivemind timing`. Without any, it shows the times.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct TimingArgs {
    /// Take an unresponsive host out of rotation after about this time: 1.5s to 5min; initially
    /// 2.5s
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    down_after: Option<Duration>,
    /// Expire its sessions and bound entries after this time; initially 15s
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    release_after: Option<Duration>,
    /// Replace it as a voter after this time: at most 24h; initially 30s
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    replace_after: Option<Duration>,
}

pub(crate) async fn run(
    client: &ApiClient,
    args: &TimingArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let body = TimingBody::new(args.down_after, args.release_after, args.replace_after);
    if body == TimingBody::default() {
        let timing: ClusterTiming = client.get(PATH).await?;
        return printer.data(&timing, describe);
    }
    let changed: ChangedTiming = client.post(PATH, &body).await?;
    printer.result(&changed, |changed| describe(&changed.timing))
}

fn describe(timing: &ClusterTiming) -> String {
    let rows = [
        (
            "down-after",
            timing.down_after_ms,
            "a silent host leaves all answers",
        ),
        (
            "release-after",
            timing.release_after_ms,
            "its sessions and bound entries end",
        ),
        (
            "replace-after",
            timing.replace_after_ms,
            "its votes move, if another host can take them",
        ),
    ];
    rows.map(|(name, time, effect)| {
        format!(
            "{name:<14} {:<8} {effect}\n",
            format_duration(Duration::from_millis(time))
        )
    })
    .concat()
}
