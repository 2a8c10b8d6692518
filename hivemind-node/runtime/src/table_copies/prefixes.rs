//! The prefixes to which a host limits its caches.

use std::fmt;
use std::sync::Arc;

use hivemind_client::internal::{PROTECTED, Query};
use hivemind_core::regions::{Subject, SubjectFilter};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::registry_parts::RegistryParts;

/// The directories of keys that a host caches of each table. The default has none, and stands for
/// all keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyPrefixes(Arc<[String]>);

/// Why some texts are not valid [`CopyPrefixes`]. The caller is at fault.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum CopyPrefixesError {
    /// This text is not the beginning of a key up to a slash.
    #[error(
        "{0:?} is not a key prefix; write it with a final slash, and without spaces, wildcards \
         or empty parts: \"settings/\""
    )]
    NotAFolder(String),
    /// The prefixes do not fit in one filter.
    #[error(
        "the prefixes are too long: together they may have 500 bytes, less 2 for each; move the \
         keys to a common prefix"
    )]
    TooLong,
}

impl CopyPrefixes {
    /// Checks prefixes such as `settings/`.
    ///
    /// # Errors
    /// [`CopyPrefixesError`].
    pub fn new(
        prefixes: impl IntoIterator<Item = impl Into<String>>,
    ) -> Result<Self, CopyPrefixesError> {
        let mut prefixes: Vec<String> = prefixes.into_iter().map(Into::into).collect();
        if let Some(invalid) = prefixes
            .iter()
            .find(|prefix| !prefix.ends_with('/') || Subject::key(&format!("{prefix}x")).is_err())
        {
            return Err(CopyPrefixesError::NotAFolder(invalid.clone()));
        }
        prefixes.sort_unstable();
        prefixes.dedup();
        let prefixes = CopyPrefixes(prefixes.into());
        prefixes.filter().ok_or(CopyPrefixesError::TooLong)?;
        Ok(prefixes)
    }

    /// The keys of a cache that has only [parts of the registry](RegistryParts::filters).
    pub(super) fn of_registry(filters: Vec<String>) -> Self {
        CopyPrefixes(filters.into())
    }

    pub(super) fn registry_parts(&self) -> Option<RegistryParts> {
        RegistryParts::of(&self.0)
    }

    pub(super) fn is_all(&self) -> bool {
        self.0.is_empty()
    }

    /// Selects the keys of a cache, which always has the marks of protected paths. `None` if it
    /// would be too long.
    pub(super) fn filter(&self) -> Option<SubjectFilter> {
        if self.is_all() {
            return Some(SubjectFilter::all());
        }
        if self.registry_parts().is_some() {
            return SubjectFilter::new(&self.0.join(" ")).ok();
        }
        SubjectFilter::new(&format!(
            "{}> {}/>",
            self.0.join("> "),
            PROTECTED.trim_end_matches('/')
        ))
        .ok()
    }

    /// Whether a cache has every key that the query can select. `is_offline`: no voter responds.
    pub(super) fn covers(&self, query: &Query, is_offline: bool) -> bool {
        if let Some(parts) = self.registry_parts() {
            return parts.covers(query, is_offline);
        }
        let marks = &PROTECTED[..PROTECTED.len() - 1];
        let is_inside = |text: &str| {
            text.starts_with(marks) || self.0.iter().any(|prefix| text.starts_with(prefix))
        };
        match query {
            _ if self.is_all() => true,
            Query::Newest { prefix, .. } if is_inside(prefix) => true,
            Query::Newest { filter, .. } | Query::Records { filter, .. } => {
                filter.as_str().split(' ').all(is_inside)
            }
            _ => false,
        }
    }
}

impl fmt::Display for CopyPrefixes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join(", "))
    }
}
