//! The flag with which a user accepts a partial result.

use clap::Args;
use hivemind_api::ALLOW_PARTIAL;
use hivemind_client::internal::routes::Route;

use crate::connection::client::with_parameter;

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct PartialArgs {
    /// Skip the keys or entries for which you have no grant. By default, the command then fails
    #[arg(long = "allow-partial", id = "allow_partial")]
    pub is_allowed: bool,
}

impl PartialArgs {
    /// Passes the flag on to the node.
    pub(crate) fn route(self, route: Route) -> Route {
        route.with_optional(ALLOW_PARTIAL, self.is_allowed.then_some(true))
    }

    /// Like [`route`](Self::route), for the text of a path.
    pub(crate) fn path(self, path: String) -> String {
        if self.is_allowed {
            with_parameter(&path, &format!("{ALLOW_PARTIAL}=true"))
        } else {
            path
        }
    }
}
