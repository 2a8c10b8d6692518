//! Asks a node whether its cluster can do something.

use hivemind_api::model::Features;
use hivemind_core::wire::feature::V0_2_0;

use super::client::ApiClient;
use crate::error::CliError;

/// Fails until the cluster has the feature `v0-2-0`. A node of version 0.1.5 would misunderstand the
/// request.
pub(crate) async fn require_newest_feature(client: &ApiClient, what: &str) -> Result<(), CliError> {
    if has_newest_feature(client).await? != Some(false) {
        return Ok(());
    }
    Err(CliError::Refused(format!(
        "{what} needs the feature {V0_2_0}; upgrade all hosts, and see `hivemind features list`"
    )))
}

/// `None` if the credential may not list the features.
pub(crate) async fn has_newest_feature(client: &ApiClient) -> Result<Option<bool>, CliError> {
    let client = client.clone().with_region(None);
    let features = match client.get::<Features>("/api/v1/features").await {
        Err(CliError::Denied(_)) => return Ok(None),
        listed => listed?.features,
    };
    let mut all = features.iter();
    Ok(Some(all.any(|own| own.name == V0_2_0 && own.enabled)))
}
