//! Refuses a list of keys that lacks some, because its reader has no grant for them.
//!
//! A region omits such keys without a word, which caches and Consul's port rely on. So the node of
//! the reader compares its grants with the protected paths of the table. It reads these after the
//! page, and from a replica that is at least as new, so it misses no protection that hid a key.

use std::time::Duration;

use hivemind_api::PARTIAL_RESULT;
use hivemind_api::model::ApiErrorKind;
use hivemind_api::registry::TABLE as REGISTRY;
use hivemind_records::access::{Access, AccessError, AccessRules};
use hivemind_records::{Query, Refusal, check_registry_key};
use hivemind_types::wire::grants::Right;
use tokio::time::timeout;

use crate::key_pages::{KeyPages, RecordSelection};
use crate::keys::key_client::KeyClient;
use crate::node_access::NodeSide as _;
use crate::sending::{BoxFuture, Requests as _};
use crate::{
    ClientError, Consistency, Records, RegionClient, Revision, StreamName, Subject, SubjectFilter,
};
use hivemind_records::{LeftOut, PROTECTED};

/// How long a refusal waits for grants that the node may not know yet.
const NEW_GRANTS_TIMEOUT: Duration = Duration::from_secs(1);
/// A list after this key is empty, but the node still checks it.
const LAST_KEY: &str = "\u{10ffff}";

impl RegionClient {
    /// The same client, whose lists and watchers omit the keys that it may not read.
    ///
    /// By default, they fail with [`ApiErrorKind::Forbidden`] if the client's grants do not cover
    /// the whole prefix, or a protected path in it. A watcher also fails if that begins later.
    #[must_use]
    pub fn allow_partial(self) -> Self {
        RegionClient {
            allows_partial: true,
            ..self
        }
    }
}

/// Checks a page that a client has just read, unless it allows partial lists.
///
/// # Errors
/// The page may lack some of the selected keys, or the node cannot tell.
pub fn require_whole<'a>(
    client: &'a RegionClient,
    selection: &'a RecordSelection,
    page: &'a Records,
) -> BoxFuture<'a, Result<(), ClientError>> {
    // Boxed, because it would make the state of each watcher larger.
    Box::pin(async move {
        if client.allows_partial {
            return Ok(());
        }
        if client.http().is_some() {
            let query = Query::Newest {
                stream: selection.stream.clone(),
                filter: selection.filter.clone(),
                prefix: selection.prefix.clone(),
                after: Some(Subject::new(LAST_KEY)?),
                limit: 1,
            };
            return client.page(&query, Consistency::Stale).await.map(drop);
        }
        // Without a voter, there are no newer paths than those of the cache.
        let through = match page.stale_since {
            Some(_) => Revision(0),
            None => page.through,
        };
        client.key_client()?.check_list(selection, through).await
    })
}

/// The error for a partial result.
fn partial_result(reason: AccessError) -> ClientError {
    ClientError::rejected(
        ApiErrorKind::Forbidden,
        format!("{PARTIAL_RESULT}: {reason}"),
    )
}

impl KeyClient<'_> {
    /// What this client does not get in a list of the keys with a prefix.
    pub async fn left_out(
        &self,
        table: &StreamName,
        prefix: &str,
        consistency: Consistency,
    ) -> Result<LeftOut, ClientError> {
        let (paths, _) = self.protected_paths(table, consistency).await?;
        self.with_access(|access| LeftOut::of(access, table, prefix, &paths))
    }

    /// What a page with the revision `through` lacks. With [`Consistency::Latest`], it does not
    /// rely on the node's grants for the verdict that something is missing.
    pub async fn left_out_of_page(
        &self,
        selection: &RecordSelection,
        through: Revision,
        grants: Consistency,
    ) -> Result<LeftOut, ClientError> {
        let Some(prefix) = selection.common_prefix() else {
            return Ok(LeftOut::default());
        };
        let table = &selection.stream;
        let (mut paths, known) = self.protected_paths(table, Consistency::Stale).await?;
        if known < through {
            (paths, _) = self.protected_paths(table, Consistency::Latest).await?;
        }
        let left_out = || self.with_access(|access| LeftOut::of(access, table, prefix, &paths));
        match left_out() {
            Ok(found) if found.is_empty() || grants == Consistency::Stale => Ok(found),
            _ => {
                self.wait_for_new_grants().await;
                left_out()
            }
        }
    }

    /// Refuses a page with the revision `through` that may lack some of the selected keys, unless
    /// the client [allows that](RegionClient::allow_partial).
    pub async fn check_list(
        &self,
        selection: &RecordSelection,
        through: Revision,
    ) -> Result<(), ClientError> {
        if self.region.allows_partial {
            return Ok(());
        }
        let left_out = self.left_out_of_page(selection, through, Consistency::Latest);
        match left_out.await?.refusal {
            Some(refusal) => Err(partial_result(refusal)),
            None => Ok(()),
        }
    }

    /// Like [`check_list`](Self::check_list), for the entries of the registry that a filter such as
    /// `srv/web/*` selects. Unlike a prefix, that leaves out the locks and webhooks below them.
    pub async fn check_registry_list(&self, filter: &SubjectFilter) -> Result<(), ClientError> {
        if self.region.allows_partial {
            return Ok(());
        }
        // No grant can name this part, so it stands for any entry.
        let any_entry = filter.as_str().replace('*', "∅");
        let check =
            || self.with_access(|access| Ok(check_registry_key(access, Right::Read, &any_entry)));
        if check()?.is_ok() {
            return Ok(());
        }
        self.wait_for_new_grants().await;
        check()?.map_err(partial_result)
    }

    /// The voters may have just added a grant. Without a quorum, the known grants decide.
    async fn wait_for_new_grants(&self) {
        let _ = timeout(NEW_GRANTS_TIMEOUT, self.node.read_with_quorum()).await;
    }

    /// The sorted protected paths of a table, and the revision up to which they are current.
    async fn protected_paths(
        &self,
        table: &StreamName,
        consistency: Consistency,
    ) -> Result<(Vec<String>, Revision), ClientError> {
        let mut paths = Vec::new();
        if table.as_str() == REGISTRY {
            return Ok((paths, Revision(u64::MAX)));
        }
        let mut pages = KeyPages::new(
            RecordSelection::new(table.clone(), SubjectFilter::all()).with_prefix(PROTECTED),
        );
        while !pages.is_complete() {
            let query = pages.next_query(u32::MAX);
            let marks = self.region.page(&query, consistency).await?;
            paths.extend(
                marks
                    .records
                    .iter()
                    .filter_map(|mark| mark.subject.as_str().strip_prefix(PROTECTED))
                    .map(str::to_owned),
            );
            pages.advance(&marks);
        }
        Ok((paths, pages.through().unwrap_or_default()))
    }

    /// Runs a check with the permissions of this client, as far as its node knows them.
    fn with_access<T>(
        &self,
        check: impl FnOnce(&Access<'_>) -> Result<T, AccessError>,
    ) -> Result<T, ClientError> {
        let view = self.node.view().ok_or(ClientError::Unavailable)?;
        let rules = AccessRules::of(&view.cluster_state).for_region(self.region.region());
        let access = rules
            .access(view.node, self.region.credential())
            .ok_or(ClientError::Unavailable)?;
        check(&access).map_err(|error| Refusal::from(error).into())
    }
}
