//! The position of a contender in the wait queue for a lock. The wait queue only says when an
//! attempt is useful: the log decides which one gets the lock.

use std::time::Duration;

use hivemind_api::LockTurn;
use hivemind_records::Wanted;
use tokio::time::timeout;

use super::table::Contender;
use crate::registry_names::registry;
use crate::waiter::Waiter;
use crate::{ClientError, HttpClient, routes};

/// What a contender learns from the wait queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum QueueStatus {
    /// It should try to take the lock.
    Ready,
    /// Another client has the lock, or has come earlier.
    Waiting,
    /// It has no position, for example on a ship whose region is ashore. It must try whenever the lock changes.
    NotQueued,
}

pub(crate) enum QueueEntry {
    AtNode(Box<Waiter>),
    OverHttp {
        http: HttpClient,
        route: routes::Route,
        ticket: Option<u64>,
    },
}

impl QueueEntry {
    pub(crate) fn new(contender: &Contender, id: u128) -> Self {
        let Contender { client, name, .. } = contender;
        match client.http() {
            Some(http) => {
                let route = routes::lock_turn(name)
                    .in_region(&client.region)
                    .with("waiter", format!("{id:032x}"));
                QueueEntry::OverHttp {
                    http: http.clone(),
                    route,
                    ticket: None,
                }
            }
            None => {
                let wanted = Wanted::Key {
                    table: registry(),
                    key: name.lease_key(),
                };
                QueueEntry::AtNode(Box::new(Waiter::resume(client, wanted, id, None)))
            }
        }
    }

    /// Waits for the turn, at most for `limit`. The first call only gets a ticket, with which the
    /// position outlasts a node. Cancel safe.
    pub(crate) async fn wait(&mut self, limit: Duration) -> Result<QueueStatus, ClientError> {
        match self.ask(limit).await {
            Ok(true) => Ok(QueueStatus::Ready),
            Ok(false) => Ok(QueueStatus::Waiting),
            Err(error) if error.is_temporary() => Err(error),
            // If the refusal also concerns the lock, the attempt to take it reports that.
            Err(_) => Ok(QueueStatus::NotQueued),
        }
    }

    async fn ask(&mut self, limit: Duration) -> Result<bool, ClientError> {
        match self {
            QueueEntry::AtNode(waiter) if waiter.ticket().is_none() => waiter.ask(false).await,
            QueueEntry::AtNode(waiter) => {
                timeout(limit, waiter.ask(true)).await.unwrap_or(Ok(false))
            }
            QueueEntry::OverHttp {
                http,
                route,
                ticket,
            } => {
                let route = match *ticket {
                    Some(ticket) => route
                        .clone()
                        .with("ticket", ticket)
                        .waiting(limit.max(Duration::from_millis(1))),
                    None => route.clone(),
                };
                let turn: LockTurn = http.call(&route.get()).await?;
                *ticket = Some(turn.ticket);
                Ok(turn.has_come)
            }
        }
    }
}
