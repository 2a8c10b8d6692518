//! Adds their [history](RouteHistory) to the HTTP routes that this node publishes, from host files
//! or from an application.

use hivemind_core::common_time;
use hivemind_core::machine::Machine;
use hivemind_core::time::Now;
use hivemind_core::wire::codec::SECTION_LIMIT;
use hivemind_core::wire::host_config::{CONFIG_LIMIT, Section};
use hivemind_sections::{HostRecords, HttpSection, Moment, RouteHistory, Section as _};

/// Dates the routes of this node.
pub(super) struct RouteAges {
    /// When the history was last written. If a part of this moment is unknown, the history may lack
    /// it too.
    written: Moment,
}

impl Default for RouteAges {
    fn default() -> Self {
        RouteAges {
            written: Moment {
                index: Moment::UNKNOWN,
                time: Moment::UNKNOWN,
            },
        }
    }
}

impl RouteAges {
    /// Adds the history to sections that the machine publishes next.
    pub(super) fn add_history(&mut self, sections: &mut [Section], machine: &Machine, now: Now) {
        let kind = HttpSection::kind();
        let others: usize = sections
            .iter()
            .filter(|section| section.kind != kind)
            .map(|section| section.body.len())
            .sum();
        let Some(section) = sections.iter_mut().find(|section| section.kind == kind) else {
            return;
        };
        self.written = moment(machine, now);
        let last = machine.own_section(&kind).unwrap_or_default();
        let limit = SECTION_LIMIT.min(CONFIG_LIMIT.saturating_sub(others));
        if let Some(body) = RouteHistory::add_to(&section.body, &last, self.written, limit) {
            section.body = body.into();
        }
    }

    /// The section to publish again, if a proxy has sent records that its history lacks.
    pub(super) fn section_with(
        &mut self,
        records: &HostRecords,
        machine: &Machine,
        now: Now,
    ) -> Option<Section> {
        let last = machine.own_section(&HttpSection::kind())?;
        self.written = moment(machine, now);
        let body = RouteHistory::record(&last, records, self.written, SECTION_LIMIT)?;
        (last != body).then(|| Section {
            kind: HttpSection::kind(),
            body: body.into(),
        })
    }

    /// The section to publish again, if the node has learned what its history lacks.
    pub(super) fn completed_section(&mut self, machine: &Machine, now: Now) -> Option<Section> {
        if self.written.is_known() {
            return None;
        }
        let current = moment(machine, now);
        let completed = self.written.completed(current);
        if std::mem::replace(&mut self.written, completed) == completed {
            return None;
        }
        let last = machine.own_section(&HttpSection::kind())?;
        let body = RouteHistory::add_to(&last, &last, current, SECTION_LIMIT)?;
        if last == body {
            return None;
        }
        Some(Section {
            kind: HttpSection::kind(),
            body: body.into(),
        })
    }
}

fn moment(machine: &Machine, now: Now) -> Moment {
    // With an old index, a new route would rank before the recent routes of other hosts.
    let current = machine
        .view()
        .filter(|view| !view.condition.stale && !view.condition.degraded);
    Moment {
        index: current.map_or(Moment::UNKNOWN, |view| {
            view.cluster_state.position().index.0
        }),
        time: common_time(machine, now).map_or(Moment::UNKNOWN, |time| time.0),
    }
}
