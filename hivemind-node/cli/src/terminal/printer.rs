//! Prints results to standard output, as tables or JSON, and messages to standard error.

use std::cell::RefCell;
use std::future::pending;
use std::io::{self, IsTerminal as _};
use std::os::fd::AsFd as _;
use std::sync::OnceLock;

use hivemind_api::model::MemberState;
use hivemind_core::printable::{Printable, is_control, printable_lines};
use serde::Serialize;
use tokio::io::Interest;
use tokio::net::unix::pipe::Sender;

use super::pipe;
use super::progress::{ProgressLine, erase_progress_line};
use crate::error::CliError;

thread_local! {
    /// What waits for the end of [`Printer::in_one_write`].
    static COLLECTED: RefCell<Option<Vec<u8>>> = const { RefCell::new(None) };
}

/// Prints results in the format that the user chose.
pub(crate) struct Printer {
    pub(crate) json: bool,
    has_color: bool,
}

impl Printer {
    pub(crate) fn new(json: bool) -> Self {
        let has_color = !json && shows_colors();
        Printer { json, has_color }
    }

    /// Prints data that was read: as JSON, or as formatted by `to_text`.
    pub(crate) fn data<T: Serialize>(
        &self,
        data: &T,
        to_text: impl FnOnce(&T) -> String,
    ) -> Result<(), CliError> {
        self.text(&self.format(data, to_text)?)
    }

    /// Prints the result of a change. If this fails, the error says that the change was made.
    pub(crate) fn result<T: Serialize>(
        &self,
        data: &T,
        to_text: impl FnOnce(&T) -> String,
    ) -> Result<(), CliError> {
        write_after_change(&self.format(data, to_text)?, "the change was made").map(drop)
    }

    /// Prints a new secret. If this fails, the error says to revoke the secret, because it cannot
    /// be shown again.
    pub(crate) fn secret<T: Serialize>(
        &self,
        data: &T,
        to_text: impl FnOnce(&T) -> String,
    ) -> Result<(), CliError> {
        write_after_change(
            &self.format(data, to_text)?,
            "the secret was created, but cannot be shown again: revoke it, and create another",
        )
        .map(drop)
    }

    fn format<T: Serialize>(
        &self,
        data: &T,
        to_text: impl FnOnce(&T) -> String,
    ) -> Result<String, CliError> {
        if self.json {
            json_line(serde_json::to_string(data))
        } else {
            Ok(to_text(data))
        }
    }

    /// Prints text that was read.
    pub(crate) fn text(&self, text: &str) -> Result<(), CliError> {
        write_read_data(text).map(drop)
    }

    /// Like [`text`](Self::text). Returns `false` if the reader of standard output is gone.
    pub(crate) fn part(&self, text: &str) -> Result<bool, CliError> {
        write_read_data(text)
    }

    /// Prints text about a change that goes on if this fails. Returns `false` if the reader of
    /// standard output is gone.
    pub(crate) fn progress_text(&self, text: &str) -> Result<bool, CliError> {
        write_after_change(text, "the command goes on")
    }

    /// Like [`data`](Self::data). Returns `false` if the reader of standard output is gone.
    pub(crate) fn line<T: Serialize>(
        &self,
        data: &T,
        to_text: impl FnOnce(&T) -> String,
    ) -> Result<bool, CliError> {
        write_read_data(self.format(data, to_text)?)
    }

    /// Collects what `print` prints, and then writes it at once. A system call for each line would
    /// take most of the time of a long list.
    pub(crate) fn in_one_write<T>(
        &self,
        print: impl FnOnce() -> Result<T, CliError>,
    ) -> Result<T, CliError> {
        COLLECTED.set(Some(Vec::new()));
        let result = print();
        write_read_data(COLLECTED.take().unwrap_or_default())?;
        result
    }

    /// Prints the content of a record: exactly, unless standard output is a terminal.
    pub(crate) fn content(&self, content: &[u8]) -> Result<(), CliError> {
        if io::stdout().is_terminal() {
            return self.text(
                &(printable_lines(&String::from_utf8_lossy(content))
                    .trim_end()
                    .to_owned()
                    + "\n"),
            );
        }
        write_read_data(content).map(drop)
    }

    /// Waits until the reader of standard output is gone. Never returns if standard output is a
    /// file.
    pub(crate) async fn closed(&self) {
        // A duplicate shares the blocking mode with the original. The unchecked constructor leaves
        // it as it is.
        let out = io::stdout()
            .as_fd()
            .try_clone_to_owned()
            .and_then(Sender::from_owned_fd_unchecked);
        let Ok(out) = out else { return pending().await };
        if out.ready(Interest::ERROR).await.is_err() {
            pending().await
        }
    }

    /// Whether standard output is a pipe whose reader has not taken all that was printed.
    pub(crate) fn has_unread(&self) -> bool {
        pipe::has_unread(io::stdout().as_fd())
    }

    /// Prints a message to standard error.
    pub(crate) fn note(&self, text: &str) {
        write_stderr(text);
    }

    /// Points a person to another command. A script that reads JSON has no use for that.
    pub(crate) fn tip(&self, text: &str) {
        if !self.json {
            write_stderr(&format!("tip: {text}"));
        }
    }

    /// Shows a progress line until the returned value is dropped.
    pub(crate) fn progress(&self, text: String) -> ProgressLine {
        ProgressLine::start(text)
    }

    /// The name of a state, colored on a terminal.
    pub(crate) fn state(&self, state: MemberState) -> String {
        let (name, color) = match state {
            MemberState::Reachable => ("reachable", "32"),
            MemberState::Unreachable => ("unreachable", "31"),
            MemberState::Restarting => ("restarting", "33"),
            MemberState::Unknown => ("unknown", "33"),
        };
        self.colored(name, color)
    }

    /// The state of a member that may work in its site, but has no contact with the voters.
    pub(crate) fn cut_off_state(&self) -> String {
        self.colored("cut off", "33")
    }

    /// The state of a host that was removed as failed at this time.
    pub(crate) fn failed_state(&self, time: &str) -> String {
        format!("{} at {time}", self.colored("failed", "31"))
    }

    fn colored(&self, text: &str, color: &str) -> String {
        if self.has_color {
            format!("\u{1b}[{color}m{text}\u{1b}[0m")
        } else {
            text.to_owned()
        }
    }
}

/// Whether standard output is a terminal whose user wants colors.
fn shows_colors() -> bool {
    static SHOWS_COLORS: OnceLock<bool> = OnceLock::new();
    // According to no-color.org, an empty variable has no effect.
    *SHOWS_COLORS.get_or_init(|| {
        io::stdout().is_terminal()
            && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
    })
}

/// Standard output, for data that is useless unless it is complete. A reader that is gone is an
/// error.
pub(crate) struct WholeOutput;

impl io::Write for WholeOutput {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if write_stdout(bytes)? {
            Ok(bytes.len())
        } else {
            Err(io::ErrorKind::BrokenPipe.into())
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes lines to standard error, without control characters other than newlines.
pub(crate) fn write_stderr(text: &str) {
    // A message follows the lines before it. If they cannot be written, the next ones fail too.
    if let Some(lines) = COLLECTED.with_borrow_mut(|lines| lines.as_mut().map(std::mem::take)) {
        let _ = pipe::write_all(io::stdout().as_fd(), &lines);
    }
    erase_progress_line();
    // A closed standard error is not worth a failure.
    let _ = pipe::write_all(io::stderr().as_fd(), printable_lines(text).as_bytes());
}

/// One line of another program. Tabs stay, and so do colors on a terminal. Other control
/// characters, and bytes that are not UTF-8, are escaped.
pub(crate) fn printable_bytes(line: &[u8]) -> String {
    if shows_colors() {
        with_colors(line)
    } else {
        escaped(line)
    }
}

/// Such as `1 record` or `2 records`.
pub(crate) fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Keeps the sequences that select colors and weights (ECMA-48, section 8.3.117), and resets them
/// at the end of the line.
fn with_colors(line: &[u8]) -> String {
    let mut parts = line.split(|byte| *byte == 0x1b);
    let mut text = escaped(parts.next().unwrap_or_default());
    let mut reset = "";
    for part in parts {
        let length = part
            .iter()
            .skip(1)
            .take_while(|byte| byte.is_ascii_digit() || **byte == b';')
            .count();
        match (part.first(), part.get(length + 1)) {
            (Some(b'['), Some(b'm')) => {
                text.push('\u{1b}');
                text += &escaped(part);
                reset = "\u{1b}[0m";
            }
            // grep erases the rest of the line after each color, which changes nothing.
            (Some(b'['), Some(b'K')) if length == 0 => text += &escaped(&part[2..]),
            _ => text += &(escaped(&[0x1b]) + &escaped(part)),
        }
    }
    text + reset
}

fn escaped(line: &[u8]) -> String {
    if line.iter().all(|byte| matches!(byte, b' '..=b'~')) {
        return String::from_utf8_lossy(line).into_owned();
    }
    let chunk = |chunk: std::str::Utf8Chunk<'_>| {
        let parts: Vec<String> = chunk
            .valid()
            .split('\t')
            .map(|part| Printable(part).to_string())
            .collect();
        format!("{}{}", parts.join("\t"), chunk.invalid().escape_ascii())
    };
    line.utf8_chunks().map(chunk).collect()
}

/// The beginning of a text that may be too long for a table.
pub(crate) fn shortened(text: &str) -> String {
    const MAX_CHARACTERS: usize = 60;
    text.char_indices()
        .nth(MAX_CHARACTERS)
        .map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

/// The output of `--json` for encoded data.
fn json_line(json: serde_json::Result<String>) -> Result<String, CliError> {
    let json = json.map_err(CliError::refused)?;
    Ok(escape_controls(json) + "\n")
}

/// A part of the output in JSON.
pub(crate) fn json_text(data: &impl Serialize) -> Result<String, CliError> {
    serde_json::to_string(data)
        .map(escape_controls)
        .map_err(CliError::refused)
}

/// Escapes control characters in JSON. `serde_json` escapes only those in ASCII.
fn escape_controls(json: String) -> String {
    // The first test looks at several bytes at once. DEL is the only one in ASCII that is left.
    if (json.is_ascii() && !json.contains('\x7f')) || !json.contains(is_control) {
        return json;
    }
    json.chars()
        .map(|c| {
            if is_control(c) {
                format!("\\u{:04x}", u32::from(c))
            } else {
                c.to_string()
            }
        })
        .collect()
}

/// Writes to standard output after a change. If this fails, the error names the `consequence`.
fn write_after_change(text: &str, consequence: &str) -> Result<bool, CliError> {
    write_stdout(text).map_err(|error| {
        CliError::ResultUnknown(format!(
            "cannot write to standard output: {error}; {consequence}"
        ))
    })
}

/// Writes data that was read to standard output. Returns `false` if nobody reads it.
fn write_read_data(text: impl AsRef<[u8]>) -> Result<bool, CliError> {
    write_stdout(text).map_err(|error| {
        CliError::Refused(format!(
            "cannot write to standard output: {error}; nothing was changed"
        ))
    })
}

/// Writes to standard output. A closed pipe is not an error: its reader has finished, and the
/// result is `false`.
fn write_stdout(text: impl AsRef<[u8]>) -> io::Result<bool> {
    COLLECTED.with_borrow_mut(|collected| match collected {
        Some(collected) => {
            collected.extend_from_slice(text.as_ref());
            Ok(true)
        }
        None if text.as_ref().is_empty() => Ok(true),
        None => {
            erase_progress_line();
            pipe::write_all(io::stdout().as_fd(), text.as_ref())
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_colors_of_another_program_stay_in_their_line_and_other_sequences_stay_text() {
        assert_eq!(
            with_colors(b"a \x1b[1;31m\x1b[Kred\r"),
            "a \u{1b}[1;31mred\\r\u{1b}[0m"
        );
        assert_eq!(
            with_colors(b"\x1b[2J\x1b]0;title\x07\x1b"),
            escaped(b"\x1b[2J\x1b]0;title\x07\x1b")
        );
    }

    #[test]
    fn json_has_no_control_characters_and_keeps_its_value() {
        let text = "\u{9b}31m\u{1b}[2J\u{7f}\u{202e}\n\u{e9}";
        let json = escape_controls(serde_json::to_string(text).unwrap());
        assert!(!json.contains(is_control), "{json:?}");
        assert_eq!(serde_json::from_str::<String>(&json).unwrap(), text);
    }
}
