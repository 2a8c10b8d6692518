//! The age of records after the clock has jumped.

use super::*;
use crate::{Ages, KnownDate, MAX_CLOCK_STEP_MS as DAY, Operation, wire};

impl TestRegion {
    /// The log `week` keeps three records for seven days. Its only record is a day old.
    fn with_record_of_yesterday() -> Self {
        let mut test = TestRegion::upgraded();
        test.create_log(
            "week",
            StreamConfig {
                max_age_ms: Some(7 * DAY),
                max_records: Some(3),
                ..StreamConfig::log(None)
            },
        );
        test.put("week", "old", "");
        test.wait(DAY);
        test
    }

    fn apply_and_expire(&mut self, operation: &Operation) {
        self.region
            .apply(&wire::encode_operation(operation), Timestamp(self.now));
        self.wait(0);
    }

    fn jump(&mut self, ms: u64) {
        let from = Timestamp(self.now);
        self.now += ms;
        self.apply_and_expire(&Operation::NoteClockJump { from });
    }

    fn confirm_date(&mut self, date: u64, steady_since: u64) {
        let known = KnownDate {
            date: Timestamp(date),
            steady_since: Timestamp(steady_since),
        };
        self.apply_and_expire(&Operation::ConfirmDate { known });
    }

    fn waiting_at(&self, date: u64) -> Option<StreamName> {
        Ages(&self.region).waiting_stream(Timestamp(date), Timestamp(self.now))
    }

    fn week(&self) -> Vec<String> {
        self.read("week", ">", ReadStart::Oldest).0
    }
}

#[test]
fn after_a_jump_each_record_stays_for_its_running_time() {
    let mut test = TestRegion::with_record_of_yesterday();
    test.jump(30 * DAY);
    test.put("week", "new", "");
    test.reload();
    test.wait(6 * DAY - 1);
    assert_eq!(test.week(), ["old=", "new="]);
    assert_eq!(test.waiting_at(test.now), Some(name("week")));
    test.wait(1);
    assert_eq!(test.week(), ["new="]);
    assert_eq!(test.waiting_at(test.now), None);
    test.wait(DAY);
    assert!(test.week().is_empty());
}

#[test]
fn limits_of_size_apply_after_a_jump() {
    let mut test = TestRegion::with_record_of_yesterday();
    test.jump(30 * DAY);
    for subject in ["a", "b", "c"] {
        test.put("week", subject, "");
    }
    assert_eq!(test.week(), ["a=", "b=", "c="]);
    assert_eq!(test.waiting_at(test.now), None);
}

#[test]
fn a_history_in_files_waits_only_if_the_date_would_remove_a_version() {
    for (versions, waiting) in [(3, None), (200, Some(name("kv")))] {
        let mut test = TestRegion::upgraded();
        test.use_files();
        for _ in 0..versions {
            test.put("kv", "a", "value");
            test.tend();
            while test.files.jobs() > 0 {
                test.files.run_job(0);
            }
        }
        test.jump(30 * DAY);
        test.restart();
        test.wait(1);
        assert_eq!(test.waiting_at(test.now), waiting);
        assert_eq!(test.read("kv", ">", ReadStart::Oldest).0.len(), versions);
    }
}

#[test]
fn only_a_clock_that_ran_through_a_jump_confirms_it() {
    let mut test = TestRegion::with_record_of_yesterday();
    let before = test.now;
    test.jump(30 * DAY);
    let after = test.now;
    test.jump(2 * DAY);
    test.confirm_date(test.now, after);
    assert_eq!(test.week(), ["old="]);
    test.confirm_date(test.now, before);
    assert!(test.week().is_empty());
    assert!(!Ages(&test.region).has_jumps());
}

#[test]
fn after_the_clock_is_set_back_only_the_time_up_to_its_date_counts() {
    for days_off in [0, 4] {
        let mut test = TestRegion::with_record_of_yesterday();
        let date = test.now + days_off * DAY;
        test.jump(30 * DAY);
        assert_eq!(test.waiting_at(date), None);
        test.confirm_date(date, 0);
        assert!(!Ages(&test.region).would_change(
            KnownDate::certain(Timestamp(date + 5_000)),
            Timestamp(test.now)
        ));
        test.wait((6 - days_off) * DAY - 1);
        assert_eq!(test.week(), ["old="]);
        test.wait(1);
        assert!(test.week().is_empty());
    }
}

#[test]
fn steps_of_a_day_count_and_no_number_of_larger_ones_does() {
    let mut test = TestRegion::with_record_of_yesterday();
    for _ in 0..100 {
        test.jump(DAY + 1);
    }
    for _ in 0..5 {
        test.jump(DAY);
    }
    assert_eq!(test.week(), ["old="]);
    test.jump(DAY);
    assert!(test.week().is_empty());
}

#[test]
fn the_encoding_of_operations_about_the_clock_is_as_released() {
    let known = KnownDate {
        date: Timestamp(9),
        steady_since: Timestamp(7),
    };
    hivemind_types::testing::Format::new("clock-operations", 1_u8)
        .with_bytes(
            "jump",
            wire::encode_operation(&Operation::NoteClockJump { from: Timestamp(7) }),
        )
        .with_bytes(
            "confirmation",
            wire::encode_operation(&Operation::ConfirmDate { known }),
        )
        .assert_unchanged();
}
