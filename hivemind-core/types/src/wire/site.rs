//! Sites: sets of hosts with a fast network between them, such as a data centre or a ship. They need the feature `sites`.
//!
//! The released [`MemberInfo`](super::member_info::MemberInfo), join request and settings cannot get a field. So a node declares its
//! [`Location`] with reserved names among its features. Only this module knows these names.

use std::collections::BTreeSet;
use std::str::FromStr;

use smol_str::SmolStr;
use thiserror::Error;

use super::feature::FeatureName;
use crate::ids::{NodeName, SectionKind};

const SITE_PREFIX: &str = "_in_";
const BEHIND_NAT: &str = "_behind_nat";

/// The name of a site: a DNS label of up to [`SiteName::MAX_LEN`] characters, in lower case.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SiteName(SmolStr);

/// A text is not a valid [`SiteName`]. The caller is at fault.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{text:?} is not the name of a site; use 1 to {} of a-z, 0-9 and '-', without '-' at either end", SiteName::MAX_LEN)]
pub struct SiteNameError {
    text: String,
}

impl SiteName {
    /// The maximum length in octets.
    pub const MAX_LEN: usize = SectionKind::MAX_LEN - SITE_PREFIX.len();

    /// Checks a name.
    ///
    /// # Errors
    /// [`SiteNameError`].
    pub fn new(text: &str) -> Result<Self, SiteNameError> {
        let is_label = NodeName::new(text).is_ok_and(|name| name.as_str() == text);
        if !is_label || text.len() > Self::MAX_LEN {
            return Err(SiteNameError { text: text.chars().take(2 * Self::MAX_LEN).collect() });
        }
        Ok(SiteName(text.into()))
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

crate::checked_text!(SiteName, SiteNameError);
crate::encoded_as_text!(SiteName::new);

impl FromStr for SiteName {
    type Err = SiteNameError;

    fn from_str(text: &str) -> Result<Self, SiteNameError> {
        SiteName::new(text)
    }
}

/// Where a host with a site is.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Location {
    /// The data centre, zone or ship of the host.
    pub site: SiteName,
    /// Whether only the hosts of that site can connect to it.
    pub is_behind_nat: bool,
}

impl Location {
    /// The location with these fields.
    pub fn new(site: SiteName, is_behind_nat: bool) -> Self {
        Location { site, is_behind_nat }
    }

    /// The location that a node declares with its features. `None` if it has no site.
    pub fn declared_in(features: &BTreeSet<FeatureName>) -> Option<Location> {
        let site = SiteName::new(declared_site(features)?).ok()?;
        Some(Location { site, is_behind_nat: declares_nat(features) })
    }

    /// Replaces the location that a node declares with its features.
    pub fn declare(location: Option<&Location>, features: &mut BTreeSet<FeatureName>) {
        features.retain(|feature| !feature.declares_location());
        let Some(location) = location else { return };
        features.insert(FeatureName::new(&format!("{SITE_PREFIX}{}", location.site)).expect("the name of a site fits"));
        if location.is_behind_nat {
            features.insert(FeatureName::new(BEHIND_NAT).expect("the constant is valid"));
        }
    }

    /// Whether the features declare one valid location, or none.
    pub fn is_well_formed(features: &BTreeSet<FeatureName>) -> bool {
        let mut expected = features.clone();
        Location::declare(Location::declared_in(features).as_ref(), &mut expected);
        expected == *features
    }
}

impl FeatureName {
    /// Whether this name is a part of a [`Location`]. Lists of features leave it out, and it cannot be enabled.
    pub fn declares_location(&self) -> bool {
        self.as_str().starts_with(SITE_PREFIX) || self.as_str() == BEHIND_NAT
    }
}

/// The reserved names sort before all letters, so a search ends at the first real feature.
fn leading_names(features: &BTreeSet<FeatureName>) -> impl Iterator<Item = &str> {
    features.iter().map(FeatureName::as_str).take_while(|name| name.as_bytes()[0] < b'a')
}

pub(super) fn declared_site(features: &BTreeSet<FeatureName>) -> Option<&str> {
    leading_names(features).find_map(|name| name.strip_prefix(SITE_PREFIX))
}

pub(super) fn declares_nat(features: &BTreeSet<FeatureName>) -> bool {
    leading_names(features).any(|name| name == BEHIND_NAT)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::feature;

    #[test]
    fn a_location_replaces_the_former_one_and_keeps_the_features() {
        let mut features = feature::known();
        for (site, is_behind_nat) in [("aurora", true), (&*"x".repeat(SiteName::MAX_LEN), false)] {
            let location = Location::new(SiteName::new(site).unwrap(), is_behind_nat);
            Location::declare(Some(&location), &mut features);
            assert_eq!(Location::declared_in(&features), Some(location));
            assert!(Location::is_well_formed(&features));
        }
        Location::declare(None, &mut features);
        assert_eq!(features, feature::known());
    }

    #[test]
    fn invalid_names_and_declarations_are_refused() {
        for text in ["", "Oslo", "a.b", "a_b", "-a", "a b", &"x".repeat(SiteName::MAX_LEN + 1)] {
            assert!(SiteName::new(text).is_err(), "{text}");
        }
        for names in [&["_in_a", "_in_b"][..], &["_in_"], &["_behind_nat"]] {
            assert!(!Location::is_well_formed(&names.iter().map(|name| FeatureName::new(name).unwrap()).collect()));
        }
    }
}
