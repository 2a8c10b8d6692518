//! Receives the reports of nginx, one datagram for each request.
//!
//! nginx never waits for the socket, but logs an error for each request while it is missing. So in
//! the packages, systemd holds it, and the service `hivemind-nginx` hands it over to the daemon. If the
//! daemon inherited it itself, systemd would warn at each stop that the socket can start it.
//!
//! nginx may run as any user, so all users can write to it, and the
//! daemon checks the sender of each datagram.

use std::fs::{self, Permissions};
use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::os::fd::AsFd as _;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use hivemind_sections::RequestHistory;
use parking_lot::Mutex;
use rustix::io::Errno;
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recv, recvmsg, sendmsg, sockopt,
};
use rustix::process::geteuid;
use tokio::io::Interest;
use tokio::net::UnixDatagram as AsyncDatagram;
use tokio::time::{Instant, sleep, timeout};

use crate::request_counts::RequestCounts;

/// The socket of `hivemind-requests.socket`.
pub(crate) const SYSTEMD_SOCKET: &str = "/run/hivemind-requests.sock";
/// The name under which systemd passes it.
const SYSTEMD_NAME: &str = "hivemind-requests.socket";
/// The socket in the data directory through which the daemon gets it.
const HANDOVER_FILE: &str = "nginx-handover.sock";
/// The time between two reads while requests arrive. A wake-up costs both processes more than a report.
const MIN_PAUSE: Duration = Duration::from_millis(1);
const MAX_PAUSE: Duration = Duration::from_millis(100);
/// The number of reports that can wait. It is 512 with systemd, and 10 by default.
const QUEUE_SETTING: &str = "/proc/sys/net/unix/max_dgram_qlen";
/// The send buffer of a worker holds about this many.
const MAX_QUEUE: u32 = 256;
/// Each unit that gets the socket shares its mode with the daemon, and could make it block.
const RECEIVE: RecvFlags = RecvFlags::DONTWAIT.union(RecvFlags::CMSG_CLOEXEC);
const MAX_BATCH: u32 = 1_024;
const CLEANUP_INTERVAL: Duration = Duration::from_secs(30);
/// The clock of the counts begins this long before the daemon, because requests may be older.
const HEAD_START: Duration = Duration::from_hours(1);

/// Takes the socket that systemd has passed to this process, if there is one.
pub(crate) fn inherited() -> Option<UnixDatagram> {
    if std::env::var_os("LISTEN_FDNAMES")? != SYSTEMD_NAME {
        return None;
    }
    listenfd::ListenFd::from_env().take_unix_datagram(0).ok()?
}

/// Sends the socket to the daemon with this data directory.
pub(crate) fn hand_over(socket: &UnixDatagram, data_dir: &Path) -> io::Result<()> {
    let sender = UnixDatagram::unbound()?;
    sender.connect(data_dir.join(HANDOVER_FILE))?;
    let sockets = [socket.as_fd()];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&sockets));
    sendmsg(
        &sender,
        &[IoSlice::new(b"\n")],
        &mut control,
        SendFlags::DONTWAIT,
    )?;
    Ok(())
}

/// Creates a socket, in place of that of an earlier start.
fn bind(path: &Path, mode: u32) -> io::Result<UnixDatagram> {
    // If that fails, so does the next step.
    let _ = fs::remove_file(path);
    let socket = UnixDatagram::bind(path)?;
    fs::set_permissions(path, Permissions::from_mode(mode))?;
    Ok(socket)
}

fn prepare(socket: UnixDatagram) -> io::Result<UnixDatagram> {
    socket.set_nonblocking(true)?;
    sockopt::set_socket_passcred(&socket, true)?;
    Ok(socket)
}

/// Whether a user may pass the directories above a socket. If not, nginx would log an error for each
/// request. The user may be in any group.
pub(crate) fn may_reach(socket: &Path, user: u32) -> bool {
    let directories = socket.ancestors().skip(1).flat_map(fs::metadata);
    let mut closed = directories.filter(|directory| directory.mode() & 0o011 == 0);
    closed.all(|directory| directory.uid() == user)
}

enum Source {
    Own(UnixDatagram),
    /// The socket of systemd arrives here with each installation, so a restart of its unit is harmless.
    Handover(AsyncDatagram),
}

/// The counts, and the task that fills them.
pub(crate) struct RequestCounter {
    source: Source,
    /// `None` until there is a socket.
    counts: Mutex<Option<RequestCounts>>,
    start: Instant,
    /// The user of nginx's workers. Root until it is known.
    worker_user: AtomicU32,
}

impl RequestCounter {
    /// Creates the socket for nginx.
    pub(crate) fn with_own_socket(path: &Path) -> io::Result<Self> {
        let is_plain = |text: &str| !text.contains([',', '"', '$', '\\']);
        if !path.is_absolute() || !path.to_str().is_some_and(is_plain) {
            return Err(io::Error::other("nginx cannot log to such a path"));
        }
        Ok(Self::new(Source::Own(prepare(bind(path, 0o666)?)?)))
    }

    /// Waits for the socket of systemd.
    pub(crate) fn with_handover(data_dir: &Path) -> io::Result<Self> {
        let socket = bind(&data_dir.join(HANDOVER_FILE), 0o600)?;
        socket.set_nonblocking(true)?;
        Ok(Self::new(Source::Handover(AsyncDatagram::from_std(
            socket,
        )?)))
    }

    fn new(source: Source) -> Self {
        RequestCounter {
            source,
            counts: Mutex::default(),
            start: Instant::now(),
            worker_user: AtomicU32::new(0),
        }
    }

    pub(crate) fn set_worker_user(&self, user: u32) {
        self.worker_user.store(user, Ordering::Relaxed);
    }

    /// `None` until there is a socket.
    pub(crate) fn addresses(&self) -> Option<Vec<SocketAddr>> {
        Some(self.counts.lock().as_ref()?.addresses())
    }

    pub(crate) fn history(&self, address: SocketAddr) -> Option<RequestHistory> {
        self.counts.lock().as_ref()?.history(address, self.now_ms())
    }

    fn now_ms(&self) -> u64 {
        (self.start.elapsed() + HEAD_START).as_millis() as u64
    }

    /// Never returns.
    pub(crate) async fn run(&self) {
        let handover = match &self.source {
            Source::Own(socket) => return self.count(socket).await,
            Source::Handover(handover) => handover,
        };
        let mut socket = next_socket(handover).await;
        loop {
            tokio::select! {
                () = self.count(&socket) => {}
                next = next_socket(handover) => socket = next,
            }
        }
    }

    /// Never returns.
    async fn count(&self, socket: &UnixDatagram) {
        self.counts.lock().get_or_insert_with(|| {
            // These reports have waited for an unknown time.
            for _ in 0..MAX_BATCH {
                if recv(socket, &mut [0], RECEIVE).is_err() {
                    break;
                }
            }
            RequestCounts::default()
        });
        loop {
            if let Some(counts) = &mut *self.counts.lock() {
                counts.forget_old(self.now_ms());
            }
            if let Ok(Err(error)) = timeout(CLEANUP_INTERVAL, self.receive(socket)).await {
                tracing::debug!(%error, "cannot receive the reports of nginx");
                sleep(CLEANUP_INTERVAL).await;
            }
        }
    }

    /// Returns only after an error.
    async fn receive(&self, socket: &UnixDatagram) -> io::Result<()> {
        let setting = fs::read_to_string(QUEUE_SETTING).unwrap_or_default();
        let queue = setting.trim().parse().unwrap_or(10).clamp(1, MAX_QUEUE);
        // A sudden load of up to a thousand requests a second loses no report.
        let longest = MAX_PAUSE.min(MIN_PAUSE * queue);
        let mut pause = longest;
        loop {
            match self.read_batch(socket)? {
                0 if pause == longest => {
                    // Only now is the socket registered. While it is, each report wakes the daemon.
                    let registered = AsyncDatagram::from_std(socket.try_clone()?)?;
                    registered.readable().await?;
                    continue;
                }
                count if count > queue / 2 => pause = MIN_PAUSE.max(pause / 4),
                count if count <= queue / 4 => pause = longest.min(pause * 2),
                _ => {}
            }
            sleep(pause).await;
        }
    }

    /// Returns the number of reports.
    fn read_batch(&self, socket: &UnixDatagram) -> io::Result<u32> {
        let own_user = geteuid().as_raw();
        let now_ms = self.now_ms();
        let trusted = [0, own_user, self.worker_user.load(Ordering::Relaxed)];
        let mut counts = self.counts.lock();
        let counts = counts.get_or_insert_default();
        let mut line = [0; 1_024];
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmCredentials(1))];
        for count in 0..MAX_BATCH {
            let mut control = RecvAncillaryBuffer::new(&mut space);
            let buffers = &mut [IoSliceMut::new(&mut line)];
            let length = match recvmsg(socket, buffers, &mut control, RECEIVE) {
                Err(Errno::WOULDBLOCK) => return Ok(count),
                received => received?.bytes,
            };
            let is_trusted = control.drain().any(|message| {
                matches!(message, RecvAncillaryMessage::ScmCredentials(sender) if trusted.contains(&sender.uid.as_raw()))
            });
            if is_trusted && let Ok(line) = str::from_utf8(&line[..length]) {
                counts.add_line(line, now_ms);
            }
        }
        Ok(MAX_BATCH)
    }
}

/// Waits for [`hand_over`].
async fn next_socket(handover: &AsyncDatagram) -> UnixDatagram {
    let receive = || {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        let mut byte = [0];
        let buffers = &mut [IoSliceMut::new(&mut byte)];
        recvmsg(handover, buffers, &mut control, RECEIVE)?;
        let socket = control.drain().find_map(|message| match message {
            RecvAncillaryMessage::ScmRights(mut sockets) => sockets.next(),
            _ => None,
        });
        prepare(socket.ok_or(io::ErrorKind::InvalidData)?.into())
    };
    loop {
        match handover.async_io(Interest::READABLE, receive).await {
            Ok(socket) => return socket,
            Err(error) => {
                tracing::debug!(%error, "cannot take over the socket for the reports of nginx");
                sleep(CLEANUP_INTERVAL).await;
            }
        }
    }
}
