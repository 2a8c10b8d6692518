//! A client of the [journal](crate::program). It sends commands and linearizable queries through
//! all nodes that run the application.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_core::ids::RequestId;
use hivemind_core::machine::Reply;
use hivemind_core::message::GroupOutcome;
use hivemind_core::rng::Rng;
use hivemind_core::time::Time;
use hivemind_core::with_required_version;

use crate::checkers::{Invariant, JournalChecker, ProgramChecker, Violation};
use crate::network::Slot;
use crate::program::{command_of, decode_lines, decode_result};
use crate::world::World;

const MAX_PAUSE: Duration = Duration::from_millis(400);

#[derive(Debug)]
enum Request {
    Command(String),
    Query { min_length: usize },
}

/// The client and its checkers. Call [`JournalClient::act`] regularly.
#[derive(Debug)]
pub struct JournalClient {
    rng: Rng,
    commands: u64,
    next_request: Time,
    pending: BTreeMap<RequestId, (Slot, Request)>,
    programs: ProgramChecker,
    /// It has all that this client has heard.
    pub checker: JournalChecker,
    /// Whether it sends requests.
    pub is_busy: bool,
}

impl JournalClient {
    /// Creates a busy client.
    pub fn new(rng: Rng) -> Self {
        JournalClient {
            rng,
            commands: 0,
            next_request: Time::ZERO,
            pending: BTreeMap::new(),
            programs: ProgramChecker::default(),
            checker: JournalChecker::default(),
            is_busy: true,
        }
    }

    /// Checks the replies and the nodes, and sends the next request if it is due.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn act(&mut self, world: &mut World) -> Result<(), Violation> {
        world.follow_state_machine();
        self.programs.check(world)?;
        for (id, (slot, request)) in std::mem::take(&mut self.pending) {
            if let Some(reply) = world.take_reply(id) {
                self.check_reply(slot, request, reply, world)?;
            } else {
                self.pending.insert(id, (slot, request));
            }
        }
        if !self.is_busy || world.now() < self.next_request {
            return Ok(());
        }
        self.next_request = world.now() + self.rng.duration_below(MAX_PAUSE);
        self.send(world)
    }

    fn send(&mut self, world: &mut World) -> Result<(), Violation> {
        let hosts: Vec<_> = world
            .nodes()
            .iter()
            .filter_map(|node| Some((node.slot, node.program?)))
            .collect();
        let (slot, program) = hosts[self.rng.below(hosts.len() as u64) as usize];
        if self.rng.below(5) == 0 {
            if let Some(id) = world.query_journal(slot)? {
                self.pending.insert(
                    id,
                    (
                        slot,
                        Request::Query {
                            min_length: self.checker.known_length(),
                        },
                    ),
                );
            }
            return Ok(());
        }
        self.commands += 1;
        let command = format!("<command{}>", self.commands);
        let version = if self.rng.below(4) == 0 {
            program.version()
        } else {
            1
        };
        if let Some(id) = world.propose_to_journal(
            slot,
            with_required_version(version, command.clone().into_bytes()),
        )? {
            self.pending.insert(id, (slot, Request::Command(command)));
        }
        Ok(())
    }

    fn check_reply(
        &mut self,
        slot: Slot,
        request: Request,
        reply: Reply,
        world: &World,
    ) -> Result<(), Violation> {
        let at = world.context(slot);
        match (request, reply) {
            (
                Request::Command(command),
                Reply::GroupOutcome(GroupOutcome::Applied { result, .. }),
            ) => {
                let (number, line) = decode_result(&result);
                if command_of(&line) != command {
                    return Err(at.violation(
                        Invariant::S19,
                        format!("{command} has got the result of another command: {line}"),
                    ));
                }
                self.checker.check_line(at, number, &line)
            }
            (_, Reply::GroupOutcome(GroupOutcome::Unknown) | Reply::GroupAnswer(None)) => Ok(()),
            (Request::Command(command), Reply::GroupOutcome(_)) => {
                self.checker.command_refused(command);
                Ok(())
            }
            (Request::Query { min_length }, Reply::GroupAnswer(Some(answer))) => {
                self.checker.check_lines(
                    at,
                    &decode_lines(&answer).expect("the journal has encoded it"),
                    min_length,
                )
            }
            (request, reply) => Err(at.violation(
                Invariant::Sound,
                format!("it answers {request:?} with {reply:?}"),
            )),
        }
    }
}
