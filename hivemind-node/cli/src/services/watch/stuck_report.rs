//! Tells the node that the output is stuck, so that `hivemind problems` reports it.

use std::convert::Infallible;
use std::path::PathBuf;
use std::time::Duration;

use hivemind_api::model::StuckTemplate;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::args::WatchArgs;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// A shorter failure is not reported: a deployment may set its keys one after the other.
const GRACE_PERIOD: Duration = Duration::from_secs(10);
/// The time between two reports, and the limit for one. The node forgets a report after 20 s.
const INTERVAL: Duration = Duration::from_secs(5);

/// The result of the last attempt to update the output.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OutputState {
    Current,
    Waiting,
    Failing,
}

pub(super) struct StuckReport {
    client: ApiClient,
    /// `None` if the output is printed, or made only once. Its reader then sees the failure.
    body: Option<StuckTemplate>,
    state: watch::Sender<OutputState>,
}

impl StuckReport {
    pub(super) fn new(client: ApiClient, args: &WatchArgs, prints: bool) -> Self {
        let mut body = StuckTemplate::default();
        match &args.list {
            // The text of the command may have a password.
            Some(list) if args.templates.is_empty() => {
                body.template = "of the option --exec".to_owned();
                body.output = format!("the command for the {}s", list.item_name());
            }
            _ => {
                body.template = listed(&args.templates);
                body.output = listed(&args.outputs);
            }
        }
        StuckReport {
            client,
            body: (!prints && !args.once).then_some(body),
            state: watch::Sender::new(OutputState::Current),
        }
    }

    pub(super) fn set(&self, state: OutputState) {
        self.state.send_replace(state);
    }

    /// Waits for an update. After half of a command's time limit, it counts as failing, so a
    /// command that hangs is reported within a minute.
    pub(super) async fn during<T>(&self, update: impl Future<Output = T>, limit: Duration) -> T {
        let mut update = std::pin::pin!(update);
        if let Ok(result) = timeout(limit / 2, &mut update).await {
            return result;
        }
        self.set(OutputState::Failing);
        update.await
    }

    /// Reports for as long as the output is not current.
    pub(super) async fn repeat(&self, printer: &Printer) -> Infallible {
        let mut state = self.state.subscribe();
        loop {
            // This has the sender, so no wait fails.
            drop(state.wait_for(|state| *state != OutputState::Current).await);
            tokio::select! {
                () = async { drop(state.wait_for(|state| *state == OutputState::Current).await) } => {}
                never = self.report_failure(printer) => return never,
            }
        }
    }

    async fn report_failure(&self, printer: &Printer) -> Infallible {
        sleep(GRACE_PERIOD).await;
        let mut has_warned = false;
        loop {
            if let Some(reason) = self.send().await
                && !has_warned
            {
                printer.note(&format!(
                    "cannot show this in `hivemind problems`: {reason}"
                ));
                has_warned = true;
            }
            sleep(INTERVAL).await;
        }
    }

    /// Sends one report. Returns the reason if the node refuses it. The followers already say if it
    /// does not respond.
    pub(super) async fn send(&self) -> Option<String> {
        let mut body = self.body.clone()?;
        body.waits = *self.state.borrow() == OutputState::Waiting;
        match timeout(
            INTERVAL,
            self.client
                .post::<StuckTemplate>("/api/v1/templates/stuck", &body),
        )
        .await
        {
            Ok(Err(CliError::Refused(reason) | CliError::Denied(reason))) => Some(reason),
            _ => None,
        }
    }
}

fn listed(paths: &[PathBuf]) -> String {
    let shown = |path: &PathBuf| {
        std::path::absolute(path)
            .as_ref()
            .unwrap_or(path)
            .display()
            .to_string()
    };
    paths.iter().map(shown).collect::<Vec<_>>().join(", ")
}
