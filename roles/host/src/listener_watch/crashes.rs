//! Counts the crashes of one instance, so that the timeline has each, and three are a problem.

use std::time::Duration;

use tokio::time::Instant;

/// Three crashes within this time are a problem. After this time without one, the count begins again.
const WINDOW: Duration = Duration::from_mins(10);
/// A crash loop changes the config of its host at most this often.
const PUBLISH_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct Crashes {
    count: u32,
    /// The times of the last three, the newest first.
    latest: [Option<Instant>; 3],
    published: u32,
    published_at: Option<Instant>,
    are_frequent: bool,
}

impl Crashes {
    pub(super) fn add(&mut self, now: Instant) {
        self.count = self.count.saturating_add(1);
        self.latest.rotate_right(1);
        self.latest[0] = Some(now);
    }

    /// Lets time pass.
    pub(super) fn update(&mut self, now: Instant) {
        let is_recent = |time: Option<Instant>| time.is_some_and(|time| now < time + WINDOW);
        if !is_recent(self.latest[0]) {
            self.count = 0;
        }
        self.are_frequent = is_recent(self.latest[2]);
        let may_publish = self
            .published_at
            .is_none_or(|time| now >= time + PUBLISH_INTERVAL);
        if self.published != self.count && may_publish {
            self.published = self.count;
            self.published_at = Some(now);
        }
    }

    /// See [`ServiceEntry::crashes`](hivemind_sections::catalog::ServiceEntry::crashes).
    pub(super) fn published(&self) -> u32 {
        self.published
    }

    pub(super) fn are_frequent(&self) -> bool {
        self.are_frequent
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_crash_is_published_and_three_in_ten_minutes_are_frequent() {
        let start = Instant::now();
        let mut crashes = Crashes::default();
        for (second, has_crashed, published, are_frequent) in [
            (0, true, 1, false),
            (1, true, 1, false),
            (5, false, 2, false),
            (599, true, 3, true),
            (600, false, 3, false),
            (1_199, false, 0, false),
            (1_300, true, 1, false),
        ] {
            let now = start + Duration::from_secs(second);
            if has_crashed {
                crashes.add(now);
            }
            crashes.update(now);
            let found = (crashes.published(), crashes.are_frequent());
            assert_eq!(found, (published, are_frequent), "at {second} s");
        }
    }
}
