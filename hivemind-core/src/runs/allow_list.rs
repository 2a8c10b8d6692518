//! The rules by which a host decides whose commands it obeys.

use std::str::FromStr;

use thiserror::Error;

use crate::ids::PublicKey;
use crate::wire::run::{MethodName, SHELL_COMMAND};

/// In a rule, this name allows a key to use its other methods in rollouts.
pub(super) const ROLLOUT: &str = "rollout";
/// In a rule, this name allows a key to reboot the host. `reboot` may be a method of the user.
pub(super) const REBOOT: &str = "rolling-reboot";

/// Allows one signing key to use a method. As text: `METHOD=KEY`, or `*=KEY` for all methods.
/// `rollout:SERVICE=KEY` limits all methods of the key to the rollouts of that service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AllowRule {
    /// The method. `None`: all.
    pub method: Option<MethodName>,
    /// The public key of the signer.
    pub key: PublicKey,
    /// Only for the method `rollout`: the service to which it limits the key.
    pub service: Option<String>,
}

/// A text is not an [`AllowRule`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error(
    "expected METHOD=KEY, such as \"shellcommand=3f9c…\", with the 64 characters of the public key that `hivemind signing-key` prints; \
     in \"rollout:SERVICE=KEY\", write the service as `hivemind services` shows it"
)]
pub struct AllowRuleError;

impl FromStr for AllowRule {
    type Err = AllowRuleError;

    fn from_str(text: &str) -> Result<Self, AllowRuleError> {
        let is_key =
            |key: &str| key.len() == 64 && key.bytes().all(|digit| digit.is_ascii_hexdigit());
        let (method, hex) = text
            .split_once('=')
            .filter(|(_, key)| is_key(key))
            .ok_or(AllowRuleError)?;
        let is_label = |text: &str| {
            let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
            !text.is_empty() && text.chars().all(is_allowed)
        };
        let (method, service) = match method.split_once(':') {
            Some((ROLLOUT, service)) if is_label(service) => (ROLLOUT, Some(service.to_owned())),
            _ => (method, None),
        };
        let method = if method == "*" {
            None
        } else {
            Some(MethodName::new(method).map_err(|_| AllowRuleError)?)
        };
        let byte = |at: usize| {
            u8::from_str_radix(&hex[2 * at..2 * at + 2], 16).expect("two hexadecimal digits")
        };
        Ok(AllowRule {
            method,
            service,
            key: PublicKey(std::array::from_fn(byte)),
        })
    }
}

/// The keys that may use a method.
pub fn allowed_keys<'a>(
    rules: &'a [AllowRule],
    method: &'a MethodName,
) -> impl Iterator<Item = PublicKey> + 'a {
    rules
        .iter()
        .filter(move |rule| rule.method.as_ref().is_none_or(|allowed| allowed == method))
        .map(|rule| rule.key)
}

/// Whether a key has the permission [`ROLLOUT`] or [`REBOOT`]. A key that may run any command has
/// both. A key for one narrow method, such as a backup, must not be able to stop services.
pub(super) fn allows(rules: &[AllowRule], key: PublicKey, permission: &str) -> bool {
    let is_sufficient =
        |method: &MethodName| [SHELL_COMMAND, permission].contains(&method.as_str());
    rules
        .iter()
        .any(|rule| rule.key == key && rule.method.as_ref().is_none_or(is_sufficient))
}

/// The services to whose rollouts a key is limited. Empty if it has no such limit.
pub(super) fn services_of(rules: &[AllowRule], key: PublicKey) -> Vec<&str> {
    let own = rules.iter().filter(|rule| rule.key == key);
    own.filter_map(|rule| rule.service.as_deref()).collect()
}
