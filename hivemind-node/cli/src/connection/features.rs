//! Asks a node whether its cluster can do something.

use hivemind_api::model::Features;
use hivemind_core::wire::feature::V0_2_0;

use super::client::ApiClient;
use crate::error::CliError;

/// Fails until the cluster has the feature `v0-2-0`. A node of version 0.1.5 would misunderstand the
/// request.
pub(crate) async fn require_newest_feature(client: &ApiClient, what: &str) -> Result<(), CliError> {
    let client = client.clone().with_region(None);
    let features = match client.get::<Features>("/api/v1/features").await {
        Err(CliError::Denied(_)) => return Ok(()),
        listed => listed?.features,
    };
    if features
        .iter()
        .any(|feature| feature.name == V0_2_0 && feature.enabled)
    {
        return Ok(());
    }
    Err(CliError::Refused(format!(
        "{what} needs the feature {V0_2_0}; upgrade all hosts, and see `hivemind features list`"
    )))
}
