//! What happens before the node starts: the daemon finds its name and addresses, and joins the
//! cluster if it has a token.
//!
//! It waits for all that a boot or a provisioning tool may bring later: the network, a host name, a
//! valid token, the voters.

use std::path::Path;
use std::time::Duration;

use hivemind_core::printable::Printable;
use hivemind_core::role::SettingValue;
use hivemind_core::wire::command::Refusal;
use hivemind_runtime::NodeStartError;
use hivemind_runtime::enroll::{
    EnrollError, JoinToken, enroll, has_certificate, is_ephemeral, take_part_in_founding,
};
use tokio::time::{Instant, sleep};

use crate::error::DaemonError;
use crate::joining::{Contacts, lacks_voter_role};
use crate::roles::{HOST_ROLE, VOTER_ROLE};
use crate::sd_notify::ServiceNotifier;
use crate::settings_file::{
    Assignment, EffectiveSettings, NodeSettings, SERVICE_SOCKET, SettingsSources, settings_template,
};
use crate::settings_reload::RunningSettings;

/// The time between two looks at the machine and its files.
const INTERVAL: Duration = Duration::from_millis(500);
/// A token that the cluster has refused is tried again after this time. An operator may have freed
/// the name meanwhile.
const REFUSAL_DELAY: Duration = Duration::from_secs(30);
/// The same for an ephemeral host that waits for a name or a use of its token. The cluster frees
/// both automatically.
const VACANCY_DELAY: Duration = Duration::from_secs(3);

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
    retry_at: Instant,
}

impl Refused {
    fn new(token: &JoinToken, loaded: &EffectiveSettings, error: &EnrollError) -> Self {
        let vacancy = awaited_vacancy(token, error);
        let delay = if vacancy.is_some() {
            VACANCY_DELAY
        } else {
            REFUSAL_DELAY
        };
        let reason = vacancy.unwrap_or_else(|| {
            format!(
                "{}: {}. The daemon reads the file again when it changes",
                loaded.token_file.display(),
                Printable(error)
            )
        });
        Refused {
            token: token.line(),
            settings: loaded.settings.clone(),
            reason,
            retry_at: Instant::now() + delay,
        }
    }
}

/// Returns when the node can start with the settings. `former` are those of its last run in this
/// process. Cancel safe.
pub(super) async fn prepare(
    config: &Path,
    former: Option<&RunningSettings>,
    notifier: &ServiceNotifier,
) -> Result<EffectiveSettings, DaemonError> {
    let mut shown = String::new();
    let mut refused = None;
    loop {
        let sources = match former {
            Some(former) => former.sources_for_next_start(),
            None => SettingsSources::read(config)?,
        };
        match attempt(config, sources, &mut refused).await? {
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

async fn attempt(
    config: &Path,
    sources: SettingsSources,
    refused: &mut Option<Refused>,
) -> Result<Attempt, DaemonError> {
    let loaded = EffectiveSettings::of(&sources)?;
    let data_dir = &loaded.settings.data_dir;
    let token_file = &loaded.token_file;
    let has_token = sources.origin_of("token_file").is_some() || token_file.exists();
    let identity = hivemind_storage::read_identity(data_dir);
    // A crash may have come between the certificate and the options. A repeated join does not use
    // the token up.
    let is_admitted = has_certificate(data_dir) && loaded.is_kept();
    // An ephemeral host loses its certificate when it leaves or is forgotten.
    let is_returning = is_ephemeral(data_dir) && !has_certificate(data_dir);
    let may_enroll = is_returning || matches!(identity, Ok(None | Some((None, _))));
    if !has_token || is_admitted || !may_enroll {
        // Leaves the directory as it is, so that `hivemind init` accepts it.
        if matches!(identity, Ok(None)) && !has_certificate(data_dir) {
            return Err(DaemonError::NotJoined);
        }
        return Ok(loaded.complete().map_or_else(
            |missing| Attempt::Waiting(missing.to_string()),
            |ready| Attempt::Ready(Box::new(ready)),
        ));
    }
    let token = match JoinToken::read(token_file) {
        Ok(token) => token,
        Err(error) => return Ok(Attempt::Waiting(error.to_string())),
    };
    if let Err(error) = token.check_site(loaded.site.as_ref()) {
        return Ok(Attempt::Waiting(format!(
            "{}: {error}",
            token_file.display()
        )));
    }
    let is_unchanged =
        |refused: &Refused| refused.token == token.line() && refused.settings == loaded.settings;
    if let Some(refused) = refused
        .as_ref()
        .filter(|refused| is_unchanged(refused) && Instant::now() < refused.retry_at)
    {
        return Ok(Attempt::Waiting(refused.reason.clone()));
    }
    join(config, sources, &loaded, token, refused).await
}

/// Enrolls this host with `token`, and saves its settings. Records a refusal in `refused`.
async fn join(
    config: &Path,
    mut sources: SettingsSources,
    loaded: &EffectiveSettings,
    token: JoinToken,
    refused: &mut Option<Refused>,
) -> Result<Attempt, DaemonError> {
    let token_file = &loaded.token_file;
    let contacts = Contacts::resolve(token.clone(), &loaded.settings.seeds).await;
    sources.peers.clone_from(&contacts.peers);
    let is_founder = match found_cluster(&sources, &token).await? {
        Ok(is_founder) => is_founder,
        Err(reason) => return Ok(Attempt::Waiting(with_unresolved(reason, &contacts))),
    };
    // New options would replace the options of an earlier join.
    let mut options = if loaded.is_kept() {
        Vec::new()
    } else {
        default_options(&sources, &loaded.settings, &token, is_founder)
    };
    let voter_role = Assignment::role(VOTER_ROLE);
    let (new, enrolled) = loop {
        let mut with_options = sources.clone();
        for option in &options {
            with_options.set(option.clone());
        }
        let new = match EffectiveSettings::of(&with_options)?.complete() {
            Ok(new) => new,
            Err(missing) => {
                return Ok(Attempt::Waiting(with_unresolved(
                    missing.to_string(),
                    &contacts,
                )));
            }
        };
        if is_founder {
            break (new, Ok(()));
        }
        let settings = &new.settings;
        match enroll(
            &settings.data_dir,
            &contacts.token,
            &settings.name,
            &settings.role_specs(),
            settings.voter && !token.is_bootstrap(),
        )
        .await
        {
            Err(error) if lacks_voter_role(&error) && options.contains(&voter_role) => {
                options.retain(|option| *option != voter_role)
            }
            enrolled => break (new, enrolled.map(drop)),
        }
    };
    let settings = &new.settings;
    match enrolled {
        Ok(()) => {}
        Err(EnrollError::Storage(error)) => {
            return Err(NodeStartError::from(error).into());
        }
        Err(error @ (EnrollError::Refused(_) | EnrollError::OtherCa { .. })) => {
            let reason = refused
                .insert(Refused::new(&token, loaded, &error))
                .reason
                .clone();
            return Ok(Attempt::Waiting(reason));
        }
        Err(error) => {
            return Ok(Attempt::Waiting(with_unresolved(
                format!("{}: {}", token_file.display(), Printable(&error)),
                &contacts,
            )));
        }
    }
    if let Err(reason) = new.keep_with_options(&options) {
        return Ok(Attempt::Waiting(reason));
    }
    create_default_files(config, &sources, settings);
    tracing::info!(name = %settings.name, token_file = %token_file.display(), "the cluster has admitted this host");
    Ok(Attempt::Ready(Box::new(
        EffectiveSettings::load(config)?.complete()?,
    )))
}

/// Returns whether this host has founded the cluster of a bootstrap token, or what it waits for.
async fn found_cluster(
    sources: &SettingsSources,
    token: &JoinToken,
) -> Result<Result<bool, String>, DaemonError> {
    if !token.is_bootstrap() {
        return Ok(Ok(false));
    }
    let settings = match EffectiveSettings::of(sources)?.complete() {
        Ok(complete) => complete.settings,
        Err(missing) => return Ok(Err(missing.to_string())),
    };
    let NodeSettings {
        data_dir,
        name,
        listen,
        seeds,
        ..
    } = &settings;
    match take_part_in_founding(data_dir, token, name, *listen, seeds).await {
        Err(EnrollError::Storage(error)) => Err(NodeStartError::from(error).into()),
        result => Ok(result.map_err(|error| Printable(&error).to_string())),
    }
}

/// Creates the settings file and the directories of the roles, if possible.
fn create_default_files(config: &Path, sources: &SettingsSources, settings: &NodeSettings) {
    if !sources.has_config() && !sources.keeps_options_in_data_dir() {
        // With it, the daemon also starts after the token file is deleted. The directory may be
        // read-only.
        let template = settings_template::<&str>(&[]);
        let written =
            hivemind_base::atomic_file::replace_with_mode(config, template.as_bytes(), 0o644);
        if let Err(error) = written {
            tracing::debug!(path = %config.display(), %error, "cannot create the settings file");
        }
    }
    for folder in settings
        .roles
        .values()
        .filter_map(|role| role.get("folder", SettingValue::path).ok())
    {
        // The role reports a missing directory.
        let _ = std::fs::create_dir_all(folder);
    }
}

/// What `hivemind join` would add to the settings.
fn default_options(
    sources: &SettingsSources,
    settings: &NodeSettings,
    token: &JoinToken,
    is_founder: bool,
) -> Vec<Assignment> {
    let mut options = Vec::new();
    if let Some(site) = token.site()
        && sources.origin_of("site").is_none()
    {
        options.push(Assignment::new("site", site.as_str()));
    }
    if is_founder && sources.origin_of("voter").is_none() {
        options.push(Assignment::new("voter", true));
    }
    if settings.roles.is_empty() && (settings.voter || is_founder) {
        options.push(Assignment::role(VOTER_ROLE));
    } else if settings.roles.is_empty() && !sources.has_edited_config() {
        options.push(Assignment::role(HOST_ROLE));
    }
    // systemd names the directory that it has created for the service.
    let is_service = std::env::var_os("RUNTIME_DIRECTORY")
        .is_some_and(|folder| Path::new(SERVICE_SOCKET).parent() == Some(folder.as_ref()));
    if is_service && sources.origin_of("http.socket").is_none() {
        options.push(Assignment::new("http.socket", SERVICE_SOCKET));
    }
    options
}

/// Adds the seeds without an address to the reason for waiting, because they may be its cause.
fn with_unresolved(reason: String, contacts: &Contacts) -> String {
    if contacts.unresolved.is_empty() {
        reason
    } else {
        format!("{}; {reason}", contacts.unresolved.join("; "))
    }
}

/// What an ephemeral host waits for, if the cluster may admit it later without an operator.
fn awaited_vacancy(token: &JoinToken, error: &EnrollError) -> Option<String> {
    match error {
        _ if !token.is_ephemeral() => None,
        EnrollError::Refused(Refusal::NameInUse { name, .. }) => Some(format!(
            "another host has the name {name}; this one gets it if that host is ephemeral and stays down"
        )),
        EnrollError::Refused(Refusal::TokenUsedUp) => {
            Some("the join token has all the hosts that it admits at a time".to_owned())
        }
        _ => None,
    }
}
