//! Decides when a problem has lasted long enough for a report, and when it is certainly over.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::codec::MAX_MESSAGE;
use hivemind_core::{Diagnosis, MORE_PROBLEMS, ProblemSeverity, ProblemSubject, problem_tolerance};

use super::ledger::{Changes, Entry, Ledger, State, news};
use crate::web_hooks::problem_filter::ProblemFilter;

/// A problem can be missing for this long while its reporter restarts, or while the leader changes.
const END_DELAY: Duration = Duration::from_secs(20);
/// Reports can still be on their way for this long after the quorum has returned, or after the
/// lists have become complete.
const REPORT_TIME: Duration = Duration::from_secs(6);
/// The limits of the ledger, which must fit into one record. Further problems wait, the most severe
/// ones first.
const MAX_ENTRIES: usize = 800;
const MAX_NEWS: usize = 100;
const MAX_AFFECTED: usize = 32;

/// How much a list of problems shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Knowledge {
    NoQuorum,
    /// The list can lack old problems in spite of a quorum, as after a restart of all voters.
    Partial,
    Complete,
}

/// Something about a problem that is worth a report, once it has lasted.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fact {
    AtLeast(ProblemSeverity),
    Affects(String),
}

#[derive(Debug, Default)]
struct Timer {
    /// The sum of the times in which the fact was true.
    present: Duration,
    /// The time since it was last true.
    absent: Duration,
}

#[derive(Debug)]
pub(super) struct Timers {
    filter: ProblemFilter,
    /// The current problems, the most severe ones first.
    causes: Vec<Diagnosis>,
    /// By the id of the problem.
    facts: BTreeMap<(String, Fact), Timer>,
    /// How long problems of the ledger have been missing, without the times when the quorum was
    /// lost.
    over: BTreeMap<String, Duration>,
    /// How long the lists have had all problems.
    complete_for: Duration,
    /// How long this node has had a quorum.
    quorum_for: Duration,
}

impl Timers {
    pub(super) fn new(filter: ProblemFilter) -> Self {
        Timers {
            filter,
            causes: Vec::new(),
            facts: BTreeMap::new(),
            over: BTreeMap::new(),
            complete_for: Duration::ZERO,
            quorum_for: Duration::ZERO,
        }
    }

    /// Takes the current problems, and the ids in the ledger that the list lacks. `elapsed` is the
    /// time since the last call.
    pub(super) fn observe(
        &mut self,
        mut causes: Vec<Diagnosis>,
        mut over: Vec<String>,
        knowledge: Knowledge,
        elapsed: Duration,
    ) {
        self.complete_for = if knowledge == Knowledge::Complete {
            self.complete_for + elapsed
        } else {
            Duration::ZERO
        };
        self.quorum_for = if knowledge == Knowledge::NoQuorum {
            Duration::ZERO
        } else {
            self.quorum_for + elapsed
        };
        // For this receiver, a problem also ends if it is no longer severe enough.
        over.extend(
            causes
                .iter()
                .filter(|cause| cause.severity < self.filter.severity && !is_postponed(cause))
                .map(|cause| cause.id.clone()),
        );
        causes.retain(|cause| cause.severity >= self.filter.severity);
        causes.sort_by_cached_key(|cause| Reverse(cause.severity));
        for ((_, fact), timer) in &mut self.facts {
            if timer.absent.is_zero() {
                timer.present += elapsed;
            } else if *fact != Fact::AtLeast(ProblemSeverity::Critical) {
                // The short warnings of a rolling restart must not add up. The outages of a service
                // that keeps crashing must.
                timer.present = Duration::ZERO;
            }
            timer.absent += elapsed;
        }
        for cause in &causes {
            let severities = ProblemSeverity::ALL
                .into_iter()
                .filter(|severity| *severity <= cause.severity)
                .map(Fact::AtLeast);
            for fact in severities.chain(affected_by(cause).map(Fact::Affects)) {
                self.facts
                    .entry((cause.id.clone(), fact))
                    .or_default()
                    .absent = Duration::ZERO;
            }
        }
        self.facts.retain(|_, timer| timer.absent < END_DELAY);
        self.causes = causes;

        if knowledge == Knowledge::NoQuorum {
            // These times only pause, or each short loss of the quorum would delay all ends.
            self.over
                .retain(|id, _| !self.causes.iter().any(|cause| cause.id == *id));
            return;
        }
        let before = std::mem::take(&mut self.over);
        for id in over {
            let time = before
                .get(&id)
                .map_or(Duration::ZERO, |time| *time + elapsed);
            self.over.insert(id, time);
        }
    }

    /// The entries that enter or leave the state "missing". The receiver hears nothing of that.
    pub(super) fn missing_or_back(&self, ledger: &Ledger, now: Timestamp) -> Changes {
        let mut changes = Changes::new();
        for (id, entry) in ledger {
            let is_over = self.over.contains_key(id);
            let state = match entry.state {
                State::Reported if is_over && !self.complete_for.is_zero() => State::Missing(now),
                State::Missing(_) if !is_over && !self.quorum_for.is_zero() => State::Reported,
                _ => continue,
            };
            changes.insert(
                id.clone(),
                Some(Entry {
                    state,
                    ..entry.clone()
                }),
            );
        }
        changes
    }

    /// What has begun, changed or ended, compared with the ledger.
    pub(super) fn due(&self, ledger: &Ledger, now: Timestamp) -> Changes {
        let open = |id: &str| ledger.get(id).filter(|entry| entry.is_open());
        let capacity = MAX_ENTRIES
            .saturating_sub(ledger.len())
            .min(MAX_NEWS.saturating_sub(news(ledger).count()));
        let mut changes = Changes::new();
        for cause in &self.causes {
            // The cluster itself has few problems, and no other one may hide a lost quorum.
            let has_capacity = changes.len() < capacity
                || cause.subject == ProblemSubject::Cluster
                || ledger.contains_key(&cause.id);
            if has_capacity && self.is_news(cause, open(&cause.id)) {
                changes.insert(cause.id.clone(), Some(beginning(cause, open(&cause.id))));
            } else if let Some(known) =
                open(&cause.id).filter(|known| self.has_improved(&cause.id, known))
            {
                changes.insert(
                    cause.id.clone(),
                    Some(Entry {
                        state: State::Improved,
                        since: known.since,
                        ..beginning(cause, None)
                    }),
                );
            }
        }
        for (id, entry) in ledger.iter().filter(|(_, entry)| entry.is_open()) {
            if let Some(end) = self.end_of(id, entry, now) {
                changes.insert(
                    id.clone(),
                    Some(Entry {
                        state: State::Ended(end.max(entry.since)),
                        ..entry.clone()
                    }),
                );
            }
        }
        changes
    }

    /// When a problem has ended, if that is certain. It takes a complete list, either before the
    /// delay or after it.
    fn end_of(&self, id: &str, entry: &Entry, now: Timestamp) -> Option<Timestamp> {
        let over_for = *self.over.get(id)?;
        if let State::Missing(since) = entry.state {
            // What this node has seen counts more than the saved time, which can be from a wrong
            // clock.
            let was_seen_lately = self
                .facts
                .contains_key(&(id.to_owned(), Fact::AtLeast(self.filter.severity)));
            // A new leader or a restarted voter needs this time to find the problem again.
            let tolerance = ProblemKind::ALL
                .into_iter()
                .find(|kind| kind.name() == entry.kind)
                .map_or(END_DELAY, problem_tolerance);
            let missing_for = Duration::from_millis(now.0.saturating_sub(since.0));
            if missing_for >= END_DELAY
                && !was_seen_lately
                && self.quorum_for >= tolerance + REPORT_TIME
            {
                return Some(since);
            }
        }
        let is_certain = over_for >= END_DELAY && self.complete_for >= REPORT_TIME;
        is_certain.then_some(Timestamp(now.0.saturating_sub(over_for.as_secs() * 1000)))
    }

    fn has_improved(&self, id: &str, known: &Entry) -> bool {
        let mut reported = known
            .affects
            .iter()
            .cloned()
            .map(Fact::Affects)
            .chain([Fact::AtLeast(known.severity)]);
        known.state == State::Reported
            && self.complete_for >= END_DELAY
            && reported.any(|fact| !self.facts.contains_key(&(id.to_owned(), fact)))
    }

    fn is_news(&self, cause: &Diagnosis, known: Option<&Entry>) -> bool {
        let has_lasted = |fact| {
            self.facts
                .get(&(cause.id.clone(), fact))
                .is_some_and(|timer| timer.present >= self.filter.delay)
        };
        let Some(known) = known else {
            return has_lasted(Fact::AtLeast(self.filter.severity))
                || has_lasted(Fact::AtLeast(cause.severity));
        };
        let is_more_severe =
            cause.severity > known.severity && has_lasted(Fact::AtLeast(cause.severity));
        let mut further = affected_by(cause).filter(|subject| !known.affects.contains(subject));
        is_more_severe
            || (known.affects.len() < MAX_AFFECTED
                && further.any(|subject| has_lasted(Fact::Affects(subject))))
    }
}

/// Whether it is a notice only because its host is in maintenance, which solves nothing.
fn is_postponed(cause: &Diagnosis) -> bool {
    let is_of_host = match cause.subject {
        ProblemSubject::Host(_) => true,
        ProblemSubject::Service(_) => !cause.affected_hosts().is_empty(),
        _ => false,
    };
    is_of_host && cause.severity == ProblemSeverity::Notice
}

/// What users have lost because of a problem.
fn affected_by(cause: &Diagnosis) -> impl Iterator<Item = String> + '_ {
    let critical = cause.effects.iter().filter(|effect| {
        effect.severity == ProblemSeverity::Critical && !effect.id.ends_with(MORE_PROBLEMS)
    });
    critical
        .map(|effect| &effect.subject)
        .filter(|subject| **subject != cause.subject)
        .map(ToString::to_string)
}

/// It keeps what the receiver knows, because an improvement counts only after it has lasted.
fn beginning(cause: &Diagnosis, known: Option<&Entry>) -> Entry {
    let mut affects = known.map(|known| known.affects.clone()).unwrap_or_default();
    for subject in affected_by(cause) {
        if affects.len() < MAX_AFFECTED {
            affects.insert(subject);
        }
    }
    Entry {
        state: State::Began,
        kind: cause.kind.name().to_owned(),
        subject: cause.subject.clone(),
        severity: known.map_or(cause.severity, |known| known.severity.max(cause.severity)),
        message: cause.summary().chars().take(MAX_MESSAGE).collect(),
        since: known.map_or(cause.since, |known| known.since),
        affects,
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ProblemSeverity::{Critical, Notice, Warning};

    use super::super::ledger::{apply, confirmation};
    use super::*;

    const FILTER: ProblemFilter = ProblemFilter {
        severity: Warning,
        delay: Duration::from_secs(30),
    };

    fn problem(name: &str, severity: ProblemSeverity) -> Diagnosis {
        Diagnosis {
            id: name.to_owned(),
            kind: ProblemKind::Role,
            subject: ProblemSubject::Service(name.to_owned()),
            severity,
            message: "x".repeat(MAX_MESSAGE),
            since: Timestamp(0),
            reported_by: Vec::new(),
            effects: Vec::new(),
        }
    }

    struct Sender {
        timers: Timers,
        ledger: Ledger,
        is_receiver_down: bool,
        now: Timestamp,
    }

    impl Sender {
        fn new() -> Self {
            Sender {
                timers: Timers::new(FILTER),
                ledger: Ledger::new(),
                is_receiver_down: false,
                now: Timestamp(0),
            }
        }

        /// The receiver has heard of this problem.
        fn after_report_of(problem: Diagnosis) -> Self {
            let mut sender = Sender::new();
            assert!(sender.run(60, &[problem]).starts_with('+'));
            sender
        }

        fn restart(&mut self) {
            self.timers = Timers::new(FILTER);
        }

        /// Returns what the receiver hears meanwhile: `+ID` for a beginning, `~ID` for an
        /// improvement, and `-ID` for an end.
        fn run(&mut self, seconds: u64, causes: &[Diagnosis]) -> String {
            self.run_with(Knowledge::Complete, seconds, causes)
        }

        fn run_with(&mut self, knowledge: Knowledge, seconds: u64, causes: &[Diagnosis]) -> String {
            let mut heard = String::new();
            for _ in 0..seconds / 5 {
                self.now.0 += 5_000;
                let over = self
                    .ledger
                    .keys()
                    .filter(|id| causes.iter().all(|cause| cause.id != **id))
                    .cloned()
                    .collect();
                self.timers
                    .observe(causes.to_vec(), over, knowledge, Duration::from_secs(5));
                let due = self.timers.due(&self.ledger, self.now);
                apply(&mut self.ledger, &due);
                let missing = self.timers.missing_or_back(&self.ledger, self.now);
                apply(&mut self.ledger, &missing);
                assert!(
                    serde_json::to_vec(&self.ledger).unwrap().len()
                        < hivemind_core::regions::MAX_BODY_BYTES
                );
                if self.is_receiver_down {
                    continue;
                }
                for (id, entry) in news(&self.ledger) {
                    heard.push(match entry.state {
                        State::Ended(_) => '-',
                        State::Improved => '~',
                        State::Began | State::Reported | State::Missing(_) => '+',
                    });
                    heard.push_str(id);
                }
                let confirmed = confirmation(&self.ledger);
                apply(&mut self.ledger, &confirmed);
            }
            heard
        }
    }

    #[test]
    fn only_a_severe_and_lasting_problem_is_reported_and_a_gap_does_not_end_it() {
        let mut sender = Sender::new();
        let problems = [
            problem("web", Critical),
            problem("restarts", Warning),
            problem("drained", Notice),
        ];
        assert_eq!(sender.run(25, &problems) + &sender.run(60, &[]), "");
        assert_eq!(sender.run(25, &problems) + &sender.run(5, &[]), "");
        assert_eq!(sender.run(25, &problems), "+web");
        assert_eq!(sender.run(15, &[]) + &sender.run(60, &problems[..1]), "");
        assert_eq!(sender.run(60, &[]), "-web");
        assert!(sender.ledger.is_empty());
    }

    #[test]
    fn a_problem_is_reported_again_only_if_it_gets_worse_or_better() {
        let mut sender = Sender::new();
        assert_eq!(sender.run(60, &[problem("ship", Warning)]), "+ship");
        assert_eq!(
            sender.run(
                60,
                &[Diagnosis {
                    message: "other words".to_owned(),
                    ..problem("ship", Warning)
                }]
            ),
            ""
        );
        let with_effect = [Diagnosis {
            effects: vec![problem("web", Critical)],
            ..problem("ship", Critical)
        }];
        for _ in 0..2 {
            assert_eq!(sender.run(60, &[problem("ship", Critical)]), "+ship");
            assert_eq!(sender.run(60, &with_effect), "+ship");
            assert_eq!(
                sender.run(15, &[problem("ship", Warning)]) + &sender.run(60, &with_effect),
                ""
            );
            assert_eq!(sender.run(60, &[problem("ship", Warning)]), "~ship");
        }
        assert_eq!(sender.run(60, &[problem("ship", Notice)]), "-ship");
    }

    #[test]
    fn the_maintenance_of_a_host_does_not_solve_its_problem() {
        let nginx = |severity| Diagnosis {
            subject: ProblemSubject::Host("eu1".to_owned()),
            ..problem("nginx", severity)
        };
        let mut sender = Sender::after_report_of(nginx(Critical));
        assert_eq!(sender.run(60, &[nginx(Notice)]), "");
        assert_eq!(sender.run(60, &[nginx(Critical)]), "");
        assert_eq!(sender.run(60, &[]), "-nginx");
    }

    #[test]
    fn a_successor_reports_what_the_receiver_has_missed_and_repeats_nothing() {
        let mut sender = Sender::new();
        let problems = ["stays", "ends", "missed"].map(|name| problem(name, Critical));
        assert_eq!(sender.run(60, &problems[..2]), "+ends+stays");
        sender.is_receiver_down = true;
        sender.run(60, &problems);
        sender.run(60, &problems[..2]);
        let mut successor = Sender {
            ledger: sender.ledger,
            ..Sender::new()
        };
        assert_eq!(successor.run(60, &problems[..1]), "-missed-ends");
    }

    #[test]
    fn the_time_in_which_voters_collect_the_problems_shortens_the_delay_of_an_end_but_ends_nothing()
    {
        let mut sender = Sender::after_report_of(problem("web", Critical));
        sender.restart();
        assert_eq!(
            sender.run_with(Knowledge::Partial, 35, &[]) + &sender.run(5, &[]),
            ""
        );
        assert_eq!(sender.run(5, &[]), "-web");
    }

    #[test]
    fn the_delay_of_an_end_outlasts_restarts_and_a_lost_quorum() {
        for (kind, seconds_to_find_it) in [(ProblemKind::Role, 5), (ProblemKind::Region, 20)] {
            let mut sender = Sender::after_report_of(Diagnosis {
                kind,
                ..problem("web", Critical)
            });
            assert_eq!(sender.run(5, &[]), "");
            sender.restart();
            assert_eq!(sender.run_with(Knowledge::NoQuorum, 30, &[]), "");
            assert_eq!(
                sender.run_with(Knowledge::Partial, seconds_to_find_it, &[]),
                ""
            );
            assert_eq!(sender.run_with(Knowledge::Partial, 5, &[]), "-web");
        }
    }

    #[test]
    fn an_earlier_gap_does_not_end_a_problem_after_a_restart() {
        let mut sender = Sender::after_report_of(problem("web", Critical));
        assert_eq!(
            sender.run(5, &[]) + &sender.run(5, &[problem("web", Critical)]),
            ""
        );
        sender.restart();
        assert_eq!(sender.run_with(Knowledge::Partial, 35, &[]), "");
    }

    #[test]
    fn a_clock_that_jumps_neither_skips_nor_extends_the_delay_of_an_end() {
        for wrong_time in [Timestamp(0), Timestamp(86_400_000)] {
            let mut sender = Sender::after_report_of(problem("web", Critical));
            assert_eq!(sender.run(5, &[]), "");
            sender.now = wrong_time;
            assert_eq!(sender.run(10, &[]), "");
            assert_eq!(sender.run(10, &[]), "-web");
        }
    }

    #[test]
    fn a_full_ledger_fits_into_a_record_and_takes_a_lost_quorum() {
        let mut sender = Sender::new();
        let mut problems: Vec<_> = (0..=MAX_ENTRIES)
            .map(|number| problem(&format!("{number:063}"), Critical))
            .collect();
        assert_eq!(sender.run(80, &problems).matches('+').count(), MAX_ENTRIES);
        problems.push(Diagnosis {
            subject: ProblemSubject::Cluster,
            ..problem("quorum", Critical)
        });
        assert_eq!(sender.run(35, &problems), "+quorum");
    }
}
