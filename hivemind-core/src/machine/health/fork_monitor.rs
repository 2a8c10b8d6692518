//! Proves that the voters have lost events, usually because they were reverted to snapshots.
//!
//! Hosts then keep a history that no voter continues. The header of each frame has the position of
//! its sender, but any member can invent that. So a voter takes three steps:
//!
//! 1. It notes a peer with a position that its own log lacks.
//! 2. If that lasts, it asks for the checkpoint, and verifies that a voter has signed it.
//! 3. It makes a linearizable read. Voters sign only committed events, so the result must include
//!    the position. If not, the fork is proven, and it tells the peer.
//!
//! The event log of a voter also takes signed events from peers, so it may have fetched the lost
//! ones. It then differs from the voter's control plane, and step 3 decides that too.
//!
//! These steps come before the checks of membership and of restarts, on which the two histories
//! disagree. They only lead to a problem. The voter repeats them while a peer differs.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_membership::context::{Context, Recipient};
use hivemind_membership::events::EventLog;
use hivemind_membership::protocol::frame::{Channel, Header};
use hivemind_types::Symptom;

use crate::ids::{Index, Position, PublicKey};
use crate::injected_bug::InjectedBug;
use crate::node_message::{ForkMessage, NodeMessage};
use crate::time::Time;

/// The time for each step. A voter that is only behind usually catches up within it.
const STEP_TIME: Duration = Duration::from_secs(3);
/// A voter examines at most this many peers at a time.
const MAX_CLAIMS: usize = 16;
/// The problem ends if no proof has come for this time.
const PROOF_TTL: Duration = Duration::from_mins(5);

/// A position that may be no part of the committed history.
#[derive(Debug)]
struct Claim {
    index: Index,
    chain: u32,
    stage: Stage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Noted(Time),
    Asked(Time),
    /// It is from a checkpoint, and waits for the next read.
    Signed,
    /// A read has started since the checkpoint arrived.
    Reading,
}

#[derive(Debug, Default)]
pub(crate) struct ForkMonitor {
    /// By peer. `None` is this voter itself.
    claims: BTreeMap<Option<PublicKey>, Claim>,
    /// Since when the event log and the control plane of this voter have different positions.
    differs_since: Option<Time>,
    /// The last committed event, according to the running read.
    read_index: Option<Index>,
    /// Only one read runs at a time, so that the end of an earlier one confirms no later claim.
    is_reading: bool,
    proven_at: Option<Time>,
}

impl ForkMonitor {
    pub(crate) fn on_header(
        &mut self,
        peer: PublicKey,
        header: &Header,
        log: &EventLog,
        ctx: &Context<'_>,
    ) {
        let state = log.cluster_state();
        if log.lacks(header.index, header.chain)
            && !header.from.is_none()
            && self.claims.len() < MAX_CLAIMS
            && state.is_voter(ctx.node)
        {
            self.claims.entry(Some(peer)).or_insert(Claim {
                index: header.index,
                chain: header.chain,
                stage: Stage::Noted(ctx.now.time),
            });
        }
    }

    pub(crate) fn handle_message(
        &mut self,
        peer: PublicKey,
        message: ForkMessage,
        log: &EventLog,
        ctx: &mut Context<'_>,
    ) {
        match message {
            ForkMessage::CheckpointWanted => {
                if let Some(checkpoint) = log.known_checkpoint() {
                    send(
                        peer,
                        ForkMessage::Checkpoint(Box::new(checkpoint.clone())),
                        ctx,
                    );
                }
            }
            ForkMessage::Checkpoint(checkpoint) => {
                if let Some(claim) = self.claims.get_mut(&Some(peer))
                    && matches!(claim.stage, Stage::Asked(_))
                    && log.is_authentic(&checkpoint, ctx)
                {
                    *claim = Claim {
                        index: checkpoint.index,
                        chain: Header::chain_hash_prefix(&checkpoint.chain),
                        stage: Stage::Signed,
                    };
                }
            }
            ForkMessage::Proven => {
                let state = log.cluster_state();
                let sender = state.member_by_key(&peer);
                if sender.is_some_and(|sender| state.is_voter(sender.node)) {
                    self.proven_at = Some(ctx.now.time);
                }
            }
        }
    }

    /// Compares the event log with `applied`, the position of this voter's control plane.
    pub(crate) fn compare(&mut self, log: &EventLog, applied: Position, now: Time) {
        let known = log.position();
        if known == applied {
            self.differs_since = None;
        } else if now.since(*self.differs_since.get_or_insert(now)) >= STEP_TIME {
            self.differs_since = None;
            let later = if known.index > applied.index {
                known
            } else {
                applied
            };
            self.claims.entry(None).or_insert(Claim {
                index: later.index,
                chain: Header::chain_prefix(&later),
                stage: Stage::Signed,
            });
        }
    }

    /// Takes the steps that are due. Returns whether the caller must start the read of step 3.
    pub(crate) fn tick(&mut self, log: &EventLog, ctx: &mut Context<'_>) -> bool {
        let now = ctx.now.time;
        let mut starts_read = false;
        self.claims.retain(|_, claim| match claim.stage {
            _ if ctx.settings.has_bug(InjectedBug::ForkIgnored) => false,
            Stage::Noted(_) => log.lacks(claim.index, claim.chain),
            Stage::Asked(at) => now.since(at) < STEP_TIME,
            Stage::Signed | Stage::Reading => true,
        });
        for (peer, claim) in &mut self.claims {
            match (claim.stage, peer) {
                (Stage::Noted(at), Some(peer)) if now.since(at) >= STEP_TIME => {
                    claim.stage = Stage::Asked(now);
                    send(*peer, ForkMessage::CheckpointWanted, ctx);
                }
                (Stage::Signed, _) if !self.is_reading => {
                    claim.stage = Stage::Reading;
                    starts_read = true;
                }
                _ => {}
            }
        }
        self.is_reading |= starts_read;
        starts_read
    }

    pub(crate) fn on_read_index(&mut self, index: Index) {
        self.read_index = Some(index);
    }

    /// The read has ended. If it has succeeded, `confirmed` is the log, with all committed events.
    pub(crate) fn finish_read(&mut self, confirmed: Option<&EventLog>, ctx: &mut Context<'_>) {
        debug_assert!(self.is_reading, "each read ends once");
        self.is_reading = false;
        let confirmed = confirmed.zip(self.read_index.take());
        for (peer, claim) in self
            .claims
            .extract_if(.., |_, claim| claim.stage == Stage::Reading)
        {
            if confirmed.is_some_and(|(log, last)| {
                claim.index > last || log.lacks(claim.index, claim.chain)
            }) {
                self.proven_at = Some(ctx.now.time);
                if let Some(peer) = peer {
                    send(peer, ForkMessage::Proven, ctx);
                }
            }
        }
    }

    /// A recovery gives all nodes one history again.
    pub(crate) fn on_new_generation(&mut self) {
        self.claims.clear();
        self.proven_at = None;
    }

    pub(crate) fn symptom(&self, now: Time) -> Option<Symptom> {
        let is_current = now.since(self.proven_at?) < PROOF_TTL;
        is_current.then(|| Symptom::of_fork("the voters lack events that they had signed"))
    }
}

fn send(peer: PublicKey, message: ForkMessage, ctx: &mut Context<'_>) {
    ctx.transmit_to(
        Recipient::Key(peer),
        Channel::Ordered,
        NodeMessage::Fork(message),
    );
}
