//! The command line of `hivemind token` and `hivemind credential`, and of grants.

use std::time::Duration;

use clap::{Args, Subcommand};
use hivemind_api::model::Right;
use hivemind_core::ids::SectionKind;
use hivemind_core::wire::access::Label;
use hivemind_core::wire::command::MAX_TOKEN_TTL;
use hivemind_core::wire::grants::Grant;
use hivemind_core::wire::region::RegionName;
use hivemind_daemon::settings_file::parse_duration;

use super::args::parse_section_kind;
use super::record_args::parse_region_name;

/// Subcommands of `hivemind token`.
#[derive(Clone, Debug, Subcommand)]
pub enum TokenSubcommand {
    /// Create a join token and print it. It cannot be shown again
    #[command(after_help = "Example:\n  hivemind token create --roles host --ttl 1h --uses 10")]
    Create(TokenArgs),
    /// List the join tokens, without their secrets
    #[command(after_help = "Example:\n  hivemind token list")]
    List,
    /// Revoke a join token
    #[command(after_help = "Example:\n  hivemind token revoke 3f2a91")]
    Revoke {
        /// Id of the token, or the beginning of the id
        id: String,
    },
}

/// Arguments of `hivemind token create`.
#[derive(Clone, Debug, Args)]
pub struct TokenArgs {
    /// Roles that nodes may have, separated by commas. Default: host and observer, or none with --voter
    #[arg(long, value_name = "ROLE", value_delimiter = ',', value_parser = parse_section_kind)]
    pub roles: Vec<SectionKind>,
    /// Regions in which nodes may take part, separated by commas. Default: only `global`
    #[arg(long, value_name = "REGION", value_delimiter = ',', value_parser = parse_region_name)]
    pub regions: Vec<RegionName>,
    /// Section kinds that roles of other programs may publish. Default: any
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = parse_section_kind)]
    pub publishes: Option<Vec<SectionKind>>,
    /// Section kinds that roles of other programs may subscribe to. Default: any
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = parse_section_kind)]
    pub subscribes: Option<Vec<SectionKind>>,
    /// Time until the token expires, from 1s to 366d
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = parse_token_ttl)]
    pub ttl: Duration,
    /// Number of nodes that can join with the token
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    pub uses: u32,
    /// Allow the nodes to become voters
    #[arg(long)]
    pub voter: bool,
    /// Access of the nodes to the records of a stream or table, such as 'write global/orders'. Default: 'read */*', and all for voters
    #[arg(long = "grant", value_name = "GRANT")]
    pub grants: Vec<Grant>,
    /// Label for lists and logs
    #[arg(long, default_value = "join", value_parser = parse_label)]
    pub label: Label,
}

/// Subcommands of `hivemind credential`.
#[derive(Clone, Debug, Subcommand)]
pub enum CredentialSubcommand {
    /// Create a credential and print its secret. It cannot be shown again
    #[command(
        after_help = "Example:\n  hivemind credential create prometheus --right read > credential\n  hivemind credential create shop \
                            --grant 'write global/orders' --grant 'read */*' > credential\n\n\
                            --right without --grant also applies to all records."
    )]
    Create {
        /// Label for lists, logs and the records that it writes. Default: the access level, or the first grant
        #[arg(value_parser = parse_label)]
        label: Option<Label>,
        /// Access to everything except records: read, write or admin
        #[arg(long, value_parser = parse_right, required_unless_present = "grants")]
        right: Option<Right>,
        /// Access to the records of a stream or table: read, write or admin, and REGION/STREAM. `*` stands for all
        #[arg(long = "grant", value_name = "GRANT")]
        grants: Vec<Grant>,
    },
    /// Change what a credential allows. Takes effect at once. Run this on a voter
    #[command(after_help = "Example:\n  hivemind credential set shop --grant 'write global/invoices'")]
    Set {
        /// Label or id of the credential, or the beginning of the id
        id: String,
        /// Access to everything except records: read, write or admin
        #[arg(long, value_parser = parse_right)]
        right: Option<Right>,
        #[command(flatten)]
        grants: GrantChanges,
    },
    /// List the credentials, without their secrets
    #[command(after_help = "Example:\n  hivemind credential list")]
    List,
    /// Revoke a credential
    #[command(after_help = "Example:\n  hivemind credential revoke 3f2a91")]
    Revoke {
        /// Label or id of the credential, or the beginning of the id
        id: String,
    },
}

/// Subcommands of `hivemind grants`.
#[derive(Clone, Copy, Debug, Subcommand)]
pub enum GrantsSubcommand {
    /// Show whether grants are on
    #[command(after_help = "Example:\n  hivemind grants show")]
    Show,
    /// Let every host and every credential do everything with records. Run this on a voter
    #[command(after_help = "Example:\n  hivemind grants off")]
    Off,
    /// Limit hosts and credentials to their grants again. Takes effect at once. Run this on a voter
    #[command(after_help = "Example:\n  hivemind grants on")]
    On,
}

/// Changes of the grants of a credential or host.
#[derive(Clone, Debug, Args)]
pub struct GrantChanges {
    /// Add access to the records of a stream or table, such as 'write global/orders'
    #[arg(long = "grant", value_name = "GRANT")]
    pub added: Vec<Grant>,
    /// Remove a grant. It must be written as in the list
    #[arg(long = "revoke", value_name = "GRANT")]
    pub removed: Vec<Grant>,
}

pub(super) fn parse_label(text: &str) -> Result<Label, String> {
    Label::new(text).map_err(|error| error.to_string())
}

fn parse_token_ttl(text: &str) -> Result<Duration, String> {
    let ttl = parse_duration(text).map_err(|error| error.to_string())?;
    if (Duration::from_secs(1)..=MAX_TOKEN_TTL).contains(&ttl) { Ok(ttl) } else { Err("choose a time from 1s to 366d".to_owned()) }
}

fn parse_right(text: &str) -> Result<Right, String> {
    match text {
        "read" => Ok(Right::Read),
        "write" => Ok(Right::Write),
        "admin" => Ok(Right::Admin),
        _ => Err("expected read, write or admin".to_owned()),
    }
}
