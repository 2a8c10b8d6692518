//! What a binary needs to know about a role to offer it in its settings.

use super::{InstalledRole, RoleSettings, RoleSpec, Setting, SettingError, SettingValue};
use crate::printable::join_or;

/// Describes a role. Its crate exports one constant of this type, and each binary has a list of
/// them.
#[derive(Clone, Copy, Debug)]
pub struct RoleDescriptor {
    /// What the role does, in a few words: `Publish the host files of this machine`.
    pub summary: &'static str,
    /// Its name, section kinds and dependencies. The name is also that of its table in the
    /// settings.
    pub spec: fn() -> RoleSpec,
    /// Its settings.
    pub settings: fn() -> Vec<Setting>,
    /// Checks the settings and creates the role, without side effects.
    /// [`Apply::start`](super::Apply::start) has them.
    pub create: fn(&RoleSettings) -> Result<InstalledRole, SettingError>,
}

impl RoleDescriptor {
    /// The name of the role.
    pub fn name(&self) -> String {
        (self.spec)().name.to_string()
    }

    /// The role with this name in a list.
    pub fn find<'a>(roles: &'a [RoleDescriptor], name: &str) -> Option<&'a RoleDescriptor> {
        roles
            .iter()
            .find(|role| (role.spec)().name.as_str() == name)
    }
}

/// A setting of a role as command lines write it: `dns_processor.listen=192.0.2.1`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GivenSetting {
    /// The name of the role.
    pub role: String,
    /// The name of the setting.
    pub name: &'static str,
    /// Its value.
    pub value: SettingValue,
}

impl GivenSetting {
    /// Parses `ROLE.SETTING=VALUE` for one of these roles.
    ///
    /// # Errors
    /// A message that says what is expected.
    pub fn parse(roles: &[RoleDescriptor], text: &str) -> Result<Self, String> {
        let parts = text
            .split_once('=')
            .and_then(|(path, value)| Some((path.split_once('.')?, value)));
        let ((role, name), value) = parts.ok_or("write ROLE.SETTING=VALUE")?;
        let list = |names: Vec<String>| join_or(&names, ", ", "none");
        let Some(descriptor) = RoleDescriptor::find(roles, role) else {
            return Err(format!(
                "there is no role `{role}`; the roles are {}",
                list(roles.iter().map(RoleDescriptor::name).collect())
            ));
        };
        let settings = (descriptor.settings)();
        let Some(setting) = settings.iter().find(|setting| setting.name == name) else {
            let known = list(
                settings
                    .iter()
                    .map(|setting| setting.name.to_owned())
                    .collect(),
            );
            return Err(format!(
                "the role `{role}` has no setting `{name}`; its settings are {known}"
            ));
        };
        Ok(GivenSetting {
            role: role.to_owned(),
            name: setting.name,
            value: SettingValue::parse(value, setting.default.as_ref()),
        })
    }
}
