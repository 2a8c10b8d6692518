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
use hivemind_core::wire::run::{Progress, RunReport, TargetResult};
use hivemind_core::wire::run_order::{Order, OutputChunk};
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::random_bytes;
use hivemind_storage::DiskBudget;
use hivemind_types::bounded_map::BoundedMap;
use tokio::sync::{Notify, mpsc, watch};
use tokio::task::{JoinError, JoinSet};

use super::checked_copy::{FetchedFile, remove_leftovers};
use super::command::{Resources, run_command};
use super::executor_message::FromExecutor;
use super::output_store::OutputStore;
use super::rollout::DaemonLink;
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
    Ended(u128, TargetResult),
    Read(FromExecutor),
}

struct RunningCommand {
    stop: Arc<Notify>,
    rollout_replies: mpsc::Sender<RolloutReply>,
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
    /// The commands by their nonces.
    running: BTreeMap<u128, RunningCommand>,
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
                    let chunk = store.and_then(|store| {
                        store
                            .read(nonce, offset)
                            .inspect_err(
                                |error| tracing::debug!(%error, "cannot read the output of a run"),
                            )
                            .ok()
                    });
                    Job::Read(FromExecutor::Output(request, chunk.or(empty)))
                });
            }
            ToExecutor::ReadOutputEnd(nonce) => {
                let store = self.store();
                self.jobs.spawn_blocking(move || {
                    let chunk = store.and_then(|store| {
                        store
                            .read_end(nonce)
                            .inspect_err(
                                |error| tracing::debug!(%error, "cannot read the output of a run"),
                            )
                            .ok()
                    });
                    Job::Read(FromExecutor::OutputEnd(nonce, chunk))
                });
            }
            ToExecutor::Turn(reply, details) => {
                if let Some(command) = self.running.get(&reply.nonce) {
                    // The command retries its request if the queue is full.
                    let _ = command
                        .rollout_replies
                        .try_send(reply.with_details(*details));
                }
            }
            ToExecutor::Rollout(_) => {}
            ToExecutor::Describe => {
                let methods = self.prepare().map(|()| self.commands.describe());
                self.reply(FromExecutor::Methods(methods));
            }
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
            (Job::Ended(nonce, result), Some((executor, _))) => {
                self.running.remove(&nonce);
                executor.handle_end(nonce, result);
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
                .for_each(|command| command.stop.notify_one()),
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
        let (rollout_replies, replies) = mpsc::channel(QUEUE);
        let daemon = spec.rollout.as_ref().map(|rollout| {
            DaemonLink::new(order.id, nonce, rollout, self.replies.clone(), replies)
        });
        self.running.insert(
            nonce,
            RunningCommand {
                stop: Arc::clone(&stop),
                rollout_replies,
            },
        );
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
            daemon,
            directory: self.folder.clone().expect("the store is in the directory"),
        };
        // `run` passes a panic on to the supervisor.
        self.jobs.spawn(async move {
            // A failure leaves old output, which the next command removes.
            let _ = tokio::task::spawn_blocking(move || old_output.free_up_space(&running)).await;
            let result = run_command(&order, &host, resources, &stop).await;
            tracing::info!(run = %order.id, state = result.end.name(), exit_status = result.end.exit_status(), "a command has ended");
            Job::Ended(nonce, result)
        });
    }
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
            .assert_unchanged();
    }
}
