//! Tests of the driver: a panic of the state machine or of the disk thread stops the node, and
//! frames are handled before timers.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::ids::{ClusterId, Digest256, PublicKey};
use hivemind_core::keys::{Keys, Signature};
use hivemind_core::machine::{ClusterBootstrap, Destination, Phase};
use hivemind_core::settings::Settings;
use hivemind_core::storage::Write;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_pki::CertificateAuthority;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_transport::TransportSettings;
use tokio::sync::watch;

use super::*;
use crate::feed::FeedSender;
use crate::problem_board::ProblemBoard;

const TIMEOUT: Duration = Duration::from_secs(20);

/// Keys whose `sign` panics once they are armed.
struct PanickingKeys {
    keys: Ed25519Keys,
    armed: AtomicBool,
}

impl Keys for PanickingKeys {
    fn public(&self) -> PublicKey {
        self.keys.public()
    }

    fn sign(&self, digest: &Digest256) -> Signature {
        assert!(!self.armed.load(Ordering::Relaxed), "injected panic");
        self.keys.sign(digest)
    }

    fn verify(&self, key: &PublicKey, digest: &Digest256, signature: &Signature) -> bool {
        self.keys.verify(key, digest, signature)
    }
}

struct Fixture {
    keys: Arc<PanickingKeys>,
    /// Makes the disk thread panic with the next write.
    disk_armed: Arc<AtomicBool>,
    status: watch::Receiver<DriverStatus>,
    stopped: watch::Receiver<Option<StopReason>>,
    requests: mpsc::Sender<Request>,
    transport: Transport,
    tasks: TaskTracker,
    authority: CertificateAuthority,
    _shutdown: oneshot::Sender<ShutdownMode>,
}

fn start() -> Fixture {
    let (fixture, task) = prepare();
    fixture.tasks.spawn(task.run());
    fixture
}

/// A driver task that the test runs step by step.
fn prepare() -> (Fixture, DriverTask) {
    let cluster = ClusterId(3);
    let name = NodeName::new("voter1").unwrap();
    let own = Ed25519Keys::generate().unwrap();
    let authority = CertificateAuthority::new(cluster).unwrap();
    let identity = authority
        .issue(
            Arc::new(Ed25519Keys::from_pkcs8(own.pkcs8()).unwrap()),
            &name,
        )
        .unwrap();
    let keys = Arc::new(PanickingKeys {
        keys: own,
        armed: AtomicBool::new(false),
    });
    let new_key = || identity.keys().pkcs8().to_vec();
    let (storage, recovered, _) = Storage::in_memory(&new_key);
    let (transport, incoming) = Transport::bind(
        "127.0.0.1:0".parse().unwrap(),
        &identity,
        TransportSettings::default(),
    )
    .unwrap();
    let startup = Startup {
        name,
        addresses: vec![transport.local_addr()],
        roles: Vec::new(),
        groups: Vec::new(),
        voter_eligible: true,
        seeds: Vec::new(),
        awaits_seeds: false,
        first_voters: Vec::new(),
        bootstrap: Some(ClusterBootstrap {
            cluster,
            tag: 1,
            admissions: None,
        }),
        recovered,
        settings: Settings::default(),
        keys: keys.clone(),
        seed: 1,
    };
    let driver = Driver::new(startup, storage).unwrap();
    let (requests, requests_out) = mpsc::channel(16);
    let (shutdown_in, shutdown) = oneshot::channel();
    let (status_in, status) = watch::channel(driver.status());
    let (stopped_in, stopped) = watch::channel(None);
    let outputs = DriverOutputs {
        view: watch::Sender::new(None),
        status: status_in,
        stopped: stopped_in,
        events: AppliedEvents::new(),
        reports: FeedSender::new(),
        backup_messages: tokio::sync::broadcast::Sender::new(1),
        desired: Vec::new(),
        executor: tokio::sync::mpsc::channel(1).0,
    };
    let tasks = TaskTracker::new();
    let disk_armed = Arc::new(AtomicBool::new(false));
    let armed = disk_armed.clone();
    let disk = move |mut storage: Storage, tasks: &TaskTracker| {
        let write = move |writes: &[Write]| {
            assert!(!armed.load(Ordering::Relaxed), "injected panic");
            storage.write(writes)
        };
        DiskWriter::with_write_fn(write, tasks)
    };
    let task = driver.into_task(
        disk,
        DriverInputs {
            incoming,
            requests: requests_out,
            problems: ProblemBoard::default().subscribe(),
            shutdown,
        },
        outputs,
        transport.clone(),
        &tasks,
    );
    (
        Fixture {
            keys,
            disk_armed,
            status,
            stopped,
            requests,
            transport,
            tasks,
            authority,
            _shutdown: shutdown_in,
        },
        task,
    )
}

/// Waits until the node leads, arms a panic and proposes a command. Returns the stop reason after
/// all tasks have ended.
async fn stop_reason_after_panic(
    mut fixture: Fixture,
    arm: impl FnOnce(&Fixture),
) -> Option<StopReason> {
    let leads = fixture.status.wait_for(|status| {
        status.machine.phase == Phase::Member && status.machine.leader.is_some()
    });
    let node = tokio::time::timeout(TIMEOUT, leads)
        .await
        .unwrap()
        .unwrap()
        .machine
        .node;
    arm(&fixture);
    let (response, received) = oneshot::channel();
    let operation = ControlOperation::AnnounceRestart {
        node,
        grace: Duration::from_secs(1),
    };
    fixture
        .requests
        .send(Request::Propose {
            operation: Box::new(operation),
            response,
        })
        .await
        .unwrap();
    let stopped = fixture.stopped.wait_for(Option::is_some);
    let reason = tokio::time::timeout(TIMEOUT, stopped)
        .await
        .unwrap()
        .unwrap()
        .clone();
    assert!(received.await.is_err());
    tokio::time::timeout(TIMEOUT, fixture.tasks.wait_until_empty())
        .await
        .unwrap();
    assert!(std::net::UdpSocket::bind(fixture.transport.local_addr()).is_ok());
    reason
}

#[tokio::test]
async fn a_panic_of_the_state_machine_stops_the_node_and_is_reported() {
    let reason = stop_reason_after_panic(start(), |fixture| {
        fixture.keys.armed.store(true, Ordering::Relaxed)
    })
    .await;
    assert_eq!(
        reason,
        Some(StopReason::Panicked("injected panic".to_owned()))
    );
}

#[tokio::test]
async fn a_panic_of_the_disk_thread_stops_the_node_and_is_reported() {
    let reason = stop_reason_after_panic(start(), |fixture| {
        fixture.disk_armed.store(true, Ordering::Relaxed)
    })
    .await;
    assert_eq!(
        reason,
        Some(StopReason::Panicked(
            "the disk thread: injected panic".to_owned()
        ))
    );
}

#[tokio::test]
async fn a_transport_that_ends_stops_the_node_and_is_reported() {
    let mut fixture = start();
    fixture.transport.abort().await;
    let stopped = tokio::time::timeout(TIMEOUT, fixture.stopped.wait_for(Option::is_some))
        .await
        .unwrap()
        .unwrap()
        .clone();
    assert!(
        matches!(stopped, Some(StopReason::TransportFailed(_))),
        "{stopped:?}"
    );
}

/// Runs the driver until `reached` holds.
async fn drive_until(task: &mut DriverTask, reached: impl Fn(&DriverTask) -> bool) {
    let driving = async {
        while !reached(task) {
            task.process_inputs().await.unwrap();
        }
    };
    tokio::time::timeout(TIMEOUT, driving)
        .await
        .expect("the condition holds in time");
}

#[tokio::test]
async fn frames_that_have_arrived_are_handled_before_timers() {
    const FRAMES: usize = 2 * MAX_BATCH;
    let (fixture, mut task) = prepare();
    task.step().await.unwrap();
    drive_until(&mut task, |task| {
        task.machine.status().phase == Phase::Member
    })
    .await;
    // The driver does not run, as on a busy computer, while frames arrive and its timers become
    // due.
    let peer = fixture
        .authority
        .issue(
            Arc::new(Ed25519Keys::generate().unwrap()),
            &NodeName::new("peer").unwrap(),
        )
        .unwrap();
    let (peer, _incoming) = Transport::bind(
        "127.0.0.1:0".parse().unwrap(),
        &peer,
        TransportSettings::default(),
    )
    .unwrap();
    let to = Destination {
        key: Some(fixture.transport.public()),
        addresses: vec![fixture.transport.local_addr()],
    };
    let paused = async {
        while task.inputs.incoming.waiting() < FRAMES {
            if peer.stats().sent.ordered.frames < FRAMES as u64 {
                peer.send(
                    &to,
                    Channel::Ordered,
                    Bytes::from_static(b"an invalid frame"),
                );
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        let due = task.clock.instant(task.machine.poll_timeout().unwrap());
        tokio::time::sleep_until(due).await;
    };
    tokio::time::timeout(TIMEOUT, paused).await.unwrap();
    let before = task.machine.status().dropped_frames;
    let unread = task.inputs.incoming.waiting();
    task.fire_timers().await.unwrap();
    assert_eq!(
        task.machine.status().dropped_frames - before,
        unread as u64,
        "all of them are handled with the first timer"
    );
}
