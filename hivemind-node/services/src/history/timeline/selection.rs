//! Which entries a reader wants, and the page that it gets.

use hivemind_api::model::{Histogram, Timeline, TimelineEntry};
use hivemind_client::internal::percent_encoded;
use hivemind_core::time::Timestamp;
use hivemind_sections::catalog::names;

use super::entry::first_id;

/// The number of intervals in a histogram.
const INTERVALS: usize = 60;

/// Selects entries of the timeline. An empty text selects all.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// The name of a host.
    pub host: String,
    /// The name of a service or application.
    pub service: String,
    /// The text with which keys start.
    pub key: String,
    /// One of [`TimelineEntry::KINDS`].
    pub kind: String,
    /// The first time, in milliseconds since 1970.
    pub since_ms: u64,
    /// The last time. `None`: the selection has no end.
    pub until_ms: Option<u64>,
    /// Only entries with a smaller id.
    pub after: Option<String>,
    /// The maximum number of entries in a page.
    pub limit: usize,
}

impl Selection {
    /// All selected entries have smaller ids.
    pub(super) fn end(&self) -> String {
        let end = first_id(Timestamp(
            self.until_ms.unwrap_or(u64::MAX).saturating_add(1),
        ));
        self.after
            .clone()
            .filter(|after| *after < end)
            .unwrap_or(end)
    }

    /// Whether the reader wants an entry.
    pub fn selects(&self, entry: &TimelineEntry) -> bool {
        let is =
            |wanted: &String, found: Option<&String>| wanted.is_empty() || found == Some(wanted);
        is(&self.host, entry.host.as_ref())
            && (self.service.is_empty()
                || entry
                    .service
                    .as_ref()
                    .is_some_and(|service| names::is_same_service(service, &self.service)))
            && is(&self.kind, Some(&entry.kind))
            && entry
                .key
                .as_deref()
                .unwrap_or_default()
                .starts_with(&self.key)
            && (self.since_ms..=self.until_ms.unwrap_or(u64::MAX)).contains(&entry.time_ms)
            && self.after.as_ref().is_none_or(|after| entry.id < *after)
    }

    /// The path and query that ask a node for this selection.
    pub fn path(&self) -> String {
        let until = self
            .until_ms
            .map(|until| until.to_string())
            .unwrap_or_default();
        let after = self.after.clone().unwrap_or_default();
        let optional = [
            ("host", &self.host),
            ("service", &self.service),
            ("prefix", &self.key),
            ("kind", &self.kind),
            ("until", &until),
            ("after", &after),
        ];
        let given = optional
            .iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| format!("&{name}={}", percent_encoded(value)));
        format!(
            "/api/v1/timeline?since={}&limit={}{}",
            self.since_ms,
            self.limit,
            given.collect::<String>()
        )
    }

    /// A page without entries.
    pub fn empty_page(&self, now: Timestamp) -> Timeline {
        let step_ms =
            self.until_ms.unwrap_or(now.0).saturating_sub(self.since_ms) / INTERVALS as u64 + 1;
        let histogram = Histogram {
            start_ms: self.since_ms,
            step_ms,
            counts: vec![0; INTERVALS],
            failures: vec![0; INTERVALS],
        };
        Timeline {
            entries: Vec::new(),
            next: None,
            histogram,
            missing: Vec::new(),
        }
    }

    /// Adds the selected entries of one source, which has the newest first. `rest`: the source may
    /// have further ones below this id.
    pub(super) fn add_to(
        &self,
        page: &mut Timeline,
        entries: &mut dyn Iterator<Item = &TimelineEntry>,
        rest: Option<String>,
    ) {
        let Histogram {
            start_ms,
            step_ms,
            counts,
            failures,
        } = &mut page.histogram;
        for (number, entry) in entries.filter(|entry| self.selects(entry)).enumerate() {
            let interval = (entry.time_ms.saturating_sub(*start_ms) / (*step_ms).max(1))
                .min(INTERVALS as u64 - 1) as usize;
            if let Some((count, failed)) = counts.get_mut(interval).zip(failures.get_mut(interval))
            {
                *count = count.saturating_add(1);
                *failed = failed.saturating_add(entry.failure.into());
            }
            page.entries
                .extend((number <= self.limit).then(|| entry.clone()));
        }
        page.next = page.next.take().max(rest);
        page.entries
            .retain(|entry| Some(&entry.id) >= page.next.as_ref());
        page.entries.sort_unstable_by(|a, b| b.id.cmp(&a.id));
        if page.entries.len() > self.limit {
            page.entries.truncate(self.limit);
            page.next = page.entries.last().map(|last| last.id.clone());
        }
    }
}
