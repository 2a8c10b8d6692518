//! Writes the keys of a table in a host file.

use std::fmt::Display;

/// One line for each key.
#[derive(Default)]
pub(super) struct TomlTable {
    pub(super) lines: String,
}

/// TOML has the escapes of JSON, and needs one more.
fn quoted(text: &str) -> String {
    serde_json::Value::from(text)
        .to_string()
        .replace('\u{7f}', "\\u007f")
}

impl TomlTable {
    /// A number, or a boolean.
    pub(super) fn plain(&mut self, key: &str, value: impl Display) {
        self.lines += &format!("{key} = {value}\n");
    }

    pub(super) fn text(&mut self, key: &str, text: &str) {
        self.plain(key, quoted(text));
    }

    /// Leaves out an empty list.
    pub(super) fn texts(&mut self, key: &str, texts: &[String]) {
        if !texts.is_empty() {
            self.plain(
                key,
                format!(
                    "[{}]",
                    Vec::from_iter(texts.iter().map(|text| quoted(text))).join(", ")
                ),
            );
        }
    }

    /// Leaves out an empty table.
    pub(super) fn pairs(&mut self, key: &str, pairs: impl IntoIterator<Item = (String, String)>) {
        let pairs: Vec<String> = pairs
            .into_iter()
            .map(|(name, value)| format!("{} = {}", quoted(&name), quoted(&value)))
            .collect();
        if !pairs.is_empty() {
            self.plain(key, format!("{{ {} }}", pairs.join(", ")));
        }
    }
}
