//! The inputs and methods with which released applications change a machine. [`MachineInput`]
//! replaces them.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::protocol::message::GroupRequest;

use crate::ids::{GroupId, Index, NodeId, PublicKey, RequestId, WriteId};
use crate::machine::{
    HostCopies, Machine, MachineInput, RecoveryError, RegionRecoveryError, SurveyId, SurveyResult,
};
use crate::problem::Finding;
use crate::runs::OutputRequest;
use crate::time::Now;
use crate::wire::access::PresentedSecret;
use crate::wire::command::Command;
use crate::wire::host_config::Section;
use crate::wire::recovery::{Recovery, SignedRecovery};
use crate::wire::region::RegionName;
use crate::wire::run::RunReport;
use crate::wire::run_order::{OutputChunk, RunQuestion};

/// The inputs of the first release. This enum cannot grow: [`MachineInput`] has all inputs.
#[derive(Clone, Debug)]
pub enum Input {
    /// Time passed. Early and additional timeouts are harmless.
    Timeout,
    /// A frame arrived.
    Received {
        /// The proven key of the sender.
        peer: PublicKey,
        /// The address of the sender.
        source: SocketAddr,
        /// Datagram or stream.
        channel: Channel,
        /// The encoded frame.
        bytes: Bytes,
        /// The time that the frame waited in this process. A node that reads its input late does
        /// not count the silence of others.
        queued_for: Duration,
    },
    /// A connection was lost, or could not be made.
    Disconnected {
        /// The key of the peer.
        peer: PublicKey,
    },
    /// A frame was not sent, but the peer may be alive: the connection is still being made, this
    /// node reached a limit, or the peer is busy.
    ///
    /// Reported once for each such [`Effect::Send`](crate::machine::Effect::Send) on
    /// [`Channel::Datagram`], but not for frames that a connection accepted.
    Unsent {
        /// The key of the peer.
        peer: PublicKey,
    },
    /// None of a peer's addresses has responded for 1.2 s. This counts like several unanswered
    /// pings. Reported once per attempt to connect, which may continue.
    DialUnanswered {
        /// The key of the peer.
        peer: PublicKey,
    },
    /// The writes of an [`Effect::Store`](crate::machine::Effect::Store) are durable.
    Stored {
        /// The id of the batch.
        write_id: WriteId,
    },
    /// A write failed. The node stops.
    StoreFailed {
        /// The id of the batch.
        write_id: WriteId,
        /// The error of the disk.
        error: String,
    },
    /// A write to the log of a Raft group other than the control plane's failed. Only this group
    /// stops.
    GroupStoreFailed {
        /// The failed write.
        write_id: WriteId,
        /// Why the write failed, for the log.
        error: String,
    },
    /// The names of the seeds now resolve to other addresses. The next join request goes there.
    SeedsChanged {
        /// All addresses of seeds. They replace the known ones.
        addresses: Vec<SocketAddr>,
    },
    /// Applications have registered something else for these hosts. See
    /// [`View::registered`](crate::view::View::registered).
    Registered {
        /// The new value for each host. `None`: nothing is registered any more.
        hosts: Vec<(NodeId, Option<Bytes>)>,
    },
    /// Replaces the host's sections of these kinds. A section with an empty body is removed.
    Publish {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// At most one section per kind.
        sections: Vec<Section>,
    },
    /// Proposes a command.
    Propose {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// The command to replicate.
        command: Command,
    },
    /// Proposes a command to a Raft group other than the control plane's.
    ProposeToGroup {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// The group.
        group: GroupId,
        /// The command.
        command: GroupRequest,
    },
    /// Starts a linearizable read of a group's data, of which this node must have a replica.
    ReadGroup {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// The group.
        group: GroupId,
    },
    /// Asks about a group's data. A node without a replica asks a voter.
    QueryGroup {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// The group.
        group: GroupId,
        /// The query.
        query: GroupRequest,
        /// Whether the response must include everything that was committed before the query.
        is_linearizable: bool,
    },
    /// Waits until all voters have applied the events up to an index, but not for long.
    ConfirmAtVoters {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// The index of the last event.
        index: Index,
    },
    /// Continues the cluster after it lost the majority of its voters: begins the generation of
    /// [`Machine::plan_recovery`](crate::machine::Machine::plan_recovery), or follows the
    /// generation of another voter.
    Recover {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// The statement, signed or not.
        recovery: Box<SignedRecovery>,
    },
    /// What is wrong in the driver or in the outer half of a role. It replaces the former list.
    DriverFindings {
        /// The findings.
        findings: Vec<Finding>,
    },
    /// Asks for the problems of the whole cluster.
    ListProblems {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
    },
    /// Asks a voter about hosts, or about the output of a command.
    AskAboutRuns {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// What the caller wants to know about runs.
        question: RunQuestion,
        /// `None`: the request has the permissions of the node.
        credential: Option<PresentedSecret>,
    },
    /// The executor responds to an [`Effect::Order`](crate::machine::Effect::Order), or its command
    /// has ended.
    RunProgress {
        /// The report for the voters.
        report: RunReport,
    },
    /// Responds to [`Effect::ReadOutput`](crate::machine::Effect::ReadOutput).
    Output {
        /// The request to which the executor has responded.
        request: OutputRequest,
        /// `None`: this host has no such output.
        chunk: Option<OutputChunk>,
    },
    /// Starts a linearizable read. The reply comes when the view includes everything that was
    /// committed before this request.
    Read {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
    },
}

impl From<Input> for MachineInput {
    fn from(input: Input) -> Self {
        match input {
            Input::Timeout => Self::Timeout,
            Input::Received {
                peer,
                source,
                channel,
                bytes,
                queued_for,
            } => Self::Received {
                peer,
                source,
                channel,
                bytes,
                queued_for,
            },
            Input::Disconnected { peer } => Self::Disconnected { peer },
            Input::Unsent { peer } => Self::Unsent { peer },
            Input::DialUnanswered { peer } => Self::DialUnanswered { peer },
            Input::Stored { write_id } => Self::Stored { write_id },
            Input::StoreFailed { write_id, error } => Self::StoreFailed { write_id, error },
            Input::GroupStoreFailed { write_id, error } => {
                Self::GroupStoreFailed { write_id, error }
            }
            Input::SeedsChanged { addresses } => Self::SeedsChanged { addresses },
            Input::Registered { hosts } => Self::Registered { hosts },
            Input::Publish { request, sections } => Self::Publish { request, sections },
            Input::Propose { request, command } => Self::Propose {
                request,
                operation: command.into(),
            },
            Input::ProposeToGroup {
                request,
                group,
                command,
            } => Self::ProposeToGroup {
                request,
                group,
                command,
            },
            Input::ReadGroup { request, group } => Self::ReadGroup { request, group },
            Input::QueryGroup {
                request,
                group,
                query,
                is_linearizable,
            } => Self::QueryGroup {
                request,
                group,
                query,
                is_linearizable,
            },
            Input::ConfirmAtVoters { request, index } => Self::ConfirmAtVoters { request, index },
            Input::Recover { request, recovery } => Self::Recover { request, recovery },
            Input::DriverFindings { findings } => Self::DriverFindings { findings },
            Input::ListProblems { request } => Self::ListProblems { request },
            Input::AskAboutRuns {
                request,
                question,
                credential,
            } => Self::AskAboutRuns {
                request,
                question,
                credential,
            },
            Input::RunProgress { report } => Self::RunProgress { report },
            Input::Output { request, chunk } => Self::Output { request, chunk },
            Input::Read { request } => Self::Read { request },
        }
    }
}

impl Machine {
    /// [`Machine::handle_input`] for an [`Input`].
    #[deprecated(since = "0.1.2", note = "use `Machine::handle_input`")]
    pub fn handle(&mut self, input: Input, now: Now) {
        self.handle_input(input.into(), now);
    }

    /// See [`MachineInput::TasksFinished`].
    #[deprecated(since = "0.1.2", note = "use `MachineInput::TasksFinished`")]
    pub fn handle_workers(&mut self, now: Now) {
        self.handle_input(MachineInput::TasksFinished, now);
    }

    /// See [`MachineInput::StartSurvey`].
    #[deprecated(since = "0.1.2", note = "use `MachineInput::StartSurvey`")]
    pub fn start_survey(&mut self) -> SurveyId {
        let id = self.begin_survey();
        self.process_outputs();
        id
    }

    /// See [`MachineInput::PollSurvey`].
    #[deprecated(since = "0.1.2", note = "use `MachineInput::PollSurvey`")]
    pub fn poll_survey(&mut self, id: SurveyId) -> Option<SurveyResult> {
        let result = self.continue_survey(id);
        self.process_outputs();
        result
    }

    /// See [`MachineInput::PlanRecovery`].
    ///
    /// # Errors
    /// [`RecoveryError`]: this node cannot continue the cluster, or must not.
    #[deprecated(since = "0.1.2", note = "use `MachineInput::PlanRecovery`")]
    pub fn plan_recovery(
        &mut self,
        last_generation: u16,
        number: u32,
    ) -> Result<Recovery, RecoveryError> {
        self.recovery_planner().plan(last_generation, number)
    }

    /// See [`MachineInput::PlanRegionRecovery`].
    ///
    /// # Errors
    /// [`RegionRecoveryError`].
    #[deprecated(since = "0.1.2", note = "use `MachineInput::PlanRegionRecovery`")]
    pub fn plan_region_recovery(
        &mut self,
        name: &RegionName,
        selected: Option<&str>,
        others: &[HostCopies],
    ) -> Result<Command, RegionRecoveryError> {
        let operation = self.choose_region_copy(name, selected, others)?;
        Ok(Command::try_from(operation).expect("the recovery of a region has a few bytes"))
    }

    /// See [`MachineInput::DeleteRegionCopy`].
    #[deprecated(since = "0.1.2", note = "use `MachineInput::DeleteRegionCopy`")]
    pub fn delete_region_copy(&mut self, id: &str) -> bool {
        let is_deleted = self.delete_unused_copy(id);
        self.process_outputs();
        is_deleted
    }
}
