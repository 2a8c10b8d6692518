//! Writes the queued events of one region to their streams.
//!
//! Each round sends the oldest events, with one command for each run of the same caller and stream.
//! The commands travel together, and each requires the event before it. So a round takes one round
//! trip, and keeps the order. New events take one more, to [check their ids](super::ids).
//!
//! A round is as large as one [`Piece`], and a larger event takes several. The region tells how
//! much it has, so neither a cut of the link nor a restart wastes more than the chunks under way.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use hivemind_client::internal::{
    ChunkSize, Piece, QueuedBatch, Reply, Request as _, Requests as _, count_within, requests,
    transfer_chunk, wire,
};
use hivemind_client::{ClientError, Consistency, Refusal};
use hivemind_core::groups::AccessError;
use hivemind_core::ids::NodeName;
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::{EVENTS, StreamConfig};
use hivemind_core::wire::access::PresentedSecret;
use hivemind_core::wire::region::RegionName;
use tokio::sync::{Notify, oneshot};
use tokio::time::{sleep, timeout};

use super::entry::Entry;
use super::region_queue::RegionQueue;
use super::stalls::{has_contact, report_stalls};
use super::store::Store;
use crate::NodeHandle;
use crate::driver::Request;
use crate::group_calls::{group_of, result_of};
use crate::pipeline::{Pipeline, max_chunk_size};
use crate::temporary_errors::is_temporary;

const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(4));
/// The approximate size of an event in a command, without its subject and body.
const EVENT_OVERHEAD: usize = 16;
/// The number of events in the first round, and in the one after a failure. It grows with each
/// success.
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
    /// The maximum size of the next round.
    size: ChunkSize,
    /// The id of the event that travels in chunks, and the number of its bytes that the region has
    /// confirmed.
    confirmed: Option<(u128, u64)>,
    /// Notified when a round has had an effect, or has a problem of its own.
    progress: Arc<Notify>,
}

impl Sender {
    pub(super) fn new(node: &NodeHandle, queue: Arc<RegionQueue>) -> Self {
        Sender {
            node: node.clone(),
            host: node.status().machine.name,
            queue,
            round: FIRST_ROUND,
            size: ChunkSize::default(),
            confirmed: None,
            progress: Arc::default(),
        }
    }

    /// Runs until the node has stopped.
    pub(super) async fn run(&mut self) {
        let node = self.node.clone();
        let queue = Arc::clone(&self.queue);
        let progress = Arc::clone(&self.progress);
        tokio::select! {
            () = report_stalls(&node, &queue, &progress) => {}
            () = self.send_all() => {}
            _ = node.stopped() => {}
        }
        Arc::clone(&self.queue).close().await;
    }

    async fn send_all(&mut self) {
        let mut delays = RETRY_DELAYS;
        loop {
            let result = self.send_round().await;
            // A refusal stays a problem between two contacts.
            let is_unanswered = result.as_ref().is_err_and(is_temporary);
            if !is_unanswered {
                self.report(result.as_ref().err());
                self.progress.notify_one();
            }
            if result.is_err() {
                self.round = FIRST_ROUND;
                // Without a link, an attempt costs nothing, and the next contact may be short.
                if is_unanswered && self.node.view().is_some_and(|view| !has_contact(&view)) {
                    delays.reset();
                }
                sleep(delays.next_delay()).await;
                continue;
            }
            delays.reset();
            if timeout(ERASE_AFTER, self.queue.until_events_wait())
                .await
                .is_err()
            {
                // If it fails, the file stays until the next events are delivered.
                let _ = self.queue.run(Store::erase_delivered).await;
                self.queue.until_events_wait().await;
                // The link may have another speed by now.
                self.size = ChunkSize::default();
            }
        }
    }

    async fn send_round(&mut self) -> Result<(), ClientError> {
        let limit = self.round;
        let mut entries = self.queue.run(move |store| store.oldest(limit)).await?;
        entries.truncate(
            entries
                .chunk_by(|one, next| next.id == one.id + 1)
                .next()
                .map_or(0, <[Entry]>::len),
        );
        self.round = MAX_ROUND.min(limit * 4);
        if entries.is_empty() {
            return Ok(());
        }
        match self.deliver(&mut entries).await {
            Ok(0) => Ok(()),
            Ok(count) => self.confirm(entries, count).await,
            Err(error @ (ClientError::NoSuchRegion { .. } | ClientError::NoRecords { .. })) => {
                self.queue
                    .run(move |store| store.refuse(&entries, &error.to_string()))
                    .await
            }
            Err(ClientError::Refused(error)) if !error.is_about_lost_records() => {
                entries.truncate(
                    entries
                        .chunk_by(share_command)
                        .next()
                        .map_or(0, <[Entry]>::len),
                );
                self.handle_refusal(entries, error).await
            }
            Err(error) => Err(error),
        }
    }

    /// Shortens `entries` to one round, and sends it. Returns how many of them the region has.
    async fn deliver(&mut self, entries: &mut Vec<Entry>) -> Result<usize, ClientError> {
        self.check_ids(entries).await?;
        if entries.is_empty() {
            return Ok(0);
        }
        if self.needs_chunks(&entries[0]) {
            entries.truncate(1);
            return self.write_chunks(&entries[0]).await;
        }
        entries.truncate(count_within(
            entries.iter().map(bytes_in_command),
            self.chunk_bytes(),
        ));
        self.write(entries).await
    }

    /// Ends `entries` before an id that the region knows although it was never sent. Such an event
    /// may be from before or after a revert of the host, so an operator must decide about it.
    async fn check_ids(&self, entries: &mut Vec<Entry>) -> Result<(), ClientError> {
        let all = Vec::from_iter(entries.iter().map(|entry| entry.id));
        let find = move |store: &mut Store| {
            Ok(all.into_iter().find_map(|id| store.ids.unchecked_from(id)))
        };
        let Some(ids) = self.queue.run(find).await? else {
            return Ok(());
        };
        let written = self.first_written(&ids).await?;
        let written = written.unwrap_or(ids.end..ids.end);
        let mut uncertain =
            entries.split_off(entries.partition_point(|entry| entry.id < written.start));
        if ids.start < written.start {
            let lacking = ids.start..written.start;
            self.queue
                .run(move |store| store.ids.mark_checked(&lacking))
                .await?;
        }
        // Only the oldest events can leave the queue.
        if entries.is_empty() {
            uncertain.retain(|entry| written.contains(&entry.id));
            self.queue
                .run(move |store| store.set_aside_reverted(uncertain))
                .await?;
        }
        Ok(())
    }

    /// Asks the region for the first of `ids` that it has.
    async fn first_written(&self, ids: &Range<u128>) -> Result<Option<Range<u128>>, ClientError> {
        let query = requests::WrittenQueueIds {
            host: self.host.clone(),
            ids: ids.clone(),
        };
        let region = self.node.region(&self.queue.region);
        region.read(query, Consistency::Latest).await
    }

    /// Asks the region how many consecutive ids it has, starting at this event's id.
    async fn count_written_from(&self, entry: &Entry) -> Result<usize, ClientError> {
        let question = GroupRequest::from(encode(self.empty_batch(entry)));
        arrived(propose(&self.node, &self.queue, question).await?).await
    }

    fn chunk_bytes(&self) -> u64 {
        self.size.bytes().min(max_chunk_size(&self.node))
    }

    fn needs_chunks(&self, entry: &Entry) -> bool {
        let has_begun = self.confirmed.is_some_and(|(id, _)| id == entry.id);
        let is_large =
            entry.event.body.len() > SMALL_COMMAND_BYTES.max(self.chunk_bytes() as usize);
        has_begun || is_large
    }

    /// Sends chunks of an event, until a reply has an unexpected length. Returns 1 if the region
    /// has the whole event, and else 0.
    async fn write_chunks(&mut self, entry: &Entry) -> Result<usize, ClientError> {
        let start = self
            .confirmed
            .filter(|(id, _)| *id == entry.id)
            .map_or(0, |(_, bytes)| bytes);
        let mut event = entry.event.clone();
        let body = std::mem::take(&mut event.body);
        let total = body.len() as u64;
        let mut batch = Box::new(self.empty_batch(entry));
        batch.events.push(event);
        let credential = self.credential_of(entry)?;
        let node = &self.node;
        let queue = &self.queue;
        let send = |offset: u64, length: u64| {
            let request = requests::WriteQueuedChunk {
                batch: batch.clone(),
                piece: Piece::of(&body, offset, length),
            };
            let command = GroupRequest {
                body: wire::encode_operation(&request.into()).into(),
                credential: credential.clone(),
            };
            async move { reply_to(propose(node, queue, command).await?).await }
        };
        let mut chunks = Pipeline::new(start..total, max_chunk_size(node));
        while let Some((range, reply)) = chunks.next(&mut self.size, &send).await? {
            let arrived = requests::WriteQueuedChunk::typed_reply(reply?)
                .ok_or(ClientError::OutcomeUnknown)?;
            // This chunk has overtaken the one before it, so its reply is out of date.
            if range.start > start && arrived < range.start {
                break;
            }
            self.confirmed = Some((entry.id, arrived));
            self.report(None);
            self.progress.notify_one();
            if arrived != range.end {
                break;
            }
        }
        Ok(usize::from(self.confirmed == Some((entry.id, total))))
    }

    /// Returns how many of the events the region has, from the first one on. An error concerns the
    /// first command.
    async fn write(&mut self, entries: &[Entry]) -> Result<usize, ClientError> {
        let mut calls = Vec::new();
        let mut bytes = 0;
        for run in entries.chunk_by(share_command).take(MAX_COMMANDS) {
            let command = match self.command_for(run, !calls.is_empty()) {
                Ok(command) => command,
                Err(error) if calls.is_empty() => return Err(error),
                Err(_) => break,
            };
            let is_large = command.body.len() > SMALL_COMMAND_BYTES;
            bytes += command.body.len() as u64;
            calls.push((run.len(), propose(&self.node, &self.queue, command).await?));
            if is_large {
                break;
            }
        }
        let outcomes = async {
            let mut count = 0;
            for (length, call) in calls {
                match arrived(call).await {
                    Ok(arrived) if arrived >= length => count += length,
                    // A refusal has crossed the link too, and must not shrink the next round.
                    Err(refusal @ ClientError::Refused(_)) if count == 0 => {
                        return Ok(Err(refusal));
                    }
                    Err(error) if count == 0 => return Err(error),
                    Ok(_) | Err(_) => break,
                }
            }
            Ok(Ok(count))
        };
        transfer_chunk(&mut self.size, bytes, outcomes).await?
    }

    fn empty_batch(&self, first: &Entry) -> QueuedBatch {
        QueuedBatch::new(
            self.host.clone(),
            first.stream.clone(),
            Arc::clone(&first.caller.author),
            first.id,
        )
    }

    fn credential_of(&self, entry: &Entry) -> Result<Option<PresentedSecret>, ClientError> {
        let Some(sealed) = &entry.caller.credential else {
            return Ok(None);
        };
        Ok(Some(
            sealed
                .open(self.node.identity().keys())
                .ok_or(Refusal::Denied(AccessError::UnknownCredential))?,
        ))
    }

    fn command_for(
        &self,
        run: &[Entry],
        needs_previous: bool,
    ) -> Result<GroupRequest, ClientError> {
        let credential = self.credential_of(&run[0])?;
        let mut batch = self.empty_batch(&run[0]);
        batch.needs_previous = needs_previous;
        batch.events = run.iter().map(|entry| entry.event.clone()).collect();
        Ok(GroupRequest {
            body: encode(batch).into(),
            credential,
        })
    }

    async fn confirm(&self, mut entries: Vec<Entry>, count: usize) -> Result<(), ClientError> {
        entries.truncate(count);
        self.queue.run(move |store| store.confirm(&entries)).await
    }

    /// Sets the events of a command aside, or prepares a round that finds the ones at fault.
    async fn handle_refusal(&mut self, run: Vec<Entry>, error: Refusal) -> Result<(), ClientError> {
        // An earlier attempt may have succeeded without a response, before the caller lost its
        // permissions.
        let count = self.count_written_from(&run[0]).await?;
        if count > 0 {
            return self.confirm(run, count).await;
        }
        let concerns_all = match &error {
            Refusal::NoSuchStream { stream }
                if stream.as_str() == EVENTS && *self.queue.region == *RegionName::GLOBAL =>
            {
                // Each host may create this stream, as with a plain write.
                return self
                    .node
                    .region(RegionName::GLOBAL)
                    .create_stream(EVENTS, StreamConfig::events())
                    .await
                    .map(drop);
            }
            Refusal::BodyTooLarge { .. } => run.len() == 1,
            Refusal::NoSuchStream { .. } | Refusal::Denied(AccessError::UnknownCredential) => true,
            // A grant to append may cover some of the subjects.
            Refusal::Denied(AccessError::Credential { needed, .. }) if !needed.only_appends() => {
                true
            }
            _ => run
                .iter()
                .all(|entry| entry.event.subject == run[0].event.subject),
        };
        if !concerns_all {
            self.round = run.len() / 2;
            return Ok(());
        }
        let reason = match error {
            Refusal::Denied(AccessError::UnknownCredential) => {
                format!("{error}; a rotation without an overlap has the same effect")
            }
            _ => error.to_string(),
        };
        self.queue
            .run(move |store| store.refuse(&run, &reason))
            .await
    }

    /// Shows what needs an operator.
    fn report(&self, error: Option<&ClientError>) {
        let region = &self.queue.region;
        // Each new text is sent to the voters, and logged.
        let reason = error.map(|error| match error {
            ClientError::Full { .. } => {
                "the region is full; delete records, or lower the limits of its large streams"
                    .to_owned()
            }
            _ => error.to_string(),
        });
        let problem = reason.map(|reason| {
            format!("queued events for the region {region} wait on this host: {reason}")
        });
        self.node.set_problems_of(
            &format!("queue sender {region}"),
            ProblemKind::Region,
            problem,
        );
    }
}

/// Passes a command to the node, and does not wait for its outcome.
async fn propose(
    node: &NodeHandle,
    queue: &RegionQueue,
    command: GroupRequest,
) -> Result<oneshot::Receiver<GroupOutcome>, ClientError> {
    let group = group_of(node, &queue.region)?;
    let (response, call) = oneshot::channel();
    let request = Request::ProposeToGroup {
        group,
        command,
        retries_unknown: false,
        response,
    };
    node.requests
        .send(request)
        .await
        .map_err(|_| ClientError::Unavailable)?;
    Ok(call)
}

fn bytes_in_command(entry: &Entry) -> usize {
    entry.event.subject.as_str().len() + entry.event.body.len() + EVENT_OVERHEAD
}

fn share_command(one: &Entry, next: &Entry) -> bool {
    one.stream == next.stream && one.caller == next.caller
}

fn encode(batch: QueuedBatch) -> Vec<u8> {
    wire::encode_operation(
        &requests::WriteQueued {
            batch: Box::new(batch),
        }
        .into(),
    )
}

/// The number of consecutive events that the region has, from the first one of a command on.
async fn arrived(call: oneshot::Receiver<GroupOutcome>) -> Result<usize, ClientError> {
    let reply = reply_to(call).await??;
    let written = requests::WriteQueued::typed_reply(reply).ok_or(ClientError::OutcomeUnknown)?;
    Ok(written.count as usize)
}

async fn reply_to(
    call: oneshot::Receiver<GroupOutcome>,
) -> Result<Result<Reply, Refusal>, ClientError> {
    let result = result_of(call.await.unwrap_or(GroupOutcome::Unknown))?;
    wire::decode_result(&result).ok_or(ClientError::OutcomeUnknown)
}

#[cfg(test)]
mod tests {
    use hivemind_client::ReadStart;
    use hivemind_client::internal::{QueueLength, QueuedEvent};
    use hivemind_core::regions::{StreamName, Subject, SubjectFilter};

    use hivemind_core::time::Timestamp;

    use super::super::EventQueue;
    use super::super::store::{Fate, NewEvents};
    use super::*;
    use crate::testing::TestClusterOptions;

    fn sender_in(folder: &std::path::Path, node: &NodeHandle) -> Sender {
        let queue = RegionQueue::new(
            RegionName::GLOBAL.into(),
            folder.into(),
            node.disk_budget.clone(),
            tokio::sync::watch::Sender::default(),
            node.problems.clone(),
        );
        Sender::new(node, Arc::new(queue))
    }

    async fn create_stream(node: &NodeHandle) {
        let client = node.region(RegionName::GLOBAL);
        let created = client.create_stream("log", StreamConfig::events()).await;
        created.unwrap();
    }

    async fn bodies(node: &NodeHandle) -> Vec<bytes::Bytes> {
        let query = hivemind_records::Query::Records {
            stream: StreamName::new("log").unwrap(),
            filter: SubjectFilter::all(),
            from: ReadStart::Oldest,
            limit: 100,
            wait: false,
        };
        let client = node.region(RegionName::GLOBAL);
        let page = client.page(&query, Consistency::Latest).await.unwrap();
        Vec::from_iter(page.records.iter().map(|record| record.body.clone()))
    }

    async fn add(sender: &Sender, text: &'static str) {
        let client = sender.node.region(RegionName::GLOBAL);
        let event = QueuedEvent::new(Subject::new("a").unwrap(), text.into(), Timestamp(1));
        let new = NewEvents {
            stream: StreamName::new("log").unwrap(),
            caller: EventQueue::of(&sender.node).caller_of(&client).unwrap(),
            digest: None,
            events: vec![event],
        };
        let added = sender.queue.run(|store| store.add(new, 1 << 20)).await;
        assert_eq!(added, Ok(Ok(())));
    }

    async fn drain(sender: &mut Sender) -> QueueLength {
        for _ in 0..5 {
            sender.send_round().await.unwrap();
        }
        sender.queue.run(|store| Ok(store.length())).await.unwrap()
    }

    #[tokio::test]
    async fn a_reverted_host_loses_no_event_whose_id_it_has_used_before() {
        check_revert(Revert::Plain).await;
    }

    #[tokio::test]
    async fn a_restart_after_the_revert_loses_no_event_either() {
        check_revert(Revert::WithRestart).await;
    }

    #[tokio::test]
    async fn an_old_copy_of_the_queue_repeats_no_event_after_many_later_ones() {
        let cluster = TestClusterOptions::new(1).start().await.unwrap();
        let node = cluster.node("node1").unwrap();
        create_stream(node).await;
        let [folder, copy] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let mut sender = sender_in(folder.path(), node);
        for _ in 0..3 {
            add(&sender, "waiting").await;
        }
        let copied = std::process::Command::new("cp")
            .arg("-aT")
            .args([folder.path(), copy.path()])
            .status();
        assert!(copied.unwrap().success());
        // A new region needs a moment to begin its rules.
        while sender.send_round().await == Err(ClientError::Unsupported) {
            sleep(Duration::from_millis(10)).await;
        }
        // The region remembers 64 ranges of ids, and the queue runs empty more often.
        for _ in 0..70 {
            add(&sender, "later").await;
            assert_eq!(drain(&mut sender).await, QueueLength::new(0, 0));
        }

        let mut restored = sender_in(copy.path(), node);
        assert_eq!(drain(&mut restored).await, QueueLength::new(0, 2));
        assert_eq!(
            bodies(node).await,
            [&["waiting"; 3][..], &["later"; 70]].concat()
        );
        cluster.stop().await;
    }

    #[derive(PartialEq)]
    enum Revert {
        Plain,
        WithRestart,
    }

    async fn check_revert(revert: Revert) {
        let cluster = TestClusterOptions::new(1).start().await.unwrap();
        let node = cluster.node("node1").unwrap();
        create_stream(node).await;
        let folder = tempfile::tempdir().unwrap();
        let mut sender = sender_in(folder.path(), node);
        let queue = Arc::clone(&sender.queue);
        add(&sender, "before").await;

        // Between the snapshot and the revert, the host delivers this event and a later one.
        // The region refuses those between them.
        let gap: &[&str] = &["refused id"];
        let before = queue.run(|store| store.oldest(1)).await.unwrap().remove(0);
        let mut forgotten = before.clone();
        forgotten.id += 1 + gap.len() as u128;
        forgotten.event.body = "forgotten".into();
        // A new region needs a moment to begin its rules.
        let written = loop {
            match sender.write(std::slice::from_ref(&before)).await {
                Err(ClientError::Unsupported) => sleep(Duration::from_millis(10)).await,
                written => break written,
            }
        };
        assert_eq!(written, Ok(1));
        assert_eq!(sender.write(&[forgotten]).await, Ok(1));

        for text in gap {
            add(&sender, text).await;
        }
        add(&sender, "same id").await;
        add(&sender, "new id").await;
        if revert == Revert::WithRestart {
            let path = folder.path().to_owned();
            let budget = node.disk_budget.clone();
            let reopen =
                move |store: &mut Store| Store::open(&path, &budget).map(|new| *store = new);
            queue.run(reopen).await.unwrap();
        }
        assert_eq!(drain(&mut sender).await, QueueLength::new(0, 1));
        let retry = |store: &mut Store| store.review(|item| Fate::Waits(item.entry.unwrap()));
        assert_eq!(queue.run(retry).await, Ok(1));
        assert_eq!(drain(&mut sender).await, QueueLength::new(0, 0));

        assert_eq!(
            bodies(node).await,
            [&["before", "forgotten"], gap, &["new id", "same id"]].concat()
        );
        cluster.stop().await;
    }
}
