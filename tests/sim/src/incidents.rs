//! Counts faults and cluster changes during a run. The tests require minimum counts, because a run
//! in which nothing happened proves nothing.

/// A kind of fault or cluster change that is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Incident {
    /// A new leader was elected in a later term.
    LeaderChange,
    /// Links were cut, in one or both directions.
    Partition,
    /// A link held its packets.
    HeldLink,
    /// A node was put behind a slow link.
    SlowLink,
    /// A process was killed.
    Crash,
    /// A crash cut a batch of writes short.
    TornWrite,
    /// A crash undid cache changes that were not synced.
    UnsyncedLoss,
    /// A disk lost all or some of its data.
    LostDisk,
    /// A disk was restored from an old backup.
    RestoredDisk,
    /// A full disk stopped its node.
    FullDisk,
    /// A disk hung or was very slow.
    ImpairedDisk,
    /// A process was slow, paused, or short of CPU time.
    SlowProcess,
    /// A wall clock jumped.
    ClockJump,
    /// A Byzantine member sent a forged or replayed message.
    ForgedFrame,
    /// A node dropped a frame from a Byzantine member.
    ForgeryRejected,
    /// A member flooded another one with frames.
    Flood,
    /// A node joined.
    Join,
    /// A node left or was removed.
    Leave,
    /// Old events were garbage-collected and a new epoch began.
    EpochAdvance,
    /// A neighborhood split in two.
    Split,
    /// Two neighborhoods merged.
    Merge,
    /// A member restarted and kept its node id.
    Resume,
    /// A member restarted and joined under a new node id.
    Rejoin,
    /// A member dropped its cluster state and resynced.
    Fenced,
    /// A member became a voter in a group that had been complete before.
    VoterReplacement,
    /// An operator continued the cluster with one voter.
    Recovery,
    /// A file of records got a wrong bit, or lost its content.
    DamagedFile,
    /// Files of records could not be read for a while.
    FailingReads,
    /// A replica had to wait for unreadable data.
    Stall,
    /// A stalled replica skipped to the state of the leader.
    Shortcut,
    /// A stalled replica marked records as lost.
    EarlyEntry,
    /// A replica fetched the records that it had missed.
    CatchUp,
    /// An operator restored lost records, or gave them up.
    Salvage,
    /// A part of a file of records got zeros, or the bytes of another place.
    MisplacedBlock,
    /// A Raft log lost its last durable writes.
    LostLogEnd,
    /// A disk had space only for the logs.
    LowDisk,
    /// The voters found a replica that a bug had changed.
    FoundDifference,
}

/// Number of incident kinds.
const KINDS: usize = 37;

impl Incident {
    /// All kinds, in the order of the summary.
    pub const ALL: [Incident; KINDS] = [
        Incident::LeaderChange,
        Incident::Partition,
        Incident::HeldLink,
        Incident::SlowLink,
        Incident::Crash,
        Incident::TornWrite,
        Incident::UnsyncedLoss,
        Incident::LostDisk,
        Incident::RestoredDisk,
        Incident::FullDisk,
        Incident::ImpairedDisk,
        Incident::SlowProcess,
        Incident::ClockJump,
        Incident::ForgedFrame,
        Incident::ForgeryRejected,
        Incident::Flood,
        Incident::Join,
        Incident::Leave,
        Incident::EpochAdvance,
        Incident::Split,
        Incident::Merge,
        Incident::Resume,
        Incident::Rejoin,
        Incident::Fenced,
        Incident::VoterReplacement,
        Incident::Recovery,
        Incident::DamagedFile,
        Incident::FailingReads,
        Incident::Stall,
        Incident::Shortcut,
        Incident::EarlyEntry,
        Incident::CatchUp,
        Incident::Salvage,
        Incident::MisplacedBlock,
        Incident::LostLogEnd,
        Incident::LowDisk,
        Incident::FoundDifference,
    ];

    /// Returns the name in the plural, for summaries.
    pub fn title(self) -> &'static str {
        match self {
            Incident::LeaderChange => "leader changes",
            Incident::Partition => "partitions",
            Incident::HeldLink => "held links",
            Incident::SlowLink => "slow links",
            Incident::Crash => "crashes",
            Incident::TornWrite => "torn writes",
            Incident::UnsyncedLoss => "undone cache changes",
            Incident::LostDisk => "lost disks",
            Incident::RestoredDisk => "restored disks",
            Incident::FullDisk => "full disks",
            Incident::ImpairedDisk => "impaired disks",
            Incident::SlowProcess => "slow processes",
            Incident::ClockJump => "clock jumps",
            Incident::ForgedFrame => "forged frames",
            Incident::ForgeryRejected => "rejected forgeries",
            Incident::Flood => "floods",
            Incident::Join => "joins",
            Incident::Leave => "leaves",
            Incident::EpochAdvance => "epoch advances",
            Incident::Split => "splits",
            Incident::Merge => "merges",
            Incident::Resume => "resumes",
            Incident::Rejoin => "rejoins",
            Incident::Fenced => "fenced nodes",
            Incident::VoterReplacement => "voter replacements",
            Incident::Recovery => "recoveries",
            Incident::DamagedFile => "damaged files",
            Incident::FailingReads => "failing reads",
            Incident::Stall => "stalls",
            Incident::Shortcut => "shortcuts",
            Incident::EarlyEntry => "early entries",
            Incident::CatchUp => "catch ups",
            Incident::Salvage => "salvages",
            Incident::MisplacedBlock => "misplaced blocks",
            Incident::LostLogEnd => "lost log ends",
            Incident::LowDisk => "low disks",
            Incident::FoundDifference => "found differences",
        }
    }

    /// Returns the key in JSON output.
    pub fn key(self) -> String {
        self.title().replace(' ', "_")
    }
}

/// A count for each kind of incident.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IncidentCounts([u64; KINDS]);

impl Default for IncidentCounts {
    fn default() -> Self {
        IncidentCounts([0; KINDS])
    }
}

impl IncidentCounts {
    /// Counts one incident.
    pub fn count(&mut self, incident: Incident) {
        self.add(incident, 1);
    }

    /// Counts several incidents of one kind.
    pub fn add(&mut self, incident: Incident, times: u64) {
        self.0[incident as usize] += times;
    }

    /// Returns the count of one kind.
    pub fn of(&self, incident: Incident) -> u64 {
        self.0[incident as usize]
    }

    /// Adds the counts of another run.
    pub fn merge(&mut self, other: &IncidentCounts) {
        for incident in Incident::ALL {
            self.add(incident, other.of(incident));
        }
    }

    /// Returns all kinds that happened, with their counts.
    pub fn nonzero(&self) -> impl Iterator<Item = (Incident, u64)> {
        Incident::ALL
            .into_iter()
            .map(|incident| (incident, self.of(incident)))
            .filter(|(_, count)| *count > 0)
    }
}

impl FromIterator<Incident> for IncidentCounts {
    fn from_iter<I: IntoIterator<Item = Incident>>(all: I) -> Self {
        let mut incidents = IncidentCounts::default();
        all.into_iter()
            .for_each(|incident| incidents.count(incident));
        incidents
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_has_its_own_count_and_counts_of_runs_add_up() {
        let mut one = IncidentCounts::default();
        for (times, incident) in Incident::ALL.into_iter().enumerate() {
            one.add(incident, times as u64);
        }
        let mut sum = one;
        sum.merge(&one);
        assert!(
            Incident::ALL
                .into_iter()
                .enumerate()
                .all(|(times, incident)| sum.of(incident) == 2 * times as u64)
        );
        assert_eq!(
            sum.nonzero().count(),
            KINDS - 1,
            "the first kind has a count of 0"
        );
        assert_eq!(Incident::VoterReplacement.key(), "voter_replacements");
    }
}
