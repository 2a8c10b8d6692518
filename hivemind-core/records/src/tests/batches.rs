//! A batch of commands has the same effect as these commands one by one.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;

fn any_command() -> impl Strategy<Value = RegionCommand> {
    let stream = || prop::sample::select(vec!["kv", "kv", "log", "log", "log", "missing", RUNS_STREAM]).prop_map(name);
    let subject = prop::sample::select(vec!["a", "a/b", "a.b", "a//b"]);
    let rarely = |range| prop::option::weighted(0.2, range);
    let record = (subject, 0..3_usize, rarely(0..9_u64), rarely(1..9), prop::bool::weighted(0.2)).prop_map(
        |(subject, bytes, expected, lifetime_ms, is_deletion)| NewRecord {
            expected: expected.map(Revision),
            lifetime_ms,
            is_deletion,
            ..NewRecord::new(Subject::new(subject).unwrap(), vec![7; bytes].into())
        },
    );
    let write = (stream(), prop::collection::vec(record, 0..3), prop::sample::select(vec!["one", "other"]), rarely(0..3));
    prop_oneof![
        10 => write.prop_map(|(stream, records, author, batch)| {
            RegionCommand::Write { stream, records, author: author.into(), batch: batch.map(u128::from) }
        }),
        2 => stream().prop_map(|stream| {
            RegionCommand::ConfigureStream { stream, config: StreamConfig { max_records: Some(3), ..StreamConfig::log(None) }, is_new: true }
        }),
    ]
}

proptest! {
    #[test]
    fn results_state_and_topics_do_not_depend_on_batches(batches in prop::collection::vec(prop::collection::vec(any_command(), 1..8), 1..5)) {
        let mut together = TestRegion::upgraded();
        let mut alone = TestRegion::upgraded();
        for (time, batch) in (2_000_000..).map(Timestamp).zip(batches) {
            let commands: Vec<Bytes> = batch.iter().map(|command| codec::encode(command).into()).collect();
            for command in &commands {
                let checked = alone.region.check(command, u64::MAX, &Access::FULL);
                prop_assert_eq!(together.region.check_shared(command, u64::MAX, &Access::FULL), checked);
            }
            let mut results = Vec::new();
            together.region.try_apply_all(&commands, time, &mut |result| results.push(result.to_vec())).unwrap();
            prop_assert_eq!(results, commands.iter().map(|command| alone.region.apply(command, time)).collect::<Vec<_>>());
            prop_assert_eq!(together.encoded(), alone.encoded());
            prop_assert_eq!(BTreeSet::from_iter(together.region.take_changes()), BTreeSet::from_iter(alone.region.take_changes()));
        }
    }
}
