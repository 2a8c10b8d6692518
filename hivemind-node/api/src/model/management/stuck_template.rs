//! What `hivemind watch` tells its node.

use serde::{Deserialize, Serialize};

/// A template whose output no longer follows the cluster. It has no text of an error, because that can quote a protected value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct StuckTemplate {
    /// The path of the template. The node keeps 200 bytes of it.
    pub template: String,
    /// The path of its output, with the same limit.
    pub output: String,
    /// Whether it waits for data that does not exist. Otherwise, the template or a command fails.
    #[serde(default)]
    pub waits: bool,
}
