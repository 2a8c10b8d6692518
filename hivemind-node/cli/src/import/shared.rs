//! What all hosts of a datacenter share: keys, tokens and outside services. One host imports them,
//! with the secrets of both administrators.

use std::collections::BTreeSet;

use super::cluster::{self, Cluster, KEY_TABLE};
use super::consul::site::Site;
use super::datacenter::Datacenters;
use super::gaps::Gaps;
use super::keys::{Keys, Source};
use super::ledger::{Decision, Ledger, Winner};
use super::outside::OutsideServices;
use super::plan::{Kind, Plan, Verdict};
use super::protections::Protections;
use super::tokens::{Scope, Tokens};
use crate::error::CliError;

pub(super) struct SharedData<'a> {
    ledger: Ledger,
    protections: Protections,
    pub(super) keys: Keys<'a>,
    tokens: Tokens,
    outside: OutsideServices,
    /// Why the keys would merge with those of another datacenter.
    merger: Option<String>,
}

impl<'a> SharedData<'a> {
    /// Adds all lines but those of the keys, which depend on the mode.
    pub(super) async fn plan(
        site: &'a Site,
        cluster: &Cluster,
        datacenters: &Datacenters,
        winner: Winner,
        gaps: &mut Gaps,
        plan: &mut Plan,
    ) -> Result<Self, CliError> {
        let mut ledger = Ledger::of_cluster(&cluster.client, &site.agent.datacenter).await?;
        let merger = datacenters.merger(site, cluster, &ledger);
        let here = cluster::read_entries(&cluster.key_client, KEY_TABLE, "").await?;
        let protections = Protections::plan(site, cluster, &here, &mut ledger, plan).await?;
        let keys = if let Some(merger) = &merger {
            plan.add(Kind::Key, "all keys", Verdict::CannotMove, merger);
            Keys::default()
        } else {
            let source = Source {
                keys: &site.keys,
                sessions: &site.sessions,
                anonymous: &site.acl.anonymous.keys,
            };
            Keys::compare(
                &source,
                &cluster.key_client,
                &cluster.region,
                &here,
                winner,
                &mut ledger,
            )
            .await?
        };
        let scope = Scope::new(site, cluster, &protections.paths);
        let tokens = Tokens::plan(site, &scope, &cluster.client, &mut ledger, plan).await?;
        let outside =
            OutsideServices::plan(site, &cluster.client, winner, &mut ledger, gaps, plan).await?;
        Ok(SharedData {
            ledger,
            protections,
            keys,
            tokens,
            outside,
            merger,
        })
    }

    /// The protected paths after the import.
    pub(super) fn protected(&self) -> &BTreeSet<String> {
        &self.protections.paths
    }

    /// The tokens and outside services that it would write.
    pub(super) fn pending(&self) -> impl Iterator<Item = &Decision> {
        self.tokens.pending().chain(self.outside.pending())
    }

    /// Fails if [`apply`](Self::apply) must not begin.
    pub(super) fn check(&self) -> Result<(), CliError> {
        match &self.merger {
            Some(merger) => Err(CliError::Refused(format!("{merger}; nothing was changed"))),
            None => self.protections.check(),
        }
    }

    /// Keys and grants are safe only with the protections. A narrower grant comes before the keys
    /// that it no longer covers. Returns the reason for each token that the cluster has refused.
    pub(super) async fn apply(
        mut self,
        site: &Site,
        cluster: &Cluster,
        datacenters: &Datacenters,
    ) -> Result<Vec<String>, CliError> {
        datacenters.apply(site, cluster, &mut self.ledger).await?;
        self.protections.apply(cluster, &mut self.ledger).await?;
        let refusals = self.tokens.apply(&cluster.client, &mut self.ledger).await?;
        self.keys.apply(cluster, &mut self.ledger).await?;
        self.outside
            .apply(&cluster.client, &mut self.ledger)
            .await?;
        Ok(refusals)
    }
}
