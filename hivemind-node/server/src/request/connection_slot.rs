//! Limits the open connections. A connection that waits or streams has a slot for streams instead
//! of one for connections, so thousands of watchers leave capacity for other clients.

use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hivemind_api::model::ApiErrorKind;
use hivemind_net::{FairSlotPool, PoolSlot};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use super::region_clients::LastRegion;
use crate::api_error::ApiError;
use crate::client_addr::ClientAddr;
use crate::limits::open_connections::{OpenConnection, OpenConnections, STALL_POLL};
use crate::state::AppState;

/// Limits the open connections of one listener. The limits are separate, so remote clients cannot
/// block operators on the Unix socket.
pub(crate) struct ConnectionLimiter {
    /// See [`OpenConnection::listener`].
    listener: usize,
    slots: Arc<Semaphore>,
    /// Notified when the last slot is taken.
    filled: Notify,
    /// Limits each client network, if other computers can connect.
    by_network: Option<FairSlotPool<IpAddr>>,
    connections: Arc<OpenConnections>,
}

/// What a connection holds. It is free again when this is dropped.
enum Permit {
    Connection {
        _slot: OwnedSemaphorePermit,
        _network_slot: Option<PoolSlot<IpAddr>>,
    },
    Stream {
        _slot: PoolSlot<IpAddr>,
    },
}

impl ConnectionLimiter {
    /// `per_network`: the connections that one client network may have, if other computers can
    /// connect.
    pub(crate) fn new(app: &AppState, per_network: Option<usize>) -> Arc<Self> {
        let max = app.settings.limits.connections.max(1);
        let connections = Arc::clone(&app.connections);
        let by_network = per_network.map(|share| FairSlotPool::new(max, share));
        Arc::new(ConnectionLimiter {
            listener: connections.add_listener(),
            slots: Arc::new(Semaphore::new(max)),
            filled: Notify::new(),
            by_network,
            connections,
        })
    }

    /// Waits until one more connection may be open. Returns `None` if the client's network has as
    /// many connections as it may.
    pub(crate) async fn admit(
        self: &Arc<Self>,
        network: Option<IpAddr>,
    ) -> Option<Arc<ConnectionSlot>> {
        let permit = Mutex::new(self.permit(network).await?);
        Some(Arc::new(ConnectionSlot {
            connection: self.connections.add(self.listener, network),
            limiter: Arc::clone(self),
            permit,
            last_region: LastRegion::default(),
        }))
    }

    /// A stalled connection is closed if that frees capacity.
    async fn permit(&self, network: Option<IpAddr>) -> Option<Permit> {
        let is_own = |connection: &OpenConnection| {
            connection.listener == self.listener && connection.stream_client().is_none()
        };
        let slot = loop {
            // A search among thousands of connections is worth it only after a wait.
            if let Ok(slot) = timeout(STALL_POLL, Arc::clone(&self.slots).acquire_owned()).await {
                break slot.expect("the semaphore is never closed");
            }
            if let Some(slot) = self
                .connections
                .take_slot(|| Arc::clone(&self.slots).try_acquire_owned().ok(), is_own)
                .await
            {
                break slot;
            }
        };
        self.note_slot_taken();
        let network_slot = match self.by_network.as_ref().zip(network) {
            Some((pool, client)) => Some(
                self.connections
                    .take_slot(
                        || pool.try_acquire(client),
                        |other| is_own(other) && other.network == network,
                    )
                    .await?,
            ),
            None => None,
        };
        Some(Permit::Connection {
            _slot: slot,
            _network_slot: network_slot,
        })
    }

    fn free_permit(&self, network: Option<IpAddr>) -> Option<Permit> {
        let network_slot = match self.by_network.as_ref().zip(network) {
            Some((pool, client)) => Some(pool.try_acquire(client)?),
            None => None,
        };
        let slot = Arc::clone(&self.slots).try_acquire_owned().ok()?;
        self.note_slot_taken();
        Some(Permit::Connection {
            _slot: slot,
            _network_slot: network_slot,
        })
    }

    fn note_slot_taken(&self) {
        if self.slots.available_permits() == 0 {
            self.filled.notify_waiters();
        }
    }
}

/// The slot of one open connection within the limits.
pub(crate) struct ConnectionSlot {
    pub(crate) last_region: LastRegion,
    pub(crate) connection: Arc<OpenConnection>,
    limiter: Arc<ConnectionLimiter>,
    permit: Mutex<Permit>,
}

impl ConnectionSlot {
    fn permit(&self) -> MutexGuard<'_, Permit> {
        self.permit.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn is_stream(&self) -> bool {
        matches!(*self.permit(), Permit::Stream { .. })
    }

    /// Whether new connections must wait for a slot.
    pub(crate) fn is_listener_full(&self) -> bool {
        self.limiter.slots.available_permits() == 0
    }

    /// Waits until that is so, at least for a moment.
    pub(crate) async fn until_listener_is_full(&self) {
        // It gets all notifications from now on, so none is lost after the check.
        let filled = self.limiter.filled.notified();
        if !self.is_listener_full() {
            filled.await;
        }
    }

    /// Exchanges the slot for one of the streams, because the request is going to wait.
    pub(crate) fn become_stream(&self, app: &AppState, client: ClientAddr) -> Result<(), ApiError> {
        if !self.is_stream() {
            let detail = "too many open event streams and long polls; close some, or raise the limit of open files of the node";
            let slot = app
                .streams
                .take(client)
                .ok_or_else(|| ApiError::new(ApiErrorKind::TooMany, detail).retry_after(10))?;
            self.exchange(Permit::Stream { _slot: slot }, Some(client));
        }
        Ok(())
    }

    /// Gives the slot of a stream back if one for a connection is free. Otherwise it stays for the
    /// next request, which probably waits too.
    pub(crate) fn end_stream(&self) {
        if let Some(permit) = self
            .is_stream()
            .then(|| self.limiter.free_permit(self.connection.network))
            .flatten()
        {
            self.exchange(permit, None);
        }
    }

    /// Waits for the slot of a connection, because the request does not wait.
    pub(crate) async fn become_connection(&self) -> Result<(), ApiError> {
        if self.is_stream() {
            let too_many = || {
                ApiError::new(
                    ApiErrorKind::TooMany,
                    "too many connections from this address",
                )
                .retry_after(1)
            };
            self.exchange(
                self.limiter
                    .permit(self.connection.network)
                    .await
                    .ok_or_else(too_many)?,
                None,
            );
        }
        Ok(())
    }

    fn exchange(&self, permit: Permit, stream_client: Option<ClientAddr>) {
        *self.permit() = permit;
        self.connection.set_stream_client(stream_client);
    }
}
