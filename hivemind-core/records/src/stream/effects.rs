//! Hashes what commands change in a stream, for the running digest that voters compare.

use super::Stream;
use crate::model::{Attributes, EffectHash, Record, StreamConfig};

/// The hash of a record as it is stored.
pub(super) fn hash_of(record: &Record, attributes: Attributes) -> EffectHash {
    let Attributes {
        created,
        flags,
        locks,
        holder,
    } = attributes.at(record.revision);
    let hash = EffectHash::new(record.revision.0)
        .bytes(record.subject.as_str().as_bytes())
        .bytes(&record.body)
        .bytes(record.author.as_bytes())
        .number(record.time.0)
        .number(record.expires.unwrap_or_default().0)
        .number(record.is_deletion.into())
        .number(created.0)
        .number(flags)
        .number(locks);
    holder.map_or(hash, |session| hash.bytes(&session.0))
}

impl Stream {
    /// A sum that changes with each write, renewal, removal and setting. Only its changes are equal
    /// on all voters.
    pub(crate) fn effects(&self) -> u64 {
        let StreamConfig {
            max_age_ms,
            max_records,
            max_bytes,
            is_table: _,
        } = self.config;
        let mut hash = EffectHash::new(self.removed_through.0)
            .number(self.bytes)
            .number(self.consumers.len() as u64);
        for limit in [
            max_age_ms,
            max_records,
            max_bytes,
            self.versions.map(u64::from),
        ] {
            hash = hash.number(limit.unwrap_or(u64::MAX));
        }
        let mut sum = self.written_effects;
        hash.add_to(&mut sum);
        sum
    }
}
