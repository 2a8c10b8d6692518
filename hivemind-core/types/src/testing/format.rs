//! Compares a format with the released formats of the same number.
//!
//! The file `tests/released/COMMIT/encodings/NAME.NUMBER.txt` has three kinds of lines:
//!
//! | line | today |
//! |---|---|
//! | `layout TEXT`: the fields of a struct, or the number and the fields of an enum variant | must be the same |
//! | `sample TYPE HEX`: an encoded value | must decode, and encode to the same bytes |
//! | `bytes NAME HEX`: the output of a hand-written encoder | must be the same |

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::sampler::Sampler;
use crate::wire::codec;

const ADVICE: &str = "Released versions store or send this format. Restore it, or use a new format number and keep reading the old one. \
    See docs/internals/formats.md";

/// Decodes a value, and encodes it again.
type RoundTrip = fn(&[u8]) -> Option<Vec<u8>>;

/// What this build stores or sends under one format number.
pub struct Format<'a> {
    name: &'static str,
    number: u32,
    sampler: Sampler<'a>,
    /// The lines for samples and bytes.
    lines: Vec<String>,
    round_trips: BTreeMap<&'static str, RoundTrip>,
    added_variants: Vec<&'static str>,
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn from_hex(text: &str) -> Vec<u8> {
    (0..text.len())
        .step_by(2)
        .map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap())
        .collect()
}

/// The enum and the name in the layout of a variant, such as `Command::Join = 0 { … }`.
fn variant_of(line: &str) -> Option<(&str, &str)> {
    let variant = line.strip_prefix("layout ")?.split(' ').next()?;
    Some((variant.split_once("::")?.0, variant))
}

impl<'a> Format<'a> {
    pub fn new(name: &'static str, number: impl Into<u32>) -> Self {
        Format::with_cluster_state(name, number, &[])
    }

    /// For types that contain a cluster state. Their samples have this encoded one.
    pub fn with_cluster_state(
        name: &'static str,
        number: impl Into<u32>,
        cluster_state: &'a [u8],
    ) -> Self {
        let sampler = Sampler::new(cluster_state);
        Format {
            name,
            number: number.into(),
            sampler,
            lines: Vec::new(),
            round_trips: BTreeMap::new(),
            added_variants: Vec::new(),
        }
    }

    /// Adds a type, and all types in it.
    pub fn with<T: Serialize + DeserializeOwned>(mut self, name: &'static str) -> Self {
        let samples = self.sampler.samples::<T>().into_iter();
        self.lines.extend(
            samples.map(|(_, value)| format!("sample {name} {}", hex(&codec::encode(&value)))),
        );
        self.round_trips.insert(name, |bytes| {
            codec::decode::<T, { 1 << 20 }>(bytes)
                .ok()
                .map(|value| codec::encode(&value))
        });
        self
    }

    /// Adds the output of an encoder for a fixed input.
    pub fn with_bytes(mut self, name: &str, bytes: impl AsRef<[u8]>) -> Self {
        self.lines
            .push(format!("bytes {name} {}", hex(bytes.as_ref())));
        self
    }

    /// Permits a variant that is newer than a release, such as `Command::Later`. The second
    /// argument says why a released version never gets it, or why that does no harm: usually the
    /// name of a feature.
    pub fn with_added_variant(mut self, variant: &'static str, _reason: &str) -> Self {
        self.added_variants.push(variant);
        self
    }

    pub fn text(&self) -> String {
        let layouts = self
            .sampler
            .layouts()
            .iter()
            .map(|layout| format!("layout {layout}"));
        layouts
            .chain(self.lines.iter().cloned())
            .map(|line| line + "\n")
            .collect()
    }

    /// The differences to the text of a release.
    pub fn differences(&self, released: &str) -> Vec<String> {
        let text = self.text();
        let (today, released): (BTreeSet<&str>, BTreeSet<&str>) =
            (text.lines().collect(), released.lines().collect());
        let is_kept = |line: &str| match line
            .strip_prefix("sample ")
            .and_then(|sample| sample.split_once(' '))
        {
            Some((name, hex)) => {
                self.round_trips
                    .get(name)
                    .and_then(|round_trip| round_trip(&from_hex(hex)))
                    == Some(from_hex(hex))
            }
            None => today.contains(line),
        };
        let changed = released
            .iter()
            .filter(|line| !is_kept(line))
            .map(|line| format!("changed: {line}"));
        let known: BTreeSet<(&str, &str)> = released
            .iter()
            .filter_map(|line| variant_of(line))
            .collect();
        let is_new = |variant: &(&str, &str)| {
            !known.contains(variant) && known.iter().any(|(name, _)| *name == variant.0)
        };
        let new = today
            .iter()
            .filter_map(|line| variant_of(line))
            .filter(is_new)
            .filter(|(_, name)| !self.added_variants.contains(name));
        changed
            .chain(
                new.map(|(_, name)| {
                    format!("new, but not declared by `with_added_variant`: {name}")
                }),
            )
            .collect()
    }

    /// Compares the format with all releases. With `FREEZE=COMMIT`, first creates its file for that
    /// release.
    #[allow(
        clippy::disallowed_methods,
        clippy::disallowed_types,
        reason = "the released formats are in files"
    )]
    pub fn assert_unchanged(&self) {
        let releases = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/released");
        if let Some(commit) = std::env::var_os("FREEZE") {
            let folder = releases.join(commit).join("encodings");
            std::fs::create_dir_all(&folder).unwrap();
            let file = std::fs::File::create_new(
                folder.join(format!("{}.{}.txt", self.name, self.number)),
            );
            std::io::Write::write_all(
                &mut file.expect("a frozen file is never replaced"),
                self.text().as_bytes(),
            )
            .unwrap();
        }
        let list = |folder: &Path| -> Vec<PathBuf> {
            std::fs::read_dir(folder)
                .into_iter()
                .flatten()
                .map(|entry| entry.unwrap().path())
                .collect()
        };
        let files = list(&releases)
            .into_iter()
            .flat_map(|release| list(&release.join("encodings")));
        let number_of = |file: &Path| {
            file.file_stem()?
                .to_str()?
                .strip_prefix(self.name)?
                .strip_prefix('.')?
                .parse::<u32>()
                .ok()
        };
        for (number, file) in files.filter_map(|file| Some((number_of(&file)?, file))) {
            assert!(
                number <= self.number,
                "{} has a higher number than today's format",
                file.display()
            );
            if number == self.number {
                let differences = self.differences(&std::fs::read_to_string(&file).unwrap());
                assert!(
                    differences.is_empty(),
                    "{}\n{}\n{ADVICE}",
                    file.display(),
                    differences.join("\n")
                );
            }
        }
    }
}
