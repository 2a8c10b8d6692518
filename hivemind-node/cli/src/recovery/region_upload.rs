//! `hivemind region recover NAME --from BACKUP`: sends one region of a backup to the node.

use std::path::Path;

use hivemind_api::model::Region;
use hivemind_api::rfc3339;
use hivemind_core::RegionBackup;
use hivemind_core::size_text;
use hivemind_core::wire::region::RegionName;
use hivemind_runtime::backup::BackupFile;
use hivemind_runtime::head_for_upload;
use serde::de::IgnoredAny;
use serde_json::json;

use super::backup::encryption::DecryptionArgs;
use super::backup::reader::{CheckedBackup, Records, read_backup, unusable};
use super::backup::summary::report_unconfirmed;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;
use crate::terminal::progress::ProgressCount;

/// In Base64, this still fits in a request.
const CHUNK_BYTES: usize = 700 << 10;

/// One region of a checked backup.
pub(super) struct RegionUpload<'a> {
    path: &'a Path,
    name: &'a RegionName,
    head: BackupFile,
    records: Records,
}

impl<'a> RegionUpload<'a> {
    /// Reads the backup, and tells the user what the region would lose.
    pub(super) fn read(
        path: &'a Path,
        name: &'a RegionName,
        keys: &DecryptionArgs,
        printer: &Printer,
    ) -> Result<Self, CliError> {
        if name.is_global() {
            return Err(CliError::refused(
                "the region global can be rolled back only with the whole cluster; see `hivemind \
                 restore --help`",
            ));
        }
        let CheckedBackup { head, records, .. } = read_backup(path, keys, printer)?;
        let Some(found) = RegionBackup::find(&head.backup, name) else {
            return Err(unusable(
                path,
                format!("it does not have the region {name}; use another backup"),
            ));
        };
        report_unconfirmed(&found.region, printer);
        printer.note(&format!(
            "{name} continues on this host as it was at {}. If its former hosts return, they set their copies aside, with all later changes",
            rfc3339(head.created)
        ));
        Ok(RegionUpload {
            path,
            name,
            head: BackupFile {
                backup: found.into_backup(),
                ca_key: None,
                ..head
            },
            records,
        })
    }

    /// Sends the files of records and the head, and lets the region continue with them.
    pub(super) async fn restore(self, client: &ApiClient) -> Result<Region, CliError> {
        let route = format!("/api/v1/regions/{}/upload", self.name);
        let needed = self.head.backup.files();
        let progress = ProgressCount::start(|bytes| {
            format!("sent {} of the region", size_text::format(bytes))
        });
        for (id, start) in self.records.offsets.clone() {
            if !needed.contains(&id) {
                continue;
            }
            for offset in (0..id.bytes).step_by(CHUNK_BYTES) {
                let mut chunk = vec![0; CHUNK_BYTES.min((id.bytes - offset) as usize)];
                self.records
                    .read_at(&mut chunk, start + offset)
                    .map_err(|error| unusable(self.path, error))?;
                send(client, &route, id.bytes, offset, &chunk).await?;
                progress.add(chunk.len() as u64);
            }
        }
        let head = head_for_upload(&self.head);
        for (number, chunk) in head.chunks(CHUNK_BYTES).enumerate() {
            send(
                client,
                &route,
                head.len() as u64,
                (number * CHUNK_BYTES) as u64,
                chunk,
            )
            .await?;
        }
        client
            .post(
                &format!("/api/v1/regions/{}/restore", self.name),
                &json!({}),
            )
            .await
    }
}

/// A chunk changes nothing in the cluster, so its failure leaves no doubt.
async fn send(
    client: &ApiClient,
    route: &str,
    size: u64,
    offset: u64,
    chunk: &[u8],
) -> Result<IgnoredAny, CliError> {
    client.query(route, &json!({ "size": size, "offset": offset, "base64": data_encoding::BASE64.encode(chunk) })).await
}
