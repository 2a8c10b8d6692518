//! Decides whether a host may take its turn in a rollout, and how.
//!
//! The voters ask before they offer a turn, and the host asks again at each step before its
//! command. Both use [`plan_turn`], so the order never leads to a turn that its guard refuses.

use serde::{Deserialize, Serialize};

/// What the instances of a turn mean to clients. Lower ones take their turns first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Standing {
    /// A failed turn has left them drained. A release that is still broken costs no further host.
    LeftDrained,
    /// They are drained or failing, so a turn can only improve them.
    Idle,
    /// At least one works, and is in rotation.
    #[default]
    Serving,
}

/// What clients get while the instances of a turn are drained.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Substitutes {
    /// A healthy instance.
    Healthy,
    /// Only failing instances, which are in rotation because none is healthy.
    Failing,
    /// No instance at all.
    None,
    /// No reader can tell. For a reboot, also if only some services have a healthy one.
    #[default]
    Uncertain,
}

/// What is known about a turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TurnFacts {
    /// The standing of its instances before their drain.
    pub standing: Standing,
    /// The lowest standing of the hosts that are up and wait for a turn. `None` once the host has
    /// taken its turn: from then on, only the clients matter.
    pub first_waiting: Option<Standing>,
    /// The other instances.
    pub substitutes: Substitutes,
    /// Whether the turn of another host may still bring an instance back.
    pub is_repair_pending: bool,
    /// See [`Rollout::allows_outage`](crate::wire::run::Rollout::allows_outage).
    pub allows_outage: bool,
}

/// What a host does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TurnPlan {
    /// It drains the instances, waits for their clients, and runs the command.
    Drain,
    /// It runs the command at once. A drain would only turn responses into errors.
    StayInRotation,
    /// It lets other hosts go first.
    Wait,
    /// It fails, because clients need its instances, and no turn will change that.
    Refuse,
}

/// The order of turns, and their guards.
pub fn plan_turn(facts: TurnFacts) -> TurnPlan {
    if facts
        .first_waiting
        .is_some_and(|first| first < facts.standing)
    {
        return TurnPlan::Wait;
    }
    let is_serving = facts.standing == Standing::Serving;
    match facts.substitutes {
        Substitutes::Healthy => TurnPlan::Drain,
        _ if is_serving && !facts.allows_outage => {
            if facts.is_repair_pending {
                TurnPlan::Wait
            } else {
                TurnPlan::Refuse
            }
        }
        Substitutes::None => TurnPlan::StayInRotation,
        // All checks may be wrong. Then the other instances are as good as these.
        Substitutes::Failing if !is_serving => TurnPlan::Drain,
        Substitutes::Failing => TurnPlan::StayInRotation,
        Substitutes::Uncertain => TurnPlan::Drain,
    }
}

#[cfg(test)]
mod tests;
