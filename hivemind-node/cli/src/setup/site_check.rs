//! Compares the site of this host with those of the others, for `join` and `doctor`.

use hivemind_core::role::{Check, CheckStatus};
use hivemind_daemon::UnknownSite;
use hivemind_daemon::settings_file::NodeSettings;

use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_members;

/// `None` if the cluster has no sites, or the daemon does not respond.
pub(super) async fn check_site(settings: &NodeSettings) -> Option<Check> {
    let client = ApiClient::for_socket(&settings.http.socket);
    let list = fetch_members(&client).await.ok()?;
    let (own, others): (Vec<_>, Vec<_>) = list
        .members
        .iter()
        .partition(|member| member.name == settings.name.as_str());
    let mut others = others.iter().filter_map(|member| member.site.as_deref());
    let Some(site) = &own.first()?.site else {
        let message = format!(
            "this host has no site, so it counts as far from the hosts in {} and in all other sites",
            others.next()?
        );
        return Some(Check {
            status: CheckStatus::Ok,
            message,
        });
    };
    let (status, message) = match UnknownSite::among(site, others) {
        None => (
            CheckStatus::Ok,
            format!("this host is in the site {site}, with other hosts"),
        ),
        Some(others) if others.seems_misspelt() => (
            CheckStatus::Warn,
            format!(
                "this is the only host of the site {site}; {others}. To correct it, change `site`, and restart the daemon"
            ),
        ),
        Some(others) => (
            CheckStatus::Ok,
            format!("this is the first host of the site {site}; {others}"),
        ),
    };
    Some(Check { status, message })
}
