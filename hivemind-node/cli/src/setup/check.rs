//! `hivemind check`: checks host files, and the includes of a proxy, without a node.

use std::fs::File;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use clap::Args;
use hivemind_core::ids::NodeName;
use hivemind_core::role::SettingValue;
use hivemind_daemon::mistaken_files;
use hivemind_daemon::roles::{
    HOST_ROLE, HostFileRules, PROXY_ROLE, REGISTERED_SERVICES_FILE, check as check_separate_hosts,
    check_includes, check_merged, file_rules, foreign_address, host_settings,
};
use hivemind_daemon::settings_file::NodeSettings;
use hivemind_runtime::advertised_addresses;
use serde::Serialize;

use super::installed_service::InstalledService;
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::terminal::printer::{Printer, counted};

#[derive(Clone, Debug, Args)]
pub(crate) struct CheckArgs {
    /// Host files, or directories of host files. Default: the directory in the settings file, and on a proxy the includes
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// Treat all files as parts of this host, and ignore the settings file
    #[arg(long, value_name = "NAME", value_parser = NodeName::new, conflicts_with = "each")]
    pub host: Option<NodeName>,
    /// Treat each file as a host of its own, like hivemind-lite, and ignore the settings file
    #[arg(long)]
    pub each: bool,
    /// Zone that the files may publish into; repeatable, the cluster's zone first. Default: the
    /// zones in the settings file, or hive.
    #[arg(long = "zone", value_name = "NAME")]
    pub zones: Vec<String>,
}

/// The output of `hivemind check`.
#[derive(Serialize)]
struct CheckReport {
    files: usize,
    /// The host that the files describe together. `None` if each file describes its own host.
    #[serde(skip_serializing_if = "Option::is_none")]
    host: Option<String>,
    errors: Vec<String>,
    /// What is valid, but probably wrong.
    warnings: Vec<String>,
}

pub(crate) async fn check(
    server: &ServerArgs,
    args: &CheckArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let OwnHost {
        name: host,
        rules,
        folder,
        registered_services,
        addresses,
    } = host_and_rules(server, args)?;
    let is_checked = |folder: &PathBuf| args.files.is_empty() || args.files.contains(folder);
    let folder_of_service = folder.clone().filter(is_checked);
    let mut files = if args.files.is_empty() {
        folder.into_iter().collect()
    } else {
        args.files.clone()
    };
    let is_whole_machine = args.files.is_empty() && !args.each && args.host.is_none();
    let settings = is_whole_machine.then(|| server.settings().ok()).flatten();
    let proxy = settings.and_then(|mut settings| settings.roles.remove(PROXY_ROLE));
    if files.is_empty() && proxy.is_none() {
        return Err(CliError::Usage(
            "pass the host files to check: this machine has no settings file with [roles.host]"
                .to_owned(),
        ));
    }
    let mut warnings: Vec<String> = files.iter().flat_map(|path| mistaken_files(path)).collect();
    if let Some(path) = registered_services {
        match File::open(&path) {
            Ok(_) => files.push(path),
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => warnings.push(format!(
                "cannot read {}: {error}; run the command as root to find conflicts with services from `hivemind service create`",
                path.display()
            )),
        }
    }
    let result = match &host {
        Some(name) => check_merged(&files, name, &rules),
        None => check_separate_hosts(&files, &rules),
    };
    let mut errors: Vec<String> = result.errors.iter().map(ToString::to_string).collect();
    let mut checked = result.files;
    if let Some(proxy) = proxy {
        let includes = check_includes(&proxy).await;
        checked += includes.files;
        errors.extend(includes.errors);
        warnings.extend(includes.warning);
    }
    let foreign = result
        .host
        .as_ref()
        .zip(addresses)
        .and_then(|(host, addresses)| foreign_address(host, &addresses));
    warnings.extend(foreign);
    if let Some((name, folder)) = host.as_ref().zip(folder_of_service)
        && result.is_clean()
    {
        warnings.extend(errors_of_service(server, folder, name, &rules));
    }
    let report = CheckReport {
        files: checked,
        host: host.map(String::from),
        errors,
        warnings,
    };
    printer.data(&report, |report| {
        report
            .errors
            .iter()
            .map(|error| format!("{error}\n"))
            .collect()
    })?;
    let interpretation = match &report.host {
        Some(name) => format!("of the host {name}"),
        None => "as one host each".to_owned(),
    };
    printer.note(&format!(
        "checked {} {interpretation}: {}",
        counted(report.files as u64, "file"),
        counted(report.errors.len() as u64, "error")
    ));
    for warning in &report.warnings {
        printer.note(&format!("warning: {warning}"));
    }
    if report.errors.is_empty() {
        Ok(())
    } else {
        Err(CliError::AlreadyReported)
    }
}

/// The errors that the installed daemon finds. Root also reads files that the daemon cannot read,
/// for example after `umask 077`.
fn errors_of_service(
    server: &ServerArgs,
    folder: PathBuf,
    name: &NodeName,
    rules: &HostFileRules,
) -> Vec<String> {
    let Ok(settings) = server.settings() else {
        return Vec::new();
    };
    // Without a daemon that runs as that user, its permissions do not matter.
    if !settings
        .data_dir
        .metadata()
        .is_ok_and(|data| data.uid() != 0)
    {
        return Vec::new();
    }
    let Some(service) = InstalledService::detect(&server.config, &settings.data_dir) else {
        return Vec::new();
    };
    let folders = [folder];
    let errors = service.run_as_user(async || {
        let result = check_merged(&folders, name, rules);
        Ok(Vec::from_iter(result.errors.iter().map(|error| {
            format!("as the user of the daemon: {error}")
        })))
    });
    errors.unwrap_or_else(|error| Vec::from_iter(error.message().map(str::to_owned)))
}

/// How to interpret the files.
struct OwnHost {
    /// The host that they describe together, if any.
    name: Option<NodeName>,
    rules: HostFileRules,
    /// The directory that the settings of this machine name.
    folder: Option<PathBuf>,
    /// The file with the services that were registered on this machine. It may not exist.
    registered_services: Option<PathBuf>,
    /// The addresses at which other nodes reach this machine. `None` if the files describe another
    /// one.
    addresses: Option<Vec<IpAddr>>,
}

fn host_and_rules(server: &ServerArgs, args: &CheckArgs) -> Result<OwnHost, CliError> {
    let settings = if args.each || args.host.is_some() {
        None
    } else {
        load_host_settings(server)?
    };
    let name = settings.as_ref().map(|settings| settings.name.clone());
    let advertised = settings.as_ref().and_then(|settings| {
        let configured = settings.addresses.clone();
        advertised_addresses(configured, settings.listen, &settings.seeds)
            .map(|advertised| advertised.with_port(0).iter().map(SocketAddr::ip).collect())
    });
    let registered_services = settings
        .as_ref()
        .map(|settings| settings.data_dir.join(REGISTERED_SERVICES_FILE));
    let configured = settings.and_then(|mut settings| settings.roles.remove(HOST_ROLE));
    let folder = configured
        .as_ref()
        .and_then(|settings| settings.get("folder", SettingValue::path).ok());
    let rules = match configured {
        Some(configured) if args.zones.is_empty() => file_rules(&configured),
        _ => file_rules(&host_settings(&args.zones)),
    };
    let rules = rules.map_err(|error| CliError::Usage(format!("--zone: {}", error.problem)))?;
    Ok(OwnHost {
        name: args.host.clone().or(name),
        rules,
        folder,
        registered_services,
        addresses: advertised,
    })
}

/// The settings of this machine, if its node has the role `host`.
fn load_host_settings(server: &ServerArgs) -> Result<Option<NodeSettings>, CliError> {
    match server.settings() {
        Ok(settings) => {
            Ok(Some(settings).filter(|settings| settings.roles.contains_key(HOST_ROLE)))
        }
        Err(error) if error.is_missing() => Ok(None),
        Err(error) => Err(CliError::Usage(format!(
            "{error}\nto ignore the settings file, pass --host NAME or --each"
        ))),
    }
}
