//! Asks a node whether its cluster can do something.

use hivemind_api::model::Features;
use hivemind_core::wire::feature::V0_1_3;

use super::client::ApiClient;
use crate::error::CliError;

/// The node checks this too, but an older one would misunderstand the request.
pub(crate) async fn require_feature(client: &ApiClient, what: &str) -> Result<(), CliError> {
    require_named_feature(client, V0_1_3, what).await
}

/// Like [`require_feature`], for another feature than `v0-1-3`.
pub(crate) async fn require_named_feature(
    client: &ApiClient,
    name: &str,
    what: &str,
) -> Result<(), CliError> {
    let client = client.clone().with_region(None);
    let features = match client.get::<Features>("/api/v1/features").await {
        Err(CliError::Denied(_)) => return Ok(()),
        listed => listed?.features,
    };
    if features
        .iter()
        .any(|feature| feature.name == name && feature.enabled)
    {
        return Ok(());
    }
    Err(CliError::Refused(format!(
        "{what} needs the feature {name}; upgrade all hosts, and see `hivemind features list`"
    )))
}
