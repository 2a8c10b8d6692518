//! `hivemind init`: creates a cluster and its first voter.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Args;
use hivemind_core::ids::{ClusterId, NodeName, PublicKey};
use hivemind_core::machine::Phase;
use hivemind_core::settings::Settings;
use hivemind_core::wire::access::{AdmissionPolicy, Label, Right};
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::feature::FeatureName;
use hivemind_core::wire::grants::Grants;
use hivemind_pki::CertificateAuthority;
use hivemind_pki::random_bytes;
use hivemind_runtime::{NewCredential, NodeHandle, NodeStartError, RecoveryKey};
use hivemind_storage::DataFolderSetup;
use serde::Serialize;
use tokio::time::timeout;

use super::new_node::NewNode;
use super::node_options::{NewNodeArgs, NewNodeOptions};
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::system_clock::check_clock_is_set;
use crate::terminal::printer::Printer;

/// The timeout for the first election. A single voter normally needs one or two seconds.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Debug, Args)]
pub(crate) struct InitArgs {
    /// Name of this host. Default: the name in the settings, or the host name of the machine
    #[arg(long, value_parser = NodeName::new)]
    pub name: Option<NodeName>,
    /// Hold the features of this version back, so that hosts with version 0.1.5 can join
    #[arg(long)]
    pub hold_features: bool,
    /// The settings of the new node.
    #[command(flatten)]
    pub node: NewNodeArgs,
}

/// The output of `hivemind init`.
#[derive(Serialize)]
struct NewCluster {
    cluster: String,
    credential_id: String,
    credential: String,
    recovery_key: String,
}

/// Creates a cluster that admits only hosts with a join token.
pub(crate) async fn init(
    server: &ServerArgs,
    args: &InitArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    check_clock_is_set()?;
    let options = NewNodeOptions::sole_voter(args.name.as_ref(), &[]);
    let new_node = NewNode::prepare(&server.config, &args.node, &options, printer)?;
    let recovery_key = RecoveryKey::generate();
    let public_key = recovery_key.public();
    let (cluster, credential, setup) = new_node
        .run_as_daemon_user(async || {
            create_cluster(&new_node, public_key, args.hold_features, printer).await
        })
        .await?;
    let output = NewCluster {
        cluster: cluster.to_string(),
        credential_id: credential.id.to_string(),
        credential: credential.secret.line().to_owned(),
        recovery_key: recovery_key.line(),
    };
    printer.secret(&output, |output| {
        format!("{}\n{}\n", output.credential, output.recovery_key)
    })?;
    printer.note(&format!(
        "created cluster {cluster}. Store these two lines now, because they are shown only once:\n\
         - `hmc1-…` is the admin password for the HTTP API\n\
         - `hmr1-…` is the recovery key. `hivemind recover` needs it if the majority of the voters is ever lost. Keep it on no host of the cluster"
    ));
    new_node.write_settings().await?;
    new_node
        .run_as_daemon_user(async || setup.finish().map_err(CliError::refused))
        .await?;
    new_node.start(args.node.foreground, printer).await
}

/// Creates the data of the first voter, and runs it until the first credential is committed.
async fn create_cluster(
    new_node: &NewNode,
    recovery_key: PublicKey,
    holds_features: bool,
    printer: &Printer,
) -> Result<(ClusterId, NewCredential, DataFolderSetup), CliError> {
    let data_dir = &new_node.settings().data_dir;
    let Some(setup) = DataFolderSetup::begin(data_dir).map_err(CliError::refused)? else {
        let message = format!(
            "{} contains the data of a node or other files; for a new cluster, pass an empty \
             directory with --data-dir. If you have created this cluster already, `hivemind \
             doctor` says whether its daemon runs",
            data_dir.display()
        );
        return Err(CliError::Refused(message));
    };
    if setup.removed_leftovers() {
        printer.note(&format!(
            "deleted the data of an interrupted `hivemind init` from {}; a credential that it printed is not valid",
            data_dir.display()
        ));
    }
    let cluster = ClusterId(u64::from_be_bytes(random_bytes()));
    let ca = CertificateAuthority::new(cluster).map_err(CliError::refused)?;
    let mut settings = Settings::default();
    settings.control.admission = AdmissionPolicy::Enrolled;
    settings.control.recovery_key = Some(recovery_key);
    // A cluster starts with the features of its first node. The daemon announces the others later.
    let held = settings
        .features
        .extract_if(.., |feature| holds_features && !feature.is_gated())
        .collect();
    let builder = hivemind_daemon::node_builder(new_node.settings())
        .site(new_node.site().cloned())
        .new_cluster(ca)
        .settings(settings);
    let node = match builder.start().await {
        Err(NodeStartError::ClusterExists { address }) => {
            // The data directory is still empty, and a daemon with a token file can use it.
            setup.finish().map_err(CliError::refused)?;
            return Err(CliError::Refused(format!(
                "the seed {address} is a member of a cluster, so this host creates no second one. \
                 To add it to that cluster, run `hivemind join TOKEN`. For a separate cluster, \
                 remove `seeds` from the settings"
            )));
        }
        result => result.map_err(CliError::refused)?,
    };
    let credential = prepare_cluster(node.handle(), held).await;
    node.stop().await;
    Ok((cluster, credential?, setup))
}

/// Waits until the only voter is the leader.
pub(crate) async fn wait_until_leader(handle: &NodeHandle) -> Result<(), CliError> {
    let elected = handle.wait_for_status(|status| {
        status.machine.phase == Phase::Member && status.machine.leader.is_some()
    });
    match timeout(ELECTION_TIMEOUT, elected).await {
        Ok(Some(_)) => Ok(()),
        Ok(None) => Err(CliError::Refused(format!(
            "the node stopped: {}",
            handle.stopped().await
        ))),
        Err(_) => Err(CliError::Refused(format!(
            "the first voter did not become leader within {ELECTION_TIMEOUT:?}; try again"
        ))),
    }
}

/// Waits until the node is the leader, creates a credential with admin access, and holds features.
async fn prepare_cluster(
    handle: &NodeHandle,
    held: BTreeSet<FeatureName>,
) -> Result<NewCredential, CliError> {
    wait_until_leader(handle).await?;
    let label = Label::new("first admin").map_err(CliError::refused)?;
    let grants = Grants::on_everything(Right::Admin);
    let credential = handle
        .create_credential(label, Some(Right::Admin), grants)
        .await
        .map_err(CliError::refused)?;
    for feature in held {
        let hold = ControlOperation::HoldFeature {
            feature: feature.clone(),
        };
        if !matches!(handle.propose(hold).await, Outcome::Committed { .. }) {
            return Err(CliError::Refused(format!(
                "the first voter did not store the hold on the feature {feature}; try again"
            )));
        }
    }
    Ok(credential)
}
