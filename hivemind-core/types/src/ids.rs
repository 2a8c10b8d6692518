//! The identifiers of the protocol. Each has its own type, and none is ever reused.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::error::NameError;

/// Identifies a cluster. Chosen at random when the cluster is bootstrapped. Every frame carries it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ClusterId(pub u64);

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl fmt::Debug for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ClusterId({self})")
    }
}

/// Identifies a member. The control plane assigns a new one at each join and never reuses it.
///
/// The upper 16 bits are the generation, which a disaster recovery increases, and the lower 48 bits
/// a counter. Zero is never assigned.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct NodeId(u64);

impl NodeId {
    /// The sender of frames from a node that has not joined yet.
    pub const NONE: NodeId = NodeId(0);
    const COUNTER_BITS: u32 = 48;

    /// The id of a generation and a counter, of which the lower 48 bits are used.
    pub const fn new(generation: u16, counter: u64) -> Self {
        NodeId(
            ((generation as u64) << Self::COUNTER_BITS)
                | (counter & ((1 << Self::COUNTER_BITS) - 1)),
        )
    }

    /// An id for a host that is not a member, of which the lower 48 bits of the number are used.
    /// The control plane never assigns it.
    pub const fn outside(number: u64) -> Self {
        NodeId::new(u16::MAX, number)
    }

    /// Whether this is an id of [`NodeId::outside`].
    pub const fn is_outside(self) -> bool {
        self.generation() == u16::MAX
    }

    /// The number used in Raft messages and on disk.
    pub const fn as_u64(self) -> u64 {
        self.0
    }

    /// The id for a number from a Raft message.
    pub const fn from_u64(raw: u64) -> Self {
        NodeId(raw)
    }

    /// The generation in which this id was assigned.
    pub const fn generation(self) -> u16 {
        (self.0 >> Self::COUNTER_BITS) as u16
    }

    /// The counter within the generation.
    pub const fn counter(self) -> u64 {
        self.0 & ((1 << Self::COUNTER_BITS) - 1)
    }

    /// Whether this is [`NodeId::NONE`].
    pub const fn is_none(self) -> bool {
        self.0 == 0
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.generation(), self.counter())
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{self}")
    }
}

/// Identifies one start of a process: the number of starts, and 32 random bits. Later starts are
/// greater. Two live ones with the same [`NodeId`] mean that a disk was copied.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct BootNonce(pub u64);

impl BootNonce {
    /// The nonce of start number `count`, with 32 random bits.
    pub const fn new(count: u32, random: u32) -> Self {
        BootNonce(((count as u64) << 32) | random as u64)
    }

    /// The number of starts of this node, including this one.
    pub const fn count(self) -> u32 {
        (self.0 >> 32) as u32
    }
}

impl fmt::Debug for BootNonce {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "boot{}:{:08x}", self.count(), self.0 as u32)
    }
}

/// Identifies a neighborhood.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct NeighborhoodId(pub u32);

impl fmt::Debug for NeighborhoodId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "neighborhood{}", self.0)
    }
}

/// Identifies the version of history that a position belongs to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Epoch {
    /// Increases with each disaster recovery.
    pub generation: u16,
    /// Increases each time the event log is compacted.
    pub number: u32,
    /// Chosen at random at the bootstrap. After a recovery, the upper half is its time, and the
    /// lower half is from the key of its voter.
    pub tag: u64,
}

impl Epoch {
    /// The first epoch of a generation that `voter` begins. `number` is the time of the recovery,
    /// in seconds.
    pub fn of_recovery(generation: u16, number: u32, voter: &PublicKey) -> Epoch {
        let key = voter
            .0
            .iter()
            .fold(0_u32, |sum, byte| sum.rotate_left(5) ^ u32::from(*byte));
        Epoch {
            generation,
            number: 1,
            tag: (u64::from(number) << 32) | u64::from(key),
        }
    }

    /// The `number` of [`Epoch::of_recovery`].
    pub fn recovery_number(&self) -> u32 {
        (self.tag >> 32) as u32
    }

    /// Identifies the history that the epoch belongs to. If two voters are recovered, all members
    /// follow the greater one: the higher generation, or else the later recovery.
    pub fn history(self) -> (u16, u64) {
        (self.generation, self.tag)
    }
}

impl fmt::Display for Epoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.generation, self.number)
    }
}

impl fmt::Debug for Epoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "e{self}")
    }
}

/// The index of an event in the event log. Indices start at 1, have no gaps, and never restart
/// within a generation. Index 0 is the state at the bootstrap.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Index(pub u64);

impl Index {
    /// The next index. The largest one, which only a malicious sender names, is its own successor.
    pub const fn next(self) -> Self {
        Index(self.0.saturating_add(1))
    }
}

impl fmt::Display for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Debug for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "i{}", self.0)
    }
}

/// The version of a host's config. Only that host increases it.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Seq(pub u64);

impl fmt::Display for Seq {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Debug for Seq {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "s{}", self.0)
    }
}

/// A SHA-256 digest, for example of the event chain or of a config's content.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Digest256(pub [u8; 32]);

impl Digest256 {
    /// The first eight bytes. They suffice to compare two chains at a glance, but prove nothing.
    pub fn prefix(&self) -> u64 {
        let mut eight = [0; 8];
        eight.copy_from_slice(&self.0[..8]);
        u64::from_be_bytes(eight)
    }
}

impl fmt::Display for Digest256 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for Digest256 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{:08x}", self.prefix() >> 32)
    }
}

/// A position in the event log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Position {
    /// The epoch at this position.
    pub epoch: Epoch,
    /// The index of the last event before this position.
    pub index: Index,
    /// The chain hash over all events up to that index.
    pub chain: Digest256,
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.epoch, self.index)
    }
}

impl fmt::Debug for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}{:?}", self.epoch, self.index, self.chain)
    }
}

/// A node's public key. It identifies the node over all its memberships, and owns the node's name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct PublicKey(pub [u8; 32]);

impl fmt::Display for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "key{:02x}{:02x}{:02x}{:02x}",
            self.0[0], self.0[1], self.0[2], self.0[3]
        )
    }
}

/// The name of a member. It is a DNS label in lower case, since it is also the name of the host.
///
/// It has 1 to 63 characters of `a-z`, `0-9` and `-`, and neither starts nor ends with a hyphen
/// (RFC 1123, section 2.1).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeName(Arc<str>);

impl NodeName {
    /// The maximum length in octets.
    pub const MAX_LEN: usize = 63;

    /// Checks a name.
    ///
    /// # Errors
    /// [`NameError`] names the rule that the name breaks.
    pub fn new(name: &str) -> Result<Self, NameError> {
        if name.is_empty() {
            return Err(NameError::Empty);
        }
        if name.len() > Self::MAX_LEN {
            return Err(NameError::TooLong { length: name.len() });
        }
        if let Some(found) = name
            .chars()
            .find(|c| !matches!(c, 'a'..='z' | '0'..='9' | '-'))
        {
            return Err(NameError::Character { found });
        }
        if name.starts_with('-') || name.ends_with('-') {
            return Err(NameError::Hyphen);
        }
        Ok(NodeName(name.into()))
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

crate::checked_text!(NodeName, NameError);

/// The kind of a section of a config, such as `host`, `service` or `dns`: 1 to 32 characters of
/// `a-z`, `0-9`, `-` and `_`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SectionKind(smol_str::SmolStr);

impl SectionKind {
    /// The maximum length in octets.
    pub const MAX_LEN: usize = 32;

    /// Checks a kind.
    ///
    /// # Errors
    /// [`NameError`] names the rule that the kind breaks.
    pub fn new(kind: &str) -> Result<Self, NameError> {
        if kind.is_empty() {
            return Err(NameError::Empty);
        }
        if kind.len() > Self::MAX_LEN {
            return Err(NameError::TooLong { length: kind.len() });
        }
        match kind
            .chars()
            .find(|c| !matches!(c, 'a'..='z' | '0'..='9' | '-' | '_'))
        {
            Some(found) => Err(NameError::Character { found }),
            None => Ok(SectionKind(kind.into())),
        }
    }

    /// The kind as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

crate::checked_text!(SectionKind, NameError);
crate::encoded_as_text!(NodeName::new, SectionKind::new);

/// The id of a Raft group. A node may be a voter of several groups.
///
/// The id tells the content of the group, so a log or a replica needs no cluster state to be
/// understood. Of two regions, the later one has the greater id, whatever their contents.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct GroupId(pub u32);

impl GroupId {
    /// The group of the control plane.
    pub const CONTROL: GroupId = GroupId(0);
    const GLOBAL: GroupId = GroupId(1);
    const COUNTER_BITS: u32 = 16;
    /// The highest bit of the counter marks a state machine.
    const STATE_MACHINE_BIT: u32 = 1 << 15;

    /// The group of the next region that an operator creates. Like the ids of nodes, ids are never
    /// used again, not even after a disaster recovery that has undone the creation of a region.
    /// `None` if there are none left in this generation of the cluster.
    pub(crate) fn next_region(last: GroupId, generation: u16) -> Option<GroupId> {
        let next = GroupId(
            last.max(GroupId::before_regions(generation))
                .without_content()
                + 1,
        );
        (next.generation() == generation && !next.is_state_machine()).then_some(next)
    }

    /// The id with the same place in the order, for a state machine.
    pub(crate) fn for_state_machine(self) -> GroupId {
        GroupId(self.0 | Self::STATE_MACHINE_BIT)
    }

    /// The *fixed id* of a state machine. Drivers address it by this id, and its group has it until
    /// the feature `v0-1-3` is enabled.
    pub fn of_state_machine(name: &str) -> GroupId {
        GroupId(crc32fast::hash(name.as_bytes()) & (Self::STATE_MACHINE_BIT - 1))
            .for_state_machine()
    }

    fn without_content(self) -> u32 {
        if self.is_created_region() {
            self.0 & !Self::STATE_MACHINE_BIT
        } else {
            self.0
        }
    }

    /// Whether the group replicates the state machine of an application.
    pub fn is_state_machine(self) -> bool {
        self.0 & Self::STATE_MACHINE_BIT != 0
    }

    /// Whether this is the [fixed id](GroupId::of_state_machine) of a state machine.
    pub fn is_fixed_group(self) -> bool {
        self.is_state_machine() && !self.is_created_region()
    }

    /// Whether the group replicates records: those of `global`, or of a created region.
    pub fn has_records(self) -> bool {
        self == Self::GLOBAL || (self.is_created_region() && !self.is_state_machine())
    }

    /// What messages call the group: `state machine` or `region`.
    pub fn kind(self) -> &'static str {
        if self.is_state_machine() {
            "state machine"
        } else {
            "region"
        }
    }

    /// The last id before the regions of a generation. All regions of earlier generations have
    /// lower ids.
    pub(crate) fn before_regions(generation: u16) -> GroupId {
        GroupId(u32::from(generation) << Self::COUNTER_BITS)
    }

    /// A number that grows with each region: 1 for the first one of a cluster, and 0 for other
    /// groups. It leaves room for 2,048 regions in each generation.
    pub fn region_number(self) -> u64 {
        let generation = self.0 >> Self::COUNTER_BITS;
        let counter = self.0 & (Self::STATE_MACHINE_BIT - 1);
        generation
            .checked_sub(1)
            .map_or(0, |earlier| u64::from(earlier) * 2_048 + u64::from(counter))
    }

    /// Whether the group has voters of its own: a created region, with records or with a state
    /// machine.
    pub fn is_created_region(self) -> bool {
        self.generation() > 0
    }

    /// The generation of the cluster in which the group of a region was created. 0 for other
    /// groups.
    pub fn generation(self) -> u16 {
        (self.0 >> Self::COUNTER_BITS) as u16
    }

    /// The slot with the names of the regions in which a node takes part.
    pub const REGION_LABELS: GroupId = GroupId::slot(u16::MAX);

    /// A place on disk for a replica of a region that is set aside. `number` is at least 1. No Raft
    /// group has such an id. A slot gets only `RaftWrite::Snapshot` and `RaftWrite::Clear`, and
    /// stays when Raft logs are dropped.
    pub const fn slot(number: u16) -> GroupId {
        GroupId((number as u32) << Self::COUNTER_BITS)
    }

    /// The number of a [slot](GroupId::slot). `None` for a Raft group.
    pub fn slot_number(self) -> Option<u16> {
        Some(self.generation()).filter(|number| *number > 0 && GroupId::slot(*number) == self)
    }
}

impl Ord for GroupId {
    fn cmp(&self, other: &Self) -> Ordering {
        self.without_content()
            .cmp(&other.without_content())
            .then(self.0.cmp(&other.0))
    }
}

impl PartialOrd for GroupId {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for GroupId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

/// Identifies a proposal. Its outcome is returned under this id, and copies of it are applied only
/// once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ProposalId {
    /// The node that waits for the outcome.
    pub node: NodeId,
    /// The start of that node.
    pub boot: BootNonce,
    /// The number of the proposal since that start.
    pub counter: u64,
}

/// Identifies a request of the driver to the machine (`MachineInput`). The driver chooses it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u64);

/// Identifies a batch of writes. The driver reports it with `MachineInput::Stored`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WriteId(pub u64);
