//! `hivemind releases` and `hivemind rollback`.

use std::collections::BTreeSet;

use clap::Args;
use hivemind_api::model::{
    Release, ReleaseResult, Releases, RequestStep, SelectedTargets, SelectorBody, ServiceRequests,
};
use hivemind_api::rfc3339;
use hivemind_api::text_table::table;
use hivemind_core::ids::NodeName;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::host_selector::HostSelector;
use hivemind_core::wire::run::{RunId, SignedRun};
use hivemind_sections::RequestCount;

use super::repetition::{RepeatArgs, Repetition, verified};
use super::rollout::{make_urgent, parse_service};
use super::run_state::RunState;
use super::signing_key;
use crate::connection::client::ApiClient;
use crate::connection::features::require_newest_feature;
use crate::error::CliError;
use crate::terminal::printer::Printer;

#[derive(Clone, Debug, Args)]
pub(crate) struct ReleasesArgs {
    /// Name of the service
    #[arg(value_parser = parse_service)]
    pub service: String,
    /// Print only the name of the current release. Fails if there is none, or during a rollout
    #[arg(long)]
    pub current: bool,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct RollbackArgs {
    /// Name of the service
    #[arg(value_parser = parse_service)]
    pub service: String,
    /// Name of the release. Default: the last good one before the one that was tried last
    pub release: Option<String>,
    /// Hosts of the service by name, with `*` and `?`. Default: those that this or a later rollout
    /// has selected
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub on: Vec<String>,
    /// Also repeat a rollout that this public key has signed, such as that of a teammate or of CI
    #[arg(long, value_name = "KEY")]
    pub trust: Vec<String>,
    /// What a repeated command needs.
    #[command(flatten)]
    pub repeat: RepeatArgs,
}

async fn fetch(client: &ApiClient, service: &str) -> Result<Releases, CliError> {
    require_newest_feature(client, "the list of releases").await?;
    client.get(&format!("/api/v1/releases/{service}")).await
}

pub(crate) async fn releases(
    client: ApiClient,
    args: &ReleasesArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let service = &args.service;
    let list = fetch(&client, service).await?;
    let with = |result| list.releases.iter().find(|one| one.result == result);
    let current = with(ReleaseResult::Succeeded);
    if args.current {
        // A script that deploys the current release again would undo that rollout.
        if let Some(Release { name, run, .. }) = with(ReleaseResult::Running) {
            return Err(CliError::Refused(format!(
                "the release {name} is being rolled out; `hivemind runs show {run}` has its state"
            )));
        }
        let current = current.ok_or_else(|| {
            CliError::Refused(format!("no rollout of {service} has succeeded yet"))
        })?;
        return printer.data(current, |current| format!("{}\n", current.name));
    }
    if list.releases.is_empty() {
        printer.note(&format!(
            "{service} has had no rollout; start one with `hivemind run --rollout {service} --release NAME`"
        ));
    }
    let row = |release: &Release| {
        let result = match release.result {
            ReleaseResult::Succeeded if current == Some(release) => "current",
            ReleaseResult::Succeeded => "succeeded",
            ReleaseResult::Running => "running",
            ReleaseResult::Failed => "failed",
            ReleaseResult::Cancelled => "cancelled",
            ReleaseResult::RolledBack => "rolled back",
        };
        vec![
            release.name.clone(),
            result.to_owned(),
            release.run.clone(),
            rfc3339(Timestamp(release.time_ms)),
            release.author.clone(),
        ]
    };
    printer.data(&list, |list| {
        let rows = list.releases.iter().rev().map(row);
        table(&["RELEASE", "RESULT", "RUN", "SENT", "BY"], rows)
    })
}

pub(crate) async fn rollback(
    client: ApiClient,
    args: &RollbackArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let key = signing_key::load(&args.repeat.key)?;
    let releases = fetch(&client, &args.service).await?.releases;
    let position = choose(&releases, args.release.as_deref()).ok_or_else(|| {
        let service = &args.service;
        let missing = match &args.release {
            Some(name) => format!("no release {name}"),
            None => "no earlier good release".to_owned(),
        };
        CliError::Refused(format!(
            "nothing was run, because {service} has {missing}; `hivemind releases {service}` lists those that you can name"
        ))
    })?;
    let release = &releases[position];
    let state = RunState::load(&client, &release.run).await?;
    let (signed, _) = verified(&client, &state).await?;
    check_original(&client, &signed, release, &key.public(), args)?;
    let mut request = signed.request;
    let rollout = request.spec.rollout.as_mut().expect("it was checked");
    rollout.release = Some(release.name.clone());
    make_urgent(rollout);
    let hosts = select_hosts(&client, &releases[..=position], args).await?;
    printer.note(&format!(
        "returning {} to the release {}, which {} has rolled out in run {}",
        args.service, release.name, release.author, release.run
    ));
    // One host after the other would only prolong an outage.
    let half = hosts.len().div_ceil(2) as u32;
    if (1..half).contains(&request.spec.at_once) && is_down(&client, &args.service).await {
        request.spec.at_once = half;
        printer.note(&format!(
            "most requests fail at each instance, so {half} hosts go at once"
        ));
    }
    let repetition = Repetition {
        id: &release.run,
        request,
        hosts,
        foreign_signer: None,
    };
    repetition.send(client, &key, &args.repeat, printer).await
}

/// Whether at least half of the recent requests have failed at each instance that has had any. A
/// credential that may not read them only gets a slower rollback.
async fn is_down(client: &ApiClient, service: &str) -> bool {
    const MIN_ERRORS: u64 = 10;
    let path = format!("/api/v1/requests?service={service}&seconds=20&step=20");
    let Ok(requests) = client.get::<ServiceRequests>(&path).await else {
        return false;
    };
    let mut steps = requests.instances.iter().flat_map(|one| &one.steps);
    let all: RequestCount = steps.clone().map(RequestStep::count).sum();
    all.errors >= MIN_ERRORS && steps.all(|step| step.errors >= step.requests.div_ceil(2))
}

/// The position of the rollout to repeat. The newest is first.
fn choose(releases: &[Release], name: Option<&str>) -> Option<usize> {
    let is_good = |release: &Release| release.result == ReleaseResult::Succeeded;
    if let Some(name) = name {
        let has_worked = |own: &Release| is_good(own) || own.result == ReleaseResult::RolledBack;
        let mut all = releases.iter();
        let proven = all
            .clone()
            .position(|own| own.name == name && has_worked(own));
        return proven.or_else(|| all.position(|own| own.name == name));
    }
    // After a rollback that has not succeeded, the command tries the same release again.
    let last = releases.first()?;
    let mut all = releases.iter();
    all.position(|own| is_good(own) && !(is_good(last) && own.name == last.name))
}

/// The node must not get a signature for a command that no trusted key has signed as this release.
fn check_original(
    client: &ApiClient,
    signed: &SignedRun,
    release: &Release,
    own_key: &str,
    args: &RollbackArgs,
) -> Result<(), CliError> {
    let Release {
        name, run, author, ..
    } = release;
    let is_release = signed.request.spec.rollout.as_ref().is_some_and(|rollout| {
        let has_name = match &rollout.release {
            Some(signed_name) => signed_name == name,
            None => name == run && name.parse::<RunId>().is_ok(),
        };
        has_name && rollout.service == args.service && !rollout.reboots
    });
    if !is_release {
        return Err(CliError::Refused(format!(
            "{client} answered with a run that was not signed as the release {name}; do not trust this node"
        )));
    }
    let signer = signed.signer.to_string();
    if signer != own_key
        && !args
            .trust
            .iter()
            .any(|key| key.eq_ignore_ascii_case(&signer))
    {
        return Err(CliError::Refused(format!(
            "nothing was run, because another key has signed the release {name}. If {signer} is the key of {author}, \
             pass it with --trust"
        )));
    }
    Ok(())
}

/// `rollouts` are the one to repeat and all later ones. Other hosts may get other commands.
async fn select_hosts(
    client: &ApiClient,
    rollouts: &[Release],
    args: &RollbackArgs,
) -> Result<Vec<NodeName>, CliError> {
    let body = SelectorBody {
        names: args.on.clone(),
        services: vec![args.service.clone()],
        ..SelectorBody::default()
    };
    let selected: SelectedTargets = client.query("/api/v1/targets/select", &body).await?;
    let mut hosts = selected.targets;
    let selector = HostSelector::named(&args.on);
    hosts.retain(|host| selector.allows_name(host));
    if args.on.is_empty() {
        let mut reached = BTreeSet::new();
        for rollout in rollouts {
            reached.extend(
                RunState::load(client, &rollout.run)
                    .await?
                    .targets
                    .into_keys(),
            );
            if hosts.iter().all(|host| reached.contains(host)) {
                break;
            }
        }
        hosts.retain(|host| reached.contains(host));
    }
    let names: Vec<NodeName> = hosts.iter().flat_map(|host| NodeName::new(host)).collect();
    if names.is_empty() {
        return Err(CliError::Refused(format!(
            "nothing was run, because no host of that rollout has {} any more; select hosts with --on",
            args.service
        )));
    }
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each word is a name and the first letter of a result, the newest first.
    fn chosen(history: &str, name: Option<&str>) -> Option<usize> {
        let release = |word: &str| Release {
            name: word[..1].to_owned(),
            run: String::new(),
            author: String::new(),
            time_ms: 0,
            result: match &word[2..] {
                "s" => ReleaseResult::Succeeded,
                "f" => ReleaseResult::Failed,
                "b" => ReleaseResult::RolledBack,
                _ => ReleaseResult::Running,
            },
        };
        let releases: Vec<Release> = history.split(' ').map(release).collect();
        choose(&releases, name)
    }

    #[test]
    fn a_rollback_returns_to_the_last_good_release_before_the_last_try() {
        for (history, position) in [
            ("b:f a:s", Some(1)),
            ("b:r a:s", Some(1)),
            ("b:s b:s a:s", Some(2)),
            ("c:f b:f a:s", Some(2)),
            ("a:s b:b a:s z:s", Some(3)),
            ("a:f b:b a:s z:s", Some(2)),
            ("a:s", None),
        ] {
            assert_eq!(chosen(history, None), position, "{history}");
        }
        assert_eq!(chosen("b:f a:s b:b", Some("b")), Some(2));
        assert_eq!(chosen("a:s b:f", Some("b")), Some(1));
        assert_eq!(chosen("a:s", Some("b")), None);
    }
}
