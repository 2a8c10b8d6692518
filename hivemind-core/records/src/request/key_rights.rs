//! Which keys of a table a request may use.
//!
//! A grant on the table covers all keys that are not protected. A grant on a path covers that key and all below it. In a [protected](crate::request::protection)
//! path, only grants on this path or below it count, and credentials with the right `admin` on the table.

use hivemind_types::wire::grants::{Grant, Right};

use super::access::{Access, AccessError};
use crate::model::{PROTECTED, REGISTRY};

/// Whether a key is this path, or below it.
pub(crate) fn covers(path: &str, key: &str) -> bool {
    key.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The longest of these sorted paths that covers a key.
pub(crate) fn guard<'k>(protected: &[String], key: &'k str) -> Option<&'k str> {
    // Copies and exports need all marks, also if a user has protected their folder.
    if protected.is_empty() || key.starts_with(PROTECTED) {
        return None;
    }
    let mut parents = std::iter::successors(Some(key), |path| Some(path.rsplit_once('/')?.0));
    parents.find(|path| protected.binary_search_by(|known| known.as_str().cmp(path)).is_ok())
}

/// Checks a right on a key of the registry. That needs no copy, because the registry has no protected paths.
pub fn check_registry_key(access: &Access<'_>, right: Right, key: &str) -> Result<(), AccessError> {
    KeyRights::new(access, right, REGISTRY, Some(&[]))?.check(key)
}

/// One right of a request on one stream.
pub(crate) struct KeyRights<'a> {
    access: &'a Access<'a>,
    right: Right,
    stream: &'a str,
    has_stream: bool,
    /// The paths in the grants.
    paths: Vec<&'a str>,
    /// The protected paths that bind this request. Sorted. `None` if the stream has no rules for keys.
    protected: Option<&'a [String]>,
}

impl<'a> KeyRights<'a> {
    /// Fails if the request has the right on no key at all.
    pub(crate) fn new(access: &'a Access<'a>, right: Right, stream: &'a str, protected: Option<&'a [String]>) -> Result<Self, AccessError> {
        let grants = access.grants().filter(|_| protected.is_some());
        let paths: Vec<&str> = grants.iter().flat_map(|grants| grants.paths(right, access.region(), stream)).collect();
        let has_stream =
            access.check(right, stream).map(|()| true).or_else(|error| if paths.is_empty() { Err(error) } else { Ok(false) })?;
        let protected = protected.filter(|paths| paths.is_empty() || !access.passes_protection(stream));
        Ok(KeyRights { access, right, stream, has_stream, paths, protected })
    }

    /// The longest protected path that covers a key.
    fn guard<'k>(&self, key: &'k str) -> Option<&'k str> {
        guard(self.protected?, key)
    }

    pub(crate) fn allows(&self, key: &str) -> bool {
        let guard = self.guard(key);
        (self.has_stream && guard.is_none())
            || self.paths.iter().any(|path| covers(path, key) && guard.is_none_or(|guard| covers(guard, path)))
    }

    pub(crate) fn check(&self, key: &str) -> Result<(), AccessError> {
        match key.strip_prefix(PROTECTED).filter(|_| self.right > Right::Read && self.protected.is_some()) {
            // Anonymous clients have the grants of their host, and must not change the protection of a closed path.
            Some(path) if self.guard(path).is_some() => {
                KeyRights::new(self.access, Right::Admin, self.stream, self.protected)?.check_path(path)
            }
            Some(_) => self.access.check(Right::Admin, self.stream),
            None => self.check_path(key),
        }
    }

    fn check_path(&self, key: &str) -> Result<(), AccessError> {
        if self.allows(key) {
            return Ok(());
        }
        // The advice is the smallest grant that is enough. A key can be longer than the path of a grant.
        let mut paths = std::iter::successors(Some(key), |path| Some(path.rsplit_once('/')?.0));
        let path = self.guard(key).or_else(|| paths.find(|path| format!("read */kv/{path}").parse::<Grant>().is_ok()));
        Err(self.access.refusal(self.right, self.stream, path))
    }

    /// Whether the request can use the keys with a prefix, apart from protected paths within it.
    pub(crate) fn allows_folder(&self, prefix: &str) -> bool {
        self.allows(&format!("{prefix} "))
    }

    /// Whether a key is the mark of a path in which the request has a grant.
    pub(crate) fn is_concerned_by(&self, key: &str) -> bool {
        key.strip_prefix(PROTECTED).is_some_and(|marked| self.paths.iter().any(|path| covers(marked, path) || covers(path, marked)))
    }

    /// Checks all keys that start with a text, also future ones.
    pub(crate) fn check_prefix(&self, prefix: &str) -> Result<(), AccessError> {
        // No path has a space, so this stands for any key without a rule of its own.
        self.check_path(&format!("{prefix} "))?;
        self.protected.into_iter().flatten().filter(|path| path.starts_with(prefix)).try_for_each(|path| self.check_path(path))
    }

    /// Refuses a list within a protected folder that would always be empty.
    pub(crate) fn check_list(&self, prefix: &str) -> Result<(), AccessError> {
        let is_within = prefix.rsplit_once('/').is_some_and(|(folder, _)| self.guard(folder).is_some());
        if is_within && !self.paths.iter().any(|path| path.starts_with(prefix)) { self.check_path(&format!("{prefix} ")) } else { Ok(()) }
    }

    /// Whether the request can use any key at or below a path.
    pub(crate) fn reaches(&self, folder: &str) -> bool {
        self.allows(folder) || self.paths.iter().any(|path| covers(folder, path))
    }
}
