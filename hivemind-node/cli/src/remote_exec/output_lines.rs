//! Turns the output of a command, which arrives in chunks, into lines for a terminal.

use crate::terminal::printer::printable_bytes;

/// Ends a part of a line that was too long to wait for its end.
const CONTINUED: &str = " [hivemind: the line continues]";

/// The start of a line whose end has not arrived.
#[derive(Default)]
pub(super) struct OutputLines(Vec<u8>);

impl OutputLines {
    /// The number of bytes that wait.
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Adds a chunk, and returns the lines that it completes, each after `prefix`. At most
    /// `capacity` bytes wait for the end of their line.
    pub(super) fn add(&mut self, chunk: &[u8], capacity: usize, prefix: &str) -> String {
        let (complete, rest) = chunk.split_at(
            chunk
                .iter()
                .rposition(|byte| *byte == b'\n')
                .map_or(0, |last| last + 1),
        );
        self.0.extend(complete);
        let mut lines = if complete.is_empty() {
            String::new()
        } else {
            self.take(prefix)
        };
        self.0.extend(rest);
        if self.0.len() > capacity {
            lines += &format!(
                "{prefix}{}{CONTINUED}\n",
                printable_bytes(&std::mem::take(&mut self.0))
            );
        }
        lines
    }

    /// The lines of all that waits.
    pub(super) fn take(&mut self, prefix: &str) -> String {
        let line = |line: &[u8]| {
            let text = line
                .strip_suffix(b"\r\n")
                .or_else(|| line.strip_suffix(b"\n"))
                .unwrap_or(line);
            format!("{prefix}{}\n", printable_bytes(text))
        };
        std::mem::take(&mut self.0)
            .split_inclusive(|byte| *byte == b'\n')
            .map(line)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_printed_whole_or_says_that_it_is_not() {
        let mut lines = OutputLines::default();
        assert_eq!(lines.add(b"a\tb\r\n\ncaf\xc3", 4, "> "), "> a\tb\n> \n");
        assert_eq!(
            lines.add(b"\xa9 \xff\x1b\nlong", 4, "> "),
            "> café \\xff\\u{1b}\n"
        );
        assert_eq!(lines.add(b"er", 4, "> "), format!("> longer{CONTINUED}\n"));
        assert_eq!(lines.add(b"end", 4, "> ") + &lines.take("> "), "> end\n");
    }
}
