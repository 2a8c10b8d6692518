//! How long ships may be without their link before that causes an alarm.

use std::time::Duration;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::ClusterState;
use crate::wire::imbl_serde;
use crate::wire::site::SiteName;

/// The maximum number of ships with an allowed time away.
const MAX_SHIPS: usize = 4_096;
/// The longest allowed time away.
const MAX_DAYS: u64 = 3_650;

/// Empty without the feature `v0-1-3`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct TimesAway {
    #[serde(with = "imbl_serde::map")]
    by_site: OrdMap<SiteName, Duration>,
}

impl ClusterState {
    /// The allowed times away, in every scope. A ship can get one before its first host joins.
    pub fn times_away(&self) -> &OrdMap<SiteName, Duration> {
        &self.times_away.by_site
    }

    /// The allowed time away of the ship with this name.
    pub fn time_away(&self, site: &str) -> Option<Duration> {
        self.times_away().get(&SiteName::new(site).ok()?).copied()
    }

    /// Checks whether a site can get this time away. Only for a complete state.
    ///
    /// # Errors
    /// The reason: the site is not a ship, or a limit is reached.
    pub fn check_time_away(&self, site: &SiteName, time: Duration) -> Result<(), String> {
        if time.is_zero() {
            return Ok(());
        }
        let reason = if time > Duration::from_secs(MAX_DAYS * 86_400) {
            format!("a time away can be at most {MAX_DAYS}d")
        } else if let Some(host) = self
            .hosts()
            .find(|host| host.site() == Some(site.as_str()) && !host.is_aboard())
        {
            format!(
                "only a ship can have a time away, and the host {} of the site {site} is not behind NAT",
                host.name
            )
        } else if self.times_away().len() >= MAX_SHIPS && !self.times_away().contains_key(site) {
            format!(
                "at most {MAX_SHIPS} ships can have a time away; set those of former ships to 0s"
            )
        } else {
            return Ok(());
        };
        Err(reason)
    }

    pub(super) fn time_away_changed(&mut self, site: &SiteName, time: Duration) {
        if time.is_zero() {
            self.times_away.by_site.remove(site);
        } else {
            self.times_away.by_site.insert(site.clone(), time);
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_encoding_of_times_away_is_as_released() {
        crate::testing::Format::new("times-away", 1_u8)
            .with::<super::TimesAway>("TimesAway")
            .assert_unchanged();
    }
}
