//! Finds the host that a command is about, and names a member for people.

use hivemind_api::model::{Member, MemberRef, Status};
use hivemind_core::ids::NodeName;

use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_failed;
use crate::error::CliError;

/// The name of a member, or its id if the name is not known.
pub(crate) fn member_name(member: &MemberRef) -> String {
    member.name.clone().unwrap_or_else(|| member.id.clone())
}

/// The name in the arguments, or that of the node which receives the request.
pub(super) async fn name_or_own(
    client: &ApiClient,
    name: Option<&NodeName>,
) -> Result<String, CliError> {
    match name {
        Some(name) => Ok(name.to_string()),
        None => Ok(client.get::<Status>("/api/v1/status").await?.name),
    }
}

/// A member, or a host that is down.
pub(super) async fn find_host(
    client: &ApiClient,
    name: &str,
    consistency: &str,
) -> Result<Option<Member>, CliError> {
    let path = format!("/api/v1/members/{name}?consistency={consistency}");
    match client.get(&path).await {
        Err(CliError::Refused(_)) => {}
        member => return member.map(Some),
    }
    let failed = fetch_failed(client).await?;
    let host = failed.into_iter().find(|host| host.name == name);
    Ok(host.and_then(|host| host.member))
}
