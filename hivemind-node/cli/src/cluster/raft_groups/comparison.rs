//! `hivemind region verify`: lets the voters compare their replicas, and waits for the result.

use std::time::Duration;

use clap::Args;
use hivemind_api::model::{
    CompareBody, ComparisonReport, ComparisonResult, CopyComparison, StateMachineReport,
};
use hivemind_api::rfc3339;
use hivemind_core::ids::NodeName;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::region::RegionName;
use serde::Deserialize;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::cluster::group_title::title_of;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::input::confirm_effect;
use crate::terminal::printer::Printer;
use crate::terminal::progress::ProgressLine;

const COMPARE_PATH: &str = "/api/v1/voters/compare";
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// A new leader does not know the request. It is retried if no leader has had it for this time.
const REPEAT_DELAY: Duration = Duration::from_secs(2);
/// The CLI gives up if no comparison runs for this time. The leader itself ends one that makes no
/// progress.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Debug, Args)]
pub(crate) struct VerifyArgs {
    /// Region or state machine
    #[arg(value_parser = RegionName::new, default_value = RegionName::GLOBAL)]
    name: RegionName,
    /// Compare the replicas of the control plane instead
    #[arg(long, conflicts_with_all = ["name", "trust"])]
    control_plane: bool,
    /// If the replicas differ and no majority agrees, continue with the replica of this voter. The
    /// others are set aside. For a state machine, this also overrules a majority
    #[arg(long, value_name = "HOST", value_parser = NodeName::new)]
    trust: Option<NodeName>,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

/// The part that the reports about the voters and about a region share.
#[derive(Deserialize)]
struct Comparisons {
    #[serde(default)]
    comparisons: Vec<CopyComparison>,
    #[serde(default)]
    state_machines: Vec<StateMachineReport>,
}

impl Comparisons {
    async fn fetch(client: &ApiClient, body: &CompareBody) -> Result<Self, CliError> {
        let path = body.region.as_ref().map_or_else(
            || "/api/v1/voters".to_owned(),
            |name| format!("/api/v1/regions/{name}"),
        );
        client.get(&path).await
    }

    fn of(&self, body: &CompareBody) -> CopyComparison {
        self.comparisons
            .iter()
            .find(|comparison| comparison.region == body.region)
            .cloned()
            .unwrap_or_default()
    }

    fn disputed(&self) -> Vec<String> {
        let is_open =
            |last: &ComparisonReport| !last.differing.is_empty() && last.trusted.is_none();
        let is_disputed = |group: &&CopyComparison| {
            !group.rewritten.is_empty() || group.last.as_ref().is_some_and(is_open)
        };
        self.comparisons
            .iter()
            .filter(is_disputed)
            .map(|group| title_of(group.region.as_deref(), &self.state_machines))
            .collect()
    }
}

/// The titles of the groups that have a wrong replica on some voter. With a region, it asks only
/// about that one.
pub(crate) async fn disputed_groups(
    client: &ApiClient,
    region: Option<&RegionName>,
) -> Result<Vec<String>, CliError> {
    let body = CompareBody {
        region: region.map(ToString::to_string),
        ..Default::default()
    };
    Ok(Comparisons::fetch(client, &body).await?.disputed())
}

/// The group whose replicas are compared.
struct Compared<'a> {
    /// `None` for the control plane.
    name: Option<&'a str>,
    title: String,
    /// Its voters compare the results of commands, and only an operator replaces a replica.
    is_state_machine: bool,
}

impl<'a> Compared<'a> {
    fn new(name: Option<&'a str>, machines: &[StateMachineReport]) -> Self {
        let is_state_machine = machines
            .iter()
            .any(|machine| Some(machine.name.as_str()) == name);
        Compared {
            name,
            title: title_of(name, machines),
            is_state_machine,
        }
    }
}

pub(crate) async fn verify(
    client: &ApiClient,
    args: &VerifyArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let mut body = CompareBody {
        region: (!args.control_plane).then(|| args.name.to_string()),
        trust: args.trust.as_ref().map(ToString::to_string),
        ..Default::default()
    };
    let known = Comparisons::fetch(client, &body).await?;
    let group = Compared::new(body.region.as_deref(), &known.state_machines);
    if let Some(host) = &body.trust {
        let last = known.of(&body).last;
        body.seen = Some(last.as_ref().map_or(0, |last| last.index));
        let found = last
            .map(|last| describe_finding(&group, &last))
            .unwrap_or_default();
        let effect = format!(
            "{found}the voters whose replicas differ from that of {host} set them aside, and \
             take its data"
        );
        confirm_effect(args.yes, &effect, printer)?;
    }

    let before: CopyComparison = client.post(COMPARE_PATH, &body).await?;
    let mut report = match wait_for_report(client, &body, &before).await {
        Err(error) if body.trust.is_some() => {
            return Err(error.after("the replica may have been chosen: see `hivemind problems`"));
        }
        result => result?,
    };
    // Any other result is a failure whatever the checks find.
    if matches!(
        report.result,
        ComparisonResult::Equal | ComparisonResult::Alone
    ) {
        let checked = wait_for_checks(client, &body).await?;
        keep_intact(&mut report, &checked.intact);
        // A choice accepts these results, although the voters may not have applied that yet.
        if report.trusted.is_none() && !checked.rewritten.is_empty() {
            return Err(CliError::Refused(describe_rewrite(&checked.rewritten)));
        }
    }
    printer.data(&report, |report| describe_report(&group, report))?;
    // A region also follows a majority that happens to agree with the operator.
    let is_followed = !group.is_state_machine || report.trusted == body.trust;
    outcome(
        &report,
        if is_followed {
            body.trust.as_ref()
        } else {
            None
        },
    )
}

/// Waits until no voter checks its files and logs.
async fn wait_for_checks(
    client: &ApiClient,
    body: &CompareBody,
) -> Result<CopyComparison, CliError> {
    let (hosts, shown) = watch::channel(String::new());
    let _line = ProgressLine::changing(move || {
        format!(
            "checking files and logs (Ctrl-C is safe): {}",
            *shown.borrow()
        )
    });
    loop {
        let comparison = Comparisons::fetch(client, body).await?.of(body);
        if comparison.checking.is_empty() {
            return Ok(comparison);
        }
        hosts.send_replace(comparison.checking.join(", "));
        sleep(POLL_INTERVAL).await;
    }
}

/// Withdraws the confirmation of the voters that have found damage, or have failed during their
/// checks.
fn keep_intact(report: &mut ComparisonReport, intact: &[String]) {
    report.unchecked.extend(
        report
            .agreeing
            .extract_if(.., |host| !intact.contains(host)),
    );
    if !report.unchecked.is_empty() {
        report.result = ComparisonResult::Incomplete;
    }
}

/// Whether a comparison has found the same again, without the choice. It has begun before the
/// choice arrived, or under a new leader.
fn has_missed_choice(
    report: &ComparisonReport,
    body: &CompareBody,
    before: &CopyComparison,
) -> bool {
    report.trusted.is_none()
        && body
            .trust
            .as_ref()
            .is_some_and(|host| !report.unchecked.contains(host))
        && before
            .last
            .as_ref()
            .is_some_and(|seen| seen.result == report.result && seen.differing == report.differing)
}

/// Waits for a comparison that has begun after the request.
async fn wait_for_report(
    client: &ApiClient,
    body: &CompareBody,
    before: &CopyComparison,
) -> Result<ComparisonReport, CliError> {
    let (percent, shown) = watch::channel(0);
    let _line = ProgressLine::changing(move || {
        format!(
            "comparing the replicas (Ctrl-C is safe): {} %",
            *shown.borrow()
        )
    });
    let mut pending_at = Instant::now();
    let mut running_at = Instant::now();
    while running_at.elapsed() < IDLE_TIMEOUT {
        sleep(POLL_INTERVAL).await;
        let comparison = Comparisons::fetch(client, body).await?.of(body);
        if let Some(report) = comparison.last
            && report.index > before.applied
            && !has_missed_choice(&report, body, before)
        {
            return Ok(report);
        }
        if let Some(done) = comparison.percent {
            percent.send_replace(done);
            running_at = Instant::now();
        }
        if comparison.pending {
            pending_at = Instant::now();
        } else if pending_at.elapsed() >= REPEAT_DELAY {
            client.post::<CopyComparison>(COMPARE_PATH, body).await?;
            pending_at = Instant::now();
        }
    }
    Err(CliError::NoAnswer(
        "no leader has begun the comparison; check `hivemind voters` and `hivemind problems`"
            .to_owned(),
    ))
}

fn outcome(report: &ComparisonReport, trusted: Option<&String>) -> Result<(), CliError> {
    match report.result {
        ComparisonResult::Equal | ComparisonResult::Alone => Ok(()),
        ComparisonResult::Outvoted
            if trusted.is_some_and(|host| report.agreeing.contains(host)) =>
        {
            Ok(())
        }
        ComparisonResult::Incomplete => Err(CliError::NoAnswer(
            "some voters are down, or are repairing their replicas; see `hivemind problems`, \
             and try again"
                .to_owned(),
        )),
        _ => Err(CliError::AlreadyReported),
    }
}

fn describe_rewrite(hosts: &[String]) -> String {
    format!(
        "the program on {} has applied earlier commands again, with other results; `hivemind problems` says what to do",
        hosts.join(", ")
    )
}

fn describe_finding(compared: &Compared<'_>, report: &ComparisonReport) -> String {
    let group = &compared.title;
    let agreeing = report.agreeing.join(", ");
    let differing = report.differing.join(", ");
    let mut text = match report.result {
        ComparisonResult::Equal if compared.is_state_machine => {
            format!("the commands of {group} had the same results on {agreeing}\n")
        }
        ComparisonResult::Equal => format!("the copies of {group} on {agreeing} are equal\n"),
        ComparisonResult::Alone => {
            format!("{agreeing} has the only copy of {group}, and can read it\n")
        }
        ComparisonResult::Outvoted => {
            format!("{group} differs on {differing} from the copy on {agreeing}\n")
        }
        ComparisonResult::Undecided => {
            format!("the copies of {group} on {differing} differ, and no majority agrees\n")
        }
        _ => format!("the comparison of {group} is incomplete, and has found no difference\n"),
    };
    if !report.parts.is_empty() {
        text += &format!("different: {}\n", report.parts);
    }
    if !report.unchecked.is_empty() {
        text += &format!("not confirmed: {}\n", report.unchecked.join(", "));
    }
    text
}

/// The finding, and what follows from it.
fn describe_report(group: &Compared<'_>, report: &ComparisonReport) -> String {
    let text = describe_finding(group, report);
    match group.name {
        _ if report.differing.is_empty() => text,
        Some(name) if group.is_state_machine && report.trusted.is_none() => {
            format!(
                "{text}correct the program, and then choose a copy: `hivemind region verify {name} --trust HOST`\n"
            )
        }
        Some(_) if report.result == ComparisonResult::Outvoted => {
            text + "each differing copy is set aside and replaced automatically\n"
        }
        _ => text + "`hivemind problems` says what to do\n",
    }
}

/// The lines for `hivemind region show`.
pub(crate) fn describe_comparison(
    comparison: &CopyComparison,
    machines: &[StateMachineReport],
) -> String {
    let group = Compared::new(comparison.region.as_deref(), machines);
    let compared = if group.is_state_machine {
        "results"
    } else {
        "copies"
    };
    let mut text = match comparison.equal_at_ms {
        Some(time) => format!(
            "its {compared} were last found equal at {}\n",
            rfc3339(Timestamp(time))
        ),
        None => format!("its {compared} have not been found equal since its voters started\n"),
    };
    if let Some(report) = comparison
        .last
        .as_ref()
        .filter(|report| report.result != ComparisonResult::Equal)
    {
        text += &describe_report(&group, report);
    }
    if !comparison.rewritten.is_empty() {
        text += &format!("{}\n", describe_rewrite(&comparison.rewritten));
    }
    if let Some(percent) = comparison.percent {
        text += &format!("its voters are comparing their copies: {percent} %\n");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::ComparisonResult::{Alone, Equal, Incomplete, Outvoted, Undecided};
    use super::*;

    fn report_of(result: ComparisonResult, agreeing: &str, differing: &str) -> ComparisonReport {
        ComparisonReport {
            result,
            agreeing: agreeing.split_whitespace().map(str::to_owned).collect(),
            differing: differing.split_whitespace().map(str::to_owned).collect(),
            ..Default::default()
        }
    }

    #[test]
    fn equal_copies_are_not_confirmed_if_a_check_finds_damage() {
        let mut report = report_of(Equal, "eu1 eu2", "");
        keep_intact(&mut report, &["eu1".to_owned(), "eu2".to_owned()]);
        assert_eq!(report.result, Equal);
        keep_intact(&mut report, &["eu1".to_owned()]);
        assert_eq!(
            (report.result, report.unchecked),
            (Incomplete, vec!["eu2".to_owned()])
        );
    }

    #[test]
    fn a_choice_is_repeated_only_while_the_same_copies_differ() {
        let body = CompareBody {
            trust: Some("eu1".to_owned()),
            ..Default::default()
        };
        let before = CopyComparison {
            last: Some(report_of(Undecided, "", "eu1 eu2")),
            ..Default::default()
        };
        assert!(has_missed_choice(
            &report_of(Undecided, "", "eu1 eu2"),
            &body,
            &before
        ));
        assert!(!has_missed_choice(
            &report_of(Undecided, "", "eu1 eu2 eu3"),
            &body,
            &before
        ));
        assert!(!has_missed_choice(
            &report_of(Outvoted, "eu1", "eu2"),
            &body,
            &before
        ));
    }

    #[test]
    fn a_group_is_disputed_until_a_copy_is_chosen() {
        let is_disputed = |last: &ComparisonReport, rewritten: Option<&str>| {
            let mut group = CopyComparison {
                last: Some(last.clone()),
                ..Default::default()
            };
            group.rewritten.extend(rewritten.map(str::to_owned));
            !Comparisons {
                comparisons: vec![group],
                state_machines: Vec::new(),
            }
            .disputed()
            .is_empty()
        };
        let equal = report_of(Equal, "eu1 eu2", "");
        assert!(!is_disputed(&equal, None));
        assert!(is_disputed(&equal, Some("eu1")));
        let mut outvoted = report_of(Outvoted, "eu1 eu2", "eu3");
        assert!(is_disputed(&outvoted, None));
        outvoted.trusted = Some("eu1".to_owned());
        assert!(!is_disputed(&outvoted, None));
    }

    #[test]
    fn only_equal_copies_or_an_obeyed_choice_are_a_success() {
        let status = |result, trusted: Option<&str>| {
            let report = ComparisonReport {
                result,
                agreeing: vec!["eu1".to_owned()],
                ..Default::default()
            };
            outcome(&report, trusted.map(str::to_owned).as_ref())
                .err()
                .map_or(0, |error| error.exit_status())
        };
        assert_eq!(
            [Equal, Alone, Incomplete, Outvoted, Undecided].map(|result| status(result, None)),
            [0, 0, 3, 1, 1]
        );
        assert_eq!(
            ["eu1", "eu2"].map(|host| status(Outvoted, Some(host))),
            [0, 1]
        );
    }
}
