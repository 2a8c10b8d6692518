//! Adds the site and the labels of a host to the released types.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A member, the status of a node or an entry of a history, with the site of its host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
#[schemars(rename = "{T}")]
pub struct Located<T> {
    /// The fields that every version answers.
    #[serde(flatten)]
    pub item: T,
    /// The site of the host. Missing if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// Whether the host has no contact with a majority of the voters. It may still work in its site. Missing if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cut_off: bool,
    /// The labels of the host: `rack=a7` has the name `rack`, and `edge` an empty value. Missing if this node knows none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
}

impl<T> Located<T> {
    /// The item with these fields.
    pub fn new(item: T, site: Option<&str>, cut_off: bool) -> Self {
        Located {
            item,
            site: site.map(str::to_owned),
            cut_off,
            labels: BTreeMap::new(),
        }
    }

    /// The same with the labels of the host.
    #[must_use]
    pub fn with_labels(self, labels: BTreeMap<String, String>) -> Self {
        Located { labels, ..self }
    }
}
