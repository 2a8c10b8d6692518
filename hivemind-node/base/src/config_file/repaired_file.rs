//! A file that gets its content back if another program removes or changes it.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use crate::supervisor::ProblemSources;
use hivemind_types::role::ProblemReporter;
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::config_file::{ConfigFile, InstallError, Installed};

/// The time between two looks at the file.
const INTERVAL: Duration = Duration::from_secs(5);

/// The file, and its content if the last installation has succeeded.
type State = Mutex<(ConfigFile, Option<Vec<u8>>)>;

/// The [`ConfigFile`] of a role. Between [`start`](Self::start) and [`stop`](Self::stop), its last
/// content is installed again if it is lost.
#[derive(Debug)]
pub struct RepairedFile {
    state: Arc<State>,
    repairs: JoinSet<()>,
}

impl RepairedFile {
    /// Nothing is written yet.
    pub fn new(file: ConfigFile) -> Self {
        RepairedFile {
            state: Arc::new(Mutex::new((file, None))),
            repairs: JoinSet::new(),
        }
    }

    /// Starts to look at the file. `hivemind problems` reports a failed repair. Returns the
    /// reporter for the role's other problems.
    pub fn start(&mut self, problems: ProblemReporter) -> ProblemReporter {
        let sources = ProblemSources::new(problems);
        let state = Arc::clone(&self.state);
        let mut supervisor = sources.supervisor("repairs a generated file");
        let problems = sources.source();
        self.repairs.spawn(async move {
            while supervisor
                .must_restart(repair(&state, &problems), pending::<()>())
                .await
            {}
        });
        sources.source()
    }

    /// Like [`ConfigFile::install`].
    ///
    /// # Errors
    /// [`InstallError`].
    pub async fn install(
        &mut self,
        content: impl Into<Vec<u8>>,
    ) -> Result<Installed, InstallError> {
        let content = content.into();
        let (file, installed) = &mut *self.state.lock().await;
        *installed = None;
        file.install(content.clone())
            .await
            .inspect(|_| *installed = Some(content))
    }

    /// Ends the repairs. The file stays.
    pub async fn stop(&mut self) {
        self.repairs.shutdown().await;
    }
}

async fn repair(state: &State, problems: &ProblemReporter) {
    loop {
        sleep(INTERVAL).await;
        let error = match &mut *state.lock().await {
            (file, Some(content)) => file.install(content.clone()).await.err(),
            (_, None) => None,
        };
        problems.set_named("apply", error.iter().map(ToString::to_string));
    }
}
