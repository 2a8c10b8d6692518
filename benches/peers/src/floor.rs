//! The least time that a put can take: a round trip to the leader, one from there to a follower,
//! and one fdatasync.

use std::fs::File;
use std::io::Write as _;
use std::net::UdpSocket;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Result;

use crate::BODY;

const SAMPLES: usize = 2_000;

fn median(mut operation: impl FnMut() -> std::io::Result<()>) -> Result<Duration> {
    let time = |_| {
        let start = Instant::now();
        operation().map(|()| start.elapsed())
    };
    let mut times = (0..SAMPLES).map(time).collect::<Result<Vec<_>, _>>()?;
    times.sort();
    Ok(times[SAMPLES / 2])
}

pub(crate) fn print(folder: &Path) -> Result<()> {
    let client = UdpSocket::bind("127.0.0.1:0")?;
    let server = UdpSocket::bind("127.0.0.1:0")?;
    client.connect(server.local_addr()?)?;
    server.connect(client.local_addr()?)?;
    client.set_read_timeout(Some(Duration::from_secs(5)))?;
    std::thread::spawn(move || {
        (0..SAMPLES).try_for_each(|_| {
            server
                .recv(&mut [0; 256])
                .and_then(|_| server.send(&BODY))
                .map(drop)
        })
    });
    let round_trip = median(|| {
        client
            .send(&BODY)
            .and_then(|_| client.recv(&mut [0; 256]))
            .map(drop)
    })?;
    let mut file = File::create(folder.join("floor"))?;
    let sync = median(|| file.write_all(&BODY).and_then(|()| file.sync_data()))?;
    println!(
        "floor of a put: {:.0?}, with round trips of {round_trip:.0?} and an fdatasync of {sync:.0?}",
        2 * round_trip + sync
    );
    Ok(())
}
