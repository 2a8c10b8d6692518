//! Delivers 100,000 web-hooks while the leader of the region fails 20 times, and checks that none is lost and all are in order.
//!
//! `cargo run --release -p hivemind-benches --bin web_hooks [CHANGES [FAILURES]]`
//!
//! 20 applications have 5 hooks each. CHANGES is the number of changes of each application; by default 1,000. The receivers verify each request
//! with the reference library of Standard Webhooks, which `./test full` installs.

use std::time::Duration;

use anyhow::{Context as _, Result};
use hivemind_benches::web_hooks::{Load, run};

const USAGE: &str = "usage: web_hooks [CHANGES [FAILURES]]";

#[tokio::main]
async fn main() -> Result<()> {
    let mut arguments = std::env::args().skip(1);
    let mut number = |default| arguments.next().map_or(Ok(default), |text| text.parse().context(USAGE));
    let load = Load { applications: 20, hooks: 5, changes: number(1_000)?, failures: number(20)? };
    let outcome = run(load, Duration::from_hours(1)).await?;
    println!(
        "{} deliveries, {} requests, in {:.1} s: none lost, all in order",
        outcome.expected,
        outcome.received,
        outcome.time.as_secs_f64()
    );
    Ok(())
}
