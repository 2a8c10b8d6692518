//! The batches and reports that hosts send from their queues.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::ids::NodeName;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::CredentialId;
use serde::{Deserialize, Serialize};

use crate::model::{NewRecord, StreamName, Subject};

/// The credentials that hosts have reported for their queues. Hosts without any are missing.
pub(crate) type CredentialsByHost = BTreeMap<NodeName, Vec<CredentialId>>;

/// An event that has waited on a host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueuedEvent {
    /// What it is about.
    pub subject: Subject,
    /// The content, up to 512 KiB.
    pub body: Bytes,
    /// When it was queued, by the clock of its host.
    pub time: Timestamp,
}

impl QueuedEvent {
    /// The event with these fields.
    pub fn new(subject: Subject, body: Bytes, time: Timestamp) -> Self {
        QueuedEvent {
            subject,
            body,
            time,
        }
    }

    pub(crate) fn to_record(&self) -> NewRecord {
        NewRecord::new(self.subject.clone(), self.body.clone())
    }
}

/// Events with consecutive ids, which one caller has queued for one log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueuedBatch {
    /// The host that sends them.
    pub host: NodeName,
    /// The log that gets the events.
    pub stream: StreamName,
    /// The name of the caller.
    pub author: Arc<str>,
    /// The id of the first event.
    pub first: u128,
    /// If set, nothing is written unless the region has the event before the first one. So several
    /// batches can travel at once.
    pub needs_previous: bool,
    /// Without any, the batch only asks what has arrived, and needs no grant.
    pub events: Vec<QueuedEvent>,
}

impl QueuedBatch {
    /// A batch without events.
    pub fn new(host: NodeName, stream: StreamName, author: Arc<str>, first: u128) -> Self {
        QueuedBatch {
            host,
            stream,
            author,
            first,
            needs_previous: false,
            events: Vec::new(),
        }
    }
}

/// The numbers of events in the queue of a host.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueueLength {
    /// Events that wait for their regions.
    pub waiting: u64,
    /// Events that were refused or are damaged.
    pub set_aside: u64,
}

impl QueueLength {
    /// The length with these numbers.
    pub fn new(waiting: u64, set_aside: u64) -> Self {
        QueueLength { waiting, set_aside }
    }
}

/// What a host has last reported about its queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueueReport {
    /// The host that has the queue.
    pub host: NodeName,
    /// The events for all regions.
    pub length: QueueLength,
    /// When its last report or batch arrived.
    pub time: Timestamp,
}
