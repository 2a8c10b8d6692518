//! Changes that the leader makes to stored webhooks: it parks those of revoked credentials, and
//! hides the queries of earlier versions.

use hivemind_client::internal::{Query, Requests as _, requests};
use hivemind_client::{ClientError, Consistency, RegionClient};
use hivemind_core::regions::{NewRecord, Subject, SubjectFilter};
use hivemind_core::view::View;
use hivemind_runtime::NodeHandle;

use super::hook::WebHook;
use super::secrets::HookSecrets;
use super::table;

/// Whether a hook needs [`rewrite`].
pub(super) fn is_due(hook: &WebHook, view: &View) -> bool {
    (hook.is_revoked(view) && !hook.is_parked()) || hook.shows_query()
}

/// Makes the changes that are due for the hook with this key.
pub(super) async fn rewrite(
    node: &NodeHandle,
    region: &RegionClient,
    key: &Subject,
) -> Result<(), ClientError> {
    let filter = SubjectFilter::new(key.as_str()).expect("the key of a hook is a valid filter");
    let query = Query::Newest {
        stream: table(),
        filter,
        prefix: String::new(),
        after: None,
        limit: 1,
    };
    let Some(record) = region
        .page(&query, Consistency::Latest)
        .await?
        .records
        .pop()
    else {
        return Ok(());
    };
    // In a view that is older than the record, a new credential would look like a revoked one.
    if let Err(error) = node.read().await {
        tracing::debug!(%error, "cannot confirm the view before updating a webhook");
        return Err(ClientError::Unavailable);
    }
    let view = node.view().ok_or(ClientError::Unavailable)?;
    let Some(mut hook) = WebHook::of(&record).filter(|hook| is_due(hook, &view)) else {
        return Ok(());
    };
    if hook.shows_query() {
        hide_query(region, &mut hook).await?;
        // The new record has this node as its author. Earlier versions have left no other trace of
        // the credential.
        let credentials = view.cluster_state.credentials().iter();
        let authors: Vec<_> = credentials
            .filter(|(_, credential)| credential.label.as_str() == &*record.author)
            .collect();
        if hook.credential().is_none()
            && let [(id, _)] = &authors[..]
        {
            hook.set_credential(Some(**id));
        }
    }
    if let Some(id) = hook.credential()
        && hook.is_revoked(&view)
    {
        let cause = match hook.credential_expiry(&view) {
            Some(_) => "has expired",
            None => "was revoked",
        };
        hook = hook.parked(format!(
            "the credential {id} has registered it, and {cause}"
        ));
    }
    let changed = NewRecord {
        expected: Some(record.revision),
        ..NewRecord::new(hook.key(), hook.body())
    };
    region.write(&table(), vec![changed]).await.map(drop)
}

/// Moves the query of a hook to its consumer.
async fn hide_query(region: &RegionClient, hook: &mut WebHook) -> Result<(), ClientError> {
    let query = requests::ConsumerSecret {
        stream: table(),
        consumer: hook.consumer(),
    };
    let mut secrets = match region.read(query, Consistency::Latest).await {
        Ok(secret) => HookSecrets::of(secret.as_ref()),
        // Such a hook must be registered again in any case.
        Err(error) if error.is_missing_consumer() => {
            hook.hide_query(&mut HookSecrets::default());
            return Ok(());
        }
        Err(error) => return Err(error),
    };
    hook.hide_query(&mut secrets);
    let config = hook.consumer_config(&secrets);
    region
        .propose(requests::ConfigureConsumer {
            stream: table(),
            consumer: hook.consumer(),
            config,
            start: None,
        })
        .await
}
