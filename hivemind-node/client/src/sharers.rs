//! Tells whether other processes have registered the same instance, such as the old and the new
//! process of a reload.
//!
//! The registry has one entry for all of them, so only the last one may remove it. Processes that
//! serve one endpoint share a network namespace. Each binds a numbered *slot* there: an abstract
//! Unix socket, which needs no file, and which the kernel frees after a kill.
//!
//! A process joins or leaves while it has bound the name `turn`. So no removal overtakes a
//! registration, and all processes get the same revision, which the removal needs.
//!
//! `_sharers.py` of the Python client uses the same names. Without abstract sockets, each process
//! counts as the last one.

use std::fmt::Display;
use std::io;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use data_encoding::HEXLOWER;
use ring::digest::{SHA256, digest};
use tokio::time::{Instant, sleep};

use crate::{ClientError, Revision};

const SLOTS: u16 = 1024;
/// A process that is paused during its turn holds up the others for this long.
const MAX_WAIT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The part of this process in an instance. Dropping it leaves without a removal.
pub(crate) struct Share {
    names: Names,
    slot: Option<(u16, UnixDatagram)>,
}

impl Share {
    /// Runs `register`, and returns its revision.
    pub(crate) async fn join(
        service: &str,
        instance: &str,
        endpoint: &str,
        register: impl Future<Output = Result<Revision, ClientError>>,
    ) -> Result<(Self, Revision), ClientError> {
        let hash = digest(
            &SHA256,
            format!("{service}/{instance}/{endpoint}").as_bytes(),
        );
        let names = Names {
            prefix: format!("hivemind/instance/{}/", HEXLOWER.encode(hash.as_ref())),
        };
        let _turn = names.wait_for_turn().await;
        let slot = (0..SLOTS).find_map(|number| Some((number, names.bind(number).ok()?)));
        let revision = register.await?;
        Ok((Share { names, slot }, revision))
    }

    /// Runs `remove` unless another process has the instance.
    pub(crate) async fn leave(
        self,
        remove: impl Future<Output = Result<(), ClientError>>,
    ) -> Result<(), ClientError> {
        let Share { names, slot } = self;
        let _turn = names.wait_for_turn().await;
        // A child that has just been forked can still have the own slot.
        let own = slot.as_ref().map(|(number, _)| *number);
        drop(slot);
        if (0..SLOTS).any(|number| Some(number) != own && names.is_bound(number)) {
            return Ok(());
        }
        remove.await
    }
}

/// The abstract sockets of one instance.
struct Names {
    prefix: String,
}

impl Names {
    fn address(&self, name: impl Display) -> io::Result<SocketAddr> {
        SocketAddr::from_abstract_name(format!("{}{name}", self.prefix))
    }

    fn bind(&self, name: impl Display) -> io::Result<UnixDatagram> {
        UnixDatagram::bind_addr(&self.address(name)?)
    }

    /// The turn lasts until the result is dropped. `None`: the caller goes on without one.
    async fn wait_for_turn(&self) -> Option<UnixDatagram> {
        let until = Instant::now() + MAX_WAIT;
        loop {
            match self.bind("turn") {
                Err(error)
                    if error.kind() == io::ErrorKind::AddrInUse && Instant::now() < until =>
                {
                    sleep(POLL_INTERVAL).await
                }
                turn => return turn.ok(),
            }
        }
    }

    fn is_bound(&self, name: impl Display) -> bool {
        self.address(name)
            .and_then(|address| UnixDatagram::unbound()?.connect_addr(&address))
            .is_ok()
    }
}
