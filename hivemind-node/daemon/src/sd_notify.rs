//! Sends status notifications and watchdog keep-alives to systemd, by the protocol of sd_notify(3).

use std::env;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use tokio::time::{Interval, MissedTickBehavior, interval};

/// How long a notification may block because the service manager does not read its socket.
const SEND_TIMEOUT: Duration = Duration::from_secs(1);

/// The connection to the service manager. Does nothing if there is none.
pub struct ServiceNotifier {
    socket: Option<(UnixDatagram, SocketAddr)>,
    /// The watchdog timeout that the service manager requests.
    watchdog_timeout: Option<Duration>,
}

impl ServiceNotifier {
    /// Reads `NOTIFY_SOCKET`, `WATCHDOG_USEC` and `WATCHDOG_PID`.
    pub fn from_environment() -> Self {
        let path = env::var_os("NOTIFY_SOCKET");
        let address = path.and_then(|path| match path.as_bytes() {
            [b'@', name @ ..] => SocketAddr::from_abstract_name(name).ok(),
            [b'/', ..] => SocketAddr::from_pathname(&path).ok(),
            _ => None,
        });
        let open = || {
            UnixDatagram::unbound().and_then(|socket| {
                socket
                    .set_write_timeout(Some(SEND_TIMEOUT))
                    .map(|()| socket)
            })
        };
        let socket = address.and_then(|address| Some((open().ok()?, address)));
        let number = |name| {
            env::var(name)
                .ok()
                .and_then(|text| text.parse::<u64>().ok())
        };
        let is_for_this_process =
            number("WATCHDOG_PID").is_none_or(|pid| pid == u64::from(std::process::id()));
        let period = number("WATCHDOG_USEC")
            .filter(|period| *period > 0 && is_for_this_process && socket.is_some());
        ServiceNotifier {
            socket,
            watchdog_timeout: period.map(Duration::from_micros),
        }
    }

    /// Whether a service manager has started this process.
    pub(crate) fn has_service_manager(&self) -> bool {
        self.socket.is_some()
    }

    /// Sends lines such as `READY=1`. Errors are only logged: the daemon works without a service
    /// manager.
    pub fn send(&self, lines: &str) {
        if let Some((socket, address)) = &self.socket
            && let Err(error) = socket.send_to_addr(lines.as_bytes(), address)
        {
            tracing::debug!(%error, "cannot notify the service manager of {lines:?}");
        }
    }

    /// Reports the start of a reload. Send `READY=1` at its end.
    pub(super) fn send_reloading(&self) {
        let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
        let microseconds = now.tv_sec * 1_000_000 + now.tv_nsec / 1_000;
        self.send(&format!("RELOADING=1\nMONOTONIC_USEC={microseconds}"));
    }

    /// A timer for keep-alives, with half the watchdog timeout as its period.
    pub(super) fn watchdog_timer(&self) -> WatchdogTimer {
        WatchdogTimer(self.watchdog_timeout.map(|timeout| {
            let mut ticks = interval(timeout / 2);
            ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            ticks
        }))
    }
}

/// Ticks when a keep-alive is due. Never ticks without a watchdog.
pub(super) struct WatchdogTimer(Option<Interval>);

impl WatchdogTimer {
    /// Waits for the next tick.
    pub(super) async fn tick(&mut self) {
        match &mut self.0 {
            Some(ticks) => drop(ticks.tick().await),
            None => std::future::pending().await,
        }
    }
}
