//! The JSON objects of entries.

use std::collections::BTreeMap;

use bytes::Bytes;
use hivemind_records::{InstanceFilter, Record};
use hivemind_types::ids::NodeName;
use serde_json::Value;
use thiserror::Error;

use super::endpoint::{Endpoint, HIDDEN, hide_password, hide_password_parameter};
use super::json_object::{JsonObject, JsonObjectError};
use super::path::EntryPath;

/// The field that names the member through which the entry was registered. Responses do not contain
/// it.
const MEMBER: &str = "@member";
/// The field of a bound host with the boot of its machine, as a hexadecimal number. Responses do
/// not contain it.
const BOOT: &str = "@boot";
/// The field with the public key of an ephemeral member that has registered itself. Responses do
/// not contain it.
const EPHEMERAL_KEY: &str = "@ephemeral_key";
/// The field of a host that is deleted when its member leaves the cluster.
pub const BOUND: &str = "bound_to_member";
/// The field of a host whose endpoints need not be in DNS.
pub const IGNORE_DNS_PROBLEMS: &str = "ignore_dns_problems";
/// The field of a host that leads its service.
const MASTER: &str = "master";
/// The time of the record. Clients can send it back, but it has no effect.
const UPDATED_AT: &str = "updated_at";

/// The JSON object of an application or host.
#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    fields: JsonObject,
}

/// The maximum number of levels of objects and arrays in a new entry. Lists and templates add some
/// levels, and common parsers stop at 128.
const MAX_DEPTH: usize = 100;

/// Why a text is not the JSON object of an entry. The caller is at fault.
#[derive(Debug, PartialEq, Eq, Error)]
pub enum EntryError {
    /// The text is not JSON.
    #[error("it is not JSON: {reason}")]
    NotJson {
        /// The error of the parser.
        reason: String,
    },
    /// The text is JSON, but not an object.
    #[error("it is not a JSON object")]
    NotAnObject,
    /// The JSON is nested too deeply.
    #[error("it has more than {MAX_DEPTH} levels of objects and arrays; flatten it")]
    TooDeep,
    /// A field is missing.
    #[error("the field `{field}` is missing; an example: {example}")]
    Missing {
        /// The name of the field.
        field: &'static str,
        /// A valid object.
        example: &'static str,
    },
    /// A field has a value of another type.
    #[error("the field `{field}` must be {expected}")]
    WrongType {
        /// The name of the field.
        field: String,
        /// What it must be.
        expected: &'static str,
    },
    /// The name differs from the last part of the URL.
    #[error("the field `name` is `{found}`, but the URL ends with `{expected}`")]
    OtherName {
        /// The value of the field.
        found: String,
        /// The name in the URL.
        expected: String,
    },
    /// hivemind uses the field.
    #[error("the field `{MEMBER}` is reserved")]
    ReservedField,
    /// The client has sent an endpoint from a list, which lacks the password.
    #[error(
        "the endpoint `{name}` has `{HIDDEN}` in place of its user and password; read the host itself, not the list of its service"
    )]
    HiddenPassword {
        /// The name of the endpoint.
        name: String,
    },
    /// `localhost` means another machine for hivemind than for the client.
    #[error(
        "the endpoint `{name}` is only reachable on the machine of the client, but the request came from another one; use an address that \
         other machines reach, or register the host through hivemind on its own machine"
    )]
    UnreachableEndpoint {
        /// The name of the endpoint.
        name: String,
    },
    /// The host cannot be bound to a member, because the client is on another machine.
    #[error(
        "`{BOUND}` needs a request from the machine of a member; register the host through hivemind on its own machine"
    )]
    NoMember,
}

impl Entry {
    /// Parses the object that a client has sent.
    ///
    /// # Errors
    /// [`EntryError::NotJson`], [`EntryError::NotAnObject`], [`EntryError::TooDeep`] and
    /// [`EntryError::ReservedField`].
    pub fn parse(text: &[u8]) -> Result<Self, EntryError> {
        let fields = JsonObject::parse(text).map_err(|error| match error {
            JsonObjectError::NotJson(error) => EntryError::NotJson {
                reason: error.to_string(),
            },
            JsonObjectError::NotAnObject => EntryError::NotAnObject,
        })?;
        if fields.depth() > MAX_DEPTH {
            Err(EntryError::TooDeep)
        } else if fields.contains(MEMBER) {
            Err(EntryError::ReservedField)
        } else {
            Ok(Entry { fields })
        }
    }

    /// The object of a record. `None` if the record was not written as an entry.
    pub fn of(record: &Record) -> Option<Self> {
        Entry::from_body(&record.body)
    }

    /// The object in the value of a record.
    pub fn from_body(body: &[u8]) -> Option<Self> {
        JsonObject::parse(body).ok().map(|fields| Entry { fields })
    }

    /// The field `name`.
    ///
    /// # Errors
    /// [`EntryError::Missing`] and [`EntryError::WrongType`].
    pub fn name(&self) -> Result<String, EntryError> {
        if !self.fields.contains("name") {
            return Err(EntryError::Missing {
                field: "name",
                example: r#"{"name": "dm"}"#,
            });
        }
        self.fields
            .get_str("name")
            .ok_or_else(|| EntryError::WrongType {
                field: "name".to_owned(),
                expected: "a string",
            })
    }

    /// Checks the fields that an entry at this path needs. `member` is the node through which a client on the same machine registers a host.
    ///
    /// # Errors
    /// [`EntryError`] names the field.
    pub fn check(&self, path: &EntryPath, member: Option<&NodeName>) -> Result<(), EntryError> {
        self.check_fields(path)?;
        let EntryPath::Host { .. } = path else {
            return Ok(());
        };
        if self
            .fields
            .get(BOUND)
            .is_some_and(|value| !value.is_boolean())
        {
            return Err(EntryError::WrongType {
                field: BOUND.to_owned(),
                expected: "true or false",
            });
        }
        if self.is_bound() && member.is_none() {
            return Err(EntryError::NoMember);
        }
        for (name, url) in self.endpoints() {
            if !Endpoint::is_valid(&url) {
                let expected = "a URL such as http://host1:5432/, or an address with a port such as host1:5432";
                return Err(EntryError::WrongType {
                    field: format!("endpoints.{name}"),
                    expected,
                });
            }
            let lacks_parameter = url.contains(&format!("={HIDDEN}"))
                && hide_password_parameter(&url.replace(HIDDEN, "x")) == url;
            if lacks_parameter
                || (url.contains(&format!("{HIDDEN}@")) && hide_password(&url) == url)
            {
                return Err(EntryError::HiddenPassword { name });
            }
            if member.is_none() && Endpoint::parse(&url).is_some_and(|endpoint| endpoint.is_local())
            {
                return Err(EntryError::UnreachableEndpoint { name });
            }
        }
        Ok(())
    }

    /// Checks that an entry at this path has the needed fields, with values of the right types.
    pub fn check_fields(&self, path: &EntryPath) -> Result<(), EntryError> {
        let (needed, example) = match path {
            EntryPath::Application(_) => ("config", r#"{"name": "dm", "config": {}}"#),
            EntryPath::Host { .. } => (
                "endpoints",
                r#"{"name": "host1", "endpoints": {"http": "http://host1:5432/"}}"#,
            ),
        };
        if !self.fields.contains("name") {
            return Err(EntryError::Missing {
                field: "name",
                example,
            });
        }
        let found = self.name()?;
        let expected = path.name().as_str();
        if found != expected {
            return Err(EntryError::OtherName {
                found,
                expected: expected.to_owned(),
            });
        }
        let value = self.fields.get(needed).ok_or(EntryError::Missing {
            field: needed,
            example,
        })?;
        let EntryPath::Host { .. } = path else {
            return Ok(());
        };
        let wrong_type = |field: String, expected| EntryError::WrongType { field, expected };
        let endpoints = value.as_object().ok_or_else(|| {
            wrong_type(
                needed.to_owned(),
                "an object such as {\"http\": \"http://host1:5432/\"}",
            )
        })?;
        for (name, endpoint) in endpoints {
            if !endpoint.is_string() {
                return Err(wrong_type(format!("{needed}.{name}"), "a string"));
            }
        }
        Ok(())
    }

    /// The field `master`, as the client has sent it. `None` unless it is `true` or `false`.
    pub fn master(&self) -> Option<bool> {
        self.fields.get(MASTER)?.as_bool()
    }

    /// The entry without the field `master`, for a service in which a lease decides it.
    #[must_use]
    pub fn without_master(mut self) -> Self {
        self.fields.remove(MASTER);
        self
    }

    /// Like [`Entry::into_whole_body`], without the field `master`.
    pub fn into_body(self, member: Option<&NodeName>) -> Bytes {
        self.without_master().into_whole_body(member)
    }

    /// The value of the record. `member` is the node through which a client on the same machine registers a host.
    pub fn into_whole_body(mut self, member: Option<&NodeName>) -> Bytes {
        self.fields.remove(UPDATED_AT);
        if let Some(member) = member {
            self.fields.insert(MEMBER, member.as_str());
        }
        self.fields.to_string().into()
    }

    /// The endpoints of a host, by their names.
    pub fn endpoints(&self) -> BTreeMap<String, String> {
        let Some(Value::Object(endpoints)) = self.fields.get("endpoints") else {
            return BTreeMap::new();
        };
        endpoints
            .into_iter()
            .filter_map(|(name, endpoint)| Some((name, endpoint.as_str()?.to_owned())))
            .collect()
    }

    /// The value of a field, if it has this type. Clients can give their entries any fields.
    pub fn field<T: serde::de::DeserializeOwned>(&self, name: &str) -> Option<T> {
        serde_json::from_str(self.fields.get_json(name)?).ok()
    }

    /// Whether the host is deleted when [its member](Entry::member) leaves the cluster.
    pub fn is_bound(&self) -> bool {
        self.fields.get(BOUND) == Some(Value::Bool(true))
    }

    /// Notes in a bound host the boot of its machine. It replaces what a client has sent.
    pub fn set_boot(&mut self, boot: u64) {
        if self.is_bound() {
            self.fields.insert(BOOT, format!("{boot:x}"));
        }
    }

    /// The boot in which a bound host was registered. It ends with that boot.
    pub fn boot(&self) -> Option<u64> {
        u64::from_str_radix(&self.fields.get_str(BOOT)?, 16).ok()
    }

    /// Lets the host end with the ephemeral member that has this key. Another machine may get the name and the address of that member.
    pub fn set_ephemeral_key(&mut self, key: &str) {
        self.fields.insert(EPHEMERAL_KEY, key);
    }

    /// The key of the ephemeral member with which the host ends.
    pub fn ephemeral_key(&self) -> Option<String> {
        self.fields.get_str(EPHEMERAL_KEY)
    }

    /// Notes that only clients on this ship can reach the endpoints, so that other ships do not copy the entry.
    pub fn set_private_to(&mut self, ship: &str) {
        self.fields.insert(InstanceFilter::PRIVATE_TO, ship);
    }

    /// Whether it is intended if endpoints of the host cannot be in DNS.
    pub fn ignores_dns_problems(&self) -> bool {
        self.fields.get(IGNORE_DNS_PROBLEMS) == Some(Value::Bool(true))
    }

    /// Whether the host depends on the machine where it is registered: it is bound, or has an endpoint on `localhost`.
    pub fn is_local(&self) -> bool {
        self.is_bound()
            || self
                .endpoints()
                .values()
                .filter_map(|url| Endpoint::parse(url))
                .any(|endpoint| endpoint.is_local())
    }

    /// Prepares the endpoints of a host for a list. `local_host` replaces `localhost`.
    pub fn prepare_for_list(&mut self, local_host: Option<&str>, shows_passwords: bool) {
        let listed = |url: &str| {
            let url = if shows_passwords {
                url.to_owned()
            } else {
                hide_password_parameter(&hide_password(url))
            };
            local_host
                .and_then(|host| super::endpoint::with_local_host(&url, host))
                .unwrap_or(url)
        };
        let endpoints = self
            .endpoints()
            .into_iter()
            .map(|(name, url)| (name, listed(&url).into()));
        self.fields
            .insert("endpoints", endpoints.collect::<serde_json::Map<_, _>>());
    }

    /// The member through which a host was registered. Endpoints on `localhost` stand for its addresses. `None` if the client was on another
    /// machine.
    pub fn member(&self) -> Option<NodeName> {
        self.fields
            .get_str(MEMBER)
            .and_then(|name| NodeName::new(&name).ok())
    }

    /// The object as clients get it. `updated_at` is the time of the record. `is_master` tells whether a host leads its service.
    pub fn into_answer(mut self, updated_at: Option<String>, is_master: bool) -> JsonObject {
        self.fields.remove(MEMBER);
        self.fields.remove(EPHEMERAL_KEY);
        self.fields.remove(InstanceFilter::PRIVATE_TO);
        if self.is_bound() {
            self.fields.remove(BOOT);
        }
        if let Some(time) = updated_at {
            self.fields.insert(UPDATED_AT, time);
        }
        if is_master {
            self.fields.insert(MASTER, true);
        }
        self.fields
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::EntryName;

    fn host() -> EntryPath {
        EntryPath::Host {
            service: EntryName::new("dm").unwrap(),
            host: EntryName::new("host1").unwrap(),
        }
    }

    fn check(path: &EntryPath, member: Option<&NodeName>, text: &str) -> Result<(), EntryError> {
        Entry::parse(text.as_bytes())?.check(path, member)
    }

    #[test]
    fn an_entry_needs_its_name_and_its_content() {
        let app = EntryPath::Application(EntryName::new("dm").unwrap());
        let member = NodeName::new("web1").unwrap();
        assert_eq!(check(&app, None, r#"{"name":"dm","config":null}"#), Ok(()));
        assert!(matches!(
            check(&app, None, "{"),
            Err(EntryError::NotJson { .. })
        ));
        assert_eq!(check(&app, None, "[]"), Err(EntryError::NotAnObject));
        assert!(matches!(
            check(&app, None, "{}"),
            Err(EntryError::Missing { field: "name", .. })
        ));
        assert!(matches!(
            check(&app, None, r#"{"name":"dm"}"#),
            Err(EntryError::Missing {
                field: "config",
                ..
            })
        ));
        assert!(matches!(
            check(&app, None, r#"{"name":1,"config":{}}"#),
            Err(EntryError::WrongType { .. })
        ));
        assert!(matches!(
            check(&app, None, r#"{"name":"md","config":{}}"#),
            Err(EntryError::OtherName { .. })
        ));
        assert_eq!(
            check(&app, None, r#"{"name":"dm","config":{},"@member":"x"}"#),
            Err(EntryError::ReservedField)
        );

        let check_host = |endpoints: &str, member| {
            check(
                &host(),
                member,
                &format!(r#"{{"name":"host1","endpoints":{endpoints}}}"#),
            )
        };
        assert_eq!(
            check_host(r#"{"http":"http://localhost:5432/"}"#, Some(&member)),
            Ok(())
        );
        assert!(matches!(
            check_host(r#"{"http":"http://localhost:5432/"}"#, None),
            Err(EntryError::UnreachableEndpoint { .. })
        ));
        assert_eq!(check_host(r#"{"http":"http://web1:5432/"}"#, None), Ok(()));
        assert_eq!(
            check_host(
                r#"{"a":"unix:///run/a.sock","b":"db1:5432","c":"redis://u:p@db1"}"#,
                None
            ),
            Ok(())
        );
        for invalid in ["junk", "", "http://", "http://web1:99999/"] {
            assert!(
                matches!(
                    check_host(&format!(r#"{{"a":"{invalid}"}}"#), None),
                    Err(EntryError::WrongType { .. })
                ),
                "{invalid}"
            );
        }
        assert!(matches!(
            check_host(r#"{"a":"redis://***@db1"}"#, None),
            Err(EntryError::HiddenPassword { .. })
        ));
        assert!(matches!(
            check_host(r#"{"a":"redis://db1?password=***"}"#, None),
            Err(EntryError::HiddenPassword { .. })
        ));
        assert_eq!(
            check_host(r#"{},"bound_to_member":true"#, None),
            Err(EntryError::NoMember)
        );
        assert!(matches!(
            check_host(r#"{},"bound_to_member":1"#, Some(&member)),
            Err(EntryError::WrongType { .. })
        ));
        assert!(matches!(
            check_host("[]", None),
            Err(EntryError::WrongType { .. })
        ));
        assert!(matches!(
            check_host(r#"{"http":5432}"#, None),
            Err(EntryError::WrongType { .. })
        ));
    }

    #[test]
    fn unknown_fields_are_kept_and_computed_ones_are_not() {
        let member = NodeName::new("web1").unwrap();
        let sent = r#"{"name":"host1","endpoints":{"http":"http://a/"},"weight":0.1,"x":[null],"master":true,"updated_at":"1970"}"#;
        let body = Entry::parse(sent.as_bytes())
            .unwrap()
            .into_body(Some(&member));
        let stored = Entry {
            fields: JsonObject::parse(&body).unwrap(),
        };
        assert_eq!(
            (stored.member(), stored.endpoints()),
            (
                Some(member),
                BTreeMap::from([("http".to_owned(), "http://a/".to_owned())])
            )
        );
        let answer = stored
            .clone()
            .into_answer(Some("now".to_owned()), false)
            .to_string();
        assert_eq!(
            answer,
            r#"{"endpoints":{"http":"http://a/"},"name":"host1","updated_at":"now","weight":0.1,"x":[null]}"#
        );
        assert_eq!(
            stored.into_answer(None, true).get("master"),
            Some(true.into())
        );
    }
}
