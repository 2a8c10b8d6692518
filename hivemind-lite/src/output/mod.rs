//! Writes to the terminal: data to standard output, messages and the log to standard error. On a
//! terminal, the last line shows the progress of the start, and later the line that the user edits.

mod writer_thread;

use std::io::{self, IsTerminal as _, Write};
use std::time::Duration;

use hivemind_base::supervisor::Supervisor;
use hivemind_core::printable::is_control;
use hivemind_core::role::ProblemReporter;
use rustyline::ExternalPrinter;
use tokio::time::Instant;
use tracing_subscriber::fmt::MakeWriter;
use writer_thread::{OutputItem, WriterThread};

/// The colour of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Colour {
    /// For errors and bad states.
    Red,
    /// For good states.
    Green,
}

/// Standard output and standard error of the process.
///
/// Separate threads write them, so that a slow reader never blocks the process. Text that the
/// reader does not read in time is dropped, and a message says how much. Errors are ignored, since
/// the reader may be gone.
#[derive(Debug)]
pub struct TerminalOutput {
    /// Whether standard input, output and error are terminals. Only then there is a status line or
    /// a line editor.
    is_interactive: bool,
    stdout_has_colours: bool,
    stderr_has_colours: bool,
    /// Writes standard error. Also writes standard output if that is a terminal, to keep the status
    /// line below both.
    terminal: WriterThread,
    /// Writes standard output if it is not a terminal.
    stdout: Option<WriterThread>,
}

impl TerminalOutput {
    /// Creates the output of this process.
    ///
    /// # Errors
    /// The threads cannot be started.
    pub fn new() -> io::Result<Self> {
        let no_colours = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        let stdout_is_terminal = io::stdout().is_terminal();
        let stderr_is_terminal = io::stderr().is_terminal();
        Ok(TerminalOutput {
            is_interactive: stdout_is_terminal && stderr_is_terminal && io::stdin().is_terminal(),
            stdout_has_colours: stdout_is_terminal && !no_colours,
            stderr_has_colours: stderr_is_terminal && !no_colours,
            terminal: WriterThread::start(io::stdout(), io::stderr())?,
            stdout: if stdout_is_terminal {
                None
            } else {
                Some(WriterThread::start(io::stdout(), io::stderr())?)
            },
        })
    }

    /// Writes complete lines to standard output.
    pub fn data(&self, text: &str) {
        self.stdout
            .as_ref()
            .unwrap_or(&self.terminal)
            .write(OutputItem::Data(text.to_owned()));
    }

    /// Writes a message to standard error.
    pub fn notice(&self, text: &str) {
        self.terminal.write(OutputItem::Message(format!(
            "{}\n",
            escape_control_characters(text)
        )));
    }

    /// Writes an error message to standard error.
    pub fn error(&self, text: &str) {
        let prefix = in_colour(Colour::Red, "error:", self.stderr_has_colours);
        self.terminal.write(OutputItem::Message(format!(
            "{prefix} {}\n",
            escape_control_characters(text)
        )));
    }

    /// A supervisor that prints the failure of its task as an error. `job` completes the words "the
    /// task that".
    pub(crate) fn supervisor(&'static self, job: String) -> Supervisor {
        Supervisor::new(
            job,
            ProblemReporter::new(|problems| {
                problems.iter().for_each(|problem| self.error(problem))
            }),
        )
    }

    /// Whether a user sits at a terminal and sees all output.
    pub(crate) fn is_interactive(&self) -> bool {
        self.is_interactive
    }

    /// Sets the status line: the last line of the terminal, below all other output. Does nothing
    /// without a terminal, or while there is a line editor.
    pub(crate) fn set_status_line(&self, text: &str) {
        if self.is_interactive {
            self.terminal.write(OutputItem::StatusLine(text.to_owned()));
        }
    }

    /// Prints all further output with the printer of a line editor, which keeps it above the line
    /// that the user edits.
    pub(crate) fn start_editor(&self, printer: Box<dyn ExternalPrinter + Send>) {
        self.terminal.write(OutputItem::StartEditor(printer));
    }

    /// Erases the line that the user edits, and no longer uses the line editor.
    pub(crate) fn stop_editor(&self) {
        self.terminal.write(OutputItem::StopEditor);
    }

    /// Waits until everything is written, for at most `timeout` if there is one.
    pub fn flush(&self, timeout: Option<Duration>) {
        let deadline = timeout.map(|timeout| Instant::now() + timeout);
        for thread in self.stdout.iter().chain([&self.terminal]) {
            thread.flush(deadline);
        }
    }

    /// Returns `text` in a colour if standard output shows colours.
    pub(crate) fn colour_text(&self, colour: Colour, text: &str) -> String {
        in_colour(colour, text, self.stdout_has_colours)
    }

    /// Whether standard error shows colours.
    pub fn has_colours(&self) -> bool {
        self.stderr_has_colours
    }
}

/// Escapes control characters, which could come from file names and change the terminal.
pub(crate) fn escape_control_characters(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '\n' | '\t' => escaped.push(character),
            _ if is_control(character) => escaped.extend(character.escape_default()),
            _ => escaped.push(character),
        }
    }
    escaped
}

/// Log lines go to standard error, above the status line.
impl<'a> MakeWriter<'a> for &'static TerminalOutput {
    type Writer = LogWriter;

    fn make_writer(&'a self) -> LogWriter {
        LogWriter { output: self }
    }
}

/// Writes lines of the log.
#[derive(Debug)]
pub struct LogWriter {
    output: &'static TerminalOutput,
}

impl Write for LogWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        // The log has already escaped control characters, and has colours of its own.
        self.output.terminal.write(OutputItem::Message(
            String::from_utf8_lossy(line).into_owned(),
        ));
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn in_colour(colour: Colour, text: &str, has_colours: bool) -> String {
    let code = match colour {
        Colour::Red => 31,
        Colour::Green => 32,
    };
    if has_colours {
        format!("\x1b[{code}m{text}\x1b[0m")
    } else {
        text.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_escaped() {
        assert_eq!(
            escape_control_characters("web\u{1b}[2J\r\u{9b}1\u{7}\nö\t"),
            "web\\u{1b}[2J\\r\\u{9b}1\\u{7}\nö\t"
        );
    }
}
