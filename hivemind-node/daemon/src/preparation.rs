//! What happens before the node starts: the daemon finds its name and addresses, and joins the cluster if it has a token.
//!
//! It waits for all that a boot or a provisioning tool may bring later: the network, a host name, a valid token, the voters.

use std::path::Path;
use std::time::Duration;

use hivemind_core::printable::Printable;
use hivemind_core::role::SettingValue;
use hivemind_runtime::enroll::{EnrollError, JoinToken, enroll, has_certificate};
use tokio::time::{Instant, sleep};

use crate::error::DaemonError;
use crate::roles::HOST_ROLE;
use crate::sd_notify::ServiceNotifier;
use crate::settings_file::{Assignment, EffectiveSettings, NodeSettings, SettingsSources, settings_template};

/// The time between two looks at the machine and its files.
const INTERVAL: Duration = Duration::from_millis(500);
/// A token that the cluster has refused is tried again after this time. An operator may have freed the name meanwhile.
const REFUSAL_DELAY: Duration = Duration::from_secs(30);

/// The result of one attempt.
enum Attempt {
    Ready(Box<EffectiveSettings>),
    /// What is missing, and what to do.
    Waiting(String),
}

/// A token that the cluster has refused.
struct Refused {
    token: String,
    /// The cluster may accept another name, or other roles.
    settings: NodeSettings,
    reason: String,
    at: Instant,
}

/// Returns when the node can start with the settings. Cancel safe.
pub(super) async fn prepare(config: &Path, notifier: &ServiceNotifier) -> Result<EffectiveSettings, DaemonError> {
    let (mut shown, mut refused) = (String::new(), None);
    loop {
        match attempt(config, &mut refused).await? {
            Attempt::Ready(settings) => return Ok(*settings),
            Attempt::Waiting(reason) if reason == shown => {}
            Attempt::Waiting(reason) => {
                tracing::warn!("cannot start yet, and waits: {reason}");
                notifier.send(&format!("STATUS=Waiting: {}\nREADY=1", Printable(&reason)));
                shown = reason;
            }
        }
        sleep(INTERVAL).await;
    }
}

async fn attempt(config: &Path, refused: &mut Option<Refused>) -> Result<Attempt, DaemonError> {
    let mut sources = SettingsSources::read(config)?;
    let loaded = EffectiveSettings::of(&sources)?;
    let (data_dir, token_file) = (&loaded.settings.data_dir, &loaded.token_file);
    let has_token = sources.origin_of("token_file").is_some() || token_file.exists();
    let identity = hivemind_storage::read_identity(data_dir);
    // A crash may have come between the certificate and the options. A repeated join does not use the token up.
    let is_admitted = has_certificate(data_dir) && loaded.is_kept();
    if !has_token || is_admitted || !matches!(identity, Ok(None | Some((None, _)))) {
        // Leaves the folder as it is, so that `hivemind init` accepts it.
        if matches!(identity, Ok(None)) && !has_certificate(data_dir) {
            return Err(DaemonError::NotJoined);
        }
        return Ok(loaded.complete().map_or_else(|missing| Attempt::Waiting(missing.to_string()), |ready| Attempt::Ready(Box::new(ready))));
    }
    let token = match JoinToken::read(token_file) {
        Ok(token) => token,
        Err(error) => return Ok(Attempt::Waiting(error.to_string())),
    };
    let is_unchanged = |refused: &Refused| refused.token == token.line() && refused.settings == loaded.settings;
    if let Some(refused) = refused.as_ref().filter(|refused| is_unchanged(refused) && refused.at.elapsed() < REFUSAL_DELAY) {
        return Ok(Attempt::Waiting(refused.reason.clone()));
    }
    // As with `hivemind join`.
    let needs_role = !sources.has_config() && loaded.settings.roles.is_empty() && !loaded.settings.voter;
    let options = Vec::from_iter(needs_role.then(|| Assignment::role(HOST_ROLE)));
    options.iter().for_each(|option| sources.set(option.clone()));
    sources.peers = token.addresses().to_vec();
    let new = match EffectiveSettings::of(&sources)?.complete() {
        Ok(new) => new,
        Err(missing) => return Ok(Attempt::Waiting(missing.to_string())),
    };
    let settings = &new.settings;
    match enroll(&settings.data_dir, &token, &settings.name, &settings.role_specs(), settings.voter).await {
        Ok(_) => {}
        Err(EnrollError::Storage(error)) => return Err(hivemind_runtime::NodeStartError::from(error).into()),
        Err(error @ (EnrollError::Refused(_) | EnrollError::OtherCa { .. })) => {
            let reason = format!("{}: {}. The daemon reads the file again when it changes", token_file.display(), Printable(&error));
            *refused = Some(Refused { token: token.line(), settings: loaded.settings.clone(), reason: reason.clone(), at: Instant::now() });
            return Ok(Attempt::Waiting(reason));
        }
        Err(error) => return Ok(Attempt::Waiting(format!("{}: {}", token_file.display(), Printable(&error)))),
    }
    if let Err(reason) = new.keep_with_options(&options) {
        return Ok(Attempt::Waiting(reason));
    }
    if !sources.has_config() {
        // With it, the daemon also starts after the token file is deleted. The folder may be read-only.
        let _ = hivemind_atomic_file::replace_with_mode(config, settings_template::<&str>(&[]).as_bytes(), 0o644);
    }
    for folder in settings.roles.values().filter_map(|role| role.get("folder", SettingValue::path).ok()) {
        // The role reports a missing folder.
        let _ = std::fs::create_dir_all(folder);
    }
    tracing::info!(name = %settings.name, token_file = %token_file.display(), "the cluster has admitted this host");
    Ok(Attempt::Ready(Box::new(EffectiveSettings::load(config)?.complete()?)))
}
