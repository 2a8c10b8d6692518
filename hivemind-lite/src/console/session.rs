//! Executes the lines of the console: its own commands, and those of the CLI `hivemind`.

use std::io;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

use super::LineReader;
use super::command::{self, Command};
use crate::cluster::Cluster;
use crate::display::{self, ClusterHealth};
use crate::output::Colour;
use crate::stop_signals::Interrupts;

/// If a command of the console takes longer, the next one can start.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a command of the CLI waits for the start of the cluster.
const START_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) struct Session<'a> {
    pub(crate) cluster: &'a Arc<Cluster>,
    pub(crate) is_ready: watch::Receiver<bool>,
    pub(crate) interrupts: Interrupts,
}

impl Session<'_> {
    /// Executes commands until `quit`, or until Ctrl-C or Ctrl-D at the prompt. The end of other
    /// input does not stop the cluster. At a terminal, the prompt appears when the cluster is
    /// ready, at the latest after `slow_start`.
    pub(crate) async fn run(mut self, slow_start: Duration) -> io::Result<()> {
        let output = self.cluster.output();
        let mut lines = self.start_reading(slow_start).await?;
        while let Some(line) = lines.next().await {
            if let Some(script) = line.as_deref().ok().and_then(command::as_cli_command) {
                self.run_cli(&script, lines.has_editor()).await;
                continue;
            }
            match line
                .map_err(|error| error.to_string())
                .and_then(|line| command::parse(&line))
            {
                Ok(Some(Command::Quit)) => return Ok(()),
                Ok(Some(command)) => {
                    let cluster = self.cluster.clone();
                    // Not supervised: one command.
                    let execution = tokio::spawn(async move { execute(&cluster, command).await });
                    // A slow command continues in the background and prints its result later.
                    if timeout(COMMAND_TIMEOUT, execution).await.is_err() {
                        output
                            .notice("this takes longer; the result will appear here, and you can type other commands meanwhile");
                    }
                }
                Ok(None) => {}
                Err(error) => output.error(&error),
            }
        }
        if lines.has_editor() {
            return Ok(());
        }
        std::future::pending().await
    }

    async fn wait_until_ready(&mut self, limit: Duration) {
        // Commands help if a start does not complete.
        let _ = timeout(limit, self.is_ready.wait_for(|is_ready| *is_ready)).await;
    }

    async fn start_reading(&mut self, slow_start: Duration) -> io::Result<LineReader> {
        let output = self.cluster.output();
        let for_names = self.cluster.clone();
        if output.is_interactive() {
            // The last line shows the progress until then.
            self.wait_until_ready(slow_start).await;
            if let Ok(lines) = LineReader::start_editor(output, move || for_names.node_names()) {
                return Ok(lines);
            }
        }
        LineReader::start()
    }

    /// Runs a line in a shell. At a terminal, it gets the keys that the user types, also Ctrl-C.
    async fn run_cli(&mut self, script: &str, has_terminal: bool) {
        self.wait_until_ready(START_TIMEOUT).await;
        let output = self.cluster.output();
        let Some(tool) = self.cluster.tool() else {
            return output.error(&format!(
                "the CLI has no socket here; run it in a terminal, with --endpoint http://{}",
                self.cluster.http_address()
            ));
        };
        // The CLI writes directly, so earlier text must be written first.
        drop(tokio::task::spawn_blocking(|| output.flush(Some(COMMAND_TIMEOUT))).await);
        let mut shell = tool.shell(script);
        let ended = if has_terminal {
            self.interrupts.leave_to(shell.status()).await
        } else {
            shell.stdin(Stdio::null()).status().await
        };
        if let Err(error) = ended {
            output.error(&format!("cannot start /bin/sh for the CLI: {error}"));
        }
    }
}

async fn execute(cluster: &Cluster, command: Command) {
    let output = cluster.output();
    let result = match command {
        Command::Status => return output.data(&status(cluster)),
        Command::Members => return output.data(&display::members(&cluster.overview())),
        Command::Events => {
            return output.data(&display::events(
                &cluster.overview(),
                &cluster.recent_events(),
            ));
        }
        Command::Configs => return output.data(&display::configs(&cluster.overview())),
        Command::Help => return output.data(&command::help()),
        // `read_commands` handles it.
        Command::Quit => return,
        Command::Kill { name } => cluster.kill(&name).await,
        Command::Start { name } => cluster.start(&name).await,
        Command::Isolate { names } => cluster.isolate(&names).await,
        Command::Heal => cluster.heal().await,
        Command::Leave { name } => cluster.leave(&name).await,
    };
    match result {
        Ok(message) => output.data(&format!("{message}\n")),
        Err(error) => output.error(&error.to_string()),
    }
}

fn status(cluster: &Cluster) -> String {
    let overview = cluster.overview();
    let health = match ClusterHealth::of(&overview) {
        ClusterHealth::Ok => cluster.output().colour_text(Colour::Green, "ok"),
        ClusterHealth::Degraded => cluster.output().colour_text(Colour::Red, "degraded"),
    };
    display::status(&overview, &health)
}
