//! Joining, leaving and stopping, as an application sees them.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::machine::{HaltReason, Phase};
use hivemind_core::printable::join_or;
use hivemind_core::view::View;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_sections::ServiceRegistry;
use hivemind_sections::catalog::ChangeRequest;
use thiserror::Error;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::timeout;

use super::other_members::committed;
use super::{Error, Node, NodeHandle, ServeError};
use crate::driver::StopReason;
use crate::enroll::remove_certificate;
use crate::event_queue::EventQueue;
use crate::seeds::Seed;

/// How long [`Node::run_until_signal`] lets the cluster keep the services of a node that restarts.
pub const DEFAULT_RESTART_GRACE: Duration = Duration::from_secs(60);

/// Maximum time to become a member. Elections and busy voters delay it by some seconds.
const JOIN_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum time to announce a restart.
const ANNOUNCE_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum time to transfer leadership. It normally takes one or two round trips.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum time for a node to notice that it has left.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);
/// The extra time for queued events at a shutdown. With the last report and the leave, it fits into
/// the 30 s of the systemd unit.
const SHUTDOWN_DELIVERY_TIMEOUT: Duration = Duration::from_secs(17);
/// Maximum number of addresses that an error lists.
const MAX_LISTED: usize = 4;

/// Why a node is not a member. Unless it has stopped, it continues to try.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum JoinError {
    /// No member of the cluster responds.
    #[error("no member of the cluster answers at {}; check that one of them runs, and that UDP packets reach it and come back", listed(.0))]
    NoAnswer(Vec<Seed>),
    /// Members respond, but the cluster does not decide.
    #[error(
        "members answer, but the cluster did not admit this node in time; run `hivemind doctor` on a voter to see whether a majority of the voters is running"
    )]
    NoDecision,
    /// The node has stopped, for example because the cluster refused it.
    #[error(transparent)]
    Stopped(#[from] StopReason),
}

fn listed(seeds: &[Seed]) -> String {
    let addresses: Vec<String> = seeds
        .iter()
        .take(MAX_LISTED)
        .map(ToString::to_string)
        .collect();
    join_or(&addresses, ", ", "its last known addresses")
}

/// Why the cluster did not confirm a change of a membership.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum MembershipError {
    /// The node is not a member now. Nothing changed.
    #[error("this node is not a member of the cluster now")]
    NotAMember,
    /// The cluster refused the change. Nothing changed.
    #[error("the cluster refused: {0}")]
    Refused(#[from] Refusal),
    /// No majority of the voters confirmed the change in time. It may still happen.
    #[error("no majority of the voters answered in time")]
    OutcomeUnknown,
    /// The node cannot leave, because this number of its queued events would never arrive. Nothing
    /// changed.
    #[error(
        "this host still has queued events ({0}); wait until they are delivered, and retry or drop the refused ones"
    )]
    QueuedEvents(u64),
    /// No host has this name. Nothing changed.
    #[error("no host `{0:.64}` was admitted; check the name")]
    UnknownMember(String),
    /// The removal could lose data, or stop a site. Nothing changed.
    #[error("{0}")]
    StillNeeded(String),
}

impl NodeHandle {
    /// Waits until the node is a member, and returns its view. After 30 s without success it
    /// returns the reason; the node then continues to try, and you can call this again.
    ///
    /// # Errors
    /// [`JoinError`].
    pub async fn joined(&self) -> Result<Arc<View>, JoinError> {
        let member = self.wait_for_status(|status| status.machine.phase == Phase::Member);
        match timeout(JOIN_TIMEOUT, member).await {
            // The view is published before the status.
            Ok(Some(_)) => match self.view() {
                Some(view) => Ok(view),
                None => Err(JoinError::NoDecision),
            },
            Ok(None) => Err(self.stopped().await.into()),
            Err(_) if self.status().transport.open == 0 => {
                Err(JoinError::NoAnswer(self.seeds.to_vec()))
            }
            Err(_) => Err(JoinError::NoDecision),
        }
    }

    /// Ends the node's membership. The node then stops with [`HaltReason::Left`]. To join again, it
    /// needs an empty data directory and a new token. An [ephemeral](Node::is_ephemeral) node only
    /// needs its token.
    ///
    /// It first waits up to 4 s for the delivery of its queued events, and does not leave if any
    /// remain.
    ///
    /// # Errors
    /// [`MembershipError`]. The node continues to run.
    pub async fn leave(&self) -> Result<(), MembershipError> {
        match EventQueue::of(self).flush().await {
            0 => self.end_membership().await,
            count => Err(MembershipError::QueuedEvents(count)),
        }
    }

    async fn end_membership(&self) -> Result<(), MembershipError> {
        let left = async { self.stopped().await == StopReason::Halted(HaltReason::Left) };
        let proposed = self
            .propose_for_this_node(|node| ControlOperation::Leave {
                node,
                reason: LeaveReason::Requested,
            })
            .await;
        match proposed {
            // The response may be lost when the voters close the connection of a node that has
            // left.
            Ok(()) | Err(MembershipError::OutcomeUnknown) => {
                match timeout(LEAVE_TIMEOUT, left).await {
                    Ok(true) => Ok(()),
                    Ok(false) | Err(_) => proposed,
                }
            }
            Err(error) => Err(error),
        }
    }

    /// Tells the cluster that this node restarts: its names and services stay in DNS until it
    /// returns, for at most `grace`.
    ///
    /// # Errors
    /// [`MembershipError`].
    pub async fn announce_restart(&self, grace: Duration) -> Result<(), MembershipError> {
        let announced = timeout(
            ANNOUNCE_TIMEOUT,
            self.propose_for_this_node(|node| ControlOperation::AnnounceRestart { node, grace }),
        )
        .await;
        announced.unwrap_or(Err(MembershipError::OutcomeUnknown))
    }

    /// Tells the cluster that the applications of this machine stop too, so that clients do not
    /// keep its instances. Call it before [`announce_restart`](Self::announce_restart). It needs
    /// the role `host`.
    pub async fn announce_shutdown(&self) {
        let Some(registry) = self.role_handle::<ServiceRegistry>() else {
            return;
        };
        let request = ChangeRequest {
            is_shutting_down: true,
            ..Default::default()
        };
        // If this fails, the instances leave the rotation when their ports close.
        drop(timeout(ANNOUNCE_TIMEOUT, registry.change(request)).await);
    }

    /// Transfers leadership to another voter if this node is the leader, so that the cluster need
    /// not wait for an election.
    pub async fn transfer_leadership(&self) {
        let status = self.status().machine;
        if status.phase != Phase::Member || status.leader != Some(status.node) {
            return;
        }
        match timeout(
            TRANSFER_TIMEOUT,
            self.propose(ControlOperation::TransferLeadership { target: None }),
        )
        .await
        {
            Ok(Outcome::Committed { .. }) => {
                tracing::info!("transferred leadership to another voter")
            }
            Ok(Outcome::Refused(Refusal::NoTransferTarget)) => {
                tracing::info!("there is no other voter to transfer leadership to")
            }
            Ok(Outcome::Refused(refusal)) => {
                tracing::warn!("cannot transfer leadership: {refusal}")
            }
            Ok(Outcome::OutcomeUnknown) | Err(_) => {
                tracing::warn!("the leadership transfer timed out")
            }
        }
    }

    async fn propose_for_this_node(
        &self,
        command: impl FnOnce(hivemind_core::ids::NodeId) -> ControlOperation,
    ) -> Result<(), MembershipError> {
        let status = self.status();
        if status.stopped.is_some() || status.machine.phase != Phase::Member {
            return Err(MembershipError::NotAMember);
        }
        committed(self.propose(command(status.machine.node)).await).map(drop)
    }
}

/// Removes the certificate of an ephemeral host if its admission ends. Its next start then uses the
/// join token again.
pub(super) async fn remove_certificate_when_gone(node: NodeHandle, folder: PathBuf) {
    let is_gone = matches!(
        node.stopped().await,
        StopReason::Halted(HaltReason::Left | HaltReason::Refused(Refusal::NotEnrolled))
    );
    if is_gone
        && let Ok(Err(error)) =
            tokio::task::spawn_blocking(move || remove_certificate(&folder)).await
    {
        tracing::warn!("cannot remove the certificate of this ephemeral host: {error}");
    }
}

impl Node {
    /// Leaves the cluster because the machine shuts down. It waits for at most 5 s, and only logs a
    /// failure: the cluster forgets an [ephemeral](Self::is_ephemeral) node anyway. Before that,
    /// its queue refuses new events, and delivers the others for up to 20 s.
    pub async fn leave_for_shutdown(&self) {
        let queue = EventQueue::of(self.handle());
        let count = queue.close().await;
        if count > 0 {
            tracing::info!(
                count,
                "this ephemeral host waits for the delivery of its queued events"
            );
            // Clients should not get its instances meanwhile.
            let delivery =
                async { tokio::join!(self.announce_shutdown(), queue.until_none_waits()) };
            let _ = timeout(SHUTDOWN_DELIVERY_TIMEOUT, delivery).await;
        }
        let count = queue.flush().await;
        if count > 0 {
            tracing::warn!(
                count,
                "this ephemeral host stops with queued events; only its data directory has them"
            );
        }
        match timeout(LEAVE_TIMEOUT, self.end_membership())
            .await
            .unwrap_or(Err(MembershipError::OutcomeUnknown))
        {
            Ok(()) => tracing::info!("this ephemeral host has left the cluster"),
            Err(error) => tracing::warn!("this ephemeral host cannot leave the cluster: {error}"),
        }
    }

    /// Stops the node for a restart. The cluster keeps its names and services in DNS until it
    /// returns, for at most `grace` (up to one hour). If the node leads the cluster, another voter
    /// takes over first.
    ///
    /// # Errors
    /// The node stops in any case. [`MembershipError`] says that the cluster may not know of the
    /// restart; it then removes the services when it notices that the node is gone.
    pub async fn stop_for(self, grace: Duration) -> Result<(), MembershipError> {
        let announced = self.announce_restart(grace).await;
        self.transfer_leadership().await;
        self.stop().await;
        announced
    }

    /// Runs the node until the process gets SIGTERM or SIGINT. Then it
    /// [stops for a restart](Self::stop_for) of up to [`DEFAULT_RESTART_GRACE`]. At SIGTERM, an
    /// [ephemeral](Self::is_ephemeral) node leaves the cluster instead.
    ///
    /// # Errors
    /// The node has stopped by itself. The error contains the [`StopReason`].
    pub async fn run_until_signal(self) -> Result<(), Error> {
        // Callers downcast to the inner types.
        match self.serve_until_signal().await {
            Ok(()) => Ok(()),
            Err(ServeError::Signals(error)) => Err(error.into()),
            Err(ServeError::Stopped(reason)) => Err(reason.into()),
        }
    }

    /// Like [`run_until_signal`](Self::run_until_signal), but with a typed error, which `?`
    /// converts to `anyhow::Error` or to the application's own error type.
    ///
    /// # Errors
    /// [`ServeError`]. The node no longer runs.
    pub async fn serve_until_signal(self) -> Result<(), ServeError> {
        let mut terminate = signal(SignalKind::terminate()).map_err(ServeError::Signals)?;
        let mut interrupt = signal(SignalKind::interrupt()).map_err(ServeError::Signals)?;
        tokio::select! {
            reason = self.stopped() => {
                // The tasks of an ephemeral node prepare its next start.
                let reason = if self.is_ephemeral() { self.stop().await } else { reason };
                return Err(ServeError::Stopped(reason));
            }
            _ = terminate.recv() => if self.is_ephemeral() {
                self.leave_for_shutdown().await;
                self.stop().await;
                return Ok(());
            },
            _ = interrupt.recv() => {}
        }
        if let Err(error) = self.stop_for(DEFAULT_RESTART_GRACE).await {
            tracing::warn!("cannot announce a restart to the cluster: {error}");
        }
        Ok(())
    }
}
