//! Drives the executor of each host: its journal is on the simulated disk, and its commands only
//! take time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::{NodeName, RequestId};
use hivemind_core::keys::Keys as _;
use hivemind_core::machine::MachineInput;
use hivemind_core::message::GroupRequest;
use hivemind_core::regions::{GLOBAL, RegionState, RunCommand};
use hivemind_core::runs::{AllowRule, Executor, ExecutorOutput, Journal};
use hivemind_core::wire::access::PresentedSecret;
use hivemind_core::wire::run::{
    End, OutputSummary, Progress, RunRequest, RunSpec, SignedRun, TargetResult, TargetState,
};
use hivemind_core::wire::run_order::{Order, Step};
use hivemind_core::wire::target_tree::TargetTree;
use hivemind_records::{Operation, wire};

use super::{RequestPurpose, SimEvent, World};
use crate::checkers::{CheckContext, RunChecker, Violation};
use crate::clock::SimClock;
use crate::network::Slot;
use crate::sim_keys::SimKeys;

/// One in this many commands fails.
const FAILS_ONE_IN: u64 = 8;

/// Something that the executor of a process waits for.
#[derive(Debug)]
pub(crate) enum CommandEvent {
    Saved(Vec<u8>),
    Ended { nonce: u128, end: End },
}

/// The executor of a process, and its commands that run.
pub struct CommandRunner {
    executor: Executor,
    running: BTreeMap<u128, Order>,
}

impl World {
    /// The key that all hosts obey.
    fn signing_key(&self) -> SimKeys {
        SimKeys::new(self.shared.seed, u64::MAX - 1)
    }

    /// Returns the checker of runs.
    pub fn run_checker(&self) -> &RunChecker {
        &self.checkers.runs
    }

    /// Returns the checker of runs, to tell it something.
    pub fn run_checker_mut(&mut self) -> &mut RunChecker {
        &mut self.checkers.runs
    }

    /// Signs a run. Its first argument is the longest time that its command takes, in milliseconds.
    pub fn sign_run(&mut self, nonce: u128, spec: RunSpec, targets: &[NodeName]) -> Arc<SignedRun> {
        let cluster = self.shared.bootstrap.cluster;
        let created = SimClock::default().read(self.now).wall;
        let request = RunRequest {
            cluster,
            nonce,
            created,
            targets: TargetTree::new(targets.iter().cloned()).root(),
            spec,
        };
        let run = Arc::new(request.sign(&self.signing_key()));
        self.checkers.runs.run_signed(Arc::clone(&run), targets);
        run
    }

    /// Makes a node propose a change of the runs. `None` if no process runs, or if it is paused.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn change_runs(
        &mut self,
        slot: Slot,
        command: RunCommand,
        secret: Option<&str>,
    ) -> Result<Option<RequestId>, Violation> {
        self.propose_operation(slot, &Operation::Runs { command }, secret)
    }

    /// Like [`World::change_runs`], for any operation.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn propose_operation(
        &mut self,
        slot: Slot,
        operation: &Operation,
        secret: Option<&str>,
    ) -> Result<Option<RequestId>, Violation> {
        let command = GroupRequest {
            body: wire::encode_operation(operation).into(),
            credential: secret.map(PresentedSecret::from),
        };
        self.send_request(slot, RequestPurpose::UseRegion, |request| {
            MachineInput::ProposeToGroup {
                request,
                group: GLOBAL,
                command,
            }
        })
    }

    /// Passes the runs that a voter has applied to their checker.
    pub(super) fn record_runs(&mut self, slot: Slot) -> Result<(), Violation> {
        let node = &self.nodes[slot.index()];
        let Some(region) = node
            .process
            .as_ref()
            .and_then(|process| process.machine.group_data::<RegionState>(GLOBAL))
        else {
            return Ok(());
        };
        self.checkers.runs.voter_applied(
            CheckContext {
                slot,
                name: &node.name,
                time: self.now,
            },
            region.runs(),
        )
    }

    /// Passes an order to the executor of a running process. Returns the token with which it took
    /// the command, if it did.
    pub(super) fn handle_order(
        &mut self,
        slot: Slot,
        order: Order,
        is_reported: bool,
    ) -> Result<Option<u64>, Violation> {
        let rules = [AllowRule {
            service: None,
            method: None,
            key: self.signing_key().public(),
        }];
        let node = &mut self.nodes[slot.index()];
        let Some(process) = &mut node.process else {
            return Ok(None);
        };
        let runner = process.commands.get_or_insert_with(|| {
            let journal = node
                .disk
                .journal
                .as_deref()
                .map(|bytes| Journal::decode(bytes).expect("it is replaced atomically"));
            let seed = self.shared.seed ^ (u64::from(slot.0) << 32) ^ u64::from(node.boot_count);
            let executor = Executor::new(
                node.name.clone(),
                journal.unwrap_or_default(),
                node.keys.clone(),
                self.shared.settings.clone(),
                seed,
            );
            Box::new(CommandRunner {
                executor,
                running: BTreeMap::new(),
            })
        });
        runner
            .executor
            .handle_order(order, &rules, node.clock.read(self.now).wall);
        self.perform_executor_outputs(slot, is_reported)
    }

    /// Does what a stolen voter can do: offers any order to a host, and tells it to start if it
    /// takes that.
    ///
    /// # Errors
    /// S10 if the command starts.
    pub fn forge_order(&mut self, slot: Slot, order: Order) -> Result<(), Violation> {
        match self.handle_order(
            slot,
            Order {
                step: Step::Offer,
                ..order.clone()
            },
            false,
        )? {
            Some(token) => self
                .handle_order(
                    slot,
                    Order {
                        step: Step::Start { token },
                        ..order
                    },
                    false,
                )
                .map(drop),
            None => Ok(()),
        }
    }

    pub(super) fn handle_command_event(
        &mut self,
        slot: Slot,
        event: CommandEvent,
    ) -> Result<(), Violation> {
        let node = &mut self.nodes[slot.index()];
        let is_hung = node.is_disk_hung(self.now);
        let boot_count = node.boot_count;
        let Some(runner) = node
            .process
            .as_mut()
            .and_then(|process| process.commands.as_mut())
        else {
            return Ok(());
        };
        match event {
            event @ CommandEvent::Saved(_) if is_hung => {
                self.schedule(
                    self.now + Duration::from_millis(100),
                    SimEvent::Command {
                        slot,
                        boot_count,
                        event,
                    },
                );
            }
            CommandEvent::Saved(journal) => runner
                .executor
                .handle_saved(node.disk.save_journal(journal)),
            CommandEvent::Ended { nonce, end } => {
                if runner.running.remove(&nonce).is_some() {
                    let output = Some(OutputSummary {
                        bytes: 0,
                        hash: Default::default(),
                        excerpt: Default::default(),
                    });
                    runner.executor.handle_end(
                        nonce,
                        TargetResult {
                            output,
                            ..TargetResult::new(end, "")
                        },
                    );
                    self.checkers.runs.command_ended(&node.name, nonce, end);
                }
            }
        }
        self.perform_executor_outputs(slot, true).map(drop)
    }

    fn perform_executor_outputs(
        &mut self,
        slot: Slot,
        is_reported: bool,
    ) -> Result<Option<u64>, Violation> {
        let mut taken = None;
        loop {
            let node = &mut self.nodes[slot.index()];
            let boot_count = node.boot_count;
            let Some(runner) = node
                .process
                .as_mut()
                .and_then(|process| process.commands.as_mut())
            else {
                return Ok(taken);
            };
            let (delay, event) = match runner.executor.poll_output() {
                None => return Ok(taken),
                Some(ExecutorOutput::Report(report)) => {
                    if let Progress::Reached(TargetState::Taken { token }) = report.progress {
                        taken = Some(token);
                    }
                    if is_reported {
                        self.schedule(
                            self.now,
                            SimEvent::DriverInput {
                                slot,
                                boot_count,
                                input: MachineInput::RunProgress { report }.into(),
                            },
                        );
                    }
                    continue;
                }
                Some(ExecutorOutput::Save(journal)) => (
                    self.profile.disk_delay(&mut self.disks_rng) + self.extra_disk_delay(slot),
                    CommandEvent::Saved(journal),
                ),
                Some(ExecutorOutput::Stop(nonce)) => (
                    Duration::from_millis(10),
                    CommandEvent::Ended {
                        nonce,
                        end: End::Cancelled,
                    },
                ),
                Some(ExecutorOutput::Start(order)) => {
                    let at = CheckContext {
                        slot,
                        name: &node.name,
                        time: self.now,
                    };
                    self.checkers
                        .runs
                        .command_started(at, &order, runner.running.values())?;
                    let request = &order.run.request;
                    let longest = request
                        .spec
                        .arguments
                        .first()
                        .and_then(|ms| ms.parse().ok())
                        .map(Duration::from_millis)
                        .unwrap_or_default();
                    let end = End::Done((self.fault_rng.below(FAILS_ONE_IN) == 0).into());
                    let event = CommandEvent::Ended {
                        nonce: request.nonce,
                        end,
                    };
                    runner.running.insert(request.nonce, order);
                    (self.fault_rng.duration_below(longest), event)
                }
            };
            self.schedule(
                self.now + delay,
                SimEvent::Command {
                    slot,
                    boot_count,
                    event,
                },
            );
        }
    }
}
