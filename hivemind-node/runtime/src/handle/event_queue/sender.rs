//! Writes the queued events of one region to their streams.
//!
//! Each round sends the oldest events, with one command for each run of the same caller and stream. The commands travel together, and each
//! requires the event before it. So a round takes one round trip, and keeps the order.

use std::sync::Arc;
use std::time::Duration;

use hivemind_client::ClientError;
use hivemind_client::internal::{Refusal, Request as _, requests, wire};
use hivemind_client::later::QueuedBatch;
use hivemind_core::groups::AccessError;
use hivemind_core::ids::NodeName;
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::{EVENTS, StreamConfig};
use hivemind_core::wire::region::RegionName;
use hivemind_supervisor::Backoff;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::entry::Entry;
use super::region_queue::RegionQueue;
use super::store::Store;
use crate::driver::Request;
use crate::handle::NodeHandle;
use crate::handle::group_calls::{group_of, result_of};

const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(4));
/// The number of events in the first round, and in the one after a failure. It grows with each success.
const FIRST_ROUND: usize = 16;
const MAX_ROUND: usize = 1_000;
const MAX_COMMANDS: usize = 128;
/// A larger command ends its round, because the channel lets small ones overtake it.
const SMALL_COMMAND_BYTES: usize = 3 << 10;
/// Delivered events leave the disk when the queue has been empty for this time.
const ERASE_AFTER: Duration = Duration::from_secs(5);

pub(super) struct Sender {
    node: NodeHandle,
    host: NodeName,
    queue: Arc<RegionQueue>,
    /// The maximum number of events in the next round.
    round: usize,
}

impl Sender {
    pub(super) fn new(node: &NodeHandle, queue: Arc<RegionQueue>) -> Self {
        Sender { node: node.clone(), host: node.status().machine.name, queue, round: FIRST_ROUND }
    }

    /// Runs until the node has stopped.
    pub(super) async fn run(&mut self) {
        let node = self.node.clone();
        tokio::select! {
            () = self.send_all() => {}
            _ = node.stopped() => {}
        }
        Arc::clone(&self.queue).close().await;
    }

    async fn send_all(&mut self) {
        let mut delays = RETRY_DELAYS;
        loop {
            let result = self.send_round().await;
            self.report(result.as_ref().err());
            if result.is_err() {
                self.round = FIRST_ROUND;
                sleep(delays.next_delay()).await;
                continue;
            }
            delays.reset();
            if timeout(ERASE_AFTER, self.queue.until_events_wait()).await.is_err() {
                // If it fails, the file stays until the next events are delivered.
                let _ = self.queue.run(Store::erase_delivered).await;
                self.queue.until_events_wait().await;
            }
        }
    }

    async fn send_round(&mut self) -> Result<(), ClientError> {
        let limit = self.round;
        let mut entries = self.queue.run(move |store| store.oldest(limit)).await?;
        entries.truncate(entries.chunk_by(|one, next| next.id == one.id + 1).next().map_or(0, <[Entry]>::len));
        self.round = MAX_ROUND.min(limit * 4);
        if entries.is_empty() {
            return Ok(());
        }
        match self.write(&entries).await {
            Ok(count) => self.confirm(entries, count).await,
            Err(error @ (ClientError::NoSuchRegion { .. } | ClientError::NoRecords { .. })) => {
                self.queue.run(move |store| store.refuse(&entries, &error.to_string())).await
            }
            Err(ClientError::Refused(error)) if !error.is_about_lost_records() => {
                entries.truncate(entries.chunk_by(share_command).next().map_or(0, <[Entry]>::len));
                self.handle_refusal(entries, error.into()).await
            }
            Err(error) => Err(error),
        }
    }

    /// Returns how many of the events the region has, from the first one on. An error concerns the first command.
    async fn write(&self, entries: &[Entry]) -> Result<usize, ClientError> {
        let mut calls = Vec::new();
        for run in entries.chunk_by(share_command).take(MAX_COMMANDS) {
            let command = match self.command_for(run, !calls.is_empty()) {
                Ok(command) => command,
                Err(error) if calls.is_empty() => return Err(error),
                Err(_) => break,
            };
            let is_large = command.body.len() > SMALL_COMMAND_BYTES;
            calls.push((run.len(), self.propose(command).await?));
            if is_large {
                break;
            }
        }
        let mut count = 0;
        for (length, call) in calls {
            match arrived(call).await {
                Ok(arrived) if arrived >= length => count += length,
                Err(error) if count == 0 => return Err(error),
                Ok(_) | Err(_) => break,
            }
        }
        Ok(count)
    }

    fn empty_batch(&self, first: &Entry) -> QueuedBatch {
        QueuedBatch::new(self.host.clone(), first.stream.clone(), Arc::clone(&first.caller.author), first.id)
    }

    fn command_for(&self, run: &[Entry], needs_previous: bool) -> Result<GroupRequest, ClientError> {
        let credential = match &run[0].caller.credential {
            Some(sealed) => Some(sealed.open(self.node.identity().keys()).ok_or(Refusal::Denied(AccessError::UnknownCredential))?),
            None => None,
        };
        let mut batch = self.empty_batch(&run[0]);
        batch.needs_previous = needs_previous;
        batch.events = run.iter().map(|entry| entry.event.clone()).collect();
        Ok(GroupRequest { body: encode(batch).into(), credential })
    }

    /// Passes a command to the node, and does not wait for its outcome.
    async fn propose(&self, command: GroupRequest) -> Result<oneshot::Receiver<GroupOutcome>, ClientError> {
        let group = group_of(&self.node, &self.queue.region)?;
        let (response, call) = oneshot::channel();
        let request = Request::ProposeToGroup { group, command, is_patient: false, response };
        self.node.requests.send(request).await.map_err(|_| ClientError::Unavailable)?;
        Ok(call)
    }

    async fn confirm(&self, mut entries: Vec<Entry>, count: usize) -> Result<(), ClientError> {
        entries.truncate(count);
        self.queue.run(move |store| store.confirm(&entries)).await
    }

    /// Sets the events of a command aside, or prepares a round that finds the ones at fault.
    async fn handle_refusal(&mut self, run: Vec<Entry>, error: Refusal) -> Result<(), ClientError> {
        // An earlier attempt may have succeeded without an answer, before the caller lost its rights.
        let question = encode(self.empty_batch(&run[0]));
        let count = arrived(self.propose(GroupRequest { body: question.into(), credential: None }).await?).await?;
        if count > 0 {
            return self.confirm(run, count).await;
        }
        let concerns_all = match &error {
            Refusal::NoSuchStream { stream } if stream.as_str() == EVENTS && *self.queue.region == *RegionName::GLOBAL => {
                // Each host may create this stream, as with a plain write.
                return self.node.region(RegionName::GLOBAL).create_stream(EVENTS, StreamConfig::events()).await.map(drop);
            }
            Refusal::BodyTooLarge { .. } => run.len() == 1,
            Refusal::NoSuchStream { .. } | Refusal::Denied(AccessError::UnknownCredential) => true,
            // A grant to append may cover some of the subjects.
            Refusal::Denied(AccessError::Credential { needed, .. }) if !needed.only_appends() => true,
            _ => run.iter().all(|entry| entry.event.subject == run[0].event.subject),
        };
        if !concerns_all {
            self.round = run.len() / 2;
            return Ok(());
        }
        self.queue.run(move |store| store.refuse(&run, &error.to_string())).await
    }

    /// Shows what needs an operator. A missing link does not.
    fn report(&self, error: Option<&ClientError>) {
        use ClientError::{Busy, NotReady, OutcomeUnknown, Unavailable};
        let region = &self.queue.region;
        let lasting = error.filter(|error| !matches!(error, Busy | NotReady { .. } | OutcomeUnknown | Unavailable));
        // The text of a problem must not change while it lasts.
        let reason = lasting.map(|error| match error {
            ClientError::Full { .. } => "the region is full; delete records, or lower the limits of its large streams".to_owned(),
            _ => error.to_string(),
        });
        let problem = reason.map(|reason| format!("queued events for the region {region} wait on this host: {reason}"));
        self.node.set_problems_of(&format!("queue sender {region}"), ProblemKind::Region, problem);
    }
}

fn share_command(one: &Entry, next: &Entry) -> bool {
    one.stream == next.stream && one.caller == next.caller
}

fn encode(batch: QueuedBatch) -> Vec<u8> {
    wire::encode_operation(&requests::WriteQueued { batch: Box::new(batch) }.into())
}

/// The number of consecutive events that the region has, from the first one of a command on.
async fn arrived(call: oneshot::Receiver<GroupOutcome>) -> Result<usize, ClientError> {
    let result = result_of(call.await.unwrap_or(GroupOutcome::Unknown))?;
    let reply = wire::decode_result(&result).ok_or(ClientError::OutcomeUnknown)??;
    let written = requests::WriteQueued::typed_reply(reply).ok_or(ClientError::OutcomeUnknown)?;
    Ok(written.count as usize)
}
