//! Carries the backup of a region between two drivers. A host of a ship has a connection only to
//! its home voter, which passes it on.

use hivemind_membership::context::DropReason;
use hivemind_membership::protocol::frame::Channel;

use crate::ids::NodeId;
use crate::machine::Machine;
use crate::node_message::NodeMessage;
use crate::node_message::backup::{BackupMessage, BackupTransfer};
use crate::wire::feature::V0_1_3;

impl Machine {
    pub(crate) fn send_backup(&mut self, message: BackupMessage) {
        let Some(view) = self
            .views
            .current()
            .filter(|view| view.cluster_state.has_feature(V0_1_3))
        else {
            return;
        };
        let home_voter = view
            .home_voter_of(message.transfer.host)
            .filter(|voter| *voter != view.node);
        self.transmit_backup(home_voter.unwrap_or(message.recipient()), message);
    }

    /// Only a voter of the cluster gets a backup, because it may read all records anyway. A host
    /// answers only for itself.
    pub(super) fn dispatch_backup(
        &mut self,
        from: NodeId,
        message: BackupMessage,
    ) -> Result<(), DropReason> {
        let Some(state) = self.event_log.as_ref().map(|log| log.cluster_state()) else {
            return Ok(());
        };
        let BackupTransfer { voter, host, .. } = message.transfer;
        let may_send = state.is_voter(from) || (from == host && !message.is_request());
        if !may_send || !state.is_voter(voter) {
            return Err(DropReason::Invalid("a backup that no voter has asked for"));
        }
        if message.recipient() == self.node() {
            self.received_backup = Some(message);
        } else if state.is_voter(self.node()) {
            self.transmit_backup(message.recipient(), message);
        }
        Ok(())
    }

    /// All answers take one channel, so an empty chunk never overtakes a large one.
    fn transmit_backup(&mut self, to: NodeId, message: BackupMessage) {
        let channel = if message.is_request() {
            Channel::Ordered
        } else {
            Channel::Bulk
        };
        context!(self).transmit(to, channel, NodeMessage::Backup(message));
    }
}
