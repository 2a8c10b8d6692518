//! The names of entries, and their keys in the table.

use std::fmt;
use std::sync::Arc;

use hivemind_records::Subject;
use thiserror::Error;

/// The key of the lease of a service follows the name of the service, and so do its webhooks.
const RESERVED: [&str; 2] = ["leader", "web-hooks"];

/// The name of an application, service or host: 1 to 128 characters of `A-Z`, `a-z`, `0-9`, `.`, `-` and `_`, and not only dots.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EntryName(Arc<str>);

/// Why a text is not a valid [`EntryName`]. The caller is at fault.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum EntryNameError {
    /// The name is empty or too long.
    #[error("a name has 1 to {} characters, not {length}", EntryName::MAX_LEN)]
    Length {
        /// The number of bytes.
        length: usize,
    },
    /// The name contains a character that is not allowed.
    #[error("a name has only letters, digits, '.', '-' and '_', not {found:?}")]
    Character {
        /// The first such character.
        found: char,
    },
    /// The name means something else in URLs.
    #[error("the name `{name}` is reserved; choose another one")]
    Reserved {
        /// The name.
        name: String,
    },
}

impl EntryName {
    /// The maximum length in bytes.
    pub const MAX_LEN: usize = 128;

    /// Checks a name.
    ///
    /// # Errors
    /// [`EntryNameError`] names the rule that the name breaks.
    pub fn new(name: &str) -> Result<Self, EntryNameError> {
        if name.is_empty() || name.len() > Self::MAX_LEN {
            return Err(EntryNameError::Length { length: name.len() });
        }
        if let Some(found) = name
            .chars()
            .find(|c| !c.is_ascii_alphanumeric() && !matches!(c, '.' | '-' | '_'))
        {
            return Err(EntryNameError::Character { found });
        }
        if RESERVED.contains(&name) || name.bytes().all(|byte| byte == b'.') {
            return Err(EntryNameError::Reserved {
                name: name.to_owned(),
            });
        }
        Ok(EntryName(name.into()))
    }

    /// The key of the lease of the service or lock with this name.
    pub fn lease_key(&self) -> Subject {
        Subject::new(&format!("srv/{self}/leader"))
            .expect("names have only valid characters, and are short enough")
    }

    /// The key that marks a service that has had both a lease and a host. A grant for the lease
    /// covers it, and neither lists nor webhooks select it.
    pub fn lease_mark_key(&self) -> Subject {
        Subject::new(&format!("{}/used", self.lease_key()))
            .expect("names have only valid characters, and are short enough")
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for EntryName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The path of an entry.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum EntryPath {
    /// The configuration of an application: `app/NAME`.
    Application(EntryName),
    /// An instance of a service: `srv/SERVICE/HOST`.
    Host {
        /// The name of the service.
        service: EntryName,
        /// The name of the host or instance.
        host: EntryName,
    },
}

impl EntryPath {
    /// The last part of the path, which the field `name` of the entry repeats.
    pub fn name(&self) -> &EntryName {
        match self {
            EntryPath::Application(name) | EntryPath::Host { host: name, .. } => name,
        }
    }

    /// The key in the table.
    pub fn subject(&self) -> Subject {
        Subject::new(&self.to_string())
            .expect("names have only valid characters, and two of them are short enough")
    }

    /// The path of a record. `None` if the record is not an entry, for example because it is a
    /// webhook.
    pub fn of(subject: &Subject) -> Option<Self> {
        let mut parts = subject.as_str().split('/');
        let tree = parts.next()?;
        let first = EntryName::new(parts.next()?).ok()?;
        let second = parts.next();
        match (tree, second, parts.next()) {
            ("app", None, None) => Some(EntryPath::Application(first)),
            ("srv", Some(host), None) => Some(EntryPath::Host {
                service: first,
                host: EntryName::new(host).ok()?,
            }),
            _ => None,
        }
    }
}

impl fmt::Display for EntryPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            EntryPath::Application(name) => write!(f, "app/{name}"),
            EntryPath::Host { service, host } => write!(f, "srv/{service}/{host}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_one_part_of_a_url() {
        for name in ["dm", "host1", "Web_1.eu.example.com", "0", "a..b"] {
            assert_eq!(EntryName::new(name).unwrap().as_str(), name);
        }
        assert_eq!(
            EntryName::new("").unwrap_err(),
            EntryNameError::Length { length: 0 }
        );
        assert_eq!(
            EntryName::new(&"a".repeat(129)).unwrap_err(),
            EntryNameError::Length { length: 129 }
        );
        assert_eq!(
            EntryName::new("a/b").unwrap_err(),
            EntryNameError::Character { found: '/' }
        );
        assert_eq!(
            EntryName::new("ö").unwrap_err(),
            EntryNameError::Character { found: 'ö' }
        );
        for reserved in ["leader", "web-hooks", ".", ".."] {
            assert!(
                matches!(
                    EntryName::new(reserved),
                    Err(EntryNameError::Reserved { .. })
                ),
                "{reserved}"
            );
        }
    }

    #[test]
    fn a_key_is_the_url_path_of_the_entry() {
        let path = |text: &str| EntryPath::of(&Subject::new(text).unwrap());
        let host = EntryPath::Host {
            service: EntryName::new("dm").unwrap(),
            host: EntryName::new("host1").unwrap(),
        };
        assert_eq!(
            (path("srv/dm/host1"), host.subject().as_str()),
            (Some(host.clone()), "srv/dm/host1")
        );
        assert_eq!(path("app/dm").unwrap().subject().as_str(), "app/dm");
        for other in [
            "app",
            "app/dm/web-hooks/1",
            "srv/dm",
            "srv/dm/leader",
            "srv/dm/web-hooks/1",
            "srv/dm/host1/x",
            "x/dm",
            "app//",
        ] {
            assert_eq!(path(other), None, "{other}");
        }
    }
}
