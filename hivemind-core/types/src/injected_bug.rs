//! Deliberate protocol bugs. Tests enable them to show that the simulator's checkers find them.
//!
//! Each one is a condition at the place where the protocol would be wrong:
//! `if settings.has_bug(InjectedBug::X)`. Without the feature `injected-bugs`, which only tests
//! enable, this is `if false`.

/// A bug. S1 to S22 and L1 to L7 name the invariant of the simulator that it breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InjectedBug {
    /// S1: the view lacks the restarts that members announced.
    ViewMissesRestarts,
    /// S2: a voter reads its own clock while it applies a command of the control plane.
    ApplyReadsClock,
    /// S3: if several events arrive together, the first is not passed on.
    SkippedEvent,
    /// S4: a subscriber accepts a config that is older than the one it has.
    AcceptedOlderConfig,
    /// S5: an unreachable host is removed from the view.
    UnreachableHostRemoved,
    /// S6: a node accepts frames from a sender whose position was compacted away.
    AcceptedStaleEpoch,
    /// S6: a node accepts frames from a former generation.
    AcceptedFormerGeneration,
    /// S7: a voter responds to a linearizable read from its own applied state.
    StaleRead,
    /// S7: a voter responds to all queries about a region from its own replica, without a
    /// linearizable read.
    UnconfirmedAnswer,
    /// S8: a voter acknowledges log entries before they are durable.
    EarlyAcknowledgment,
    /// S8: a voter that has lost the log of a region starts with its initial data, like a founder.
    /// A log without a snapshot would do no harm: it does not vote.
    LostCopyStartsEmpty,
    /// L1: a config without a response is not offered again, and subscribers do not compare their
    /// configs.
    ConfigsNotRepaired,
    /// L2: one failure report removes a member, and the leader does not probe the member itself.
    SingleReporterSuffices,
    /// L2: failed members are never removed.
    FailedMembersStay,
    /// S9: every eighth config of a host has the seq of its first one.
    RepeatedSeq,
    /// S9: a follower does not apply every fourth command of a region, so the watchers that it
    /// serves miss records.
    SkippedCommand,
    /// S9: readers of a consumer settle records before they have processed them.
    EarlySettlement,
    /// S9: all readers of a consumer use the same name.
    SharedReaderName,
    /// S9: a client sends a batch with an unknown outcome again under another number.
    RenumberedBatch,
    /// S9: the holder of a lease counts its TTL from the response, and not from its request.
    LeaseCountsFromResponse,
    /// S9: if the wall clock of a region's leader jumps ahead, TTLs and timeouts end.
    ClockJumpEndsLifetimes,
    /// S10: a target starts a command again after a crash, although the run does not ask for that.
    InterruptedCommandRepeated,
    /// S10: a target starts a command when it is offered, before the region has accepted its take.
    StartedWithoutTake,
    /// S10: a target does not verify the signature of a run.
    UnverifiedRun,
    /// S11: voters continue a run whose credential was revoked.
    RevokedRunContinues,
    /// S12: a host deletes its replica of a region when another host has recovered the region.
    EndedGroupDeletesCopy,
    /// S12: a voter that was replaced while it was down deletes its replicas of regions when it
    /// joins again.
    ReplacedVoterDeletesCopy,
    /// S12: a former voter deletes its replica of `global` when it follows a recovery.
    FormerVoterDeletesGlobal,
    /// S14: a voter is replaced as soon as it is down.
    VotesMoveAtOnce,
    /// S14: the sessions of a host end as soon as it is down.
    TiesEndAtOnce,
    /// A leader whose disk hangs stays leader.
    StuckDiskLeads,
    /// A voter that has forgotten entries which it acknowledged continues to vote.
    ForgetfulVoterStays,
    /// A voter that does not respond to Raft messages is neither replaced nor reported.
    SilentVoterStays,
    /// A node that is not a voter sends a read to one voter only, even if that voter does not
    /// respond.
    ReadsNotRetried,
    /// S7: the leader does not tell its rounds apart, so a late heartbeat response confirms later
    /// reads.
    RepeatedReadContext,
    /// S7: the leader counts a follower for a read that this follower has not sent.
    AssumedWitness,
    /// An append message contains more entries than a frame can carry.
    UnboundedAppends,
    /// S12: files of records are deleted although the snapshot on disk still names them.
    FilesOfSnapshotRemoved,
    /// S9: a block of records counts as intact if it has a correct CRC, even if it is from another
    /// file or place.
    UnboundChecksums,
    /// L6: a node sends the body of a request again after a fixed time, although its connection
    /// works.
    BodySentAgain,
    /// S15: an ephemeral host is forgotten as soon as its sessions end, whatever time its token
    /// names.
    ForgottenTooEarly,
    /// S15: the runs of an ephemeral host that is gone wait for the next host with its name.
    InheritedRuns,
    /// S10: after its boot, a host starts the turn of a reboot from the beginning.
    RebootRepeated,
    /// S16: the view lacks the configs of the hosts that are down.
    LastConfigsDropped,
    /// S17: when its link returns, a site drops the configs of its own hosts that the voters have
    /// marked as partitioned.
    CutOffSiteHidesItself,
    /// S5: a host that returns with a new id has no config until its new one arrives.
    ReturningHostForgotten,
    /// S16: the roles do not learn that a port has another result.
    PortResultsIgnored,
    /// S8: a voter ignores the evidence that its disk has lost entries, and elects a leader that
    /// lacks them.
    LostEntriesIgnored,
    /// L7: a leader that is short of disk space stays leader, and the fullest disk limits a region.
    ShortVoterStopsWrites,
    /// S19: a recovered group starts with its initial data, and not with the chosen replica.
    RecoveryStartsEmpty,
    /// S20: a node runs the log of a state machine that it has not installed.
    DaemonRunsStateMachine,
    /// S18: the leader ignores the effects that its followers report.
    EffectsIgnored,
    /// S18: the leader compares the effects of a follower with those of other entries.
    OtherEffectsCompared,
    /// S18: an outvoted follower keeps its replica.
    VerdictIgnored,
    /// S21: the leader of a state machine raises the version to its own, whatever the other voters
    /// support.
    VersionRisesEarly,
    /// S21: an orderly stop leaves commands of a state machine to replay.
    StopLeavesLog,
    /// S18: the voters of a state machine do not compare their results.
    ResultsNotCompared,
    /// L6: a ship gets each change of a config, although it does not use it.
    UnusedChangesSent,
    /// L1: a partitioned site ignores a host that had failed before the cut, and runs again.
    RevivedHostIgnored,
    /// S5: a suspect leaves rotation, although its ports are open.
    SuspectsHidden,
    /// L1: the shore sends its events to a ship that lacks an enabled feature.
    RefusedShipInformed,
    /// S9: the sender of an event counts the bytes that it has sent, and not those that the region
    /// has confirmed.
    UnconfirmedPieceCounts,
    /// S8: the sender of an event starts again under another id after a piece has failed.
    TransferStartsOver,
    /// S7: a node counts its requests, so it uses numbers again after a revert of its memory.
    CountedRequests,
    /// S22: the voters ignore hosts that have another history.
    ForkIgnored,
    /// L3: a leader steps down for its slow disk, although the others are just as slow.
    SlowLeaderStepsDown,
}
