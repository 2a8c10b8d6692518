//! Sites: sets of hosts with a fast network between them, such as a data centre or a ship. They
//! need the feature `sites`.

use std::str::FromStr;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;
use thiserror::Error;

use super::region::RegionName;
use crate::ids::{NodeName, SectionKind};

/// The name of a site: a DNS label of up to [`SiteName::MAX_LEN`] characters, in lower case.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SiteName(SmolStr);

/// A text is not a valid [`SiteName`]. The caller is at fault.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error(
    "{text:?} is not the name of a site; use 1 to {} of a-z, 0-9 and '-', without '-' at either end",
    SiteName::MAX_LEN
)]
pub struct SiteNameError {
    text: String,
}

impl SiteName {
    /// The maximum length in octets.
    pub const MAX_LEN: usize = 28;

    /// Checks a name.
    ///
    /// # Errors
    /// [`SiteNameError`].
    pub fn new(text: &str) -> Result<Self, SiteNameError> {
        let is_label = NodeName::new(text).is_ok_and(|name| name.as_str() == text);
        if !is_label || text.len() > Self::MAX_LEN {
            return Err(SiteNameError {
                text: text.chars().take(2 * Self::MAX_LEN).collect(),
            });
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
        Location {
            site,
            is_behind_nat,
        }
    }
}

/// The datacenter of Consul that a host names for its site.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HostDatacenter {
    /// Consul has the same alphabet for it.
    pub name: SectionKind,
    /// The region that has its keys and locks.
    pub region: RegionName,
}

impl HostDatacenter {
    /// The setting takes any text. This shortens it, and replaces other characters with hyphens.
    /// `None` if it is empty.
    pub fn new(name: &str, region: RegionName) -> Option<Self> {
        let valid = |letter: char| {
            if letter.is_ascii_alphanumeric() || letter == '_' {
                letter.to_ascii_lowercase()
            } else {
                '-'
            }
        };
        let name: String = name.chars().map(valid).take(SectionKind::MAX_LEN).collect();
        Some(HostDatacenter {
            name: SectionKind::new(&name).ok()?,
            region,
        })
    }
}
