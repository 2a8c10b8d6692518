//! The filter `env_quote`, which writes a value of an environment file.
//!
//! Between double quotes, systemd's `EnvironmentFile=` follows the POSIX shell: a backslash escapes
//! one of four characters, and all else is literal, also a line break (systemd.exec(5)). Single
//! quotes would not work, because the two differ in how they read quoted parts that are joined.

use minijinja::value::Value;
use minijinja::{Error, ErrorKind};

use crate::template::spelled_as_json;

/// Linux starts no process with a variable of this many bytes (`MAX_ARG_STRLEN`).
const MAX_VARIABLE: usize = 128 << 10;

/// Quotes a value, so that systemd and a POSIX shell both read it unchanged. The errors omit the
/// value, because it is often a secret.
pub(crate) fn env_quote(value: &Value) -> Result<String, Error> {
    if value.is_undefined() {
        return Err(ErrorKind::UndefinedError.into());
    }
    let invalid = |reason: String| Error::new(ErrorKind::InvalidOperation, reason);
    let text = spelled_as_json(value)?.to_string();
    if text.len() >= MAX_VARIABLE {
        return Err(invalid(format!(
            "an environment variable must be smaller than {} KiB; write this value to its own file",
            MAX_VARIABLE >> 10
        )));
    }
    let mut quoted = String::from('"');
    for character in text.chars() {
        if is_forbidden(character) {
            return Err(invalid(format!(
                "an environment file cannot contain the character U+{:04X}; \
                 remove it from the value, or store the value as Base64",
                u32::from(character)
            )));
        }
        if matches!(character, '"' | '\\' | '$' | '`') {
            quoted.push('\\');
        }
        quoted.push(character);
    }
    quoted.push('"');
    Ok(quoted)
}

/// NUL ends a variable. If a file has one of Unicode's noncharacters, systemd rejects all of it.
fn is_forbidden(character: char) -> bool {
    let is_last_of_plane = u32::from(character) & 0xFFFE == 0xFFFE;
    is_last_of_plane || matches!(character, '\0' | '\u{FDD0}'..='\u{FDEF}')
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use serde_json::{Value, json};

    use crate::template::{Template, TemplateError};

    fn render(value: impl Into<Value>) -> Result<String, TemplateError> {
        Template::new("env", "A={{ value|env_quote }}\n".to_owned())?
            .render(json!({ "value": value.into() }))
    }

    #[test]
    fn a_shell_reads_each_text_unchanged() {
        let ascii: String = ('\u{1}'..='\u{7f}').collect();
        for text in [
            "",
            "  spaces  ",
            "$HOME ${HOME} $(echo a) `echo a` $$",
            "'single' \"double\"",
            "\\n \\\\ \\\" \\",
            "a\\\nb\r\n# c\nB=d\n\n",
            "pässwörd 密码 🔑",
            &ascii,
        ] {
            let script = format!("{}printf %s \"$A\"", render(text).unwrap());
            let output = Command::new("sh").args(["-c", &script]).output().unwrap();
            assert!(output.status.success(), "{output:?}");
            assert_eq!(String::from_utf8(output.stdout).unwrap(), text);
        }
    }

    #[test]
    fn other_values_than_texts_are_quoted_as_json() {
        assert_eq!(render(4).unwrap(), "A=\"4\"\n");
        assert_eq!(render(true).unwrap(), "A=\"true\"\n");
        assert_eq!(render(json!(["a"])).unwrap(), "A=\"[\\\"a\\\"]\"\n");
    }

    #[test]
    fn what_cannot_be_written_is_an_error_that_omits_the_value() {
        let long = "x".repeat(super::MAX_VARIABLE);
        for (end, named) in [
            ("\0", "U+0000"),
            ("\u{FDD0}", "U+FDD0"),
            ("\u{FFFE}", "U+FFFE"),
            ("\u{10FFFF}", "U+10FFFF"),
            (&long, "128 KiB"),
        ] {
            let error = render(format!("secret{end}")).unwrap_err().message;
            assert!(error.contains(named), "{error}");
            assert!(!error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn an_unknown_variable_is_not_an_empty_value() {
        let template = Template::new("env", "{{ typo|env_quote }}".to_owned()).unwrap();
        assert!(template.render(json!({})).is_err());
    }
}
