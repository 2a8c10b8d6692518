//! Tests of a region without Raft.

mod consumers;
mod properties;
mod streams;

use std::sync::Arc;

use super::*;

/// A region at a time of its log.
struct TestRegion {
    region: RegionState,
    now: u64,
}

impl TestRegion {
    fn new() -> Self {
        TestRegion { region: RegionState::new(), now: 1_000_000 }
    }

    fn apply(&mut self, command: RegionCommand) -> RegionResult {
        if command.needed_right().is_some() {
            assert_eq!(self.region.check(&codec::encode(&command), u64::MAX, &Access::FULL), Ok(()));
        }
        let result = self.region.apply(&codec::encode(&command), Timestamp(self.now));
        let bytes: u64 = self.region.streams.values().map(Stream::bytes).sum();
        assert_eq!(bytes, self.region.bytes, "the size of the region is the sum of its streams");
        assert_eq!(self.region.streams.values().map(Stream::consumer_bytes).sum::<u64>(), self.region.consumer_bytes);
        codec::decode::<RegionResult, 4096>(&result).expect("results decode")
    }

    /// Lets time pass, and does what the leader does.
    fn wait(&mut self, ms: u64) {
        self.now += ms;
        if let Some(command) = self.region.due_command(Timestamp(self.now)) {
            self.region.apply(&command, Timestamp(self.now));
        }
        assert_eq!(self.region.due_command(Timestamp(self.now)), None, "everything that was due is done");
    }

    fn write(&mut self, stream: &str, records: Vec<NewRecord>) -> RegionResult {
        let author = Arc::from("test");
        self.apply(RegionCommand::Write { stream: name(stream), records, author, batch: None })
    }

    /// Writes one record. Returns its revision.
    fn put(&mut self, stream: &str, subject: &str, body: &str) -> Revision {
        match self.write(stream, vec![record(subject, body)]) {
            RegionResult::Written { first, written: 1 } => first,
            result => panic!("{result:?}"),
        }
    }

    fn create_log(&mut self, stream: &str, config: StreamConfig) {
        assert_eq!(self.apply(RegionCommand::ConfigureStream { stream: name(stream), config, is_new: true }), RegionResult::Done);
    }

    fn ask(&self, mut query: RegionQuery, may_wait: bool) -> Option<RegionAnswer> {
        self.region.answer_query(&mut query, may_wait, &Access::FULL)
    }

    /// The records after a position as `subject=body`, and whether there is a gap.
    fn read(&self, stream: &str, filter: &str, from: ReadStart) -> (Vec<String>, bool) {
        let query = RegionQuery::Records { stream: name(stream), filter: select(filter), from, limit: 1000, wait: false };
        match self.ask(query, false) {
            Some(RegionAnswer::Records { records, has_gap, .. }) => (records.iter().map(|record| text(record)).collect(), has_gap),
            answer => panic!("{answer:?}"),
        }
    }

    /// The newest records.
    fn newest(&self, stream: &str, filter: &str) -> Vec<String> {
        let query = RegionQuery::Newest { stream: name(stream), filter: select(filter), prefix: String::new(), after: None, limit: 1000 };
        match self.ask(query, false) {
            Some(RegionAnswer::Records { records, .. }) => records.iter().map(|record| text(record)).collect(),
            answer => panic!("{answer:?}"),
        }
    }

    /// Encodes the region in small parts, and decodes it again.
    fn reload(&mut self) {
        let (mut progress, mut bytes) = (Default::default(), Vec::new());
        while !self.region.encode_part(&mut progress, 100, &mut bytes) {}
        let region = RegionState::decode(&bytes).expect("a snapshot decodes");
        let (mut progress, mut again) = (Default::default(), Vec::new());
        assert!(region.encode_part(&mut progress, usize::MAX, &mut again));
        assert!(bytes == again, "a decoded region is the same");
        assert_eq!((region.bytes, region.consumer_bytes), (self.region.bytes, self.region.consumer_bytes));
        self.region = region;
    }
}

fn name(text: &str) -> StreamName {
    StreamName::new(text).expect("a valid name")
}

fn subject(text: &str) -> Subject {
    Subject::new(text).expect("a valid subject")
}

fn select(text: &str) -> SubjectFilter {
    SubjectFilter::new(text).expect("a valid filter")
}

fn record(about: &str, body: &str) -> NewRecord {
    NewRecord::new(subject(about), body.as_bytes().to_vec().into())
}

fn text(record: &Record) -> String {
    match record.is_deletion {
        true => format!("{} deleted", record.subject),
        false => format!("{}={}", record.subject, String::from_utf8_lossy(&record.body)),
    }
}
