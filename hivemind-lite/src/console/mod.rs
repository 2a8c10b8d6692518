//! Reads commands while the cluster runs: at a terminal with a line editor, otherwise line by line
//! from standard input.

pub mod command;
mod completion;
mod line_editor;
pub(crate) mod session;

use std::io::{self, BufRead, Read as _};

use rustix::termios::{OptionalActions, Termios, tcgetattr, tcsetattr};
use thiserror::Error;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::mpsc;

use crate::output::TerminalOutput;
use line_editor::LineEditor;

/// Maximum length of a line, in bytes.
const MAX_LINE: usize = 64 << 10;
/// Capacity of the channel for lines.
const LINES_CAPACITY: usize = 16;

/// Standard input contains a line that cannot be a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum InvalidLine {
    /// It is too long. All of it was ignored.
    #[error("the line is longer than {} KiB and was ignored", MAX_LINE >> 10)]
    TooLong,
    /// The terminal uses another encoding.
    #[error("the line is not UTF-8 and was ignored")]
    NotUtf8,
}

type Line = Result<String, InvalidLine>;

/// Reads lines on its own thread, which ends with the input or the process, since a blocking read
/// cannot be cancelled.
#[derive(Debug)]
pub struct LineReader {
    lines: mpsc::Receiver<Line>,
    /// `None` if standard input is not a terminal.
    editor: Option<EditorSession>,
}

impl LineReader {
    /// Reads from standard input.
    ///
    /// # Errors
    /// The thread cannot be started.
    pub fn start() -> io::Result<Self> {
        let (sender, lines) = mpsc::channel(LINES_CAPACITY);
        // Not supervised: it ends with the input, and `next` reports that.
        std::thread::Builder::new()
            .name("console".to_owned())
            .spawn(move || {
                let mut input = io::stdin().lock();
                while let Ok(Some(line)) = read_line(&mut input) {
                    if sender.blocking_send(line).is_err() {
                        return;
                    }
                }
            })?;
        Ok(LineReader {
            lines,
            editor: None,
        })
    }

    /// Reads from the terminal with a line editor. Until this is dropped, all output appears above
    /// the line that the user edits. `nodes` returns the names for the completion.
    ///
    /// # Errors
    /// The terminal does not support a line editor, or the thread cannot be started.
    pub(crate) fn start_editor(
        output: &'static TerminalOutput,
        nodes: impl Fn() -> Vec<String> + Send + 'static,
    ) -> io::Result<Self> {
        let modes = tcgetattr(io::stdin())?;
        let continued = signal(SignalKind::from_raw(rustix::process::Signal::CONT.as_raw()))?;
        let editor = LineEditor::new(nodes, output).map_err(io::Error::other)?;
        let (sender, lines) = mpsc::channel(LINES_CAPACITY);
        let (requests, requested) = std::sync::mpsc::sync_channel(1);
        // Not supervised: `next` reports its end, which stops the cluster.
        std::thread::Builder::new()
            .name("console".to_owned())
            .spawn(move || editor.run(&requested, &sender))?;
        Ok(LineReader {
            lines,
            editor: Some(EditorSession {
                requests,
                modes,
                continued,
                output,
            }),
        })
    }

    /// Waits for the next line. At a terminal, this shows the prompt. Returns `None` at the end of
    /// the input.
    pub async fn next(&mut self) -> Option<Line> {
        let Some(editor) = &mut self.editor else {
            return self.lines.recv().await;
        };
        // If a request is waiting or the editor has ended, nothing more is needed.
        let _ = editor.requests.try_send(());
        loop {
            tokio::select! {
                line = self.lines.recv() => return line,
                Some(()) = editor.continued.recv() => editor.read_single_keys(),
            }
        }
    }

    /// Whether a user types the lines at a terminal.
    pub(crate) fn has_editor(&self) -> bool {
        self.editor.is_some()
    }
}

/// The use of the terminal by a line editor.
#[derive(Debug)]
struct EditorSession {
    /// Each request lets the editor read a line.
    requests: std::sync::mpsc::SyncSender<()>,
    /// The modes of the terminal before the editor changed them.
    modes: Termios,
    /// Notices that the process continues after Ctrl-Z.
    continued: Signal,
    output: &'static TerminalOutput,
}

impl EditorSession {
    /// Sets the modes that the editor needs. A shell sets its own when the process is suspended,
    /// and the editor does not always notice.
    fn read_single_keys(&self) {
        let mut modes = self.modes.clone();
        modes.make_raw();
        modes.output_modes = self.modes.output_modes;
        // The editor ends by itself if the terminal was closed.
        let _ = tcsetattr(io::stdin(), OptionalActions::Now, &modes);
    }
}

impl Drop for EditorSession {
    /// Restores the terminal. If a signal stops the process, the editor is still reading a line.
    fn drop(&mut self) {
        self.output.stop_editor();
        // There is nothing to restore if the terminal was closed.
        let _ = tcsetattr(io::stdin(), OptionalActions::Now, &self.modes);
    }
}

/// Reads a line. Returns `None` at the end of the input.
fn read_line(input: &mut impl BufRead) -> io::Result<Option<Line>> {
    let mut line = Vec::new();
    if input
        .by_ref()
        .take(MAX_LINE as u64)
        .read_until(b'\n', &mut line)?
        == 0
    {
        return Ok(None);
    }
    if line.len() == MAX_LINE && !line.ends_with(b"\n") {
        input.skip_until(b'\n')?;
        return Ok(Some(Err(InvalidLine::TooLong)));
    }
    Ok(Some(Ok(String::from_utf8_lossy(&line).into_owned())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_of_a_line_that_is_too_long_is_not_a_command() {
        let text = format!("status\n{}kill web1\nquit", "x".repeat(MAX_LINE));
        let mut input = text.as_bytes();
        let lines: Vec<Line> = std::iter::from_fn(|| read_line(&mut input).unwrap()).collect();
        assert_eq!(
            lines,
            [
                Ok("status\n".to_owned()),
                Err(InvalidLine::TooLong),
                Ok("quit".to_owned())
            ]
        );
    }
}
