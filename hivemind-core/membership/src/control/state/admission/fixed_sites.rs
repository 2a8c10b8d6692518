//! The sites that join tokens and operators have fixed for hosts.

use std::collections::BTreeSet;

use hivemind_types::ids::PublicKey;
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::feature::FeatureName;
use hivemind_types::wire::imbl_serde;
use hivemind_types::wire::member_info::MemberInfo;
use hivemind_types::wire::site::{Location, SiteName};
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

/// Only voters and learners know these. Empty without the feature `sites`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FixedSites {
    /// By the id of the join token.
    #[serde(with = "imbl_serde::map")]
    pub tokens: OrdMap<PublicKey, SiteName>,
    /// By the enrolled key. A host can outlive its token.
    #[serde(with = "imbl_serde::map")]
    pub hosts: OrdMap<PublicKey, SiteName>,
}

impl FixedSites {
    pub(crate) fn set_for_host(&mut self, key: PublicKey, site: Option<SiteName>) {
        match site {
            Some(site) => self.hosts.insert(key, site),
            None => self.hosts.remove(&key),
        };
    }

    /// The features with which a host joins. They declare its fixed site, whichever it has asked
    /// for.
    pub(crate) fn at_join(
        &self,
        key: &PublicKey,
        mut features: BTreeSet<FeatureName>,
    ) -> BTreeSet<FeatureName> {
        if let Some(site) = self.hosts.get(key) {
            let is_behind_nat =
                Location::declared_in(&features).is_some_and(|location| location.is_behind_nat);
            Location::declare(
                Some(&Location::new(site.clone(), is_behind_nat)),
                &mut features,
            );
        }
        features
    }

    /// Refuses the new features of a member if they move it to another site than its fixed one.
    pub(in crate::control) fn check_update(
        &self,
        member: &MemberInfo,
        features: &BTreeSet<FeatureName>,
    ) -> Result<(), Refusal> {
        let Some(fixed) = self.hosts.get(&member.key) else {
            return Ok(());
        };
        let location = Location::declared_in(features);
        let wanted = location.as_ref().map(|location| location.site.as_str());
        // After an operator has fixed another site, the member stays where it is until its settings
        // change.
        if wanted == Some(fixed.as_str()) || wanted == member.site() {
            Ok(())
        } else {
            Err(Refusal::SiteIsFixed {
                site: fixed.clone(),
            })
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_encoding_of_fixed_sites_is_as_released() {
        hivemind_types::testing::Format::new("fixed-sites", 1_u8)
            .with::<super::FixedSites>("FixedSites")
            .assert_unchanged();
    }
}
