//! Compares the settings of the agent with those of this host. The import changes no setting: its
//! lines say which to set.

use hivemind_api::Anonymous;
use hivemind_api::model::Reloaded;
use hivemind_core::role::SettingValue;
use hivemind_daemon::roles::DNS_ROLE;
use hivemind_sections::CONSUL_ROLE;
use hivemind_sections::catalog::names;
use serde_json::{Value, json};

use super::cluster::Cluster;
use super::consul::agent_files::{AgentFiles, Definition};
use super::consul::fields::Fields;
use super::consul::policy::{Access, Rules, any_with_prefix};
use super::consul::site::{Agent, Extent, Site};
use super::endpoints::{self, Endpoints};
use super::plan::{Kind, Plan, Verdict, assignment};
use super::tokens::{Rights, Scope, label};
use crate::error::CliError;

/// The settings in files whose values the running agent reports. They have lines of their own.
const COMPARED: &str = "datacenter node_name node_meta domain alt_domain acl_token acl_default_policy acl_enable_key_list_policy";

/// What becomes of the other settings in files. A name that ends in `_` stands for all with this
/// start.
const KNOWN: [(&str, Verdict, &str); 8] = [
    (
        "server bootstrap bootstrap_expect retry_ start_join start_join_wan rejoin_after_leave data_dir node_id disable_ raft_ autopilot \
         performance gossip_ serf_ leave_on_terminate skip_leave_on_interrupt reconnect_ protocol pid_file primary_datacenter \
         check_update_interval enable_debug limits acl_datacenter acl_down_policy acl_ttl acl_master_token acl_agent_ \
         acl_replication_token acl_enforce_version_8",
        Verdict::Same,
        "not needed: it is about running Consul itself",
    ),
    (
        "encrypt encrypt_ auto_encrypt auto_config verify_ ca_ cert_file key_file tls tls_ server_name",
        Verdict::Differs,
        "hivemind encrypts with certificates of its own; clients that use HTTPS need the output of `hivemind ca`",
    ),
    (
        "bind_addr advertise_ client_addr addresses ports unix_sockets",
        Verdict::Differs,
        "the addresses of hivemind are in its node.toml",
    ),
    (
        "enable_script_checks enable_local_script_checks",
        Verdict::Differs,
        "only host files can have checks that run programs",
    ),
    (
        "log_ enable_syslog syslog_facility telemetry",
        Verdict::Differs,
        "hivemind has its own log, and its own metrics at /metrics",
    ),
    (
        "ui ui_",
        Verdict::Differs,
        "`hivemind ui` opens the console",
    ),
    (
        "recursor recursors",
        Verdict::CannotMove,
        "hivemind answers only for its zones; let a resolver forward these to it",
    ),
    (
        "connect config_entries enable_central_service_config",
        Verdict::CannotMove,
        "hivemind has no service mesh",
    ),
];

const DEFAULT_TOKEN: &str = "requests without a token have the grants of their host; give the token to the programs that rely on it";

pub(super) fn plan(
    site: &Site,
    cluster: &Cluster,
    endpoints: Option<&Endpoints<'_>>,
    scope: &Scope<'_>,
    files: &AgentFiles,
    plan: &mut Plan,
) {
    let agent = &site.agent;
    let anonymous = plan_anonymous(site, cluster, scope, plan);
    if let Some(endpoints) = endpoints {
        let is_on_standby =
            cluster.setting(CONSUL_ROLE, "standby", SettingValue::boolean) == Some(true);
        let warning = "without it, this host takes the port whenever the agent restarts, and two programs can hold one lock";
        plan.compare(
            "standby",
            is_on_standby,
            format!(
                "{warning}; {}",
                assignment("roles.consul_api.standby", &true)
            ),
        );
        endpoints.plan(agent, anonymous, plan);
    } else {
        let advice = "run the import on the host of the agent, which needs the role consul_api, with roles.consul_api.standby = true";
        plan.add(
            Kind::Setting,
            "the clients of the agent",
            Verdict::CannotMove,
            advice,
        );
    }
    endpoints::plan_dns(agent, cluster, plan);
    plan_zones(agent, cluster, plan);
    plan_node(agent, cluster, plan);
    if site.extent == Extent::Files {
        let detail = "it hides its state, so its options, registrations and maintenance are unknown, and no host file is deleted; \
                      pass a token that reads the agent, its node and all services";
        plan.add(Kind::Setting, "the running agent", Verdict::Differs, detail);
    }
    if files.settings.is_empty() {
        plan.add(
            Kind::Setting,
            "the files of the agent",
            Verdict::CannotMove,
            "none was read; pass its folder, such as /etc/consul.d",
        );
    }
    for Definition { file, fields } in &files.settings {
        let file = file.file_name().unwrap_or_default().to_string_lossy();
        for (name, value) in fields.clone().into_entries() {
            plan_setting(&name, value, &file, plan);
        }
    }
    for file in &files.skipped {
        let detail = "not read; as in Consul, only the files *.json and *.hcl of a folder count";
        plan.add(
            Kind::Setting,
            file.display().to_string(),
            Verdict::Same,
            detail,
        );
    }
}

/// All other lines are about the settings in the files. They hold only if the daemon uses these.
pub(super) async fn plan_restart(cluster: &Cluster, plan: &mut Plan) -> Result<(), CliError> {
    if cluster.settings.is_none() {
        return Ok(());
    }
    let subject = "the running daemon";
    match cluster
        .client
        .query::<Reloaded>("/api/v1/host/settings/reload?dry_run=true", &json!({}))
        .await
    {
        Ok(Reloaded { changes }) => {
            let names = Vec::from_iter(changes.into_iter().map(|change| change.setting));
            plan.compare(
                subject,
                names.is_empty(),
                format!(
                    "it has other values than its files for {}; restart it",
                    names.join(", ")
                ),
            );
        }
        Err(CliError::Refused(reason) | CliError::Denied(reason)) => {
            plan.add(
                Kind::Setting,
                subject,
                Verdict::Differs,
                format!("it may have other settings than its files: {reason}"),
            );
        }
        Err(error) => return Err(error),
    }
    Ok(())
}

fn plan_node(agent: &Agent, cluster: &Cluster, plan: &mut Plan) {
    let subject = format!("node name {}", agent.node_name);
    let detail = format!(
        "this host is {} here, so programs get that name from their agent",
        cluster.name
    );
    if agent.node_name != cluster.name
        && names::hosts_of_node(&agent.node_name).any(|name| name.as_str() == cluster.name)
    {
        // Requests and DNS queries with the old name still find the host.
        plan.remark(Kind::Setting, subject, Verdict::Differs, detail);
    } else {
        plan.compare(subject, agent.node_name == cluster.name, detail);
    }
    for (name, value) in agent
        .node_meta
        .iter()
        .filter(|(name, _)| !name.starts_with("consul-"))
    {
        let pair = if value.is_empty() {
            name.clone()
        } else {
            format!("{name}={value}")
        };
        let has_label = cluster
            .settings
            .as_ref()
            .is_some_and(|settings| settings.commands.labels.contains(&pair));
        plan.compare(
            format!("node metadata {pair}"),
            has_label,
            "add it to the setting `labels`",
        );
    }
}

fn plan_zones(agent: &Agent, cluster: &Cluster, plan: &mut Plan) {
    let mut wanted = cluster
        .setting(DNS_ROLE, "zones", SettingValue::texts)
        .unwrap_or_default();
    wanted.extend(
        agent
            .zones()
            .iter()
            .filter(|zone| cluster.serves_zone(zone) == Some(false))
            .map(|zone| format!("{zone}.")),
    );
    let advice = assignment("roles.dns_processor.zones", &wanted);
    for zone in agent.zones() {
        let subject = format!("zone {zone}");
        match cluster.serves_zone(&zone) {
            Some(true) => plan.add(Kind::Setting, subject, Verdict::Same, ""),
            Some(false) => {
                plan.add_about(&advice, Kind::Setting, subject, Verdict::Differs, &advice)
            }
            None => {
                let detail =
                    format!("each DNS server needs \"{zone}.\" in roles.dns_processor.zones");
                plan.remark(Kind::Setting, subject, Verdict::Differs, detail);
            }
        }
    }
}

/// Returns what requests without a token need, with its name in the settings.
fn plan_anonymous(
    site: &Site,
    cluster: &Cluster,
    scope: &Scope<'_>,
    plan: &mut Plan,
) -> (&'static str, Anonymous) {
    let closed = Rules::with_default(Access::Deny);
    let mut rules = &site.acl.anonymous;
    if let Some(token) = site.acl.default_token() {
        plan.add(
            Kind::Setting,
            "the default token of the agent",
            Verdict::CannotMove,
            format!("it is {}; {DEFAULT_TOKEN}", label(token)),
        );
        // The anonymous token does not count on this agent, and must not open what its default
        // token closes.
        if !token.rules.as_ref().is_ok_and(|own| own.includes(rules)) {
            rules = &closed;
        }
    }
    let highest = rules.keys.highest().max(rules.services.highest());
    // The setting opens all services, and all keys that are not protected.
    let by_default = rules
        .keys
        .access(&any_with_prefix(""))
        .min(rules.services.lowest());
    let (name, wanted) = match highest {
        Access::Deny => ("none", Anonymous::None),
        Access::Write if by_default == Access::Write => ("write", Anonymous::Write),
        Access::Read | Access::Write => ("read", Anonymous::Read),
    };
    let mut differences = Vec::new();
    if cluster
        .settings
        .as_ref()
        .is_none_or(|settings| settings.http.anonymous != wanted)
    {
        differences.push(format!("Set http.anonymous = \"{name}\""));
    }
    if highest > Access::Deny && rules.services.lowest().min(rules.nodes.lowest()) == Access::Deny {
        differences
            .push("That shows them all services and nodes, of which Consul hides some".to_owned());
    }
    if highest == Access::Write && wanted != Anonymous::Write {
        differences.push("They cannot write, because the setting would allow too much; give their programs a credential".to_owned());
    }
    differences.extend(anonymous_grant_differences(rules, wanted, cluster, scope));
    let subject = if site.acl.is_enabled {
        "the anonymous token"
    } else {
        "requests without a token"
    };
    plan.add_moved(
        Kind::Token,
        subject,
        format!("the setting http.anonymous = \"{name}\" takes its place"),
        &differences,
    );
    if !site.acl.is_enabled {
        let ignores = cluster.setting(CONSUL_ROLE, "ignore_unknown_tokens", SettingValue::boolean)
            == Some(true);
        let advice = "Consul has no ACLs, and ignores them; if a program sends one, set roles.consul_api.ignore_unknown_tokens = true";
        plan.compare("unknown tokens", ignores, advice);
    }
    if site.agent.has_list_policy {
        plan.add(
            Kind::Setting,
            "enable_key_list_policy",
            Verdict::Differs,
            "a credential can list all keys that it can read",
        );
    }
    (name, wanted)
}

/// Requests without a token have the grants of their host. Says how these differ from `rules`.
fn anonymous_grant_differences(
    rules: &Rules,
    wanted: Anonymous,
    cluster: &Cluster,
    scope: &Scope<'_>,
) -> Vec<String> {
    let Rights {
        mut grants, losses, ..
    } = scope.rights(rules);
    let mut differences = Vec::from_iter(losses);
    if wanted == Anonymous::Write && rules.nodes.lowest() == Access::Write {
        // For `catalog/register`.
        grants.push("write global/registry".to_owned());
    }
    grants.retain(|grant| {
        !grant.starts_with("write global/registry/")
            && !cluster.has_grants(&[scope.on_table_if_open(grant)])
    });
    grants.retain(|grant| {
        !grant.starts_with("register") && !cluster.has_grants(std::slice::from_ref(grant))
    });
    if !grants.is_empty() {
        let options =
            Vec::from_iter(grants.iter().map(|grant| format!("'{grant}'"))).join(" --grant ");
        differences.push(format!(
            "They have the grants of their host; run on a voter: hivemind member set {} --grant {options}",
            cluster.name
        ));
    }
    if wanted == Anonymous::Write
        && rules
            .keys
            .samples()
            .any(|key| rules.keys.access(&key) == Access::Read)
    {
        differences.push("A voter has all grants, so there they also write the keys that Consul lets them only read".to_owned());
    }
    differences
}

/// A value can be a secret, so a line has only the name.
fn plan_setting(name: &str, value: Value, file: &str, plan: &mut Plan) {
    let mut add = |subject: &str, verdict, detail: &str| {
        let subject = format!("{subject} in {file}");
        // What differs has an equivalent here.
        if verdict == Verdict::Differs {
            plan.remark(Kind::Setting, subject, verdict, detail);
        } else {
            plan.add(Kind::Setting, subject, verdict, detail);
        }
    };
    let blocks = Fields::all_in(value).unwrap_or_default();
    match name.to_lowercase().as_str() {
        name if COMPARED.split(' ').any(|compared| compared == name) => {}
        "acl" => add(
            name,
            Verdict::Same,
            "its tokens are among those below, and the rest is about running Consul itself",
        ),
        "watches" => {
            for mut watch in blocks {
                let parts = ["type", "key", "prefix", "service", "name"]
                    .map(|name| watch.text(name).ok().flatten());
                let subject = format!(
                    "the watch for {}",
                    Vec::from_iter(parts.into_iter().flatten()).join(" ")
                );
                add(
                    &subject,
                    Verdict::CannotMove,
                    "run its handler with `hivemind watch`, or with `consul watch` as a service",
                );
            }
        }
        "dns_config" => {
            for (option, _) in blocks.into_iter().flat_map(Fields::into_entries) {
                let detail = "answers have all instances that do not fail, may be cached for 5 s, and need no leader";
                add(&format!("dns_config.{option}"), Verdict::Differs, detail);
            }
        }
        lower => {
            let is_meant =
                |known: &str| known == lower || (known.ends_with('_') && lower.starts_with(known));
            match KNOWN
                .iter()
                .find(|(names, _, _)| names.split(' ').any(is_meant))
            {
                Some((_, verdict, detail)) => add(name, *verdict, detail),
                None => add(
                    name,
                    Verdict::CannotMove,
                    "the import does not know it; check whether a program relies on it",
                ),
            }
        }
    }
}
