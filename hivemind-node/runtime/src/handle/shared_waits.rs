//! Lets watchers of the same records share one query, so that a change costs a voter the same for
//! one and for 10,000 of them.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use hivemind_client::ClientError;
use hivemind_client::internal::{Page, Reply};
use hivemind_core::ids::GroupId;
use hivemind_core::regions::Revision;
use parking_lot::Mutex;
use tokio::sync::OnceCell;

/// A recovery skips at least this many revisions.
const SKIPPED_BY_RECOVERY: u64 = 1 << 32;

/// The group, and the encoded request without its position.
type Key = (GroupId, Vec<u8>);
type Answer = Result<Reply, ClientError>;

/// A query for the records after `from`.
#[derive(Debug)]
struct Wait {
    from: Revision,
    answer: OnceCell<Answer>,
}

/// The queries of this node that wait for records.
#[derive(Clone, Debug, Default)]
pub(crate) struct SharedWaits(Arc<Mutex<HashMap<Key, Weak<Wait>>>>);

impl SharedWaits {
    /// The response for a watcher at `position`. `ask` asks for the records after a revision. The
    /// response may have no records. Cancel safe.
    pub(super) async fn ask<F: Future<Output = Answer>>(
        &self,
        key: Key,
        position: Revision,
        ask: impl Fn(Revision) -> F,
    ) -> Answer {
        let Some(wait) = self.join(key, position) else {
            return ask(position).await;
        };
        match wait.answer.get_or_init(|| ask(wait.from)).await.clone() {
            answer if wait.from == position => answer,
            Ok(Reply::Page(Page {
                mut records,
                through,
                has_gap: false,
                has_more,
            })) if through.0.saturating_sub(wait.from.0) < SKIPPED_BY_RECOVERY => {
                records.retain(|record| record.revision > position);
                Ok(Reply::Page(Page {
                    records,
                    through: through.max(position),
                    has_gap: false,
                    has_more,
                }))
            }
            // Whether there is a gap or a lost record depends on the position.
            Ok(_) | Err(ClientError::Refused(_)) => ask(position).await,
            Err(error) => Err(error),
        }
    }

    /// The wait whose response has all that follows `position`. `None` if the present one is ahead.
    fn join(&self, key: Key, position: Revision) -> Option<Arc<Wait>> {
        let mut waits = self.0.lock();
        if let Some(wait) = waits
            .get(&key)
            .and_then(Weak::upgrade)
            .filter(|wait| !wait.answer.initialized())
        {
            // A reader at revision 0 never gets a gap.
            return (wait.from == position || (Revision(1)..position).contains(&wait.from))
                .then_some(wait);
        }
        if waits.len() == waits.capacity() {
            waits.retain(|_, wait| wait.strong_count() > 0);
            let live = waits.len();
            waits.reserve(live);
        }
        let wait = Arc::new(Wait {
            from: position,
            answer: OnceCell::new(),
        });
        waits.insert(key, Arc::downgrade(&wait));
        Some(wait)
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::regions::{Record, Subject};
    use hivemind_core::time::Timestamp;

    use super::*;

    /// The positions that were asked for watchers at 5, 7 and 3, and the revisions that each one
    /// got. The stream has the records 4, 6 and 8.
    async fn watch(through: u64, has_gap: bool) -> (Vec<u64>, [Vec<u64>; 3]) {
        let waits = SharedWaits::default();
        let asked = Mutex::new(Vec::new());
        let ask = async |from: Revision| {
            asked.lock().push(from.0);
            tokio::task::yield_now().await;
            let record = |revision| {
                let subject = Subject::new("a").unwrap();
                let body = Default::default();
                let author = "".into();
                Arc::new(Record {
                    revision,
                    subject,
                    body,
                    author,
                    time: Timestamp(0),
                    expires: None,
                    is_deletion: false,
                })
            };
            let records = [4, 6, 8]
                .map(Revision)
                .into_iter()
                .filter(|revision| *revision > from)
                .map(record)
                .collect();
            Ok(Reply::Page(Page {
                records,
                through: Revision(through),
                has_gap,
                has_more: false,
            }))
        };
        let watcher = async |position| match waits
            .ask((GroupId(1), Vec::new()), Revision(position), &ask)
            .await
        {
            Ok(Reply::Page(Page { records, .. })) => records
                .iter()
                .map(|record| record.revision.0)
                .collect::<Vec<_>>(),
            other => panic!("{other:?}"),
        };
        let got = tokio::join!(biased; watcher(5), watcher(7), watcher(3));
        (asked.lock().clone(), got.into())
    }

    #[tokio::test]
    async fn watchers_share_a_query_unless_their_position_makes_a_difference() {
        let records = [vec![6, 8], vec![8], vec![4, 6, 8]];
        assert_eq!(watch(9, false).await, (vec![5, 3], records.clone()));
        assert_eq!(watch(9, true).await, (vec![5, 3, 7], records.clone()));
        assert_eq!(
            watch(9 + SKIPPED_BY_RECOVERY, false).await,
            (vec![5, 3, 7], records)
        );
    }
}
