//! The parts of a region for whose changes queries wait.

use hivemind_types::wire::run::RunId;

use super::config::StreamConfig;
use super::{EffectHash, RUNS_STREAM, StreamName, Subject, SubjectFilter};

/// A part of a region that can change alone.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RegionTopic {
    /// The existence and settings of a stream.
    Stream(StreamName),
    /// A consumer of a stream.
    Consumer(StreamName, StreamName),
    /// The records whose subjects start with a text: all, those below some tokens, or those of one
    /// subject.
    Records(StreamName, Subject),
    /// The targets of a run.
    Run(RunId),
}

impl RegionTopic {
    /// A hash of its stream. Runs have none, because each voter follows them without a query.
    pub(crate) fn key(&self) -> Option<u64> {
        match self {
            RegionTopic::Records(stream, _) if stream.as_str() == RUNS_STREAM => None,
            RegionTopic::Stream(stream)
            | RegionTopic::Consumer(stream, _)
            | RegionTopic::Records(stream, _) => Some(
                EffectHash::new(0)
                    .bytes(stream.as_str().as_bytes())
                    .finish(),
            ),
            RegionTopic::Run(_) => None,
        }
    }

    /// The topics of new records. Those that a record shares with the one before it are not
    /// repeated.
    pub(crate) fn of_records(
        stream: &StreamName,
        config: StreamConfig,
        subjects: &[Subject],
    ) -> impl Iterator<Item = RegionTopic> {
        let earlier = std::iter::once(None).chain(subjects.iter().map(Some));
        let prefixes = subjects
            .iter()
            .zip(earlier)
            .flat_map(move |(subject, earlier)| subject.topics(config.separator(), earlier));
        prefixes.map(|prefix| RegionTopic::Records(stream.clone(), prefix))
    }

    /// The topics of the records that a filter selects.
    pub(crate) fn of_filter(
        stream: &StreamName,
        config: StreamConfig,
        filter: &SubjectFilter,
    ) -> impl Iterator<Item = RegionTopic> {
        let prefixes = filter.topics(config.separator()).map(Subject::prefix);
        prefixes.map(|prefix| RegionTopic::Records(stream.clone(), prefix))
    }
}
