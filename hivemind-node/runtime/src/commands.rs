//! The methods of a host, and who may use them.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;

use hivemind_core::runs::{AllowRule, allowed_keys};
use hivemind_core::wire::host_selector::MethodDescription;
use hivemind_core::wire::run::{MethodName, RunId, SHELL_COMMAND};
use tokio::sync::mpsc;

/// The maximum number of methods that a host describes.
const MAX_DESCRIBED: usize = 64;
/// The maximum length of a summary in characters.
const MAX_SUMMARY: usize = 100;

pub(crate) type Handler =
    Arc<dyn Fn(Call) -> Pin<Box<dyn Future<Output = i32> + Send>> + Send + Sync>;

/// Which commands a host runs. By default, it refuses all.
#[derive(Clone, Default)]
pub struct Commands {
    /// Which signing keys may run what.
    pub allow: Vec<AllowRule>,
    /// The labels by which runs select this host.
    pub labels: Vec<String>,
    /// The directory whose executables are methods.
    pub(crate) folder: Option<PathBuf>,
    /// The socket of the root service. It runs the commands if it exists and `allow` is empty.
    pub service: Option<PathBuf>,
    handlers: BTreeMap<MethodName, (String, Handler)>,
}

/// One command for a handler.
#[derive(Debug)]
#[non_exhaustive]
pub struct Call {
    /// The run that calls the method.
    pub id: RunId,
    /// What the command is about.
    pub domain: MethodName,
    /// The arguments that the sender has chosen.
    pub arguments: Vec<String>,
    /// The file of the run, with a verified hash. It is deleted when the handler ends.
    pub file: Option<PathBuf>,
    /// In a rollout with [`is_per_instance`](hivemind_core::wire::run::Rollout::is_per_instance): the
    /// id of the instance to change, and its port or 0.
    pub instance: Option<(String, u16)>,
    /// In a rollout: the name of its release.
    pub release: Option<String>,
    pub(crate) output: mpsc::Sender<Vec<u8>>,
}

impl Call {
    /// Adds to the output, which the sender of the run can read.
    pub async fn print(&self, bytes: impl Into<Vec<u8>>) {
        // An error means that the output has reached its limit, and that the handler is stopped.
        let _ = self.output.send(bytes.into()).await;
    }
}

/// What handles a command.
#[derive(Clone)]
pub(crate) enum Method {
    ShellCommand,
    Executable(PathBuf),
    Handler(Handler),
}

impl Commands {
    /// Allows a signing key to use a method. `shellcommand` lets it run any program as the user of
    /// this process.
    #[must_use]
    pub fn allow(mut self, rule: AllowRule) -> Self {
        self.allow.push(rule);
        self
    }

    /// Adds a label, by which senders can select this host.
    #[must_use]
    pub fn label(mut self, label: &str) -> Self {
        self.labels.push(label.to_owned());
        self
    }

    /// Makes each executable in this directory a method with its name. No other user than root and
    /// this one may be able to change them.
    #[must_use]
    pub fn methods_in(self, folder: impl Into<PathBuf>) -> Self {
        Commands {
            folder: Some(folder.into()),
            ..self
        }
    }

    /// Adds a method. The handler returns the exit status. Its future is dropped if the run is
    /// cancelled, or reaches its timeout.
    ///
    /// # Panics
    /// The name is not a valid [`MethodName`].
    #[must_use]
    pub fn method<F>(
        mut self,
        name: &str,
        summary: &str,
        handler: impl Fn(Call) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = i32> + Send + 'static,
    {
        let name = MethodName::new(name)
            .expect("the name of a method has 1 to 32 characters of a-z, 0-9, - and _");
        self.handlers.insert(
            name,
            (
                summary.to_owned(),
                Arc::new(move |call| Box::pin(handler(call))),
            ),
        );
        self
    }

    /// The method with this name.
    pub(crate) fn find(&self, name: &MethodName) -> Option<Method> {
        match self.handlers.get(name) {
            Some((_, handler)) => Some(Method::Handler(Arc::clone(handler))),
            None if name.as_str() == SHELL_COMMAND => Some(Method::ShellCommand),
            None => self
                .folder
                .as_ref()
                .map(|folder| folder.join(name.as_str()))
                .filter(|path| path.is_file())
                .map(Method::Executable),
        }
    }

    /// The methods that exist, and that at least one key may use.
    pub(crate) fn describe(&self) -> BTreeMap<String, MethodDescription> {
        if self.allow.is_empty() {
            return BTreeMap::new();
        }
        let files = self
            .folder
            .iter()
            .filter_map(|folder| fs::read_dir(folder).ok())
            .flatten()
            .flatten();
        let names = files
            .filter_map(|file| file.file_name().into_string().ok())
            .chain([SHELL_COMMAND.to_owned()]);
        let describe = |name: MethodName| {
            let keys: Vec<_> = allowed_keys(&self.allow, &name).collect();
            // No key may run this method, so it is not offered.
            if keys.is_empty() {
                return None;
            }
            let summary = match self.find(&name)? {
                Method::ShellCommand => "Runs any program".to_owned(),
                Method::Executable(path) => first_comment(&path).unwrap_or_default(),
                Method::Handler(_) => self.handlers.get(&name)?.0.clone(),
            };
            Some((
                name.to_string(),
                MethodDescription {
                    summary: summary.chars().take(MAX_SUMMARY).collect(),
                    keys,
                },
            ))
        };
        let names = self
            .handlers
            .keys()
            .cloned()
            .chain(names.filter_map(|name| MethodName::new(&name).ok()));
        names.filter_map(describe).take(MAX_DESCRIBED).collect()
    }
}

/// The comment in the second line of a script.
fn first_comment(path: &Path) -> Option<String> {
    let mut start = Vec::new();
    File::open(path)
        .ok()?
        .take(512)
        .read_to_end(&mut start)
        .ok()?;
    let start = String::from_utf8_lossy(&start);
    Some(
        start
            .strip_prefix("#!")?
            .lines()
            .nth(1)?
            .strip_prefix('#')?
            .trim()
            .to_owned(),
    )
}

impl fmt::Debug for Commands {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Commands")
            .field("allow", &self.allow)
            .field("handlers", &self.handlers.keys())
            .finish_non_exhaustive()
    }
}
