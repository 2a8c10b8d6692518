//! Writes DNS responses. Names are compressed if they share labels with the question.

use std::net::IpAddr;

use domain::base::header::{Header, HeaderSection};
use domain::base::iana::{Class, Rcode, Rtype};

use super::Code;
use super::query::{Edns, HEADER_SIZE, PartialQuery, Query};
use crate::dns_name::labels;
use crate::zone::{RECORD_HEADER, RrSet};

/// Maximum size of a UDP response to clients with EDNS, in bytes (RFC 9715, DNS flag day 2020).
pub(super) const MAX_UDP_RESPONSE: u16 = 1232;
/// Size of an OPT record without options, in bytes.
const OPT_SIZE: usize = 11;
/// Offset of the question's name in a message.
pub(super) const QUESTION_NAME: usize = HEADER_SIZE;
/// Maximum offset of a compression pointer, which has 14 bits.
const MAX_POINTER: usize = 0x3fff;

/// A section of the response. Sections must be written in this order.
#[derive(Clone, Copy)]
pub(super) enum MessageSection {
    Answer,
    Authority,
    Additional,
}

/// The name of a record set, which the response already contains.
#[derive(Clone, Copy)]
pub(super) struct OwnerName<'n> {
    /// Its offset in the response.
    pub(super) at: usize,
    /// The name in wire format.
    pub(super) name: &'n [u8],
}

/// The data of a record that the response contains.
pub(super) struct WrittenData<'s> {
    /// Its offset in the response.
    pub(super) at: usize,
    pub(super) data: &'s [u8],
}

/// The content of an SOA record (RFC 1035 section 3.3.13).
pub(super) struct Soa<'z> {
    pub(super) zone: &'z [u8],
    pub(super) primary: &'z [u8],
    pub(super) ttl: u32,
    pub(super) serial: u32,
    pub(super) minimum: u32,
}

/// A response that is being written. It is appended to `out`, which may contain other responses.
pub(super) struct Response<'q, 'o> {
    query: &'q Query<'q>,
    out: &'o mut Vec<u8>,
    start: usize,
    limit: usize,
    /// The address of the client, if the response is for UDP.
    client: Option<IpAddr>,
    counts: [u16; 3],
    truncated: bool,
}

impl<'q, 'o> Response<'q, 'o> {
    /// Starts the response to `query`. It gets at most `limit` bytes, including its OPT record.
    pub(super) fn new(
        query: &'q Query<'q>,
        out: &'o mut Vec<u8>,
        limit: usize,
        client: Option<IpAddr>,
    ) -> Self {
        let start = out.len();
        out.extend_from_slice(&[0; HEADER_SIZE]);
        out.extend_from_slice(query.question.wire);
        let limit = limit - query.edns.map_or(0, |_| OPT_SIZE);
        Response {
            query,
            out,
            start,
            limit,
            client,
            counts: [0; 3],
            truncated: false,
        }
    }

    /// Removes all records.
    pub(super) fn clear(&mut self) {
        self.out
            .truncate(self.start + HEADER_SIZE + self.query.question.wire.len());
        self.counts = [0; 3];
        self.truncated = false;
    }

    /// Removes all records and sets the truncation flag, so that the client asks again over TCP.
    pub(super) fn truncate(&mut self) {
        self.clear();
        self.truncated = true;
    }

    /// Appends the records of a set that fit, and returns their number. Missing records truncate
    /// the response, except in the additional section, where a set is complete or omitted. If the
    /// set is complete, `on_record` was called for each record, without its name, and with the
    /// offset of its data.
    ///
    /// The order depends on the id of the query, so that clients that use only the first address
    /// spread their load. If a set does not fit, each client always gets the same part of it:
    /// HAProxy stops using an instance of a service that is missing in one answer.
    pub(super) fn push_set<'s>(
        &mut self,
        section: MessageSection,
        owner: OwnerName<'_>,
        set: &'s RrSet,
        on_record: impl FnMut(&'s [u8], usize),
    ) -> u16 {
        let start = self.out.len();
        let query_hash = self.query_hash();
        let mut count = self.push_records(
            owner,
            set.rtype(),
            set.records_from(scale(query_hash, set.len())),
            on_record,
        );
        if count < set.len() {
            self.out.truncate(start);
            if matches!(section, MessageSection::Additional) {
                return 0;
            }
            self.truncated = true;
            let first = scale(self.client.map_or(0, client_hash), set.len());
            count = self.push_records(owner, set.rtype(), set.records_from(first), |_, _| ());
            self.out.truncate(start);
            let skipped = scale(query_hash, count);
            let end = set
                .records_from((first + skipped) % set.len())
                .take((count - skipped).into());
            self.push_records(
                owner,
                set.rtype(),
                end.chain(set.records_from(first).take(skipped.into())),
                |_, _| (),
            );
        }
        self.counts[section as usize] += count;
        count
    }

    /// Whether all records of a set fit, if their name is a compression pointer.
    pub(super) fn has_space_for(&self, set: &RrSet) -> bool {
        self.out.len() - self.start + set.message_size() <= self.limit
    }

    /// Answers with up to `max` records of a set, as far as they fit, and returns them. Each query
    /// gets others. Their TTL is 0, so that no cache takes them for the whole set.
    pub(super) fn push_sample<'s>(
        &mut self,
        owner: OwnerName<'_>,
        set: &'s RrSet,
        max: u16,
    ) -> Vec<WrittenData<'s>> {
        let hash = self
            .query_hash()
            .wrapping_add(self.client.map_or(0, client_hash));
        let records = set.records_from(scale(hash, set.len())).take(max.into());
        let mut written = Vec::new();
        let count = self.push_records(owner, set.rtype(), records, |record, at| {
            written.push(WrittenData {
                at,
                data: &record[RECORD_HEADER..],
            })
        });
        written.truncate(count.into());
        for record in &written {
            // The TTL has four bytes. Two with the length of the data follow.
            let data = self.start + record.at;
            self.out[data - 6..data - 2].fill(0);
        }
        self.counts[MessageSection::Answer as usize] += count;
        self.truncated |= count == 0;
        written
    }

    /// Fibonacci hashing: ids that a client counts up, in any steps, also select all records
    /// equally often.
    fn query_hash(&self) -> u16 {
        self.query.header.id().wrapping_mul(40_503)
    }

    /// Appends records until one does not fit, and returns their number.
    fn push_records<'s>(
        &mut self,
        owner: OwnerName<'_>,
        rtype: Rtype,
        records: impl Iterator<Item = &'s [u8]>,
        mut on_record: impl FnMut(&'s [u8], usize),
    ) -> u16 {
        let compressed = matches!(rtype, Rtype::CNAME | Rtype::PTR | Rtype::NS);
        let mut count = 0;
        for record in records {
            let before = self.out.len();
            match owner.at {
                at @ ..=MAX_POINTER => self
                    .out
                    .extend_from_slice(&(0xc000 | at as u16).to_be_bytes()),
                _ => self.push_name(owner.name),
            }
            on_record(record, self.out.len() - self.start + RECORD_HEADER);
            if compressed {
                let (fixed, target) = record.split_at(RECORD_HEADER);
                self.out.extend_from_slice(&fixed[..RECORD_HEADER - 2]);
                self.write_with_length(|response| response.push_name(target));
            } else {
                self.out.extend_from_slice(record);
            }
            if !self.keep_if_it_fits(before) {
                break;
            }
            count += 1;
        }
        count
    }

    /// Clears the truncation flag: the client can use the records that fit.
    pub(super) fn accept_partial_answer(&mut self) {
        self.truncated = false;
    }

    /// Appends an SOA record.
    pub(super) fn push_soa(&mut self, section: MessageSection, soa: &Soa<'_>) {
        let before = self.out.len();
        self.push_name(soa.zone);
        self.out
            .extend_from_slice(&Rtype::SOA.to_int().to_be_bytes());
        self.out
            .extend_from_slice(&Class::IN.to_int().to_be_bytes());
        self.out.extend_from_slice(&soa.ttl.to_be_bytes());
        self.write_with_length(|response| {
            response.push_name(soa.primary);
            response.out.extend_from_slice(b"\x0ahostmaster");
            response.push_name(soa.zone);
            // Refresh, retry and expire only matter to servers that transfer the zone.
            for number in [soa.serial, 3600, 600, 86_400, soa.minimum] {
                response.out.extend_from_slice(&number.to_be_bytes());
            }
        });
        match self.keep_if_it_fits(before) {
            true => self.counts[section as usize] += 1,
            false => self.truncated = true,
        }
    }

    /// Calls `write`, and puts the length of what it appends before it.
    fn write_with_length(&mut self, write: impl FnOnce(&mut Self)) {
        let at = self.out.len();
        self.out.extend_from_slice(&[0; 2]);
        write(self);
        let length = (self.out.len() - at - 2) as u16;
        self.out[at..at + 2].copy_from_slice(&length.to_be_bytes());
    }

    /// Removes everything after `before` if the response exceeds its limit. Returns whether it
    /// fits.
    fn keep_if_it_fits(&mut self, before: usize) -> bool {
        let fits = self.out.len() - self.start <= self.limit;
        if !fits {
            self.out.truncate(before);
        }
        fits
    }

    /// Appends a name. Final labels that the question's name shares become a compression pointer
    /// (RFC 1035 section 4.1.4).
    pub(super) fn push_name(&mut self, name: &[u8]) {
        let question = self.query.question.name();
        let mut offsets = [0u8; 128];
        let mut count = 0;
        let mut at = 0;
        for label in labels(name) {
            offsets[count] = at;
            count += 1;
            at += label.len() as u8;
        }
        let mut shared = None;
        for (ours, theirs) in offsets[..count]
            .iter()
            .rev()
            .zip(self.query.question.offsets().iter().rev())
        {
            let mine = &name[*ours as usize..];
            let asked = &question[*theirs as usize..];
            let length = mine[0] as usize + 1;
            if asked[0] != mine[0] || !asked[1..length].eq_ignore_ascii_case(&mine[1..length]) {
                break;
            }
            shared = Some((*ours, *theirs));
        }
        match shared {
            Some((ours, theirs)) => {
                self.out.extend_from_slice(&name[..ours as usize]);
                self.out.extend_from_slice(
                    &(0xc000 | (QUESTION_NAME as u16 + u16::from(theirs))).to_be_bytes(),
                );
            }
            None => self.out.extend_from_slice(name),
        }
    }

    /// Completes the response. Returns whether it is truncated.
    pub(super) fn finish(mut self, code: Code, authoritative: bool) -> bool {
        if let Some(edns) = self.query.edns {
            // The code for an unknown EDNS version does not fit into the header (RFC 6891 section
            // 6.1.3).
            let extended_rcode = u8::from(code == Code::BadVers);
            self.out
                .extend_from_slice(&opt_record(edns, extended_rcode));
            self.counts[MessageSection::Additional as usize] += 1;
        }
        let mut header = response_header(self.query.header, code.rcode());
        header.set_aa(authoritative);
        header.set_tc(self.truncated);
        let mut section = HeaderSection::new();
        *section.header_mut() = header;
        let counts = section.counts_mut();
        counts.set_qdcount(1);
        counts.set_ancount(self.counts[MessageSection::Answer as usize]);
        counts.set_nscount(self.counts[MessageSection::Authority as usize]);
        counts.set_arcount(self.counts[MessageSection::Additional as usize]);
        self.out[self.start..self.start + HEADER_SIZE].copy_from_slice(section.as_slice());
        self.truncated
    }
}

/// Converts a hash to an index below `count`.
fn scale(hash: u16, count: u16) -> u16 {
    ((u32::from(hash) * u32::from(count)) >> u16::BITS) as u16
}

/// A hash of a client's address. All DNS servers compute the same one, since some clients ask
/// several servers at once.
fn client_hash(client: IpAddr) -> u16 {
    let bits = match client {
        IpAddr::V4(v4) => v4.to_bits(),
        IpAddr::V6(v6) => v6.segments().chunks(2).fold(0, |bits, pair| {
            bits ^ (u32::from(pair[0]) << 16 | u32::from(pair[1]))
        }),
    };
    (bits.wrapping_mul(0x9e37_79b1) >> u16::BITS) as u16
}

/// The header of a response. The id, the operation and the flag RD are those of the query;
/// recursion is not available.
fn response_header(query: Header, rcode: Rcode) -> Header {
    let mut header = Header::new();
    header.set_id(query.id());
    header.set_qr(true);
    header.set_opcode(query.opcode());
    header.set_rd(query.rd());
    header.set_rcode(rcode);
    header
}

/// The OPT record of this server, in response to the client's.
fn opt_record(edns: Edns, extended_rcode: u8) -> [u8; OPT_SIZE] {
    let flags = if edns.dnssec_ok { 0x80 } else { 0 };
    let [payload_high, payload_low] = MAX_UDP_RESPONSE.to_be_bytes();
    let [type_high, type_low] = Rtype::OPT.to_int().to_be_bytes();
    [
        0,
        type_high,
        type_low,
        payload_high,
        payload_low,
        extended_rcode,
        0,
        flags,
        0,
        0,
        0,
    ]
}

/// Appends an error response to an invalid query. It repeats the question and the OPT record if
/// they were readable. It fits into any packet.
pub(super) fn write_error_response(
    partial_query: &PartialQuery<'_>,
    rcode: Rcode,
    out: &mut Vec<u8>,
) {
    let mut section = HeaderSection::new();
    *section.header_mut() = response_header(partial_query.header, rcode);
    section
        .counts_mut()
        .set_qdcount(partial_query.question.map_or(0, |_| 1));
    section
        .counts_mut()
        .set_arcount(partial_query.edns.map_or(0, |_| 1));
    out.extend_from_slice(section.as_slice());
    out.extend_from_slice(partial_query.question.unwrap_or_default());
    if let Some(edns) = partial_query.edns {
        out.extend_from_slice(&opt_record(edns, 0));
    }
}
