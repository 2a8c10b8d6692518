//! The faults that can happen to processes, disks and links, and how often each happens.

/// A kind of fault, or the repair of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultKind {
    /// Kill a few processes. Writes that are not durable are lost, possibly in the middle of a
    /// record.
    Crash,
    /// Restart a few dead processes with their disks. Full disks get free space first.
    Restart,
    /// Kill a few processes, possibly during a write, and restart them at once.
    CrashAndRestart,
    /// Kill all voters, and restart them one after another.
    RestartAllVoters,
    /// Kill a process and erase its whole disk.
    LoseDisk,
    /// Kill a voter and erase its Raft data, but not its identity.
    LoseRaftLog,
    /// Restart a voter without the log of one Raft group, often during an election.
    DamageCopy,
    /// Kill a process and erase its cache, which it can rebuild.
    LoseCache,
    /// Kill a process and restore an old backup of its disk.
    RestoreOldDisk,
    /// Fill a disk. The next write fails, and the node stops.
    FillDisk,
    /// Make a disk hang for up to a minute: no write becomes durable.
    HangDisk,
    /// Make each write to a disk take a second.
    SlowDisk,
    /// Cut all links between two groups of nodes, in both directions.
    TwoWayPartition,
    /// Cut all links from one group of nodes to another.
    OneWayPartition,
    /// Cut a few single links, each in one direction.
    CutSingleLinks,
    /// Isolate a few nodes from all others.
    Isolate,
    /// Lose a fifth of the packets that some nodes send.
    LossyLinks,
    /// Hold the packets of a few links, and release the links in another order.
    HoldLinks,
    /// Put a few nodes behind links with little bandwidth, a delay and loss.
    SlowLinks,
    /// Repair all links.
    HealLinks,
    /// Make a process handle each input late.
    SlowProcess,
    /// Give a process CPU time only in short bursts.
    StarveProcess,
    /// Pause a process for seconds, like a garbage collection or a suspended machine.
    PauseProcess,
    /// Pause a leader while it confirms reads, and hold the responses until it has got another
    /// read.
    PauseLeader,
    /// Move a wall clock forward or back.
    JumpClock,
    /// Let a member alter, invent, replay and fork events, and forge configs.
    ByzantineMember,
    /// Let a member send frames to another one at a high rate.
    Flood,
}

/// Number of fault kinds.
const KINDS: usize = 27;

impl FaultKind {
    /// All kinds, in the order of the documented table.
    pub const ALL: [FaultKind; KINDS] = [
        FaultKind::Crash,
        FaultKind::Restart,
        FaultKind::CrashAndRestart,
        FaultKind::RestartAllVoters,
        FaultKind::LoseDisk,
        FaultKind::LoseRaftLog,
        FaultKind::DamageCopy,
        FaultKind::LoseCache,
        FaultKind::RestoreOldDisk,
        FaultKind::FillDisk,
        FaultKind::HangDisk,
        FaultKind::SlowDisk,
        FaultKind::TwoWayPartition,
        FaultKind::OneWayPartition,
        FaultKind::CutSingleLinks,
        FaultKind::Isolate,
        FaultKind::LossyLinks,
        FaultKind::HoldLinks,
        FaultKind::SlowLinks,
        FaultKind::HealLinks,
        FaultKind::SlowProcess,
        FaultKind::StarveProcess,
        FaultKind::PauseProcess,
        FaultKind::PauseLeader,
        FaultKind::JumpClock,
        FaultKind::ByzantineMember,
        FaultKind::Flood,
    ];

    /// Returns whether this repairs earlier faults.
    pub fn is_repair(self) -> bool {
        matches!(self, FaultKind::Restart | FaultKind::HealLinks)
    }

    /// Returns the description in the table of `docs/internals/simulator.md`.
    pub fn description(self) -> &'static str {
        match self {
            FaultKind::Crash => "up to 3 processes crash",
            FaultKind::Restart => "up to 6 dead processes restart",
            FaultKind::CrashAndRestart => "up to 3 processes crash and restart at once",
            FaultKind::RestartAllVoters => "all voters crash and restart",
            FaultKind::LoseDisk => "a disk loses all data",
            FaultKind::LoseRaftLog => "a voter loses its Raft data",
            FaultKind::DamageCopy => "a voter loses the log of one Raft group",
            FaultKind::LoseCache => "a node loses its cache",
            FaultKind::RestoreOldDisk => "a disk is restored from an old backup",
            FaultKind::FillDisk => "a disk is full",
            FaultKind::HangDisk => "a disk hangs",
            FaultKind::SlowDisk => "each write to a disk takes a second",
            FaultKind::TwoWayPartition => "two-way partition",
            FaultKind::OneWayPartition => "one-way partition",
            FaultKind::CutSingleLinks => "single links cut in one direction",
            FaultKind::Isolate => "up to 3 nodes isolated",
            FaultKind::LossyLinks => "some nodes lose 20 % of their packets",
            FaultKind::HoldLinks => "up to 8 links hold their packets",
            FaultKind::SlowLinks => "up to 3 nodes get a slow link",
            FaultKind::HealLinks => "all links repaired",
            FaultKind::SlowProcess => "a process handles inputs late",
            FaultKind::StarveProcess => "a process runs only in bursts",
            FaultKind::PauseProcess => "a process pauses",
            FaultKind::PauseLeader => "a leader pauses while it confirms reads",
            FaultKind::JumpClock => "a wall clock jumps",
            FaultKind::ByzantineMember => "a member forges messages",
            FaultKind::Flood => "a member floods another one",
        }
    }
}

/// The rate of each kind of fault in the whole cluster, per minute.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FaultRates([u32; KINDS]);

impl FaultRates {
    /// Faults of the level `none`.
    pub const NONE: FaultRates = FaultRates::of(&[]);
    /// Processes crash and restart.
    pub const LAN: FaultRates = FaultRates::of(&[
        (FaultKind::Crash, 4),
        (FaultKind::Restart, 6),
        (FaultKind::CrashAndRestart, 2),
    ]);
    /// Links also fail, and processes are slow.
    pub const WAN: FaultRates = FaultRates::of(&[
        (FaultKind::Crash, 4),
        (FaultKind::Restart, 6),
        (FaultKind::CrashAndRestart, 2),
        (FaultKind::TwoWayPartition, 2),
        (FaultKind::OneWayPartition, 1),
        (FaultKind::CutSingleLinks, 1),
        (FaultKind::LossyLinks, 2),
        (FaultKind::HealLinks, 4),
        (FaultKind::SlowProcess, 2),
        (FaultKind::PauseProcess, 2),
        (FaultKind::JumpClock, 1),
    ]);
    /// All kinds of faults.
    pub const CHAOS: FaultRates = FaultRates::of(&[
        (FaultKind::Crash, 14),
        (FaultKind::Restart, 16),
        (FaultKind::CrashAndRestart, 12),
        (FaultKind::RestartAllVoters, 3),
        (FaultKind::LoseDisk, 4),
        (FaultKind::LoseRaftLog, 3),
        (FaultKind::DamageCopy, 4),
        (FaultKind::LoseCache, 3),
        (FaultKind::RestoreOldDisk, 4),
        (FaultKind::FillDisk, 4),
        (FaultKind::HangDisk, 3),
        (FaultKind::SlowDisk, 3),
        (FaultKind::TwoWayPartition, 5),
        (FaultKind::OneWayPartition, 5),
        (FaultKind::CutSingleLinks, 5),
        (FaultKind::Isolate, 4),
        (FaultKind::LossyLinks, 4),
        (FaultKind::HoldLinks, 6),
        (FaultKind::SlowLinks, 4),
        (FaultKind::HealLinks, 12),
        (FaultKind::SlowProcess, 3),
        (FaultKind::StarveProcess, 4),
        (FaultKind::PauseProcess, 5),
        (FaultKind::PauseLeader, 6),
        (FaultKind::JumpClock, 4),
        (FaultKind::ByzantineMember, 4),
        (FaultKind::Flood, 3),
    ]);

    const fn of(rates: &[(FaultKind, u32)]) -> FaultRates {
        let mut all = [0; KINDS];
        let mut next = 0;
        while next < rates.len() {
            all[rates[next].0 as usize] = rates[next].1;
            next += 1;
        }
        FaultRates(all)
    }

    /// Returns each kind with its rate.
    pub fn all(&self) -> impl Iterator<Item = (FaultKind, u32)> {
        FaultKind::ALL
            .into_iter()
            .map(|kind| (kind, self.0[kind as usize]))
    }

    /// Returns the rate of one kind.
    pub fn of_kind(&self, kind: FaultKind) -> u32 {
        self.0[kind as usize]
    }

    /// Returns the same rates without the kinds for which `keep` returns false.
    pub fn filtered(&self, mut keep: impl FnMut(FaultKind) -> bool) -> FaultRates {
        let mut rates = *self;
        for kind in FaultKind::ALL {
            if !keep(kind) {
                rates.0[kind as usize] = 0;
            }
        }
        rates
    }

    pub(super) fn rows(&self) -> impl Iterator<Item = (&'static str, String)> {
        self.all()
            .map(|(kind, rate)| (kind.description(), format!("{rate} / min")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_of_all_kinds_matches_their_numbers() {
        assert!(
            FaultKind::ALL
                .iter()
                .enumerate()
                .all(|(index, kind)| index == *kind as usize)
        );
        assert!(
            FaultRates::CHAOS.all().all(|(_, rate)| rate > 0),
            "chaos includes every kind"
        );
        let crashes = FaultRates::CHAOS.filtered(|kind| kind == FaultKind::Crash);
        assert_eq!(
            crashes
                .all()
                .filter(|(_, rate)| *rate > 0)
                .collect::<Vec<_>>(),
            [(FaultKind::Crash, 14)]
        );
    }
}
