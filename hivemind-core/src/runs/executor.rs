//! Decides on one host which commands start, and makes sure that each starts only once.
//!
//! The executor trusts nothing but the signature of the sender and its own journal. So voters that
//! lie can delay or stop a run, but cannot start, change, redirect or repeat one.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use hivemind_types::SmallMap;
use hivemind_types::{is_bare_reboot, is_continuation, is_reboot};

use super::allow_list::{AllowRule, REBOOT, ROLLOUT, allowed_keys, allows, services_of};
use super::journal::Journal;
use crate::bounded_map::BoundedMap;
use crate::duration_text;
use crate::ids::NodeName;
use crate::injected_bug::InjectedBug;
use crate::keys::Keys;
use crate::rng::Rng;
use crate::settings::Settings;
use crate::time::Timestamp;
use crate::wire::run::{End, Progress, RunReport, TargetResult, TargetState};
use crate::wire::run_order::{Order, Step};

/// While this many commands run, the host neither takes nor starts further ones.
pub(super) const MAX_ACTIVE: usize = 32;
/// The maximum number of runs that were taken and are remembered.
const MAX_TAKEN: usize = 1_024;
/// Stops a run that the region does not count as taken. The tokens of takes are odd, so version
/// 0.1.2 reports an interruption.
pub(super) const STOP_WAITING: Step = Step::Stop {
    token: 2,
    kills: false,
};

/// What the driver of an [`Executor`] must do, in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExecutorOutput {
    /// Pass this to the machine.
    Report(RunReport),
    /// Replace the journal on disk, sync it, and call [`Executor::handle_saved`].
    Save(Vec<u8>),
    /// Start the command, and call [`Executor::handle_end`] when it has ended. If the order
    /// [is a continuation](is_continuation), the driver's saved turn decides whether a command starts.
    Start(Order),
    /// End the command with this nonce early. Its result is [`End::Cancelled`].
    Stop(u128),
}

/// A command that has started, or starts as soon as the journal is on disk.
#[derive(Debug)]
enum Active {
    /// It waits for the write with this number.
    Starting(Order, u64),
    Running,
}

/// The commands of one host.
pub struct Executor {
    host: NodeName,
    keys: Arc<dyn Keys>,
    settings: Settings,
    rng: Rng,
    journal: Journal,
    /// The token of each run that this process took, by its nonce.
    taken: BoundedMap<u128, u64, MAX_TAKEN>,
    active: SmallMap<u128, Active>,
    /// The number of writes of the journal that are complete, that have started, and that are
    /// needed.
    saved: u64,
    saving: u64,
    needed: u64,
    outputs: VecDeque<ExecutorOutput>,
}

impl Executor {
    /// `keys` only verifies signatures. `seed` must differ between the starts of the process.
    pub fn new(
        host: NodeName,
        journal: Journal,
        keys: Arc<dyn Keys>,
        settings: Settings,
        seed: u64,
    ) -> Self {
        Executor {
            host,
            keys,
            settings,
            rng: Rng::new(seed),
            journal,
            taken: BoundedMap::default(),
            active: SmallMap::new(),
            saved: 0,
            saving: 0,
            needed: 0,
            outputs: VecDeque::new(),
        }
    }

    /// The next thing to do.
    pub fn poll_output(&mut self) -> Option<ExecutorOutput> {
        self.outputs.pop_front()
    }

    /// Whether no command runs, and the journal is on disk.
    pub fn is_idle(&self) -> bool {
        self.active.is_empty() && self.saved == self.needed
    }

    /// Handles a step. `now` is the wall clock of the host.
    pub fn handle_order(&mut self, order: Order, rules: &[AllowRule], now: Timestamp) {
        let nonce = order.run.request.nonce;
        let progress = match (self.journal.get(nonce), self.active.get(&nonce), order.step) {
            (Some(entry), ..) if entry.id != order.id => Progress::declined(format!(
                "this host had the same signed run before, as {}",
                entry.id
            )),
            (_, Some(Active::Starting(own, _)), Step::Stop { .. }) if !is_continuation(own) => {
                return self.handle_end(nonce, TargetResult::new(End::Cancelled, ""));
            }
            (_, Some(Active::Starting(..)), _) => return,
            (_, Some(Active::Running), Step::Stop { kills: true, .. }) => {
                return self.outputs.push_back(ExecutorOutput::Stop(nonce));
            }
            (_, Some(Active::Running), _) => Progress::Reached(TargetState::Running),
            (Some(entry), None, _) if entry.result.is_some() => {
                Progress::ended(entry.result.clone().expect("it has a result"))
            }
            (None, None, Step::Offer) => return self.handle_offer(order, rules, now),
            (_, None, _) => return self.start_or_end(order, rules, now),
        };
        self.report(&order, progress);
    }

    fn handle_offer(&mut self, order: Order, rules: &[AllowRule], now: Timestamp) {
        if let Err(reason) = self
            .verify(&order, rules)
            .and_then(|()| check_expiry(&order, now))
        {
            return self.report(&order, Progress::declined(reason));
        }
        if self.active.len() >= MAX_ACTIVE {
            return;
        }
        let nonce = order.run.request.nonce;
        // A step for a running command has the token 0.
        let token = self
            .taken
            .get(&nonce)
            .copied()
            .unwrap_or_else(|| self.rng.next() | 1);
        self.taken.insert(nonce, token);
        self.report(&order, Progress::Reached(TargetState::Taken { token }));
        if self.settings.has_bug(InjectedBug::StartedWithoutTake) {
            self.start(order, 0);
        }
    }

    /// Handles a command that the region counts as taken or stops, and that neither runs nor has a
    /// result here.
    fn start_or_end(&mut self, order: Order, rules: &[AllowRule], now: Timestamp) {
        let nonce = order.run.request.nonce;
        let is_own_take = matches!(order.step, Step::Start { token } | Step::Stop { token, .. } if self.taken.get(&nonce) == Some(&token));
        // If another process took the command, it may have started it, and the journal may be an
        // old copy.
        let is_other_take = !is_own_take && order.step != STOP_WAITING;
        let starts = self
            .journal
            .get(nonce)
            .map_or(u16::from(is_other_take), |entry| entry.starts);
        let not_started = |end, reason: String| match starts {
            0 => TargetResult::new(end, reason),
            _ => TargetResult::new(
                End::Interrupted,
                "the host or its daemon stopped after it had taken the command",
            ),
        };
        if let Err(reason) = self.verify(&order, rules) {
            // Only signed runs get an entry. A new token keeps a late copy of this step from
            // starting the command.
            if is_own_take {
                self.taken.insert(nonce, self.rng.next() | 1);
            }
            return self.report(&order, Progress::ended(not_started(End::Refused, reason)));
        }
        let spec = &order.run.request.spec;
        if spec.rollout.is_some() && self.journal.get(nonce).is_some() {
            return self.continue_turn(order, starts);
        }
        // Only the saved turn knows how far a rollout has got, and whether its host has rebooted.
        let retries = if spec.rollout.is_some() {
            0
        } else {
            spec.retries
        };
        let may_start = starts <= retries.into()
            || self
                .settings
                .has_bug(InjectedBug::InterruptedCommandRepeated);
        let result = match (order.step, check_expiry(&order, now)) {
            // The voter retries the step.
            (Step::Start { .. }, Ok(())) if may_start && self.active.len() >= MAX_ACTIVE => return,
            (Step::Start { .. }, Ok(())) if may_start => return self.start(order, starts),
            (Step::Start { .. }, Err(reason)) => not_started(End::Refused, reason),
            _ => not_started(End::Cancelled, String::new()),
        };
        self.journal.entry(order.id, &order.run, |nonce| {
            self.active.contains_key(&nonce)
        });
        self.handle_end(nonce, result);
    }

    /// Continues a turn that a former process has begun, also after the expiry. That is not another
    /// start of its command.
    fn continue_turn(&mut self, mut order: Order, starts: u16) {
        if !matches!(order.step, Step::Stop { kills: true, .. }) {
            let token = u64::from(self.settings.has_bug(InjectedBug::RebootRepeated));
            order.step = Step::Start { token };
        }
        self.start(order, starts.saturating_sub(1));
    }

    /// Checks that an allowed key has signed this command for this host.
    fn verify(&self, order: &Order, rules: &[AllowRule]) -> Result<(), String> {
        let request = &order.run.request;
        let key = order.run.signer;
        let method = &request.spec.method;
        let is_allowed = allowed_keys(rules, method).any(|allowed| allowed == key);
        if !is_allowed && !is_bare_reboot(&request.spec) {
            return Err(format!(
                "this host does not allow the method for this key; add \"{method}={key}\" to its `allow` in [commands]. For commands as \
                 root, that table is in /etc/hivemind-commands.toml, and hivemind-commands.socket must be started"
            ));
        }
        let services = services_of(rules, key);
        if !services.is_empty() {
            let rollout = request.spec.rollout.as_ref();
            if !rollout.is_some_and(|own| !own.reboots && services.contains(&&*own.service)) {
                return Err(format!(
                    "this host allows this key only rollouts of {}; see `allow` in its [commands]",
                    services.join(", ")
                ));
            }
        } else if is_reboot(&request.spec) {
            if !allows(rules, key, REBOOT) {
                return Err(format!(
                    "this host does not allow reboots for this key; add \"{REBOOT}={key}\" to `allow` in \
                     /etc/hivemind-commands.toml, and enable hivemind-commands.socket"
                ));
            }
        } else if request.spec.rollout.is_some() && !allows(rules, key, ROLLOUT) {
            return Err(format!(
                "this host does not allow rollouts for this key; add \"{ROLLOUT}={key}\" to its `allow` in [commands]"
            ));
        }
        if !order.run.has_valid_signature(&*self.keys)
            && !self.settings.has_bug(InjectedBug::UnverifiedRun)
        {
            return Err("the signature of the run is wrong".to_owned());
        }
        if !order.proof.proves(&self.host, &request.targets) {
            return Err(format!(
                "the sender did not sign the run for {}; if the host name of the machine has changed, \
                 set `name` to the member's name at the top of /etc/hivemind-commands.toml",
                self.host
            ));
        }
        if self
            .journal
            .cluster
            .is_some_and(|cluster| cluster != request.cluster)
        {
            let advice = "if it has moved, delete /var/lib/hivemind-commands/journal there, and restart hivemind-commands.service";
            return Err(format!(
                "this host has run commands of another cluster; {advice}"
            ));
        }
        if self.journal.get(request.nonce).is_none() && self.journal.may_be_forgotten(&order.run) {
            return Err("this host has had too many newer runs to know whether it had this one; send it again".to_owned());
        }
        request.spec.check().map_err(|error| error.to_string())
    }

    fn start(&mut self, order: Order, former_starts: u16) {
        self.journal
            .entry(order.id, &order.run, |nonce| {
                self.active.contains_key(&nonce)
            })
            .starts = former_starts.saturating_add(1);
        self.save();
        self.active.insert(
            order.run.request.nonce,
            Active::Starting(order, self.needed),
        );
    }

    /// The write of the last [`ExecutorOutput::Save`] has ended. The error is for people.
    pub fn handle_saved(&mut self, result: Result<(), String>) {
        self.saved = self.saving;
        let is_ready = |active: &Active| match active {
            Active::Starting(order, write) if *write <= self.saved => Some(order.clone()),
            Active::Starting(..) | Active::Running => None,
        };
        for order in self
            .active
            .values()
            .filter_map(is_ready)
            .collect::<Vec<_>>()
        {
            let nonce = order.run.request.nonce;
            if let Err(error) = &result {
                let entry = self.journal.get(nonce);
                let is_retry =
                    is_continuation(&order) || entry.is_some_and(|entry| entry.starts > 1);
                self.handle_end(
                    nonce,
                    TargetResult::new(
                        if is_retry {
                            End::Interrupted
                        } else {
                            End::Refused
                        },
                        error.clone(),
                    ),
                );
                continue;
            }
            self.active.insert(nonce, Active::Running);
            self.report(&order, Progress::Reached(TargetState::Running));
            self.outputs.push_back(ExecutorOutput::Start(order));
        }
        self.start_write();
    }

    /// The command with this nonce has ended, or could not be started.
    pub fn handle_end(&mut self, nonce: u128, result: TargetResult) {
        self.active.remove(&nonce);
        let Some(entry) = self.journal.get_mut(nonce) else {
            return;
        };
        // An earlier attempt may have run.
        let is_uncertain = entry.starts > 1 && result.output.is_none();
        let result = if is_uncertain {
            TargetResult {
                end: End::Interrupted,
                ..result
            }
        } else {
            result
        };
        entry.result = Some(result.clone());
        self.outputs.push_back(ExecutorOutput::Report(RunReport {
            id: entry.id,
            nonce,
            progress: Progress::ended(result),
        }));
        self.save();
    }

    /// Writes the journal as it is now, after the write that is going on.
    fn save(&mut self) {
        self.needed = self.saving + 1;
        self.start_write();
    }

    fn start_write(&mut self) {
        if self.saved == self.saving && self.needed > self.saving {
            self.saving += 1;
            self.outputs
                .push_back(ExecutorOutput::Save(self.journal.encode()));
        }
    }

    fn report(&mut self, order: &Order, progress: Progress) {
        self.outputs.push_back(ExecutorOutput::Report(RunReport {
            id: order.id,
            nonce: order.run.request.nonce,
            progress,
        }));
    }
}

fn check_expiry(order: &Order, now: Timestamp) -> Result<(), String> {
    let Some(late_ms) = now.0.checked_sub(order.run.request.expires().0) else {
        return Ok(());
    };
    let late = duration_text::format(Duration::from_secs(late_ms.div_ceil(1000)));
    Err(format!(
        "the run expired {late} ago by the clock of this host; if that clock is wrong, correct it, or pass a longer --expires"
    ))
}
