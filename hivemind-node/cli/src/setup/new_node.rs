//! Determines the settings of a new node, stores them, and starts its daemon. Used by `init`,
//! `join` and `restore`.
//!
//! The options become a new `node.toml`. If that file exists, it stays as it is, and the data
//! directory keeps the options that add to it.

use std::fs::{self, File, OpenOptions};
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_api::model::{Phase, Status, VotingStatus};
use hivemind_api::registry::hide_password;
use hivemind_core::role::{CheckStatus, SettingValue};
use hivemind_core::wire::site::SiteName;
use hivemind_daemon::roles::{VOTER_ROLE, is_own_address};
use hivemind_daemon::settings_file::{
    AddressChoice, Assignment, EffectiveSettings, NodeSettings, SettingsSources, settings_template,
};
use hivemind_daemon::unused_host_files;
use rustix::fs::{Access, AtFlags, CWD, accessat};
use rustix::io::Errno;
use tokio::time::{sleep, timeout};

use super::installed_service::InstalledService;
use super::node_options::{Draft, NewNodeArgs, NewNodeOptions, absolute};
use super::site_check::check_site;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::stop_signals;
use crate::terminal::printer::Printer;

/// How long to wait for a started service, so that the next command finds it.
const START_TIMEOUT: Duration = Duration::from_secs(10);
/// Ends the error for a path to which this user cannot write.
const NEEDS_ROOT: &str =
    "; try again with sudo, or choose paths of your own with both --config and --data-dir";

/// A node whose settings are complete, but maybe not written yet.
pub(crate) struct NewNode {
    effective: EffectiveSettings,
    config: PathBuf,
    /// The text of the settings file to write. `None` if the file exists, or would be lost with its
    /// container.
    text: Option<String>,
    /// Whether an option contains a password.
    has_password: bool,
    /// The options for the data directory.
    kept: Vec<Assignment>,
    /// The installed service, if it will run the node.
    service: Option<InstalledService>,
    /// Whether the node has the role `observer` only because it is a voter.
    pub(super) observes_by_default: bool,
}

impl NewNode {
    /// Combines the options with the settings files. For a new `node.toml`, creates the directories
    /// that the roles read, such as the directory of host files.
    pub(crate) fn prepare(
        config: &Path,
        args: &NewNodeArgs,
        options: &NewNodeOptions<'_>,
        printer: &Printer,
    ) -> Result<Self, CliError> {
        let config = absolute(config)?;
        let mut draft = Draft {
            sources: SettingsSources::read_optional(&config)?,
            added: Vec::new(),
        };
        let is_new = !draft.sources.has_config();
        draft.sources.peers = options.members.to_vec();
        let has_named_roles = !args.roles.is_empty() || !draft.sources.roles().is_empty();
        draft.add_roles(args, options)?;
        let repeated = draft.add_given(args, options)?;
        if is_new {
            draft.add(Assignment::list("seeds", options.seeds));
            draft.add(Assignment::list("regions", &options.default_regions));
            if let Some(site) = &options.default_site {
                draft.add(Assignment::new("site", site.as_str()));
            }
        }
        let given = EffectiveSettings::of(&draft.sources)?.complete()?;
        let settings = &given.settings;
        check_permission(&settings.data_dir)?;
        if is_new && !draft.sources.keeps_options_in_data_dir() {
            check_permission(&config)?;
        }
        hivemind_storage::refuse_newer_data(&settings.data_dir).map_err(CliError::refused)?;
        repeated
            .iter()
            .try_for_each(|option| draft.check_agreement(&given, option))?;
        let service = if args.foreground {
            None
        } else {
            InstalledService::detect(&config, &settings.data_dir)
        };
        let has_default_roles =
            args.roles.is_empty() && draft.added.iter().any(|added| added.value.is_none());
        // A host that joins again without options keeps its former ones.
        let gets_defaults = is_new || !draft.added.is_empty() || !given.is_kept();
        let has_kept_roles = settings
            .roles
            .keys()
            .any(|role| role != VOTER_ROLE && !draft.sources.roles().contains(role));
        let observes_by_default = gets_defaults
            && options.may_observe
            && settings.voter
            && !has_named_roles
            && !has_kept_roles;
        if observes_by_default {
            draft.add(Assignment::role(VOTER_ROLE));
        }
        if let Some(socket) = service.as_ref().and_then(InstalledService::socket_path)
            && gets_defaults
        {
            draft.add(Assignment::new("http.socket", socket));
        }
        if is_new {
            draft.complete_new_file(settings, has_default_roles);
        }
        let effective = EffectiveSettings::of(&draft.sources)?.complete()?;
        describe_addresses(&effective.settings, args, printer);
        draft.added.retain(|added| !added.is_default());
        let mut node = NewNode {
            effective,
            config,
            text: None,
            has_password: draft.added.iter().any(has_password),
            kept: draft.added,
            service,
            observes_by_default,
        };
        node.create_role_folders(is_new)?;
        if !is_new {
            printer.note(&format!("using the settings in {}", node.config.display()));
            return Ok(node);
        }
        // A role that the user has not chosen must not prevent a restore.
        check_roles(node.settings(), !has_default_roles, printer)?;
        if !draft.sources.keeps_options_in_data_dir() {
            node.move_options_to_file();
        }
        Ok(node)
    }

    fn create_role_folders(&self, has_new_config: bool) -> Result<(), CliError> {
        for folder in role_folders(self.settings()) {
            // Root may have created /etc/hivemind for an existing file, so that the service's user
            // cannot add a directory there.
            if has_new_config || folder.parent() == self.config.parent() {
                create_folder(&folder, 0o755, self.service.as_ref())?;
            }
        }
        Ok(())
    }

    /// Puts the options into the text of a new `node.toml`, instead of the data directory.
    fn move_options_to_file(&mut self) {
        let value = |added: Assignment| {
            (
                added.path,
                added
                    .value
                    .map(|value| value.to_string())
                    .unwrap_or_default(),
            )
        };
        let values = Vec::from_iter(self.kept.drain(..).map(value));
        self.text = Some(settings_template(&values));
    }

    pub(crate) fn settings(&self) -> &NodeSettings {
        &self.effective.settings
    }

    pub(crate) fn site(&self) -> Option<&SiteName> {
        self.effective.site.as_ref()
    }

    /// Runs `work`, which creates the node's data, as the user that will run the daemon.
    pub(crate) async fn run_as_daemon_user<T: Send>(
        &self,
        work: impl AsyncFnOnce() -> Result<T, CliError> + Send,
    ) -> Result<T, CliError> {
        let work = async || {
            if self.text.is_none() {
                self.check_existing_file()?;
            }
            if self.service.is_some() {
                self.refuse_former_daemon().await?;
            }
            work().await
        };
        let Some(service) = &self.service else {
            return work().await;
        };
        create_folder(&self.settings().data_dir, 0o700, Some(service))?;
        service.take_new_volume()?;
        service.run_as_user(work)
    }

    /// Fails if the service still runs with data that was moved aside. That daemon would write into
    /// the directory of the new node, and systemd would start no other.
    async fn refuse_former_daemon(&self) -> Result<(), CliError> {
        let NodeSettings { data_dir, http, .. } = self.settings();
        if !matches!(hivemind_storage::read_identity(data_dir), Ok(None)) {
            return Ok(());
        }
        let client = ApiClient::for_socket(&http.socket);
        match timeout(START_TIMEOUT, client.get::<Status>("/api/v1/status")).await {
            Ok(Ok(status)) if status.phase == Phase::Member => Err(CliError::Refused(format!(
                "the daemon still runs with the data that was in {}. To give that node up, run \
                 `systemctl stop hivemind`, empty the directory, and retry this command",
                data_dir.display()
            ))),
            _ => Ok(()),
        }
    }

    /// Checks that the daemon can start with the existing settings file. Creates missing
    /// directories that the roles read, without the permissions of root: the service's user may
    /// have written the file.
    fn check_existing_file(&self) -> Result<(), CliError> {
        if let Err(error) = File::open(&self.config)
            && error.kind() != ErrorKind::NotFound
        {
            let message = format!(
                "the daemon's user cannot read {}: {error}; change its permissions",
                self.config.display()
            );
            return Err(CliError::Refused(message));
        }
        role_folders(self.settings())
            .iter()
            .try_for_each(|folder| create_folder(folder, 0o755, None))
    }

    /// Stores the name, the addresses and the options in the data directory. Writes the settings
    /// file, if there is none.
    pub(crate) async fn write_settings(&self) -> Result<(), CliError> {
        self.run_as_daemon_user(async || {
            self.effective
                .keep_with_options(&self.kept)
                .map_err(CliError::Refused)
        })
        .await?;
        let Some(text) = &self.text else {
            return Ok(());
        };
        let path = &self.config;
        let failed = |error: std::io::Error| {
            CliError::Refused(format!(
                "cannot write {}: {error}; check the free space and the permissions of its \
                 directory, or pass --config",
                path.display()
            ))
        };
        create_folder(
            path.parent().unwrap_or(Path::new("/")),
            0o755,
            self.service.as_ref(),
        )?;
        let write = |mut file: File| {
            self.service
                .as_ref()
                .map_or(Ok(()), |service| service.change_owner(&file))?;
            file.write_all(text.as_bytes())
                .and_then(|()| file.sync_all())
        };
        let mode = match (self.has_password, &self.service) {
            (false, _) => 0o666,
            // The CLI reads the file, and the service's group may use the CLI.
            (true, Some(_)) => 0o640,
            (true, None) => 0o600,
        };
        match OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(mode)
            .open(path)
            .and_then(write)
        {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Err(failed(error)),
            Err(error) => {
                // An incomplete file would make the next attempt fail.
                let _ = fs::remove_file(path);
                Err(failed(error))
            }
            Ok(()) => Ok(()),
        }
    }

    /// Runs the daemon in the foreground, starts the installed service, or prints the command that
    /// starts the daemon.
    pub(crate) async fn start(self, foreground: bool, printer: &Printer) -> Result<(), CliError> {
        if let Some(advice) = unused_host_files(&self.config, self.settings()).await {
            printer.note(&advice);
        }
        if foreground {
            stop_signals::leave_to_command();
            return Ok(hivemind_daemon::run(&self.config).await?);
        }
        match &self.service {
            Some(service) => {
                if service.start(printer)?
                    && timeout(START_TIMEOUT, self.wait_for_daemon())
                        .await
                        .is_err()
                {
                    printer.note("the daemon is not ready yet; `hivemind doctor` says why");
                } else if self.site().is_some()
                    && let Some(check) = check_site(self.settings()).await
                {
                    printer.note(&check.message);
                }
                Ok(())
            }
            None => {
                printer.note(&format!(
                    "start the daemon: hivemind-node --config {}",
                    self.config.display()
                ));
                Ok(())
            }
        }
    }

    /// Waits until the daemon is a member, and knows a leader if it votes.
    async fn wait_for_daemon(&self) {
        let client = ApiClient::for_socket(&self.settings().http.socket);
        let is_ready = |status: Status| {
            status.phase == Phase::Member
                && (status.leader.is_some() || status.voting_status != VotingStatus::Voter)
        };
        while !client.get("/api/v1/status").await.is_ok_and(is_ready) {
            sleep(Duration::from_millis(100)).await;
        }
    }
}

fn has_password(option: &Assignment) -> bool {
    let text = option.value.as_ref().map(SettingValue::to_string);
    text.is_some_and(|text| {
        let url = text.trim_matches('"');
        hide_password(url) != url
    })
}

/// Fails if only root could write or create `path`. Otherwise the user would learn that after the
/// cluster is created, or the join token is used. Other errors appear when the path is written.
fn check_permission(path: &Path) -> Result<(), CliError> {
    let Some(existing) = path.ancestors().find(|path| path.exists()) else {
        return Ok(());
    };
    let access = accessat(CWD, existing, Access::WRITE_OK, AtFlags::EACCESS);
    if access == Err(Errno::ACCESS) && !rustix::process::geteuid().is_root() {
        return Err(CliError::Refused(format!(
            "cannot write to {}: permission denied{NEEDS_ROOT}",
            path.display()
        )));
    }
    Ok(())
}

/// Tells the user about addresses that may be wrong.
fn describe_addresses(settings: &NodeSettings, args: &NewNodeArgs, printer: &Printer) {
    if settings.behind_nat {
        return;
    }
    for address in &settings.addresses {
        if !is_own_address(address.ip()) {
            let ip = address.ip();
            printer.note(&format!(
                "this machine does not have the address {ip}; other nodes must reach it there, for example by NAT"
            ));
        } else if !args.addresses.contains(&AddressChoice::Fixed(*address)) {
            printer.note(&format!(
                "other nodes will connect to {address}; if this is wrong, set `addresses` in node.toml"
            ));
        }
    }
}

/// Refuses settings with which the daemon would not start, for example a DNS address of another
/// machine.
fn check_roles(
    settings: &NodeSettings,
    may_refuse: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let checks = settings
        .create_roles()
        .into_iter()
        .filter_map(|mut role| role.take_apply())
        .flat_map(|apply| apply.check(false));
    let mut failed = Vec::new();
    for check in checks {
        match check.status {
            CheckStatus::Ok => {}
            CheckStatus::Fail if may_refuse => failed.push(check.message),
            CheckStatus::Warn | CheckStatus::Fail => printer.note(&check.message),
        }
    }
    if failed.is_empty() {
        Ok(())
    } else {
        Err(CliError::Refused(failed.join("\n")))
    }
}

/// The directories that the roles read. Without them, the daemon does not start.
fn role_folders(settings: &NodeSettings) -> Vec<PathBuf> {
    settings
        .roles
        .values()
        .filter_map(|role| role.get("folder", SettingValue::path).ok())
        .collect()
}

/// Creates a missing directory. If there is an installed service, the directory belongs to its
/// user.
fn create_folder(
    path: &Path,
    mode: u32,
    service: Option<&InstalledService>,
) -> Result<(), CliError> {
    let created = match service {
        // Only the last component may be inside a directory of the service's user, and symbolic
        // links there are not followed.
        Some(service) => path
            .parent()
            .map_or(Ok(()), |parent| service.create_folder(parent, 0o755))
            .and_then(|()| service.create_folder(path, mode)),
        None => fs::create_dir_all(path),
    };
    created.map_err(|error| {
        let needs_root =
            error.kind() == ErrorKind::PermissionDenied && !rustix::process::getuid().is_root();
        let advice = if needs_root { NEEDS_ROOT } else { "" };
        CliError::Refused(format!("cannot create {}: {error}{advice}", path.display()))
    })
}
