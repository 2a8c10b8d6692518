//! A state machine of an application, which the voters replicate in a Raft group of its own.

mod cell;
mod json;
mod leading;
mod replica;
mod replicated;
mod stale_query;
mod version;
mod watch;

use hivemind_core::groups::CommandContext;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) use self::replica::Installation;
pub use self::replicated::{Replicated, StateMachineError};
pub use self::stale_query::MaybeStaleOutput;
pub use self::version::StateMachineVersion;
pub use self::watch::StateWatch;

/// Data that all voters keep, and change by the same commands in the same order. The node does the
/// rest: elections, the log on disk, snapshots, and the replacement of a voter that fails.
///
/// Install it with [`NodeBuilder::state_machine`](crate::NodeBuilder::state_machine), and use it
/// with [`replicated`](crate::NodeHandle::replicated). Commands, queries and their results travel
/// as JSON. The node clones the state only for a snapshot.
///
/// ```
/// # use hivemind_runtime as hivemind_node;
/// use hivemind_node::{Node, StateMachine};
///
/// #[derive(Clone)]
/// struct Counter(u64);
///
/// impl StateMachine for Counter {
///     const NAME: &str = "counter";
///     type Command = u64;
///     type Query = ();
///     type Output = u64;
///
///     fn apply(&mut self, amount: u64) -> u64 {
///         self.0 = self.0.saturating_add(amount);
///         self.0
///     }
///
///     fn query(&self, (): ()) -> u64 {
///         self.0
///     }
///
///     fn snapshot(&self) -> Vec<u8> {
///         self.0.to_be_bytes().into()
///     }
///
///     fn restore(snapshot: &[u8]) -> Option<Self> {
///         Some(Counter(u64::from_be_bytes(snapshot.try_into().ok()?)))
///     }
/// }
///
/// # #[tokio::main]
/// # async fn main() -> Result<(), hivemind_node::Error> {
/// # let folder = tempfile::tempdir()?;
/// let node = Node::create("eu1", folder.path()).listen("127.0.0.1:0".parse()?).state_machine(Counter(0)).start().await?;
/// node.joined().await?;
/// let counter = node.replicated::<Counter>();
/// counter.propose(&5).await?;
/// assert_eq!(counter.query(&()).await?, 5);
/// # node.stop().await;
/// # Ok(())
/// # }
/// ```
pub trait StateMachine: Clone + Send + 'static {
    /// Identifies it in the cluster, and must never change. It has the form of a region's name, and
    /// no region may have it. A node that cannot vote needs the grant `write NAME/*` for commands.
    const NAME: &str;
    /// The highest version that this application supports. Raise it when you change a rule or a
    /// command, and keep the old rules for earlier [versions](CommandContext::version). The state
    /// machine follows as soon as all its voters support it. It is never downgraded.
    const VERSION: u32 = 1;
    /// A change, of at most 1 MiB. A voter that cannot parse a committed one stops this state
    /// machine until its application is upgraded.
    type Command: Serialize + DeserializeOwned;
    /// A query, of at most 32 KiB.
    type Query: Serialize + DeserializeOwned;
    /// A result: at most 4,000 bytes for a command, and 1 MiB for a query.
    type Output: Serialize + DeserializeOwned;

    /// Applies a command. All voters must get the same state, so use no clock, random number, file,
    /// or order of a hash map. Return a refusal as a result: a panic stops the state machine on
    /// each voter, until the application is corrected.
    fn apply(&mut self, command: Self::Command) -> Self::Output;

    /// Like [`apply`](Self::apply), with the position, time and version of the command. The node
    /// calls only this method. If you implement it, `apply` can keep the rules of version 1, or
    /// call this with `CommandContext::default()`.
    fn apply_with(&mut self, command: Self::Command, _context: CommandContext) -> Self::Output {
        self.apply(command)
    }

    /// The first version that understands all of a command. Until the state machine has it, the
    /// command is [refused](StateMachineError::Refused). Without this, an old voter would ignore a
    /// new field.
    fn required_version(_command: &Self::Command) -> u32 {
        1
    }

    /// Converts the state for a new version. All voters call it between the same two commands, once
    /// for each version from 2 on. Until then, the former binary must be able to restore the
    /// snapshots of this one.
    fn begin_version(&mut self, _version: u32) {}

    /// Responds to a query. It may be slow, but the commands on this voter wait meanwhile. A panic
    /// fails only this query.
    fn query(&self, query: Self::Query) -> Self::Output;

    /// Encodes the whole state, in at most 1 GiB. It runs on a clone, so commands go on meanwhile.
    fn snapshot(&self) -> Vec<u8>;

    /// Decodes a snapshot, also one of an earlier version of the application. With `None`, this
    /// voter keeps its data, but does not use it.
    fn restore(snapshot: &[u8]) -> Option<Self>;
}
