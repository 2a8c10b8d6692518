//! Runs commands on other hosts, and offers methods that others can run on this one.
//!
//! A host obeys only the signing keys that its own [`Commands`] allow:
//!
//! ```no_run
//! use hivemind_node::Node;
//! use hivemind_node::runs::{Commands, HostSelector, MethodName, RunSpec, SigningKey};
//!
//! # async fn example(public_key: &str, key: SigningKey) -> Result<(), hivemind_node::Error> {
//! let commands = Commands::default().allow(format!("greet={public_key}").parse()?).method("greet", "Says hello", async |call| {
//!     call.print(format!("hello {}\n", call.arguments.join(" "))).await;
//!     0
//! });
//! let node = Node::join("web1", "data").token_file("token").commands(commands).start().await?;
//!
//! // On any node with the grant `write global/runs`:
//! let targets = node.runs().select(HostSelector::named(["web*"])).await?.names;
//! let id = node.runs().start(RunSpec::new(MethodName::new("greet")?, ["world"]), targets, &key).await?;
//! for (host, result) in node.runs().wait(id).await? {
//!     println!("{host}: {:?}", result.end);
//! }
//! # Ok(())
//! # }
//! ```

#[doc(inline)]
pub use hivemind_core::{
    keys::{Keys, Purpose, Signature},
    regions::{Cancellation, RunChanges, RunSummary, Target},
    runs::{AllowRule, AllowRuleError},
    wire::{
        host_selector::{HostDescription, HostSelector, MethodDescription, SelectorError},
        run::{
            End, MethodName, OutputSummary, Rollout, RunFile, RunFileError, RunId, RunIdError,
            RunRequest, RunSpec, RunSpecError, SignedRun, TargetResult, TargetState,
        },
        run_order::{KnownHost, OutputChunk, QuestionError},
    },
};
#[doc(inline)]
pub use hivemind_runtime::runs::{
    Call, Commands, RunClient, RunClientError, Selection, SigningKey, SigningKeyError,
};
