//! The section `http` with the options for which the released [`HttpRoute`](crate::HttpRoute) has no fields.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{HttpSection, Section, SectionError};

/// The routes of a host with all their options. A proxy with version 0.1.1 reads only the routes, and uses the instances of all sites.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HttpRoutes {
    /// The routes with the options that 0.1.1 has.
    #[serde(flatten)]
    pub section: HttpSection,
    /// The positions of the routes whose requests go to the [nearest](crate::catalog::nearest) instances.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub near: BTreeSet<usize>,
}

impl HttpRoutes {
    /// The value with these fields.
    pub fn new(section: HttpSection, near: BTreeSet<usize>) -> Self {
        HttpRoutes { section, near }
    }
}

impl Section for HttpRoutes {
    const KIND: &'static str = HttpSection::KIND;

    fn check(&self) -> Result<(), SectionError> {
        if let Some(position) = self.near.range(self.section.routes.len()..).next() {
            return Err(SectionError::Decode(format!("it has no route {position}")));
        }
        self.section.check()
    }
}
