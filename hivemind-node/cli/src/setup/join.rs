//! `hivemind join`: has a cluster admit this host, and writes its settings file if there is none.

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;

use clap::Args;
use hivemind_core::ids::NodeName;
use hivemind_core::printable::Printable;
use hivemind_core::storage::Identity;
use hivemind_core::wire::command::Refusal;
use hivemind_daemon::joining::{Contacts, lacks_voter_role};
use hivemind_daemon::roles::{HOST_ROLE, VOTER_ROLE};
use hivemind_daemon::settings_file::{EffectiveSettings, NodeSettings, SettingsSources};
use hivemind_runtime::enroll::{EnrollError, JoinToken, enroll, has_certificate, is_ephemeral};
use hivemind_runtime::outbox;
use hivemind_storage::DataFolderSetup;
use tokio::time::{Instant, timeout};

use super::new_node::NewNode;
use super::node_options::{NewNodeArgs, NewNodeOptions};
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The time between two messages while no voter responds.
const MESSAGE_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Args)]
pub(crate) struct JoinArgs {
    /// Join token, or `-` for standard input. Other users can see arguments: prefer `-` or
    /// --token-file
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
    /// Hosts outside its --site cannot connect to this one, so it connects to them. It cannot be a
    /// --voter
    #[arg(long)]
    pub behind_nat: bool,
    /// The settings of the new node.
    #[command(flatten)]
    pub node: NewNodeArgs,
}

/// Enrolls this host with a join token. Writes its settings file, unless there is one.
pub(crate) async fn join(
    server: &ServerArgs,
    args: &JoinArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let token = read_token(args)?;
    let sources = read_sources(&server.config, args)?;
    let node_args = with_site_of_token(&args.node, &token, &sources);
    let contacts = Contacts::resolve(token, &sources.seeds()).await;
    for message in &contacts.unresolved {
        printer.note(message);
    }
    let mut options = NewNodeOptions {
        name: args.name.as_ref(),
        voter: args.voter,
        behind_nat: args.behind_nat,
        default_roles: if args.voter {
            Vec::new()
        } else {
            vec![HOST_ROLE.to_owned()]
        },
        default_regions: Vec::new(),
        default_site: None,
        may_observe: true,
        seeds: contacts.token.addresses(),
        members: &contacts.peers,
    };
    let mut new_node = NewNode::prepare(&server.config, &node_args, &options, printer)?;
    contacts
        .token
        .check_site(new_node.site())
        .map_err(|error| CliError::Usage(error.to_string()))?;
    let mut answer = ask_for_admission(&new_node, &contacts.token, printer).await?;
    if new_node.observes_by_default && answer.as_ref().is_err_and(lacks_voter_role) {
        printer.note(&format!(
            "the token does not allow the role {VOTER_ROLE}, so this voter joins without it"
        ));
        options.may_observe = false;
        new_node = NewNode::prepare(&server.config, &node_args, &options, printer)?;
        answer = ask_for_admission(&new_node, &contacts.token, printer).await?;
    }
    answer.map_err(|error| match &args.token_file {
        _ if contacts.token.is_bootstrap() && !matches!(error, EnrollError::Refused(_)) => {
            CliError::Refused(format!(
                "{}. If the cluster of this bootstrap token does not exist yet, put the token into \
                 /etc/hivemind/join-token, and start the daemon instead",
                Printable(&error)
            ))
        }
        Some(file) if needs_other_token(&error) => {
            CliError::Refused(format!("{}: {}", file.display(), Printable(&error)))
        }
        _ => error.into(),
    })?;
    let NodeSettings {
        name,
        voter,
        behind_nat,
        ..
    } = new_node.settings();
    // Neither the token nor the response says whether the token is one for voters.
    printer.note(&if *voter
        || *behind_nat
        || contacts.token.is_ephemeral()
        || contacts.token.is_bootstrap()
    {
        format!("the cluster admitted {name}; it becomes a member when the daemon starts")
    } else {
        format!(
            "the cluster admitted {name}; without --voter, it becomes a non-voter when the daemon \
             starts. If the token is for voters, `voter = true` in node.toml changes that"
        )
    });
    new_node.write_settings().await?;
    new_node.start(args.node.foreground, printer).await
}

/// Whether another join token can help.
fn needs_other_token(error: &EnrollError) -> bool {
    matches!(
        error,
        EnrollError::OtherCa { .. }
            | EnrollError::Refused(
                Refusal::NoSuchToken
                    | Refusal::TokenExpired
                    | Refusal::TokenUsedUp
                    | Refusal::BadProof
                    | Refusal::Revoked
                    | Refusal::NotEnrolled
                    | Refusal::EnrolledAs { .. }
                    | Refusal::VoterNotAdmitted
                    | Refusal::RoleNotAdmitted { .. }
                    | Refusal::KindNotAdmitted { .. }
            )
    )
}

/// The settings files, with the options of `--set`.
fn read_sources(config: &Path, args: &JoinArgs) -> Result<SettingsSources, CliError> {
    let mut sources = SettingsSources::read_optional(config)?;
    for option in &args.node.settings {
        sources.set(option.clone());
    }
    Ok(sources)
}

/// Adds the site that the token fixes, unless the host has one.
fn with_site_of_token(
    args: &NewNodeArgs,
    token: &JoinToken,
    sources: &SettingsSources,
) -> NewNodeArgs {
    let mut args = args.clone();
    // A new option would replace those of an earlier join. Such a host finds the site in its data
    // directory.
    let has_joined_before =
        || EffectiveSettings::of(sources).is_ok_and(|settings| settings.is_kept());
    if args.site.is_none()
        && sources.origin_of("site").is_none()
        && let Some(site) = token.site()
        && !has_joined_before()
    {
        args.site = Some(site.clone());
    }
    args
}

/// Prepares the data directory, and returns the result of the enrollment.
async fn ask_for_admission(
    new_node: &NewNode,
    token: &JoinToken,
    printer: &Printer,
) -> Result<Result<(), EnrollError>, CliError> {
    let NodeSettings {
        name,
        data_dir,
        behind_nat,
        ..
    } = new_node.settings();
    let is_aboard = *behind_nat && (new_node.site().is_some() || token.site().is_some());
    let ask = async || {
        if DataFolderSetup::discard_unfinished(data_dir).map_err(CliError::refused)? {
            printer.note(&format!(
                "deleted the data of an interrupted `hivemind init` from {}",
                data_dir.display()
            ));
        }
        check_data_folder(data_dir, name, is_aboard)?;
        Ok(enroll_host(new_node.settings(), token, printer).await)
    };
    new_node.run_as_daemon_user(ask).await
}

/// Enrolls the host, and prints messages while no voter responds.
async fn enroll_host(
    settings: &NodeSettings,
    token: &JoinToken,
    printer: &Printer,
) -> Result<(), EnrollError> {
    let NodeSettings {
        name,
        data_dir,
        voter,
        seeds,
        ..
    } = settings;
    let roles = settings.role_specs();
    let other_seeds = seeds.iter().filter(|seed| {
        seed.address()
            .is_none_or(|address| !token.addresses().contains(&address))
    });
    let addresses: Vec<String> = token
        .addresses()
        .iter()
        .map(ToString::to_string)
        .chain(other_seeds.map(ToString::to_string))
        .collect();
    let addresses = addresses.join(", ");
    if !addresses.is_empty() {
        printer.note(&format!("asking {addresses} to admit {name}"));
    }
    let _progress = printer.progress(format!("waiting for a voter to admit {name}"));
    let mut enrolled = pin!(enroll(data_dir, token, name, &roles, *voter));
    let start = Instant::now();
    loop {
        match timeout(MESSAGE_INTERVAL, &mut enrolled).await {
            Ok(result) => return result.map(drop),
            Err(_) => printer.note(&format!(
                "no answer from {addresses} after {} s; still trying",
                start.elapsed().as_secs()
            )),
        }
    }
}

/// Checks that the data directory does not belong to another member. A host that was admitted but
/// never started may enroll again, and so may a member of the same name that lost its certificate,
/// or that a restored cluster may not know. It keeps its key, and its replicas of regions. A host
/// of a ship may always do so, because its data directory does not show that the shore refuses it.
fn check_data_folder(data_dir: &Path, name: &NodeName, is_aboard: bool) -> Result<(), CliError> {
    // It may have been removed with events that only this directory has.
    let has_queue = data_dir
        .join(outbox::FOLDER)
        .join(outbox::QUEUE_FOLDER)
        .exists();
    match hivemind_storage::read_identity(data_dir).map_err(CliError::refused)? {
        Some((Some(identity), _))
            if identity.name == *name
                && (is_aboard
                    || has_queue
                    || !has_certificate(data_dir)
                    || is_ephemeral(data_dir)
                    || may_be_forgotten(&identity)) =>
        {
            Ok(())
        }
        Some((Some(identity), _)) => Err(CliError::Refused(format!(
            "{} contains the data of {}, which joined cluster {}\n\
             - If it is still a member, start the daemon. For other roles or a vote, edit \
             node.toml, and restart the daemon\n\
             - If it is in the wrong cluster, has left, was evicted, or joined after the backup \
             from which the cluster was restored: stop the daemon, move the content of the \
             directory aside, and run this command again\n\
             - For a second node on this machine, pass another directory with --data-dir",
            data_dir.display(),
            identity.name,
            identity.cluster
        ))),
        Some((None, _)) | None => Ok(()),
    }
}

/// Whether a host has followed a recovery, or has data that it must not lose if a restored cluster
/// does not know it.
fn may_be_forgotten(identity: &Identity) -> bool {
    identity.epoch.generation > 1
        || identity
            .raft_groups
            .iter()
            .any(|group| group.is_created_region())
}

/// Reads the join token from a file, standard input or the arguments.
fn read_token(args: &JoinArgs) -> Result<JoinToken, CliError> {
    let path = match (&args.token_file, args.token.as_deref()) {
        (Some(path), _) => path.as_path(),
        (None, Some("-")) => Path::new("/dev/stdin"),
        (None, argument) => {
            return JoinToken::parse(argument.unwrap_or_default())
                .map_err(|error| CliError::Usage(error.to_string()));
        }
    };
    JoinToken::read(path).map_err(|error| CliError::Usage(error.to_string()))
}
