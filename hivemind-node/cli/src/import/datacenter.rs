//! Keeps the datacenters apart. The import of the shared data leaves a record of its datacenter,
//! which all hosts can read.

use std::collections::BTreeMap;

use hivemind_core::role::SettingValue;
use hivemind_core::wire::region::RegionName;
use hivemind_sections::CONSUL_ROLE;
use hivemind_sections::catalog::names;
use serde::{Deserialize, Serialize};

use super::cluster::{self, Cluster};
use super::consul::policy::Rules;
use super::consul::site::Site;
use super::ledger::{self, Ledger, TABLE};
use super::plan::{Kind, Plan, Verdict, assignment};
use crate::connection::client::ApiClient;

use crate::error::CliError;

const FOLDER: &str = "datacenters/";

/// What the import on a host needs to know, and cannot read without the secret of an administrator.
#[derive(Serialize, Deserialize)]
pub(super) struct Datacenter {
    /// The region that has its keys.
    region: String,
    /// The site of the host that has imported it.
    site: Option<String>,
    /// The rules for requests without a token.
    pub(super) anonymous: Rules,
}

/// The imported datacenters by their names.
#[derive(Default)]
pub(super) struct Datacenters(BTreeMap<String, Datacenter>);

impl Datacenters {
    pub(super) async fn read(client: &ApiClient) -> Result<Self, CliError> {
        let entries = cluster::find_entries(client, TABLE, FOLDER).await?;
        ledger::parse_folder(&entries.unwrap_or_default(), FOLDER).map(Datacenters)
    }

    pub(super) fn get(&self, name: &str) -> Option<&Datacenter> {
        self.0.get(name)
    }

    /// The name of a datacenter for which `is_meant` holds, apart from the agent's own.
    fn find_other(&self, site: &Site, is_meant: impl Fn(&Datacenter) -> bool) -> Option<&str> {
        let mut others = self
            .0
            .iter()
            .filter(|(name, _)| **name != site.agent.datacenter);
        others
            .find(|(_, other)| is_meant(other))
            .map(|(name, _)| name.as_str())
    }

    /// Why the keys must not go to the region of this host. Version 0.1.2 has left no record, so
    /// the ledger counts too.
    pub(super) fn merger(&self, site: &Site, cluster: &Cluster, ledger: &Ledger) -> Option<String> {
        // Without keys, its tokens would still get grants on those of the other datacenter.
        if site.keys.is_empty() && !site.acl.is_enabled {
            return None;
        }
        let region = &cluster.region;
        let other = self
            .find_other(site, |other| other.region == *region)
            .or_else(|| ledger.other_source(&format!("key/{region}/")))?;
        Some(format!(
            "the region {region} has the keys of the datacenter {other}, and the import never merges two; {}",
            own_region(site)
        ))
    }

    pub(super) fn plan(&self, site: &Site, cluster: &Cluster, plan: &mut Plan) {
        let name = &site.agent.datacenter;
        let here = cluster.setting(CONSUL_ROLE, "datacenter", |value: &SettingValue| {
            value.text("").map(str::to_owned)
        });
        plan.compare(
            format!("datacenter {name}"),
            here.as_ref() == Some(name),
            assignment("roles.consul_api.datacenter", name),
        );
        self.plan_region(site, cluster, plan);
        let shares_site = self
            .find_other(site, |other| other.site == cluster.site)
            .is_some();
        if shares_site || (cluster.site.is_none() && site.is_federated()) {
            let advice = format!(
                "each datacenter needs a site of its own, or their services merge; {}",
                assignment("site", &names::label(name))
            );
            plan.add(
                Kind::Setting,
                "the site of this host",
                Verdict::Differs,
                advice,
            );
        }
        for other in &site.other_datacenters {
            let (verdict, detail) = match self.get(other) {
                Some(imported) => (
                    Verdict::Same,
                    format!("its keys are in the region {}", imported.region),
                ),
                None => (
                    Verdict::CannotMove,
                    "programs lose it unless it moves too; run the import there".to_owned(),
                ),
            };
            plan.add(Kind::Other, format!("datacenter {other}"), verdict, detail);
        }
    }

    fn plan_region(&self, site: &Site, cluster: &Cluster, plan: &mut Plan) {
        let region = &cluster.region;
        let subject = format!("keys and locks in the region {region}");
        if let Some(own) = self
            .get(&site.agent.datacenter)
            .filter(|own| own.region != *region)
        {
            let advice = assignment("roles.consul_api.region", &own.region);
            plan.add(
                Kind::Setting,
                subject,
                Verdict::Differs,
                format!("this datacenter was imported to another one; {advice}"),
            );
        } else if let Some(other) = self.find_other(site, |other| other.region == *region) {
            plan.add(
                Kind::Setting,
                subject,
                Verdict::Differs,
                format!("the datacenter {other} uses it too; {}", own_region(site)),
            );
        } else if site.is_federated() && region == RegionName::GLOBAL {
            plan.remark(
                Kind::Setting,
                subject,
                Verdict::Differs,
                format!("only one datacenter can use it; {}", own_region(site)),
            );
        } else {
            plan.add(
                Kind::Setting,
                subject,
                Verdict::Same,
                "the setting roles.consul_api.region chooses it",
            );
        }
    }

    /// Writes the record of the agent's datacenter, if it has changed.
    pub(super) async fn apply(
        &self,
        site: &Site,
        cluster: &Cluster,
        ledger: &mut Ledger,
    ) -> Result<(), CliError> {
        let name = &site.agent.datacenter;
        let record = Datacenter {
            region: cluster.region.clone(),
            site: cluster.site.clone(),
            anonymous: site.acl.anonymous.clone(),
        };
        let text = ledger::json(&record);
        if self
            .get(name)
            .is_some_and(|known| ledger::json(known) == text)
        {
            return Ok(());
        }
        ledger.create_table(&cluster.client).await?;
        let step = cluster::set_step(format!("{FOLDER}{name}"), text.as_bytes(), 0, None);
        cluster::transact(&cluster.client, TABLE, vec![step]).await?;
        Ok(())
    }
}

/// Gives the nodes their datacenter, if Consul has several.
pub(super) fn assign_nodes(site: &mut Site) {
    if site.is_federated() {
        for node in &mut site.nodes {
            node.datacenter.clone_from(&site.agent.datacenter);
        }
    }
}

fn own_region(site: &Site) -> String {
    let name = names::label(&site.agent.datacenter);
    format!(
        "run `hivemind region create {name}`, and on each host of this datacenter {}",
        assignment("roles.consul_api.region", &name)
    )
}
