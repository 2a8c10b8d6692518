//! Settings that are not in a file: options of the command line, and environment variables.

use std::fmt;
use std::str::FromStr;

use hivemind_core::role::{RoleDescriptor, SettingValue};
use hivemind_sections::spelling::closest_match;

use super::schema;
use crate::roles::ROLES;

/// The beginning of the environment variables with settings. `HIVEMIND_SET_HTTP_LISTEN` is
/// `http.listen`.
pub const VARIABLE_PREFIX: &str = "HIVEMIND_SET_";

/// One setting with its value, or an enabled role.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assignment {
    /// The path of the setting, such as `http.listen`, or of the role, such as `roles.host`.
    pub path: String,
    /// `None` for a role.
    pub value: Option<SettingValue>,
}

impl Assignment {
    /// Sets the setting with this path.
    pub fn new(path: &str, value: impl Into<SettingValue>) -> Self {
        Assignment {
            path: path.to_owned(),
            value: Some(value.into()),
        }
    }

    /// Sets a list of texts.
    pub fn list(path: &str, values: impl IntoIterator<Item = impl ToString>) -> Self {
        Assignment::new(
            path,
            SettingValue::List(
                values
                    .into_iter()
                    .map(|value| SettingValue::Text(value.to_string()))
                    .collect(),
            ),
        )
    }

    /// Enables a role.
    pub fn role(name: &str) -> Self {
        Assignment {
            path: format!("roles.{name}"),
            value: None,
        }
    }

    /// The role that this enables, or whose setting it is.
    pub fn role_name(&self) -> Option<&str> {
        self.path.strip_prefix("roles.")?.split('.').next()
    }

    /// Whether a settings file means the same without it.
    pub fn is_default(&self) -> bool {
        self.value.is_some() && self.value == schema::default(&schema::tables(), &self.path)
    }

    fn parse(path: &str, text: &str) -> Self {
        Assignment::new(
            path,
            SettingValue::parse(text, schema::default(&schema::tables(), path).as_ref()),
        )
    }

    /// Reads an environment variable that begins with [`VARIABLE_PREFIX`]. `HIVEMIND_SET_ROLES`
    /// lists roles.
    pub(super) fn of_variable(name: &str, text: &str) -> Result<Vec<Self>, String> {
        let variable_of =
            |path: &str| format!("{VARIABLE_PREFIX}{}", path.replace('.', "_").to_uppercase());
        if name == variable_of("roles") {
            let role = |name: &str| match RoleDescriptor::find(ROLES, name) {
                Some(_) => Ok(Assignment::role(name)),
                None => Err(format!(
                    "there is no role `{name}`; the roles are {}",
                    Vec::from_iter(ROLES.iter().map(RoleDescriptor::name)).join(", ")
                )),
            };
            let names = SettingValue::parse(text, Some(&SettingValue::List(Vec::new()))).texts()?;
            return names
                .iter()
                .map(|name| role(&name.to_ascii_lowercase()))
                .collect();
        }
        let paths = schema::paths();
        match paths.iter().find(|path| variable_of(path) == name) {
            Some(path) => Ok(vec![Assignment::parse(path, text)]),
            None => Err(unknown(
                name,
                &Vec::from_iter(paths.iter().map(|path| variable_of(path))),
            )),
        }
    }
}

fn unknown(name: &str, known: &[String]) -> String {
    match closest_match(name, known.iter().map(String::as_str)) {
        Some(nearest) => format!("unknown setting; did you mean `{nearest}`?"),
        None => "unknown setting; docs/reference/settings.md lists all".to_owned(),
    }
}

impl FromStr for Assignment {
    type Err = String;

    /// Parses `SETTING=VALUE`. The setting of a role needs no `roles.` before it.
    fn from_str(text: &str) -> Result<Self, String> {
        let (name, value) = text
            .split_once('=')
            .ok_or("write SETTING=VALUE, for example labels=edge,rack=a7")?;
        let name = name.trim();
        let paths = schema::paths();
        match paths
            .iter()
            .find(|path| *path == name || path.strip_prefix("roles.") == Some(name))
        {
            Some(path) => Ok(Assignment::parse(path, value)),
            None => Err(unknown(
                name,
                &Vec::from_iter(
                    paths
                        .iter()
                        .map(|path| path.trim_start_matches("roles.").to_owned()),
                ),
            )),
        }
    }
}

impl fmt::Display for Assignment {
    /// A line of TOML.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.value {
            Some(value) => write!(f, "{} = {value}", self.path),
            None => write!(f, "[{}]", self.path),
        }
    }
}
