//! The line editor at a terminal: history, cursor keys and completion.

use std::io::ErrorKind;
use std::sync::mpsc::Receiver;
use std::time::Duration;

use rustyline::completion::{Completer, Pair};
use rustyline::error::ReadlineError;
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::history::DefaultHistory;
use rustyline::validate::Validator;
use rustyline::{CompletionType, Config, Context, Editor, Helper};
use tokio::sync::mpsc::Sender;

use super::completion::complete;
use super::{InvalidLine, Line};
use crate::output::TerminalOutput;

const PROMPT: &str = "hivemind> ";
/// How long the prompt waits for the output before it.
const OUTPUT_TIMEOUT: Duration = Duration::from_millis(200);

pub(super) struct LineEditor<F: Fn() -> Vec<String>> {
    editor: Editor<NodeCompleter<F>, DefaultHistory>,
    output: &'static TerminalOutput,
}

impl<F: Fn() -> Vec<String>> LineEditor<F> {
    /// Creates the editor, and redirects all output to it.
    pub(super) fn new(nodes: F, output: &'static TerminalOutput) -> rustyline::Result<Self> {
        // Bracketed paste would stay enabled if a signal stops the process.
        let config = Config::builder()
            .completion_type(CompletionType::List)
            .auto_add_history(true)
            .bracketed_paste(false);
        // Otherwise, the editor would print no messages while it waits for a second Tab.
        let mut editor =
            Editor::with_config(config.completion_show_all_if_ambiguous(true).build())?;
        editor.set_helper(Some(NodeCompleter(nodes)));
        output.start_editor(Box::new(editor.create_external_printer()?));
        Ok(LineEditor { editor, output })
    }

    /// Reads a line for each request. Ends when the user presses Ctrl-C or Ctrl-D, or when the
    /// other end of a channel is dropped.
    pub(super) fn run(mut self, requests: &Receiver<()>, lines: &Sender<Line>) {
        while requests.recv().is_ok() {
            self.output.flush(Some(OUTPUT_TIMEOUT));
            let line = match self.editor.readline(PROMPT) {
                Ok(line) => Ok(line),
                Err(ReadlineError::Io(error)) if error.kind() == ErrorKind::InvalidData => {
                    Err(InvalidLine::NotUtf8)
                }
                Err(_) => return,
            };
            if lines.blocking_send(line).is_err() {
                return;
            }
        }
    }
}

/// Completes commands and the names of nodes, which the function returns.
struct NodeCompleter<F>(F);

impl<F: Fn() -> Vec<String>> Completer for NodeCompleter<F> {
    type Candidate = Pair;

    fn complete(
        &self,
        line: &str,
        cursor: usize,
        _: &Context<'_>,
    ) -> rustyline::Result<(usize, Vec<Pair>)> {
        let (start, words) = complete(&line[..cursor], &self.0);
        let pairs = words.into_iter().map(|word| Pair {
            replacement: format!("{word} "),
            display: word,
        });
        Ok((start, pairs.collect()))
    }
}

impl<F: Fn() -> Vec<String>> Helper for NodeCompleter<F> {}
impl<F> Highlighter for NodeCompleter<F> {}
impl<F> Validator for NodeCompleter<F> {}
impl<F> Hinter for NodeCompleter<F> {
    type Hint = String;
}
