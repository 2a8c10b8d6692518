//! Absolute domain names in lower case and wire format (RFC 1035 section 3.1).

use std::borrow::Borrow;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use domain::base::Name;
use thiserror::Error;

/// Maximum size of a name in wire format, in bytes, including the root label (RFC 1035 section
/// 2.3.4).
pub const MAX_NAME: usize = 255;
/// Maximum size of a label, in bytes (RFC 1035 section 2.3.4).
pub const MAX_LABEL: usize = 63;

/// Why a text is not a valid domain name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Error)]
pub enum ParseNameError {
    /// A label is too long.
    #[error("a label has more than 63 bytes")]
    LabelTooLong,
    /// The name is too long.
    #[error("the name has more than 255 bytes")]
    NameTooLong,
    /// The name has an empty label, a character that is not printable ASCII, or an invalid escape.
    #[error("the name must consist of labels of printable ASCII, separated by single dots")]
    Malformed,
}

/// An absolute domain name in lower case. Cheap to clone.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DnsName(Arc<[u8]>);

impl DnsName {
    /// Parses a name in presentation format. The name is absolute with or without the final dot.
    ///
    /// # Errors
    /// The first rule of RFC 1035 that the name breaks.
    pub fn parse(text: &str) -> Result<Self, ParseNameError> {
        if text == "." {
            return Ok(DnsName(Arc::from([0])));
        }
        match Name::<Vec<u8>>::from_str(text) {
            Ok(name) => Ok(DnsName(name.as_slice().to_ascii_lowercase().into())),
            Err(_) if text.split('.').any(|label| label.len() > MAX_LABEL) => {
                Err(ParseNameError::LabelTooLong)
            }
            Err(_) if text.len() >= MAX_NAME - 1 => Err(ParseNameError::NameTooLong),
            Err(_) => Err(ParseNameError::Malformed),
        }
    }

    /// Copies a valid, uncompressed name in any letter case.
    #[cfg(feature = "io")]
    pub(crate) fn of_wire(wire: &[u8]) -> Self {
        DnsName(wire.iter().map(u8::to_ascii_lowercase).collect())
    }

    /// The name that consists of `label` and this name.
    ///
    /// # Errors
    /// The label is empty, or the label or the new name is too long.
    pub fn child(&self, label: &str) -> Result<Self, ParseNameError> {
        if label.is_empty() {
            return Err(ParseNameError::Malformed);
        }
        if label.len() > MAX_LABEL {
            return Err(ParseNameError::LabelTooLong);
        }
        if label.len() + 1 + self.0.len() > MAX_NAME {
            return Err(ParseNameError::NameTooLong);
        }
        let mut wire = Vec::with_capacity(label.len() + 1 + self.0.len());
        wire.push(label.len() as u8);
        wire.extend(label.bytes().map(|octet| octet.to_ascii_lowercase()));
        wire.extend_from_slice(&self.0);
        Ok(DnsName(wire.into()))
    }

    /// The name in wire format, without compression and with the root label.
    pub fn wire(&self) -> &[u8] {
        &self.0
    }

    /// The key of this name in the zone.
    pub(crate) fn key(&self) -> NameKey {
        NameKey(KeyBuf::of_wire(&self.0).as_slice().into())
    }
}

impl fmt::Display for DnsName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match Name::from_octets(&self.0[..]) {
            Ok(name) => write!(f, "{}", name.fmt_with_dot()),
            Err(_) => f.write_str("(invalid name)"),
        }
    }
}

impl fmt::Debug for DnsName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

/// A name with its labels in reverse order and without the root. The keys of all names below a name
/// start with its key, so that they follow it in an ordered map.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct NameKey(Box<[u8]>);

impl NameKey {
    /// The same name in another zone. `None` if it is not in the first one.
    pub(crate) fn moved(&self, from: &NameKey, to: &NameKey) -> Option<NameKey> {
        Some(NameKey(
            [&to.0, self.0.strip_prefix(&*from.0)?].concat().into(),
        ))
    }

    /// Converts the key back to the name.
    pub(crate) fn name(&self) -> DnsName {
        let mut parts: Vec<&[u8]> = labels(&self.0).collect();
        parts.reverse();
        parts.push(&[0]);
        DnsName(parts.concat().into())
    }

    pub(crate) fn as_slice(&self) -> &[u8] {
        &self.0
    }
}

impl Borrow<[u8]> for NameKey {
    fn borrow(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for NameKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.name())
    }
}

/// A [`NameKey`] on the stack, for lookups without allocation.
#[derive(Clone)]
pub(crate) struct KeyBuf {
    octets: [u8; MAX_NAME],
    length: usize,
}

impl KeyBuf {
    /// The key of a valid, uncompressed name in any letter case.
    pub(crate) fn of_wire(wire: &[u8]) -> Self {
        let mut key = KeyBuf {
            octets: [0; MAX_NAME],
            length: wire.len() - 1,
        };
        let mut end = key.length;
        let mut rest = wire;
        while let Some((length, tail)) = rest.split_first().filter(|(length, _)| **length > 0) {
            let label = *length as usize;
            key.octets[end - label - 1] = *length;
            for (to, from) in key.octets[end - label..end].iter_mut().zip(tail) {
                *to = from.to_ascii_lowercase();
            }
            end -= label + 1;
            rest = &tail[label..];
        }
        key
    }

    pub(crate) fn as_slice(&self) -> &[u8] {
        &self.octets[..self.length]
    }
}

/// Iterates over the labels of a name or key, each with its length byte. Ends at the root label or
/// the end of the bytes.
pub(crate) fn labels(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = bytes;
    std::iter::from_fn(move || match rest.first() {
        None | Some(0) => None,
        Some(length) => {
            let (label, tail) = rest.split_at(*length as usize + 1);
            rest = tail;
            Some(label)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_can_be_converted_back_to_its_name() {
        let name = DnsName::parse("Web1.Node.HIVE").expect("a name");
        assert_eq!(name.to_string(), "web1.node.hive.");
        assert_eq!(name.key().name(), name);
        assert_eq!(name.key().as_slice(), b"\x04hive\x04node\x04web1");
    }

    #[test]
    fn the_keys_of_names_below_a_name_start_with_its_key() {
        let zone = DnsName::parse("hive.").expect("a name").key();
        let below = DnsName::parse("a.b.hive.").expect("a name").key();
        let beside = DnsName::parse("a.hivee.").expect("a name").key();
        assert!(below.as_slice().starts_with(zone.as_slice()));
        assert!(!beside.as_slice().starts_with(zone.as_slice()));
    }

    #[test]
    fn invalid_names_are_rejected_with_the_reason() {
        assert_eq!(
            DnsName::parse(&format!("{}.hive.", "a".repeat(64))),
            Err(ParseNameError::LabelTooLong)
        );
        assert_eq!(
            DnsName::parse(&format!("{}hive.", "abcdefg.".repeat(32))),
            Err(ParseNameError::NameTooLong)
        );
        assert_eq!(DnsName::parse("a..hive."), Err(ParseNameError::Malformed));
        assert_eq!(DnsName::parse(""), Err(ParseNameError::Malformed));
        assert_eq!(DnsName::parse("."), Ok(DnsName(Arc::from([0]))));
    }
}
