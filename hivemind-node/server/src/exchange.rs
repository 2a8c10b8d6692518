//! What the request pipeline shares with the router, or with the API of a role, during one request.

use std::sync::Arc;

use super::app_state::AppState;
use super::body::Upload;
use super::client_addr::ClientAddr;
use super::connection_slot::ConnectionSlot;
use super::request_log::ChangeMark;

/// Where a request comes from, and how far it has got.
pub(super) struct Exchange<'a> {
    pub(super) app: &'a Arc<AppState>,
    pub(super) slot: &'a Arc<ConnectionSlot>,
    pub(super) client: ClientAddr,
    pub(super) upload: Upload,
    pub(super) change: ChangeMark,
}
