//! Sends syslog messages to a host at a constant rate, while the cluster fails again and again. Checks that it gets each message once, in order.
//!
//! `cargo build --release -p hivemind-node -p hivemind-benches && target/release/syslog [SECONDS [RATE [FAILURES]]]`
//!
//! The host is no voter. At each failure, two of the three voters are killed, and start again half a second later.

use std::os::unix::net::UnixDatagram;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use hivemind_benches::daemon_host::{Host, Programs};

const USAGE: &str = "usage: syslog [SECONDS [RATE [FAILURES]]]";
/// Messages are sent in groups with this interval.
const TICK: Duration = Duration::from_millis(5);
const OUTAGE: Duration = Duration::from_millis(500);
const SOCKET: &str = "data/syslog.sock";

fn main() -> Result<()> {
    let arguments: Vec<u64> = std::env::args().skip(1).map(|text| text.parse().context(USAGE)).collect::<Result<_>>()?;
    let argument = |index: usize, default| arguments.get(index).copied().unwrap_or(default);
    let (seconds, rate, failures) = (argument(0, 30), argument(1, 10_000), argument(2, 20));
    ensure!(seconds > 0 && rate > 0 && arguments.len() <= 3, USAGE);
    let programs = Programs::find()?;
    let mut voters = vec![Host::first(&programs, "v0")?];
    voters[0].start();
    voters[0].wait_until_ready();
    let token = voters[0].run_cli(&["token", "create", "--voter", "--uses", "2"])?;
    for name in ["v1", "v2"] {
        let mut host = Host::join(&programs, name, &token, true)?;
        host.start();
        host.wait_until_ready();
        voters.push(host);
    }
    while voters[0].run_cli(&["voters", "--json"])?.replace([' ', '\n'], "").matches("\"voting_status\":\"voter\"").count() < 3 {
        std::thread::sleep(Duration::from_millis(100));
    }
    // Without a limit of the size, so that all messages can be checked.
    voters[0].run_cli(&["stream", "create", "events", "--keep", "1d"])?;
    let token = voters[0].run_cli(&["token", "create"])?;
    let mut host = Host::join(&programs, "web1", &token, false)?;
    let socket = host.path(SOCKET);
    host.edit_settings("\n[syslog]\n", &format!("\n[syslog]\nlisten = [\"bench={}\"]\n", socket.display()));
    host.start();
    host.wait_until_ready();

    let sender = std::thread::spawn(move || send(&socket, seconds * rate, rate));
    let start = Instant::now();
    let interval = Duration::from_secs(seconds) / u32::try_from(failures.max(1))?;
    for failure in 0..usize::try_from(failures)? {
        let failed = [failure % 3, (failure + 1) % 3];
        failed.iter().try_for_each(|voter| voters[*voter].kill())?;
        std::thread::sleep(OUTAGE);
        failed.iter().for_each(|voter| voters[*voter].start());
        std::thread::sleep((interval * u32::try_from(failure + 1)?).saturating_sub(start.elapsed()));
    }
    let sent = sender.join().expect("it does not panic")?;
    println!("{sent} messages in {:.1} s, {failures} failures of two voters", start.elapsed().as_secs_f64());
    let watch = ["stream", "watch", "events", "--from", "start", "--count", &sent.to_string()];
    let written = host.run_cli(&watch)?;
    println!("the last one could be read after {:.1} s", start.elapsed().as_secs_f64());
    let mut expected = 0;
    for line in written.lines() {
        expected += 1;
        let is_next = line.contains(&format!("{{\"number\":{expected},")) && line.contains(&format!("\"message\":\"message {expected} "));
        ensure!(is_next, "instead of message {expected}: {line}");
    }
    ensure!(expected == sent, "{expected} messages of {sent}");
    println!("none was lost, none was written twice, and all are in order");
    Ok(())
}

/// Returns how many messages were sent.
fn send(socket: &std::path::Path, messages: u64, rate: u64) -> Result<u64> {
    let client = UnixDatagram::unbound()?;
    let start = Instant::now();
    for number in 1..=messages {
        let text = format!("<190>Dec 24 16:40:01 web1 nginx: message {number} GET /some/path HTTP/1.1 200 1234 \"curl/8.5.0\"");
        client.send_to(text.as_bytes(), socket)?;
        let due = Duration::from_secs_f64(number as f64 / rate as f64);
        if let Some(early) = due.checked_sub(start.elapsed()).filter(|early| *early > TICK) {
            std::thread::sleep(early);
        }
    }
    Ok(messages)
}
