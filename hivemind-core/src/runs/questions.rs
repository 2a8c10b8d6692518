//! Asks a voter about hosts and output, and answers such questions on a voter.
//!
//! Output passes through a voter, because only voters know the grants of all hosts and reach all of them. It is never stored there.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::dispatcher::VoterView;
use crate::context::Context;
use crate::frame::Channel;
use crate::groups::Access;
use crate::ids::{NodeId, NodeName, RequestId};
use crate::message::{Message, RunsMessage};
use crate::regions::RUNS_STREAM;
use crate::timers::Timer;
use crate::wire::access::{EnrolledKey, PresentedSecret, Right};
use crate::wire::codec;
use crate::wire::host_selector::HostDescription;
use crate::wire::run_order::{KnownHost, OutputChunk, QuestionError, RunQuestion, RunResponse};

/// A question without an answer after this time has failed.
const TIMEOUT: Duration = Duration::from_secs(3);
/// The size above which a list gets no further hosts, in bytes.
const MAX_LIST_BYTES: usize = 512 << 10;

/// A voter wants output of this host for another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutputRequest {
    /// The nonce of the run.
    pub nonce: u128,
    /// The number of bytes to skip.
    pub offset: u64,
    pub(crate) voter: NodeId,
    pub(crate) asker: NodeId,
    pub(crate) number: u64,
}

impl OutputRequest {
    /// Sends the output back. `None`: this host has none.
    pub(crate) fn respond(self, chunk: Option<OutputChunk>, ctx: &mut Context<'_>) {
        let response = chunk.map_or(RunResponse::Failed(QuestionError::NoOutput), RunResponse::Output);
        ctx.send(self.voter, Channel::Bulk, Message::Runs(RunsMessage::Response { asker: self.asker, number: self.number, response }));
    }
}

/// The questions of this node that have no answer yet.
#[derive(Debug, Default)]
pub(crate) struct Questions {
    /// By a random number, so that no other member can answer in the name of a target.
    pending: BTreeMap<u64, RequestId>,
}

impl Questions {
    pub(crate) fn ask(
        &mut self,
        request: RequestId,
        voter: NodeId,
        question: RunQuestion,
        credential: Option<PresentedSecret>,
        ctx: &mut Context<'_>,
    ) {
        let number = ctx.rng.next();
        self.pending.insert(number, request);
        ctx.set_timer(TIMEOUT, Timer::RunQuestion { number });
        ctx.send(voter, Channel::Ordered, Message::Runs(RunsMessage::Question { number, question, credential }));
    }

    /// Removes a question that was answered, or whose time is over.
    pub(crate) fn finish(&mut self, number: u64) -> Option<RequestId> {
        self.pending.remove(&number)
    }
}

/// Answers a question of the member `asker`, or passes it to the target. `enrolled` returns the admitted hosts.
pub(crate) fn answer_question(
    (asker, number): (NodeId, u64),
    question: RunQuestion,
    access: &Access<'_>,
    (view, enrolled): (VoterView<'_>, impl FnOnce() -> Vec<EnrolledKey>),
    ctx: &mut Context<'_>,
) {
    // Output can contain secrets of the host, and by default all hosts may read all streams.
    let right = if matches!(question, RunQuestion::Output { .. }) { Right::Write } else { Right::Read };
    let is_reachable = |host: &NodeName| view.running_member(host).is_some_and(|node| view.is_reachable(node));
    let answer = || {
        access.check(right, RUNS_STREAM).map_err(|error| QuestionError::Denied(error.to_string()))?;
        Ok(Some(match question {
            RunQuestion::Targets(selector) => {
                let hosts = admitted_hosts(view, enrolled());
                let names = selector.select(&hosts.iter().map(|(name, host)| (name.clone(), host)).collect());
                RunResponse::Targets { names: names.map_err(QuestionError::Selector)?, admitted: hosts.len() as u32 }
            }
            RunQuestion::Hosts { after } => {
                let hosts = admitted_hosts(view, enrolled()).into_iter().filter(|(name, _)| Some(name) > after.as_ref());
                let hosts = hosts.map(|(name, description)| KnownHost { is_reachable: is_reachable(&name), name, description });
                let mut bytes = 0;
                let fits = |host: &KnownHost| {
                    bytes += codec::encode(host).len();
                    bytes <= MAX_LIST_BYTES
                };
                RunResponse::Hosts(hosts.take_while(fits).collect())
            }
            RunQuestion::Unreachable(id) => {
                let run = view.runs.run(id).ok_or(QuestionError::NoSuchTarget)?;
                RunResponse::Unreachable(run.targets().keys().filter(|host| !is_reachable(host)).cloned().collect())
            }
            RunQuestion::Output { id, host, offset } => {
                let run = view.runs.run(id).filter(|run| run.targets().contains_key(&host)).ok_or(QuestionError::NoSuchTarget)?;
                let target = view.running_member(&host).ok_or(QuestionError::Absent(host))?;
                let message = RunsMessage::ReadOutput { asker, number, nonce: run.summary().signed.request.nonce, offset };
                ctx.send(target, Channel::Ordered, Message::Runs(message));
                return Ok(None);
            }
        }))
    };
    if let Some(response) = answer().unwrap_or_else(|error| Some(RunResponse::Failed(error))) {
        ctx.send(asker, Channel::Bulk, Message::Runs(RunsMessage::Response { asker, number, response }));
    }
}

/// All hosts that were admitted, running or not.
fn admitted_hosts(view: VoterView<'_>, enrolled: Vec<EnrolledKey>) -> BTreeMap<NodeName, HostDescription> {
    let members = view.cluster_state.members().values().map(|member| member.name.clone());
    let describe = |name: NodeName| {
        let mut description = view.runs.description(&name).cloned().unwrap_or_default();
        if let Some(member) = view.cluster_state.member_by_name(&name) {
            description.roles = member.roles.iter().map(|role| role.name.to_string()).collect();
        }
        (name, description)
    };
    let absent = enrolled.into_iter().filter(|host| view.cluster_state.member_by_name(&host.info.name).is_none());
    absent.map(|host| host.info.name).chain(members).map(describe).collect()
}
