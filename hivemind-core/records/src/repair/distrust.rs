//! Keeps a replica from using the records in which it differs from other voters.

use crate::model::{Revision, RevisionSetExt as _};
use crate::region::state::RegionState;
use crate::state::digest::Difference;

/// Lets all reads of the differing records fail, as if they were damaged. It destroys nothing, and
/// no snapshot has the marks.
///
/// Returns false, and marks nothing, if more than records differ. All streams share the revisions,
/// so then any command may go wrong.
pub fn distrust_records(region: &mut RegionState, difference: &Difference) -> bool {
    if !difference.is_only_in_records {
        return false;
    }
    for (name, revisions) in &difference.streams {
        if let Some(stream) = region.data.streams.uncounted_mut().get_mut(name) {
            stream
                .records
                .distrusted
                .add(&revisions.within(Revision(0)..=stream.last));
        }
    }
    true
}

/// Undoes [`distrust_records`].
pub fn trust_records(region: &mut RegionState) {
    region.data.streams.uncounted_mut().trust_all();
}

/// Whether `own` has writes that did not lead to `later`, so that replacing it would lose them. It
/// reads the last record of each stream.
pub fn has_other_history(own: &RegionState, later: &RegionState) -> bool {
    let own = &own.data.streams;
    let later = &later.data.streams;
    own.revision() > later.revision()
        || own.iter().any(|(name, own)| {
            later
                .get(name)
                .is_some_and(|later| own.contradicts(later) == Ok(true))
        })
}
