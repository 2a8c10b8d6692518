//! Requests from a node's handles to its state machine, and the channels that wait for the
//! responses.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_core::ProblemList;
use hivemind_core::ids::{GroupId, Index, NodeId, Position, RequestId, Seq};
use hivemind_core::machine::{
    InputAnswer, Machine, MachineInput, PublishError, RecoveryError, Reply,
};
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::wire::access::PresentedSecret;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::host_config::Section;
use hivemind_core::wire::recovery::SignedRecovery;
use hivemind_core::wire::run_order::{RunQuestion, RunResponse};
use hivemind_sections::HostRecords;
use rustc_hash::{FxHashMap, FxHashSet};
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::measurements::Measurements;

/// Requests that may wait for a response. At this limit, the driver stops taking requests from the
/// queue.
pub(super) const MAX_PENDING: usize = 4096;
/// Requests that wait in the channel to a region have a limit of their own, so that they do not
/// block all others. These are commands, and the queries of watchers, which wait for seconds.
const MAX_IN_CHANNELS: usize = 65_536;

/// A request with the channel for its response. The driver ignores it if the receiver is gone.
#[derive(Debug)]
pub(crate) enum Request {
    Publish {
        sections: Vec<Section>,
        response: oneshot::Sender<Result<Seq, PublishError>>,
    },
    /// Adds the records of a proxy to the history of this node's HTTP routes.
    KeepRouteRecords(HostRecords),
    Propose {
        operation: Box<ControlOperation>,
        response: oneshot::Sender<Outcome>,
    },
    /// Waits for a linearizable read. `None` if the control plane did not respond.
    Read {
        response: oneshot::Sender<Option<Position>>,
    },
    /// Proposes a command to a Raft group other than the control plane's.
    ProposeToGroup {
        group: GroupId,
        command: GroupRequest,
        /// See [`MachineInput::ProposePatiently`].
        retries_unknown: bool,
        response: oneshot::Sender<GroupOutcome>,
    },
    /// Waits for a linearizable read of such a group's data. `false` if it is not possible on this
    /// node now.
    ReadGroup {
        group: GroupId,
        response: oneshot::Sender<bool>,
    },
    /// Asks about the data of such a group. `None`: no voter could respond.
    QueryGroup {
        group: GroupId,
        query: GroupRequest,
        is_linearizable: bool,
        response: oneshot::Sender<Option<Bytes>>,
    },
    /// Waits until all voters have applied the events up to an index. Returns those that have not.
    ConfirmAtVoters {
        index: Index,
        response: oneshot::Sender<Vec<NodeId>>,
    },
    /// Begins or follows a new generation of the cluster.
    Recover {
        recovery: Box<SignedRecovery>,
        response: oneshot::Sender<Result<(), RecoveryError>>,
    },
    /// The problems of the cluster, and whether a voter responded.
    ListProblems {
        response: oneshot::Sender<ProblemList>,
    },
    AskAboutRuns {
        question: RunQuestion,
        credential: Option<PresentedSecret>,
        response: oneshot::Sender<RunResponse>,
    },
    /// An input that the state machine responds to at once.
    Ask {
        input: Box<MachineInput>,
        response: oneshot::Sender<Option<InputAnswer>>,
    },
    /// An input that has no response.
    Input(Box<MachineInput>),
    Query(MachineQuery),
}

/// Reads state of the state machine without changing it.
pub(crate) struct MachineQuery(pub(crate) Box<dyn FnOnce(&Machine) + Send>);

impl fmt::Debug for MachineQuery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("MachineQuery")
    }
}

/// How the driver handles a request.
#[derive(Debug)]
pub(super) enum AcceptedRequest {
    /// The state machine gets this input and replies later.
    Input(MachineInput),
    /// The state machine gets this input and responds at once.
    Ask {
        input: MachineInput,
        response: oneshot::Sender<Option<InputAnswer>>,
    },
    /// The driver responds to it at once.
    Query(MachineQuery),
    /// See [`Request::KeepRouteRecords`].
    KeepRouteRecords(HostRecords),
}

impl AcceptedRequest {
    /// Whether the machine only adds it to a batch. Reading the clocks would take longer than that.
    pub(super) fn is_only_queued(&self) -> bool {
        use MachineInput::{ProposePatiently, ProposeToGroup, QueryGroup};
        matches!(
            self,
            AcceptedRequest::Input(
                ProposeToGroup { .. } | ProposePatiently { .. } | QueryGroup { .. }
            )
        )
    }
}

#[derive(Debug)]
enum ResponseSender {
    Publish(oneshot::Sender<Result<Seq, PublishError>>),
    Propose(oneshot::Sender<Outcome>),
    Read(oneshot::Sender<Option<Position>>),
    ProposeToGroup(oneshot::Sender<GroupOutcome>),
    ReadGroup(oneshot::Sender<bool>),
    QueryGroup(oneshot::Sender<Option<Bytes>>),
    ConfirmAtVoters(oneshot::Sender<Vec<NodeId>>),
    Recover(oneshot::Sender<Result<(), RecoveryError>>),
    ListProblems(oneshot::Sender<ProblemList>),
    Runs(oneshot::Sender<RunResponse>),
}

/// Requests that wait for a response from the state machine.
#[derive(Debug)]
pub(super) struct PendingRequests {
    next: u64,
    /// The channel of each request, and when the request was accepted.
    senders: FxHashMap<RequestId, (ResponseSender, Instant)>,
    /// See [`MAX_IN_CHANNELS`].
    in_channels: FxHashSet<RequestId>,
    now: Instant,
    measurements: Arc<Measurements>,
}

impl PendingRequests {
    pub(super) fn new(measurements: Arc<Measurements>) -> Self {
        PendingRequests {
            next: 0,
            senders: FxHashMap::default(),
            in_channels: FxHashSet::default(),
            now: Instant::now(),
            measurements,
        }
    }

    /// Sets the time of the following requests and replies. A whole batch shares it, because the
    /// clock costs more than a request.
    pub(super) fn read_clock(&mut self) {
        self.now = Instant::now();
    }

    pub(super) fn has_capacity(&self) -> bool {
        self.senders.len() - self.in_channels.len() < MAX_PENDING
            && self.in_channels.len() < MAX_IN_CHANNELS
    }

    /// Like [`accept`](Self::accept), for a section that the driver itself publishes.
    pub(super) fn accept_own_section(&mut self, section: Section) -> AcceptedRequest {
        let (response, _unread) = oneshot::channel();
        self.accept(Request::Publish {
            sections: vec![section],
            response,
        })
    }

    /// Gives a request an id and keeps the channel for its response.
    pub(super) fn accept(&mut self, request: Request) -> AcceptedRequest {
        let id = RequestId(self.next);
        self.next += 1;
        if matches!(request, Request::ProposeToGroup { .. }) {
            self.in_channels.insert(id);
        }
        let (input, sender) = match request {
            Request::Publish { sections, response } => (
                MachineInput::Publish {
                    request: id,
                    sections,
                },
                ResponseSender::Publish(response),
            ),
            Request::Propose {
                operation,
                response,
            } => (
                MachineInput::Propose {
                    request: id,
                    operation: *operation,
                },
                ResponseSender::Propose(response),
            ),
            Request::Read { response } => (
                MachineInput::Read { request: id },
                ResponseSender::Read(response),
            ),
            Request::ProposeToGroup {
                group,
                command,
                retries_unknown: true,
                response,
            } => (
                MachineInput::ProposePatiently {
                    request: id,
                    group,
                    command,
                },
                ResponseSender::ProposeToGroup(response),
            ),
            Request::ProposeToGroup {
                group,
                command,
                retries_unknown: false,
                response,
            } => (
                MachineInput::ProposeToGroup {
                    request: id,
                    group,
                    command,
                },
                ResponseSender::ProposeToGroup(response),
            ),
            Request::ReadGroup { group, response } => (
                MachineInput::ReadGroup { request: id, group },
                ResponseSender::ReadGroup(response),
            ),
            Request::QueryGroup {
                group,
                query,
                is_linearizable,
                response,
            } => {
                self.in_channels.extend((!is_linearizable).then_some(id));
                (
                    MachineInput::QueryGroup {
                        request: id,
                        group,
                        query,
                        is_linearizable,
                    },
                    ResponseSender::QueryGroup(response),
                )
            }
            Request::ConfirmAtVoters { index, response } => (
                MachineInput::ConfirmAtVoters { request: id, index },
                ResponseSender::ConfirmAtVoters(response),
            ),
            Request::Recover { recovery, response } => (
                MachineInput::Recover {
                    request: id,
                    recovery,
                },
                ResponseSender::Recover(response),
            ),
            Request::ListProblems { response } => (
                MachineInput::ListProblems { request: id },
                ResponseSender::ListProblems(response),
            ),
            Request::AskAboutRuns {
                question,
                credential,
                response,
            } => (
                MachineInput::AskAboutRuns {
                    request: id,
                    question,
                    credential,
                },
                ResponseSender::Runs(response),
            ),
            Request::Input(input) => return AcceptedRequest::Input(*input),
            Request::Ask { input, response } => {
                return AcceptedRequest::Ask {
                    input: *input,
                    response,
                };
            }
            Request::KeepRouteRecords(records) => {
                return AcceptedRequest::KeepRouteRecords(records);
            }
            Request::Query(query) => return AcceptedRequest::Query(query),
        };
        self.senders.insert(id, (sender, self.now));
        AcceptedRequest::Input(input)
    }

    /// Sends a reply to the channel that waits for it. Ignores a closed channel.
    pub(super) fn answer(&mut self, request: RequestId, reply: Reply) {
        self.in_channels.remove(&request);
        let Some((sender, accepted)) = self.senders.remove(&request) else {
            debug_assert!(false, "the machine answered a request twice: {reply:?}");
            return;
        };
        match sender {
            ResponseSender::Propose(_) => self
                .measurements
                .commits
                .control
                .record(self.now - accepted),
            ResponseSender::ProposeToGroup(_) => self
                .measurements
                .commits
                .regions
                .record(self.now - accepted),
            _ => {}
        }
        match (sender, reply) {
            (ResponseSender::Publish(response), Reply::Published { seq }) => {
                let _ = response.send(Ok(seq));
            }
            (ResponseSender::Publish(response), Reply::NotPublished(error)) => {
                let _ = response.send(Err(error));
            }
            (ResponseSender::Propose(response), Reply::Proposed(outcome)) => {
                let _ = response.send(outcome);
            }
            (ResponseSender::Read(response), Reply::Readable { position }) => {
                let _ = response.send(Some(position));
            }
            (ResponseSender::Read(response), Reply::NotReadable) => drop(response.send(None)),
            (ResponseSender::ProposeToGroup(response), Reply::GroupOutcome(outcome)) => {
                let _ = response.send(outcome);
            }
            (ResponseSender::ReadGroup(response), Reply::GroupRead { is_confirmed }) => {
                let _ = response.send(is_confirmed);
            }
            (ResponseSender::QueryGroup(response), Reply::GroupAnswer(answer)) => {
                let _ = response.send(answer);
            }
            (ResponseSender::ConfirmAtVoters(response), Reply::ConfirmedAtVoters { missing }) => {
                let _ = response.send(missing);
            }
            (ResponseSender::Recover(response), Reply::Recovered(result)) => {
                let _ = response.send(result);
            }
            (ResponseSender::ListProblems(response), Reply::Problems(list)) => {
                drop(response.send(list))
            }
            (ResponseSender::Runs(response), Reply::Runs(answer)) => drop(response.send(answer)),
            (sender, reply) => {
                debug_assert!(false, "the machine answered {sender:?} with {reply:?}");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reply_reaches_its_caller_and_a_closed_channel_is_ignored() {
        let mut pending = PendingRequests::new(Arc::default());
        let (response, mut caller) = oneshot::channel();
        let AcceptedRequest::Input(MachineInput::Read { request }) =
            pending.accept(Request::Read { response })
        else {
            panic!("not a read")
        };
        let (response, closed) = oneshot::channel();
        let AcceptedRequest::Input(MachineInput::Propose { request: other, .. }) =
            pending.accept(Request::Propose {
                operation: Box::new(ControlOperation::FinishRestart { node: NodeId::NONE }),
                response,
            })
        else {
            panic!("not a proposal")
        };
        drop(closed);
        pending.answer(other, Reply::Proposed(Outcome::OutcomeUnknown));
        pending.answer(request, Reply::NotReadable);
        assert_eq!(caller.try_recv(), Ok(None));
        assert!(pending.senders.is_empty());
    }
}
