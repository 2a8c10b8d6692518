//! The arguments of `hivemind hook`.

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

use clap::{Args, Subcommand};
use hivemind_api::registry::EntryName;

/// An application or service: `app/dm` or `srv/dm`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resource(String);

impl FromStr for Resource {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.trim_start_matches('/').split_once('/') {
            Some((tree @ ("app" | "srv"), name)) => {
                EntryName::new(name).map(|name| Resource(format!("{tree}/{name}"))).map_err(|error| error.to_string())
            }
            _ => Err("write app/NAME or srv/NAME".to_owned()),
        }
    }
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The subcommands of `hivemind hook`.
#[derive(Clone, Debug, Subcommand)]
pub enum HookSubcommand {
    /// List web-hooks
    #[command(after_help = "Example:\n  hivemind hook list app/dm")]
    List {
        /// Only those of an application or service: app/NAME or srv/NAME
        resource: Option<Resource>,
    },
    /// Send an HTTP request to a URL after each change of an application or service
    ///
    /// The node that receives this command delivers, so localhost is its machine.
    #[command(after_help = "Example:\n  hivemind hook add app/dm dm-host1 http://localhost:4322/web-hooks")]
    Add(HookAddArgs),
    /// Delete a web-hook
    #[command(after_help = "Example:\n  hivemind hook delete app/dm 2d711642b726b044")]
    Delete {
        /// The application or service: app/NAME or srv/NAME
        resource: Resource,
        /// The id in `hivemind hook list`
        id: String,
    },
    /// Continue a parked web-hook. It gets all changes that it has missed
    #[command(after_help = "Example:\n  hivemind hook resume app/dm 2d711642b726b044")]
    Resume {
        /// The application or service: app/NAME or srv/NAME
        resource: Resource,
        /// The id in `hivemind hook list`
        id: String,
    },
}

/// Options of `hivemind hook add`.
#[derive(Clone, Debug, Args)]
pub struct HookAddArgs {
    /// The application or service: app/NAME or srv/NAME
    pub resource: Resource,
    /// The name of the receiver. Each notification repeats it
    pub name: String,
    /// The URL that gets the requests
    pub url: String,
    /// File with the secret for signatures: `whsec_` and then 24 to 64 bytes in Base64
    #[arg(long, value_name = "FILE")]
    pub secret_file: Option<PathBuf>,
}
