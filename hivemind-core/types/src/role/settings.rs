//! Settings of a role: their defaults, their help, and their values.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use thiserror::Error;

use super::setting_text::{list_entries, unquoted};
use crate::{duration_text, size_text};

/// A setting of a role.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// The name in the role's table of `node.toml`.
    pub name: &'static str,
    /// The value if the setting is missing. `None`: the setting is required, or `help` explains the
    /// default.
    pub default: Option<SettingValue>,
    /// The text for the settings file and for the manual, with unit and range.
    pub help: &'static str,
}

impl Setting {
    /// A setting with a default.
    pub fn new(name: &'static str, default: impl Into<SettingValue>, help: &'static str) -> Self {
        Setting {
            name,
            default: Some(default.into()),
            help,
        }
    }

    /// A setting without a default.
    pub fn without_default(name: &'static str, help: &'static str) -> Self {
        Setting {
            name,
            default: None,
            help,
        }
    }
}

/// The value of a setting. The methods return an error text if the value does not have the
/// requested type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SettingValue {
    /// A string.
    Text(String),
    /// True or false.
    Boolean(bool),
    /// A whole number.
    Integer(i64),
    /// A list.
    List(Vec<SettingValue>),
    /// A type that no setting accepts, with its name.
    Unsupported(&'static str),
}

impl From<&str> for SettingValue {
    fn from(text: &str) -> Self {
        SettingValue::Text(text.to_owned())
    }
}

impl From<bool> for SettingValue {
    fn from(value: bool) -> Self {
        SettingValue::Boolean(value)
    }
}

impl From<i64> for SettingValue {
    fn from(number: i64) -> Self {
        SettingValue::Integer(number)
    }
}

impl<const N: usize> From<[&str; N]> for SettingValue {
    fn from(texts: [&str; N]) -> Self {
        SettingValue::List(texts.map(SettingValue::from).to_vec())
    }
}

impl SettingValue {
    /// Parses a value from a command line. Strings need no quotes there, and lists no brackets:
    /// `192.0.2.1,192.0.2.2`. The spelling of a settings file works too. `default` tells the type.
    pub fn parse(text: &str, default: Option<&SettingValue>) -> Self {
        let single = unquoted(text);
        let parsed = match default {
            Some(SettingValue::Boolean(_)) => single
                .to_ascii_lowercase()
                .parse()
                .ok()
                .map(SettingValue::Boolean),
            Some(SettingValue::Integer(_)) => single.parse().ok().map(SettingValue::Integer),
            Some(SettingValue::List(_)) => Some(match list_entries(text) {
                Some(entries) => {
                    SettingValue::List(entries.into_iter().map(SettingValue::from).collect())
                }
                None => {
                    SettingValue::Unsupported("a text that lacks a bracket, a quote or a comma")
                }
            }),
            Some(SettingValue::Text(_) | SettingValue::Unsupported(_)) | None => None,
        };
        // A text of the wrong type is reported when the role reads it.
        parsed.unwrap_or_else(|| SettingValue::from(single))
    }

    /// The value as a string. `example` shows a valid one, with quotes.
    ///
    /// # Errors
    /// The value has another type.
    pub fn text(&self, example: &str) -> Result<&str, String> {
        match self {
            SettingValue::Text(text) => Ok(text),
            other => Err(format!(
                "expected a string, found {}; write it in quotes: {example}",
                other.type_name()
            )),
        }
    }

    /// The value as a path.
    ///
    /// # Errors
    /// The value has another type, or is empty.
    pub fn path(&self) -> Result<PathBuf, String> {
        match self.text("\"/var/lib/hivemind\"")? {
            "" => Err("the path is empty; write a path, or remove the setting".to_owned()),
            path => Ok(path.into()),
        }
    }

    /// The value as true or false.
    ///
    /// # Errors
    /// The value has another type.
    pub fn boolean(&self) -> Result<bool, String> {
        match self {
            SettingValue::Boolean(value) => Ok(*value),
            other => Err(format!(
                "expected true or false, found {}",
                other.type_name()
            )),
        }
    }

    /// The value as a whole number within `range`.
    ///
    /// # Errors
    /// The value has another type, or is out of range.
    pub fn integer(&self, range: RangeInclusive<u32>) -> Result<u32, String> {
        let number = if let SettingValue::Integer(number) = self {
            u32::try_from(*number).ok()
        } else {
            None
        };
        let out_of_range = || {
            format!(
                "expected a whole number from {} to {}, without quotes",
                range.start(),
                range.end()
            )
        };
        number
            .filter(|number| range.contains(number))
            .ok_or_else(out_of_range)
    }

    /// The value as a duration within `range`, such as `"5 s"`.
    ///
    /// # Errors
    /// The value has another type, is malformed, or out of range.
    pub fn duration(&self, range: RangeInclusive<Duration>) -> Result<Duration, String> {
        let text = self.text("\"60 s\"")?;
        let duration = duration_text::parse(text).map_err(|error| error.to_string())?;
        if range.contains(&duration) {
            return Ok(duration);
        }
        let min = duration_text::format(*range.start());
        let max = duration_text::format(*range.end());
        Err(format!(
            "`{text}` is out of range; write a duration from {min} to {max}"
        ))
    }

    /// The value as a size of at most `max` bytes, such as `"64M"`. A number without quotes counts
    /// in `unit` bytes.
    ///
    /// # Errors
    /// The value has another type, is malformed, or too large.
    pub fn size(&self, unit: u64, max: u64) -> Result<u64, String> {
        let bytes = match self {
            SettingValue::Integer(number) => u64::try_from(*number)
                .ok()
                .and_then(|number| number.checked_mul(unit)),
            // Without a unit, it could be meant as bytes or as `unit`.
            SettingValue::Text(text) if text.contains(char::is_alphabetic) => {
                Some(size_text::parse(text).map_err(|error| error.to_string())?)
            }
            _ => None,
        };
        bytes.filter(|bytes| *bytes <= max).ok_or_else(|| {
            format!(
                "expected a size of at most {}, such as \"64M\"",
                size_text::format(max)
            )
        })
    }

    /// The value as a list of strings.
    ///
    /// # Errors
    /// The value or an entry has another type.
    pub fn texts(&self) -> Result<Vec<String>, String> {
        let SettingValue::List(values) = self else {
            return Err(format!(
                "expected a list, found {}; write it in brackets: [\"…\", \"…\"]",
                self.type_name()
            ));
        };
        let text = |value: &SettingValue| {
            if let SettingValue::Text(text) = value {
                Some(text.clone())
            } else {
                None
            }
        };
        let texts: Option<Vec<String>> = values.iter().map(text).collect();
        texts.ok_or_else(|| "expected a list of strings; write each entry in quotes".to_owned())
    }

    /// The value as an IP address with an optional port.
    ///
    /// # Errors
    /// The value has another type, or is not an address.
    pub fn address(&self, default_port: u16) -> Result<SocketAddr, String> {
        parse_address(self.text("\"192.0.2.1:6550\"")?, default_port)
    }

    /// The value as a list of IP addresses with optional ports.
    ///
    /// # Errors
    /// The value or an entry has another type, or is not an address.
    pub fn addresses(&self, default_port: u16) -> Result<Vec<SocketAddr>, String> {
        self.texts()?
            .iter()
            .map(|text| parse_address(text, default_port))
            .collect()
    }

    fn type_name(&self) -> &'static str {
        match self {
            SettingValue::Text(_) => "a string",
            SettingValue::Boolean(_) => "true or false",
            SettingValue::Integer(_) => "a number",
            SettingValue::List(_) => "a list",
            SettingValue::Unsupported(name) => name,
        }
    }
}

/// The value as TOML, which is also how messages quote it.
impl std::fmt::Display for SettingValue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            SettingValue::Text(text) => {
                f.write_char('"')?;
                for character in text.chars() {
                    match character {
                        '"' | '\\' => write!(f, "\\{character}")?,
                        control if control.is_control() => {
                            write!(f, "\\u{:04x}", u32::from(control))?
                        }
                        other => f.write_char(other)?,
                    }
                }
                f.write_char('"')
            }
            SettingValue::Boolean(value) => write!(f, "{value}"),
            SettingValue::Integer(number) => write!(f, "{number}"),
            SettingValue::List(values) => {
                f.write_str("[")?;
                for (number, value) in values.iter().enumerate() {
                    write!(f, "{}{value}", if number == 0 { "" } else { ", " })?;
                }
                f.write_str("]")
            }
            SettingValue::Unsupported(name) => f.write_str(name),
        }
    }
}

/// Parses an IP address with an optional port.
///
/// # Errors
/// A message with examples of valid addresses.
pub fn parse_address(text: &str, default_port: u16) -> Result<SocketAddr, String> {
    let without_port = || {
        text.trim_start_matches('[')
            .trim_end_matches(']')
            .parse::<IpAddr>()
            .map(|ip| SocketAddr::new(ip, default_port))
    };
    let shown: String = text.chars().take(64).collect();
    let error = |_| {
        format!(
            "`{shown}` is not an IP address; examples: 192.0.2.1, 192.0.2.1:{default_port}, [2001:db8::1]:{default_port}"
        )
    };
    text.parse::<SocketAddr>()
        .or_else(|_| without_port())
        .map_err(error)
}

/// Why a role cannot use its settings.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{name}: {problem}")]
pub struct SettingError {
    /// The name of the setting.
    pub name: &'static str,
    /// What is wrong, and what to do.
    pub problem: String,
}

impl SettingError {
    /// Says what is wrong with a setting.
    pub fn new(name: &'static str, problem: impl ToString) -> Self {
        SettingError {
            name,
            problem: problem.to_string(),
        }
    }
}

/// The values of a role's settings: those that the user wrote, and the defaults of all others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RoleSettings {
    values: BTreeMap<&'static str, SettingValue>,
}

impl RoleSettings {
    /// The defaults of `settings`.
    pub fn defaults(settings: &[Setting]) -> Self {
        RoleSettings {
            values: settings
                .iter()
                .filter_map(|setting| Some((setting.name, setting.default.clone()?)))
                .collect(),
        }
    }

    /// Replaces a value.
    pub fn set(&mut self, name: &'static str, value: SettingValue) {
        self.values.insert(name, value);
    }

    /// Reads a setting with one of the methods of [`SettingValue`]:
    /// `settings.get("folder", SettingValue::path)`.
    ///
    /// # Errors
    /// The setting is missing and has no default, or `read` refuses the value.
    pub fn get<'a, T>(
        &'a self,
        name: &'static str,
        read: impl FnOnce(&'a SettingValue) -> Result<T, String>,
    ) -> Result<T, SettingError> {
        let value = self
            .values
            .get(name)
            .ok_or_else(|| SettingError::new(name, "this setting is required"))?;
        read(value).map_err(|problem| SettingError::new(name, problem))
    }

    /// Whether a setting has a value.
    pub fn contains(&self, name: &str) -> bool {
        self.values.contains_key(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_from_the_command_line_has_the_type_of_the_default() {
        let parsed = |text, default: SettingValue| SettingValue::parse(text, Some(&default));
        assert_eq!(parsed("true", false.into()), true.into());
        assert_eq!(parsed("7", 1.into()), 7.into());
        assert_eq!(parsed("a, b", ["x"].into()), ["a", "b"].into());
        assert_eq!(parsed("7", "x".into()), "7".into());
        assert!(parsed("seven", 1.into()).integer(0..=9).is_err());
    }

    #[test]
    fn a_value_is_written_as_toml() {
        assert_eq!(
            SettingValue::from("a\"b\\c\n\u{e4}").to_string(),
            "\"a\\\"b\\\\c\\u000a\u{e4}\""
        );
        assert_eq!(SettingValue::from(["a", "b"]).to_string(), r#"["a", "b"]"#);
    }

    #[test]
    fn a_setting_without_value_or_default_is_required() {
        let mut settings =
            RoleSettings::defaults(&[Setting::new("a", 1, ""), Setting::without_default("b", "")]);
        assert_eq!(settings.get("a", |value| value.integer(0..=9)), Ok(1));
        assert_eq!(settings.get("b", SettingValue::path).unwrap_err().name, "b");
        settings.set("b", "/x".into());
        assert_eq!(
            settings.get("b", SettingValue::path),
            Ok(PathBuf::from("/x"))
        );
    }
}
