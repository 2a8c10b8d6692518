//! A window of the history of one register, checked as a whole.

use super::order::is_linearizable;

/// A window without an end is also checked after each time this many operations.
const CHECK_INTERVAL: usize = 100;
/// After this many operations, clients should pause, so that the next window starts with a known
/// version.
const PAUSE_AFTER: usize = 12;

/// An operation on a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RegisterOperation {
    /// Raises the version to this number, if it is lower.
    Raise(u64),
    /// Reads the version.
    Read,
}

/// The response to an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum RegisterResponse {
    /// The version was lower and has been raised.
    Raised,
    /// The version was equal or higher.
    Outdated,
    /// The current version.
    Read(u64),
    /// The operation had no effect.
    NoEffect,
    /// The operation may have taken effect, or may still do so.
    Unknown,
}

/// What is known about a version.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Version {
    pub(super) at_least: u64,
    /// True if the version is exactly `at_least`.
    pub(super) is_exact: bool,
}

/// One operation. Its start and end are positions in the order of the window.
#[derive(Clone, Copy, Debug)]
pub(super) struct Operation {
    pub(super) client: u64,
    pub(super) kind: RegisterOperation,
    pub(super) started_at: u64,
    /// Position of its end, and the response.
    pub(super) ended: Option<(u64, RegisterResponse)>,
    /// True if no other operation was in progress at its start.
    pub(super) started_alone: bool,
}

/// The operations since the version was last known exactly.
#[derive(Debug, Default)]
pub(super) struct HistoryWindow {
    first: Version,
    operations: Vec<Operation>,
    last_position: u64,
}

impl HistoryWindow {
    /// Records the start of an operation, and returns its number.
    pub(super) fn start(&mut self, client: u64, kind: RegisterOperation) -> u64 {
        self.last_position += 1;
        let started_alone = !self.operations.iter().any(Operation::is_in_progress);
        self.operations.push(Operation {
            client,
            kind,
            started_at: self.last_position,
            ended: None,
            started_alone,
        });
        self.last_position
    }

    /// Records that the outcome of an operation will stay unknown.
    pub(super) fn mark_unknown(&mut self, number: u64) {
        self.last_position += 1;
        let ended = Some((self.last_position, RegisterResponse::Unknown));
        // A read has no effect.
        self.operations.retain(|operation| {
            operation.started_at != number || operation.kind != RegisterOperation::Read
        });
        if let Some(operation) = self
            .operations
            .iter_mut()
            .find(|operation| operation.started_at == number)
        {
            operation.ended = ended;
        }
    }

    /// Records the end of an operation. Checks the window if it ends here.
    ///
    /// # Errors
    /// The list of operations, if no order explains the responses.
    pub(super) fn finish(&mut self, number: u64, response: RegisterResponse) -> Result<(), String> {
        match response {
            RegisterResponse::Unknown => {
                self.mark_unknown(number);
                return Ok(());
            }
            // An operation without effect is removed.
            RegisterResponse::NoEffect => {
                self.operations
                    .retain(|operation| operation.started_at != number);
                return Ok(());
            }
            RegisterResponse::Raised | RegisterResponse::Outdated | RegisterResponse::Read(_) => {}
        }
        self.last_position += 1;
        let Some(operation) = self
            .operations
            .iter_mut()
            .find(|operation| operation.started_at == number)
        else {
            return Ok(());
        };
        operation.ended = Some((self.last_position, response));
        let started_alone = operation.started_alone;
        let is_quiet = started_alone
            && self
                .operations
                .iter()
                .all(|other| other.started_at <= number && !other.is_in_progress());
        if let RegisterResponse::Read(version) = response
            && is_quiet
        {
            self.check()?;
            self.start_next(version);
        } else if self.operations.len().is_multiple_of(CHECK_INTERVAL) {
            self.check()?;
        }
        Ok(())
    }

    /// Records that a node other than the clients raised the version. A client's own proposal is
    /// known from its response.
    pub(super) fn raised_by_another(&mut self, to: u64) {
        if self
            .operations
            .iter()
            .any(|operation| operation.kind == RegisterOperation::Raise(to))
        {
            return;
        }
        let started_at = self.last_position + 1;
        self.last_position += 2;
        let ended = Some((self.last_position, RegisterResponse::Raised));
        self.operations.push(Operation {
            client: u64::MAX,
            kind: RegisterOperation::Raise(to),
            started_at,
            ended,
            started_alone: false,
        });
    }

    /// Returns whether clients should pause, so that a single read can end the window.
    pub(super) fn wants_pause(&self) -> bool {
        self.operations
            .iter()
            .filter(|operation| !operation.is_unknown())
            .count()
            >= PAUSE_AFTER
    }

    fn check(&self) -> Result<(), String> {
        let is_valid = is_linearizable(self.first, &self.operations);
        is_valid
            .then_some(())
            .ok_or_else(|| format!("from {:?}: {}", self.first, self.describe()))
    }

    /// Starts the next window with this version. Operations that may still raise it are kept.
    fn start_next(&mut self, first: u64) {
        self.first = Version {
            at_least: first,
            is_exact: true,
        };
        self.operations
            .retain(|operation| match (operation.kind, operation.ended) {
                (_, None) => true,
                (RegisterOperation::Raise(to), Some((_, RegisterResponse::Unknown))) => to > first,
                (RegisterOperation::Raise(_) | RegisterOperation::Read, Some(_)) => false,
            });
    }

    fn describe(&self) -> String {
        let describe_one = |operation: &Operation| {
            let Operation {
                client,
                kind,
                started_at,
                ended,
                ..
            } = operation;
            match ended {
                Some((end, response)) => {
                    format!("client {client} {kind:?} = {response:?} [{started_at}, {end}]")
                }
                None => format!("client {client} {kind:?} [{started_at}, ...]"),
            }
        };
        self.operations
            .iter()
            .map(describe_one)
            .collect::<Vec<_>>()
            .join("; ")
    }
}

impl Operation {
    fn is_in_progress(&self) -> bool {
        self.ended.is_none()
    }

    fn is_unknown(&self) -> bool {
        matches!(self.ended, Some((_, RegisterResponse::Unknown)))
    }

    /// Returns the response. An operation in progress may have taken effect.
    pub(super) fn response(&self) -> RegisterResponse {
        self.ended
            .map_or(RegisterResponse::Unknown, |(_, response)| response)
    }

    /// Returns the position before which the operation took effect.
    pub(super) fn ended_at(&self) -> u64 {
        self.ended
            .filter(|(_, response)| *response != RegisterResponse::Unknown)
            .map_or(u64::MAX, |(end, _)| end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(
        window: &mut HistoryWindow,
        client: u64,
        kind: RegisterOperation,
        response: RegisterResponse,
    ) -> Result<(), String> {
        let number = window.start(client, kind);
        window.finish(number, response)
    }

    #[test]
    fn a_window_starts_with_the_last_version_of_the_previous_one() {
        let mut window = HistoryWindow::default();
        run(
            &mut window,
            1,
            RegisterOperation::Raise(5),
            RegisterResponse::Raised,
        )
        .expect("a raise");
        run(
            &mut window,
            1,
            RegisterOperation::Read,
            RegisterResponse::Read(5),
        )
        .expect("the window ends");
        assert!(window.operations.is_empty());
        run(
            &mut window,
            2,
            RegisterOperation::Raise(5),
            RegisterResponse::Outdated,
        )
        .expect("the version is already 5");
        run(
            &mut window,
            2,
            RegisterOperation::Read,
            RegisterResponse::Read(4),
        )
        .expect_err("it was 5 in the window before");
    }

    #[test]
    fn concurrent_operations_may_have_any_order() {
        let mut window = HistoryWindow::default();
        run(
            &mut window,
            1,
            RegisterOperation::Read,
            RegisterResponse::Read(1),
        )
        .expect("the first version");
        let raise = window.start(1, RegisterOperation::Raise(2));
        let read = window.start(2, RegisterOperation::Read);
        window
            .finish(read, RegisterResponse::Read(2))
            .expect("the raise came first");
        let late = window.start(2, RegisterOperation::Read);
        window
            .finish(late, RegisterResponse::Read(2))
            .expect("the raise came first");
        window
            .finish(raise, RegisterResponse::Raised)
            .expect("the raise came first");
        run(
            &mut window,
            3,
            RegisterOperation::Read,
            RegisterResponse::Read(2),
        )
        .expect("the window ends");
    }

    #[test]
    fn a_read_with_a_concurrent_operation_does_not_end_the_window() {
        let mut window = HistoryWindow::default();
        run(
            &mut window,
            1,
            RegisterOperation::Read,
            RegisterResponse::Read(8),
        )
        .expect("the first version");
        let read = window.start(2, RegisterOperation::Read);
        run(
            &mut window,
            1,
            RegisterOperation::Raise(9),
            RegisterResponse::Raised,
        )
        .expect("a raise");
        window
            .finish(read, RegisterResponse::Read(8))
            .expect("it came first");
        run(
            &mut window,
            3,
            RegisterOperation::Read,
            RegisterResponse::Read(9),
        )
        .expect("the raise came last");
    }

    #[test]
    fn a_later_read_must_not_return_an_older_version() {
        let mut window = HistoryWindow::default();
        run(
            &mut window,
            1,
            RegisterOperation::Read,
            RegisterResponse::Read(1),
        )
        .expect("the first version");
        let raise = window.start(1, RegisterOperation::Raise(2));
        let early = window.start(2, RegisterOperation::Read);
        window
            .finish(early, RegisterResponse::Read(2))
            .expect("the raise came first");
        let late = window.start(3, RegisterOperation::Read);
        window
            .finish(late, RegisterResponse::Read(1))
            .expect("not checked yet");
        window
            .finish(raise, RegisterResponse::Raised)
            .expect("not checked yet");
        run(
            &mut window,
            3,
            RegisterOperation::Read,
            RegisterResponse::Read(2),
        )
        .expect_err("it went back");
    }

    #[test]
    fn an_unknown_operation_may_take_effect_later_unless_the_version_is_higher() {
        let mut window = HistoryWindow::default();
        run(
            &mut window,
            1,
            RegisterOperation::Raise(7),
            RegisterResponse::Unknown,
        )
        .expect("unknown");
        run(
            &mut window,
            2,
            RegisterOperation::Read,
            RegisterResponse::Read(3),
        )
        .expect("not done yet");
        run(
            &mut window,
            2,
            RegisterOperation::Read,
            RegisterResponse::Read(7),
        )
        .expect("done meanwhile");
        run(
            &mut window,
            2,
            RegisterOperation::Read,
            RegisterResponse::Read(3),
        )
        .expect_err("it does not go back");
        let mut window = HistoryWindow::default();
        run(
            &mut window,
            1,
            RegisterOperation::Raise(7),
            RegisterResponse::Unknown,
        )
        .expect("unknown");
        run(
            &mut window,
            2,
            RegisterOperation::Raise(9),
            RegisterResponse::Raised,
        )
        .expect("higher");
        run(
            &mut window,
            2,
            RegisterOperation::Read,
            RegisterResponse::Read(9),
        )
        .expect("the window ends");
        assert!(
            window.operations.is_empty(),
            "the write of 7 can no longer take effect"
        );
    }

    #[test]
    fn a_window_without_an_end_is_checked_regularly() {
        let mut window = HistoryWindow::default();
        run(
            &mut window,
            1,
            RegisterOperation::Read,
            RegisterResponse::Read(0),
        )
        .expect("the first version");
        let _never_answered = window.start(9, RegisterOperation::Read);
        for seq in 1..2 * CHECK_INTERVAL as u64 {
            run(
                &mut window,
                1,
                RegisterOperation::Raise(seq),
                RegisterResponse::Raised,
            )
            .expect("a raise");
        }
        run(
            &mut window,
            1,
            RegisterOperation::Raise(3),
            RegisterResponse::Raised,
        )
        .expect("not checked yet");
        (0..CHECK_INTERVAL)
            .try_for_each(|_| {
                run(
                    &mut window,
                    1,
                    RegisterOperation::Raise(1),
                    RegisterResponse::Outdated,
                )
            })
            .expect_err("the version was higher than 3");
    }

    #[test]
    fn a_version_raised_by_another_node_is_part_of_the_history() {
        let mut window = HistoryWindow::default();
        run(
            &mut window,
            1,
            RegisterOperation::Read,
            RegisterResponse::Read(0),
        )
        .expect("the first version");
        window.raised_by_another(3);
        run(
            &mut window,
            1,
            RegisterOperation::Read,
            RegisterResponse::Read(0),
        )
        .expect_err("it was raised");
    }
}
