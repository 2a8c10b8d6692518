//! The names of streams and consumers.

use smol_str::SmolStr;
use thiserror::Error;

/// The table with a key for each session. No stream of a user can have this name.
pub const SESSIONS_TABLE: &str = ".sessions";

/// The table with the chunks of the files and outputs of runs.
pub const CHUNKS_TABLE: &str = ".pieces";

/// The table with the automatic certificates and their private keys. Since no client can name it,
/// a node never reads it for one. It needs the feature `v0-1-5`.
pub const ACME_TABLE: &str = ".acme";

/// The name of a stream or a consumer: 1 to 64 characters of `a-z`, `0-9`, `-` and `_`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StreamName(SmolStr);

/// Why a text is not a valid [`StreamName`]. The caller is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum StreamNameError {
    /// The name is empty or too long.
    #[error(
        "a name of a stream or consumer has 1 to {} characters, not {length}",
        StreamName::MAX_LEN
    )]
    Length {
        /// The length of the text in bytes.
        length: usize,
    },
    /// The name contains a character that is not allowed.
    #[error(
        "a name of a stream or consumer has only the characters a-z, 0-9, '-' and '_', not {found:?}"
    )]
    Character {
        /// The first such character.
        found: char,
    },
}

impl StreamName {
    /// The maximum length in bytes.
    pub const MAX_LEN: usize = 64;

    /// Checks a name.
    ///
    /// # Errors
    /// [`StreamNameError`] names the rule that the name breaks.
    pub fn new(name: &str) -> Result<Self, StreamNameError> {
        if name.is_empty() || name.len() > Self::MAX_LEN {
            return Err(StreamNameError::Length { length: name.len() });
        }
        match name
            .chars()
            .find(|c| !matches!(c, 'a'..='z' | '0'..='9' | '-' | '_'))
        {
            Some(found) => Err(StreamNameError::Character { found }),
            None => Ok(StreamName(name.into())),
        }
    }

    /// The name of the table of sessions.
    pub fn sessions() -> Self {
        StreamName(SESSIONS_TABLE.into())
    }

    fn decode(name: &str) -> Result<Self, StreamNameError> {
        if [SESSIONS_TABLE, CHUNKS_TABLE, ACME_TABLE].contains(&name) {
            Ok(StreamName(name.into()))
        } else {
            StreamName::new(name)
        }
    }

    /// The name as text.
    #[inline]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

crate::checked_text!(StreamName, StreamNameError);
crate::encoded_as_text!(StreamName::decode);

/// A name that hivemind itself defines. It is not validated.
pub const fn built_in_name(name: &'static str) -> StreamName {
    StreamName(SmolStr::new_static(name))
}
