//! Computes the digest of a clone of the state, one step at each tick.

use std::sync::Arc;

use hivemind_types::keys;
use hivemind_types::keys::Hasher;
use hivemind_types::wire::codec;

use crate::{ContentDigester, CopyDigest, SnapshotEncoder as _, StateMachine};

/// The version of [`CopyDigest::rest`].
const VERSION: u8 = 1;
/// The bytes that are encoded in one step. This takes about a millisecond.
const STEP_BYTES: usize = 256 << 10;

pub(super) enum Scan<S: StateMachine> {
    /// The snapshots of equal replicas differ in their files, so jobs read the content.
    Content {
        rest: u64,
        digester: Box<dyn ContentDigester>,
    },
    /// The control plane has only one encoding.
    Encoding {
        encoder: Box<S::Encoder>,
        hasher: Box<Hasher>,
        bytes: u64,
    },
    Done(Arc<CopyDigest>),
}

impl<S: StateMachine> Scan<S> {
    /// Takes a clone, and reads nothing yet.
    pub(super) fn new(state: &S) -> Self {
        match state.content_digester() {
            Some(digester) => {
                let rest =
                    keys::hash(&[&codec::encode(&(state.position(), state.log_time()))]).prefix();
                Scan::Content { rest, digester }
            }
            // Its snapshots may differ in their order, and a clone may take seconds.
            None if S::RUNS_PROGRAM => {
                let rest =
                    keys::hash(&[&codec::encode(&(state.position(), state.effects()))]).prefix();
                Scan::Done(Arc::new(CopyDigest {
                    version: VERSION,
                    rest,
                    records: None,
                }))
            }
            None => Scan::Encoding {
                encoder: Box::new(state.compared_part().encoder()),
                hasher: Box::default(),
                bytes: 0,
            },
        }
    }

    pub(super) fn step(&mut self) {
        let digest = match self {
            Scan::Content { rest, digester } => {
                let Some(records) = digester.poll() else {
                    return;
                };
                CopyDigest {
                    version: VERSION,
                    rest: *rest,
                    records: Some(records.clone()),
                }
            }
            Scan::Encoding {
                encoder,
                hasher,
                bytes,
            } => {
                let mut chunk = Vec::new();
                let is_complete = encoder.encode_next(STEP_BYTES, &mut chunk);
                hasher.update(&chunk);
                *bytes += chunk.len() as u64;
                if !is_complete {
                    return;
                }
                CopyDigest {
                    version: VERSION,
                    rest: std::mem::take(hasher).digest().prefix(),
                    records: None,
                }
            }
            Scan::Done(_) => return,
        };
        *self = Scan::Done(Arc::new(digest));
    }

    pub(super) fn digest(&self) -> Option<&Arc<CopyDigest>> {
        if let Scan::Done(digest) = self {
            Some(digest)
        } else {
            None
        }
    }

    /// How much is done, and an estimate of the total.
    pub(super) fn progress(&self) -> (u64, u64) {
        match self {
            Scan::Content { digester, .. } => digester.progress(),
            Scan::Encoding { bytes, .. } => (*bytes, bytes + STEP_BYTES as u64),
            Scan::Done(_) => (1, 1),
        }
    }
}
