//! Simulated clients that read and propose at random nodes, so that the linearizability checker
//! (S7) has operations to check.
//!
//! A register is the version number of one voter's addresses, which every node holds.

use std::time::Duration;

use hivemind_core::ids::{NodeId, RequestId};
use hivemind_core::machine::Reply;
use hivemind_core::rng::Rng;
use hivemind_core::time::Time;
use hivemind_core::wire::command::Outcome;

use crate::checkers::{RegisterOperation, Violation};
use crate::network::Slot;
use crate::world::World;

/// Number of clients, and so the limit of concurrent requests.
const CLIENTS: usize = 4;
/// Longest pause between two requests of a client.
const MAX_PAUSE: Duration = Duration::from_millis(400);
/// One proposal in this many uses an outdated version.
const OUTDATED_ONE_IN: u64 = 6;
/// One request in this many is a proposal; the others are reads.
const PROPOSAL_ONE_IN: u64 = 3;

/// A client with at most one request at a time.
#[derive(Debug)]
struct Client {
    number: u64,
    pending: Option<RequestId>,
    next_request_at: Time,
}

/// All clients of a world. Call [`Clients::act`] regularly.
#[derive(Debug)]
pub struct Clients {
    rng: Rng,
    clients: Vec<Client>,
    next_number: u64,
    /// The member whose register they use.
    member: Option<NodeId>,
    /// The highest version proposed so far.
    latest_version: u64,
    /// If true, a member that does not vote proposes only changes of its own addresses.
    only_permitted_commands: bool,
}

impl Clients {
    /// Creates clients that draw their requests from `rng`.
    pub fn new(rng: Rng) -> Self {
        let clients = (1..=CLIENTS as u64).map(|number| Client {
            number,
            pending: None,
            next_request_at: Time::ZERO,
        });
        Clients {
            rng,
            clients: clients.collect(),
            next_number: CLIENTS as u64 + 1,
            member: None,
            latest_version: 0,
            only_permitted_commands: false,
        }
    }

    /// Creates clients that propose only what the chosen node is allowed to propose.
    pub fn with_permitted_commands(rng: Rng) -> Self {
        Clients {
            only_permitted_commands: true,
            ..Clients::new(rng)
        }
    }

    /// Takes replies that have arrived, and sends new requests.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn act(&mut self, world: &mut World) -> Result<(), Violation> {
        for index in 0..self.clients.len() {
            self.take_reply(index, world);
        }
        let Some(member) = self.choose_register(world) else {
            return Ok(());
        };
        // A single read without concurrent requests ends a window of the history.
        let quiet = world.linearizability().wants_pause(member);
        for index in 0..self.clients.len() {
            let client = &self.clients[index];
            let may_send = client.pending.is_none()
                && client.next_request_at <= world.now()
                && (!quiet || world.linearizability().is_idle(member));
            if may_send {
                self.send_request(index, member, quiet, world)?;
            }
        }
        Ok(())
    }

    /// Lets a client without a request read at this node now, unless the clients must pause.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn read_at(&mut self, slot: Slot, world: &mut World) -> Result<(), Violation> {
        let member = self
            .member
            .filter(|member| !world.linearizability().wants_pause(*member));
        if let Some((member, client)) = member.zip(
            self.clients
                .iter_mut()
                .find(|client| client.pending.is_none()),
        ) {
            client.pending = world.send_register_request(
                slot,
                client.number,
                member,
                RegisterOperation::Read,
            )?;
        }
        Ok(())
    }

    fn take_reply(&mut self, index: usize, world: &mut World) {
        let Some(request) = self.clients[index].pending else {
            return;
        };
        let replied = world.take_reply(request);
        if replied.is_none() && world.is_pending(request) {
            return;
        }
        let pause = self.rng.duration_below(MAX_PAUSE);
        let client = &mut self.clients[index];
        client.pending = None;
        client.next_request_at = world.now() + pause;
        // If the outcome is unknown, the operation may still take effect. A new client number keeps
        // it separate from later requests.
        if matches!(
            replied,
            None | Some(Reply::Proposed(Outcome::OutcomeUnknown))
        ) {
            client.number = self.next_number;
            self.next_number += 1;
        }
    }

    /// Returns the member whose register to use. It is the first voter, until that member no longer
    /// votes.
    fn choose_register(&mut self, world: &World) -> Option<NodeId> {
        let cluster_state = world.cluster_state()?;
        if !self
            .member
            .is_some_and(|member| cluster_state.is_voter(member))
        {
            self.member = cluster_state
                .raft_members()
                .keys()
                .copied()
                .find(|node| cluster_state.is_voter(*node));
            let voter = self.member.and_then(|voter| cluster_state.member(voter));
            self.latest_version = voter.map_or(0, |member| member.address_seq);
        }
        self.member
    }

    fn send_request(
        &mut self,
        index: usize,
        member: NodeId,
        quiet: bool,
        world: &mut World,
    ) -> Result<(), Violation> {
        let running: Vec<Slot> = world
            .nodes()
            .iter()
            .filter(|node| node.process.is_some())
            .map(|node| node.slot)
            .collect();
        let Some(slot) = self.rng.sample(&running, 1).pop() else {
            return Ok(());
        };
        let action = if quiet || self.rng.below(PROPOSAL_ONE_IN) > 0 {
            RegisterOperation::Read
        } else {
            RegisterOperation::Raise(self.draw_version())
        };
        let votes = world
            .node(slot)
            .id()
            .zip(world.cluster_state())
            .is_some_and(|(id, cluster_state)| cluster_state.is_voter(id));
        if self.only_permitted_commands && !votes && action != RegisterOperation::Read {
            self.clients[index].pending = world.renew_own_addresses(slot)?;
            return Ok(());
        }
        let number = self.clients[index].number;
        self.clients[index].pending = world.send_register_request(slot, number, member, action)?;
        Ok(())
    }

    fn draw_version(&mut self) -> u64 {
        if self.rng.below(OUTDATED_ONE_IN) > 0 {
            self.latest_version += 1;
        }
        self.latest_version
    }
}
