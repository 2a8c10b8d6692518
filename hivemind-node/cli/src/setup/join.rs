//! `hivemind join`: has a cluster admit this host, and writes its settings file if there is none.

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;

use clap::Args;
use hivemind_core::ids::NodeName;
use hivemind_core::role::RoleSpec;
use hivemind_core::storage::Identity;
use hivemind_daemon::roles::HOST_ROLE;
use hivemind_daemon::settings_file::NodeSettings;
use hivemind_runtime::enroll::{JoinToken, enroll, has_certificate};
use hivemind_storage::DataFolderSetup;
use tokio::time::{Instant, timeout};

use super::new_node::NewNode;
use super::node_options::{NewNodeArgs, NewNodeOptions};
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The time between two messages while no voter answers.
const MESSAGE_INTERVAL: Duration = Duration::from_secs(5);

/// Arguments of `hivemind join`.
#[derive(Clone, Debug, Args)]
pub struct JoinArgs {
    /// Join token, or `-` for standard input. Other users can see arguments: prefer `-` or --token-file
    #[arg(required_unless_present = "token_file")]
    pub token: Option<String>,
    /// File with the join token
    #[arg(long, value_name = "FILE", conflicts_with = "token")]
    pub token_file: Option<PathBuf>,
    /// Name of this host. Default: the name in the settings file, or the host name of the machine
    #[arg(long, value_parser = NodeName::new)]
    pub name: Option<NodeName>,
    /// Allow this host to become a voter. The token must allow it too
    #[arg(long)]
    pub voter: bool,
    /// Other hosts cannot connect to this one, so it opens all connections itself. It cannot vote
    #[arg(long)]
    pub behind_nat: bool,
    /// The settings of the new node.
    #[command(flatten)]
    pub node: NewNodeArgs,
}

/// Enrolls this host with a join token. Writes its settings file, unless there is one.
pub(crate) async fn join(server: &ServerArgs, args: &JoinArgs, printer: &Printer) -> Result<(), CliError> {
    let token = read_token(args)?;
    let options = NewNodeOptions {
        name: args.name.as_ref(),
        voter: args.voter,
        behind_nat: args.behind_nat,
        default_roles: if args.voter { Vec::new() } else { vec![HOST_ROLE.to_owned()] },
        default_regions: Vec::new(),
        seeds: token.addresses(),
        members: &[],
    };
    let new_node = NewNode::prepare(&server.config, &args.node, &options, printer)?;
    let NodeSettings { name, data_dir, voter, .. } = new_node.settings();
    let specs = new_node.settings().role_specs();
    let enroll = async || {
        if DataFolderSetup::discard_unfinished(data_dir).map_err(CliError::refused)? {
            printer.note(&format!("deleted the data of an interrupted `hivemind init` from {}", data_dir.display()));
        }
        check_data_folder(data_dir, name)?;
        enroll_host(data_dir, &token, name, (&specs, *voter), printer).await
    };
    new_node.run_as_daemon_user(enroll).await.map_err(|error| match (error, &args.token_file) {
        (CliError::Refused(reason), Some(file)) if reason.contains("token") => CliError::Refused(format!("{}: {reason}", file.display())),
        (error, _) => error,
    })?;
    printer.note(&format!("the cluster admitted {name}; it becomes a member when the daemon starts"));
    new_node.write_settings().await?;
    new_node.start(args.node.foreground, printer).await
}

/// Enrolls the host, and prints messages while no voter answers.
async fn enroll_host(
    data_dir: &Path,
    token: &JoinToken,
    name: &NodeName,
    (roles, voter): (&[RoleSpec], bool),
    printer: &Printer,
) -> Result<(), CliError> {
    let addresses: Vec<String> = token.addresses().iter().map(ToString::to_string).collect();
    let addresses = addresses.join(", ");
    printer.note(&format!("asking {addresses} to admit {name}"));
    let _progress = printer.progress(format!("waiting for a voter to admit {name}"));
    let mut enrolled = pin!(enroll(data_dir, token, name, roles, voter));
    let start = Instant::now();
    loop {
        match timeout(MESSAGE_INTERVAL, &mut enrolled).await {
            Ok(result) => return Ok(result.map(drop)?),
            Err(_) => printer.note(&format!("no answer from {addresses} after {} s; still trying", start.elapsed().as_secs())),
        }
    }
}

/// Checks that the data folder does not belong to another member. A host that was admitted but never started may enroll again, and so may
/// a member of the same name that lost its certificate, or that a restored cluster may not know. It keeps its key, and its copies of regions.
fn check_data_folder(data_dir: &Path, name: &NodeName) -> Result<(), CliError> {
    match hivemind_storage::read_identity(data_dir).map_err(CliError::refused)? {
        Some((Some(identity), _)) if identity.name == *name && (!has_certificate(data_dir) || may_be_forgotten(&identity)) => Ok(()),
        Some((Some(identity), _)) => Err(CliError::Refused(format!(
            "{} contains the data of {}, which joined cluster {}. If it is still a member, start the daemon. If it has left, was evicted, or \
             joined after the backup from which the cluster was restored, move the folder aside, and run this command again. For a second node on this machine, pass another folder with --data-dir",
            data_dir.display(),
            identity.name,
            identity.cluster
        ))),
        Some((None, _)) | None => Ok(()),
    }
}

/// Whether a host has followed a recovery, or has data that it must not lose if a restored cluster does not know it.
fn may_be_forgotten(identity: &Identity) -> bool {
    identity.epoch.generation > 1 || identity.raft_groups.iter().any(|group| group.is_created_region())
}

/// Reads the join token from a file, standard input or the arguments.
fn read_token(args: &JoinArgs) -> Result<JoinToken, CliError> {
    let path = match (&args.token_file, args.token.as_deref()) {
        (Some(path), _) => path.as_path(),
        (None, Some("-")) => Path::new("/dev/stdin"),
        (None, argument) => return JoinToken::parse(argument.unwrap_or_default()).map_err(|error| CliError::Usage(error.to_string())),
    };
    JoinToken::read(path).map_err(|error| CliError::Usage(error.to_string()))
}
