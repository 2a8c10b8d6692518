//! Puts bytes that were right at another place, or at another time, into the files of records.

use bytes::Bytes;
use hivemind_core::rng::Rng;
use hivemind_records::store::{FileBacked as _, FileId};
use memchr::memmem;

use crate::checkers::{Violation, state_of};
use crate::incidents::Incident;
use crate::ledger::{Ledger, MARK_BYTES, MARK_PREFIX};
use crate::network::Slot;
use crate::scenario::ScenarioRun;

/// A body of the ledger, and its checksum.
const BODY_BLOCK_BYTES: usize = MARK_BYTES + 4;
/// Simulated blocks are small, so a sector has several.
const SECTOR_BYTES: usize = 512;
/// The maximum number of misdirected writes on one disk.
const MAX_WRITES: u64 = 4;

struct StoredFile {
    id: FileId,
    content: Bytes,
}

struct MisdirectedWrite {
    file: FileId,
    offset: usize,
    bytes: Bytes,
}

impl ScenarioRun<'_> {
    pub(super) fn misplace_blocks(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        // Merges replace some of these files, so their blocks become outdated.
        let sources: Vec<StoredFile> = voters
            .iter()
            .flat_map(|slot| self.live_files(*slot))
            .collect();
        self.run_for_millis(0, 2_000)?;
        for slot in self.draw_minority(voters) {
            let targets = self.live_files(slot);
            for _ in 0..=self.rng.below(MAX_WRITES) {
                let write = match self.rng.below(4) {
                    0 => zeroed_sector(&targets, &mut self.rng),
                    1 => sector_of_other_file(&targets, &sources, &mut self.rng),
                    _ => other_body(&targets, &sources, &mut self.rng),
                };
                if let Some(write) = write {
                    self.world.node(slot).disk.files.overwrite(
                        &write.file,
                        write.offset as u64,
                        &write.bytes,
                    );
                    self.world.count_incidents(Incident::MisplacedBlock, 1);
                }
            }
            if self.rng.below(3) == 0 {
                self.world.kill(slot);
                self.world.start(slot)?;
            }
            // Otherwise a command, a merge or the check of the files meets the block first.
            if self.rng.below(2) == 0 {
                Ledger::read_at(slot, &mut self.world)?;
            }
        }
        self.run_for_millis(0, 2_000)
    }

    fn live_files(&self, slot: Slot) -> Vec<StoredFile> {
        let files = &self.world.node(slot).disk.files;
        let ids = self
            .world
            .observed_region(slot)
            .map(|region| state_of(&region).file_ids())
            .unwrap_or_default();
        ids.into_iter()
            .filter_map(|id| {
                Some(StoredFile {
                    id,
                    content: files.content(&id)?,
                })
            })
            .collect()
    }
}

fn draw<T: Copy>(items: impl Iterator<Item = T>, rng: &mut Rng) -> Option<T> {
    rng.sample(&items.collect::<Vec<_>>(), 1).pop()
}

fn zeroed_sector(targets: &[StoredFile], rng: &mut Rng) -> Option<MisdirectedWrite> {
    let target = draw(targets.iter(), rng)?;
    let offset = draw((0..target.content.len()).step_by(SECTOR_BYTES), rng)?;
    Some(MisdirectedWrite {
        file: target.id,
        offset,
        bytes: vec![0; SECTOR_BYTES].into(),
    })
}

/// The right place in the wrong file. A file of the same size usually has its blocks at the same
/// places.
fn sector_of_other_file(
    targets: &[StoredFile],
    sources: &[StoredFile],
    rng: &mut Rng,
) -> Option<MisdirectedWrite> {
    let target = draw(targets.iter(), rng)?;
    let others = sources.iter().filter(|source| source.id != target.id);
    let source = others.min_by_key(|source| source.id.bytes.abs_diff(target.id.bytes))?;
    let common = source.content.len().min(target.content.len());
    let offset = draw((0..common).step_by(SECTOR_BYTES), rng)?;
    Some(MisdirectedWrite {
        file: target.id,
        offset,
        bytes: source
            .content
            .slice(offset..common.min(offset + SECTOR_BYTES)),
    })
}

/// A whole block with its checksum, from any file and place.
fn other_body(
    targets: &[StoredFile],
    sources: &[StoredFile],
    rng: &mut Rng,
) -> Option<MisdirectedWrite> {
    let (target, offset) = draw(bodies(targets), rng)?;
    let (source, start) = draw(bodies(sources), rng)?;
    Some(MisdirectedWrite {
        file: target.id,
        offset,
        bytes: source.content.slice(start..start + BODY_BLOCK_BYTES),
    })
}

/// The bodies of the ledger, by their files and offsets.
fn bodies(files: &[StoredFile]) -> impl Iterator<Item = (&StoredFile, usize)> {
    files.iter().flat_map(|file| {
        memmem::find_iter(&file.content, MARK_PREFIX).map(move |offset| (file, offset))
    })
}
