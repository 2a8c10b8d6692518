//! The settings that all sources of a host add up to, with the name and the addresses that were
//! found for it.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use hivemind_api::model::DaemonSetting;
use hivemind_api::registry::hide_password;
use hivemind_core::ids::NodeName;
use hivemind_core::role::SettingValue;
use hivemind_core::wire::site::SiteName;
use hivemind_runtime::Seed;
use hivemind_runtime::enroll::first_voter_addresses;
use hivemind_server::CertificateFiles;
use hivemind_services::web_hooks::HttpProxy;

use super::address_choice::AddressChoice;
use super::address_search::AddressSearch;
use super::assignment::Assignment;
use super::error::SettingsFileError;
use super::found::Found;
use super::metrics_address::MetricsAddress;
use super::node_settings::{
    NodeSettings, read_address_choices, read_seeds, read_settings, read_site,
};
use super::offline::OfflineSettings;
use super::schema::{TOKEN_FILE, WEB_HOOK_PROXY};
use super::sources::{KEPT_FILE, SettingsSources};
use super::toml_document::SettingsDocument;
use crate::mistaken_files::mistaken_files;

/// The settings of a host.
#[derive(Debug)]
pub struct EffectiveSettings {
    /// The values. The name and the addresses are valid only if nothing is
    /// [`missing`](Self::missing).
    pub settings: NodeSettings,
    /// The site of the host.
    pub site: Option<SiteName>,
    /// The file with the token by which the daemon joins.
    pub token_file: PathBuf,
    /// The operator's own certificate for HTTPS.
    pub certificate: Option<CertificateFiles>,
    pub(crate) metrics_listen: Vec<MetricsAddress>,
    pub(crate) web_hook_proxy: Option<HttpProxy>,
    pub(crate) offline: OfflineSettings,
    /// Each setting with its origin.
    pub values: Vec<DaemonSetting>,
    /// Why the name or an address was not found. That can change, for example when the network is
    /// up.
    pub missing: Option<SettingsFileError>,
    pub(crate) sources: SettingsSources,
    found: Found,
    search: Option<AddressSearch>,
}

impl EffectiveSettings {
    /// Reads all settings of the host with this `node.toml`.
    ///
    /// # Errors
    /// [`SettingsFileError`], with the invalid settings of the first file that has any.
    pub fn load(config: &Path) -> Result<Self, SettingsFileError> {
        EffectiveSettings::of(&SettingsSources::read(config)?)
    }

    /// Checks the settings, and looks for what they leave open.
    ///
    /// # Errors
    /// As for [`load`](Self::load).
    pub fn of(sources: &SettingsSources) -> Result<Self, SettingsFileError> {
        let (mut document, data_dir) = sources.document();
        let mut found = Found::load(&data_dir);
        let missing_name = find_name(&mut document, &mut found).err();
        let search = address_search(&document, &sources.peers, &data_dir);
        let missing_address = search
            .as_ref()
            .and_then(|search| find_addresses(&mut document, &mut found, search).err());
        let missing = missing_name.or(missing_address);
        let default_path = |path: &str, value: PathBuf| {
            (
                Path::new("default"),
                Assignment::new(path, &*value.to_string_lossy()),
            )
        };
        let beside = sources.config().with_file_name(TOKEN_FILE);
        for (origin, default) in [
            default_path("token_file", beside),
            default_path("http.socket", sources.default_socket(&data_dir)),
        ] {
            if document.origin_of(&default.path).is_none() {
                document.set(origin, &default);
            }
        }
        let token_file = document.get("token_file", SettingValue::path);
        let web_hook_proxy = document.get(WEB_HOOK_PROXY, read_proxy).flatten();
        let mut values = document.values();
        if let Some(proxy) = values.iter_mut().find(|row| row.setting == WEB_HOOK_PROXY) {
            proxy.value = format!("\"{}\"", hide_password(proxy.value.trim_matches('"')));
        }
        let certificate = document.get("http.certificate", SettingValue::path);
        let key = document.get("http.key", SettingValue::path);
        if key.is_some() && certificate.is_none() {
            document.reject(
                "http.key",
                "it needs `http.certificate`; set both, or neither",
            );
        }
        let certificate = certificate.map(|certificate| CertificateFiles {
            key: key.unwrap_or_else(|| certificate.clone()),
            certificate,
        });
        let metrics_listen = document
            .get("http.metrics_listen", MetricsAddress::read_list)
            .unwrap_or_default();
        let site = document.peek("site", read_site).flatten();
        let offline = OfflineSettings::read(&mut document);
        let settings = read_settings(&mut document);
        let (settings, token_file) = document.finish(settings.zip(token_file))?;
        Ok(EffectiveSettings {
            settings,
            site,
            token_file,
            certificate,
            metrics_listen,
            web_hook_proxy,
            offline,
            values,
            missing,
            sources: sources.clone(),
            found,
            search,
        })
    }

    /// What is valid, but probably a mistake, and what to do about it.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = self.sources.warnings();
        if let Some(directory) = self.settings.host_files_directory() {
            warnings.extend(mistaken_files(&directory));
        }
        warnings
    }

    /// Writes the [`warnings`](Self::warnings) to the log.
    pub(crate) fn log_warnings(&self) {
        for warning in self.warnings() {
            tracing::warn!("check the settings: {warning}");
        }
    }

    /// Fails if the name or an address is missing.
    ///
    /// # Errors
    /// [`EffectiveSettings::missing`].
    pub fn complete(mut self) -> Result<Self, SettingsFileError> {
        self.missing.take().map_or(Ok(self), Err)
    }

    /// A function that returns the addresses which these settings give at the time of the call.
    /// `None` if they cannot change.
    pub(crate) fn address_finder(&self) -> Option<impl Fn() -> Vec<SocketAddr> + use<>> {
        let search = self.search.clone()?;
        let found = self.found.clone();
        Some(move || search.run(&mut found.clone()).unwrap_or_default().addresses)
    }

    /// Stores the name and the addresses that were found in the data directory. Call it after the
    /// node has created that.
    ///
    /// # Errors
    /// A message for the user.
    pub fn keep_found(&self) -> Result<(), String> {
        self.found.keep().map_err(|error| {
            format!(
                "cannot write to {}: {error}",
                self.settings.data_dir.display()
            )
        })
    }

    /// Like [`keep_found`](Self::keep_found), and also stores the options with which the host has
    /// joined.
    ///
    /// # Errors
    /// A message for the user.
    pub fn keep_with_options(&self, options: &[Assignment]) -> Result<(), String> {
        self.keep_found()?;
        let path = self.settings.data_dir.join(KEPT_FILE);
        if options.is_empty() && path.exists() {
            return Ok(());
        }
        // The settings of a role enable it. The others have no header, so they come first.
        let is_implied = |role: &&Assignment| {
            options
                .iter()
                .any(|option| option.value.is_some() && option.role_name() == role.role_name())
        };
        let (settings, roles): (Vec<_>, Vec<_>) =
            options.iter().partition(|option| option.value.is_some());
        let lines = settings
            .into_iter()
            .chain(roles.into_iter().filter(|role| !is_implied(role)));
        let lines: String = lines.map(|line| format!("{line}\n")).collect();
        let text = format!(
            "# The options with which this host has joined. Settings in other files replace them.\n{lines}"
        );
        hivemind_base::atomic_file::replace(&path, text.as_bytes())
            .map_err(|error| format!("cannot write {}: {error}", path.display()))
    }

    /// Whether [`keep_with_options`](Self::keep_with_options) was ever called.
    pub fn is_kept(&self) -> bool {
        self.settings.data_dir.join(KEPT_FILE).exists()
    }
}

impl NodeSettings {
    /// Loads a settings file, the files in `conf.d` beside it, and the environment variables. Finds
    /// the name and the addresses if these do not have them.
    ///
    /// # Errors
    /// [`SettingsFileError`], with all invalid settings of one file.
    pub fn load(path: &Path) -> Result<Self, SettingsFileError> {
        Ok(EffectiveSettings::load(path)?.complete()?.settings)
    }

    /// The path of the daemon's socket according to settings that may have errors. If they give no
    /// path, the default.
    pub fn socket_path(path: &Path) -> PathBuf {
        let sources = SettingsSources::read_readable(path).0;
        let (document, data_dir) = sources.document();
        document
            .peek("http.socket", SettingValue::path)
            .unwrap_or_else(|| sources.default_socket(&data_dir))
    }
}

/// An empty text means no proxy.
fn read_proxy(value: &SettingValue) -> Result<Option<HttpProxy>, String> {
    match value.text("\"http://proxy.example.org:3128\"")?.trim() {
        "" => Ok(None),
        url => url.parse().map(Some),
    }
}

/// If there is no name, the document gets a placeholder, so that its other settings can be used.
fn find_name(document: &mut SettingsDocument, found: &mut Found) -> Result<(), SettingsFileError> {
    if document.origin_of("name").is_some() {
        return Ok(());
    }
    let name = found
        .name()
        .map_err(|problem| document.error_about("name", problem));
    let (text, origin) = name
        .as_ref()
        .map_or(("unknown", "not found"), |(name, origin)| {
            (NodeName::as_str(name), origin)
        });
    document.set(Path::new(origin), &Assignment::new("name", text));
    name.map(drop)
}

/// What the host must look for. `None` if the settings name all addresses, or are invalid:
/// `read_settings` reports that.
fn address_search(
    document: &SettingsDocument,
    peers: &[SocketAddr],
    data_dir: &Path,
) -> Option<AddressSearch> {
    let listen = document.peek("listen", |value| {
        value.address(hivemind_runtime::DEFAULT_PORT)
    })?;
    let choices = document.peek("addresses", read_address_choices)?;
    let is_open = choices.is_empty() && listen.ip().is_unspecified();
    if !is_open
        && choices
            .iter()
            .all(|choice| matches!(choice, AddressChoice::Fixed(_)))
    {
        return None;
    }
    let seeds = document.peek("seeds", read_seeds).unwrap_or_default();
    let peers = seeds
        .iter()
        .filter_map(Seed::address)
        .chain(peers.iter().copied())
        .chain(first_voter_addresses(data_dir))
        .collect();
    Some(AddressSearch {
        listen,
        choices,
        peers,
    })
}

/// Replaces networks and interfaces by addresses. A missing address gets a placeholder.
fn find_addresses(
    document: &mut SettingsDocument,
    found: &mut Found,
    search: &AddressSearch,
) -> Result<(), SettingsFileError> {
    let is_behind_nat = document.peek("behind_nat", SettingValue::boolean) == Some(true);
    let has_regions = document
        .peek("regions", SettingValue::texts)
        .is_some_and(|regions| !regions.is_empty());
    let mut result = search.run(found);
    // A host of a ship keeps its address while its network is down. It cannot tell the others of a
    // change before the link returns.
    if is_behind_nat && document.peek("site", read_site).flatten().is_some() {
        result = result.or_else(|problem| search.last_result(found).ok_or(problem));
    }
    match result {
        Ok(result) => {
            let mut origins = Vec::new();
            if !search.choices.is_empty() {
                origins.extend(document.origin_of("addresses"));
            }
            origins.extend(result.origins);
            origins.dedup();
            document.set(
                Path::new(&origins.join(" and ")),
                &Assignment::list("addresses", result.addresses),
            );
            Ok(())
        }
        // A host behind NAT must start even if its network is down.
        Err(_) if search.choices.is_empty() && is_behind_nat && !has_regions => Ok(()),
        Err(problem) => {
            let error = document.error_about("addresses", problem);
            document.set(
                Path::new("not found"),
                &Assignment::list("addresses", [search.listen]),
            );
            Err(error)
        }
    }
}
