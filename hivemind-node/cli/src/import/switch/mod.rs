//! `hivemind consul`: gives the ports of Consul's agents to hivemind, and back.
//!
//! A site is on standby, or has switched. One conditional write changes that, and each host follows
//! it automatically. So a command that is interrupted has changed nothing, or has decided for all
//! hosts; running it again only waits for them.

mod back;
mod forward;
mod key_space;
mod sites;
mod unwatched;

use clap::Subcommand;

pub(super) use self::sites::has_switched;
use self::sites::{Sites, SwitchArgs};
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum ConsulSubcommand {
    /// Show whether Consul or hivemind listens on Consul's ports on each host
    #[command(after_help = "Example:\n  hivemind consul status")]
    Status,
    /// Leave standby: the hosts take over Consul's ports when all agents have stopped
    ///
    /// Run it while the agents run. It refuses if Consul has held locks or keys that are not
    /// copied, or if a host cannot be asked. Then it waits until you have stopped the agents, and
    /// watches the keys meanwhile.
    #[command(after_help = "Example:\n  hivemind consul switch --site oslo")]
    Switch(SwitchArgs),
    /// Return to standby: the hosts free the ports for the agents
    ///
    /// It refuses if locks are held here, if keys have changed that Consul lacks, or if a host
    /// cannot be asked.
    #[command(after_help = "Example:\n  hivemind consul back --copy-keys")]
    Back {
        /// The options that both directions have.
        #[command(flatten)]
        args: SwitchArgs,
        /// Wait until you have started the agents, and write the keys to Consul that have changed
        /// since the switch
        #[arg(long)]
        copy_keys: bool,
    },
}

pub(crate) async fn run(
    client: ApiClient,
    subcommand: &ConsulSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        ConsulSubcommand::Status => {
            let hosts = sites::ask(&client, sites::list(&client, "local").await?).await;
            printer.data(&hosts, sites::text)
        }
        ConsulSubcommand::Switch(args) => {
            forward::run(Sites::read(client, args, printer).await?).await
        }
        ConsulSubcommand::Back { args, copy_keys } => {
            back::run(Sites::read(client, args, printer).await?, *copy_keys).await
        }
    }
}
