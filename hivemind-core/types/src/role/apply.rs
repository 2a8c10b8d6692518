//! The outer half of a role, which has effects outside the node.

use std::any::Any;
use std::error::Error;
use std::future::{Future, ready};
use std::marker::PhantomData;
use std::net::IpAddr;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;

use serde::Serialize;
use thiserror::Error;

use super::AnyDesiredState;
use crate::diagnosis::Symptom;
use crate::ids::{NodeName, Seq};
use crate::problem::ProblemKind;
use crate::wire::host_config::Section;

/// The half of a role that has effects outside the node: it applies the desired state, and may
/// publish what it observes. Only [`apply`](Self::apply) is required. Simulations leave this half
/// out.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot apply the desired state of this role, which is `{D}`",
    note = "implement `Apply<{D}>` for it"
)]
pub trait Apply<D>: Send + 'static {
    /// Why a call failed. The status reports it.
    type Error: Error + Send + Sync + 'static;

    /// Prepares the role, for example binds its sockets. Called before the node starts. If it
    /// fails, an embedded node does not start. The daemon runs without the role, and calls this
    /// again until it succeeds.
    fn start(&mut self, node: RoleContext) -> impl Future<Output = Result<(), Self::Error>> + Send {
        drop(node);
        ready(Ok(()))
    }

    /// Changes the outside world to match `desired`. It must be idempotent. After an error, the
    /// node retries with backoff.
    fn apply(&mut self, desired: Arc<D>) -> impl Future<Output = Result<(), Self::Error>> + Send;

    /// Ends what [`start`](Self::start) began. Called once, when the node stops, even if the role
    /// never started.
    fn stop(&mut self) -> impl Future<Output = ()> + Send {
        ready(())
    }

    /// Returns the function that reads the role's metrics. Called once, after
    /// [`start`](Self::start).
    fn metrics(&self) -> MetricsReader {
        MetricsReader::default()
    }

    /// Returns an object through which the node's application uses the running role, for example to
    /// change what it publishes. Called once, after [`start`](Self::start). Default: none.
    fn handle(&self) -> Option<RoleHandle> {
        None
    }

    /// Checks whether the role can work on this machine, for `hivemind doctor`. Called without
    /// [`start`](Self::start). `is_running`: a daemon with this role is running.
    fn check(&self, is_running: bool) -> Vec<Check> {
        let _ = is_running;
        Vec::new()
    }
}

/// An object through which an application uses a running role. Both know its type.
pub type RoleHandle = Arc<dyn Any + Send + Sync>;

/// What a role gets from its node.
#[derive(Clone, Debug)]
pub struct RoleContext {
    /// The name of the node and its host.
    pub name: NodeName,
    /// The node's data directory, where the role may keep files that start with its name. `None` if
    /// the node has none.
    pub data_dir: Option<PathBuf>,
    /// The addresses at which other nodes reach this one.
    pub addresses: Vec<IpAddr>,
    /// Publishes sections of the host's config.
    pub publisher: Publisher,
    /// Shows lasting problems of the role to operators.
    pub problems: ProblemReporter,
}

/// Shows lasting problems of a role to operators: in `hivemind problems`, the status and the
/// metrics. Cheap to clone.
#[derive(Clone)]
pub struct ProblemReporter(Arc<dyn Fn(Vec<Symptom>) + Send + Sync>);

impl ProblemReporter {
    /// Creates a reporter that calls `report`.
    pub fn new(report: impl Fn(Vec<String>) + Send + Sync + 'static) -> Self {
        ProblemReporter::of_symptoms(move |symptoms| {
            report(
                symptoms
                    .into_iter()
                    .map(|symptom| symptom.message)
                    .collect(),
            )
        })
    }

    /// Replaces the problems of the role. Each text says what is wrong and what to do, and stays
    /// the same while the problem lasts.
    pub fn set(&self, problems: Vec<String>) {
        self.report(
            problems
                .into_iter()
                .map(|message| Symptom::of_text(ProblemKind::Role, message))
                .collect(),
        );
    }

    /// Like [`ProblemReporter::set`], but all texts describe the one problem `name` of this host,
    /// so they may change.
    pub fn set_named(&self, name: &str, texts: impl IntoIterator<Item = String>) {
        self.report(
            texts
                .into_iter()
                .map(|message| Symptom::new(ProblemKind::Role, name, message))
                .collect(),
        );
    }
}

/// What the node and the built-in roles need.
#[doc(hidden)]
impl ProblemReporter {
    /// Like [`ProblemReporter::new`], but `report` also gets the ids and severities.
    pub fn of_symptoms(report: impl Fn(Vec<Symptom>) + Send + Sync + 'static) -> Self {
        ProblemReporter(Arc::new(report))
    }

    /// Replaces the problems of the role.
    pub fn report(&self, symptoms: Vec<Symptom>) {
        (self.0)(symptoms);
    }
}

impl std::fmt::Debug for ProblemReporter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ProblemReporter")
    }
}

type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;
type PublishFuture = BoxFuture<'static, Result<Seq, PublishSectionsError>>;

/// Publishes sections of the host's config. Cheap to clone, and usable from any task.
#[derive(Clone)]
pub struct Publisher(Arc<dyn Fn(Vec<Section>) -> PublishFuture + Send + Sync>);

/// Why sections were not published.
#[derive(Debug, Error)]
pub enum PublishSectionsError {
    /// The node has stopped.
    #[error("the node has stopped")]
    Stopped,
    /// The sections are too large, or the role does not declare their kinds.
    #[error(transparent)]
    Refused(Box<dyn Error + Send + Sync>),
}

impl Publisher {
    /// Creates a publisher that calls `publish`.
    pub fn new<F>(publish: impl Fn(Vec<Section>) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<Seq, PublishSectionsError>> + Send + 'static,
    {
        Publisher(Arc::new(move |sections| Box::pin(publish(sections))))
    }

    /// Replaces the host's sections of these kinds, and returns the version of its config. A
    /// section with an empty body is removed. When this returns, the config is stored on this node,
    /// and spreads to the subscribers. Waits until the node runs.
    ///
    /// # Errors
    /// [`PublishSectionsError`].
    pub async fn publish(&self, sections: Vec<Section>) -> Result<Seq, PublishSectionsError> {
        self.0(sections).await
    }
}

impl std::fmt::Debug for Publisher {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Publisher")
    }
}

/// A metric of a role, in the style of Prometheus. It is a counter if its name ends with `_total`,
/// otherwise a gauge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Metric {
    /// The name: `hivemind_<role>_…`.
    pub name: &'static str,
    /// What it measures.
    pub help: &'static str,
    /// The current value.
    pub value: u64,
}

/// Reads the metrics of a role at any time.
#[derive(Clone, Default)]
pub struct MetricsReader(Option<Arc<dyn Fn() -> Vec<Metric> + Send + Sync>>);

impl MetricsReader {
    /// Creates a reader that calls `read`.
    pub fn new(read: impl Fn() -> Vec<Metric> + Send + Sync + 'static) -> Self {
        MetricsReader(Some(Arc::new(read)))
    }

    /// The current metrics.
    pub fn read(&self) -> Vec<Metric> {
        self.0.as_ref().map(|read| read()).unwrap_or_default()
    }
}

impl std::fmt::Debug for MetricsReader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.read()).finish()
    }
}

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Check {
    /// How serious the result is.
    pub status: CheckStatus,
    /// What was found and, if it is a problem, what to do.
    pub message: String,
}

/// How serious the result of a check is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum CheckStatus {
    /// No problem.
    Ok,
    /// It works, but may fail soon, or it could not be checked.
    Warn,
    /// It does not work.
    Fail,
}

/// An [`Apply`] with its types erased.
pub trait AnyApply: Send {
    /// [`Apply::start`].
    fn start(&mut self, node: RoleContext) -> BoxFuture<'_, Result<(), BoxError>>;
    /// [`Apply::apply`]. The state must be of the role's type.
    fn apply(&mut self, desired: AnyDesiredState) -> BoxFuture<'_, Result<(), BoxError>>;
    /// [`Apply::stop`].
    fn stop(&mut self) -> BoxFuture<'_, ()>;
    /// [`Apply::metrics`].
    fn metrics(&self) -> MetricsReader;
    /// [`Apply::handle`].
    fn handle(&self) -> Option<RoleHandle>;
    /// [`Apply::check`].
    fn check(&self, is_running: bool) -> Vec<Check>;
}

/// An error of a role.
pub type BoxError = Box<dyn Error + Send + Sync>;

pub(super) struct TypedApply<D, A> {
    apply: A,
    desired: PhantomData<fn(D)>,
}

impl<D, A> TypedApply<D, A> {
    pub(super) fn new(apply: A) -> Self {
        TypedApply {
            apply,
            desired: PhantomData,
        }
    }
}

impl<D: Send + Sync + 'static, A: Apply<D>> AnyApply for TypedApply<D, A> {
    fn start(&mut self, node: RoleContext) -> BoxFuture<'_, Result<(), BoxError>> {
        Box::pin(async move { Ok(self.apply.start(node).await?) })
    }

    fn apply(&mut self, desired: AnyDesiredState) -> BoxFuture<'_, Result<(), BoxError>> {
        let desired = desired
            .downcast::<D>()
            .expect("a role and its `Apply` are installed with the same type");
        Box::pin(async move { Ok(self.apply.apply(desired).await?) })
    }

    fn stop(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(self.apply.stop())
    }

    fn metrics(&self) -> MetricsReader {
        self.apply.metrics()
    }

    fn handle(&self) -> Option<RoleHandle> {
        self.apply.handle()
    }

    fn check(&self, is_running: bool) -> Vec<Check> {
        self.apply.check(is_running)
    }
}
