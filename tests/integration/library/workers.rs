//! The data of a Raft group has a thread of its own.

use std::sync::RwLock;

use hivemind_core::groups::{Access, InstalledGroup, ReplicatedData, SnapshotError};
use hivemind_core::ids::GroupId;
use hivemind_core::message::GroupOutcome;
use hivemind_core::time::Timestamp;
use hivemind_node::testing::{TestCluster, TestClusterOptions};
use hivemind_test_support::wait::within;
use tokio::sync::Semaphore;

const GROUP: GroupId = GroupId(2);

/// The command `wait` takes as long as a test has locked this.
static DISK: RwLock<()> = RwLock::new(());
/// Gets a permit for each replica that has begun to apply `wait`.
static WAITING: Semaphore = Semaphore::const_new(0);

/// Counts its commands.
#[derive(Clone, Debug, Default, PartialEq)]
struct Counter(u8);

impl ReplicatedData for Counter {
    type Query = ();
    type Topic = ();
    type EncodeProgress = ();

    fn apply(&mut self, command: &[u8], _time: Timestamp) -> Vec<u8> {
        assert_ne!(command, b"panic");
        if command == b"wait" {
            WAITING.add_permits(1);
            drop(DISK.read());
        }
        self.0 += 1;
        Vec::new()
    }

    fn answer(&self, _query: &mut (), _may_wait: bool, _access: &Access<'_>) -> Option<Vec<u8>> {
        Some(vec![self.0])
    }

    fn encode_part(&self, _progress: &mut (), _budget: usize, bytes: &mut Vec<u8>) -> bool {
        bytes.push(self.0);
        true
    }

    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        Ok(Counter(bytes[0]))
    }
}

/// One voter, and three other hosts.
async fn cluster() -> TestCluster {
    let options = TestClusterOptions::new(4)
        .voters(1)
        .configure(|_, node| node.raft_group(InstalledGroup::new(GROUP, Counter(0))));
    let cluster = options.start().await.unwrap();
    let outcome = cluster
        .node("node1")
        .unwrap()
        .propose_to_group(GROUP, b"first".to_vec())
        .await;
    assert!(
        matches!(outcome, GroupOutcome::Applied { .. }),
        "{outcome:?}"
    );
    cluster
}

#[tokio::test]
#[expect(
    clippy::await_holding_lock,
    reason = "only the thread of the group waits for it"
)]
async fn a_group_that_waits_for_its_disk_delays_neither_membership_nor_other_groups() {
    let mut cluster = cluster().await;
    #[expect(clippy::readonly_write_lock, reason = "the lock must block readers")]
    let disk = DISK.write().unwrap();
    let voter = cluster.node("node1").unwrap().clone();
    let proposer = voter.clone();
    tokio::spawn(async move { proposer.propose_to_group(GROUP, b"wait".to_vec()).await });
    within("the command is being applied", WAITING.acquire())
        .await
        .unwrap()
        .forget();

    voter.region("global").put("key", "value").await.unwrap();
    cluster.kill("node4").await.unwrap();
    cluster
        .wait_for("node4 is removed", |views| {
            views
                .values()
                .all(|view| view.cluster_state.members().len() == 3)
        })
        .await
        .unwrap();

    drop(disk);
    assert_eq!(
        voter.read_group(GROUP).await,
        Some(Counter(2)),
        "the command is applied once, although it was repeated"
    );
    cluster.stop().await;
}

#[tokio::test]
async fn a_panic_on_the_thread_of_a_group_stops_only_that_group() {
    let cluster = cluster().await;
    let voter = cluster.node("node1").unwrap();
    assert_eq!(
        voter.propose_to_group(GROUP, b"panic".to_vec()).await,
        GroupOutcome::Unknown
    );
    let error = voter
        .query(|machine| machine.groups().find(|status| status.group == GROUP)?.error)
        .await
        .unwrap();
    assert!(
        error
            .as_ref()
            .is_some_and(|error| error.contains("panicked")),
        "{error:?}"
    );
    voter.region("global").put("key", "value").await.unwrap();
    cluster.stop().await;
}
