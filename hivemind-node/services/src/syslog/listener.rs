//! Receives syslog messages on a local socket. It has a thread of its own, because the disk may be
//! slow.

use std::fs::{self, DirBuilder};
use std::io;
use std::net::{Shutdown, UdpSocket};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _, PermissionsExt as _};
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, TryRecvError, sync_channel};
use std::time::Duration;

use hivemind_base::net::with_ipv4_fallback;
use hivemind_base::supervisor::TaskOwner as _;
use hivemind_core::problem::ProblemKind;
use hivemind_runtime::NodeHandle;
use rustix::fs::{Mode, OFlags};
use socket2::SockRef;
use tokio::sync::watch;
use tokio::task::{JoinError, spawn_blocking};
use tokio::time::Instant;

use super::Counters;
use super::message::SyslogMessage;
use super::outbox::{Outbox, SharedOutbox};
use super::settings::{SourceAddress, SyslogSource};

/// The maximum size of a message, which is more than UDP allows. [`CUT_MARK`] replaces the rest of
/// a longer one.
const MAX_MESSAGE: usize = 64 << 10;
const CUT_MARK: &[u8] = b" [cut by hivemind]";
/// How many bytes the system keeps while this thread is busy.
const BUFFER_BYTES: usize = 4 << 20;
/// How often the thread looks whether it must stop, and makes the last messages durable.
const INTERVAL: Duration = Duration::from_millis(500);
/// The pause before a socket is opened again.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub(super) struct Listener {
    address: SourceAddress,
    domain: String,
    node: NodeHandle,
    outbox: Arc<SharedOutbox>,
    counters: Arc<Counters>,
    /// The number of messages that were lost since the last one that was kept.
    lost: u64,
}

enum Socket {
    /// With the inode of its file.
    Unix(UnixDatagram, u64),
    Udp(UdpSocket),
}

impl Listener {
    pub(super) fn new(
        source: SyslogSource,
        node: NodeHandle,
        outbox: Arc<SharedOutbox>,
        counters: Arc<Counters>,
    ) -> Self {
        Listener {
            address: source.address,
            domain: source.domain,
            node,
            outbox,
            counters,
            lost: 0,
        }
    }

    /// Receives messages until the sender of `stop` is dropped, and then keeps the waiting ones
    /// too.
    pub(super) async fn run_supervised(self, mut stop: watch::Receiver<()>) {
        let mut supervisor = self
            .node
            .supervisor(&format!("receives syslog messages at {}", self.address));
        while supervisor
            .must_restart(self.clone().run_on_thread(stop.clone()), stop.changed())
            .await
        {}
    }

    async fn run_on_thread(mut self, mut stop: watch::Receiver<()>) {
        let (stopper, stopped) = sync_channel(0);
        let mut thread = spawn_blocking(move || self.run(&stopped));
        let ended = tokio::select! {
            ended = &mut thread => ended,
            _ = stop.changed() => {
                drop(stopper);
                thread.await
            }
        };
        if let Err(Ok(panic)) = ended.map_err(JoinError::try_into_panic) {
            std::panic::resume_unwind(panic);
        }
    }

    fn run(&mut self, stop: &Receiver<()>) {
        loop {
            let result = Socket::open(&self.address).and_then(|socket| {
                self.report("socket", None);
                self.receive(&socket, stop)
            });
            let error = match result {
                Ok(()) if stop.try_recv() == Err(TryRecvError::Empty) => continue,
                Ok(()) => return,
                Err(error) => error,
            };
            self.report(
                "socket",
                Some(format!(
                    "cannot receive syslog messages at {}: {error}; check the directory of the \
                     socket, and `syslog.listen` in node.toml",
                    self.address
                )),
            );
            if stop.recv_timeout(RETRY_PAUSE) == Err(RecvTimeoutError::Disconnected) {
                return;
            }
        }
    }

    /// Receives messages until the thread must stop, or the socket has lost its file.
    fn receive(&mut self, socket: &Socket, stop: &Receiver<()>) -> io::Result<()> {
        let mut buffer = vec![0; MAX_MESSAGE + 1];
        let mut last_sync = Instant::now();
        while stop.try_recv() == Err(TryRecvError::Empty) {
            match socket.receive(&mut buffer) {
                Ok(length) => {
                    Counters::add(&self.counters.received, 1);
                    self.keep(&buffer[..length]);
                }
                Err(error)
                    if matches!(
                        error.kind(),
                        io::ErrorKind::WouldBlock
                            | io::ErrorKind::TimedOut
                            | io::ErrorKind::Interrupted
                    ) => {}
                Err(error) => return Err(error),
            }
            if last_sync.elapsed() >= INTERVAL {
                self.report_lost();
                // A failure shows at the next message.
                let _ = self.outbox.with(Outbox::sync);
                last_sync = Instant::now();
                if socket.has_lost_file(&self.address) {
                    break;
                }
            }
        }
        // What programs have sent before is kept too.
        socket.stop_waiting()?;
        while let Ok(length @ 1..) = socket.receive(&mut buffer) {
            Counters::add(&self.counters.received, 1);
            self.keep(&buffer[..length]);
        }
        let _ = self.outbox.with(Outbox::sync);
        Ok(())
    }

    /// Adds a message to the outbox.
    fn keep(&mut self, datagram: &[u8]) {
        self.report_lost();
        let cut =
            (datagram.len() > MAX_MESSAGE).then(|| [&datagram[..MAX_MESSAGE], CUT_MARK].concat());
        if self.lost > 0
            || !self.add(&SyslogMessage::parse(
                cut.as_deref().unwrap_or(datagram),
                self.node.wall_time(),
            ))
        {
            self.lost += 1;
            Counters::add(&self.counters.lost, 1);
        }
    }

    /// If messages were lost and there is capacity again, a message says how many.
    fn report_lost(&mut self) {
        if self.lost > 0 {
            let notice = format!(
                "hivemind lost messages of this host, because its outbox could not take them: {}",
                self.lost
            );
            if self.add(&SyslogMessage::own(notice, self.node.wall_time())) {
                self.lost = 0;
            }
        }
    }

    /// Returns whether the outbox has the message.
    fn add(&self, message: &SyslogMessage) -> bool {
        let event = serde_json::to_string(message).expect("its keys are strings");
        let problem = match self.outbox.add(&event) {
            Ok(true) => None,
            Ok(false) => Some(
                "the outbox is full, because the cluster has not accepted them for too long"
                    .to_owned(),
            ),
            Err(error) => Some(format!("the outbox cannot be written: {error}")),
        };
        let is_added = problem.is_none();
        let domain = &self.domain;
        self.report(
            "outbox",
            problem
                .map(|reason| format!("syslog messages of the domain {domain} are lost: {reason}")),
        );
        is_added
    }

    fn report(&self, part: &str, problem: Option<String>) {
        self.node.set_problems_of(
            &format!("syslog {part} {}", self.domain),
            ProblemKind::Region,
            problem,
        );
    }
}

impl Socket {
    fn open(address: &SourceAddress) -> io::Result<Self> {
        match address {
            SourceAddress::Unix(path) => {
                if let Some(folder) = path.parent().filter(|folder| !folder.exists()) {
                    DirBuilder::new().create(folder)?;
                    // The umask of a service would keep other users out.
                    fs::set_permissions(folder, fs::Permissions::from_mode(0o755))?;
                }
                remove_unused(path)?;
                let socket = UnixDatagram::bind(path)?;
                permit_all(path)?;
                socket.set_read_timeout(Some(INTERVAL))?;
                Ok(Socket::Unix(socket, fs::symlink_metadata(path)?.ino()))
            }
            SourceAddress::Udp(address) => {
                // `[::]` includes IPv4. `[::1]` does not, so its port on 127.0.0.1 may belong to
                // another source.
                let address = if address.ip().is_unspecified() {
                    with_ipv4_fallback(*address)
                } else {
                    *address
                };
                let socket = UdpSocket::bind(address)?;
                SockRef::from(&socket).set_recv_buffer_size(BUFFER_BYTES)?;
                socket.set_read_timeout(Some(INTERVAL))?;
                Ok(Socket::Udp(socket))
            }
        }
    }

    fn has_lost_file(&self, address: &SourceAddress) -> bool {
        let (Socket::Unix(_, inode), SourceAddress::Unix(path)) = (self, address) else {
            return false;
        };
        !fs::symlink_metadata(path).is_ok_and(|found| found.ino() == *inode)
    }

    /// From now on, a read fails if no message waits. Senders to a Unix socket get an error instead
    /// of losing their message.
    fn stop_waiting(&self) -> io::Result<()> {
        match self {
            Socket::Unix(socket, _) => socket
                .shutdown(Shutdown::Read)
                .and_then(|()| socket.set_nonblocking(true)),
            Socket::Udp(socket) => socket.set_nonblocking(true),
        }
    }

    fn receive(&self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Socket::Unix(socket, _) => socket.recv(buffer),
            Socket::Udp(socket) => socket.recv(buffer),
        }
    }
}

/// Lets every program use a socket. If the path leads to another file meanwhile, that file does not
/// change.
fn permit_all(path: &Path) -> io::Result<()> {
    let socket = rustix::fs::open(
        path,
        OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC,
        Mode::empty(),
    )?;
    let by_descriptor = format!("/proc/self/fd/{}", socket.as_raw_fd());
    if !fs::metadata(&by_descriptor)?.file_type().is_socket() {
        return Err(io::Error::other("another program has replaced the socket"));
    }
    fs::set_permissions(by_descriptor, fs::Permissions::from_mode(0o666))
}

/// Removes the socket of a process that has ended, but no other file.
fn remove_unused(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
        Ok(found) if !found.file_type().is_socket() => Err(io::Error::new(
            io::ErrorKind::AlreadyExists,
            "the file exists, and is not a socket",
        )),
        Ok(_) if UnixDatagram::unbound()?.connect(path).is_ok() => Err(io::Error::new(
            io::ErrorKind::AddrInUse,
            "another program uses this socket",
        )),
        Ok(_) => fs::remove_file(path),
    }
}
