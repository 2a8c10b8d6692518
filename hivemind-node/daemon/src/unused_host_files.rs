//! Notices host files that the node does not read: it lacks the role `host`, such as a voter after a
//! plain `init`, or their names have another extension.

use std::convert::Infallible;
use std::path::Path;
use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_core::{ProblemSeverity, Symptom};
use hivemind_runtime::NodeHandle;
use tokio::time::sleep;

use crate::mistaken_files::mistaken_files;
use crate::roles::{HOST_ROLE, is_host_file};
use crate::settings_file::{DEFAULT_CONFIG, NodeSettings};

const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// `hivemind check` lists all files.
const MAX_NOTICES: usize = 3;

/// Says how to publish the files in `hosts.d` beside `config`, if the node ignores them.
pub async fn unused_host_files(config: &Path, settings: &NodeSettings) -> Option<String> {
    let config = std::path::absolute(config).ok()?;
    let directory = config.with_file_name("hosts.d");
    if settings.roles.contains_key(HOST_ROLE) || !has_host_files(&directory).await {
        return None;
    }
    let mut addition = "`[roles.host]`".to_owned();
    if config.parent() != Path::new(DEFAULT_CONFIG).parent() {
        addition += &format!(" and `folder = \"{}\"`", directory.display());
    }
    Some(format!(
        "the service files in {} are unused, because this node lacks the role host; to publish \
         them, append {addition} to {}, and restart the daemon",
        directory.display(),
        config.display()
    ))
}

/// A missing or unreadable directory has none: the node does not need it.
async fn has_host_files(directory: &Path) -> bool {
    let Ok(mut entries) = tokio::fs::read_dir(directory).await else {
        return false;
    };
    while let Ok(Some(entry)) = entries.next_entry().await {
        if is_host_file(&entry.path()) {
            return true;
        }
    }
    false
}

/// Keeps the notice in `hivemind problems` up to date.
pub(crate) async fn report(
    node: &NodeHandle,
    config: &Path,
    settings: &NodeSettings,
) -> Infallible {
    let directory = settings.host_files_directory();
    loop {
        let messages = match &directory {
            Some(directory) => mistaken_files(directory),
            None => Vec::from_iter(unused_host_files(config, settings).await),
        };
        let notice = |message| {
            Symptom::new(ProblemKind::Role, "unused-host-files", message)
                .with_severity(ProblemSeverity::Notice)
        };
        let notices = messages.into_iter().take(MAX_NOTICES).map(notice);
        node.report_symptoms("unused host files", notices.collect());
        sleep(POLL_INTERVAL).await;
    }
}
