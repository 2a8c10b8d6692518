//! S9: the config sequence numbers that a host acknowledged never go back.

use hivemind_core::ids::Seq;

use super::{CheckContext, Invariant, PerSlot, Violation};
use crate::network::Slot;

/// The checker of S9.
#[derive(Debug, Default)]
pub struct ConfigSeqChecker {
    last: PerSlot<Option<Seq>>,
}

impl ConfigSeqChecker {
    /// Resets a host whose disk was lost or restored from a backup.
    pub fn disk_lost(&mut self, slot: Slot) {
        *self.last.of(slot) = None;
    }

    /// Checks the sequence number of an acknowledged publication.
    ///
    /// # Errors
    /// Returns a violation of S9.
    pub fn acknowledged(&mut self, at: CheckContext<'_>, seq: Seq) -> Result<(), Violation> {
        match self.last.of(at.slot).replace(seq) {
            Some(before) if seq < before => Err(at.violation(
                Invariant::S9,
                format!("it acknowledged a config as {seq}, after an earlier one as {before}"),
            )),
            Some(_) | None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::test_history::{at, name};

    #[test]
    fn a_sequence_number_that_goes_back_is_found_unless_the_disk_was_lost() {
        let host = name("host1");
        let mut checker = ConfigSeqChecker::default();
        for seq in [1, 9, 9] {
            checker
                .acknowledged(at(&host), Seq(seq))
                .expect("it does not go back");
        }
        assert_eq!(
            checker
                .acknowledged(at(&host), Seq(2))
                .expect_err("it goes back")
                .invariant,
            Invariant::S9
        );
        checker.disk_lost(Slot(0));
        checker
            .acknowledged(at(&host), Seq(1))
            .expect("nothing is remembered");
    }
}
