//! The hello message, which both sides send first on a connection: the id of the transport, its
//! wire versions and its features.
//!
//! ```text
//! 8 bytes   random number, new for each start
//! 1 byte    oldest supported wire version
//! 1 byte    newest supported wire version
//! 2 bytes   length of the rest, at most 4096
//! …         supported optional features: sorted names, separated by commas
//! ```

use std::collections::BTreeSet;
use std::fmt;

use hivemind_core::frame;
use hivemind_core::wire::feature::FeatureName;
use quinn::{ReadExactError, RecvStream};

use super::{compact_datagrams, frame_header};

/// Each version from 0.1.5 on lists this feature.
const OLDEST_PEER: &str = hivemind_core::wire::feature::V0_1_5;
const MAX_FEATURES_LENGTH: usize = 4096;
const HEADER_LENGTH: usize = 12;

/// Range of wire versions that a node supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WireVersions {
    /// Oldest supported version.
    pub oldest: u8,
    /// Newest supported version.
    pub newest: u8,
}

impl WireVersions {
    /// The versions that this build supports.
    pub const OWN: WireVersions = WireVersions {
        oldest: frame::VERSION,
        newest: frame::VERSION,
    };

    /// Returns the newest version that both nodes support.
    pub fn common(self, other: WireVersions) -> Option<u8> {
        let newest = self.newest.min(other.newest);
        (newest >= self.oldest.max(other.oldest)).then_some(newest)
    }

    /// Returns which of two incompatible nodes must be upgraded. `self` is this node.
    pub(super) fn outdated_node(self, peer: WireVersions) -> &'static str {
        if peer.newest < self.oldest {
            "the peer"
        } else {
            "this node"
        }
    }
}

impl fmt::Display for WireVersions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} to {}", self.oldest, self.newest)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Hello {
    pub(super) instance: u64,
    pub(super) wire: WireVersions,
    pub(super) features: BTreeSet<FeatureName>,
}

#[derive(Debug)]
pub(super) enum HelloError {
    Malformed,
    Lost,
}

impl From<ReadExactError> for HelloError {
    fn from(_: ReadExactError) -> Self {
        HelloError::Lost
    }
}

impl Hello {
    /// Adds the features of the transport to those of the node.
    pub(super) fn new(
        instance: u64,
        wire: WireVersions,
        mut features: BTreeSet<FeatureName>,
    ) -> Self {
        for name in [
            compact_datagrams::FEATURE,
            frame_header::FEATURE,
            OLDEST_PEER,
        ] {
            features.insert(FeatureName::known(name));
        }
        Hello {
            instance,
            wire,
            features,
        }
    }

    /// Whether its sender is older than 0.1.5. This is the gate's side in the transport.
    pub(super) fn is_outdated(&self) -> bool {
        !self
            .features
            .iter()
            .any(|feature| feature.as_str() == OLDEST_PEER)
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let names: Vec<&str> = self.features.iter().map(FeatureName::as_str).collect();
        let list = names.join(",");
        let length = u16::try_from(list.len()).expect("at most 67 names of 32 octets");
        let mut bytes = self.instance.to_be_bytes().to_vec();
        bytes.extend([self.wire.oldest, self.wire.newest]);
        bytes.extend(length.to_be_bytes());
        bytes.extend(list.as_bytes());
        bytes
    }

    pub(super) async fn read(stream: &mut RecvStream) -> Result<Hello, HelloError> {
        let mut head = [0; HEADER_LENGTH];
        stream.read_exact(&mut head).await?;
        let length = usize::from(u16::from_be_bytes([head[10], head[11]]));
        if length > MAX_FEATURES_LENGTH {
            return Err(HelloError::Malformed);
        }
        let mut list = vec![0; length];
        stream.read_exact(&mut list).await?;
        Hello::decode(&head, &list).ok_or(HelloError::Malformed)
    }

    fn decode(head: &[u8; HEADER_LENGTH], list: &[u8]) -> Option<Hello> {
        let (instance, rest) = head.split_first_chunk::<8>()?;
        let wire = WireVersions {
            oldest: rest[0],
            newest: rest[1],
        };
        let list = str::from_utf8(list).ok()?;
        // Splitting an empty list would yield one empty name.
        let features: BTreeSet<FeatureName> = if list.is_empty() {
            BTreeSet::new()
        } else {
            list.split(',')
                .map(|name| FeatureName::new(name).ok())
                .collect::<Option<_>>()?
        };
        (wire.oldest <= wire.newest).then(|| Hello {
            instance: u64::from_be_bytes(*instance),
            wire,
            features,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_hellos_is_as_released() {
        let features = ["a", "b"]
            .map(|name| FeatureName::new(name).unwrap())
            .into();
        let hello = Hello {
            instance: 7,
            wire: WireVersions {
                oldest: 1,
                newest: 2,
            },
            features,
        };
        // The hello negotiates all other versions, so its own never changes.
        hivemind_types::testing::Format::new("hello", 1_u8)
            .with_bytes("hello", hello.encode())
            .assert_unchanged();
    }

    fn read(bytes: &[u8]) -> Option<Hello> {
        let (head, list) = bytes.split_first_chunk::<HEADER_LENGTH>()?;
        Hello::decode(head, list)
    }

    #[test]
    fn a_valid_hello_decodes_unchanged_and_an_invalid_one_is_rejected() {
        let features = ["b", "a-1"].map(|name| FeatureName::new(name).unwrap());
        for features in [BTreeSet::new(), BTreeSet::from(features)] {
            let sent = Hello {
                instance: 7,
                wire: WireVersions {
                    oldest: 2,
                    newest: 5,
                },
                features,
            };
            assert_eq!(read(&sent.encode()), Some(sent));
        }
        let with = |wire: [u8; 2], list: &[u8]| read(&[&[0; 8][..], &wire, &[0, 0], list].concat());
        assert!(with([1, 1], b"a,b").is_some());
        for (wire, list) in [
            ([2, 1], &b""[..]),
            ([1, 1], b","),
            ([1, 1], b"A"),
            ([1, 1], b"\xff"),
            ([1, 1], b"a,"),
        ] {
            assert_eq!(with(wire, list), None, "{wire:?} {list:?}");
        }
    }

    #[test]
    fn the_newest_common_version_is_used_and_otherwise_the_outdated_node_is_named() {
        let versions = |oldest, newest| WireVersions { oldest, newest };
        assert_eq!(versions(1, 3).common(versions(2, 5)), Some(3));
        assert_eq!(versions(1, 1).common(versions(1, 1)), Some(1));
        assert_eq!(versions(1, 1).common(versions(2, 3)), None);
        assert_eq!(versions(2, 3).to_string(), "2 to 3");
        assert_eq!(versions(1, 1).outdated_node(versions(2, 3)), "this node");
        assert_eq!(versions(2, 3).outdated_node(versions(1, 1)), "the peer");
    }
}
