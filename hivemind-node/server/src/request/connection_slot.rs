//! What the requests of one connection share.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::region_clients::LastRegion;
use crate::api_error::ApiError;
use crate::client_addr::ClientAddr;
use crate::limits::admission::StreamPermit;
use crate::limits::open_connections::OpenConnection;
use crate::state::AppState;

/// One open connection, and what it holds of the limits.
pub(crate) struct ConnectionSlot {
    pub(crate) last_region: LastRegion,
    pub(crate) connection: Arc<OpenConnection>,
    /// The turns of its listener for requests with large bodies.
    uploads: Arc<Semaphore>,
    stream: Mutex<Option<StreamPermit>>,
}

impl ConnectionSlot {
    pub(crate) fn new(connection: Arc<OpenConnection>, uploads: Arc<Semaphore>) -> Self {
        ConnectionSlot {
            last_region: LastRegion::default(),
            connection,
            uploads,
            stream: Mutex::default(),
        }
    }

    pub(crate) fn is_stream(&self) -> bool {
        self.stream.lock().is_some()
    }

    /// Counts the request as a stream, because it is going to wait.
    pub(crate) fn become_stream(&self, app: &AppState, client: ClientAddr) -> Result<(), ApiError> {
        let mut stream = self.stream.lock();
        if stream.is_none() {
            *stream = Some(app.admission.admit_stream(client)?);
        }
        Ok(())
    }

    pub(crate) fn end_stream(&self) {
        *self.stream.lock() = None;
    }

    /// Waits until the request may have a large body. An untrusted client has a limit of its own,
    /// and must not take the turns of the others.
    pub(crate) async fn upload_turn(&self) -> Option<SemaphorePermit<'_>> {
        if !self.connection.is_trusted() {
            return None;
        }
        let turn = self.uploads.acquire().await;
        Some(turn.expect("the semaphore is never closed"))
    }
}
