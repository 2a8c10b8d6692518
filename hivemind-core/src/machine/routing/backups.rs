//! Carries the backup of a region between two drivers. A host of a ship has a connection only to
//! its home voter, which passes it on.

use hivemind_membership::context::{Context, DropReason};
use hivemind_membership::protocol::frame::Channel;

use crate::cluster_state::ClusterState;
use crate::ids::NodeId;
use crate::node_message::NodeMessage;
use crate::node_message::backup::{BackupMessage, BackupTransfer};
use crate::view::View;

/// Sends, checks and forwards the messages of backups.
#[derive(Debug, Default)]
pub(crate) struct BackupRelay {
    /// What the current frame has for the driver.
    received: Option<BackupMessage>,
}

impl BackupRelay {
    pub(crate) fn take_received(&mut self) -> Option<BackupMessage> {
        self.received.take()
    }

    /// Sends a message of the driver.
    pub(crate) fn send(message: BackupMessage, view: &View, ctx: &mut Context<'_>) {
        let home_voter = view
            .home_voter_of(message.transfer.host)
            .filter(|voter| *voter != view.node);
        Self::transmit(home_voter.unwrap_or(message.recipient()), message, ctx);
    }

    /// Only a voter of the cluster gets a backup, because it may read all records anyway. A host
    /// responds only for itself.
    pub(super) fn handle_message(
        &mut self,
        from: NodeId,
        message: BackupMessage,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Result<(), DropReason> {
        let BackupTransfer { voter, host, .. } = message.transfer;
        let may_send = state.is_voter(from) || (from == host && !message.is_request());
        if !may_send || !state.is_voter(voter) {
            return Err(DropReason::Invalid("a backup that no voter has asked for"));
        }
        if message.recipient() == ctx.node {
            self.received = Some(message);
        } else if state.is_voter(ctx.node) {
            Self::transmit(message.recipient(), message, ctx);
        }
        Ok(())
    }

    /// All responses take one channel, so an empty chunk never overtakes a large one.
    fn transmit(to: NodeId, message: BackupMessage, ctx: &mut Context<'_>) {
        let channel = if message.is_request() {
            Channel::Ordered
        } else {
            Channel::Bulk
        };
        ctx.transmit(to, channel, NodeMessage::Backup(message));
    }
}
