//! Fetches all pages of a list.

use hivemind_api::model::{
    AdmittedHosts, Configs, FailedHost, FailedHosts, KeyPage, Members, PossibleTargets, Services,
    SessionList,
};
use hivemind_client::internal::percent_encoded;
use hivemind_sections::catalog::names;
use serde::de::DeserializeOwned;

use super::client::{ApiClient, with_parameter};
use crate::error::CliError;

/// A list that the API returns in pages.
pub(crate) trait Paged: DeserializeOwned + Send {
    /// Takes the cursor of the next page. `None` on the last page.
    fn take_next(&mut self) -> Option<String>;
    /// Appends the items of the next page.
    fn append(&mut self, next: Self);
}

macro_rules! paged {
    ($($list:ident.$items:ident $(& $complete:ident)?),+) => {
        $(impl Paged for $list {
            fn take_next(&mut self) -> Option<String> {
                self.next.take()
            }

            fn append(&mut self, mut next: Self) {
                self.$items.append(&mut next.$items);
                $(self.$complete &= next.$complete;)?
                self.next = next.next;
            }
        })+
    };
}

paged!(
    AdmittedHosts.hosts & complete,
    Members.members & complete,
    Configs.configs & complete,
    Services.services & complete,
    KeyPage.records,
    SessionList.sessions
);

/// Fetches all pages of the list at `path`.
pub(crate) async fn fetch_all<T: Paged>(client: &ApiClient, path: &str) -> Result<T, CliError> {
    let mut list: T = client.get(path).await?;
    while let Some(after) = list.take_next() {
        list.append(
            client
                .get(&with_parameter(
                    path,
                    &format!("after={}", percent_encoded(&after)),
                ))
                .await?,
        );
    }
    Ok(list)
}

/// Fetches all members that the node knows.
pub(crate) async fn fetch_members(client: &ApiClient) -> Result<Members, CliError> {
    fetch_all(client, "/api/v1/members").await
}

/// Fetches what all admitted hosts last said about themselves.
pub(crate) async fn fetch_described(client: &ApiClient) -> Result<PossibleTargets, CliError> {
    let mut all = PossibleTargets::default();
    loop {
        let after = all
            .hosts
            .last()
            .map(|last| format!("?after={}", percent_encoded(&last.name)))
            .unwrap_or_default();
        let page: PossibleTargets = client.get(&format!("/api/v1/targets{after}")).await?;
        if page.hosts.is_empty() {
            return Ok(all);
        }
        all.hosts.extend(page.hosts);
    }
}

/// Fetches the hosts that were removed as failed.
pub(crate) async fn fetch_failed(client: &ApiClient) -> Result<Vec<FailedHost>, CliError> {
    Ok(client.get::<FailedHosts>("/api/v1/failed").await?.failed)
}

/// Fetches the instances of a service, or else all. `with_down` adds those of the hosts that are down.
pub(crate) async fn fetch_services(
    client: &ApiClient,
    service: Option<&str>,
    with_down: bool,
) -> Result<Services, CliError> {
    let mut path = "/api/v1/services".to_owned();
    if with_down {
        path = with_parameter(&path, "down=true");
    }
    if let Some(name) = service {
        path = with_parameter(&path, &format!("service={}", names::label(name)));
    }
    fetch_all(client, &path).await
}
