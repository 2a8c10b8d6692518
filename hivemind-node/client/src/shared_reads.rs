//! Bounds the memory and the work of a node with many readers: equal reads share a response, and
//! large reads take turns.
//!
//! A read joins only a *round* that has not asked the region yet. So its response includes every
//! write that was acknowledged before the call. The size of a response is not known in advance. The
//! last response to the same query decides in which queue a round waits.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, Hash, RandomState};
use std::ops::Deref;
use std::sync::{Arc, Weak};

use hivemind_types::wire::codec;
use parking_lot::Mutex;
use serde::Serialize;
use tokio::sync::{Notify, OnceCell, OwnedSemaphorePermit, Semaphore};

use crate::node_access::NodeSide as _;
use crate::{Access, ClientError, Consistency, RegionClient};

/// A response above this size in bytes is large.
const LARGE_BYTES: usize = 64 << 10;
/// The number of rounds that can run at once, by their expected size. A page has about 1 MiB at
/// most.
const SMALL_TURNS: usize = 256;
const UNKNOWN_TURNS: usize = 16;
const LARGE_TURNS: usize = 4;
/// The number of small rounds of one query that can run at once. With one, each read would wait for
/// the round before it.
const ROUNDS_PER_QUERY: u32 = 8;
/// All sizes are forgotten when this many are known.
const MAX_KNOWN_SIZES: usize = 50_000;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Size {
    Small,
    Unknown,
    Large,
}

/// Identifies the reads that may get the same response.
pub struct ReadKey {
    source: Source,
    /// The encoded query and credential.
    query: Vec<u8>,
    default_size: Size,
}

/// Each source has its own queues, so that a region without a quorum delays neither other regions
/// nor local reads.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Source {
    region: Arc<str>,
    is_latest: bool,
}

impl ReadKey {
    /// `query` must have all that the response depends on, apart from the region and the
    /// permissions of `client`. `is_list`: it can have many records.
    pub fn new(
        client: &RegionClient,
        query: &impl Serialize,
        consistency: Consistency,
        is_list: bool,
    ) -> Self {
        let authorization = match &client.access {
            Access::Node(_) => None,
            Access::Http(http) => http.authorization(),
        };
        ReadKey {
            source: Source {
                region: Arc::clone(client.region()),
                is_latest: consistency == Consistency::Latest,
            },
            query: codec::encode(&(
                query,
                client.credential(),
                authorization,
                client.uses_copies(),
                client.is_anonymous(),
            )),
            default_size: if is_list { Size::Unknown } else { Size::Small },
        }
    }
}

/// The response of a round. A large one keeps its turn until all readers have dropped it. Drop it
/// before the next read.
pub struct SharedAnswer<T> {
    value: T,
    turn: Option<Turn<T>>,
}

impl<T> SharedAnswer<T> {
    /// Whether it has more than 64 KiB.
    pub fn is_large(&self) -> bool {
        self.turn.is_some()
    }
}

impl<T> Deref for SharedAnswer<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

type Round<T> = OnceCell<Result<Arc<SharedAnswer<T>>, ClientError>>;

/// A round's turn to run. It keeps its queues alive.
struct Turn<T> {
    _permits: [OwnedSemaphorePermit; 2],
    _query: Arc<Query<T>>,
}

/// The queues of a [`Source`].
struct Queues {
    /// By [`Size`].
    turns: [Arc<Semaphore>; 3],
    /// A round has found no quorum.
    failed: Notify,
}

/// A query that has readers.
struct Query<T> {
    queues: Arc<Queues>,
    rounds: Arc<Semaphore>,
    /// The round that further readers can join.
    open_round: Mutex<Weak<Round<T>>>,
}

impl<T> Query<T> {
    fn join(&self) -> Arc<Round<T>> {
        let mut open_round = self.open_round.lock();
        let round = open_round.upgrade().unwrap_or_default();
        *open_round = Arc::downgrade(&round);
        round
    }

    async fn turn(self: &Arc<Self>, size: impl Fn() -> Size) -> Turn<T> {
        let share = if size() == Size::Small {
            1
        } else {
            ROUNDS_PER_QUERY
        };
        let of_query = Arc::clone(&self.rounds).acquire_many_owned(share).await;
        // The round before this one may have found out the size.
        let of_source = Arc::clone(&self.queues.turns[size() as usize])
            .acquire_owned()
            .await;
        Turn {
            _permits: [of_query, of_source]
                .map(|permit| permit.expect("the semaphores are never closed")),
            _query: Arc::clone(self),
        }
    }
}

/// The reads of an API that a node serves. `T` is a response.
pub struct SharedReads<T> {
    queues: Mutex<HashMap<Source, Weak<Queues>>>,
    queries: Mutex<HashMap<QueryId, Weak<Query<T>>>>,
    /// The sizes that differ from the default, by the hash of the query.
    sizes: Mutex<HashMap<u64, Size>>,
    hasher: RandomState,
    bytes_of: fn(&T) -> usize,
}

type QueryId = (Source, Vec<u8>);

impl<T> SharedReads<T> {
    /// `bytes_of` returns the memory of a response.
    pub fn new(bytes_of: fn(&T) -> usize) -> Self {
        SharedReads {
            queues: Mutex::default(),
            queries: Mutex::default(),
            sizes: Mutex::default(),
            hasher: RandomState::new(),
            bytes_of,
        }
    }

    /// Waits for a turn. Then it calls `read`, or takes the response of an equal read that starts
    /// after this call. Cancel safe.
    ///
    /// # Errors
    /// The error of that read. [`ClientError::Unavailable`] also if another read of the region
    /// finds no quorum while this one waits.
    pub async fn read<F>(
        &self,
        key: ReadKey,
        read: impl FnOnce() -> F,
    ) -> Result<Arc<SharedAnswer<T>>, ClientError>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        let default_size = key.default_size;
        let hash = self.hasher.hash_one((&key.source.region, &key.query));
        let query = self.query(key);
        let run = || async {
            let turn = tokio::select! {
                biased;
                // Otherwise, a long queue would wait for one timeout after another.
                () = query.queues.failed.notified() => None,
                turn = query.turn(|| self.sizes.lock().get(&hash).copied().unwrap_or(default_size)) => Some(turn),
            };
            *query.open_round.lock() = Weak::new();
            let turn = turn.ok_or(ClientError::Unavailable)?;
            // Boxed, because thousands of readers would keep the memory for its state while they
            // wait.
            let result = Box::pin(read()).await;
            if matches!(result, Err(ClientError::Unavailable)) {
                query.queues.failed.notify_waiters();
            }
            let value = result?;
            let is_large = (self.bytes_of)(&value) > LARGE_BYTES;
            self.note_size(
                hash,
                if is_large { Size::Large } else { Size::Small },
                default_size,
            );
            Ok(Arc::new(SharedAnswer {
                value,
                turn: is_large.then_some(turn),
            }))
        };
        query.join().get_or_init(run).await.clone()
    }

    fn query(&self, key: ReadKey) -> Arc<Query<T>> {
        let queues = find_or_add(&self.queues, key.source.clone(), || Queues {
            turns: [SMALL_TURNS, UNKNOWN_TURNS, LARGE_TURNS]
                .map(|count| Arc::new(Semaphore::new(count))),
            failed: Notify::new(),
        });
        find_or_add(&self.queries, (key.source, key.query), || Query {
            queues,
            rounds: Arc::new(Semaphore::new(ROUNDS_PER_QUERY as usize)),
            open_round: Mutex::default(),
        })
    }

    fn note_size(&self, hash: u64, size: Size, default_size: Size) {
        let mut sizes = self.sizes.lock();
        if sizes.len() >= MAX_KNOWN_SIZES {
            sizes.clear();
        }
        if size == default_size {
            sizes.remove(&hash);
        } else {
            sizes.insert(hash, size);
        }
    }
}

/// The value that is in use for a key, or a new one. Unused entries are removed before the map
/// grows.
fn find_or_add<K: Eq + Hash, V>(
    map: &Mutex<HashMap<K, Weak<V>>>,
    key: K,
    create: impl FnOnce() -> V,
) -> Arc<V> {
    let mut map = map.lock();
    if let Some(value) = map.get(&key).and_then(Weak::upgrade) {
        return value;
    }
    if map.len() == map.capacity() {
        map.retain(|_, value| value.strong_count() > 0);
        let used = map.len();
        map.reserve(used);
    }
    let value = Arc::new(create());
    map.insert(key, Arc::downgrade(&value));
    value
}
