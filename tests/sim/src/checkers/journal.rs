//! S19: a state machine has each acknowledged command once, with the result that was acknowledged,
//! and no refused one.
//!
//! The checker knows only what a client of the [journal](crate::program) has heard.

use std::collections::{BTreeMap, BTreeSet};

use super::{CheckContext, Invariant, Violation};
use crate::program::command_of;

/// The checker of S19.
#[derive(Debug, Default)]
pub struct JournalChecker {
    /// The lines that a result or a response has shown, by their numbers.
    known: BTreeMap<usize, String>,
    refused: BTreeSet<String>,
}

impl JournalChecker {
    /// The number of lines that a linearizable query must return if it begins now.
    pub fn known_length(&self) -> usize {
        self.known
            .last_key_value()
            .map_or(0, |(number, _)| number + 1)
    }

    /// A client has heard that this command was not applied.
    pub fn command_refused(&mut self, command: String) {
        self.refused.insert(command);
    }

    /// A recovery may lose the lines from the first command on that no remaining disk has.
    pub fn majority_lost(&mut self, is_left: impl Fn(&str) -> bool) {
        if let Some((&first_lost, _)) = self
            .known
            .iter()
            .find(|(_, line)| !is_left(command_of(line)))
        {
            self.known.retain(|number, _| *number < first_lost);
        }
    }

    /// Checks the result of a command.
    ///
    /// # Errors
    /// A violation of S19.
    pub fn check_line(
        &mut self,
        at: CheckContext<'_>,
        number: usize,
        line: &str,
    ) -> Result<(), Violation> {
        let known = self.known.entry(number).or_insert_with(|| line.to_owned());
        if known.as_str() != line {
            return Err(at.violation(
                Invariant::S19,
                format!("line {number} of the journal is {line:?}, but it was {known:?}"),
            ));
        }
        Ok(())
    }

    /// Checks a whole journal, which must have at least `min_length` lines.
    ///
    /// # Errors
    /// A violation of S19.
    pub fn check_lines(
        &mut self,
        at: CheckContext<'_>,
        lines: &[String],
        min_length: usize,
    ) -> Result<(), Violation> {
        if lines.len() < min_length {
            return Err(at.violation(
                Invariant::S19,
                format!(
                    "the journal has {} lines, but it had {min_length}",
                    lines.len()
                ),
            ));
        }
        let mut commands = BTreeSet::new();
        for (number, line) in lines.iter().enumerate() {
            self.check_line(at, number, line)?;
            let command = command_of(line);
            if !commands.insert(command) {
                return Err(at.violation(
                    Invariant::S19,
                    format!("the journal has the command {command} twice"),
                ));
            }
            if self.refused.contains(command) {
                return Err(at.violation(
                    Invariant::S19,
                    format!("the journal has the refused command {command}"),
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::test_history::{at, name};

    #[test]
    fn a_lost_changed_repeated_or_refused_command_is_found() {
        let node = name("eu1");
        let is_allowed = |lines: &[&str]| {
            let mut checker = JournalChecker::default();
            checker.check_line(at(&node), 0, "a 1").unwrap();
            checker.command_refused("c".into());
            let lines: Vec<String> = lines.iter().copied().map(String::from).collect();
            checker
                .check_lines(at(&node), &lines, checker.known_length())
                .is_ok()
        };
        assert!(is_allowed(&["a 1", "b 1"]));
        assert!(!is_allowed(&[]));
        assert!(!is_allowed(&["a 2"]));
        assert!(!is_allowed(&["a 1", "a 2"]));
        assert!(!is_allowed(&["a 1", "c 1"]));
    }
}
