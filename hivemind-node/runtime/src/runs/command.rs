//! Runs one command with its method, and describes how it ended.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use hivemind_base::process::{DEFAULT_PATH, Limits, Process, ProcessEnd, check_protected};
use hivemind_core::duration_text;
use hivemind_core::ids::NodeName;
use hivemind_core::wire::run::{End, RunId, RunSpec, TargetResult};
use hivemind_core::wire::run_order::Order;
use hivemind_types::{RolloutExt as _, is_continuation, is_reboot};
use nix::unistd::{Uid, User};
use rustix::process::Signal;
use tokio::sync::{Notify, mpsc};
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::sleep;

use super::checked_copy::{CheckedCopy, FetchedFile};
use super::input::take_input;
use super::output_store::{OutputStore, Printed};
use super::rollout::{Effect, Event, Systemd, TurnDriver, Verdict};
use crate::commands::{Call, Handler, Method};
use crate::rollout_messages::Instance;

/// The exit status of a command that was stopped at one of its limits, as with the program
/// `timeout`.
const LIMIT_STATUS: i32 = 124;
/// The exit status of a handler that panicked, as for a Rust program.
const PANIC_STATUS: i32 = 101;
/// The number of chunks of output that wait for the disk.
const OUTPUT_QUEUE: usize = 4;

/// A command that is ready to start.
enum Work {
    Process {
        process: Box<Process>,
        input: Option<File>,
    },
    Handler {
        handler: Handler,
        file: Option<PathBuf>,
        instance: Option<Instance>,
    },
}

/// Prepares and runs the command of a run. A rollout may do that for each instance.
struct Launcher<'a> {
    order: &'a Order,
    host: &'a NodeName,
    method: Option<Method>,
    file: Option<FetchedFile>,
    output: &'a mpsc::Sender<Vec<u8>>,
    stop: &'a Notify,
    prepared: Option<Work>,
    /// A process that the command has started may still read it during the health checks.
    file_copy: Option<CheckedCopy>,
}

/// All errors are for people.
impl Launcher<'_> {
    async fn prepare(&mut self, instance: Option<Instance>) -> Result<Work, String> {
        let mut work = Work::prepare(self.order, self.host, self.method.clone()).await?;
        self.file_copy = work.add_file(self.file.clone()).await?;
        if let Some(instance) = instance {
            work.add_instance(instance);
        }
        Ok(work)
    }

    /// Returns the end with its remarks. An error means that the command has not started.
    async fn run(&mut self, instance: Option<Instance>) -> Result<(End, Vec<String>), String> {
        let work = match self.prepared.take() {
            Some(work) => work,
            None => self.prepare(instance).await?,
        };
        let (end, leftovers) = work.run(self.order, self.output, self.stop).await?;
        Ok(describe_end(end, &leftovers, &self.order.run.request.spec))
    }

    async fn run_once(&mut self) -> Verdict {
        let (end, has_started, remarks) = match self.run(None).await {
            Ok((end, remarks)) => (end, true, remarks),
            Err(reason) => (End::Refused, false, vec![reason]),
        };
        Verdict {
            end,
            has_started,
            remarks,
        }
    }

    async fn take_turn(&mut self, turn: &mut TurnDriver) -> Verdict {
        let spec = &self.order.run.request.spec;
        if is_reboot(spec)
            && !is_continuation(self.order)
            && let Err(reason) = Systemd::find()
        {
            turn.handle(Event::Done(Err(reason)));
        }
        loop {
            let event = match turn.advance(self.output, self.stop).await {
                Effect::Prepare(instance) => {
                    let work = self.prepare(instance).await;
                    Event::Done(work.map(|work| self.prepared = Some(work)))
                }
                Effect::Run(instance) => match self.run(instance).await {
                    Ok((end, remarks)) => Event::Ran(end, remarks),
                    Err(reason) => Event::Done(Err(reason)),
                },
                Effect::Reboot => Event::Done(async { Systemd::find()?.reboot().await }.await),
                Effect::Report(verdict) => {
                    turn.handle(Event::Done(Ok(())));
                    return verdict;
                }
                other => unreachable!("the driver has returned {other:?} before the verdict"),
            };
            turn.handle(event);
        }
    }
}

/// What the executor gives a command.
pub(super) struct Resources {
    pub(super) method: Option<Method>,
    pub(super) file: Option<FetchedFile>,
    pub(super) store: OutputStore,
}

/// Runs a command or a turn until it has a result, or until `stop` is notified.
pub(super) async fn run_command(
    order: &Order,
    host: &NodeName,
    Resources {
        method,
        file,
        store,
    }: Resources,
    turn: Option<&mut TurnDriver>,
    stop: &Notify,
) -> TargetResult {
    let nonce = order.run.request.nonce;
    let (output, chunks) = mpsc::channel(OUTPUT_QUEUE);
    let limit = order.run.request.spec.max_output;
    let write = if is_continuation(order) {
        OutputStore::append
    } else {
        OutputStore::write
    };
    let writer = spawn_blocking(move || write(&store, nonce, chunks, limit));
    let mut launcher = Launcher {
        order,
        host,
        method,
        file,
        output: &output,
        stop,
        prepared: None,
        file_copy: None,
    };
    let verdict = match turn {
        Some(turn) => Box::pin(launcher.take_turn(turn)).await,
        None => Box::pin(launcher.run_once()).await,
    };
    drop(launcher);
    drop(output);
    match writer.await {
        _ if !verdict.has_started => TargetResult::new(verdict.end, verdict.remarks.join("; ")),
        Ok(printed) => result_of(verdict, printed),
        Err(error) => TargetResult::new(End::Interrupted, error.to_string()),
    }
}

impl Work {
    /// The error is for people.
    async fn prepare(
        order: &Order,
        host: &NodeName,
        method: Option<Method>,
    ) -> Result<Self, String> {
        let mut spec = order.run.request.spec.clone();
        let executable = match method {
            None => {
                return Err(format!(
                    "this host has no method {}; `hivemind runs hosts` lists its methods",
                    spec.method
                ));
            }
            Some(Method::Handler(handler)) => {
                return Ok(Work::Handler {
                    handler,
                    file: None,
                    instance: None,
                });
            }
            Some(Method::ShellCommand) => None,
            Some(Method::Executable(path)) => Some(path),
        };
        let input = take_input(&mut spec)?;
        let id = order.id;
        let host = host.clone();
        // A look-up of a user may wait for the network.
        let process = spawn_blocking(move || process_of(id, &spec, &host, executable))
            .await
            .map_err(|error| error.to_string())??;
        Ok(Work::Process {
            process: Box::new(process),
            input,
        })
    }

    /// Gives the command its file, which lasts as long as the returned copy. The error is for people.
    async fn add_file(
        &mut self,
        fetched: Option<FetchedFile>,
    ) -> Result<Option<CheckedCopy>, String> {
        let Some(fetched) = fetched else {
            return Ok(None);
        };
        let user = if let Work::Process { process, .. } = self {
            process.user
        } else {
            None
        };
        let copied = spawn_blocking(move || fetched.copy(user))
            .await
            .map_err(|error| error.to_string())?;
        let copy = copied.map_err(|error| error.to_string())?;
        match self {
            Work::Process { process, .. } => {
                process
                    .environment
                    .insert("HIVEMIND_FILE".into(), copy.path.clone().into());
            }
            Work::Handler { file, .. } => *file = Some(copy.path.clone()),
        }
        Ok(Some(copy))
    }

    fn add_instance(&mut self, changed: Instance) {
        match self {
            Work::Process { process, .. } => {
                let environment = &mut process.environment;
                environment.insert("HIVEMIND_INSTANCE".into(), changed.id.into());
                if changed.port != 0 {
                    environment.insert("HIVEMIND_PORT".into(), changed.port.to_string().into());
                }
            }
            Work::Handler { instance, .. } => *instance = Some(changed),
        }
    }

    /// Also returns the processes that were killed after the program had ended. An error means that
    /// the command has not started.
    async fn run(
        self,
        order: &Order,
        output: &mpsc::Sender<Vec<u8>>,
        stop: &Notify,
    ) -> Result<(ProcessEnd, Vec<String>), String> {
        Ok(match self {
            Work::Process { process, input } => process
                .stream_with_input(input, output, stop.notified())
                .await
                .map_err(|error| error.to_string())?,
            Work::Handler {
                handler,
                file,
                instance,
            } => (
                call_handler(handler, file, instance, order, output, stop.notified()).await,
                Vec::new(),
            ),
        })
    }
}

async fn call_handler(
    handler: Handler,
    file: Option<PathBuf>,
    instance: Option<Instance>,
    order: &Order,
    output: &mpsc::Sender<Vec<u8>>,
    stop: impl Future<Output = ()>,
) -> ProcessEnd {
    let spec = &order.run.request.spec;
    // The handler gets a channel of its own, since it may keep that after its end.
    let (sender, mut chunks) = mpsc::channel(1);
    let call = Call {
        id: order.id,
        release: spec
            .rollout
            .as_ref()
            .filter(|rollout| !rollout.reboots)
            .map(|rollout| rollout.release_name(order.id)),
        domain: spec.domain.clone(),
        arguments: spec.arguments.clone(),
        file,
        instance: instance.map(|Instance { id, port }| (id, port)),
        output: sender,
    };
    let mut task = JoinSet::new();
    // Not supervised: a panic is the result of the command.
    task.spawn(async move { handler(call).await });
    let handle = async {
        loop {
            tokio::select! {
                biased;
                // The writer ends early only if it panics, which the result reports.
                Some(chunk) = chunks.recv() => drop(output.send(chunk).await),
                status = task.join_next() => {
                    if let Ok(last) = chunks.try_recv() {
                        let _ = output.send(last).await;
                    }
                    return ProcessEnd::Exited(status.and_then(Result::ok).unwrap_or(PANIC_STATUS));
                }
            }
        }
    };
    tokio::select! {
        end = handle => end,
        () = sleep(Duration::from_millis(spec.timeout_ms)) => ProcessEnd::DeadlineExceeded,
        () = stop => ProcessEnd::Stopped,
    }
}

/// The process of a method's executable, or of the program in the first argument. The error is for
/// people.
fn process_of(
    id: RunId,
    spec: &RunSpec,
    host: &NodeName,
    executable: Option<PathBuf>,
) -> Result<Process, String> {
    let folder = Path::new(spec.folder.as_deref().unwrap_or("/"));
    if !folder.is_dir() {
        return Err(format!("this host has no directory {}", folder.display()));
    }
    let (program, arguments) = match executable {
        Some(path) => (
            check_protected(&path)
                .map(|()| path)
                .map_err(|error| error.to_string())?,
            &spec.arguments[..],
        ),
        None => (find_program(spec, folder)?, &spec.arguments[1..]),
    };
    let mut process = Process::new([program]);
    let own = Uid::effective();
    let user = match &spec.user {
        Some(name) => Some(
            User::from_name(name)
                .ok()
                .flatten()
                .ok_or_else(|| format!("this host has no user {name}"))?,
        ),
        None => User::from_uid(own).ok().flatten(),
    };
    if let Some(user) = user {
        if user.uid != own && !own.is_root() {
            return Err(format!(
                "commands do not run as root on this host, so they cannot become the user {}",
                user.name
            ));
        }
        process.user = (user.uid != own).then(|| (user.uid.as_raw(), user.gid.as_raw()));
        let variables = [
            ("HOME", user.dir.into()),
            ("USER", user.name.clone().into()),
            ("LOGNAME", user.name.into()),
        ];
        process
            .environment
            .extend(variables.map(|(name, value)| (name.into(), value)));
    }
    let mut own_variables = vec![
        ("HIVEMIND_RUN".to_owned(), id.to_string()),
        ("HIVEMIND_SUBJECT".to_owned(), spec.subject(host)),
    ];
    if let Some(rollout) = spec.rollout.as_ref().filter(|rollout| !rollout.reboots) {
        own_variables.push(("HIVEMIND_SERVICE".to_owned(), rollout.service.clone()));
        own_variables.push(("HIVEMIND_RELEASE".to_owned(), rollout.release_name(id)));
    }
    process.environment.extend(
        own_variables
            .iter()
            .chain(&spec.environment)
            .map(|(name, value)| (name.into(), value.into())),
    );
    let limit = |limit: Option<u64>| limit.unwrap_or(u64::MAX);
    let limits = Limits {
        // The store truncates it.
        output: usize::MAX,
        memory: limit(spec.max_memory),
        processes: limit(spec.max_processes),
        file_size: limit(spec.max_file_size),
    };
    let arguments = arguments.iter().map(Into::into).collect();
    let deadline = Duration::from_millis(spec.timeout_ms);
    Ok(Process {
        arguments,
        folder: folder.into(),
        deadline,
        limits,
        ..process
    })
}

/// Finds the program like a shell.
fn find_program(spec: &RunSpec, folder: &Path) -> Result<PathBuf, String> {
    let name = spec.arguments.first().map_or("", String::as_str);
    let missing = || {
        let hint = if name.contains(' ') {
            "no shell splits the command, so write `-- sh -c '…'` to get one"
        } else {
            "`--script FILE` sends a script of your machine, and `-- sh -c '…'` starts a shell"
        };
        format!("this host has no program `{name}`; {hint}")
    };
    if name.contains('/') {
        let program = folder.join(name);
        return match program.try_exists() {
            Ok(false) => Err(missing()),
            // Starting it reports what else is wrong.
            Ok(true) | Err(_) => Ok(program),
        };
    }
    let path = spec
        .environment
        .iter()
        .rfind(|(variable, _)| variable == "PATH")
        .map_or(DEFAULT_PATH, |(_, path)| path);
    path.split(':')
        .map(|directory| folder.join(directory).join(name))
        .find(|program| program.is_file())
        .ok_or_else(missing)
}

/// The end of a command, with remarks for people.
fn describe_end(end: ProcessEnd, leftovers: &[String], spec: &RunSpec) -> (End, Vec<String>) {
    let (end, reason) = match end {
        ProcessEnd::Exited(status) => (End::Done(status), None),
        ProcessEnd::Signaled(signal) if signal == Signal::XFSZ.as_raw() => (
            End::Done(128 + signal),
            Some("stopped because a file became too large; --max-file-size allows more".to_owned()),
        ),
        ProcessEnd::Signaled(signal) => (
            End::Done(128 + signal),
            Some(format!("killed by signal {signal}")),
        ),
        ProcessEnd::DeadlineExceeded => {
            let timeout = duration_text::format(Duration::from_millis(spec.timeout_ms));
            (
                End::Done(LIMIT_STATUS),
                Some(format!("stopped after {timeout}; --timeout allows more")),
            )
        }
        ProcessEnd::OutputLimitExceeded => (
            End::Done(LIMIT_STATUS),
            Some("stopped because the host cannot take its output".to_owned()),
        ),
        ProcessEnd::Stopped => (End::Cancelled, None),
    };
    let killed = leftovers.first().map(|name| {
        let others = if leftovers.len() > 1 {
            format!(" and {} more", leftovers.len() - 1)
        } else {
            String::new()
        };
        format!("killed what it left running: {name}{others}; start such jobs with `setsid`")
    });
    (end, reason.into_iter().chain(killed).collect())
}

fn result_of(
    Verdict {
        end, mut remarks, ..
    }: Verdict,
    printed: Printed,
) -> TargetResult {
    let Printed {
        mut summary,
        left_out,
        error,
    } = printed;
    if end == End::Done(0) {
        summary.excerpt = Bytes::new();
    }
    if let Some(error) = error {
        remarks.push(format!("the host could not store all output: {error}"));
    }
    if left_out > 0 {
        remarks.push(format!(
            "{left_out} bytes of output are left out; --max-output keeps more"
        ));
    }
    TargetResult {
        output: Some(summary),
        ..TargetResult::new(end, remarks.join("; "))
    }
}
