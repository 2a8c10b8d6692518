//! Sends the requests of a turn to the daemon, until it replies.

use std::time::Duration;

use hivemind_core::wire::run::{Rollout, RunId};
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::rollout_messages::{Action, RolloutReply, RolloutRequest, Scope, ServiceState};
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
}

impl DaemonLink {
    pub(in crate::runs) fn new(
        run: RunId,
        nonce: u128,
        rollout: &Rollout,
        requests: mpsc::Sender<FromExecutor>,
        replies: mpsc::Receiver<RolloutReply>,
    ) -> Self {
        DaemonLink {
            last: RolloutRequest {
                nonce,
                number: 0,
                run,
                service: rollout.service.clone(),
                action: Action::Read,
                scope: Scope::default(),
            },
            reboots: rollout.reboots,
            requests,
            replies,
        }
    }

    /// What the next requests are about.
    pub(super) fn scope(&self) -> &Scope {
        &self.last.scope
    }

    pub(super) fn set_scope(&mut self, scope: Scope) {
        self.last.scope = scope;
    }

    /// The daemon carries out the actions in order, also if this future is dropped. The error is
    /// for people.
    pub(super) async fn ask(&mut self, action: Action) -> Result<ServiceState, String> {
        self.last.number += 1;
        self.last.action = action;
        for _ in 0..ATTEMPTS {
            // A full queue is like a lost request.
            let _ = self.requests.try_send(FromExecutor::Turn {
                request: self.last.clone(),
                scope: self.last.scope.clone(),
                reboots: self.reboots,
            });
            while let Ok(Some(reply)) = timeout(REPEAT_AFTER, self.replies.recv()).await {
                if reply.number == self.last.number {
                    return reply.state;
                }
            }
        }
        Err("the daemon of this host does not answer".to_owned())
    }
}
