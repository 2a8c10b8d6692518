//! Waits in a wait queue at a voter, which wakes one waiter for each record or free lock.

use hivemind_records::{Ticket, Wanted, requests};
use hivemind_types::wire::region::RegionName;
use tokio::runtime::Handle;

use crate::sending::Requests as _;
use crate::unique_id::unique_id;
use crate::{ClientError, Consistency, RegionClient};

/// Whether this client can join a wait queue. Otherwise it must watch for changes, and wakes at
/// each one.
pub fn has_wait_queues(client: &RegionClient) -> bool {
    let Some(view) = client.node().ok().and_then(|node| node.view()) else {
        return false;
    };
    let state = &view.cluster_state;
    let is_region_aboard = || {
        let found = RegionName::new(&client.region)
            .ok()
            .and_then(|name| state.region(&name));
        found.is_some_and(|(_, region)| state.ship_of_region(region).is_some())
    };
    // A position ashore would use the link of an idle ship, and its turn would hold up the others.
    !state.is_aboard(view.node) || is_region_aboard()
}

/// A position in a wait queue. If this is dropped before its turn, the position is given up.
#[derive(Debug)]
pub struct Waiter {
    client: RegionClient,
    wanted: Wanted,
    id: u128,
    ticket: Option<Ticket>,
    /// Whether a voter may still give it a turn.
    is_queued: bool,
}

impl Waiter {
    /// A waiter that joins the wait queue with its first query.
    pub fn new(client: &RegionClient, wanted: Wanted) -> Self {
        Waiter::resume(client, wanted, unique_id(), None)
    }

    /// Continues the wait of an earlier request. Waiters with the same `id` share one position, and
    /// get their turn together.
    pub fn resume(client: &RegionClient, wanted: Wanted, id: u128, ticket: Option<Ticket>) -> Self {
        Waiter {
            client: client.clone(),
            wanted,
            id,
            ticket,
            is_queued: false,
        }
    }

    /// Whether its turn has come. It can `wait` for that, but not for long.
    /// If its attempt fails, it asks again from the same position. Cancel safe.
    ///
    /// # Errors
    /// [`ClientError::Unsupported`] unless the client [has wait queues](has_wait_queues), or the
    /// error of the query.
    pub async fn ask(&mut self, wait: bool) -> Result<bool, ClientError> {
        if !has_wait_queues(&self.client) {
            return Err(ClientError::Unsupported);
        }
        self.is_queued = true;
        let query = requests::AwaitTurn {
            wanted: self.wanted.clone(),
            waiter: self.id,
            ticket: self.ticket,
            wait,
        };
        let turn = self.client.read(query, Consistency::Stale).await?;
        self.ticket = Some(turn.ticket);
        self.is_queued = !turn.has_come;
        Ok(turn.has_come)
    }

    /// The number by which a voter knows it.
    pub fn id(&self) -> u128 {
        self.id
    }

    /// Its position according to the last response.
    pub fn ticket(&self) -> Option<Ticket> {
        self.ticket
    }

    /// After a turn: it stands behind all others when it asks again.
    pub(crate) fn go_to_end(&mut self) {
        self.ticket = None;
    }

    /// Leaves the position to a request that will [resume](Waiter::resume) the wait.
    pub fn detach(mut self) {
        self.is_queued = false;
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        if self.is_queued
            && let Ok(runtime) = Handle::try_current()
        {
            let client = self.client.clone();
            let leave = requests::LeaveWaitQueue {
                wanted: self.wanted.clone(),
                waiter: self.id,
            };
            // Not supervised: it ends with its query. If that fails, the position expires.
            runtime.spawn(async move { client.read(leave, Consistency::Stale).await });
        }
    }
}
