//! Chooses the version of each include that a configuration uses: the file, or else its last valid
//! version.

use std::collections::BTreeMap;

use crate::include::{Include, marker};

/// The texts that one include can have.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct IncludeVersions {
    /// The operator's file, or why it is not usable.
    pub(crate) current: Result<Include, String>,
    /// The last one that nginx has loaded.
    pub(crate) last_valid: Option<Include>,
}

/// The includes that routes name, and what nginx refuses of them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Includes {
    /// By name, without the versions that nginx refuses.
    pub(crate) files: BTreeMap<String, IncludeVersions>,
    /// Why nginx refuses a file at one path, by its name and its [marker].
    refused_paths: BTreeMap<(String, String), String>,
    /// The files that a search leaves out, with the reason.
    pub(crate) withheld: BTreeMap<String, String>,
}

impl Includes {
    pub(crate) fn new(files: BTreeMap<String, IncludeVersions>) -> Self {
        Includes {
            files,
            ..Includes::default()
        }
    }

    /// The file for a route at this path, or why there is none.
    pub(crate) fn get(&self, name: &str, path: &str) -> Result<&Include, &str> {
        let at_path = self
            .refused_paths
            .get(&(name.to_owned(), marker(name, path)));
        if let Some(reason) = at_path.or(self.withheld.get(name)) {
            return Err(reason);
        }
        let file = self.files.get(name).ok_or("it was not read")?;
        match (&file.current, &file.last_valid) {
            (Ok(include), _) | (Err(_), Some(include)) => Ok(include),
            (Err(reason), None) => Err(reason),
        }
    }

    /// Why the operator's file is not in use, if it is not.
    pub(crate) fn invalid_edit(&self, name: &str) -> Option<&String> {
        self.files.get(name)?.current.as_ref().err()
    }

    /// Returns to the last valid version of a file. False if that is not another one.
    #[cfg(feature = "io")]
    pub(crate) fn undo_edit(&mut self, name: &str, reason: &str) -> bool {
        let Some(IncludeVersions {
            current,
            last_valid: Some(last_valid),
        }) = self.files.get_mut(name)
        else {
            return false;
        };
        let is_edited = current.as_ref().is_ok_and(|current| current != last_valid);
        if is_edited {
            *current = Err(reason.to_owned());
        }
        is_edited
    }

    /// Notes that nginx refuses a file at the path of a marker.
    #[cfg(feature = "io")]
    pub(crate) fn refuse(&mut self, name: &str, marker: &str, reason: String) {
        if self.undo_edit(name, &reason) {
            return;
        }
        // The same error at a second path does not depend on the path. A test for each would take long.
        let mut refused = self.refused_paths.iter();
        if refused.any(|((other, _), known)| other == name && *known == reason) {
            self.withheld.insert(name.to_owned(), reason);
        } else {
            self.refused_paths
                .insert((name.to_owned(), marker.to_owned()), reason);
        }
    }
}
