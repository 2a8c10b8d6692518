//! Drives the [`Executor`] of a host: writes its journal, and runs its commands. It runs in the
//! node, or in the root service.

use std::collections::BTreeMap;
use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hivemind_base::atomic_file;
use hivemind_core::ids::NodeName;
use hivemind_core::runs::{Executor, ExecutorOutput, Journal, OutputRequest};
use hivemind_core::settings::Settings;
use hivemind_core::wire::run::{End, Progress, RunReport, TargetResult};
use hivemind_core::wire::run_order::{Order, OutputChunk, Step};
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::random_bytes;
use hivemind_storage::DiskBudget;
use hivemind_types::bounded_map::BoundedMap;
use hivemind_types::is_continuation;
use tokio::sync::{Notify, mpsc, watch};
use tokio::task::{AbortHandle, JoinError, JoinSet};

use super::checked_copy::{FetchedFile, remove_leftovers};
use super::command::{Resources, run_command};
use super::executor_message::FromExecutor;
use super::output_store::OutputStore;
use super::rollout::{DaemonLink, Options, Turn, TurnDriver, guarding_turns, load_turn};
use crate::boot_id::current_boot;
use crate::commands::Commands;
use crate::driver::{Clock, ToExecutor};
use crate::rollout_messages::RolloutReply;

/// The number of messages that wait in each direction. Further ones are dropped, and voters ask
/// again.
pub(super) const QUEUE: usize = 256;
/// The maximum number of commands, reads and writes that go on at once. Further requests for output
/// are dropped.
const MAX_JOBS: usize = 128;
/// The directory with the output of commands, beside the journal.
const OUTPUT_FOLDER: &str = "output";
/// The directory with the files of the commands that run.
const FILES_FOLDER: &str = "files";

/// Returns the name of the host and its current settings. The error is for people.
pub(crate) type SettingsSource =
    Box<dyn Fn() -> Result<(NodeName, Commands), String> + Send + Sync>;

/// The end of something that went on in the background.
enum Job {
    Saved(Result<(), String>),
    /// A turn goes on after its result, to watch its release.
    Ended(u128, TargetResult, Option<Box<TurnDriver>>),
    Guarded(u128),
    Read(FromExecutor),
}

/// A turn that runs or guards.
struct OpenTurn {
    service: String,
    replies: mpsc::Sender<RolloutReply>,
    /// Only after its result.
    guard: Option<AbortHandle>,
}

pub(super) struct ExecutorTask {
    /// The directory with the journal and the output. `None`: the node keeps nothing on disk.
    folder: Option<PathBuf>,
    budget: DiskBudget,
    settings: SettingsSource,
    replies: mpsc::Sender<FromExecutor>,
    /// The executor and its host, once the journal was read.
    executor: Option<(Executor, NodeName)>,
    /// The settings as of the last request.
    commands: Commands,
    jobs: JoinSet<Job>,
    /// What stops each command, by its nonce.
    running: BTreeMap<u128, Arc<Notify>>,
    turns: BTreeMap<u128, OpenTurn>,
    /// The root service sends on it with each new connection of the daemon.
    pub(super) connections: watch::Sender<()>,
    /// Where the daemon has the files of the last runs, by their nonces.
    file_paths: BoundedMap<u128, PathBuf, QUEUE>,
}

impl ExecutorTask {
    pub(super) fn new(
        folder: Option<PathBuf>,
        budget: DiskBudget,
        settings: SettingsSource,
        replies: mpsc::Sender<FromExecutor>,
    ) -> Self {
        ExecutorTask {
            folder,
            budget,
            settings,
            replies,
            executor: None,
            commands: Commands::default(),
            jobs: JoinSet::new(),
            running: BTreeMap::new(),
            turns: BTreeMap::new(),
            connections: watch::Sender::default(),
            file_paths: BoundedMap::default(),
        }
    }

    /// Handles requests until their channel is closed. Commands that still run are killed then, and
    /// also if the future is dropped.
    pub(super) async fn run(
        mut self,
        mut requests: mpsc::Receiver<ToExecutor>,
        is_idle: watch::Sender<bool>,
    ) {
        if let Some(folder) = &self.folder {
            remove_leftovers(&folder.join(FILES_FOLDER));
        }
        loop {
            tokio::select! {
                request = requests.recv() => match request {
                    Some(request) => self.handle_request(request),
                    None => return,
                },
                Some(ended) = self.jobs.join_next() => match ended.map_err(JoinError::try_into_panic) {
                    Ok(job) => self.handle_job(job),
                    // The executor would wait for this job for ever. A new one continues from the
                    // journal.
                    Err(Ok(panic)) => std::panic::resume_unwind(panic),
                    // The runtime shuts down.
                    Err(Err(_cancelled)) => {}
                },
            }
            while let Some(output) = self
                .executor
                .as_mut()
                .and_then(|(executor, _)| executor.poll_output())
            {
                self.perform(output);
            }
            is_idle.send_replace(
                self.executor
                    .as_ref()
                    .is_none_or(|(executor, _)| executor.is_idle()),
            );
        }
    }

    fn reply(&self, reply: FromExecutor) {
        let _ = self.replies.try_send(reply);
    }

    /// Reads the settings, and the journal if that has not succeeded yet. The error is for people.
    fn prepare(&mut self) -> Result<(), String> {
        self.commands = Commands::default();
        let (host, commands) = (self.settings)()?;
        let is_outdated =
            |(executor, known): &(Executor, NodeName)| *known != host && executor.is_idle();
        if self.executor.as_ref().is_none_or(is_outdated) {
            let journal = self
                .folder
                .as_deref()
                .map(read_journal)
                .transpose()?
                .unwrap_or_default();
            if self.executor.is_none()
                && let Some(folder) = self.folder.clone()
            {
                for turn in guarding_turns(&folder) {
                    let nonce = turn.options.nonce;
                    let mut driver = self.open_turn(turn, &folder);
                    driver.restore(false);
                    self.guard(nonce, driver);
                }
            }
            // Any key can verify the signatures of others.
            let keys = Arc::new(Ed25519Keys::from_seed(&[0; 32]));
            let seed = u64::from_le_bytes(random_bytes());
            self.executor = Some((
                Executor::new(host.clone(), journal, keys, Settings::default(), seed),
                host,
            ));
        }
        self.commands = commands;
        Ok(())
    }

    fn handle_order(&mut self, order: Order) {
        let id = order.id;
        let nonce = order.run.request.nonce;
        if let Err(reason) = self.prepare() {
            self.reply(FromExecutor::Report(RunReport {
                id,
                nonce,
                progress: Progress::declined(reason),
            }));
        }
        // Without settings, it allows nothing, and still reports what runs or has ended.
        if let Some((executor, _)) = &mut self.executor {
            executor.handle_order(
                order,
                &self.commands.allow,
                Clock::starting_now().now().wall,
            );
        }
    }

    fn handle_request(&mut self, request: ToExecutor) {
        match request {
            ToExecutor::Order(order) => self.handle_order(order),
            ToExecutor::OrderWithFile(order, path) => {
                self.file_paths.insert(order.run.request.nonce, path);
                self.handle_order(order);
            }
            ToExecutor::ReadOutput(_) | ToExecutor::ReadOutputEnd(_)
                if self.jobs.len() >= MAX_JOBS => {}
            ToExecutor::ReadOutput(request) => {
                // A command that has just started has no file yet.
                let empty = self
                    .running
                    .contains_key(&request.nonce)
                    .then(OutputChunk::default);
                let store = self.store();
                let OutputRequest { nonce, offset, .. } = request;
                self.jobs.spawn_blocking(move || {
                    let chunk = store.and_then(|store| readable(store.read(nonce, offset)));
                    Job::Read(FromExecutor::Output(request, chunk.or(empty)))
                });
            }
            ToExecutor::ReadOutputEnd(nonce) => {
                let store = self.store();
                self.jobs.spawn_blocking(move || {
                    let chunk = store.and_then(|store| readable(store.read_end(nonce)));
                    Job::Read(FromExecutor::OutputEnd(nonce, chunk))
                });
            }
            ToExecutor::Turn(mut reply, details) => {
                if let Ok(state) = &mut reply.state {
                    state.details = *details;
                }
                self.pass_to_turn(reply);
            }
            ToExecutor::Observed(mut reply, observation) => {
                if let Ok(state) = &mut reply.state {
                    state.observation = Some(*observation);
                }
                self.pass_to_turn(reply);
            }
            ToExecutor::Rollout(_) => {}
            ToExecutor::Describe => {
                let methods = self.prepare().map(|()| self.commands.describe());
                self.reply(FromExecutor::Methods(methods));
            }
        }
    }

    fn pass_to_turn(&self, reply: RolloutReply) {
        if let Some(turn) = self.turns.get(&reply.nonce) {
            // The turn retries its request if the queue is full.
            let _ = turn.replies.try_send(reply);
        }
    }

    /// Ends the guard of any earlier turn, because this one restarts the same instances.
    fn open_turn(&mut self, turn: Turn, folder: &Path) -> Box<TurnDriver> {
        let Options { nonce, service, .. } = &turn.options;
        self.turns.retain(|_, other| match &other.guard {
            Some(guard) if other.service == *service => {
                guard.abort();
                false
            }
            _ => true,
        });
        let (replies, received) = mpsc::channel(QUEUE);
        let open = OpenTurn {
            service: service.clone(),
            replies,
            guard: None,
        };
        self.turns.insert(*nonce, open);
        let requests = self.replies.clone();
        let daemon = DaemonLink::new(
            &turn.options,
            requests,
            received,
            self.connections.subscribe(),
        );
        Box::new(TurnDriver::new(turn, daemon, folder))
    }

    /// `None` if the order continues a turn that was not saved.
    fn turn_of(
        &mut self,
        order: &Order,
        options: Options,
        folder: &Path,
    ) -> Option<Box<TurnDriver>> {
        if !is_continuation(order) {
            return Some(self.open_turn(Turn::new(options, current_boot()), folder));
        }
        let mut driver = self.open_turn(load_turn(folder, options)?, folder);
        driver.restore(true);
        Some(driver)
    }

    fn guard(&mut self, nonce: u128, driver: Box<TurnDriver>) {
        // `run` passes a panic on to the supervisor.
        let guard = self.jobs.spawn(async move {
            driver.guard().await;
            Job::Guarded(nonce)
        });
        if let Some(turn) = self.turns.get_mut(&nonce) {
            turn.guard = Some(guard);
        }
    }

    fn store(&self) -> Option<OutputStore> {
        self.folder
            .as_ref()
            .map(|folder| OutputStore::new(folder.join(OUTPUT_FOLDER), self.budget.clone()))
    }

    fn handle_job(&mut self, job: Job) {
        match (job, &mut self.executor) {
            (Job::Read(reply), _) => self.reply(reply),
            (Job::Saved(result), Some((executor, _))) => executor.handle_saved(result),
            (Job::Ended(nonce, result, turn), Some((executor, _))) => {
                self.running.remove(&nonce);
                executor.handle_end(nonce, result);
                match turn {
                    Some(driver) => self.guard(nonce, driver),
                    None => drop(self.turns.remove(&nonce)),
                }
            }
            (Job::Guarded(nonce), _) => {
                if !self.running.contains_key(&nonce) {
                    self.turns.remove(&nonce);
                }
            }
            (Job::Saved(_) | Job::Ended(..), None) => {}
        }
    }

    fn perform(&mut self, output: ExecutorOutput) {
        match output {
            ExecutorOutput::Report(report) => self.reply(FromExecutor::Report(report)),
            ExecutorOutput::Save(journal) => {
                let (folder, running): (_, Vec<u128>) =
                    (self.folder.clone(), self.running.keys().copied().collect());
                self.jobs.spawn_blocking(move || {
                    Job::Saved(write_journal(folder.as_deref(), &journal, &running))
                });
            }
            ExecutorOutput::Start(order) => self.start(order),
            ExecutorOutput::Stop(nonce) => self
                .running
                .get(&nonce)
                .into_iter()
                .for_each(|stop| stop.notify_one()),
        }
    }

    fn start(&mut self, order: Order) {
        let Some((store, (_, host))) = self.store().zip(self.executor.as_ref()) else {
            return;
        };
        let nonce = order.run.request.nonce;
        let spec = &order.run.request.spec;
        let host = host.clone();
        let method = self.commands.find(&spec.method);
        let stop = Arc::new(Notify::new());
        tracing::info!(run = %order.id, key = %order.run.signer, subject = spec.subject(&host), "starting a command");
        let mut turn = None;
        if let Some((rollout, folder)) = spec.rollout.as_ref().zip(self.folder.clone()) {
            let options = Options::new(order.id, nonce, host.clone(), spec, rollout);
            turn = self.turn_of(&order, options, &folder);
            if turn.is_none() {
                let reason = "the host or its daemon stopped after it had taken the command";
                let result = TargetResult::new(End::Interrupted, reason);
                return self.handle_job(Job::Ended(nonce, result, None));
            }
        }
        if matches!(order.step, Step::Stop { .. }) {
            stop.notify_one();
        }
        self.running.insert(nonce, Arc::clone(&stop));
        let (running, old_output): (Vec<u128>, _) =
            (self.running.keys().copied().collect(), store.clone());
        let file = spec
            .file
            .clone()
            .zip(self.folder.as_ref())
            .map(|(signed, folder)| FetchedFile {
                signed,
                source: self.file_paths.get(&nonce).cloned(),
                copies: folder.join(FILES_FOLDER),
                budget: self.budget.clone(),
            });
        let resources = Resources {
            method,
            file,
            store,
        };
        // `run` passes a panic on to the supervisor.
        self.jobs.spawn(async move {
            // A failure leaves old output, which the next command removes.
            let _ = tokio::task::spawn_blocking(move || old_output.free_up_space(&running)).await;
            let result = run_command(&order, &host, resources, turn.as_deref_mut(), &stop).await;
            tracing::info!(run = %order.id, state = result.end.name(), exit_status = result.end.exit_status(), "a command has ended");
            Job::Ended(nonce, result, turn)
        });
    }
}

fn readable(output: io::Result<OutputChunk>) -> Option<OutputChunk> {
    output
        .inspect_err(|error| tracing::debug!(%error, "cannot read the output of a run"))
        .ok()
}

fn read_journal(folder: &Path) -> Result<Journal, String> {
    let path = folder.join("journal");
    let reason = match atomic_file::read(&path) {
        Ok(None) => return Ok(Journal::default()),
        Ok(Some(content)) if Journal::is_newer(&content) => {
            "a newer version of hivemind wrote it. Install that version".to_owned()
        }
        Ok(Some(content)) => match Journal::decode(&content) {
            Ok(journal) => return Ok(journal),
            Err(error) => format!("{error}. Cancel its open runs, and move the file aside"),
        },
        Err(error) => format!("{error}. Check its permissions and the disk"),
    };
    Err(format!(
        "this host runs no commands, because it cannot read {}: {reason}",
        path.display()
    ))
}

/// On a full disk, the output of all commands but the `running` ones is deleted. So a command can
/// still repair the host.
fn write_journal(folder: Option<&Path>, journal: &[u8], running: &[u128]) -> Result<(), String> {
    let folder = folder.ok_or(
        "this node has no data directory, so it could not remember that it has started a command",
    )?;
    let write = || -> io::Result<()> {
        if !folder.exists() {
            DirBuilder::new().mode(0o700).create(folder)?;
            atomic_file::sync_parent(folder)?;
        }
        atomic_file::replace(&folder.join("journal"), journal)
    };
    let written = write().or_else(|error| match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
            OutputStore::new(folder.join(OUTPUT_FOLDER), DiskBudget::default()).clear(running);
            write()
        }
        _ => Err(error),
    });
    written.map_err(|error| {
        format!(
            "the host cannot record the command in {}: {error}",
            folder.display()
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_executor_messages_is_as_released() {
        // The root service can be older than the daemon, until its commands have ended.
        hivemind_types::testing::Format::new("executor", 1_u8)
            .with::<ToExecutor>("Request")
            .with::<FromExecutor>("Reply")
            .with_added_variant(
                "FromExecutor::Rollout",
                "only for a rollout, which needs the feature v0-1-3",
            )
            .with_added_variant("ToExecutor::Rollout", "only as the reply to that")
            .with_added_variant(
                "ToExecutor::OrderWithFile",
                "an older service refuses the offer of such a run",
            )
            .with_added_variant(
                "ToExecutor::ReadOutputEnd",
                "an older service refuses the offer of such a run",
            )
            .with_added_variant("FromExecutor::OutputEnd", "only as the reply to that")
            .with_added_variant("FromExecutor::Reboot", "it needs the feature v0-1-4")
            .with_added_variant("Action::CheckServices", "only in a reboot")
            .with_added_variant("Action::CheckVotes", "only in a reboot")
            .with_added_variant("Action::CheckCaughtUp", "only in a reboot")
            .with_added_variant(
                "FromExecutor::Turn",
                "the service is never newer than its daemon",
            )
            .with_added_variant("ToExecutor::Turn", "only as the reply to that")
            .with_added_variant("Action::Guard", "only in `FromExecutor::Turn`")
            .with_added_variant("Action::Undrain", "only in `FromExecutor::Turn`")
            .with_added_variant("Action::Verify", "only in `FromExecutor::Turn`")
            .with_added_variant("Action::Watch", "only in `FromExecutor::Turn`")
            .with_added_variant("Action::DrainFaulty", "only in `FromExecutor::Turn`")
            .with_added_variant("Action::Pause", "only in `FromExecutor::Turn`")
            .with_added_variant("Action::Continue", "only in `FromExecutor::Turn`")
            .with_added_variant(
                "Action::Observe",
                "the service is never newer than its daemon",
            )
            .with_added_variant("Action::SetRelease", "the same")
            .with_added_variant("Action::DrainIfReplaced", "the same")
            .with_added_variant("Action::Fail", "the same")
            .with_added_variant(
                "ToExecutor::Observed",
                "only as the reply to `Action::Observe`",
            )
            .assert_unchanged();
    }
}
