//! Fetches all pages of a list.

use hivemind_api::model::{AdmittedHosts, Configs, Members, Services};
use serde::de::DeserializeOwned;

use super::client::{ApiClient, url_encode};
use super::error::CliError;

/// A list that the API returns in pages.
pub(super) trait Paged: DeserializeOwned {
    /// Takes the cursor of the next page. `None` on the last page.
    fn take_next(&mut self) -> Option<String>;
    /// Appends the items of the next page.
    fn append(&mut self, next: Self);
}

macro_rules! paged {
    ($($list:ident.$items:ident),+) => {
        $(impl Paged for $list {
            fn take_next(&mut self) -> Option<String> {
                self.next.take()
            }

            fn append(&mut self, mut next: Self) {
                self.$items.append(&mut next.$items);
                self.complete &= next.complete;
                self.next = next.next;
            }
        })+
    };
}

paged!(AdmittedHosts.hosts, Members.members, Configs.configs, Services.services);

/// Fetches all pages of the list at `path`.
pub(super) async fn fetch_all<T: Paged>(client: &ApiClient, path: &str) -> Result<T, CliError> {
    let mut list: T = client.get(path).await?;
    while let Some(after) = list.take_next() {
        list.append(client.get(&format!("{path}?after={}", url_encode(&after))).await?);
    }
    Ok(list)
}
