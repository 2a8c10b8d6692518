//! Compares what both systems allow each client: with each token and without one, at each address
//! and name of the agent.
//!
//! A test write would change Consul, and a role on standby has no port. So the policies decide for
//! Consul. For hivemind, the CLI presents each secret to the node, which says what that client may
//! do.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_api::model::{GrantsSetting, OwnAccess};
use hivemind_client::internal::{AGENT_SELF_GRANT, AGENT_SERVICES_GRANT};
use hivemind_core::wire::grants::{Grant, Grants, Right};
use hivemind_records::{ALL_KEYS, EXCEPTION};
use hivemind_sections::catalog::names;

use super::cluster::{Cluster, KEY_TABLE};
use super::consul::acl::Token;
use super::consul::policy::{Access, Rules, any_with_prefix};
use super::consul::site::Site;
use super::endpoints::Endpoints;
use super::key_paths::key_access;
use super::plan::{Kind, Plan, Verdict};
use super::tokens::{ALL_OUTSIDE_SERVICES, label, may_register};
use crate::error::CliError;
use crate::system_clock::wall_time;

/// A line names at most this many requests.
const MAX_EXAMPLES: usize = 5;

/// A name that ends like [`any_with_prefix`] stands for all others with its start.
enum Request {
    Key(Access, String),
    Register(String),
    RegisterOutside(String),
    Discover(String),
    ListNodes,
    DescribeAgent,
    ListOwnServices,
    CreateSession,
    DrainHost,
}

/// A client as hivemind sees it.
struct Client {
    has_credential: bool,
    /// The permission of its credential.
    right: Option<String>,
    /// The grants of its credential, or those of the host.
    grants: Grants,
}

struct Comparison<'a> {
    site: &'a Site,
    region: &'a str,
    protected: &'a BTreeSet<String>,
    /// The endpoints that respond, grouped by what they allow without a token. Nothing else differs
    /// between them.
    groups: BTreeMap<Option<Right>, Vec<String>>,
}

impl std::fmt::Display for Request {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let text = match self {
            Request::Key(access, key) => format!("{} the key {key}", access.name()),
            Request::Register(name) => format!("register the service {name}"),
            Request::RegisterOutside(name) => format!("register the outside service {name}"),
            Request::Discover(name) => format!("find the service {name}"),
            Request::ListNodes => "list nodes".to_owned(),
            Request::DescribeAgent => "read agent/self".to_owned(),
            Request::ListOwnServices => "list the services of the agent".to_owned(),
            Request::CreateSession => "create a session".to_owned(),
            Request::DrainHost => "start the maintenance of the host".to_owned(),
        };
        f.write_str(&text.replace('\0', "*"))
    }
}

fn parse_grants(texts: &[String]) -> Result<Grants, CliError> {
    let grants = texts
        .iter()
        .map(|text| text.parse())
        .collect::<Result<Vec<Grant>, _>>()
        .map_err(CliError::refused)?;
    Grants::new(grants).map_err(CliError::refused)
}

pub(super) async fn verify(
    site: &Site,
    cluster: &Cluster,
    endpoints: &Endpoints<'_>,
    protected: &BTreeSet<String>,
    plan: &mut Plan,
) -> Result<(), CliError> {
    let setting: GrantsSetting = cluster.client.get("/api/v1/grants").await?;
    let nothing = BTreeSet::new();
    let comparison = Comparison {
        site,
        region: &cluster.region,
        protected: if setting.enabled { protected } else { &nothing },
        groups: verify_endpoints(endpoints, plan),
    };
    let grants = if setting.enabled {
        parse_grants(&cluster.own_grants)?
    } else {
        Grants::everything()
    };
    comparison.add(
        "no token",
        site.acl.without_token(),
        &Client {
            has_credential: false,
            right: None,
            grants,
        },
        plan,
    );
    for token in site
        .acl
        .tokens
        .iter()
        .filter(|token| token.expires.is_none_or(|end| end > wall_time()))
    {
        // The plan has a line for a token whose rules are unknown.
        let Ok(rules) = &token.rules else { continue };
        match present(token, cluster).await? {
            Some(client) => comparison.add(&label(token), rules, &client, plan),
            None => plan.add(
                Kind::Client,
                label(token),
                Verdict::Differs,
                "hivemind refuses its secret",
            ),
        }
    }
    Ok(())
}

/// `None` if the node refuses the secret.
async fn present(token: &Token, cluster: &Cluster) -> Result<Option<Client>, CliError> {
    if !token.secret.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Ok(None);
    }
    match cluster
        .client
        .get_with_secret::<OwnAccess>("/api/v1/access", &token.secret)
        .await
    {
        Ok(access) => Ok(Some(Client {
            has_credential: true,
            right: access.right,
            grants: parse_grants(&access.grants)?,
        })),
        Err(CliError::Denied(_)) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Returns [`Comparison::groups`].
fn verify_endpoints(
    endpoints: &Endpoints<'_>,
    plan: &mut Plan,
) -> BTreeMap<Option<Right>, Vec<String>> {
    let mut groups: BTreeMap<Option<Right>, Vec<String>> = BTreeMap::new();
    for endpoint in &endpoints.all {
        match endpoints.admission(*endpoint) {
            Ok(anonymous) => groups
                .entry(anonymous.right())
                .or_default()
                .push(endpoint.to_string()),
            Err(reason) => plan.add(
                Kind::Client,
                endpoint.to_string(),
                Verdict::Differs,
                format!("all requests fail, because {reason}"),
            ),
        }
    }
    // The operator may give up the addresses of the agent. Its clients then need their permissions
    // at those of this host.
    if groups.is_empty() {
        groups.insert(endpoints.on_loopback().right(), vec!["loopback".to_owned()]);
    }
    for name in &endpoints.names {
        let (verdict, detail) = if endpoints.admits_name(name) {
            (Verdict::Same, "it works like its address")
        } else {
            (
                Verdict::Differs,
                "all requests fail, because http.allowed_hosts lacks it",
            )
        };
        plan.add(Kind::Client, format!("the name {name}"), verdict, detail);
    }
    groups
}

impl Comparison<'_> {
    /// Adds a line for each group of endpoints.
    fn add(&self, subject: &str, rules: &Rules, client: &Client, plan: &mut Plan) {
        let requests = self.requests(rules, client);
        for (anonymous, endpoints) in &self.groups {
            let mut lost = Vec::new();
            let mut gained = Vec::new();
            for request in &requests {
                match (
                    self.consul_allows(rules, request),
                    self.hivemind_allows(client, *anonymous, request),
                ) {
                    (true, false) => lost.push(request.to_string()),
                    (false, true) if Self::is_gain(client, *anonymous, request) => {
                        gained.push(request.to_string())
                    }
                    _ => {}
                }
            }
            let location = format!("at {}", endpoints.join(", "));
            if lost.is_empty() && gained.is_empty() {
                plan.add(Kind::Client, subject, Verdict::Same, location);
                continue;
            }
            let sentences = [
                Some(location),
                only("Consul", &lost),
                only("hivemind", &gained),
            ];
            let detail = Vec::from_iter(sentences.into_iter().flatten()).join(". ");
            plan.add_about(
                &format!("{subject} {lost:?} {gained:?}"),
                Kind::Client,
                subject,
                Verdict::Differs,
                detail,
            );
        }
    }

    /// Whether it matters that only hivemind allows a request.
    fn is_gain(client: &Client, anonymous: Option<Right>, request: &Request) -> bool {
        match request {
            // These open nothing beyond the keys and services, which have requests of their own.
            Request::CreateSession | Request::DescribeAgent | Request::ListOwnServices => false,
            // The line for requests without a token reports that once.
            Request::Discover(_) | Request::ListNodes => {
                !client.has_credential || anonymous.is_none()
            }
            _ => true,
        }
    }

    /// Requests that together meet each rule, each grant and each protected path. All others get
    /// the response of one of these.
    fn requests(&self, rules: &Rules, client: &Client) -> Vec<Request> {
        let mut keys: BTreeSet<String> =
            rules.keys.samples().filter(|key| !key.is_empty()).collect();
        let paths = self
            .protected
            .iter()
            .map(String::as_str)
            .chain(client.grants.paths(Right::Read, self.region, KEY_TABLE));
        for path in paths
            .filter(|path| *path != ALL_KEYS)
            .map(|path| path.trim_start_matches(EXCEPTION))
        {
            keys.insert(any_with_prefix(&format!("{path}/")));
            if self.site.keys.contains_key(path) {
                keys.insert(path.to_owned());
            }
        }
        let mut services: BTreeSet<String> = rules
            .services
            .exact
            .keys()
            .filter(|name| !name.is_empty())
            .cloned()
            .collect();
        let labels: BTreeSet<String> = services.iter().map(|name| names::label(name)).collect();
        services.extend(rules.services.all_prefixes().map(any_with_prefix));
        for grant in client.grants.names() {
            let name = grant
                .strip_prefix("register ")
                .or_else(|| grant.strip_prefix("write global/registry/srv/"));
            // The grant for a rule can spell its name differently.
            if let Some(name) = name.filter(|name| {
                !name.contains('/')
                    && (name.ends_with('*') || !labels.contains(&names::label(name)))
            }) {
                services.insert(name.replace('*', "\0"));
            }
        }
        let mut requests = vec![
            Request::ListNodes,
            Request::DescribeAgent,
            Request::ListOwnServices,
            Request::CreateSession,
            Request::DrainHost,
        ];
        for key in keys {
            requests.extend([
                Request::Key(Access::Read, key.clone()),
                Request::Key(Access::Write, key),
            ]);
        }
        for name in services {
            requests.extend([
                Request::Discover(name.clone()),
                Request::Register(name.clone()),
                Request::RegisterOutside(name),
            ]);
        }
        requests
    }

    fn consul_allows(&self, rules: &Rules, request: &Request) -> bool {
        let node = &self.site.agent.node_name;
        match request {
            Request::Key(access, key) => rules.keys.access(key) >= *access,
            Request::Register(name) => rules.services.access(name) == Access::Write,
            Request::RegisterOutside(name) => {
                let outside = self
                    .site
                    .nodes
                    .iter()
                    .filter(|node| !node.has_agent())
                    .map(|node| node.name.clone());
                let mut nodes = outside.chain([any_with_prefix("")]);
                rules.services.access(name) == Access::Write
                    && nodes.any(|node| rules.nodes.access(&node) == Access::Write)
            }
            Request::Discover(name) => {
                rules.services.access(name).min(rules.nodes.highest()) >= Access::Read
            }
            Request::ListNodes => rules.nodes.highest() >= Access::Read,
            Request::DescribeAgent => rules.agents.access(node) >= Access::Read,
            Request::ListOwnServices => rules.services.highest() >= Access::Read,
            // A session is of no use without a key to hold.
            Request::CreateSession => {
                rules.sessions.access(node).min(rules.keys.highest()) == Access::Write
            }
            Request::DrainHost => rules.nodes.access(node) == Access::Write,
        }
    }

    fn hivemind_allows(
        &self,
        client: &Client,
        anonymous: Option<Right>,
        request: &Request,
    ) -> bool {
        let Client {
            has_credential,
            right,
            grants,
        } = client;
        let needed = match request {
            Request::Key(Access::Read, _)
            | Request::Discover(_)
            | Request::ListNodes
            | Request::DescribeAgent
            | Request::ListOwnServices => Right::Read,
            _ => Right::Write,
        };
        if !has_credential && anonymous < Some(needed) {
            return false;
        }
        let registers_all = !has_credential || right.as_deref() == Some(Right::Admin.name());
        let example = |name: &str| name.replace('\0', "any-other");
        let reads_all = right.is_some() || anonymous.is_some();
        let has_grant = |wanted: &str| grants.names().iter().any(|grant| grant == wanted);
        match request {
            Request::Key(access, key) => {
                key_access(grants, *has_credential, self.region, self.protected, key) >= *access
            }
            Request::Register(name) => registers_all || may_register(grants, &example(name)),
            Request::RegisterOutside(name) => {
                let on_service =
                    format!("write global/registry/srv/{}", names::label(&example(name)));
                let includes = |grant: String| {
                    parse_grants(&[grant]).is_ok_and(|needed| grants.include(&needed))
                };
                includes(on_service) || includes(ALL_OUTSIDE_SERVICES.to_owned())
            }
            Request::Discover(_) | Request::ListNodes => reads_all,
            Request::DescribeAgent => reads_all || has_grant(AGENT_SELF_GRANT),
            Request::ListOwnServices => reads_all || has_grant(AGENT_SERVICES_GRANT),
            Request::CreateSession => grants.in_region(Right::Write, self.region).next().is_some(),
            Request::DrainHost => registers_all || grants.allow_registration("*"),
        }
    }
}

/// A sentence about the requests that only one system allows. `None` if there are none.
fn only(system: &str, requests: &[String]) -> Option<String> {
    if requests.is_empty() {
        return None;
    }
    let (shown, others) = requests.split_at(requests.len().min(MAX_EXAMPLES));
    let rest = if others.is_empty() {
        String::new()
    } else {
        format!(", and {} more", others.len())
    };
    Some(format!("Only {system} lets it {}{rest}", shown.join(", ")))
}
