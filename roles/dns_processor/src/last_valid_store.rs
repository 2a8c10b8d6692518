//! Stores the last valid sections of hosts in a file, so that they survive a restart. Without any,
//! there is no file.

use std::path::PathBuf;
use std::{fs, io};

use hivemind_base::atomic_file;
use hivemind_types::ids::NodeName;
use hivemind_types::wire::codec;
use hivemind_types::wire::host_config::Section;

use crate::zone::{LastValidSections, Zone};

/// Maximum size of the file, in bytes. Only reached if very many hosts publish invalid sections;
/// then some hosts are omitted.
const MAX_FILE_SIZE: usize = 16 << 20;
/// Upper bound for the names and lengths that are stored with a section, in bytes.
const SECTION_OVERHEAD: usize = 256;

/// A file with sections that stay active because their hosts have published invalid ones since.
#[derive(Debug)]
pub struct LastValidStore {
    path: PathBuf,
    /// The content of the file.
    stored: Vec<LastValidSections>,
    /// A write error is logged once, until a write succeeds.
    is_failure_logged: bool,
}

impl LastValidStore {
    /// Reads the file, if it exists. If it cannot be read, the store is empty: the hosts are served
    /// again when their files are corrected.
    pub fn open(path: PathBuf) -> Self {
        let stored = match fs::read(&path) {
            Ok(bytes) => decode(&bytes).unwrap_or_else(|| {
                tracing::warn!(file = %path.display(), "the stored last valid sections are damaged; starting without them");
                Vec::new()
            }),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            Err(error) => {
                tracing::warn!(file = %path.display(), %error, "cannot read the stored last valid sections; starting without them");
                Vec::new()
            }
        };
        LastValidStore {
            path,
            stored,
            is_failure_logged: false,
        }
    }

    /// The stored sections, by host.
    pub fn last_valid_sections(&self) -> &[LastValidSections] {
        &self.stored
    }

    /// Stores the last valid sections of `zone`, if they have changed. After an error, the next
    /// call tries again.
    pub(crate) async fn update(&mut self, zone: &Zone) {
        let last_valid_sections = zone.last_valid_sections();
        if last_valid_sections == self.stored {
            return;
        }
        let path = self.path.clone();
        let bytes = encode(&last_valid_sections);
        let written = tokio::task::spawn_blocking(move || match bytes {
            Some(bytes) => atomic_file::replace(&path, &bytes),
            None => atomic_file::remove(&path),
        })
        .await;
        match written.unwrap_or_else(|panicked| Err(io::Error::other(panicked))) {
            Ok(()) => (self.stored, self.is_failure_logged) = (last_valid_sections, false),
            Err(_) if self.is_failure_logged => {}
            Err(error) => {
                self.is_failure_logged = true;
                tracing::warn!(file = %self.path.display(), %error, "cannot store the last valid sections; a restart loses them");
            }
        }
    }
}

/// Encodes the content of the file. `None` without sections.
fn encode(last_valid_sections: &[LastValidSections]) -> Option<Vec<u8>> {
    let mut remaining_bytes = MAX_FILE_SIZE / 2;
    let fits = |host: &&LastValidSections| {
        let size = host
            .sections
            .iter()
            .map(|section| section.body.len() + SECTION_OVERHEAD)
            .sum();
        remaining_bytes
            .checked_sub(size)
            .map(|left| remaining_bytes = left)
            .is_some()
    };
    let entries: Vec<(&NodeName, &[Section])> = last_valid_sections
        .iter()
        .take_while(fits)
        .map(|host| (&host.name, host.sections.as_slice()))
        .collect();
    (!entries.is_empty()).then(|| codec::encode(&entries))
}

fn decode(bytes: &[u8]) -> Option<Vec<LastValidSections>> {
    let entries: Vec<(NodeName, Vec<Section>)> = codec::decode::<_, MAX_FILE_SIZE>(bytes).ok()?;
    Some(
        entries
            .into_iter()
            .map(|(name, sections)| LastValidSections { name, sections })
            .collect(),
    )
}
