//! The option `--ensure`: a command describes what should exist, and changes only what differs.
//!
//! Each command reads the latest state, and returns a [`Plan`]. It writes nothing itself, so a dry
//! run cannot change anything. A request that creates something is conditional: if two runs race,
//! one is refused, and plans again. After an interruption, the next plan has the rest.

use std::collections::BTreeSet;
use std::fmt::Display;

use clap::Args;
use hivemind_client::internal::ApiRequest;
use hivemind_core::printable::Printable;
use http::Method;
use serde::{Deserialize, Serialize};

use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// How often a command plans again, because another client has changed the same thing.
const MAX_CONFLICTS: usize = 3;

// The options of all commands that define something.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct EnsureArgs {
    /// Create it, or adjust the given options, and print `changed` or `unchanged`. Idempotent
    #[arg(id = "ensure", long = "ensure", help_heading = "Scripts")]
    pub(crate) is_on: bool,
    /// With --ensure: only print what would change
    #[arg(long, requires = "ensure", help_heading = "Scripts")]
    pub(crate) dry_run: bool,
    /// With --ensure: also make a change that deletes or skips records, deletes replicas of a
    /// region, or turns grants off
    #[arg(long, requires = "ensure", help_heading = "Scripts")]
    force: bool,
}

/// An option that does not have the wanted value.
#[derive(Clone, PartialEq, Eq, Serialize)]
struct Change {
    option: String,
    from: String,
    to: String,
}

/// The differences between a definition and the cluster, and the requests that end them.
#[derive(Default, Serialize)]
pub(crate) struct Plan {
    kind: &'static str,
    name: String,
    created: bool,
    changes: Vec<Change>,
    /// What the requests delete.
    #[serde(skip)]
    loss: Option<String>,
    #[serde(skip)]
    warnings: Vec<String>,
    #[serde(skip)]
    requests: Vec<ApiRequest>,
}

impl Plan {
    /// A plan that changes nothing.
    pub(crate) fn new(kind: &'static str, name: impl Display) -> Self {
        Plan {
            kind,
            name: name.to_string(),
            ..Plan::default()
        }
    }

    /// Adds the request that creates the missing thing.
    pub(crate) fn create(&mut self, request: ApiRequest) {
        self.created = true;
        self.send(request.if_revision(Some(0)));
    }

    pub(crate) fn send(&mut self, request: ApiRequest) {
        self.requests.push(request);
    }

    pub(crate) fn post(&mut self, path: String, body: &impl Serialize) {
        self.send(ApiRequest::new(Method::POST, path).json(body));
    }

    /// Notes a change if the user has named an option, and it has another value. Returns whether it
    /// has.
    pub(crate) fn compare<T: PartialEq>(
        &mut self,
        option: &str,
        found: Option<T>,
        wanted: Option<T>,
        show: impl Fn(&T) -> String,
    ) -> bool {
        let Some(wanted) = wanted else { return false };
        if found.as_ref() == Some(&wanted) {
            return false;
        }
        let from = found.as_ref().map_or_else(|| "none".to_owned(), &show);
        self.change(option, &from, &show(&wanted));
        true
    }

    pub(crate) fn change(&mut self, option: &str, from: &str, to: &str) {
        self.changes.push(Change {
            option: option.to_owned(),
            from: from.to_owned(),
            to: to.to_owned(),
        });
    }

    /// Like [`compare`](Self::compare), for a list whose order has no meaning.
    pub(crate) fn compare_lists(
        &mut self,
        option: &str,
        found: &[String],
        wanted: Option<&[String]>,
    ) -> bool {
        let sorted =
            |list: &[String]| Vec::from_iter(list.iter().cloned().collect::<BTreeSet<String>>());
        self.compare(option, Some(sorted(found)), wanted.map(sorted), |list| {
            format!("[{}]", list.join(", "))
        })
    }

    pub(crate) fn has_changes(&self) -> bool {
        self.created || !self.changes.is_empty()
    }

    /// Lets the plan need `--force`.
    pub(crate) fn deletes(&mut self, loss: String) {
        self.loss = Some(loss);
    }

    pub(crate) fn warn(&mut self, warning: String) {
        self.warnings.push(warning);
    }

    /// The error for a difference that no request can end.
    pub(crate) fn refusal(&self, reason: &str) -> CliError {
        CliError::Refused(format!(
            "{} {}: {reason}; nothing was changed",
            self.kind, self.name
        ))
    }
}

/// The fields of any response that the user must see.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Answer {
    secret: Option<String>,
    unconfirmed: Vec<String>,
}

/// What a command has done, or would do.
#[derive(Serialize)]
pub(crate) struct Report {
    pub(crate) changed: bool,
    dry_run: bool,
    #[serde(flatten)]
    plan: Plan,
    /// The secret of a new credential.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) secret: Option<String>,
}

impl Report {
    pub(crate) fn line(&self) -> String {
        let Plan {
            kind,
            name,
            created,
            changes,
            ..
        } = &self.plan;
        if !self.changed {
            return format!("unchanged {kind} {}\n", Printable(name));
        }
        let verdict = if self.dry_run {
            "would change"
        } else {
            "changed"
        };
        let changes: Vec<String> = changes
            .iter()
            .map(|Change { option, from, to }| format!("{option} {from} -> {to}"))
            .collect();
        let detail = if *created {
            "new".to_owned()
        } else {
            changes.join("; ")
        };
        format!(
            "{verdict} {kind} {}: {}\n",
            Printable(name),
            Printable(&detail)
        )
    }

    pub(crate) fn print(&self, printer: &Printer) -> Result<(), CliError> {
        if self.changed && !self.dry_run {
            printer.result(self, Report::line)
        } else {
            printer.data(self, Report::line)
        }
    }
}

impl EnsureArgs {
    /// Makes the planned changes, and prints the result.
    pub(crate) async fn run(
        self,
        client: &ApiClient,
        printer: &Printer,
        plan: impl AsyncFn() -> Result<Plan, CliError>,
    ) -> Result<(), CliError> {
        self.apply(client, printer, plan).await?.print(printer)
    }

    /// Like [`run`](Self::run), but prints only warnings.
    pub(crate) async fn apply(
        self,
        client: &ApiClient,
        printer: &Printer,
        make_plan: impl AsyncFn() -> Result<Plan, CliError>,
    ) -> Result<Report, CliError> {
        let mut plan = make_plan().await?;
        let mut conflicts = 0;
        loop {
            match self.execute(client, &mut plan).await {
                Ok(secret) => {
                    for warning in &plan.warnings {
                        printer.note(warning);
                    }
                    return Ok(Report {
                        changed: plan.has_changes(),
                        dry_run: self.dry_run,
                        plan,
                        secret,
                    });
                }
                Err(refusal @ CliError::Refused(_)) if conflicts < MAX_CONFLICTS => {
                    let next = make_plan().await?;
                    // The same plan would get the same refusal.
                    if next.created == plan.created && next.changes == plan.changes {
                        return Err(refusal);
                    }
                    plan = next;
                    conflicts += 1;
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Sends the requests. Returns the secret of a new credential.
    async fn execute(
        self,
        client: &ApiClient,
        plan: &mut Plan,
    ) -> Result<Option<String>, CliError> {
        assert_eq!(
            plan.has_changes(),
            !plan.requests.is_empty(),
            "each request ends a difference"
        );
        if let Some(loss) = &plan.loss {
            if !self.force {
                return Err(plan.refusal(&format!("{loss}. To accept that, add --force")));
            }
            plan.warn(format!("warning: {loss}"));
        }
        if self.dry_run {
            return Ok(None);
        }
        let mut secret = None;
        for (sent, request) in std::mem::take(&mut plan.requests).into_iter().enumerate() {
            let answer: Answer = match client.write_once(request).await {
                Ok(answer) => answer,
                Err(error) if sent > 0 => {
                    return Err(error.after("a part of the change was made; run the command again"));
                }
                Err(error) => return Err(error),
            };
            plan.warnings.extend(unconfirmed_note(&answer.unconfirmed));
            secret = secret.or(answer.secret);
        }
        Ok(secret)
    }
}

/// Names the voters that may still decide by former permissions.
pub(crate) fn unconfirmed_note(voters: &[String]) -> Option<String> {
    (!voters.is_empty()).then(|| {
        format!(
            "{} did not answer, and may use the former permissions for records until it does",
            voters.join(", ")
        )
    })
}
