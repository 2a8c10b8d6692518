//! The steps of a client, and their results.

use std::time::Duration;

use hivemind_api::text_table::table;
use serde::Serialize;
use tokio::task::JoinSet;

/// The time that each step has. It is longer than the 5 s after which a resolver asks its second
/// server.
pub(super) const TIMEOUT: Duration = Duration::from_secs(6);

pub(super) fn no_answer() -> String {
    format!("no answer within {} s", TIMEOUT.as_secs())
}

/// In the order in which a client meets them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Stage {
    Resolver,
    Dns,
    Proxy,
    Instance,
}

impl Stage {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Stage::Resolver => "resolver",
            Stage::Dns => "dns",
            Stage::Proxy => "proxy",
            Stage::Instance => "instance",
        }
    }
}

/// Of the steps of one stage, the least says what a client can get.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Outcome {
    Ok,
    Warn,
    Fail,
    NotTried,
}

/// An outcome, and what was seen.
pub(super) type Observation = (Outcome, String);

/// The response of one server or port.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Step {
    step: Stage,
    target: String,
    pub(super) status: Outcome,
    pub(super) message: String,
}

impl Step {
    pub(super) fn new(
        step: Stage,
        target: impl Into<String>,
        (status, message): Observation,
    ) -> Self {
        Step {
            step,
            target: target.into(),
            status,
            message,
        }
    }
}

/// The steps of one stage, which run at the same time.
pub(super) struct Probes {
    stage: Stage,
    running: JoinSet<Step>,
}

impl Probes {
    pub(super) fn new(stage: Stage) -> Self {
        Probes {
            stage,
            running: JoinSet::new(),
        }
    }

    pub(super) fn start(
        &mut self,
        target: String,
        probe: impl Future<Output = Observation> + Send + 'static,
    ) {
        let stage = self.stage;
        // Not supervised: `finish` waits for it.
        self.running
            .spawn(async move { Step::new(stage, target, probe.await) });
    }

    /// Adds a step whose result needs no connection.
    pub(super) fn note(&mut self, target: &str, outcome: Outcome, message: impl Into<String>) {
        self.start(
            target.to_owned(),
            std::future::ready((outcome, message.into())),
        );
    }

    pub(super) async fn finish(self) -> Vec<Step> {
        let mut steps = self.running.join_all().await;
        steps.sort_by_cached_key(|step| {
            (
                step.status == Outcome::NotTried,
                step.target.clone(),
                step.message.clone(),
            )
        });
        steps
    }
}

/// All steps, in their order.
#[derive(Debug, Default, Serialize)]
pub(crate) struct PathReport {
    steps: Vec<Step>,
    first_failure: Option<Stage>,
}

impl PathReport {
    pub(super) fn new(steps: Vec<Step>) -> Self {
        let first_failure = steps
            .iter()
            .find(|step| step.status == Outcome::Fail)
            .map(|step| step.step);
        PathReport {
            steps,
            first_failure,
        }
    }

    /// The best outcome of a stage. `None` if the path does not have it.
    pub(crate) fn outcome_of(&self, stage: Stage) -> Option<Outcome> {
        self.steps
            .iter()
            .filter(|step| step.step == stage)
            .map(|step| step.status)
            .min()
    }

    pub(crate) fn to_text(&self) -> String {
        if self.steps.is_empty() {
            return String::new();
        }
        let row = |step: &Step| {
            let status = match step.status {
                Outcome::Ok => "ok",
                Outcome::Warn => "warn",
                Outcome::Fail => "FAIL",
                Outcome::NotTried => "not tried",
            };
            vec![
                step.step.name().to_owned(),
                step.target.clone(),
                format!("{status}: {}", step.message),
            ]
        };
        let rows: Vec<_> = self.steps.iter().map(row).collect();
        format!(
            "\n{}\n{}\n",
            table(&["STEP", "TARGET", "RESULT"], rows),
            self.verdict()
        )
    }

    fn verdict(&self) -> String {
        let Some(first) = self.first_failure else {
            let is_complete = self
                .steps
                .iter()
                .all(|step| step.status != Outcome::NotTried);
            return if is_complete {
                "no step fails"
            } else {
                "no step fails, but not all were tried"
            }
            .to_owned();
        };
        // A resolver and a proxy only pass on what they get.
        let behind = match first {
            Stage::Resolver => Some(Stage::Dns),
            Stage::Proxy => Some(Stage::Instance),
            Stage::Dns | Stage::Instance => None,
        };
        match behind.filter(|stage| self.outcome_of(*stage) == Some(Outcome::Fail)) {
            Some(cause) => format!(
                "the first step that fails: {}. It depends on the step {}, so begin there",
                first.name(),
                cause.name()
            ),
            None => format!("the first step that fails: {}", first.name()),
        }
    }
}
