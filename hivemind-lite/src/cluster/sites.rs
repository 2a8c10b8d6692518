//! `--sites`: which node is in which site.

use hivemind_core::wire::site::{Location, SiteName};

use super::supervisor_messages::NodeDefinition;
use crate::display::NodeType;

/// Two data centres and a ship.
pub(crate) const SITES: [&str; 3] = ["oslo", "bergen", SHIP];
const SHIP: &str = "aurora";

/// The nodes take the sites in turn, by the number at the end of their names. Voters stay ashore.
pub(super) fn location_of(node: &NodeDefinition) -> Location {
    let digits = node
        .name
        .as_str()
        .rsplit(|character: char| !character.is_ascii_digit())
        .next();
    let number: usize = digits.and_then(|digits| digits.parse().ok()).unwrap_or(1);
    let choices = if node.node_type == NodeType::Voter {
        SITES.len() - 1
    } else {
        SITES.len()
    };
    let site = SITES[number.saturating_sub(1) % choices];
    Location::new(
        SiteName::new(site).expect("the names are valid"),
        site == SHIP,
    )
}
