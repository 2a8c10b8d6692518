//! Which keys of a table a request may use.
//!
//! A grant on the table covers all keys that are not protected. A grant on a path covers that key
//! and all below it. In a [protected](crate::request::protection) path, only grants on this path or
//! below it count, and credentials with the `admin` permission on the table.
//!
//! [`ALL_KEYS`] is the path above all others, and has the same rules. A table in which it is
//! protected is *closed*. A grant on such a table counts as one on each of its
//! [exceptions](EXCEPTION).

use hivemind_types::wire::grants::{Grant, Right};

use super::access::{Access, AccessError};
use crate::model::{
    ALL_KEYS, EXCEPTION, PROTECTED, REGISTRY, STORED_ALL_KEYS, marked_path, path_from_stored,
};

/// Whether a key is this path, or below it.
pub(crate) fn covers(path: &str, key: &str) -> bool {
    path == ALL_KEYS
        || key
            .strip_prefix(path)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The path of the grant for the instances of all services. Only the registry has it.
const ALL_INSTANCES: &str = "srv/*";

/// Whether a key of the registry is `srv/SERVICE/INSTANCE`, and so neither a lock nor a webhook.
fn is_instance(key: &str) -> bool {
    let Some((_, name)) = key
        .strip_prefix("srv/")
        .and_then(|rest| rest.split_once('/'))
    else {
        return false;
    };
    // A space stands for all keys with a prefix.
    !name.contains(['/', ' ']) && !matches!(name, "leader" | "web-hooks")
}

/// Whether the keys with this prefix are in the directory of the marks.
pub(crate) fn asks_for_marks(prefix: &str) -> bool {
    prefix.starts_with(&PROTECTED[..PROTECTED.len() - 1])
}

/// The longest of these sorted paths that covers a key.
pub(crate) fn guard<'k>(protected: &[String], key: &'k str) -> Option<&'k str> {
    // Caches and exports need all marks, also if a user has protected their directory.
    if protected.is_empty() || key.starts_with(PROTECTED) {
        return None;
    }
    let mut parents = std::iter::successors(Some(key), |path| Some(path.rsplit_once('/')?.0))
        .chain([STORED_ALL_KEYS]);
    parents
        .find(|path| {
            protected
                .binary_search_by(|known| known.as_str().cmp(path))
                .is_ok()
        })
        .map(path_from_stored)
}

/// The paths that a closed table leaves open. A protected path stays closed, whatever the
/// exceptions.
fn exceptions(protected: &[String]) -> impl Iterator<Item = &str> {
    let first = protected.partition_point(|path| path.as_str() < EXCEPTION);
    let marked = protected[first..]
        .iter()
        .map_while(|path| path.strip_prefix(EXCEPTION));
    marked.filter(move |path| guard(protected, path) == Some(ALL_KEYS))
}

/// The protected paths that start with a text, without the whole table and its exceptions.
pub(crate) fn paths_with_prefix<'p>(
    protected: &'p [String],
    prefix: &str,
) -> impl Iterator<Item = &'p String> {
    protected.iter().filter(move |path| {
        path.starts_with(prefix) && *path != STORED_ALL_KEYS && !path.starts_with(EXCEPTION)
    })
}

/// The path of the smallest grant that a refusal advises for a key.
pub(crate) fn path_to_grant<'k>(guard: Option<&'k str>, key: &'k str) -> Option<&'k str> {
    if guard.is_some_and(|guard| guard != ALL_KEYS) {
        return guard;
    }
    // A key can be longer than the path of a grant.
    let mut paths = std::iter::successors(Some(key), |path| Some(path.rsplit_once('/')?.0));
    paths
        .find(|path| format!("read */kv/{path}").parse::<Grant>().is_ok())
        .or(guard)
}

/// Checks a permission on a key of the registry. That needs no replica, because the registry has no
/// protected paths.
pub fn check_registry_key(access: &Access<'_>, right: Right, key: &str) -> Result<(), AccessError> {
    KeyRights::new(access, right, REGISTRY, Some(&[]))?.check(key)
}

/// One permission of a request on one stream.
pub(crate) struct KeyRights<'a> {
    access: &'a Access<'a>,
    right: Right,
    stream: &'a str,
    has_stream: bool,
    /// The paths in the grants.
    paths: Vec<&'a str>,
    /// The protected paths that bind this request. Sorted. `None` if the stream has no rules for
    /// keys.
    protected: Option<&'a [String]>,
}

impl<'a> KeyRights<'a> {
    /// Fails if the request does not have the permission on any key.
    pub(crate) fn new(
        access: &'a Access<'a>,
        right: Right,
        stream: &'a str,
        protected: Option<&'a [String]>,
    ) -> Result<Self, AccessError> {
        let mut paths: Vec<&str> = Vec::new();
        // A grant on a path counts only in a stream that can protect paths.
        if protected.is_some()
            && let Some(grants) = access.grants()
        {
            paths.extend(grants.paths(right, access.region(), stream));
        }
        let has_stream = access
            .check(right, stream)
            .map(|()| true)
            .or_else(|error| {
                if paths.is_empty() {
                    Err(error)
                } else {
                    Ok(false)
                }
            })?;
        let protected =
            protected.filter(|paths| paths.is_empty() || !access.passes_protection(stream));
        if has_stream {
            paths.extend(exceptions(protected.unwrap_or_default()));
        }
        Ok(KeyRights {
            access,
            right,
            stream,
            has_stream,
            paths,
            protected,
        })
    }

    /// The longest protected path that covers a key.
    fn guard<'k>(&self, key: &'k str) -> Option<&'k str> {
        guard(self.protected?, key)
    }

    pub(crate) fn allows(&self, key: &str) -> bool {
        let guard = self.guard(key);
        (self.has_stream && guard.is_none())
            || (self.paths.contains(&ALL_INSTANCES) && is_instance(key))
            || self
                .paths
                .iter()
                .any(|path| covers(path, key) && guard.is_none_or(|guard| covers(guard, path)))
    }

    pub(crate) fn check(&self, key: &str) -> Result<(), AccessError> {
        let is_change = self.right > Right::Read && self.protected.is_some();
        let path = match marked_path(key) {
            Some(path) if is_change => path,
            Some(_) | None => return self.check_path(key),
        };
        // An exception opens keys, also if the table is closed only later.
        if path.starts_with(EXCEPTION) && !self.access.passes_protection(self.stream) {
            let admin = KeyRights::new(self.access, Right::Admin, self.stream, self.protected)?;
            let has_all_keys = admin.paths.contains(&ALL_KEYS);
            return if has_all_keys {
                Ok(())
            } else {
                Err(self
                    .access
                    .refusal(Right::Admin, self.stream, Some(ALL_KEYS)))
            };
        }
        let Some(guard) = self.guard(path) else {
            return self.access.check(Right::Admin, self.stream);
        };
        // Anonymous clients have the grants of their host, and must not change the protection of a
        // closed path. The admin of one path gains nothing if its table is closed.
        let needed = if guard == ALL_KEYS { ALL_KEYS } else { path };
        KeyRights::new(self.access, Right::Admin, self.stream, self.protected)?.check_path(needed)
    }

    fn check_path(&self, key: &str) -> Result<(), AccessError> {
        if self.allows(key) {
            return Ok(());
        }
        Err(self
            .access
            .refusal(self.right, self.stream, path_to_grant(self.guard(key), key)))
    }

    /// Whether the request can use the keys with a prefix, apart from protected paths within it.
    pub(crate) fn allows_folder(&self, prefix: &str) -> bool {
        self.allows(&format!("{prefix} "))
    }

    /// Whether a key is the mark of a path in which the request has a grant.
    pub(crate) fn is_concerned_by(&self, key: &str) -> bool {
        marked_path(key).is_some_and(|marked| {
            self.paths
                .iter()
                .any(|path| covers(marked, path) || covers(path, marked))
        })
    }

    /// Checks all keys that start with a text, also future ones.
    pub(crate) fn check_prefix(&self, prefix: &str) -> Result<(), AccessError> {
        // No path has a space, so this stands for any key without a rule of its own.
        self.check_path(&format!("{prefix} "))?;
        paths_with_prefix(self.protected.unwrap_or_default(), prefix)
            .try_for_each(|path| self.check_path(path))
    }

    /// Refuses a reader that gets no key of a closed table. It must not take the table for empty.
    pub(crate) fn check_open(&self, prefix: &str) -> Result<(), AccessError> {
        let is_shut_out = self.paths.is_empty() && self.guard(ALL_KEYS).is_some();
        if is_shut_out && !asks_for_marks(prefix) {
            self.check_path(prefix)
        } else {
            Ok(())
        }
    }

    /// Refuses a list within a protected directory that would always be empty.
    pub(crate) fn check_list(&self, prefix: &str) -> Result<(), AccessError> {
        // This is the stored form of `/`. Released tools list it before each export, to learn what
        // the cluster supports. They still get only the keys that they may read.
        if prefix == "∅/" {
            return Ok(());
        }
        self.check_open(prefix)?;
        let guard = prefix
            .rsplit_once('/')
            .and_then(|(folder, _)| self.guard(folder));
        let is_within = guard.is_some_and(|guard| guard != ALL_KEYS || !asks_for_marks(prefix));
        if is_within && !self.paths.iter().any(|path| path.starts_with(prefix)) {
            self.check_path(&format!("{prefix} "))
        } else {
            Ok(())
        }
    }

    /// Whether the request can use any key at or below a path.
    pub(crate) fn reaches(&self, folder: &str) -> bool {
        self.allows(folder) || self.paths.iter().any(|path| covers(folder, path))
    }
}
