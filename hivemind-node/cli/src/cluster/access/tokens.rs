//! `hivemind token`: join tokens.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::{Args, Subcommand};
use hivemind_api::model::{NewToken, RevokeResult, RoleSectionKinds, Token, TokenBody, Tokens};
use hivemind_core::duration_text::{parse as parse_duration, whole_seconds};
use hivemind_core::ids::SectionKind;
use hivemind_core::role::RoleDescriptor;
use hivemind_core::wire::access::Label;
use hivemind_core::wire::command::MAX_TOKEN_TTL;
use hivemind_core::wire::ephemeral::{DEFAULT_FORGET_AFTER, MAX_FORGET_AFTER, MIN_FORGET_AFTER};
use hivemind_core::wire::grants::{Grant, Grants};
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::site::SiteName;
use hivemind_daemon::ROLES;
use hivemind_daemon::roles::{
    DEFAULT_TOKEN_ROLES, DNS_PORT, DNS_ROLE, HOST_ROLE, VOTER_ROLE, specs,
};
use hivemind_daemon::settings_file::format_duration;
use hivemind_runtime::JoinTokenRequest;
use hivemind_runtime::enroll::{JoinToken, MAX_FOUNDERS, role_permissions};
use hivemind_sections::spelling::closest_match;

use super::id_prefix::{Purpose, find_by_prefix, short_id};
use crate::cluster::fork_warning::warn_of_fork;
use crate::cluster::role_list::{
    EPHEMERAL, REGIONS, SITE, region_of, regions_in, roles_in, table_with_regions,
};
use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_members;
use crate::error::CliError;
use crate::system_clock::wall_time;
use crate::terminal::printer::Printer;

const DEFAULT_LABEL: &str = "join";
/// One template serves a whole fleet.
const DEFAULT_BOOTSTRAP_USES: u32 = 100;

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum TokenSubcommand {
    /// Create a join token and print it. It cannot be shown again
    #[command(
        after_help = "Example:\n  hivemind token create --roles host --ttl 1h --uses 10\n  hivemind token create --ephemeral --ttl 90d --uses 100\n  hivemind token create --bootstrap 3"
    )]
    Create(TokenArgs),
    /// List the join tokens, without their secrets
    #[command(after_help = "Example:\n  hivemind token list")]
    List,
    /// Show a join token, without its secret
    #[command(after_help = "Example:\n  hivemind token show 3f2a91")]
    Show {
        /// Label or id of the token, or the beginning of the id
        id: String,
    },
    /// Revoke a join token
    #[command(
        alias = "revoke",
        after_help = "Example:\n  hivemind token delete 3f2a91"
    )]
    Delete {
        /// Label or id of the token, or at least 4 characters of the id
        id: String,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct TokenArgs {
    /// Roles that nodes may have, separated by commas. Default: host and observer, or observer with
    /// --voter
    #[arg(long, value_name = "ROLE", value_delimiter = ',', value_parser = SectionKind::new)]
    pub roles: Vec<SectionKind>,
    /// Regions in which nodes may take part, separated by commas. Default: only `global`
    #[arg(long, value_name = "REGION", value_delimiter = ',', value_parser = RegionName::new)]
    pub regions: Vec<RegionName>,
    /// Site of the nodes, which they take from the token. Default: their settings decide
    #[arg(long, value_name = "NAME", value_parser = SiteName::new)]
    pub site: Option<SiteName>,
    /// Section kinds that roles of other programs may publish. Default: any
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = SectionKind::new)]
    pub publishes: Option<Vec<SectionKind>>,
    /// Section kinds that roles of other programs may subscribe to. Default: any
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = SectionKind::new)]
    pub subscribes: Option<Vec<SectionKind>>,
    /// Time until the token expires, from 1s to 366d
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = parse_token_ttl)]
    pub ttl: Duration,
    /// Number of nodes that can join with the token. With --ephemeral: at a time. Default: 1, or
    /// 100 with --bootstrap
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub uses: Option<u32>,
    /// Create a token that founds a new cluster, whose voters are the N `seeds`. It needs no
    /// daemon. The other options apply to all further nodes, and --ttl counts from the founding
    #[arg(
        long,
        value_name = "N",
        conflicts_with_all = ["voter", "ephemeral", "site"],
        value_parser = clap::value_parser!(u8).range(1..=i64::from(MAX_FOUNDERS)),
    )]
    pub bootstrap: Option<u8>,
    /// Allow the nodes to become voters
    #[arg(long)]
    pub voter: bool,
    /// For short-lived hosts: they leave when they shut down, are forgotten if they stay down, and
    /// cannot vote
    #[arg(long)]
    pub ephemeral: bool,
    /// Time after which an ephemeral host that is down is forgotten, from 1s to 30d. Default: 5min
    #[arg(long, value_name = "TIME", requires = "ephemeral", value_parser = parse_forget_after)]
    pub forget_after: Option<Duration>,
    /// Access of the nodes to the records of a stream or table, such as 'write global/orders'.
    /// Default: 'read */*', and all for voters
    #[arg(long = "grant", value_name = "GRANT")]
    pub grants: Vec<Grant>,
    /// Label for lists and logs
    #[arg(long, default_value = DEFAULT_LABEL, value_parser = Label::new)]
    pub label: Label,
}

pub(crate) async fn run(
    client: impl FnOnce() -> Result<ApiClient, CliError>,
    subcommand: &TokenSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    if let TokenSubcommand::Create(args) = subcommand
        && let Some(voters) = args.bootstrap
    {
        return create_for_bootstrap(voters, args, printer);
    }
    let client = &client()?;
    match subcommand {
        TokenSubcommand::Create(args) => create(client, args, printer).await,
        TokenSubcommand::List => printer
            .data(&client.get::<Tokens>("/api/v1/tokens").await?, |tokens| {
                token_table(&tokens.tokens)
            }),
        TokenSubcommand::Show { id } => printer
            .data(&find(client, id, Purpose::Show).await?, |token| {
                token_table(std::slice::from_ref(token))
            }),
        TokenSubcommand::Delete { id } => revoke(client, id, printer).await,
    }
}

fn is_builtin(role: &str) -> bool {
    RoleDescriptor::find(ROLES, role).is_some() || region_of(role).is_some()
}

impl TokenArgs {
    /// The roles that the options name, with those for regions.
    fn named_roles(&self) -> Vec<String> {
        let regions = self.regions.iter().map(|region| region.role().to_string());
        let roles = self.roles.iter().map(ToString::to_string);
        roles.chain(regions).collect()
    }

    /// The roles that the token admits.
    fn admitted_roles(&self) -> Result<Vec<String>, CliError> {
        let defaults: &[&str] = match (self.roles.is_empty(), self.voter) {
            (true, true) => &[VOTER_ROLE],
            (true, false) => &DEFAULT_TOKEN_ROLES,
            (false, _) => &[],
        };
        let defaults = defaults.iter().map(ToString::to_string);
        let roles: Vec<String> = defaults.chain(self.named_roles()).collect();
        if let Some(duplicate) = roles
            .iter()
            .enumerate()
            .find_map(|(index, role)| roles[..index].contains(role).then_some(role))
        {
            return Err(CliError::Usage(format!(
                "--roles: `{duplicate}` is given twice"
            )));
        }
        let limits_kinds = self.publishes.is_some() || self.subscribes.is_some();
        if limits_kinds && roles.iter().all(|role| is_builtin(role)) {
            let message = "--publishes and --subscribes only apply to roles of other programs; the section kinds of hivemind's own roles are fixed";
            return Err(CliError::Usage(message.to_owned()));
        }
        Ok(roles)
    }
}

/// Prints a token for a cluster that does not exist yet.
fn create_for_bootstrap(voters: u8, args: &TokenArgs, printer: &Printer) -> Result<(), CliError> {
    let usage = |error: &dyn std::error::Error| CliError::Usage(error.to_string());
    let uses = args.uses.unwrap_or(DEFAULT_BOOTSTRAP_USES);
    let mut hosts = JoinTokenRequest::for_hosts(uses);
    hosts.label = args.label.clone();
    hosts.ttl = args.ttl;
    hosts.permissions.roles.clear();
    for role in args.admitted_roles()? {
        hosts.permissions.roles.push(role_permissions(
            &specs(),
            SectionKind::new(&role).map_err(|error| usage(&error))?,
            args.publishes.as_deref(),
            args.subscribes.as_deref(),
        ));
    }
    if !args.grants.is_empty() {
        hosts.permissions.grants =
            Grants::new(args.grants.clone()).map_err(|error| usage(&error))?;
    }
    let token = JoinToken::bootstrap(voters, hosts).map_err(|error| usage(&error))?;
    let token = NewToken {
        id: token.id().to_string(),
        token: token.line(),
    };
    printer.secret(&token, |token| format!("{}\n", token.token))?;
    printer.note(&format!(
        "the token founds one cluster when {voters} hosts run that have it in \
         /etc/hivemind/join-token, and list each other in `seeds`. Until then, whoever has it can \
         become a voter"
    ));
    printer.note(&format!(
        "it then admits {uses} more nodes within {}, which cannot vote",
        format_duration(args.ttl)
    ));
    Ok(())
}

async fn create(client: &ApiClient, args: &TokenArgs, printer: &Printer) -> Result<(), CliError> {
    let roles = args.admitted_roles()?;
    let join_command = roles
        .iter()
        .all(|role| is_builtin(role))
        .then(|| join_command(&args.named_roles(), args.voter));
    let uses = args.uses.unwrap_or(1);
    let mut warnings = unknown_role_warnings(client, &roles, "create another token").await?;
    warnings.extend(new_site_warning(client, args.site.as_ref(), "create another token").await?);
    let kinds = |kinds: &Option<Vec<SectionKind>>| {
        kinds
            .as_ref()
            .map(|kinds| kinds.iter().map(ToString::to_string).collect())
    };
    let body = TokenBody {
        label: args.label.to_string(),
        roles,
        publishes: kinds(&args.publishes),
        subscribes: kinds(&args.subscribes),
        voter: args.voter,
        grants: Some(args.grants.iter().map(ToString::to_string).collect())
            .filter(|grants: &Vec<_>| !grants.is_empty()),
        ttl_s: whole_seconds(args.ttl),
        uses,
        ephemeral: args.ephemeral,
        forget_after_s: args.forget_after.map(whole_seconds),
        site: args.site.as_ref().map(ToString::to_string),
    };
    let token: NewToken = client.post("/api/v1/tokens", &body).await?;
    printer.secret(&token, |token| format!("{}\n", token.token))?;
    let nodes = if uses == 1 {
        "one node".to_owned()
    } else {
        format!("{uses} nodes")
    };
    let at_a_time = if args.ephemeral { " at a time" } else { "" };
    printer.note(&format!(
        "the token admits {nodes}{at_a_time} within {}; it cannot be shown again",
        format_duration(args.ttl)
    ));
    if args.ephemeral {
        let time = format_duration(args.forget_after.unwrap_or(DEFAULT_FORGET_AFTER));
        printer.note(&format!(
            "its hosts leave when they shut down, and are forgotten after {time} down"
        ));
        printer.note("put it into /etc/hivemind/join-token on each host, and keep it there: a host needs a valid token at each boot");
    } else if let Some(command) = join_command {
        printer.note(&format!("on the new host: {command}"));
        printer.note("it joins with its host name; for another name, add --name NAME");
        if args.site.is_some() && !args.voter {
            printer.note("on a ship, add --behind-nat");
        }
    }
    warnings.extend(duplicate_warning(client, args.label.as_str(), &token.id).await);
    for warning in &warnings {
        printer.note(warning);
    }
    Ok(())
}

/// The token exists by now, so a failed read must not fail the command.
async fn duplicate_warning(client: &ApiClient, label: &str, new_id: &str) -> Option<String> {
    // Tokens without a label of their own are usually for different hosts.
    if label == DEFAULT_LABEL {
        return None;
    }
    let Tokens { tokens } = client.get("/api/v1/tokens").await.ok()?;
    let now = wall_time().0;
    let mut usable = tokens
        .iter()
        .filter(|token| token.uses_left > 0 && token.expires_ms > now);
    let other = usable.find(|token| token.label == label && token.id != new_id)?;
    Some(format!(
        "warning: the token {} already has the label {label}, and stays valid",
        short_id(&other.id)
    ))
}

/// The command that joins a host with these roles, or with the default roles if there are none.
/// `TOKEN` stands for the token.
pub(crate) fn join_command(roles: &[String], voter: bool) -> String {
    let mut command = "hivemind join TOKEN".to_owned();
    if voter {
        command += " --voter";
    }
    let regions: Vec<String> = roles.iter().filter_map(|role| region_of(role)).collect();
    let roles: Vec<&str> = roles
        .iter()
        .filter(|role| region_of(role).is_none())
        .map(String::as_str)
        .collect();
    if !roles.is_empty() && (voter || roles != [HOST_ROLE]) {
        command += &format!(" --roles {}", roles.join(","));
    }
    if !regions.is_empty() {
        command += &format!(" --regions {}", regions.join(","));
    }
    // By default, a DNS server only answers its own machine.
    if roles.contains(&DNS_ROLE) {
        command += &format!(" --set {DNS_ROLE}.listen=0.0.0.0:{DNS_PORT}");
    }
    command
}

/// Warnings for roles that neither `hivemind-node` nor any member has. They may be typing errors,
/// or roles of a new binary.
pub(crate) async fn unknown_role_warnings(
    client: &ApiClient,
    roles: &[String],
    advice: &str,
) -> Result<Vec<String>, CliError> {
    let builtin: Vec<String> = ROLES.iter().map(RoleDescriptor::name).collect();
    if roles.iter().all(|role| builtin.contains(role)) {
        return Ok(Vec::new());
    }
    let members = fetch_members(client).await?;
    let member_roles = members
        .members
        .iter()
        .flat_map(|member| member.roles.iter().map(String::as_str));
    let known: BTreeSet<&str> = builtin
        .iter()
        .map(String::as_str)
        .chain(member_roles)
        .filter(|role| region_of(role).is_none())
        .collect();
    let unknown = roles
        .iter()
        .filter(|role| !known.contains(role.as_str()) && region_of(role).is_none());
    let warnings = unknown.map(|role| {
        let hint = match closest_match(role, known.iter().copied()) {
            Some(nearest) => format!("did you mean `{nearest}`?"),
            None => format!(
                "known roles: {}.",
                known.iter().copied().collect::<Vec<_>>().join(", ")
            ),
        };
        format!(
            "warning: no member has the role `{role}`; {hint} If this is a typing error, {advice}"
        )
    });
    Ok(warnings.collect())
}

/// A warning if no member is in a site. It may be a typing error, or a new site.
pub(crate) async fn new_site_warning(
    client: &ApiClient,
    site: Option<&SiteName>,
    advice: &str,
) -> Result<Option<String>, CliError> {
    let Some(site) = site else { return Ok(None) };
    let members = fetch_members(client).await?;
    let known: BTreeSet<&str> = members
        .members
        .iter()
        .filter_map(|member| member.site.as_deref())
        .collect();
    if known.contains(site.as_str()) {
        return Ok(None);
    }
    let hint = closest_match(site.as_str(), known.iter().copied()).map_or_else(
        || ".".to_owned(),
        |nearest| format!("; did you mean `{nearest}`?"),
    );
    Ok(Some(format!(
        "warning: no member is in the site `{site}` yet{hint} If this is a typing error, {advice}"
    )))
}

/// The cell in the column [`EPHEMERAL`]. It is empty for a lasting token or host.
pub(crate) fn ephemeral_cell(forget_after_s: Option<u64>) -> String {
    forget_after_s
        .map(|seconds| {
            format!(
                "forget after {}",
                format_duration(Duration::from_secs(seconds))
            )
        })
        .unwrap_or_default()
}

fn token_table(tokens: &[Token]) -> String {
    let now = wall_time().0;
    let row = |token: &Token| {
        let minutes_left = token.expires_ms.saturating_sub(now) / 60_000;
        let time_left = match minutes_left {
            0 if token.expires_ms <= now => "expired".to_owned(),
            0 => "less than 1 min".to_owned(),
            _ => format!("{minutes_left} min"),
        };
        let voter = if token.voter { "yes" } else { "no" };
        let roles = roles_in(&token.roles);
        let subscribes = subscribed_kinds(&token.section_kinds);
        vec![
            short_id(&token.id),
            token.label.clone(),
            roles,
            regions_in(&token.roles),
            token.site.clone().unwrap_or_default(),
            subscribes,
            voter.to_owned(),
            if token.voter {
                "admin */*".to_owned()
            } else {
                token.grants.join(", ")
            },
            token.uses_left.to_string(),
            token.expires.clone(),
            time_left,
            ephemeral_cell(token.forget_after_s),
        ]
    };
    let rows: Vec<_> = tokens.iter().map(row).collect();
    table_with_regions(
        &[
            "ID",
            "LABEL",
            "ROLES",
            REGIONS,
            SITE,
            "SUBSCRIBES",
            "VOTER",
            "GRANTS",
            "USES LEFT",
            "EXPIRES",
            "TIME LEFT",
            EPHEMERAL,
        ],
        rows,
    )
}

/// The section kinds that any of the roles may subscribe to.
fn subscribed_kinds(roles: &[RoleSectionKinds]) -> String {
    let mut kinds: BTreeSet<&str> = BTreeSet::new();
    for role in roles {
        let Some(list) = &role.subscribes else {
            return "any".to_owned();
        };
        kinds.extend(list.iter().map(String::as_str));
    }
    Vec::from_iter(kinds).join(",")
}

/// Finds a token by its label or the beginning of its id.
async fn find(client: &ApiClient, id_prefix: &str, purpose: Purpose) -> Result<Token, CliError> {
    let Tokens { tokens } = client
        .get("/api/v1/tokens?consistency=linearizable")
        .await?;
    find_by_prefix(
        tokens,
        |token| (token.id.as_str(), token.label.as_str()),
        id_prefix,
        "token",
        purpose,
    )
}

async fn revoke(client: &ApiClient, id_prefix: &str, printer: &Printer) -> Result<(), CliError> {
    let Token { id, label, .. } = find(client, id_prefix, Purpose::Change).await?;
    let result: RevokeResult = client
        .post(
            &format!("/api/v1/tokens/{id}/revoke"),
            &serde_json::json!({}),
        )
        .await?;
    printer.result(&result, |result| {
        format!("revoked token {} ({label})\n", short_id(&result.id))
    })?;
    warn_of_fork(client, printer).await;
    Ok(())
}

fn parse_token_ttl(text: &str) -> Result<Duration, String> {
    let ttl = parse_duration(text).map_err(|error| error.to_string())?;
    if (Duration::from_secs(1)..=MAX_TOKEN_TTL).contains(&ttl) {
        Ok(ttl)
    } else {
        Err("choose a time from 1s to 366d".to_owned())
    }
}

fn parse_forget_after(text: &str) -> Result<Duration, String> {
    let time = parse_duration(text).map_err(|error| error.to_string())?;
    if (MIN_FORGET_AFTER..=MAX_FORGET_AFTER).contains(&time) {
        Ok(time)
    } else {
        Err("choose a time from 1s to 30d".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches as _;

    use super::*;
    use crate::setup::join::JoinArgs;

    #[test]
    fn the_printed_join_command_requests_what_the_token_admits() {
        let all: Vec<String> = ROLES.iter().map(RoleDescriptor::name).collect();
        for (chosen, voter) in
            (0..1_usize << all.len()).flat_map(|chosen| [(chosen, false), (chosen, true)])
        {
            let roles: Vec<String> = (0..all.len())
                .filter(|index| (chosen >> index) & 1 == 1)
                .map(|index| all[index].clone())
                .collect();
            let command = join_command(&roles, voter);
            let words = command.strip_prefix("hivemind join").unwrap().split(' ');
            let matches = JoinArgs::augment_args(clap::Command::new("join"))
                .try_get_matches_from(words)
                .unwrap();
            let args = JoinArgs::from_arg_matches(&matches).unwrap();
            let requested = args.node.roles;
            assert_eq!(args.voter, voter, "{command}");
            let has_address = args
                .node
                .settings
                .iter()
                .any(|setting| setting.path.ends_with(".listen"));
            assert_eq!(
                has_address,
                roles.iter().any(|role| role == DNS_ROLE),
                "a DNS server for others needs an address: {command}"
            );
            let is_default =
                requested.is_empty() && !voter && (roles.is_empty() || roles == [HOST_ROLE]);
            assert!(requested == roles || is_default, "{command}");
        }
        let roles = ["host", "region-eu", "region-us"].map(str::to_owned);
        assert_eq!(
            join_command(&roles, false),
            "hivemind join TOKEN --regions eu,us"
        );
    }
}
