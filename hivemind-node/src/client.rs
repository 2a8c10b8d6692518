//! Keys, locks, streams and services, through a running node or over HTTP. Start at
//! [`RegionClient`].
//!
//! The node finds the voters of the region, and retries requests that were lost. If it is a voter
//! itself, it responds to queries from its own replica.
//!
//! ```no_run
//! # async fn example(node: &hivemind_node::NodeHandle) -> Result<(), hivemind_node::Error> {
//! let region = node.region("global");
//! region.put("settings/colour", "blue").await?;
//! let colour = region.get("settings/colour").await?;
//! assert_eq!(colour.expect("the key exists").body, "blue");
//!
//! let mut changes = region.watch("kv", "settings/>")?;
//! while let Ok(batch) = changes.next().await {
//!     for record in batch.records {
//!         println!("{} changed", record.subject);
//!     }
//! }
//! # Ok(())
//! # }
//! ```
//!
//! Applications without a node use an [`HttpClient`] instead. Its clients of regions are the same
//! type.

pub use hivemind_client::internal::{
    ConsumerConfig, ConsumerScan, ConsumerStatus, FailedRecord, ReaderSecret, StreamStatus,
};
#[doc(no_inline)]
pub use hivemind_client::*;
#[doc(inline)]
pub use hivemind_runtime::{CopyPrefixes, CopyPrefixesError};
