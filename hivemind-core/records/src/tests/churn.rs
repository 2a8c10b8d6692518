//! Names come and go, while the live data keeps its size.

use super::*;

/// The history of a table lasts for an hour, and so for six steps.
const STEP_MS: u64 = 600_000;
/// Ended lock delays leave after this many.
const STEPS_PER_CYCLE: u32 = 256;

impl TestRegion {
    fn churn(&mut self, step: u32) {
        let [key, lock, lease, stream] =
            ["key", "lock", "lease", "stream"].map(|kind| format!("{kind}-{step:04}"));
        self.put("kv", &key, "value");
        self.write(
            "kv",
            vec![
                NewRecord::deletion(subject(&key)),
                NewRecord {
                    lifetime_ms: Some(1_000),
                    ..record(&lease, "")
                },
            ],
        )
        .unwrap();
        self.put("log", &key, "event");

        let id = SessionId(u128::from(step).to_le_bytes());
        let session = Session {
            lifetime_ms: Some(1_000),
            lock_delay_ms: 1_000,
            deletes_keys: true,
            ..Session::default()
        };
        self.session(SessionCommand::Create(id, session, None))
            .unwrap();
        self.transact(&[(&lock, Step::Acquire(Value::default(), id))])
            .unwrap();

        self.create_log(&stream, StreamConfig::log(None));
        self.put(&stream, "a", "event");
        self.apply(Operation::DeleteStream {
            stream: name(&stream),
        })
        .unwrap();
        self.wait(STEP_MS);
        self.settle();
    }
}

#[test]
fn the_state_and_the_files_level_off_while_keys_sessions_locks_and_streams_come_and_go() {
    let mut test = TestRegion::with_files();
    test.create_log(
        "log",
        StreamConfig {
            max_records: Some(10),
            ..StreamConfig::log(None)
        },
    );
    let [first, second] = [0, STEPS_PER_CYCLE].map(|start| {
        let mut sum = 0;
        for step in start..start + STEPS_PER_CYCLE {
            test.churn(step);
            if step % 16 == 15 {
                sum += test.manifest().len() as u64 + test.files.bytes();
            }
        }
        sum
    });
    assert!(
        second < first + first / 10,
        "{first} bytes, and then {second}"
    );
}
