//! The warning after a revocation in a cluster whose history has forked.

use hivemind_api::model::Problems;
use hivemind_core::FORK_PROBLEM;

use crate::connection::client::ApiClient;
use crate::terminal::printer::Printer;

/// After a revocation, warns if some hosts will not learn of it. The exit status stays, because the
/// voters have committed it.
pub(crate) async fn warn_of_fork(client: &ApiClient, printer: &Printer) {
    // A caller that has revoked its own credential cannot ask any more.
    let Ok(problems) = client.get::<Problems>("/api/v1/problems").await else {
        return;
    };
    if problems.causes.iter().any(|cause| cause.id == FORK_PROBLEM) {
        printer.note("warning: the history has forked, so some hosts ignore this change; `hivemind problems` says what to do");
    }
}
