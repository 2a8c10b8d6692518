//! `hivemind leader`.

use clap::Subcommand;
use hivemind_api::model::{LeaderTransferResult, SiteBody, SiteResult, TransferBody};
use hivemind_core::ids::NodeName;
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::site::SiteName;

use crate::cluster::member_lookup::member_name;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum LeaderSubcommand {
    /// Transfer leadership to another voter
    #[command(
        after_help = "Example:\n  hivemind leader transfer eu2\n  hivemind leader transfer --region eu"
    )]
    Transfer {
        /// New leader. Default: a voter that is up to date
        #[arg(value_parser = NodeName::new)]
        name: Option<NodeName>,
        /// Move the leader of this region, which may be `global`. Default: the leader of the
        /// control plane
        #[arg(long, value_name = "NAME", value_parser = RegionName::new)]
        region: Option<RegionName>,
    },
    /// Prefer a site for a region's leader, as long as a voter there is healthy
    #[command(after_help = "Example:\n  hivemind leader prefer --region eu oslo")]
    Prefer {
        /// Site of the leader
        #[arg(value_parser = SiteName::new, required_unless_present = "any_site")]
        site: Option<SiteName>,
        /// Region, which may be `global`
        #[arg(long, value_name = "NAME", value_parser = RegionName::new)]
        region: RegionName,
        /// Remove the preference
        #[arg(long, conflicts_with = "site")]
        any_site: bool,
    },
}

pub(crate) async fn run(
    client: &ApiClient,
    subcommand: &LeaderSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        LeaderSubcommand::Transfer { name, region } => {
            transfer(client, name.as_ref(), region.as_ref(), printer).await
        }
        LeaderSubcommand::Prefer {
            site,
            region,
            any_site,
        } => {
            let site = if *any_site { None } else { site.as_ref() };
            prefer(client, site, region, printer).await
        }
    }
}

async fn transfer(
    client: &ApiClient,
    name: Option<&NodeName>,
    region: Option<&RegionName>,
    printer: &Printer,
) -> Result<(), CliError> {
    let body = TransferBody {
        target: name.map(ToString::to_string),
    };
    let path = region.map_or_else(
        || "/api/v1/leader/transfer".to_owned(),
        |region| format!("/api/v1/regions/{region}/leader/transfer"),
    );
    let progress = printer.progress("waiting for the new leader".to_owned());
    let result: LeaderTransferResult = client.post(&path, &body).await?;
    drop(progress);
    let of_region = region
        .map(|region| format!(" of the region {region}"))
        .unwrap_or_default();
    printer.result(&result, |result| match &result.leader {
        Some(leader) => format!("{} is the leader{of_region}\n", member_name(leader)),
        None => "transferred leadership; `hivemind voters list` shows the new leader\n".to_owned(),
    })
}

async fn prefer(
    client: &ApiClient,
    site: Option<&SiteName>,
    region: &RegionName,
    printer: &Printer,
) -> Result<(), CliError> {
    let body = SiteBody {
        site: site.map(ToString::to_string),
    };
    let result: SiteResult = client
        .post(&format!("/api/v1/regions/{region}/leader/site"), &body)
        .await?;
    printer.result(&result, |result| match &result.site {
        Some(site) => {
            format!("the region {region} prefers the site {site}; `hivemind region show {region}` shows when its leader is there\n")
        }
        None => format!("the leader of the region {region} may be in any site\n"),
    })
}
