//! A node declares its [`Location`] with reserved names among its features. Only this file knows
//! these names.

use std::collections::BTreeSet;

use crate::ids::SectionKind;
use crate::wire::feature::FeatureName;
use crate::wire::site::{Location, SiteName};

const SITE_PREFIX: &str = "_in_";
const BEHIND_NAT: &str = "_behind_nat";

const _: () = assert!(
    SITE_PREFIX.len() + SiteName::MAX_LEN == SectionKind::MAX_LEN,
    "a site fits in the name of a feature"
);

impl Location {
    /// The location that a node declares with its features. `None` if it has no site.
    pub fn declared_in(features: &BTreeSet<FeatureName>) -> Option<Location> {
        let site = SiteName::new(Location::declared_site(features)?).ok()?;
        Some(Location {
            site,
            is_behind_nat: Location::declares_nat(features),
        })
    }

    /// Replaces the location that a node declares with its features.
    pub fn declare(location: Option<&Location>, features: &mut BTreeSet<FeatureName>) {
        features.retain(|feature| !feature.declares_location());
        let Some(location) = location else { return };
        features.insert(
            FeatureName::new(&format!("{SITE_PREFIX}{}", location.site))
                .expect("the name of a site fits"),
        );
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

    pub(crate) fn declared_site(features: &BTreeSet<FeatureName>) -> Option<&str> {
        leading_names(features).find_map(|name| name.strip_prefix(SITE_PREFIX))
    }

    pub(crate) fn declares_nat(features: &BTreeSet<FeatureName>) -> bool {
        leading_names(features).any(|name| name == BEHIND_NAT)
    }
}

impl FeatureName {
    /// Whether this name is a part of a [`Location`]. Lists of features leave it out, and it cannot
    /// be enabled.
    pub fn declares_location(&self) -> bool {
        self.as_str().starts_with(SITE_PREFIX) || self.as_str() == BEHIND_NAT
    }
}

/// The reserved names sort before all letters, so a search ends at the first real feature.
fn leading_names(features: &BTreeSet<FeatureName>) -> impl Iterator<Item = &str> {
    features
        .iter()
        .map(FeatureName::as_str)
        .take_while(|name| name.as_bytes()[0] < b'a')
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
        for text in [
            "",
            "Oslo",
            "a.b",
            "a_b",
            "-a",
            "a b",
            &"x".repeat(SiteName::MAX_LEN + 1),
        ] {
            assert!(SiteName::new(text).is_err(), "{text}");
        }
        for names in [&["_in_a", "_in_b"][..], &["_in_"], &["_behind_nat"]] {
            assert!(!Location::is_well_formed(
                &names
                    .iter()
                    .map(|name| FeatureName::new(name).unwrap())
                    .collect()
            ));
        }
    }

    #[test]
    fn a_location_keeps_its_released_names() {
        let mut features = BTreeSet::new();
        Location::declare(
            Some(&Location::new(SiteName::new("oslo").unwrap(), true)),
            &mut features,
        );
        assert_eq!(
            crate::wire::codec::encode(&features),
            b"\x02\x0b_behind_nat\x08_in_oslo"
        );
    }
}
