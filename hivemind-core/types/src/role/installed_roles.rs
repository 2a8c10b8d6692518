//! The installed roles of a node. They are updated when the view changes.
//!
//! If a role panics, the other roles continue, and its last desired state stays in force. The
//! machine retries the role from scratch after a pause, which doubles with each further panic. Data
//! that one role cannot handle thus stops only that role, not the node (compare the outage at
//! Fly.io in September 2024).

use std::time::Duration;

use super::installed_role::RolePanic;
use super::{AnyDesiredState, InstalledRole, RoleEvent, RoleRequests, RoleSpec};
use crate::time::Time;
use crate::view::{View, ViewChanges};

/// The pause after the first panic. Each further panic in a row doubles it.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
/// The longest pause between two attempts.
const MAX_PAUSE: Duration = Duration::from_secs(30);

/// A role's new desired state.
#[derive(Clone, Debug)]
pub struct DesiredState {
    /// The role's index, in order of installation.
    pub role: usize,
    /// The state, of a type that only the role knows.
    pub desired: AnyDesiredState,
}

/// Whether a role works.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RoleStatus {
    /// The number of panics since the start of the node.
    pub panics: u64,
    /// The message of its last panic, until an update succeeds.
    pub failing: Option<String>,
}

#[derive(Debug)]
struct RoleSlot {
    role: InstalledRole,
    status: RoleStatus,
    /// After a panic: the length of the pause, and its end.
    paused: Option<(Duration, Time)>,
}

impl RoleSlot {
    /// Records a panic and starts the next pause. A panic during a pause does not extend it.
    fn record_panic(&mut self, panic: RolePanic, now: Time) {
        self.status.panics += 1;
        self.status.failing = Some(panic.0);
        if self.is_paused(now) {
            return;
        }
        let pause = self
            .paused
            .map_or(FIRST_PAUSE, |(last, _)| (last * 2).min(MAX_PAUSE));
        self.paused = Some((pause, now + pause));
    }

    fn is_paused(&self, now: Time) -> bool {
        self.paused.is_some_and(|(_, until)| now < until)
    }
}

/// All roles of a node.
#[derive(Debug, Default)]
pub struct InstalledRoles {
    installed: Vec<RoleSlot>,
    pending: ViewChanges,
    /// An update is scheduled. It will cover all changes until then.
    update_is_scheduled: bool,
    /// When the last update was.
    updated_at: Option<Time>,
    /// When the next retry is scheduled.
    retry_at: Option<Time>,
}

impl InstalledRoles {
    /// Installs roles, in this order.
    pub fn new(roles: Vec<InstalledRole>) -> Self {
        let installed = roles
            .into_iter()
            .map(|role| RoleSlot {
                role,
                status: RoleStatus::default(),
                paused: None,
            })
            .collect();
        InstalledRoles {
            installed,
            pending: ViewChanges::everything(),
            update_is_scheduled: false,
            updated_at: None,
            retry_at: None,
        }
    }

    /// The properties of the roles that the cluster knows.
    pub fn specs(&self) -> Vec<RoleSpec> {
        self.installed
            .iter()
            .map(|slot| slot.role.spec().clone())
            .collect()
    }

    /// The status of each role.
    pub fn statuses(&self) -> impl Iterator<Item = (&RoleSpec, &RoleStatus)> {
        self.installed
            .iter()
            .map(|slot| (slot.role.spec(), &slot.status))
    }

    /// Adds changes of the view to the next update. Returns true if the caller must schedule that
    /// update.
    pub fn add_changes(&mut self, changed: ViewChanges) -> bool {
        self.pending.merge(changed);
        let must_schedule = !self.update_is_scheduled && !self.pending.is_empty();
        self.update_is_scheduled |= must_schedule;
        must_schedule
    }

    /// When the next update is due, if updates are at least `interval` apart. A lone change is due
    /// at once, and the next changes share an update.
    pub fn next_update(&self, now: Time, interval: Duration) -> Time {
        self.updated_at.map_or(now, |last| now.max(last + interval))
    }

    /// Updates every role with the collected changes. Skips roles that panicked, until their
    /// pause ends ([`InstalledRoles::next_retry`]).
    pub fn update(&mut self, view: &View, now: Time) -> Vec<DesiredState> {
        let changed = std::mem::take(&mut self.pending);
        self.update_is_scheduled = false;
        self.updated_at = Some(now);
        let mut states = Vec::new();
        for (index, slot) in self.installed.iter_mut().enumerate() {
            if slot.is_paused(now) {
                continue;
            }
            let everything = ViewChanges::everything();
            let changed = if slot.paused.is_some() {
                &everything
            } else {
                &changed
            };
            if changed.is_empty() {
                continue;
            }
            match slot.role.update(view, changed) {
                Ok(desired) => {
                    slot.status.failing = None;
                    slot.paused = None;
                    states.extend(desired.map(|desired| DesiredState {
                        role: index,
                        desired,
                    }));
                }
                Err(panic) => slot.record_panic(panic, now),
            }
        }
        states
    }

    /// When the first pause ends, if the caller must schedule a retry for then: a call of
    /// [`InstalledRoles::update`], even if the view did not change.
    pub fn next_retry(&mut self, now: Time) -> Option<Time> {
        let retry_at = self
            .installed
            .iter()
            .filter_map(|slot| slot.paused)
            .map(|(_, until)| until)
            .min()?;
        let must_schedule = self
            .retry_at
            .is_none_or(|scheduled| scheduled <= now || retry_at < scheduled);
        must_schedule.then(|| *self.retry_at.insert(retry_at))
    }

    /// Passes an event to all roles. Returns what each one asks for.
    pub fn handle_event(
        &mut self,
        event: RoleEvent<'_>,
        view: &View,
        now: Time,
    ) -> Vec<RoleRequests> {
        let mut all = Vec::new();
        for slot in &mut self.installed {
            let mut requests = RoleRequests::default();
            match slot.role.handle_event(event, view, &mut requests) {
                Ok(()) => all.push(requests),
                Err(panic) => slot.record_panic(panic, now),
            }
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_change_schedules_an_update_and_later_ones_do_not() {
        let mut roles = InstalledRoles::new(Vec::new());
        let change = || ViewChanges {
            condition: true,
            ..ViewChanges::default()
        };
        assert!(roles.add_changes(change()));
        assert!(!roles.add_changes(change()));
    }

    #[test]
    fn a_lone_change_is_due_at_once_and_the_next_ones_after_the_interval() {
        let at = |ms| Time::from_origin(Duration::from_millis(ms));
        let interval = Duration::from_millis(10);
        let mut roles = InstalledRoles::new(Vec::new());
        assert_eq!(roles.next_update(at(3), interval), at(3));
        roles.updated_at = Some(at(3));
        for (now, due) in [(3, 13), (9, 13), (13, 13), (500, 500)] {
            assert_eq!(roles.next_update(at(now), interval), at(due));
        }
    }
}
