//! Asks a node whether its cluster can do something.

use hivemind_api::model::Features;
use hivemind_core::wire::feature::V0_1_3;

use super::client::ApiClient;
use crate::error::CliError;

/// The node checks this too, but an older one would misunderstand the request.
pub(crate) async fn require_feature(client: &ApiClient, what: &str) -> Result<(), CliError> {
    let client = client.clone().with_region(None);
    let features = match client.get::<Features>("/api/v1/features").await {
        Err(CliError::Denied(_)) => return Ok(()),
        listed => listed?.features,
    };
    if features
        .iter()
        .any(|feature| feature.name == V0_1_3 && feature.enabled)
    {
        return Ok(());
    }
    Err(CliError::Refused(format!(
        "{what} needs the feature {V0_1_3}; upgrade all hosts, and see `hivemind features list`"
    )))
}
