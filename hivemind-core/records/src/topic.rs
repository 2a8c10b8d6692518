//! The parts of a region for whose changes queries wait.

use hivemind_types::wire::run::RunId;

use super::config::StreamConfig;
use super::names::{StreamName, Subject, SubjectFilter};

/// A part of a region that can change alone.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RegionTopic {
    /// The existence and settings of a stream.
    Stream(StreamName),
    /// A consumer of a stream.
    Consumer(StreamName, StreamName),
    /// The records whose subjects start with a text: all, those below some tokens, or those of one subject.
    Records(StreamName, Subject),
    /// The targets of a run.
    Run(RunId),
}

impl RegionTopic {
    /// The topics of a new record.
    pub(super) fn of_record(stream: &StreamName, config: StreamConfig, subject: &Subject) -> impl Iterator<Item = RegionTopic> {
        subject.prefixes(config.separator()).map(|prefix| RegionTopic::Records(stream.clone(), prefix))
    }

    /// The topics of the records that a filter selects.
    pub(super) fn of_filter(stream: &StreamName, config: StreamConfig, filter: &SubjectFilter) -> impl Iterator<Item = RegionTopic> {
        let prefixes = filter.prefixes(config.separator()).map(Subject::prefix);
        prefixes.map(|prefix| RegionTopic::Records(stream.clone(), prefix))
    }
}
