//! The limits of a stream: their options, and what a change of them deletes.

use std::time::Duration;

use clap::Args;
use hivemind_api::model::{KeptVersions, RecordPage, Stream, StreamBody};
use hivemind_client::internal::{ApiRequest, routes};
use hivemind_core::duration_text::{parse as parse_duration, whole_seconds};
use hivemind_core::regions::StreamName;
use hivemind_core::size_text;
use hivemind_daemon::settings_file::format_duration;

use crate::connection::client::ApiClient;
use crate::ensure::Plan;
use crate::error::CliError;

/// A record that reaches a new limit of age within so many seconds counts as deleted by it.
const AGE_MARGIN_S: u64 = 30;

// The limits of a stream, for `hivemind stream create` and `hivemind stream set`.
#[derive(Clone, Debug, Args)]
pub(crate) struct StreamLimits {
    /// Remove records after this time
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub keep: Option<Duration>,
    /// Remove the oldest records above this number
    #[arg(long, value_name = "N")]
    pub max_records: Option<u64>,
    /// Remove the oldest records above this size, such as 64MiB
    #[arg(long, value_name = "SIZE", value_parser = size_text::parse)]
    pub max_size: Option<u64>,
    /// In a table: keep this many former values of each key beyond the limits. Default: 10, or 0 in
    /// a table that is created with a limit
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(..=1_000))]
    pub versions: Option<u32>,
}

impl StreamLimits {
    pub(super) async fn set_versions(
        &self,
        client: &ApiClient,
        name: &StreamName,
    ) -> Result<(), CliError> {
        let Some(versions) = self.versions else {
            return Ok(());
        };
        client
            .write::<KeptVersions>(keep_versions(name, versions))
            .await
            .map(drop)
    }

    pub(super) fn for_new_stream(&self, is_table: bool) -> Result<StreamBody, CliError> {
        if self.versions.is_some() && !is_table {
            return Err(CliError::Usage(
                "only a table has versions; add --table".to_owned(),
            ));
        }
        Ok(self.apply_to(StreamBody {
            table: is_table,
            ..StreamBody::default()
        }))
    }

    /// Replaces the given limits.
    pub(super) fn apply_to(&self, body: StreamBody) -> StreamBody {
        StreamBody {
            table: body.table,
            keep_s: self.keep.map(whole_seconds).or(body.keep_s),
            max_records: self.max_records.or(body.max_records),
            max_bytes: self.max_size.or(body.max_bytes),
        }
    }

    pub(super) async fn plan(
        &self,
        client: &ApiClient,
        name: &StreamName,
        is_table: bool,
    ) -> Result<Plan, CliError> {
        let mut plan = Plan::new("stream", client.full_name(name.as_str()));
        let Some(stream) = client.find_latest::<Stream>(&routes::stream(name)).await? else {
            plan.create(
                routes::stream(name)
                    .put()
                    .json(&self.for_new_stream(is_table)?),
            );
            if let Some(versions) = self.versions {
                plan.send(keep_versions(name, versions));
            }
            return Ok(plan);
        };
        let Stream {
            table,
            keep_s,
            max_records,
            max_bytes,
            ..
        } = stream;
        if !table && (is_table || self.versions.is_some()) {
            return Err(plan.refusal("it is a log, and cannot become a table. Choose another name"));
        }
        let versions = if table {
            Some(
                client
                    .get::<KeptVersions>(&routes::versions(name))
                    .await?
                    .versions,
            )
        } else {
            None
        };

        plan.compare("keep", keep_s, self.keep.map(whole_seconds), |seconds| {
            format_duration(Duration::from_secs(*seconds))
        });
        plan.compare(
            "max-records",
            max_records,
            self.max_records,
            ToString::to_string,
        );
        plan.compare("max-size", max_bytes, self.max_size, |bytes| {
            size_text::format(*bytes)
        });
        if plan.has_changes() {
            // A table loses its default number of versions with its default limits. No step may
            // keep less than the first and last one.
            if let Some(most) = versions.max(self.versions) {
                plan.send(keep_versions(name, most));
            }
            plan.send(routes::stream(name).put().json(&self.apply_to(StreamBody {
                table,
                keep_s,
                max_records,
                max_bytes,
            })));
        }
        if let Some(wanted) = self.versions
            && plan.compare("versions", versions, Some(wanted), ToString::to_string)
        {
            plan.send(keep_versions(name, wanted));
        }
        if let Some(loss) = self.loss(client, &stream, versions).await? {
            plan.deletes(loss);
        }
        Ok(plan)
    }

    /// What these limits would delete at once. The figures of a table do not show which versions
    /// stay, so there it may be less.
    pub(super) async fn loss(
        &self,
        client: &ApiClient,
        stream: &Stream,
        versions: Option<u32>,
    ) -> Result<Option<String>, CliError> {
        // The present values of keys always stay.
        let limited = if stream.table {
            stream.records.saturating_sub(stream.subjects)
        } else {
            stream.records
        };
        if limited == 0 {
            return Ok(None);
        }
        let option = if lowered(stream.max_records, self.max_records)
            .is_some_and(|max| limited > max)
        {
            "--max-records"
        } else if lowered(stream.max_bytes, self.max_size).is_some_and(|max| stream.bytes > max) {
            "--max-size"
        } else if lowered(versions, self.versions).is_some_and(|max| limited > u64::from(max)) {
            "--versions"
        } else if let Some(seconds) = lowered(stream.keep_s, self.keep.map(whole_seconds)) {
            match has_older_records(client, &stream.name, seconds.saturating_sub(AGE_MARGIN_S))
                .await
            {
                Ok(true) => "--keep",
                Ok(false) => return Ok(None),
                Err(CliError::Denied(_)) => {
                    return Ok(Some(
                        "--keep may delete records, whose ages you may not read".to_owned(),
                    ));
                }
                Err(error) => return Err(error),
            }
        } else {
            return Ok(None);
        };
        Ok(Some(match stream.table {
            true => format!("{option} can delete former values of keys, of which it has {limited}"),
            false => format!(
                "{option} deletes records, of which it has {limited} with {}",
                size_text::format(stream.bytes)
            ),
        }))
    }
}

fn keep_versions(table: &StreamName, versions: u32) -> ApiRequest {
    routes::versions(table)
        .put()
        .json(&KeptVersions { versions })
}

/// The wanted limit, if it is stricter than the present one.
fn lowered<T: Copy + Ord>(present: Option<T>, wanted: Option<T>) -> Option<T> {
    wanted.filter(|wanted| present.is_none_or(|present| *wanted < present))
}

/// Compares revisions, because a record ages from its arrival, and not from the time that it shows.
async fn has_older_records(
    client: &ApiClient,
    stream: &str,
    seconds: u64,
) -> Result<bool, CliError> {
    if seconds == 0 {
        return Ok(true);
    }
    let first_from = async |from: &str| {
        let page = client
            .get::<RecordPage>(&routes::records(stream).with("from", from).with("limit", 1))
            .await;
        page.map(|page| page.records.first().map(|record| record.revision))
    };
    Ok(first_from("start").await? != first_from(&format!("{seconds}s")).await?)
}
