//! Voters with different files repair each other, and catch up.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::rng::Rng;
use hivemind_types::testing::seeds::seeds;
use hivemind_types::time::Time;

use super::*;
use crate::repair::{Answer, CatchUp, CatchUpStep, Plan, Question, Repair, Situation};
use crate::storage::{FileId, FileReader, Part};
use crate::{Digester, Proof, SnapshotSource, has_dropped_records, has_other_history, set_proof};

const SEEDS: u64 = 12;

impl TestRegion {
    pub(super) fn time(&self) -> Time {
        Time::ZERO + Duration::from_millis(self.now)
    }

    /// Reads all files, as a backup does.
    pub(super) fn verify(&self) -> bool {
        let is_intact = |id: &FileId| {
            self.files
                .get(id)
                .is_some_and(|file| FileReader::new(file).verify().is_ok())
        };
        self.region
            .file_ids()
            .iter()
            .filter(|id| !is_intact(id))
            .count()
            == 0
    }

    /// The files of the maps at these places in all streams.
    fn files_of(&self, places: std::ops::Range<usize>) -> Vec<FileId> {
        self.region
            .data
            .streams
            .values()
            .flat_map(|stream| stream.maps()[places.clone()].to_vec())
            .flat_map(|map| map.parts())
            .map(Part::id)
            .collect()
    }

    /// Runs the repair for three seconds. The own log is at the position 1, that of each other
    /// voter at the given one.
    pub(super) fn repair_from(&mut self, others: &mut [(&mut TestRegion, u64)]) -> Repair {
        let ids: BTreeSet<NodeId> = (1..=others.len() as u64).map(NodeId::from_u64).collect();
        let mut repair = Repair::default();
        self.verify();
        for _ in 0..12 {
            self.now += 250;
            self.settle();
            let now = self.time();
            while let Some((to, question)) =
                repair.poll(&mut self.region, &ids, Situation::new(1, false, now))
            {
                let (other, position) = &mut others[to.as_u64() as usize - 1];
                repair.take(
                    &mut self.region,
                    other.region.answer_voter(&question).unwrap(),
                    *position,
                    now,
                );
                other.settle();
            }
        }
        repair
    }

    /// Runs a catch-up for at most this many requests. Returns whether it is done.
    fn catch_up(
        &mut self,
        catch_up: &mut CatchUp,
        leader: &mut TestRegion,
        mut questions: u64,
    ) -> bool {
        let mut source = SnapshotSource::new(leader.region.clone());
        for _ in 0..10_000 {
            match catch_up.poll(self.time()) {
                CatchUpStep::Ask(_) if questions == 0 => return false,
                CatchUpStep::Ask(question) => {
                    questions -= 1;
                    catch_up.take(source.answer(&question).unwrap());
                    leader.files.run_job(0);
                }
                CatchUpStep::Wait => {
                    self.now += 50;
                    self.files.run_job(0);
                }
                CatchUpStep::Done(region) => {
                    self.region = *region;
                    self.restart();
                    return true;
                }
                CatchUpStep::Mismatch => panic!("the states do not match"),
            }
        }
        panic!("the catch-up does not end");
    }

    fn offer(&self) -> RegionState {
        RegionState::decode(&self.manifest()).unwrap()
    }

    fn begin_catch_up(&self, leader: &TestRegion) -> CatchUp {
        assert_eq!(
            Plan::new(&self.region, &leader.offer(), true),
            Plan::Records
        );
        CatchUp::new(
            &self.region,
            leader.offer(),
            &(Arc::new(self.files.clone()) as _),
        )
    }
}

pub(super) fn voters<const N: usize>() -> [TestRegion; N] {
    voters_from(TestRegion::upgraded)
}

pub(super) fn voters_from<const N: usize>(new: fn() -> TestRegion) -> [TestRegion; N] {
    std::array::from_fn(|_| {
        let mut test = new();
        test.use_files();
        test.create_log(
            "log",
            StreamConfig {
                max_records: Some(40),
                ..StreamConfig::log(None)
            },
        );
        let config = StreamConfig {
            max_records: Some(30),
            ..StreamConfig::table()
        };
        test.apply(Operation::ConfigureStream {
            stream: name("kv"),
            config,
            is_new: false,
        })
        .unwrap();
        test.keep_versions("kv", 1).unwrap();
        test
    })
}

/// Applies the same commands on all voters. Their jobs run at different times, so their files
/// differ.
pub(super) fn work(voters: &mut [&mut TestRegion], commands: u32, rng: &mut Rng) {
    let start = voters.iter().map(|voter| voter.now).max().unwrap();
    for now in (start..).step_by(10).take(commands as usize) {
        let key = format!("k{}", rng.below(40));
        let new = record(
            &key,
            &format!("{now:0width$}", width = rng.below(50) as usize),
        );
        let lifetime_ms = rng.below(6_000);
        let kind = rng.below(12);
        for voter in &mut *voters {
            voter.now = now;
            // A renewal is refused if the key does not exist.
            _ = match kind {
                0..3 => voter.write("log", vec![new.clone()]),
                3..6 => voter.write("kv", vec![new.clone()]),
                6..8 => voter.write(
                    "kv",
                    vec![NewRecord {
                        lifetime_ms: Some(lifetime_ms),
                        ..new.clone()
                    }],
                ),
                8 => voter.write("kv", vec![NewRecord::deletion(subject(&key))]),
                9 => voter.apply(Operation::Expire {}),
                _ => {
                    let revision = voter.region.data.streams[&name("kv")]
                        .newest_revision(&subject(&key))
                        .unwrap()
                        .unwrap_or_default();
                    voter.apply(Operation::Renew {
                        stream: name("kv"),
                        subject: subject(&key),
                        revision,
                        lifetime_ms,
                    })
                }
            };
            if rng.below(8) == 0 {
                voter.settle();
            }
        }
    }
}

/// Both have the same records, and their indexes lead to the same results from now on.
fn assert_same(one: &mut TestRegion, other: &mut TestRegion, rng: &mut Rng) {
    assert_eq!(one.region.damage("global"), None);
    assert!(one.verify());
    one.restart();
    assert_eq!(
        Digester::digest_now(&one.region),
        Digester::digest_now(&other.region)
    );
    assert!(one.encoded() == other.encoded());
    work(&mut [one, other], 80, rng);
    assert!(one.encoded() == other.encoded());
    assert_eq!(one.newest("kv", ">"), other.newest("kv", ">"));
    assert_eq!(one.newest("log", ">"), other.newest("log", ">"));
}

fn damage(test: &mut TestRegion, files: &[FileId], rng: &mut Rng) {
    for id in files {
        if rng.below(4) == 0 {
            test.files.lose(id)
        } else {
            test.files.damage(id, rng.next())
        }
    }
    test.restart();
}

#[test]
fn a_sole_voter_derives_its_damaged_indexes_from_the_records() {
    for mut rng in seeds(SEEDS).map(Rng::new) {
        let [mut damaged, mut intact] = voters();
        work(&mut [&mut damaged, &mut intact], 200, &mut rng);
        let files = damaged.files_of(1..5);
        damage(&mut damaged, &files, &mut rng);
        assert!(!damaged.verify());
        damaged.repair_from(&mut []);
        assert_same(&mut damaged, &mut intact, &mut rng);
    }
}

#[test]
fn a_voter_whose_files_are_all_damaged_gets_whole_from_another_one() {
    for mut rng in seeds(SEEDS).map(Rng::new) {
        let [mut damaged, mut intact] = voters();
        work(&mut [&mut damaged, &mut intact], 200, &mut rng);
        let files = damaged.files_of(0..5);
        damage(&mut damaged, &files, &mut rng);
        damaged.repair_from(&mut [(&mut intact, 1)]);
        assert_same(&mut damaged, &mut intact, &mut rng);
    }
}

#[test]
fn a_voter_that_is_behind_brings_no_removed_record_back() {
    for mut rng in seeds(SEEDS).map(Rng::new) {
        let [mut damaged, mut behind, mut intact] = voters();
        work(&mut [&mut damaged, &mut behind, &mut intact], 150, &mut rng);
        work(&mut [&mut damaged, &mut intact], 50, &mut rng);
        for id in damaged.files_of(0..1).iter() {
            damaged.files.lose(id);
        }
        damaged.restart();
        damaged.repair_from(&mut [(&mut behind, 0), (&mut intact, 1)]);
        for stream in ["kv", "log"] {
            assert_eq!(
                damaged.read(stream, ">", ReadStart::Oldest),
                intact.read(stream, ">", ReadStart::Oldest)
            );
        }
    }
}

#[test]
fn records_return_when_their_file_can_be_read_again() {
    let mut rng = Rng::new(1);
    let [mut damaged, mut intact] = voters();
    work(&mut [&mut damaged, &mut intact], 200, &mut rng);
    let files = damaged.files_of(0..6);
    for id in files.iter() {
        damaged.files.set_unreadable(id, true);
    }
    damaged.repair_from(&mut []);
    assert!(damaged.region.damage("global").unwrap().missing_records > 50);
    damaged.restart();
    for id in files.iter() {
        damaged.files.set_unreadable(id, false);
    }
    damaged.repair_from(&mut []);
    assert_same(&mut damaged, &mut intact, &mut rng);
}

#[test]
fn one_wrong_bit_costs_at_most_the_records_of_one_block() {
    let mut test = TestRegion::with_files();
    test.append("kv", 0..20);
    let id = test
        .files_of(0..1)
        .into_iter()
        .max_by_key(|id| id.bytes)
        .unwrap();
    for offset in (0..id.bytes).step_by(5) {
        let mut copy = TestRegion {
            region: test.region.clone(),
            files: test.files.copy(),
            ..TestRegion::new()
        };
        copy.files.damage(&id, offset);
        copy.restart();
        copy.verify();
        copy.region.mend_alone();
        assert!(
            copy.verify() && copy.region.losses().all(|loss| loss.records <= 3),
            "at {offset}"
        );
    }
}

#[test]
fn a_voter_catches_up_although_it_is_damaged_and_interrupted() {
    for seed in 0..2 * SEEDS {
        let mut rng = Rng::new(seed);
        let [mut behind, mut leader] = voters();
        work(&mut [&mut behind, &mut leader], 150, &mut rng);
        work(&mut [&mut leader], 8 * seed as u32, &mut rng);
        assert!(!has_other_history(&behind.region, &leader.region));
        let files = rng.sample(&behind.files_of(0..6), seed as usize % 4 * 3);
        damage(&mut behind, &files, &mut rng);
        let mut catch_up = behind.begin_catch_up(&leader);
        set_proof(
            &mut catch_up,
            if seed % 3 == 0 {
                Proof::Records
            } else {
                Proof::Digests
            },
        );
        if !behind.catch_up(&mut catch_up, &mut leader, rng.below(12)) {
            work(&mut [&mut leader], 30, &mut rng);
            catch_up.aim_at(leader.offer());
            assert!(behind.catch_up(&mut catch_up, &mut leader, u64::MAX));
        }
        assert!(!has_dropped_records(&catch_up));
        behind.repair_from(&mut [(&mut leader, 1)]);
        assert_same(&mut behind, &mut leader, &mut rng);
    }
}

#[test]
fn catching_up_fetches_only_what_was_missed_and_frees_a_short_disk() {
    let [mut behind, mut leader] = voters();
    for voter in [&mut behind, &mut leader] {
        voter.append("kv", 0..200);
        voter.append("log", 0..40);
    }
    leader.append("log", 40..140);
    let mut catch_up = behind.begin_catch_up(&leader);
    set_proof(&mut catch_up, Proof::Digests);
    behind.files.set_capacity(Some(behind.files.bytes() - 1));
    assert!(!behind.catch_up(&mut catch_up, &mut leader, 1));
    let obsolete = catch_up.take_obsolete_files();
    assert!(obsolete.iter().map(|id| id.bytes).sum::<u64>() > 3_000);
    for id in obsolete.iter() {
        behind.files.lose(id);
    }
    behind.files.set_capacity(None);
    assert!(behind.catch_up(&mut catch_up, &mut leader, u64::MAX));
    assert_eq!(
        catch_up.progress().0,
        leader.region.data.streams[&name("log")].bytes()
    );
    assert_same(&mut behind, &mut leader, &mut Rng::new(1));
}

#[test]
fn catching_up_replaces_another_history_with_and_without_digests() {
    for seed in seeds(SEEDS) {
        for proof in [Proof::Digests, Proof::Records] {
            let mut rng = Rng::new(seed);
            let [mut other, mut leader] = voters();
            work(&mut [&mut other, &mut leader], 60, &mut rng);
            // Either history may be the longer one.
            work(&mut [&mut other], 30, &mut rng);
            work(&mut [&mut leader], rng.below(60) as u32, &mut rng);
            assert!(has_other_history(&other.region, &leader.region));
            let files = rng.sample(&other.files_of(0..6), seed as usize % 2);
            damage(&mut other, &files, &mut rng);
            let mut catch_up = other.begin_catch_up(&leader);
            set_proof(&mut catch_up, proof);
            assert!(other.catch_up(&mut catch_up, &mut leader, u64::MAX));
            assert!(has_dropped_records(&catch_up));
            other.repair_from(&mut [(&mut leader, 1)]);
            assert_same(&mut other, &mut leader, &mut rng);
        }
    }
}

#[test]
fn catching_up_fetches_only_the_range_of_a_wrong_record_and_nothing_for_a_wrong_index() {
    for is_in_record in [true, false] {
        let [mut wrong, mut leader] = voters();
        wrong.append("kv", 0..40);
        leader.append("kv", 0..40);
        if is_in_record {
            assert!(wrong.region.falsify_record(&name("kv"), Revision(7)));
        } else {
            wrong.region.data.streams.uncounted_mut()[&name("kv")].drop_indexes();
        }
        let mut catch_up = wrong.begin_catch_up(&leader);
        set_proof(&mut catch_up, Proof::Digests);
        assert!(wrong.catch_up(&mut catch_up, &mut leader, u64::MAX));
        let size = leader.region.data.streams[&name("kv")]
            .records
            .get(Revision(7))
            .unwrap()
            .unwrap()
            .size();
        assert_eq!(catch_up.progress().0, if is_in_record { size } else { 0 });
        assert_eq!(has_dropped_records(&catch_up), is_in_record);
        assert_same(&mut wrong, &mut leader, &mut Rng::new(1));
    }
}

/// Mostly the correct response, and otherwise one to an earlier request.
fn confused_answer(
    voter: &mut TestRegion,
    question: &Question,
    earlier: &mut Vec<Answer>,
    rng: &mut Rng,
) -> Answer {
    earlier.push(voter.region.answer_voter(question).unwrap());
    let place = if rng.below(3) == 0 {
        rng.below(earlier.len() as u64) as usize
    } else {
        earlier.len() - 1
    };
    earlier[place].clone()
}

#[test]
fn answers_to_other_questions_break_no_invariant() {
    let mut rng = Rng::new(3);
    let [mut damaged, mut leader] = voters();
    work(&mut [&mut damaged, &mut leader], 150, &mut rng);
    work(&mut [&mut leader], 40, &mut rng);
    let files = damaged.files_of(0..1);
    damage(&mut damaged, &files, &mut rng);
    damaged.repair_from(&mut []);
    let others = BTreeSet::from([NodeId::from_u64(1)]);
    let mut earlier = vec![Answer::NOTHING];
    let mut mismatches = 0;
    for _ in 0..3 * SEEDS {
        let mut region = damaged.region.clone();
        let mut repair = Repair::default();
        while let Some((_, question)) = repair.poll(
            &mut region,
            &others,
            Situation::new(1, false, damaged.time()),
        ) {
            let answer = confused_answer(&mut leader, &question, &mut earlier, &mut rng);
            repair.take(&mut region, answer, rng.below(3), damaged.time());
        }
        assert!(region.streams().eq(damaged.region.streams()));

        let mut catch_up = damaged.begin_catch_up(&leader);
        for _ in 0..200 {
            match catch_up.poll(damaged.time()) {
                CatchUpStep::Ask(question) => catch_up.take(confused_answer(
                    &mut leader,
                    &question,
                    &mut earlier,
                    &mut rng,
                )),
                CatchUpStep::Wait => {
                    damaged.files.run_job(0);
                }
                CatchUpStep::Done(region) => {
                    assert!(region.streams().eq(leader.region.streams()));
                    break;
                }
                CatchUpStep::Mismatch => {
                    mismatches += 1;
                    break;
                }
            }
        }
    }
    assert!(mismatches > 0);
}

#[test]
fn no_changed_block_or_manifest_makes_the_store_panic() {
    let mut rng = Rng::new(7);
    let mut input = || {
        (0..4 + 3 * rng.below(3))
            .map(|_| rng.next() as u8)
            .collect::<Vec<u8>>()
    };
    let accepted = (0..600)
        .filter(|_| crate::fuzzing::check_changed_bytes(&input()))
        .count();
    assert!(
        (60..540).contains(&accepted),
        "both outcomes must be common, but {accepted} were accepted"
    );
}
