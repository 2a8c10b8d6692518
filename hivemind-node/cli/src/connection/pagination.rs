//! Fetches all pages of a list.

use hivemind_api::model::{
    AdmittedHostDetails, AdmittedHosts, Configs, DescribedHosts, DownHost, DownHosts, KeyPage,
    ListedInstance, LocatedMembers, Members, ServicePage, Services, SessionList,
};
use hivemind_client::percent_encoded;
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

pub(crate) type ServiceDetails = ServicePage<ListedInstance>;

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
    AdmittedHostDetails.hosts & complete,
    AdmittedHosts.hosts & complete,
    LocatedMembers.members & complete,
    Members.members & complete,
    Configs.configs & complete,
    Services.services & complete,
    KeyPage.records,
    SessionList.sessions,
    ServiceDetails.services & complete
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
pub(crate) async fn fetch_described(client: &ApiClient) -> Result<DescribedHosts, CliError> {
    let mut all = DescribedHosts::default();
    loop {
        let after = all
            .hosts
            .last()
            .map(|last| format!("?after={}", percent_encoded(&last.target.name)))
            .unwrap_or_default();
        let page: DescribedHosts = client.get(&format!("/api/v1/targets{after}")).await?;
        if page.hosts.is_empty() {
            return Ok(all);
        }
        all.hosts.extend(page.hosts);
    }
}

/// Fetches the hosts that were removed as failed. Older nodes do not know them.
pub(crate) async fn fetch_failed(client: &ApiClient) -> Result<Vec<DownHost>, CliError> {
    match client.get::<DownHosts>("/api/v1/failed").await {
        Err(CliError::Refused(_)) => Ok(Vec::new()),
        hosts => Ok(hosts?.failed),
    }
}

/// Fetches the instances that these parameters select. It may return others too: an older node
/// refuses a parameter that it does not know, so the last ones are dropped until it responds.
pub(crate) async fn fetch_services(
    client: &ApiClient,
    mut parameters: Vec<String>,
) -> Result<ServiceDetails, CliError> {
    loop {
        let mut path = "/api/v1/services".to_owned();
        for parameter in &parameters {
            path = with_parameter(&path, parameter);
        }
        match fetch_all(client, &path).await {
            Err(CliError::Refused(_)) if parameters.pop().is_some() => {}
            services => return services,
        }
    }
}

/// The parameter that selects one service.
pub(crate) fn service_parameter(name: &str) -> String {
    format!("service={}", names::label(name))
}

/// Fetches at least the instances of a service, or else all, with those of the hosts that are down.
/// Older nodes do not know these.
pub(crate) async fn fetch_services_with_down(
    client: &ApiClient,
    service: Option<&str>,
) -> Result<ServiceDetails, CliError> {
    let mut parameters = vec!["down=true".to_owned()];
    parameters.extend(service.map(service_parameter));
    fetch_services(client, parameters).await
}
