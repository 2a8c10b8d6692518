//! Sends the requests of a turn to the daemon, until it replies.

use std::time::Duration;

use hivemind_pki::random_bytes;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use super::turn::Options;
use crate::rollout_messages::{
    Action, Observation, RolloutReply, RolloutRequest, Scope, ServiceState, WatchRequest,
};
use crate::runs::executor_message::FromExecutor;

/// A request without a reply is sent again after this time.
pub(super) const REPEAT_AFTER: Duration = Duration::from_secs(10);
/// This gives the daemon two minutes for a restart.
const ATTEMPTS: u32 = 12;

/// The executor's end, for one turn.
pub(in crate::runs) struct DaemonLink {
    last: RolloutRequest,
    reboots: bool,
    requests: mpsc::Sender<FromExecutor>,
    replies: mpsc::Receiver<RolloutReply>,
    /// Changes with each new connection of the daemon.
    connections: watch::Receiver<()>,
    has_restarted: bool,
}

impl DaemonLink {
    pub(in crate::runs) fn new(
        options: &Options,
        requests: mpsc::Sender<FromExecutor>,
        replies: mpsc::Receiver<RolloutReply>,
        connections: watch::Receiver<()>,
    ) -> Self {
        DaemonLink {
            last: RolloutRequest {
                nonce: options.nonce,
                // A reply to a former process of this turn may still arrive.
                number: u64::from(u32::from_le_bytes(random_bytes())) << 16,
                run: options.run,
                service: options.service.clone(),
                action: Action::Read,
                scope: Scope::default(),
            },
            reboots: options.reboots,
            requests,
            replies,
            connections,
            has_restarted: false,
        }
    }

    /// Whether the daemon has connected again since the last call.
    pub(super) fn has_restarted(&mut self) -> bool {
        std::mem::take(&mut self.has_restarted)
    }

    pub(super) async fn observe(&mut self, request: WatchRequest) -> Result<Observation, String> {
        let state = self.ask(Action::Observe(request), Scope::default()).await?;
        Ok(state.observation.unwrap_or_default())
    }

    /// The daemon carries out the actions in order, also if this future is dropped. The error is
    /// for people.
    pub(super) async fn ask(
        &mut self,
        action: Action,
        scope: Scope,
    ) -> Result<ServiceState, String> {
        self.last.number += 1;
        self.last.action = action;
        for _ in 0..ATTEMPTS {
            self.has_restarted |= self.connections.borrow_and_update().has_changed();
            // A full queue is like a lost request.
            let _ = self.requests.try_send(FromExecutor::Turn {
                request: self.last.clone(),
                scope: scope.clone(),
                reboots: self.reboots,
            });
            loop {
                let reply = tokio::select! {
                    biased;
                    Ok(()) = self.connections.changed() => {
                        self.has_restarted = true;
                        break;
                    }
                    reply = timeout(REPEAT_AFTER, self.replies.recv()) => reply,
                };
                match reply {
                    Ok(Some(reply)) if reply.number == self.last.number => return reply.state,
                    Ok(Some(_)) => {}
                    Ok(None) | Err(_) => break,
                }
            }
        }
        Err("the daemon of this host does not answer".to_owned())
    }
}
