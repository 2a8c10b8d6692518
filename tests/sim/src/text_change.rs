//! Changes encoded data so that it stays valid, as a bug does. No checksum can notice that.

use bytes::Bytes;
use memchr::memmem;

/// Replaces the last letter of a text, wherever it occurs. So lengths and the order of keys stay.
#[derive(Clone, Debug)]
pub struct TextChange {
    /// The text to look for.
    pub text: String,
    /// Its new last letter.
    pub letter: u8,
}

impl TextChange {
    /// The text after the change.
    pub fn result(&self) -> String {
        format!(
            "{}{}",
            &self.text[..self.text.len() - 1],
            char::from(self.letter)
        )
    }

    /// Changes the text in these bytes.
    pub fn apply(&self, bytes: &mut Bytes) {
        let mut changed = bytes.to_vec();
        for start in memmem::find_iter(bytes, &self.text) {
            changed[start + self.text.len() - 1] = self.letter;
        }
        *bytes = changed.into();
    }
}
