//! The UDP socket of the endpoint.

use std::fmt;
use std::io::{self, IoSliceMut};
use std::net::{SocketAddr, UdpSocket};
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, ready};

use hivemind_base::net::create_socket;
use parking_lot::{Mutex, RwLock};
use quinn::udp::{RecvMeta, Transmit, UdpSocketState};
use quinn::{AsyncUdpSocket, UdpPoller};
use socket2::{Protocol, Type};
use tokio::io::Interest;
use tokio::net::UdpSocket as TokioSocket;
use tokio::sync::oneshot;

/// Requested size of the socket buffers, in bytes, for traffic bursts. The system may grant less.
const BUFFER_BYTES: usize = 2 << 20;

/// The number of quinn's 32 buffers that receive. With UDP GRO, each has 92 KiB, which take memory
/// only when they are used.
const USED_BUFFERS: usize = 8;

/// Opens the socket. A socket on `[::]` also receives IPv4, regardless of the system's default.
pub fn open(listen: SocketAddr) -> io::Result<UdpSocket> {
    let (socket, listen) = create_socket(listen, Type::DGRAM, Protocol::UDP)?;
    if listen.is_ipv6() {
        socket.set_only_v6(false)?;
    }
    socket.set_nonblocking(true)?;
    socket.set_recv_buffer_size(BUFFER_BYTES)?;
    socket.set_send_buffer_size(BUFFER_BYTES)?;
    socket.bind(&listen.into())?;
    Ok(socket.into())
}

/// A socket that can be closed while an endpoint uses it.
///
/// `Endpoint::rebind` could replace the socket instead. But quinn panics if a connection is reset
/// at that moment.
#[derive(Debug)]
pub(super) struct ClosableSocket {
    address: SocketAddr,
    state: UdpSocketState,
    socket: RwLock<Option<Arc<TokioSocket>>>,
    /// Also counts the references of current calls.
    weak: Weak<TokioSocket>,
    /// The dials that wait for a packet from an address.
    waiters: Mutex<Vec<(SocketAddr, oneshot::Sender<()>)>>,
}

impl ClosableSocket {
    /// Takes over a socket. Must be called within a tokio runtime.
    pub(super) fn new(socket: UdpSocket) -> io::Result<Self> {
        let address = socket.local_addr()?;
        let state = UdpSocketState::new((&socket).into())?;
        let socket = Arc::new(TokioSocket::from_std(socket)?);
        Ok(ClosableSocket {
            address,
            state,
            weak: Arc::downgrade(&socket),
            socket: RwLock::new(Some(socket)),
            waiters: Mutex::default(),
        })
    }

    /// Stops all sending and receiving, so that the endpoint looks to its peers like a crashed
    /// process. The port is free as soon as [`is_closed`](Self::is_closed).
    pub(super) fn close(&self) {
        self.socket.write().take();
        self.waiters.lock().clear();
    }

    /// Sends a packet outside any connection. It may be lost.
    pub(super) fn send_to(&self, address: SocketAddr, contents: &[u8]) {
        let _ = self.try_send(&Transmit {
            destination: self.mapped(address),
            ecn: None,
            contents,
            segment_size: None,
            src_ip: None,
        });
    }

    /// The receiver is ready when a packet comes from `address`, or the socket is closed.
    pub(super) fn next_packet_from(&self, address: SocketAddr) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        let mut waiters = self.waiters.lock();
        waiters.retain(|(_, waiter)| !waiter.is_closed());
        if self.open_socket().is_some() {
            waiters.push((self.mapped(address), sender));
        }
        receiver
    }

    /// An address in the family of this socket.
    fn mapped(&self, address: SocketAddr) -> SocketAddr {
        match address {
            SocketAddr::V4(v4) if self.address.is_ipv6() => {
                (v4.ip().to_ipv6_mapped(), v4.port()).into()
            }
            _ => address,
        }
    }

    pub(super) fn is_closed(&self) -> bool {
        self.weak.strong_count() == 0
    }

    fn open_socket(&self) -> Option<Arc<TokioSocket>> {
        self.socket.read().clone()
    }

    fn poll_packets(
        &self,
        cx: &mut Context<'_>,
        bufs: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let Some(socket) = self.open_socket() else {
            return Poll::Pending;
        };
        let mut count = 0;
        while count == 0 {
            ready!(socket.poll_recv_ready(cx))?;
            // An error is about one earlier packet, and must not end the endpoint.
            let _ = socket.try_io(Interest::READABLE, || {
                count = self.state.recv((&*socket).into(), bufs, meta)?;
                // An unused buffer shows that the socket is empty. Telling tokio so saves the
                // system call that would find nothing.
                if count < bufs.len() {
                    Err(io::ErrorKind::WouldBlock.into())
                } else {
                    Ok(())
                }
            });
        }
        Poll::Ready(Ok(count))
    }
}

impl AsyncUdpSocket for ClosableSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(WritablePoller {
            socket: self,
            pending: None,
        })
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        let Some(socket) = self.open_socket() else {
            return Ok(());
        };
        socket.try_io(Interest::WRITABLE, || {
            self.state.send((&*socket).into(), transmit)
        })
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        bufs: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let used = bufs.len().min(USED_BUFFERS);
        let count = ready!(self.poll_packets(cx, &mut bufs[..used], meta))?;
        // Dropping a sender wakes its receiver.
        self.waiters.lock().retain(|(address, waiter)| {
            !waiter.is_closed() && meta[..count].iter().all(|packet| packet.addr != *address)
        });
        Poll::Ready(Ok(count))
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.address)
    }

    fn max_transmit_segments(&self) -> usize {
        self.state.max_gso_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.state.gro_segments()
    }

    fn may_fragment(&self) -> bool {
        self.state.may_fragment()
    }
}

/// Waits until a [`ClosableSocket`] is writable. It only refers to the open socket during that
/// time.
struct WritablePoller {
    socket: Arc<ClosableSocket>,
    pending: Option<Writable>,
}

type Writable = Pin<Box<dyn Future<Output = io::Result<()>> + Send + Sync>>;

impl fmt::Debug for WritablePoller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WritablePoller").finish_non_exhaustive()
    }
}

impl UdpPoller for WritablePoller {
    fn poll_writable(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Some(socket) = self.socket.open_socket() else {
            self.pending = None;
            return Poll::Ready(Ok(()));
        };
        // quinn asks before each packet, and the socket is almost always writable.
        if self.pending.is_none() && socket.try_io(Interest::WRITABLE, || Ok(())).is_ok() {
            return Poll::Ready(Ok(()));
        }
        let result = self
            .pending
            .get_or_insert_with(|| Box::pin(async move { socket.writable().await }))
            .as_mut()
            .poll(cx);
        if result.is_ready() {
            self.pending = None;
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::net::Ipv4Addr;
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn each_burst_is_received_whole_without_a_later_packet() {
        let sender = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let receiver = ClosableSocket::new(open((Ipv4Addr::LOCALHOST, 0).into()).unwrap()).unwrap();
        for burst in 1..=2 * USED_BUFFERS + 1 {
            for _ in 0..burst {
                sender.send_to(b"x", receiver.address).unwrap();
            }
            let mut received = 0;
            while received < burst {
                let mut buffers = [[0; 64]; 2 * USED_BUFFERS];
                let mut slices = buffers.each_mut().map(|buffer| IoSliceMut::new(buffer));
                let mut metas = [RecvMeta::default(); 2 * USED_BUFFERS];
                let next = poll_fn(|cx| receiver.poll_recv(cx, &mut slices, &mut metas));
                received += tokio::time::timeout(Duration::from_secs(20), next)
                    .await
                    .expect("the rest of the burst")
                    .unwrap();
            }
            assert_eq!(received, burst);
        }
    }

    #[tokio::test]
    async fn datagrams_that_were_sent_together_keep_their_boundaries() {
        const DATAGRAMS: usize = 8;
        const SIZE: usize = 1200;
        let open_socket = || {
            Arc::new(ClosableSocket::new(open((Ipv4Addr::LOCALHOST, 0).into()).unwrap()).unwrap())
        };
        let sender = open_socket();
        let receiver = open_socket();
        let contents = [7; DATAGRAMS * SIZE];
        let transmit = Transmit {
            destination: receiver.local_addr().unwrap(),
            ecn: None,
            contents: &contents,
            segment_size: Some(SIZE),
            src_ip: None,
        };
        let mut poller = sender.clone().create_io_poller();
        poll_fn(|cx| poller.as_mut().poll_writable(cx))
            .await
            .unwrap();
        sender.try_send(&transmit).unwrap();
        let mut received = 0;
        while received < DATAGRAMS {
            let mut buffer = [0; DATAGRAMS * SIZE];
            let mut metas = [RecvMeta::default()];
            let count = poll_fn(|cx| {
                receiver.poll_recv(cx, &mut [IoSliceMut::new(&mut buffer)], &mut metas)
            })
            .await
            .unwrap();
            assert_eq!((count, metas[0].stride), (1, SIZE));
            received += metas[0].len / SIZE;
        }
    }
}
