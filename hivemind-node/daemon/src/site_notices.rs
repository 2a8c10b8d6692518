//! Tells the operator that a host has changed its site, or is alone in it. A site exists as soon as
//! a host names it, even by a typing error.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::fmt;
use std::future::pending;

use hivemind_core::view::View;
use hivemind_core::wire::site::SiteName;
use hivemind_runtime::Node;
use hivemind_sections::spelling::closest_match;

/// The number of sites that a message names.
const MAX_NAMED: usize = 10;

/// A site that the other hosts do not have. It displays as the list of their sites, with the most
/// similar one.
#[derive(Debug)]
pub struct UnknownSite<'a> {
    known: BTreeSet<&'a str>,
    similar: Option<&'a str>,
}

impl<'a> UnknownSite<'a> {
    /// Compares a site with those of the other hosts. `None` if it is among them.
    pub fn among(site: &str, others: impl IntoIterator<Item = &'a str>) -> Option<Self> {
        let known = BTreeSet::from_iter(others);
        if known.contains(site) {
            return None;
        }
        // Names such as dc1 and dc2 differ on purpose.
        let without_digits =
            |name: &str| name.replace(|character: char| character.is_ascii_digit(), "");
        let candidates = known
            .iter()
            .copied()
            .filter(|other| without_digits(other) != without_digits(site));
        let similar = closest_match(site, candidates);
        Some(UnknownSite { known, similar })
    }

    /// Whether another site has nearly the same name.
    pub fn seems_misspelt(&self) -> bool {
        self.similar.is_some()
    }
}

impl fmt::Display for UnknownSite<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.known.is_empty() {
            return f.write_str("no other site is known");
        }
        if let Some(similar) = self.similar {
            write!(f, "did you mean `{similar}`? The")?;
        } else {
            f.write_str("the")?;
        }
        write!(
            f,
            " known sites are {}",
            Vec::from_iter(self.known.iter().copied().take(MAX_NAMED)).join(", ")
        )?;
        if self.known.len() > MAX_NAMED {
            write!(f, " and {} more", self.known.len() - MAX_NAMED)?;
        }
        Ok(())
    }
}

/// Logs the notices about this host, whose settings have the site `wanted`.
pub(crate) async fn log(node: &Node, wanted: Option<SiteName>) -> Infallible {
    let wanted = wanted.as_ref().map(SiteName::as_str);
    let former = node.stored_member().map_or(wanted, |member| member.site());
    if let Some(view) = node
        .wait_for_view(|view| {
            view.member(view.node)
                .is_some_and(|own| own.site() == wanted)
        })
        .await
    {
        if former != wanted {
            tracing::info!(
                from = former.unwrap_or("(none)"),
                to = wanted.unwrap_or("(none)"),
                "this host has changed its site"
            );
        }
        log_if_alone(&view);
    }
    pending().await
}

/// A non-voter may know only the sites of the voters, the subscribers and its neighbors.
fn log_if_alone(view: &View) {
    let Some(site) = view.site() else { return };
    let others = view
        .cluster_state
        .hosts()
        .filter(|host| host.node != view.node)
        .filter_map(|host| host.site());
    let Some(others) = UnknownSite::among(site, others) else {
        return;
    };
    if others.seems_misspelt() {
        tracing::warn!(
            "this is the only host of the site {site}; {others}. To correct it, change the setting site, and restart the daemon"
        );
    } else {
        tracing::info!("this is the first host of the site {site}; {others}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_similar_name_seems_misspelt_unless_only_its_number_differs() {
        let seems_misspelt = |site| {
            UnknownSite::among(site, ["oslo", "dc1"]).map(|unknown| unknown.seems_misspelt())
        };
        assert_eq!(
            ["oslo", "olso", "dc2", "aurora"].map(seems_misspelt),
            [None, Some(true), Some(false), Some(false)]
        );
    }
}
