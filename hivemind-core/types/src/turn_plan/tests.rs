//! Plays a rollout of a good release on every fleet of up to four hosts, in every order that the
//! plan permits. At any time, the voters may have outdated standings, or a host may fail.

use super::*;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Drain {
    No,
    ByOperator,
    ByRollout,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Host {
    is_up: bool,
    works: bool,
    drain: Drain,
    is_waiting: bool,
}

impl Host {
    fn all() -> Vec<Host> {
        let mut all = Vec::new();
        for drain in [Drain::No, Drain::ByOperator, Drain::ByRollout] {
            for (is_up, works) in [(true, true), (true, false), (false, false)] {
                all.push(Host {
                    is_up,
                    works,
                    drain,
                    is_waiting: true,
                });
            }
        }
        all
    }

    fn is_in_rotation(self) -> bool {
        self.is_up && self.drain == Drain::No
    }

    fn serves(self) -> bool {
        self.is_in_rotation() && self.works
    }

    fn standing(self) -> Standing {
        match self.drain {
            Drain::ByRollout => Standing::LeftDrained,
            _ if self.serves() => Standing::Serving,
            _ => Standing::Idle,
        }
    }

    fn can_take_turn(self) -> bool {
        self.is_up && self.is_waiting
    }
}

#[derive(Clone, Copy)]
struct Story {
    plan: fn(TurnFacts) -> TurnPlan,
    allows_outage: bool,
    /// Whether the voters know the standings. Otherwise, they offer the turns in any order.
    is_order_informed: bool,
}

impl Story {
    fn facts(self, fleet: &[Host], own: usize) -> TurnFacts {
        let mut others = fleet.to_vec();
        let host = others.remove(own);
        let substitutes = if others.iter().any(|other| other.serves()) {
            Substitutes::Healthy
        } else if !host.serves() && others.iter().any(|other| other.is_in_rotation()) {
            Substitutes::Failing
        } else {
            Substitutes::None
        };
        others.retain(|other| other.can_take_turn());
        let first_waiting = others.iter().map(|other| other.standing()).min();
        TurnFacts {
            standing: host.standing(),
            first_waiting: if self.is_order_informed {
                first_waiting
            } else {
                None
            },
            substitutes,
            is_repair_pending: first_waiting.is_some_and(|first| first < Standing::Serving),
            allows_outage: self.allows_outage,
        }
    }

    /// Plays all continuations. `failures` more hosts may fail.
    fn play(self, fleet: &[Host], failures: u8) -> Result<(), String> {
        let waiting: Vec<usize> = (0..fleet.len())
            .filter(|own| fleet[*own].can_take_turn())
            .collect();
        let mut is_stuck = !waiting.is_empty();
        for &own in &waiting {
            let plan = (self.plan)(self.facts(fleet, own));
            if let Some(fault) = self.fault(fleet, own, plan) {
                return Err(format!("host {own} {fault}: {fleet:?}"));
            }
            is_stuck &= plan == TurnPlan::Wait;
            let mut next = fleet.to_vec();
            if failures > 0 && fleet[own].works {
                next[own].works = false;
                self.play(&next, failures - 1)?;
            }
            if matches!(plan, TurnPlan::Drain | TurnPlan::StayInRotation) {
                next[own].works = true;
                next[own].is_waiting = false;
                if next[own].drain == Drain::ByRollout {
                    next[own].drain = Drain::No;
                }
                self.play(&next, failures)?;
            }
        }
        if is_stuck {
            return Err(format!("all hosts wait: {fleet:?}"));
        }
        Ok(())
    }

    fn fault(self, fleet: &[Host], own: usize, plan: TurnPlan) -> Option<&'static str> {
        let mut others = fleet.to_vec();
        let host = others.remove(own);
        let any = |is_meant: fn(Host) -> bool| others.iter().copied().any(is_meant);
        let is_last_healthy = host.serves() && !any(Host::serves);
        let has_repairable = any(|other| {
            other.can_take_turn() && !other.serves() && other.drain != Drain::ByOperator
        });
        match plan {
            TurnPlan::Wait => None,
            TurnPlan::Refuse if !is_last_healthy || self.allows_outage => {
                Some("is refused, although clients do not need it")
            }
            TurnPlan::Refuse if has_repairable => Some("is refused for its order"),
            TurnPlan::Refuse => None,
            _ if is_last_healthy && !self.allows_outage => Some("causes an outage"),
            _ if self.is_order_informed && host.serves() && has_repairable => {
                Some("goes before a broken host")
            }
            TurnPlan::Drain if is_last_healthy || !any(Host::is_in_rotation) => {
                Some("drains into nothing")
            }
            TurnPlan::StayInRotation if any(Host::serves) => Some("restarts under its clients"),
            TurnPlan::Drain | TurnPlan::StayInRotation => None,
        }
    }
}

fn check_all_fleets(plan: fn(TurnFacts) -> TurnPlan) -> Result<(), String> {
    let kinds = Host::all();
    // The order of the hosts plays no role, so each fleet is sorted by their kinds.
    let mut fleets: Vec<(usize, Vec<Host>)> = vec![(0, Vec::new())];
    while let Some((first_kind, fleet)) = fleets.pop() {
        for allows_outage in [false, true] {
            for is_order_informed in [false, true] {
                let story = Story {
                    plan,
                    allows_outage,
                    is_order_informed,
                };
                story.play(&fleet, 1)?;
            }
        }
        if fleet.len() < 4 {
            for (kind, host) in kinds.iter().enumerate().skip(first_kind) {
                fleets.push((kind, [&fleet[..], &[*host]].concat()));
            }
        }
    }
    Ok(())
}

#[test]
fn a_rollout_repairs_each_fleet_without_an_outage() {
    assert_eq!(check_all_fleets(plan_turn), Ok(()));
}

#[test]
fn the_checker_finds_a_plan_that_ignores_any_fact() {
    let wrong_plans: [fn(TurnFacts) -> TurnPlan; 6] = [
        |mut facts| {
            facts.first_waiting = None;
            plan_turn(facts)
        },
        |mut facts| {
            facts.is_repair_pending = false;
            plan_turn(facts)
        },
        |mut facts| {
            facts.is_repair_pending = true;
            plan_turn(facts)
        },
        |mut facts| {
            facts.allows_outage = true;
            plan_turn(facts)
        },
        |mut facts| {
            facts.substitutes = Substitutes::Uncertain;
            plan_turn(facts)
        },
        |mut facts| {
            facts.standing = Standing::Serving;
            plan_turn(facts)
        },
    ];
    for (number, plan) in wrong_plans.into_iter().enumerate() {
        assert!(check_all_fleets(plan).is_err(), "plan {number}");
    }
}
