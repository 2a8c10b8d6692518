//! Says which requests of a server name with a certificate stay on plain HTTP.
//!
//! The server decides that before nginx chooses a location. In a location, `limit_except` would skip
//! the redirect for some methods.

use serde::Serialize;

use super::locations::Location;
use super::path_guards::escaped;

const CHALLENGES: &str = "/.well-known/acme-challenge/";

/// The last rule that matches a request decides. Without one, it is redirected to HTTPS.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(super) struct HttpsRule {
    /// A regular expression for `$uri`.
    pattern: String,
    redirects: bool,
}

/// The path of the route to which an instance's own ACME client can get challenges over plain HTTP. A
/// route with an include may ask for a password, so it gets them only over HTTPS.
pub(super) fn challenge_route(locations: &[Location]) -> Option<String> {
    let route = locations
        .iter()
        .rfind(|location| CHALLENGES.starts_with(&location.path))?;
    let is_below =
        |location: &Location| location.path.starts_with(CHALLENGES) && location.path != route.path;
    (!route.has_include && !locations.iter().any(is_below)).then(|| route.path.clone())
}

/// `locations` is sorted by path.
pub(super) fn https_rules(locations: &[Location], passes_challenges: bool) -> Vec<HttpsRule> {
    // A redirect route goes to its own URL in one step.
    let redirects = |location: &Location| location.tls && location.redirect.is_none();
    let mut rules = Vec::new();
    let mut exceptions: Vec<&str> = Vec::new();
    for location in locations {
        if !redirects(location) {
            exceptions.push(&location.path);
        } else if !exceptions
            .iter()
            .any(|path| location.path.starts_with(path))
        {
            continue;
        }
        // An include at `/admin/` also covers `/admin`.
        let pattern = match location.path.strip_suffix('/') {
            Some(folder) if location.has_include => format!(r"^{}(?:/|\z)", escaped(folder)),
            _ => format!("^{}", escaped(&location.path)),
        };
        rules.push(HttpsRule {
            pattern,
            redirects: redirects(location),
        });
    }
    if passes_challenges {
        rules.push(HttpsRule {
            pattern: format!(r"^{}[\w-]+\z", escaped(CHALLENGES)),
            redirects: false,
        });
    }
    rules
}
