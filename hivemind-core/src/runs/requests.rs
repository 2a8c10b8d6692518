//! Asks a voter about hosts and output, and responds to such requests on a voter.
//!
//! Output passes through a voter, because only voters know the grants of all hosts and reach all of
//! them. It is never stored there. For a target on a ship, that voter asks the home voter of the
//! target.
//!
//! The requester does not know the link between the voter and the target, so it may give up too
//! early. It then retries the request under the same number. The target does not send that output
//! again while it is on its way, and the late response counts.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_membership::context::links::LARGE_BODY;
use hivemind_membership::context::timers::Timer;
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::protocol::message::RunsMessage;
use serde::{Deserialize, Serialize};

use super::voter_view::VoterView;
use crate::bounded_map::BoundedMap;
use crate::groups::Access;
use crate::ids::{NodeId, NodeName, RequestId};
use crate::regions::RUNS_STREAM;
use crate::time::Time;
use crate::wire::access::{EnrolledKey, PresentedSecret, Right};
use crate::wire::codec;
use crate::wire::host_selector::{HostDescription, HostSelector, SITE_LABEL};
use crate::wire::run_order::{KnownHost, OutputChunk, QuestionError, RunQuestion, RunResponse};

/// A request without a response after this time has failed, if the link to the voter is fast.
const TIMEOUT: Duration = Duration::from_secs(3);
/// The size above which a list gets no further hosts, in bytes.
const MAX_LIST_BYTES: usize = 512 << 10;
/// A request for output keeps its number for this long after it has failed.
const REPEAT_TIME: Duration = Duration::from_secs(10);
/// A link with a longer round trip gets output in smaller chunks, so that each arrives within the
/// timeout of an HTTP request.
const SLOW_ROUND_TRIP: Duration = Duration::from_millis(250);
/// The size of these chunks in bytes.
const SLOW_CHUNK_BYTES: usize = 48 << 10;
/// The number of sent chunks that a target remembers.
const MAX_SENT_CHUNKS: usize = 64;
/// The number of requests to home voters whose requesters a voter remembers.
const MAX_PASSED_ON: usize = 1_024;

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

/// A request for output that only another voter can bring to its target.
pub(crate) struct ForwardedRequest {
    home_voter: NodeId,
    requester: NodeId,
    number: u64,
    question: RunQuestion,
}

/// The requests of this node that have no response yet, and its responses that may be on their way.
#[derive(Debug, Default)]
pub(crate) struct RunRequests {
    /// By a random number, so that no other member can respond in the name of a target.
    pending: BTreeMap<u64, PendingRequest>,
    /// By requester and number: the voter that a large chunk was sent to, and when.
    sent_chunks: BoundedMap<(NodeId, u64), (NodeId, Time), MAX_SENT_CHUNKS>,
    /// By number: the requesters of the requests that this voter has passed on to a home voter.
    passed_on: BoundedMap<u64, NodeId, MAX_PASSED_ON>,
}

#[derive(Debug)]
struct PendingRequest {
    question: RunQuestion,
    credential: Option<PresentedSecret>,
    voter: NodeId,
    asked_at: Time,
    /// The driver's calls that share the response. Empty after the request has failed.
    requests: Vec<RequestId>,
    /// When the timer that counts is due.
    check_at: Time,
}

impl RunRequests {
    pub(crate) fn ask(
        &mut self,
        request: RequestId,
        voter: NodeId,
        question: RunQuestion,
        credential: Option<PresentedSecret>,
        ctx: &mut Context<'_>,
    ) {
        let now = ctx.now.time;
        let is_repeated = |known: &PendingRequest| {
            let is_output = matches!(question, RunQuestion::Output { .. });
            is_output
                && known.question == question
                && known.credential == credential
                && now.since(known.asked_at) >= TIMEOUT
        };
        let number = match self
            .pending
            .iter_mut()
            .find(|(_, known)| is_repeated(known))
        {
            Some((_, known)) if !known.requests.is_empty() => return known.requests.push(request),
            Some((number, _)) => *number,
            None => ctx.rng.next(),
        };
        let message = RunsMessage::Question {
            number,
            question: question.clone(),
            credential: credential.clone(),
        };
        ctx.transmit(voter, Channel::Ordered, message);
        let check_at = now + TIMEOUT;
        ctx.timers.set(check_at, Timer::RunQuestion { number });
        self.pending.insert(
            number,
            PendingRequest {
                question,
                credential,
                voter,
                asked_at: now,
                requests: vec![request],
                check_at,
            },
        );
    }

    /// Asks the home voter of a target, with the same credential. This voter has checked the
    /// permissions of the requester.
    pub(crate) fn pass_on(
        &mut self,
        forwarded: ForwardedRequest,
        credential: Option<PresentedSecret>,
        ctx: &mut Context<'_>,
    ) {
        let ForwardedRequest {
            home_voter,
            requester,
            number,
            question,
        } = forwarded;
        // The target knows the number, and must not draw the response to itself.
        if self
            .passed_on
            .get(&number)
            .is_some_and(|known| *known != requester)
        {
            return;
        }
        self.passed_on.insert(number, requester);
        ctx.transmit(
            home_voter,
            Channel::Ordered,
            RunsMessage::Question {
                number,
                question,
                credential,
            },
        );
    }

    /// The member for which this voter has passed a request on.
    pub(crate) fn original_requester(&self, number: u64) -> Option<NodeId> {
        self.passed_on.get(&number).copied()
    }

    /// Removes a request that got its response. Returns the driver's calls that wait for it.
    pub(crate) fn finish(&mut self, number: u64) -> Vec<RequestId> {
        self.pending
            .remove(&number)
            .map(|pending| pending.requests)
            .unwrap_or_default()
    }

    /// Handles the timer of a request. Returns the driver's calls that have failed.
    pub(crate) fn expire(&mut self, number: u64, ctx: &mut Context<'_>) -> Vec<RequestId> {
        let now = ctx.now.time;
        let Some(pending) = self
            .pending
            .get_mut(&number)
            .filter(|pending| pending.check_at <= now)
        else {
            return Vec::new();
        };
        if pending.requests.is_empty() {
            return self.finish(number);
        }
        let overdue_at = ctx
            .link(pending.voter)
            .overdue_at(pending.asked_at, TIMEOUT);
        let has_failed = overdue_at <= now;
        pending.check_at = if has_failed {
            now + REPEAT_TIME
        } else {
            overdue_at
        };
        ctx.timers
            .set(pending.check_at, Timer::RunQuestion { number });
        if has_failed {
            std::mem::take(&mut pending.requests)
        } else {
            Vec::new()
        }
    }

    /// Sends output of this host back. `None`: it has none.
    pub(crate) fn respond(
        &mut self,
        request: OutputRequest,
        chunk: Option<OutputChunk>,
        ctx: &mut Context<'_>,
    ) {
        let question = (request.asker, request.number);
        if self
            .sent_chunks
            .get(&question)
            .is_some_and(|(voter, sent_at)| ctx.link(*voter).may_carry(*sent_at, ctx.now.time))
        {
            return;
        }
        if chunk
            .as_ref()
            .is_some_and(|chunk| chunk.bytes.len() > LARGE_BODY)
        {
            self.sent_chunks
                .insert(question, (request.voter, ctx.now.time));
        }
        let response = chunk.map_or(
            RunResponse::Failed(QuestionError::NoOutput),
            RunResponse::Output,
        );
        send_response(request.voter, question, response, ctx);
    }
}

/// Sends a response to its requester, or to the voter that passes it on.
pub(crate) fn send_response(
    to: NodeId,
    (requester, number): (NodeId, u64),
    mut response: RunResponse,
    ctx: &mut Context<'_>,
) {
    if let RunResponse::Output(chunk) = &mut response
        && ctx.link(to).round_trip > SLOW_ROUND_TRIP
    {
        chunk.bytes.truncate(SLOW_CHUNK_BYTES);
    }
    ctx.transmit(
        to,
        Channel::Ordered,
        RunsMessage::Response {
            asker: requester,
            number,
            response,
        },
    );
}

/// Responds to a request of the member `requester`, or passes it to the target. `enrolled` returns
/// the admitted hosts. The result is for [`RunRequests::pass_on`].
pub(crate) fn answer_request(
    (requester, number): (NodeId, u64),
    question: RunQuestion,
    access: &Access<'_>,
    view: VoterView<'_>,
    enrolled: impl FnOnce() -> Vec<EnrolledKey>,
    ctx: &mut Context<'_>,
) -> Option<ForwardedRequest> {
    let mut forwarded = None;
    // Output can contain any secret of the host, so a credential that only reads does not get it.
    let right = if matches!(question, RunQuestion::Output { .. }) {
        Right::Write
    } else {
        Right::Read
    };
    let answer = || {
        access
            .check(right, RUNS_STREAM)
            .map_err(|error| QuestionError::Denied(error.to_string()))?;
        Ok(Some(match question {
            RunQuestion::Targets(selector) => select_targets(&selector, view, enrolled())?,
            RunQuestion::Hosts { after } => list_hosts(after.as_ref(), view, enrolled()),
            RunQuestion::Unreachable(id) => {
                access
                    .check_private_log(RUNS_STREAM)
                    .map_err(|error| QuestionError::Denied(error.to_string()))?;
                let run = view.runs.run(id).ok_or(QuestionError::NoSuchTarget)?;
                RunResponse::Unreachable(
                    run.targets()
                        .keys()
                        .filter(|host| !view.reaches(host))
                        .cloned()
                        .collect(),
                )
            }
            RunQuestion::Output { id, host, offset } => {
                let run = view
                    .runs
                    .run(id)
                    .filter(|run| run.targets().contains_key(&host))
                    .ok_or(QuestionError::NoSuchTarget)?;
                let target = view
                    .running_member(&host)
                    .ok_or_else(|| QuestionError::Absent(host.clone()))?;
                let sender = view
                    .sender_to(target, ctx.node)
                    .ok_or_else(|| QuestionError::Absent(host.clone()))?;
                if sender != ctx.node {
                    // Two voters that disagree about the home voter must not pass the request back
                    // and forth.
                    if requester != ctx.node && view.cluster_state.is_voter(requester) {
                        return Err(QuestionError::NoAnswer);
                    }
                    forwarded = Some(ForwardedRequest {
                        home_voter: sender,
                        requester,
                        number,
                        question: RunQuestion::Output { id, host, offset },
                    });
                    return Ok(None);
                }
                let message = RunsMessage::ReadOutput {
                    asker: requester,
                    number,
                    nonce: run.summary().signed.request.nonce,
                    offset,
                };
                ctx.transmit(target, Channel::Ordered, message);
                return Ok(None);
            }
        }))
    };
    if let Some(response) = answer().unwrap_or_else(|error| Some(RunResponse::Failed(error))) {
        send_response(requester, (requester, number), response, ctx);
    }
    forwarded
}

/// The admitted hosts that match a selector.
fn select_targets(
    selector: &HostSelector,
    view: VoterView<'_>,
    enrolled: Vec<EnrolledKey>,
) -> Result<RunResponse, QuestionError> {
    let mut hosts = admitted_hosts(view, enrolled);
    for (name, host) in &mut hosts {
        // A token can fix the site of a host, so its own word does not count.
        host.labels.retain(|label| !label.starts_with(SITE_LABEL));
        host.labels
            .extend(view.site_of(name).map(|site| format!("{SITE_LABEL}{site}")));
    }
    let names = selector.select(
        &hosts
            .iter()
            .map(|(name, host)| (name.clone(), host))
            .collect(),
    );
    Ok(RunResponse::Targets {
        names: names.map_err(QuestionError::Selector)?,
        admitted: hosts.len() as u32,
    })
}

/// One page of all known hosts, sorted by name.
fn list_hosts(
    after: Option<&NodeName>,
    view: VoterView<'_>,
    enrolled: Vec<EnrolledKey>,
) -> RunResponse {
    let mut hosts = admitted_hosts(view, enrolled);
    // With open admission, a host that is down is neither a member nor enrolled.
    for name in view.cluster_state.absent_hosts().keys() {
        hosts
            .entry(name.clone())
            .or_insert_with(|| view.runs.description(name).cloned().unwrap_or_default());
    }
    let hosts = hosts.into_iter().filter(|(name, _)| Some(name) > after);
    let hosts = hosts.map(|(name, description)| KnownHost {
        is_reachable: view.reaches(&name),
        name,
        description,
    });
    let mut bytes = 0;
    let fits = |host: &KnownHost| {
        bytes += codec::encode(host).len();
        bytes <= MAX_LIST_BYTES
    };
    RunResponse::Hosts(hosts.take_while(fits).collect())
}

/// All hosts that were admitted, running or not.
fn admitted_hosts(
    view: VoterView<'_>,
    enrolled: Vec<EnrolledKey>,
) -> BTreeMap<NodeName, HostDescription> {
    let members = view
        .cluster_state
        .members()
        .values()
        .map(|member| member.name.clone());
    let describe = |name: NodeName| {
        let mut description = view.runs.description(&name).cloned().unwrap_or_default();
        if let Some(member) = view.cluster_state.member_by_name(&name) {
            description.roles = member
                .roles
                .iter()
                .map(|role| role.name.to_string())
                .collect();
        }
        (name, description)
    };
    let absent = enrolled
        .into_iter()
        .filter(|host| view.cluster_state.member_by_name(&host.info.name).is_none());
    absent
        .map(|host| host.info.name)
        .chain(members)
        .map(describe)
        .collect()
}
