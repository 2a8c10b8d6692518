//! What the lists of several resources share: pages, and whether this node has all items.

use hivemind_core::machine::Queries;
use hivemind_core::view::View;
pub(super) use hivemind_services::catalog::has_all_configs;
use tokio::time::timeout_at;

use crate::api_error::ApiError;
use crate::query::route_query;
use crate::request::context::RequestContext;

route_query! {
    /// A page of a list that is sorted by name.
    pub(super) struct ListQuery {
        after: Option<String> = AFTER_NAME,
        limit: usize = LIMIT,
    }
}

/// The error if `what` is requested from a node that is not a voter.
pub(super) fn only_voters_know(view: &View, what: &str) -> ApiError {
    let voters = view
        .cluster_state
        .raft_members()
        .keys()
        .filter_map(|voter| Some(view.cluster_state.member(*voter)?.name.as_str()));
    let voters: Vec<&str> = voters.collect();
    ApiError::conflict(format!(
        "only voters know {what}; pass a credential with the `admin` permission, or run the \
             command on one of them: {}",
        voters.join(", ")
    ))
}

/// One page of `items`, which are sorted by key: those after `after`, and the key of the last one
/// if there are more.
pub(super) fn page_of<T>(
    items: Vec<(String, T)>,
    after: Option<&str>,
    limit: usize,
) -> (Vec<T>, Option<String>) {
    let start = after.map_or(0, |after| {
        items.partition_point(|(key, _)| key.as_str() <= after)
    });
    let more = items.len() - start > limit;
    let mut last = None;
    let page = items
        .into_iter()
        .skip(start)
        .take(limit)
        .map(|(key, item)| {
            last = Some(key);
            item
        });
    let page = page.collect();
    (page, if more { last } else { None })
}

/// Reads a part of the state that only voters have. `what` names it in the error.
pub(super) async fn query_as_voter<T: Send + 'static>(
    request: &RequestContext,
    view: &View,
    what: &str,
    read: impl FnOnce(Queries<'_>) -> Option<T> + Send + 'static,
) -> Result<T, ApiError> {
    match timeout_at(
        request.deadline,
        request
            .app
            .handle
            .query(move |machine| read(machine.queries())),
    )
    .await
    {
        Ok(Ok(Some(answer))) => Ok(answer),
        _ => Err(only_voters_know(view, what)),
    }
}

#[cfg(test)]
mod tests {
    use super::page_of;

    #[test]
    fn pages_have_the_requested_length_and_the_last_one_has_no_next_key() {
        let items = || ["a", "b", "c"].map(|key| (key.to_owned(), key)).to_vec();
        assert_eq!(
            page_of(items(), None, 2),
            (vec!["a", "b"], Some("b".to_owned()))
        );
        assert_eq!(page_of(items(), Some("b"), 2), (vec!["c"], None));
        assert_eq!(page_of(items(), Some("bb"), 1), (vec!["c"], None));
        assert_eq!(page_of(items(), Some("z"), 1), (vec![], None));
        assert_eq!(page_of(items(), None, 3), (vec!["a", "b", "c"], None));
    }
}
