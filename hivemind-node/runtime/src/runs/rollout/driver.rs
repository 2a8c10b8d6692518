//! Gives a [`Turn`] its time, its disk and its daemon.

use std::future::pending;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_base::atomic_file;
use hivemind_types::keys::hash;
use serde::de::DeserializeOwned;
use tokio::sync::{Notify, mpsc};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::boot::former_reboot;
use super::link::DaemonLink;
use super::turn::{Effect, Event, Options, Turn};
use crate::boot_id::current_boot;
use crate::driver::Clock;

/// The directory with the last turn of each service, beside the journal. The number is that of the
/// format.
const FOLDER: &str = "turns-1";

pub(in crate::runs) struct TurnDriver {
    turn: Turn,
    daemon: DaemonLink,
    file: PathBuf,
    /// The content of that file.
    saved: Vec<u8>,
    /// The wall clock at an instant. A later jump of that clock changes no timeout.
    origin: (Duration, Instant),
}

/// The turn that a former process has saved for this run.
pub(in crate::runs) fn load_turn(directory: &Path, options: Options) -> Option<Turn> {
    let saved = read(&file_of(directory, &options.service));
    saved
        .filter(|turn| turn.options.nonce == options.nonce)
        .or_else(|| former_reboot(directory, options))
}

/// The saved turns that have their verdict, and still watch their releases.
pub(in crate::runs) fn guarding_turns(directory: &Path) -> Vec<Turn> {
    let files = std::fs::read_dir(directory.join(FOLDER))
        .into_iter()
        .flatten()
        .flatten();
    let paths = files.map(|file| file.path());
    let turns = paths.filter_map(|path| {
        read(&path).filter(|turn| path == file_of(directory, &turn.options.service))
    });
    turns.filter(Turn::is_guarding).collect()
}

/// A signed run can name any text as its service.
fn file_of(directory: &Path, service: &str) -> PathBuf {
    let name = hash(&[service.as_bytes()]);
    directory.join(FOLDER).join(format!("{name}.json"))
}

/// `None` if the file does not exist.
pub(super) fn read_json<T: DeserializeOwned>(file: &Path) -> io::Result<Option<T>> {
    let json = atomic_file::read(file)?;
    Ok(json.map(|json| serde_json::from_slice(&json)).transpose()?)
}

fn read(file: &Path) -> Option<Turn> {
    read_json(file).unwrap_or_else(|error| {
        tracing::warn!(%error, file = %file.display(), "cannot read the turn of a rollout");
        None
    })
}

impl TurnDriver {
    /// `directory` is that of the journal.
    pub(in crate::runs) fn new(turn: Turn, daemon: DaemonLink, directory: &Path) -> Self {
        let wall = Duration::from_millis(Clock::starting_now().now().wall.0);
        TurnDriver {
            file: file_of(directory, &turn.options.service),
            turn,
            daemon,
            saved: Vec::new(),
            origin: (wall, Instant::now()),
        }
    }

    /// See [`Turn::restore`].
    pub(in crate::runs) fn restore(&mut self, needs_verdict: bool) {
        self.turn.restore(current_boot(), needs_verdict, self.now());
    }

    fn now(&self) -> Duration {
        self.origin.0 + self.origin.1.elapsed()
    }

    /// Takes the result of an effect that [`advance`](Self::advance) has returned.
    pub(in crate::runs) fn handle(&mut self, event: Event) {
        if self.daemon.has_restarted() {
            self.turn.restart_timeouts(self.now());
        }
        self.turn.handle(event, self.now());
    }

    /// Performs the effects that need only the daemon or time, and returns the next other one.
    pub(in crate::runs) async fn advance(
        &mut self,
        output: &mpsc::Sender<Vec<u8>>,
        stop: &Notify,
    ) -> Effect {
        loop {
            let saved = self.save().await;
            for line in self.turn.take_lines() {
                // An error means that the output has reached its limit, or has ended.
                let _ = output.send(line.into_bytes()).await;
            }
            let now = self.now();
            let effect = self.turn.next(now);
            let is_cancellable = self.turn.is_cancellable();
            let cancellation = async {
                if !is_cancellable {
                    pending::<()>().await;
                }
                stop.notified().await;
            };
            let daemon = &mut self.daemon;
            let performance = async {
                Ok(match (effect, saved) {
                    (Effect::Ask(action, scope), _) => {
                        let reply = daemon.ask(action, scope).await;
                        Some(Event::Replied(reply.map(Box::new)))
                    }
                    (Effect::Observe(request), _) => {
                        Some(Event::Observed(daemon.observe(request).await))
                    }
                    (Effect::SleepUntil(time), _) => {
                        sleep(time.saturating_sub(now)).await;
                        None
                    }
                    // Otherwise a later process could do it again.
                    (Effect::Run(_) | Effect::Reboot, Err(error)) => Some(Event::Done(Err(error))),
                    (other, _) => return Err(other),
                })
            };
            let outcome = tokio::select! {
                biased;
                () = cancellation => Ok(Some(Event::Cancelled)),
                outcome = performance => outcome,
            };
            match outcome {
                Ok(Some(event)) => self.handle(event),
                Ok(None) => {}
                Err(effect) => return effect,
            }
        }
    }

    /// Call this after the verdict. Returns when the watch of the release has ended.
    pub(in crate::runs) async fn guard(mut self) {
        let (no_output, _) = mpsc::channel(1);
        let last = self.advance(&no_output, &Notify::new()).await;
        debug_assert_eq!(last, Effect::Stop);
    }

    /// Returns when the turn is durable. The error is for people.
    async fn save(&mut self) -> Result<(), String> {
        let json = serde_json::to_vec(&self.turn).expect("texts and numbers are valid JSON");
        if json == self.saved {
            return Ok(());
        }
        let file = self.file.clone();
        let write = move || -> io::Result<Vec<u8>> {
            let folder = file.parent().expect("the file is in a directory");
            if !folder.exists() {
                std::fs::create_dir(folder)?;
                atomic_file::sync_parent(folder)?;
            }
            atomic_file::replace(&file, &json)?;
            Ok(json)
        };
        let written = spawn_blocking(write).await.map_err(io::Error::other);
        self.saved = written.flatten().map_err(|error| {
            let file = self.file.display();
            format!("the host cannot record its turn in {file}: {error}")
        })?;
        Ok(())
    }
}
