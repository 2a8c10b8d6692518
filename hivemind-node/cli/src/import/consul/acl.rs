//! Reads the tokens of Consul, each with the rules of its policies, roles and identities.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_client::internal::percent_encoded;
use hivemind_core::time::Timestamp;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;
use tokio::time::{Instant, sleep};

use super::connection::{Consul, TOKEN_ADVICE};
use super::policy::{Access, Rules};
use crate::error::CliError;

const ANONYMOUS_ACCESSOR: &str = "00000000-0000-0000-0000-000000000002";
/// How long the import waits until each token has an accessor id, and the time between its
/// requests.
const ACCESSOR_TIMEOUT: Duration = Duration::from_secs(30);
const ACCESSOR_POLL: Duration = Duration::from_millis(250);

/// The tokens of Consul, and their rules.
pub(crate) struct Acl {
    pub(crate) is_enabled: bool,
    /// The rules for requests without a token.
    pub(crate) anonymous: Rules,
    /// All other tokens.
    pub(crate) tokens: Vec<Token>,
    /// The accessor of the token that this agent uses in place of the anonymous one. Its files may
    /// not have it.
    default_accessor: Option<String>,
}

pub(crate) struct Token {
    /// The id that is not secret.
    pub(crate) accessor: String,
    pub(crate) secret: String,
    pub(crate) description: String,
    pub(crate) expires: Option<Timestamp>,
    /// Whether only this datacenter knows it. So the `--verify` of another one does not compare it.
    pub(crate) is_local: bool,
    /// Its rules, or why they are not known.
    pub(crate) rules: Result<Rules, String>,
}

/// A token or a role.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Holder {
    #[serde(rename = "AccessorID", alias = "ID")]
    id: String,
    #[serde(rename = "SecretID")]
    secret: String,
    description: String,
    expiration_time: Option<String>,
    local: bool,
    /// Only a legacy token has its own.
    rules: String,
    policies: Option<Vec<Link>>,
    roles: Option<Vec<Link>>,
    service_identities: Option<Vec<Identity>>,
    node_identities: Option<Vec<Identity>>,
    templated_policies: Option<Vec<TemplatedPolicy>>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct TemplatedPolicy {
    template_name: String,
    template_variables: Option<BTreeMap<String, String>>,
    datacenters: Option<Vec<String>>,
}

/// A policy with variables such as `{{.Name}}`.
#[derive(Deserialize)]
struct Template {
    #[serde(rename = "Template")]
    text: String,
}

impl Template {
    fn fill(&self, policy: &TemplatedPolicy) -> Result<String, String> {
        let mut parts = self.text.split("{{");
        let mut rules = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (action, rest) = part.split_once("}}").ok_or("a variable has no end")?;
            // Consul writes `Name` in the template, and `name` in the token.
            let is_meant = |name: &str| {
                action
                    .trim()
                    .strip_prefix('.')
                    .is_some_and(|meant| meant.eq_ignore_ascii_case(name))
            };
            let found = policy
                .template_variables
                .iter()
                .flatten()
                .find(|(name, _)| is_meant(name));
            let (_, value) = found.ok_or_else(|| format!("`{action}` has no value"))?;
            rules.push_str(value);
            rules.push_str(rest);
        }
        Ok(rules)
    }
}

#[derive(Deserialize)]
struct Link {
    #[serde(rename = "ID")]
    id: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Identity {
    #[serde(rename = "ServiceName", alias = "NodeName")]
    name: String,
    datacenters: Option<Vec<String>>,
    datacenter: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Policy {
    name: String,
    rules: String,
    datacenters: Option<Vec<String>>,
}

/// The policies and roles by their ids.
struct Definitions<'a> {
    datacenter: &'a str,
    default: Access,
    policies: BTreeMap<String, Policy>,
    roles: BTreeMap<String, Holder>,
    /// By their names.
    templates: BTreeMap<String, Template>,
}

impl Acl {
    /// A Consul without ACLs allows every request.
    pub(crate) fn disabled() -> Self {
        Acl {
            is_enabled: false,
            anonymous: Rules::with_default(Access::Write),
            tokens: Vec::new(),
            default_accessor: None,
        }
    }

    /// What any client can learn: whether the agent has a default token. The anonymous token has no
    /// policies here.
    pub(crate) async fn read_public(consul: &Consul, default: Access) -> Result<Self, CliError> {
        let default_accessor = read_default_accessor(consul)
            .await?
            .filter(|accessor| accessor != ANONYMOUS_ACCESSOR);
        let unread = |accessor| Token {
            accessor,
            secret: String::new(),
            description: String::new(),
            expires: None,
            is_local: false,
            rules: Err("its policies were not read".to_owned()),
        };
        let tokens = Vec::from_iter(default_accessor.clone().map(unread));
        Ok(Acl {
            is_enabled: true,
            anonymous: Rules::with_default(default),
            tokens,
            default_accessor,
        })
    }

    /// The rules for DNS queries to this agent, and for its requests without a token.
    pub(crate) fn without_token(&self) -> &Rules {
        self.default_token()
            .and_then(|token| token.rules.as_ref().ok())
            .unwrap_or(&self.anonymous)
    }

    /// The token that this agent uses for requests without one.
    pub(crate) fn default_token(&self) -> Option<&Token> {
        self.tokens
            .iter()
            .find(|token| Some(&token.accessor) == self.default_accessor.as_ref())
    }

    /// Fails unless the token of the connection sees everything. Consul shortens its lists for
    /// other tokens without an error.
    pub(crate) async fn check_token(
        consul: &Consul,
        datacenter: &str,
        default: Access,
    ) -> Result<(), CliError> {
        Definitions::read(consul, datacenter, default)
            .await
            .map(drop)
    }

    /// Includes [`check_token`](Self::check_token).
    pub(crate) async fn read(
        consul: &Consul,
        datacenter: &str,
        default: Access,
    ) -> Result<Self, CliError> {
        let definitions = Definitions::read(consul, datacenter, default).await?;
        let default_accessor = read_default_accessor(consul).await?;
        let mut acl = Acl {
            is_enabled: true,
            anonymous: Rules::with_default(default),
            tokens: Vec::new(),
            default_accessor,
        };
        for token in read_each::<Holder>(consul, "acl/tokens", "acl/token")
            .await?
            .into_values()
        {
            let rules = definitions.rules_of(&token);
            if token.id == ANONYMOUS_ACCESSOR {
                let unknown = |reason| {
                    format!(
                        "cannot tell which keys are closed, because the anonymous token is unclear: {reason}"
                    )
                };
                acl.anonymous = rules.map_err(|reason| CliError::Refused(unknown(reason)))?;
                continue;
            }
            let expires = token.expiration_time.as_deref().map(parse_time);
            acl.tokens.push(Token {
                accessor: token.id,
                secret: token.secret,
                description: token.description,
                expires,
                is_local: token.local,
                rules,
            });
        }
        acl.tokens
            .sort_by_cached_key(|token| (token.description.clone(), token.accessor.clone()));
        Ok(acl)
    }
}

/// Without a default token, Consul refuses the request, or names the anonymous token.
async fn read_default_accessor(consul: &Consul) -> Result<Option<String>, CliError> {
    let path = "acl/token/self";
    let answer = consul.without_token().send(path).await?;
    if answer.status.is_client_error() {
        return Ok(None);
    }
    Ok(Some(consul.parse::<Holder>(path, &answer)?.id))
}

/// Consul has them since version 1.17. A token with a missing template cannot move, so none loses a
/// rule in silence.
async fn read_templates(consul: &Consul) -> Result<BTreeMap<String, Template>, CliError> {
    let path = "acl/templated-policies";
    if consul.send(path).await?.status.as_u16() == 404 {
        return Ok(BTreeMap::new());
    }
    consul.get(path).await
}

async fn list<T: DeserializeOwned>(consul: &Consul, path: &str) -> Result<Vec<T>, CliError> {
    Ok(consul
        .get::<Option<Vec<T>>>(path)
        .await?
        .unwrap_or_default())
}

/// Reads each object of a list at `FOLDER/ID`, because lists lack rules and secrets. The result has
/// them by their ids.
async fn read_each<T: DeserializeOwned>(
    consul: &Consul,
    list_path: &str,
    folder: &str,
) -> Result<BTreeMap<String, T>, CliError> {
    let mut objects = BTreeMap::new();
    for id in list_ids(consul, list_path).await? {
        match consul
            .get(&format!("{folder}/{}", percent_encoded(&id)))
            .await
        {
            Ok(object) => {
                objects.insert(id, object);
            }
            // Vault and Nomad delete tokens all the time. Consul gives the same error if it refuses
            // the token of the import.
            Err(error) => {
                if list_ids(consul, list_path).await?.contains(&id) {
                    return Err(error);
                }
            }
        }
    }
    Ok(objects)
}

/// The ids in a list of policies or tokens. A new legacy token has none until Consul's leader
/// assigns it, about a second later.
async fn list_ids(consul: &Consul, path: &str) -> Result<Vec<String>, CliError> {
    let deadline = Instant::now() + ACCESSOR_TIMEOUT;
    loop {
        let ids: Vec<String> = list::<Holder>(consul, path)
            .await?
            .into_iter()
            .map(|listed| listed.id)
            .collect();
        if !ids.iter().any(String::is_empty) {
            return Ok(ids);
        }
        if Instant::now() >= deadline {
            return Err(CliError::NoAnswer(format!(
                "{consul} has legacy tokens without an accessor id; try again when `consul acl token list` shows all ids; nothing was changed"
            )));
        }
        sleep(ACCESSOR_POLL).await;
    }
}

/// A time that cannot be read counts as over.
fn parse_time(text: &str) -> Timestamp {
    let parsed = OffsetDateTime::parse(text, &Rfc3339).ok();
    Timestamp(
        parsed
            .and_then(|time| u64::try_from(time.unix_timestamp_nanos() / 1_000_000).ok())
            .unwrap_or(0),
    )
}

fn check_sees_everything(rules: Result<Rules, String>) -> Result<(), CliError> {
    let rules = rules.map_err(|reason| {
        CliError::Refused(format!(
            "cannot tell what the token may read: {reason}; {TOKEN_ADVICE}"
        ))
    })?;
    let kinds = [
        ("keys", &rules.keys),
        ("services", &rules.services),
        ("nodes", &rules.nodes),
        ("sessions", &rules.sessions),
        ("prepared queries", &rules.queries),
    ];
    let mut hidden: Vec<&str> = kinds
        .iter()
        .filter(|(_, names)| names.lowest() == Access::Deny)
        .map(|(kind, _)| *kind)
        .collect();
    if rules.acl != Some(Access::Write) {
        hidden.push("secrets of tokens");
    }
    if hidden.is_empty() {
        return Ok(());
    }
    Err(CliError::Refused(format!(
        "the token may not read all {}, so a copy would be incomplete; {TOKEN_ADVICE}",
        hidden.join(", ")
    )))
}

impl<'a> Definitions<'a> {
    /// Fails unless the token of the connection sees everything.
    async fn read(consul: &Consul, datacenter: &'a str, default: Access) -> Result<Self, CliError> {
        let own: Holder = consul.get("acl/token/self").await?;
        let templates = read_templates(consul).await?;
        let mut definitions = Definitions {
            datacenter,
            default,
            policies: BTreeMap::new(),
            roles: BTreeMap::new(),
            templates,
        };
        definitions.policies = read_each(consul, "acl/policies", "acl/policy").await?;
        definitions.roles = list::<Holder>(consul, "acl/roles")
            .await?
            .into_iter()
            .map(|role| (role.id.clone(), role))
            .collect();
        check_sees_everything(definitions.rules_of(&own))?;
        Ok(definitions)
    }

    fn rules_of(&self, token: &Holder) -> Result<Rules, String> {
        let mut rules = Rules::with_default(self.default);
        rules
            .add_policy(&token.rules, true)
            .map_err(|reason| format!("its legacy rules cannot be read: {reason}"))?;
        self.add(token, &mut rules)?;
        for Link { id } in token.roles.iter().flatten() {
            self.add(
                self.roles
                    .get(id)
                    .ok_or_else(|| format!("its role {id} is missing"))?,
                &mut rules,
            )?;
        }
        Ok(rules)
    }

    fn add(&self, holder: &Holder, rules: &mut Rules) -> Result<(), String> {
        for Link { id } in holder.policies.iter().flatten() {
            let policy = self
                .policies
                .get(id)
                .ok_or_else(|| format!("its policy {id} is missing"))?;
            if self.counts_here(policy.datacenters.as_deref()) {
                rules.add_policy(&policy.rules, false).map_err(|reason| {
                    format!("its policy {} cannot be read: {reason}", policy.name)
                })?;
            }
        }
        for identity in holder
            .service_identities
            .iter()
            .flatten()
            .filter(|identity| self.counts_here(identity.datacenters.as_deref()))
        {
            rules.services.add(&identity.name, false, Access::Write);
            rules.services.add("", true, Access::Read);
            rules.nodes.add("", true, Access::Read);
        }
        for identity in holder
            .node_identities
            .iter()
            .flatten()
            .filter(|identity| identity.datacenter.as_deref() == Some(self.datacenter))
        {
            rules.nodes.add(&identity.name, false, Access::Write);
            rules.services.add("", true, Access::Read);
        }
        for policy in holder
            .templated_policies
            .iter()
            .flatten()
            .filter(|policy| self.counts_here(policy.datacenters.as_deref()))
        {
            let name = &policy.template_name;
            let template = self
                .templates
                .get(name)
                .ok_or_else(|| format!("its templated policy {name} is missing"))?;
            let added = template
                .fill(policy)
                .and_then(|text| rules.add_policy(&text, false));
            added.map_err(|reason| {
                format!("its templated policy {name} cannot be read: {reason}")
            })?;
        }
        Ok(())
    }

    fn counts_here(&self, datacenters: Option<&[String]>) -> bool {
        datacenters.is_none_or(|names| {
            names.is_empty() || names.iter().any(|name| name == self.datacenter)
        })
    }
}
