//! Changes the setting `publishers` of a running DNS server.

use hivemind_sections::PublisherRules;
use parking_lot::Mutex;

use crate::zone::Zone;

/// The setting `publishers`, if that has changed since the start.
#[derive(Debug, Default)]
pub(crate) struct ReloadedPublishers(Mutex<Option<PublisherRules>>);

impl ReloadedPublishers {
    /// Replaces the setting. The next update of the role uses it.
    #[cfg(feature = "io")]
    pub(crate) fn set(&self, rules: PublisherRules) {
        *self.0.lock() = Some(rules);
    }

    /// The zone with which a restarted server would begin. `None` if `last` has the current
    /// setting.
    pub(crate) fn new_zone(&self, last: &Zone) -> Option<Zone> {
        let current = self.0.lock();
        let rules = std::slice::from_ref(current.as_ref()?);
        if last.settings().publishers == rules {
            return None;
        }
        let mut settings = last.settings().clone();
        settings.publishers = rules.to_vec();
        Some(Zone::new(settings).with_last_valid(&last.last_valid_sections()))
    }
}
