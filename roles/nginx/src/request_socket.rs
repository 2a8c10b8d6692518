//! Receives the reports of nginx, one datagram for each request.
//!
//! nginx never waits for the socket, but logs an error for each request while it is missing. So in
//! the packages, systemd holds it. nginx may run as any user, so all users can write to it, and the
//! daemon checks the sender of each datagram.

use std::fs::{self, Permissions};
use std::io::{self, IoSliceMut};
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use hivemind_sections::RequestHistory;
use parking_lot::Mutex;
use rustix::net::{RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, recvmsg, sockopt};
use rustix::process::geteuid;
use tokio::io::Interest;
use tokio::time::{Instant, sleep, timeout};

use crate::request_counts::RequestCounts;

/// The socket of `hivemind-requests.socket`.
pub(crate) const SYSTEMD_SOCKET: &str = "/run/hivemind-requests.sock";
/// The name under which systemd passes it.
const SYSTEMD_NAME: &str = "hivemind-requests.socket";
/// Under load, the reports of this time are read together. A wake-up costs more than a report.
const BATCH_TIME: Duration = Duration::from_millis(1);
const MAX_BATCH: usize = 1_024;
const CLEANUP_INTERVAL: Duration = Duration::from_secs(30);
/// The clock of the counts begins this long before the daemon, because requests may be older.
const HEAD_START: Duration = Duration::from_hours(1);

/// Takes the socket that systemd has passed to this process, if there is one.
pub(crate) fn inherited() -> Option<UnixDatagram> {
    // The sockets of an application that embeds the role stay its own.
    if std::env::var_os("LISTEN_FDNAMES")? != SYSTEMD_NAME {
        return None;
    }
    listenfd::ListenFd::from_env().take_unix_datagram(0).ok()?
}

/// Creates a socket, in place of that of an earlier start.
pub(crate) fn bind(path: &Path) -> io::Result<UnixDatagram> {
    let is_plain = |text: &str| !text.contains([',', '"', '$', '\\']);
    if !path.is_absolute() || !path.to_str().is_some_and(is_plain) {
        return Err(io::Error::other("nginx cannot log to such a path"));
    }
    // If that fails, so does the next step.
    let _ = fs::remove_file(path);
    let socket = UnixDatagram::bind(path)?;
    fs::set_permissions(path, Permissions::from_mode(0o666))?;
    Ok(socket)
}

/// The counts, and the task that fills them.
pub(crate) struct RequestCounter {
    socket: tokio::net::UnixDatagram,
    counts: Mutex<RequestCounts>,
    start: Instant,
    /// The user of nginx's workers. Root until it is known.
    worker_user: AtomicU32,
    own_user: u32,
}

impl RequestCounter {
    pub(crate) fn new(socket: UnixDatagram) -> io::Result<Arc<Self>> {
        socket.set_nonblocking(true)?;
        sockopt::set_socket_passcred(&socket, true)?;
        // These have waited for an unknown time.
        for _ in 0..MAX_BATCH {
            if socket.recv(&mut [0]).is_err() {
                break;
            }
        }
        Ok(Arc::new(RequestCounter {
            socket: tokio::net::UnixDatagram::from_std(socket)?,
            counts: Mutex::default(),
            start: Instant::now(),
            worker_user: AtomicU32::new(0),
            own_user: geteuid().as_raw(),
        }))
    }

    pub(crate) fn set_worker_user(&self, user: u32) {
        self.worker_user.store(user, Ordering::Relaxed);
    }

    pub(crate) fn addresses(&self) -> Vec<SocketAddr> {
        self.counts.lock().addresses()
    }

    pub(crate) fn history(&self, address: SocketAddr) -> Option<RequestHistory> {
        self.counts.lock().history(address, self.now_ms())
    }

    fn now_ms(&self) -> u64 {
        (self.start.elapsed() + HEAD_START).as_millis() as u64
    }

    /// Never returns.
    pub(crate) async fn run(&self) {
        loop {
            if let Ok(Err(error)) = timeout(CLEANUP_INTERVAL, self.receive()).await {
                tracing::debug!(%error, "cannot receive the reports of nginx");
                sleep(CLEANUP_INTERVAL).await;
            }
            self.counts.lock().forget_old(self.now_ms());
        }
    }

    /// Returns only after an error.
    async fn receive(&self) -> io::Result<()> {
        let mut last = Instant::now();
        loop {
            self.socket.readable().await?;
            let now = Instant::now();
            match self.socket.try_io(Interest::READABLE, || self.read_batch()) {
                // More are waiting.
                Ok(()) => tokio::task::yield_now().await,
                Err(error) if error.kind() != io::ErrorKind::WouldBlock => return Err(error),
                Err(_) if now < last + 3 * BATCH_TIME => sleep(BATCH_TIME).await,
                Err(_) => {}
            }
            last = now;
        }
    }

    fn read_batch(&self) -> io::Result<()> {
        let now_ms = self.now_ms();
        let trusted = [0, self.own_user, self.worker_user.load(Ordering::Relaxed)];
        let mut counts = self.counts.lock();
        let mut line = [0; 1_024];
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmCredentials(1))];
        for _ in 0..MAX_BATCH {
            let mut control = RecvAncillaryBuffer::new(&mut space);
            let buffers = &mut [IoSliceMut::new(&mut line)];
            let length = recvmsg(&self.socket, buffers, &mut control, RecvFlags::empty())?.bytes;
            let is_trusted = control.drain().any(|message| {
                matches!(message, RecvAncillaryMessage::ScmCredentials(sender) if trusted.contains(&sender.uid.as_raw()))
            });
            if is_trusted && let Ok(line) = str::from_utf8(&line[..length]) {
                counts.add_line(line, now_ms);
            }
        }
        Ok(())
    }
}
