//! A state machine of a program, which the voters replicate in a Raft group of its own.

mod replica;
mod replicated;

use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) use self::replica::Installation;
pub use self::replicated::{Replicated, StateMachineError};

/// Data that all voters keep, and change by the same commands in the same order. The node does the rest: elections, the log on disk,
/// snapshots, and the replacement of a voter that fails.
///
/// Install it with [`NodeBuilder::state_machine`](crate::NodeBuilder::state_machine), and use it with [`replicated`](crate::NodeHandle::replicated).
/// Commands, queries and their results travel as JSON. The node clones the state every few seconds, so keep a large one in persistent collections.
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
    /// Identifies it in the cluster, and must never change. It has the form of a region's name, and no region may have it. A node that cannot
    /// vote needs the grant `write NAME/*` for commands.
    const NAME: &str;
    /// A change, of at most 1 MiB. A voter that cannot parse a committed one stops this state machine until its program is upgraded.
    type Command: Serialize + DeserializeOwned;
    /// A question, of at most 32 KiB.
    type Query: Serialize + DeserializeOwned;
    /// A result: at most 4,000 bytes for a command, and 1 MiB for a query.
    type Output: Serialize + DeserializeOwned;

    /// Applies a command. All voters must get the same state, so use no clock, random number, file, or order of a hash map.
    /// Return a refusal as a result: a panic stops the state machine on each voter, until the program is corrected.
    fn apply(&mut self, command: Self::Command) -> Self::Output;

    /// Answers a query.
    fn query(&self, query: Self::Query) -> Self::Output;

    /// Encodes the whole state.
    fn snapshot(&self) -> Vec<u8>;

    /// Decodes a snapshot, also one of an earlier version of the program. With `None`, this voter keeps its data, but does not use it.
    fn restore(snapshot: &[u8]) -> Option<Self>;
}
