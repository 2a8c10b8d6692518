//! `hivemind region confirm-date`: lets a jump of the clock count for the age of records.

use clap::Args;
use hivemind_api::model::{ConfirmedDate, Regions};
use hivemind_client::internal::routes;
use hivemind_core::wire::region::RegionName;
use serde::Serialize;

use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::input::confirm_effect;
use crate::terminal::printer::Printer;

#[derive(Clone, Debug, Args)]
pub(crate) struct ConfirmDateArgs {
    /// Region. Default: all
    #[arg(value_parser = RegionName::new)]
    name: Option<RegionName>,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

/// The output of the command.
#[derive(Serialize)]
struct Confirmations {
    regions: Vec<ConfirmedDate>,
}

pub(crate) async fn run(
    client: &ApiClient,
    args: &ConfirmDateArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let names = match &args.name {
        Some(name) => vec![name.to_string()],
        None => client
            .get::<Regions>(&routes::regions())
            .await?
            .regions
            .into_iter()
            .map(|region| region.name)
            .collect(),
    };
    let effect = format!(
        "this removes the records in {} that are too old by the clock of the node at {client}. Check its date first",
        names.join(", ")
    );
    confirm_effect(args.yes, &effect, printer)?;

    // A region that is out of reach must not hold up the others.
    let mut regions = Vec::new();
    let mut failure = None;
    for name in &names {
        match client
            .post::<ConfirmedDate>(
                &format!("/api/v1/date/confirm?region={name}"),
                &serde_json::json!({}),
            )
            .await
        {
            Ok(confirmed) => regions.push(confirmed),
            Err(error) => failure = Some(error),
        }
    }
    match failure {
        None => printer.result(&Confirmations { regions }, |done| {
            done.regions.iter().map(describe).collect()
        }),
        Some(error) if regions.is_empty() => Err(error),
        Some(error) => {
            let done: Vec<&str> = regions
                .iter()
                .map(|confirmed| confirmed.region.as_str())
                .collect();
            Err(error.after(&format!(
                "the date is confirmed only in {}",
                done.join(", ")
            )))
        }
    }
}

fn describe(
    ConfirmedDate {
        region,
        date,
        changed,
        ..
    }: &ConfirmedDate,
) -> String {
    match changed {
        true => format!("the region {region} now counts the age of its records up to {date}\n"),
        false => format!("the region {region} did not wait for the date {date}\n"),
    }
}
