//! `hivemind restore`: continues a cluster that lost all its voters, with a new voter and the state
//! in a backup.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;
use hivemind_api::rfc3339;
use hivemind_core::cluster_state::ClusterState;
use hivemind_core::ids::NodeName;
use hivemind_core::machine::{Backup, DecodedBackup};
use hivemind_core::regions::GLOBAL;
use hivemind_core::role::RoleDescriptor;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::region::RegionName;
use hivemind_core::{RegionBackup, is_recovered_with_cluster};
use hivemind_daemon::ROLES;
use hivemind_daemon::settings_file::{EffectiveSettings, NodeSettings, SettingsSources};
use hivemind_pki::CertificateAuthority;
use hivemind_runtime::backup::{BackupFile, RestoredVoter, SealedText};
use hivemind_runtime::enroll::{
    ClusterStatus, ask_for_copies, ask_members, likely_hosts_of_copies,
};
use hivemind_runtime::{RecoveryKey, RecoveryStatement, advertised_addresses, find_working_member};
use hivemind_services::region_copies::region_plans;
use hivemind_storage::DataFolderSetup;
use rustls::pki_types::CertificateDer;
use serde::Serialize;

use super::backup::encryption::DecryptionArgs;
use super::backup::reader::{CheckedBackup, Records, read_backup, unusable};
use super::lost_hosts::{Rejoin, replace_hosts};
use super::recover::SHIPS_WITHOUT_KEY;
use super::region_copies::describe_plans;
use crate::cluster::lock_out;
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::setup::new_node::NewNode;
use crate::setup::node_options::{NewNodeArgs, NewNodeOptions};
use crate::system_clock::{check_clock_is_set, wall_time};
use crate::terminal::input::{confirm, read_passphrase, read_recovery_key};
use crate::terminal::printer::Printer;
use crate::value_parsers::parse_peer_address;

/// The number of members to ask whether the cluster works: all voters, and some others.
const MAX_ASKED: usize = 64;

/// The number of members to name before the confirmation.
const MAX_NAMES: usize = 12;

#[derive(Clone, Debug, Args)]
pub(crate) struct RestoreArgs {
    /// The file that `hivemind backup` created, or `-` for standard input
    pub file: PathBuf,
    /// Name of this host. If a host in the backup has this name, this host replaces it. Default:
    /// the host name of the machine
    #[arg(long, value_parser = NodeName::new)]
    pub name: Option<NodeName>,
    /// File with the recovery key, which `hivemind init` printed. Default: ask for it
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
    /// Restore without the recovery key. Then run `hivemind recover --follow` on each other host
    #[arg(long, conflicts_with = "key_file")]
    pub without_key: bool,
    /// File with the passphrase of the CA key in the backup. Default: ask for it
    #[arg(long, value_name = "FILE")]
    pub passphrase_file: Option<PathBuf>,
    /// Create a new CA although the backup contains the key of one, for example because that one
    /// was replaced since
    #[arg(long, conflicts_with = "passphrase_file")]
    pub new_ca: bool,
    /// The latest generation of the cluster, or any higher number. Only needed if the cluster was
    /// recovered or restored after this backup, and none of the hosts that followed answers
    #[arg(
        long,
        value_name = "NUMBER",
        default_value_t = 0,
        hide_default_value = true
    )]
    pub last_generation: u16,
    /// Address of a running host that has moved since this backup. The command asks it for the
    /// current recovery key and generation; repeatable
    #[arg(long = "running-host", value_name = "ADDR", value_parser = parse_peer_address)]
    pub running_hosts: Vec<SocketAddr>,
    /// Restore this region or state machine from the backup, even if its voters run. They set their
    /// copies aside; repeatable
    #[arg(long = "reset-region", value_name = "NAME", value_parser = RegionName::new)]
    pub reset_regions: Vec<RegionName>,
    /// All other hosts are lost too, with their data directories. Frees their names, and prints the
    /// command that joins each with its former roles
    #[arg(long, conflicts_with = "running_hosts")]
    pub all_hosts_lost: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    pub yes: bool,
    /// The keys of an encrypted backup.
    #[command(flatten)]
    pub keys: DecryptionArgs,
    /// The settings of the new node.
    #[command(flatten)]
    pub node: NewNodeArgs,
}

impl RestoreArgs {
    /// Whether the recovery key signs the restore. If all hosts are evicted, that could only end a
    /// cluster that still works.
    fn makes_hosts_follow(&self) -> bool {
        !self.without_key && !self.all_hosts_lost
    }
}

/// The output of `hivemind restore`.
#[derive(Serialize)]
struct RestoredCluster {
    cluster: String,
    generation: u32,
    members: usize,
    /// For members that do not follow automatically.
    statement: String,
    /// With `--all-hosts-lost`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    rejoin: Vec<Rejoin>,
}

impl RestoredCluster {
    fn to_text(&self) -> String {
        let commands = self.rejoin.iter().flat_map(|rejoin| {
            rejoin
                .hosts
                .iter()
                .map(|host| format!("{} --name {host}\n", rejoin.command))
        });
        format!(
            "this node is the only voter of generation {} of the cluster\n{}",
            self.generation,
            commands.collect::<String>()
        )
    }
}

pub(crate) async fn restore(
    server: &ServerArgs,
    args: &RestoreArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    check_clock_is_set()?;
    let CheckedBackup { head, records, .. } = read_backup(&args.file, &args.keys, printer)?;
    let BackupFile {
        created,
        voter,
        trusted_cas,
        ca_key,
        backup,
    } = head;
    if let Some(name) = RegionBackup::only_region_of(&backup).map(|only| only.region.name) {
        return Err(unusable(
            &args.file,
            format!("it has only one region; run `hivemind region recover {name} --from BACKUP`"),
        ));
    }
    let has_state_machine = backup
        .snapshots
        .keys()
        .any(|group| group.is_state_machine());
    let runs = stopped_runs(&backup);
    let mut backup = backup
        .decode()
        .map_err(|error| unusable(&args.file, error))?;
    let state = backup.cluster_state().clone();
    let members = member_addresses(&state, args);
    let mut options = NewNodeOptions::sole_voter(args.name.as_ref(), &members);
    take_over_roles(&mut options, &state, &voter, server);
    let new_node = NewNode::prepare(&server.config, &args.node, &options, printer)?;
    let reset = regions_to_reset(&backup, args)?;
    for name in &reset {
        backup.go_back(name);
    }

    let (latest, regions) = tokio::join!(
        ask_running_members(&state, &trusted_cas, args, printer),
        region_plan(&backup, &trusted_cas, args, &reset)
    );
    let latest = latest?;
    let regions = regions?;
    let last_generation = latest
        .as_ref()
        .map_or(0, |latest| latest.generation)
        .max(args.last_generation);
    print_plan(&state, &voter, created, &runs, &regions, args, printer);
    warn_of_ships(&state, args, printer);
    if latest.is_none() && args.makes_hosts_follow() {
        printer.note("warning: no host answers, so the cluster may still work out of reach. For a rehearsal, pass --all-hosts-lost: no host follows that");
    }
    confirm(args.yes, printer)?;

    let recovery_key = read_recovery_key(args.key_file.as_deref(), args.without_key, printer)?;
    if let Some(key) = &recovery_key {
        check_recovery_key(key, &state, latest.as_ref())?;
        backup.set_recovery_key(key.public());
    }
    let ca = match ca_key {
        Some(key) if !args.new_ca => open_ca(&key, latest.as_ref(), args, printer)?,
        _ => None,
    };
    if ca.is_none() {
        printer.note("the cluster gets a new CA. Replace its certificate at the clients of the HTTP API: `hivemind ca` prints the new one");
    }

    let settings = new_node.settings();
    let signing_key = if args.makes_hosts_follow() {
        recovery_key.as_ref()
    } else {
        None
    };
    let data = RestoredData {
        backup,
        records,
        trusted_cas,
    };
    let create =
        async || create_data_folder(settings, data, ca, last_generation, signing_key, printer);
    let (statement, setup) = new_node.run_as_daemon_user(create).await?;
    let replace = async || {
        if args.all_hosts_lost {
            replace_hosts(settings, printer).await
        } else {
            Ok(Vec::new())
        }
    };
    let rejoin = new_node.run_as_daemon_user(replace).await?;
    new_node.write_settings().await?;
    new_node
        .run_as_daemon_user(async || setup.finish().map_err(CliError::refused))
        .await?;

    let restored = RestoredCluster {
        cluster: state.cluster().to_string(),
        generation: statement.0.recovery.epoch.generation.into(),
        members: state.members().len(),
        statement: statement.to_string(),
        rejoin,
    };
    printer.result(&restored, RestoredCluster::to_text)?;
    if has_state_machine {
        printer.note(
            "a state machine that is rolled back to the backup continues when its \
             program runs: with this data directory in place of the daemon, or on a host that \
             joins. A program needs only the token of a join command",
        );
    }
    print_next_steps(&statement, recovery_key.as_ref(), args, printer);
    new_node.start(args.node.foreground, printer).await
}

/// The addresses in `--running-host`, and one of each member ashore.
fn member_addresses(state: &ClusterState, args: &RestoreArgs) -> Vec<SocketAddr> {
    let in_backup = state
        .members()
        .values()
        .filter(|member| !member.is_aboard())
        .filter_map(|member| member.addresses.first().copied());
    args.running_hosts
        .iter()
        .copied()
        .chain(in_backup)
        .collect()
}

/// The regions that roll back to the backup: those in `--reset-region`, and those whose hosts are
/// lost.
fn regions_to_reset(
    backup: &DecodedBackup,
    args: &RestoreArgs,
) -> Result<Vec<RegionName>, CliError> {
    if let Some(name) = args
        .reset_regions
        .iter()
        .find(|name| !backup.has_region(name))
    {
        return Err(CliError::Usage(format!(
            "the backup has no records of a region {name} that you created; correct --reset-region"
        )));
    }
    let state = backup.cluster_state();
    let has_lost_hosts =
        |name: &RegionName| args.all_hosts_lost || is_recovered_with_cluster(state, name);
    let is_reset = |name: &RegionName| {
        args.reset_regions.contains(name) || (has_lost_hosts(name) && backup.has_region(name))
    };
    Ok(state
        .regions()
        .values()
        .map(|region| region.name.clone())
        .filter(is_reset)
        .collect())
}

/// Says what the restore will lose. `runs` and `regions` are the lines about these.
fn print_plan(
    state: &ClusterState,
    voter: &NodeName,
    created: Timestamp,
    runs: &str,
    regions: &str,
    args: &RestoreArgs,
    printer: &Printer,
) {
    printer.note(&format!(
        "{voter} created this backup at {}, with {}. Changes after that are lost, also of the records in the region global. Hosts that joined later \
         must join again, and those that were evicted later are admitted again. Later revocations of credentials, tokens and grants \
         are undone.{runs}\n\
         This host becomes the only voter.{}{regions}",
        rfc3339(created),
        member_names(state),
        if args.all_hosts_lost {
            " All other hosts are evicted, and can join again with empty data directories."
        } else if args.without_key {
            ""
        } else {
            " If the cluster still works somewhere, its hosts will follow this one as soon as they can reach it, and discard everything that is \
             newer than the backup. To test a backup, run `hivemind backup verify FILE`."
        }
    ));
}

/// Requires the key that the running hosts accept. If none runs, requires the one in the backup.
fn check_recovery_key(
    key: &RecoveryKey,
    state: &ClusterState,
    latest: Option<&ClusterStatus>,
) -> Result<(), CliError> {
    let was_replaced = latest.is_some_and(|latest| latest.recovery_key != state.recovery_key());
    let accepted = latest.map_or(state.recovery_key(), |latest| latest.recovery_key);
    if accepted != Some(key.public()) {
        let message = if was_replaced {
            "the recovery key was replaced after this backup, and the running hosts accept only the new one; pass that one"
        } else {
            "this is not the recovery key that the cluster had at the time of the backup. If it was replaced later, start one of the other \
                 hosts, and try again: this command asks it for the current key. If that host has another address now, pass `--running-host ADDR`"
        };
        return Err(CliError::Refused(message.to_owned()));
    }
    Ok(())
}

/// Decrypts the CA in the backup. `None` if the running hosts no longer trust it. They trust a new
/// CA if the recovery key has signed it.
fn open_ca(
    ca_key: &SealedText,
    latest: Option<&ClusterStatus>,
    args: &RestoreArgs,
    printer: &Printer,
) -> Result<Option<CertificateAuthority>, CliError> {
    let passphrase = read_passphrase(args.passphrase_file.as_deref(), false, printer)?;
    // Released versions took a byte order mark as a part of the passphrase.
    let pem = ca_key
        .open(&passphrase)
        .or_else(|| ca_key.open(&format!("\u{feff}{passphrase}")));
    let pem = pem.ok_or_else(|| {
        CliError::Refused("this is not the passphrase of the CA key in the backup".to_owned())
    })?;
    let ca = CertificateAuthority::from_pem_with_key(&pem)
        .map_err(|error| unusable(&args.file, error))?;
    let is_trusted = latest.is_none_or(|latest| latest.trusted_cas.contains(&ca.digest()));
    Ok(is_trusted.then_some(ca))
}

/// Says how the other hosts return to the cluster.
fn print_next_steps(
    statement: &RecoveryStatement,
    recovery_key: Option<&RecoveryKey>,
    args: &RestoreArgs,
    printer: &Printer,
) {
    if args.all_hosts_lost {
        printer.note("within a day, run each of these commands on its host. If the host has its node.toml, only the token is needed");
        return;
    }
    let others = match recovery_key {
        Some(_) => {
            "the other members follow within a minute after the daemon has started; see `hivemind members`. If one does not, run on it:"
        }
        None => {
            "the other members do not follow automatically. If this is only a test, leave them \
             as they are. If the voters are lost, start the daemon here, then run this on each \
             other member:"
        }
    };
    printer.note(&format!(
        "{others}\n  hivemind recover --follow {statement}"
    ));
}

/// Nothing ashore can ask a ship whether it runs, or tell it a new address.
fn warn_of_ships(state: &ClusterState, args: &RestoreArgs, printer: &Printer) {
    let aboard = state
        .members()
        .values()
        .filter(|member| member.is_aboard())
        .map(|member| member.name.to_string());
    let effect = if args.all_hosts_lost {
        "these hosts of ships may only be away, and are evicted too"
    } else if args.without_key {
        SHIPS_WITHOUT_KEY
    } else {
        "a ship finds this host only through its seeds, or through a member ashore that it knows. If none is left, use the address of a former \
         voter, or point the DNS name in `seeds` here. Otherwise, these hosts are locked out"
    };
    lock_out::warn(effect, &aboard.collect(), printer);
}

/// By default, the new voter does what the host that it replaces has done, or else the voter that
/// has created the backup.
fn take_over_roles(
    options: &mut NewNodeOptions<'_>,
    state: &ClusterState,
    creator: &NodeName,
    server: &ServerArgs,
) {
    let of_machine = || {
        Some(
            EffectiveSettings::of(&SettingsSources::read_optional(&server.config).ok()?)
                .ok()?
                .settings
                .name,
        )
    };
    let replaced = options
        .name
        .cloned()
        .or_else(of_machine)
        .and_then(|name| state.member_by_name(&name));
    let roles = replaced
        .or_else(|| state.member_by_name(creator))
        .into_iter()
        .flat_map(|member| &member.roles);
    options.default_roles.extend(
        roles
            .map(|role| role.name.to_string())
            .filter(|role| RoleDescriptor::find(ROLES, role).is_some()),
    );
    options.default_site = replaced.and_then(|member| member.site()).map(str::to_owned);
    options.default_regions.extend(
        replaced
            .iter()
            .flat_map(|member| &member.roles)
            .filter_map(|role| RegionName::of_role(&role.name)),
    );
}

/// The line of the plan that names the open runs. Empty if the backup has none.
fn stopped_runs(backup: &Backup) -> String {
    let Some(global) = backup.region(GLOBAL) else {
        return String::new();
    };
    let ids: Vec<String> = global
        .runs()
        .open_runs()
        .map(|run| run.summary().id.to_string())
        .collect();
    let Some(first) = ids.first() else {
        return String::new();
    };
    format!(
        "\nThese open runs start on no further host: {}. `hivemind runs retry {first}` sends one again, to the hosts that have answered.",
        ids.join(", ")
    )
}

/// The number of members, and the names of the first ones.
fn member_names(state: &ClusterState) -> String {
    let names: Vec<&str> = state
        .members()
        .values()
        .map(|member| member.name.as_str())
        .take(MAX_NAMES)
        .collect();
    let others = if state.members().len() > names.len() {
        " and others"
    } else {
        ""
    };
    format!(
        "{} members: {}{others}",
        state.members().len(),
        names.join(", ")
    )
}

/// Asks members in the backup whether the cluster works. Returns the response of the one with the
/// newest data.
async fn ask_running_members(
    state: &ClusterState,
    cas: &[CertificateDer<'static>],
    args: &RestoreArgs,
    printer: &Printer,
) -> Result<Option<ClusterStatus>, CliError> {
    let voters = state.voters().filter_map(|voter| state.member(voter));
    let ashore = || {
        state
            .members()
            .values()
            .filter(|member| !member.is_aboard())
    };
    let others = ashore().step_by(ashore().count() / MAX_ASKED + 1);
    let members = voters
        .chain(others)
        .filter_map(|member| member.addresses.first().copied());
    let _progress =
        printer.progress("asking the members in the backup whether the cluster works".to_owned());
    let members: BTreeSet<SocketAddr> = members.chain(args.running_hosts.iter().copied()).collect();
    let count = members.len();
    // After rotations or an earlier restore, the hosts have a CA that the backup does not know.
    // They must not count as lost.
    let endangered = if args.makes_hosts_follow() {
        members.clone()
    } else {
        BTreeSet::new()
    };
    let (answers, with_any_ca) = tokio::try_join!(
        ask_members(cas, members),
        find_working_member(state.cluster(), endangered)
    )?;
    let name_of = |address: &SocketAddr| {
        let member = state
            .members()
            .values()
            .find(|member| member.addresses.contains(address));
        member.map_or("a member", |member| member.name.as_str())
    };
    let working = answers
        .iter()
        .find(|(_, status)| status.has_leader)
        .map(|(address, _)| address);
    if let Some(address) = working.or(with_any_ca.as_ref()) {
        return Err(CliError::Refused(format!(
            "the cluster works: {} at {address} hears a leader; to replace a lost host, run `hivemind member delete NAME` and `hivemind join`. If you have just \
             stopped the voters, try again in a minute. To test a backup, run `hivemind backup verify FILE`",
            name_of(address)
        )));
    }
    if let Some(silent) = args
        .running_hosts
        .iter()
        .find(|host| answers.iter().all(|(address, _)| address != *host))
    {
        return Err(CliError::Refused(format!(
            "no host of this cluster answers at {silent}; correct --running-host, or omit it if the host is off"
        )));
    }
    let newest = |is_counted: fn(&ClusterStatus) -> bool| {
        let counted = answers.iter().filter(|(_, status)| is_counted(status));
        counted
            .max_by_key(|(_, status)| (status.generation, status.progress))
            .cloned()
    };
    if let Some((address, _)) = newest(|status| status.is_voter) {
        return Err(CliError::Refused(format!(
            "{0} at {address} is a voter that still runs, and has newer data than the backup: run `hivemind recover` there. To use the backup \
             nevertheless, stop the daemon of {0} first",
            name_of(&address)
        )));
    }
    if let Some((address, _)) = answers.first()
        && args.all_hosts_lost
    {
        return Err(CliError::Refused(format!(
            "{} at {address} still runs; omit --all-hosts-lost, or stop it",
            name_of(address)
        )));
    }
    if answers.len() < count && args.last_generation == 0 && !args.all_hosts_lost {
        printer.note(&format!(
            "{} of {count} hosts do not answer. If some run, but have other addresses now, name one: `--running-host 192.0.2.5`. If you ever ran `hivemind recover` or `hivemind restore` after this backup, pass \
             `--last-generation 100`, so that the hosts that followed then follow again",
            count - answers.len()
        ));
    }
    Ok(newest(|_| true).map(|(_, status)| status))
}

/// Asks the hosts for their replicas, and describes what becomes of each region.
async fn region_plan(
    backup: &DecodedBackup,
    cas: &[CertificateDer<'static>],
    args: &RestoreArgs,
    reset: &[RegionName],
) -> Result<String, CliError> {
    let state = backup.cluster_state();
    let addresses = likely_hosts_of_copies(state)
        .into_iter()
        .filter_map(|member| member.addresses.first().copied());
    let hosts = ask_for_copies(
        Err(cas),
        addresses.chain(args.running_hosts.iter().copied()),
        state,
    )
    .await?;
    let mut plans = region_plans(state, &hosts);
    plans.retain(|plan| {
        reset
            .iter()
            .all(|name| plan.name.as_deref() != Some(name.as_str()))
    });
    let goes_back = |name: &RegionName| {
        let (kind, content) = match state.is_state_machine(name) {
            true => ("state machine", "state"),
            false => ("region", "records"),
        };
        format!(
            "\nThe {kind} {name} is rolled back to its {content} in the backup. Its hosts set \
             their copies aside."
        )
    };
    let without_copy = |name: &str| match RegionName::new(name)
        .is_ok_and(|name| backup.has_region(&name))
    {
        true => format!(
            "it continues when a majority of its voters runs. If they are lost, run `hivemind region recover {name}` here afterwards, which uses \
             its records in the backup"
        ),
        false => {
            "it continues when a majority of its voters runs. The backup does not have its records"
                .to_owned()
        }
    };
    Ok(reset
        .iter()
        .map(goes_back)
        .chain([describe_plans(&plans, without_copy)])
        .collect())
}

/// What the new voter takes from the backup.
struct RestoredData {
    backup: DecodedBackup,
    records: Records,
    trusted_cas: Vec<CertificateDer<'static>>,
}

/// Creates the data directory of the new voter.
fn create_data_folder(
    settings: &NodeSettings,
    data: RestoredData,
    ca: Option<CertificateAuthority>,
    last_generation: u16,
    recovery_key: Option<&RecoveryKey>,
    printer: &Printer,
) -> Result<(RecoveryStatement, DataFolderSetup), CliError> {
    let data_dir = &settings.data_dir;
    let Some(setup) = DataFolderSetup::begin(data_dir).map_err(CliError::refused)? else {
        let message = format!(
            "{} contains the data of a node or other files; pass an empty directory with \
             --data-dir",
            data_dir.display()
        );
        return Err(CliError::Refused(message));
    };
    if setup.removed_leftovers() {
        printer.note(&format!(
            "deleted the data of an interrupted setup from {}",
            data_dir.display()
        ));
    }
    let addresses = advertised_addresses(settings.addresses.clone(), settings.listen, &[]);
    let addresses = addresses.ok_or_else(|| {
        CliError::Usage("cannot determine the address of this host; pass --address".to_owned())
    })?;
    let voter = RestoredVoter {
        name: settings.name.clone(),
        addresses: addresses.with_port(settings.listen.port()),
        roles: settings.role_specs(),
        ca,
        files: data.records.offsets.clone(),
        read_at: |buffer: &mut [u8], offset| data.records.read_at(buffer, offset),
    };
    let created = voter.create_data_folder(
        data_dir,
        data.backup,
        &data.trusted_cas,
        (last_generation, wall_time()),
        recovery_key,
    );
    Ok((created.map_err(CliError::refused)?, setup))
}
