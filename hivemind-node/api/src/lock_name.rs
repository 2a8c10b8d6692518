//! The names of locks, and their keys in the registry.

use std::fmt;

use hivemind_records::Subject;
use thiserror::Error;

use crate::key_escape::escape;
use crate::registry::EntryName;

/// The name of a lock, such as `backup`, `user:42` or `jobs/import`. The lock with the name of a service is the lease of its leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockName {
    text: String,
    key: Subject,
}

/// Why a text is not a valid [`LockName`]. The caller is at fault.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum LockNameError {
    #[error("the name of a lock has 1 to {max} characters, not {0}", max = LockName::MAX_CHARS)]
    Length(usize),
    #[error("the name of a lock cannot contain {0:?}; remove that character")]
    Character(char),
    #[error(
        "the name of a lock cannot be only dots, or have the part `web-hooks`; choose another one"
    )]
    Reserved,
}

impl LockName {
    const MAX_CHARS: usize = 128;

    /// Checks a name.
    ///
    /// # Errors
    /// [`LockNameError`] names the rule that the name breaks.
    pub fn new(name: &str) -> Result<Self, LockNameError> {
        let length = name.chars().count();
        if !(1..=Self::MAX_CHARS).contains(&length) {
            return Err(LockNameError::Length(length));
        }
        if let Some(found) = name
            .chars()
            .find(|c| c.is_control() || (c.is_whitespace() && *c != ' '))
        {
            return Err(LockNameError::Character(found));
        }
        // Clients remove such dots from a URL, and the key would be among those of webhooks.
        if name.bytes().all(|byte| byte == b'.') || name.split('/').any(|part| part == "web-hooks")
        {
            return Err(LockNameError::Reserved);
        }
        let key = Subject::key(&format!("srv/{}/leader", escape(name)))
            .expect("a short escaped text is a valid key");
        Ok(LockName {
            text: name.to_owned(),
            key,
        })
    }

    /// The key of its lease. The slashes of the name stay, so a grant on a path covers a family of locks.
    pub fn lease_key(&self) -> Subject {
        self.key.clone()
    }

    /// The service that its holder leads. `None` if no service can have this name.
    pub fn service(&self) -> Option<EntryName> {
        EntryName::new(&self.text).ok()
    }

    /// The name as it was written.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for LockName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::registry::EntryPath;

    #[test]
    fn a_lock_with_the_name_of_a_service_has_its_key() {
        let name = LockName::new("Web_1.eu").unwrap();
        assert_eq!(name.lease_key(), name.service().unwrap().lease_key());
    }

    #[test]
    fn each_lock_has_its_own_key_that_is_not_an_entry() {
        let mut keys = BTreeSet::new();
        for name in [
            "a",
            "a/",
            "/a",
            "a/b",
            "a%2Fb",
            "a/leader",
            "leader",
            "user:42",
            "a b",
            "*",
            "a/>",
            "ö",
            &"/".repeat(128),
        ] {
            let key = LockName::new(name).unwrap().lease_key();
            assert_eq!(EntryPath::of(&key), None, "{name}");
            assert!(keys.insert(key), "{name}");
        }
        for name in ["", "..", "a\n", "a\u{a0}", "a/web-hooks", &"a".repeat(129)] {
            assert!(LockName::new(name).is_err(), "{name}");
        }
    }
}
