//! DNS records and record sets in wire format, ready to be copied into a response.

use std::net::IpAddr;
use std::sync::Arc;

use domain::base::iana::{Class, Rtype};

use crate::dns_name::DnsName;

/// Size of the fields between the name and the data of a record: type, class, TTL and data length
/// (RFC 1035 section 4.1.3).
pub(crate) const RECORD_HEADER: usize = 10;

/// Maximum size of a record set in a response, in bytes. A message has at most 65,535 bytes (RFC
/// 1035 section 4.2.2), and a set cannot be split, so the records with the lowest priority are
/// omitted.
pub(crate) const MAX_SET_SIZE: usize = 60 << 10;

/// A record without its name. Clones share the data, since the addresses of a host appear at each
/// of its services and tags.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub(crate) rtype: Rtype,
    pub(crate) ttl: u32,
    pub(crate) data: Arc<[u8]>,
}

impl Record {
    pub(crate) fn new(rtype: Rtype, ttl: u32, data: impl Into<Arc<[u8]>>) -> Self {
        Record {
            rtype,
            ttl,
            data: data.into(),
        }
    }

    /// Creates an SRV record (RFC 2782).
    pub(crate) fn srv(ttl: u32, priority: u16, weight: u16, port: u16, target: &DnsName) -> Self {
        let mut data = Vec::with_capacity(6 + target.wire().len());
        for number in [priority, weight, port] {
            data.extend_from_slice(&number.to_be_bytes());
        }
        data.extend_from_slice(target.wire());
        Record::new(Rtype::SRV, ttl, data)
    }
}

pub(super) fn address_record(ttl: u32, address: IpAddr) -> Record {
    match address {
        IpAddr::V4(v4) => Record::new(Rtype::A, ttl, v4.octets()),
        IpAddr::V6(v6) => Record::new(Rtype::AAAA, ttl, v6.octets()),
    }
}

/// The address in the data of an A or AAAA record.
pub(super) fn address_in(rtype: Rtype, data: &[u8]) -> Option<IpAddr> {
    match rtype {
        Rtype::A => <[u8; 4]>::try_from(data).ok().map(IpAddr::from),
        Rtype::AAAA => <[u8; 16]>::try_from(data).ok().map(IpAddr::from),
        _ => None,
    }
}

/// The records of one type at one name, without duplicates and sorted by their data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RrSet {
    rtype: Rtype,
    count: u16,
    /// All records, each with type, class, TTL, data length and data.
    wire: Box<[u8]>,
}

/// Collects the records of a set. They must be added in the order of their priority.
pub(crate) struct RrSetBuilder<'r> {
    rtype: Rtype,
    ttl: u32,
    is_full: bool,
    data: Vec<&'r [u8]>,
    /// The length of the prefix of `data` that is sorted and has no duplicates.
    sorted_count: usize,
    /// The size of the records in a message, in bytes.
    wire_size: usize,
}

impl<'r> RrSetBuilder<'r> {
    /// Creates an empty set.
    pub(crate) fn new(rtype: Rtype) -> Self {
        RrSetBuilder {
            rtype,
            ttl: u32::MAX,
            is_full: false,
            data: Vec::new(),
            sorted_count: 0,
            wire_size: 0,
        }
    }

    pub(crate) fn rtype(&self) -> Rtype {
        self.rtype
    }

    /// Whether a record was omitted because the set reached [`MAX_SET_SIZE`].
    pub(crate) fn is_full(&self) -> bool {
        self.is_full
    }

    /// Adds a record, unless the set is full.
    pub(crate) fn add(&mut self, record: &'r Record) {
        if self.is_full {
            return;
        }
        let ttl = self.ttl;
        // All records of a set have the same TTL (RFC 2181 section 5.2). The lowest one is used.
        self.ttl = ttl.min(record.ttl);
        if self.data[..self.sorted_count]
            .binary_search(&&record.data[..])
            .is_ok()
        {
            return;
        }
        self.data.push(&record.data);
        self.wire_size += wire_size(&record.data);
        if self.wire_size <= MAX_SET_SIZE {
            return;
        }
        self.sort_and_deduplicate();
        if self.wire_size > MAX_SET_SIZE {
            // The set fitted before, so this record is not a duplicate. Remove it.
            self.is_full = true;
            self.ttl = ttl;
            self.data.retain(|data| **data != record.data[..]);
        }
    }

    fn sort_and_deduplicate(&mut self) {
        self.data.sort_unstable();
        self.data.dedup();
        self.sorted_count = self.data.len();
        self.wire_size = self.data.iter().map(|data| wire_size(data)).sum();
    }

    /// Encodes the set.
    pub(crate) fn finish(mut self) -> RrSet {
        self.sort_and_deduplicate();
        let mut wire = Vec::with_capacity(self.wire_size);
        for data in &self.data {
            wire.extend_from_slice(&self.rtype.to_int().to_be_bytes());
            wire.extend_from_slice(&Class::IN.to_int().to_be_bytes());
            wire.extend_from_slice(&self.ttl.to_be_bytes());
            wire.extend_from_slice(&(data.len() as u16).to_be_bytes());
            wire.extend_from_slice(data);
        }
        RrSet {
            rtype: self.rtype,
            count: self.data.len() as u16,
            wire: wire.into(),
        }
    }
}

/// The size of a record in a message, if its name is a compression pointer.
fn wire_size(data: &[u8]) -> usize {
    data.len() + RECORD_HEADER + 2
}

impl RrSet {
    /// The set of those addresses that have the type `rtype`. `None` if there are none.
    pub(crate) fn of_addresses(rtype: Rtype, ttl: u32, addresses: &[IpAddr]) -> Option<RrSet> {
        let records: Vec<Record> = addresses
            .iter()
            .map(|address| address_record(ttl, *address))
            .collect();
        let mut builder = RrSetBuilder::new(rtype);
        for record in records.iter().filter(|record| record.rtype == rtype) {
            builder.add(record);
        }
        Some(builder.finish()).filter(|set| set.count > 0)
    }

    pub(crate) fn rtype(&self) -> Rtype {
        self.rtype
    }

    pub(crate) fn len(&self) -> u16 {
        self.count
    }

    /// The size of all records in a message, if their name is a compression pointer.
    pub(crate) fn message_size(&self) -> usize {
        self.wire.len() + 2 * usize::from(self.count)
    }

    /// The data of each record.
    pub(crate) fn data(&self) -> impl Iterator<Item = &[u8]> {
        records(&self.wire).map(|record| &record[RECORD_HEADER..])
    }

    /// The addresses in a set of A or AAAA records.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.data().filter_map(|data| address_in(self.rtype, data))
    }

    /// All records in wire format, without their names. They start with the record at the index
    /// `first`, which must be below [`len`](Self::len).
    pub(crate) fn records_from(&self, first: u16) -> impl Iterator<Item = &[u8]> {
        let offset = match self.rtype {
            _ if first == 0 => 0,
            // All addresses of one type have the same size.
            Rtype::A | Rtype::AAAA => {
                self.wire.len() / usize::from(self.count) * usize::from(first)
            }
            _ => records(&self.wire)
                .take(first.into())
                .map(<[u8]>::len)
                .sum(),
        };
        let (before, after) = self.wire.split_at(offset);
        records(after).chain(records(before))
    }
}

/// Splits encoded records.
fn records(mut wire: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let fixed = wire.get(..RECORD_HEADER)?;
        let length = u16::from_be_bytes([fixed[8], fixed[9]]) as usize;
        let (record, rest) = wire.split_at(RECORD_HEADER + length);
        wire = rest;
        Some(record)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_can_start_at_any_index() {
        for (rtype, data) in [
            (Rtype::A, [&[1; 4][..], &[2; 4], &[3; 4]]),
            (Rtype::TXT, [&[1][..], &[2; 9], &[3; 4]]),
        ] {
            let records = data.map(|data| Record::new(rtype, 5, data));
            let mut builder = RrSetBuilder::new(rtype);
            records.iter().for_each(|record| builder.add(record));
            let set = builder.finish();
            let order = |first| {
                set.records_from(first)
                    .map(|record| record[RECORD_HEADER])
                    .collect::<Vec<_>>()
            };
            assert_eq!(
                [order(0), order(1), order(2)],
                [[1, 2, 3], [2, 3, 1], [3, 1, 2]]
            );
        }
    }
}
