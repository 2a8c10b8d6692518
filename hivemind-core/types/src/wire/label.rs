//! Short texts by people, for people.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use thiserror::Error;

/// A text that people give a join token, a credential, or a drained host: 1 to 64 characters,
/// without control characters.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Label(Arc<str>);

/// Why a text is not a valid [`Label`]. The caller is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum LabelError {
    /// The text is empty or too long.
    #[error("a label must have 1 to {} characters, not {length}", Label::MAX_LEN)]
    Length {
        /// The number of characters in the text.
        length: usize,
    },
    /// The text contains a control character.
    #[error("a label must not contain the control character {found:?}")]
    Control {
        /// The first control character.
        found: char,
    },
}

impl Label {
    /// The maximum number of characters.
    pub const MAX_LEN: usize = 64;

    /// Creates a label from a text.
    ///
    /// # Errors
    /// [`LabelError`] if the text is not a valid label.
    pub fn new(text: &str) -> Result<Self, LabelError> {
        let length = text.chars().count();
        if length == 0 || length > Self::MAX_LEN {
            return Err(LabelError::Length { length });
        }
        match text.chars().find(|c| c.is_control()) {
            Some(found) => Err(LabelError::Control { found }),
            None => Ok(Label(text.into())),
        }
    }

    /// The label as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for Label {
    type Error = LabelError;

    fn try_from(text: String) -> Result<Self, LabelError> {
        Label::new(&text)
    }
}

impl From<Label> for String {
    fn from(label: Label) -> String {
        label.0.as_ref().into()
    }
}

impl fmt::Display for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::WireError;
    use crate::wire::codec;

    #[test]
    fn decoding_enforces_the_limits_of_a_label() {
        assert_eq!(
            Label::new("").unwrap_err(),
            LabelError::Length { length: 0 }
        );
        assert_eq!(
            Label::new(&"ä".repeat(65)).unwrap_err(),
            LabelError::Length { length: 65 }
        );
        assert_eq!(
            Label::new("a\u{1b}[2J").unwrap_err(),
            LabelError::Control { found: '\u{1b}' }
        );
        assert_eq!(
            Label::new("Rack 7, für Anna").unwrap().as_str(),
            "Rack 7, für Anna"
        );
        assert_eq!(
            codec::decode::<Label, 100>(&codec::encode("two\nlines")),
            Err(WireError::Malformed)
        );
    }
}
