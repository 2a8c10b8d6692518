//! Parses DNS queries: a header, one question and an optional OPT record.

use domain::base::header::{Header, HeaderCounts, HeaderSection};
use domain::base::iana::{Class, Opcode, Rtype};

use crate::dns_name::MAX_NAME;

/// Size of a message header, in bytes (RFC 1035 section 4.1.1).
pub(super) const HEADER_SIZE: usize = 12;
/// Maximum number of labels in a name of 255 bytes.
const MAX_LABELS: usize = 127;

/// A valid query.
pub(super) struct Query<'q> {
    pub(super) header: Header,
    pub(super) question: Question<'q>,
    pub(super) edns: Option<Edns>,
}

/// The kind of a client, by the flags of its query.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ClientKind {
    /// An application, or a forwarder such as dnsmasq. It asks for recursion, and takes the answer
    /// as final.
    Stub,
    /// A resolver such as unbound, which follows CNAMEs itself and can use TCP. It asks for
    /// signatures, and not for recursion.
    Iterative,
    /// A tool that reads what the zone has, such as `dig +norecurse`. It asks for neither.
    Inspector,
}

impl Query<'_> {
    pub(super) fn client_kind(&self) -> ClientKind {
        if self.header.rd() {
            ClientKind::Stub
        } else if self.edns.is_some_and(|edns| edns.dnssec_ok) {
            ClientKind::Iterative
        } else {
            ClientKind::Inspector
        }
    }
}

/// A question, with the offsets of its labels.
pub(super) struct Question<'q> {
    /// Name, type and class as received. The letter case of the name is unchanged.
    pub(super) wire: &'q [u8],
    /// Size of the name in bytes, including the root label.
    name_size: usize,
    offsets: [u8; MAX_LABELS],
    count: usize,
    pub(super) qtype: Rtype,
    pub(super) qclass: Class,
}

impl Question<'_> {
    /// The name in wire format.
    pub(super) fn name(&self) -> &[u8] {
        &self.wire[..self.name_size]
    }

    /// The offset of each label within the name, except the root label.
    pub(super) fn offsets(&self) -> &[u8] {
        &self.offsets[..self.count]
    }
}

/// The content of the client's OPT record (RFC 6891).
#[derive(Clone, Copy)]
pub(super) struct Edns {
    pub(super) payload: u16,
    pub(super) version: u8,
    /// The flag DNSSEC OK, which the response repeats (RFC 3225).
    pub(super) dnssec_ok: bool,
}

/// Why a message is not a valid query.
pub(super) enum ParseFailure<'q> {
    /// The message is shorter than a header. It gets no response.
    TooShort,
    /// The message is a response. It gets no response, otherwise two servers could answer each
    /// other forever.
    Response,
    /// The operation is not QUERY, or the rest of the message is not valid.
    Invalid(PartialQuery<'q>),
}

/// The readable parts of an invalid query. The error response repeats them.
pub(super) struct PartialQuery<'q> {
    pub(super) header: Header,
    /// The question as received, if there is exactly one.
    pub(super) question: Option<&'q [u8]>,
    /// The OPT record, if parsing reached it (RFC 6891 section 6.1.1).
    pub(super) edns: Option<Edns>,
}

/// Parses a query.
pub(super) fn parse(message: &[u8]) -> Result<Query<'_>, ParseFailure<'_>> {
    if message.len() < HEADER_SIZE {
        return Err(ParseFailure::TooShort);
    }
    let section = HeaderSection::for_message_slice(message);
    let header = *section.header();
    let counts = *section.counts();
    if header.qr() {
        return Err(ParseFailure::Response);
    }
    let mut only_question = None;
    let mut edns = None;
    let is_valid = parse_sections(
        &message[HEADER_SIZE..],
        counts,
        &mut only_question,
        &mut edns,
    )
    .is_some();
    if header.opcode() == Opcode::QUERY
        && is_valid
        && let Some(question) = only_question
    {
        return Ok(Query {
            header,
            question,
            edns,
        });
    }
    Err(ParseFailure::Invalid(PartialQuery {
        header,
        question: only_question.map(|question| question.wire),
        edns,
    }))
}

/// Parses all sections as far as possible. Returns `None` if they do not end with the message.
fn parse_sections<'q>(
    mut rest: &'q [u8],
    counts: HeaderCounts,
    only_question: &mut Option<Question<'q>>,
    edns: &mut Option<Edns>,
) -> Option<()> {
    for _ in 0..counts.qdcount() {
        let question = parse_question(rest)?;
        rest = &rest[question.wire.len()..];
        *only_question = (counts.qdcount() == 1).then_some(question);
    }
    for _ in 0..u32::from(counts.ancount()) + u32::from(counts.nscount()) {
        rest = parse_record(rest)?.rest;
    }
    for _ in 0..counts.arcount() {
        let record = parse_record(rest)?;
        rest = record.rest;
        if record.rtype == Rtype::OPT && edns.replace(parse_opt(&record)?).is_some() {
            return None;
        }
    }
    rest.is_empty().then_some(())
}

/// Parses a question. A compression pointer is invalid here, since this is the first name in the
/// message.
fn parse_question(body: &[u8]) -> Option<Question<'_>> {
    let mut offsets = [0; MAX_LABELS];
    let mut count = 0;
    let mut at = 0;
    loop {
        match *body.get(at)? {
            0 => break,
            length @ 1..=63 => {
                *offsets.get_mut(count)? = at as u8;
                count += 1;
                at += length as usize + 1;
                if at >= MAX_NAME {
                    return None;
                }
            }
            64.. => return None,
        }
    }
    let name_size = at + 1;
    let &[t0, t1, c0, c1] = body.get(name_size..name_size + 4)?.first_chunk()?;
    Some(Question {
        wire: &body[..name_size + 4],
        name_size,
        offsets,
        count,
        qtype: Rtype::from_int(u16::from_be_bytes([t0, t1])),
        qclass: Class::from_int(u16::from_be_bytes([c0, c1])),
    })
}

/// The fixed fields of a record. `rest` follows it in the message.
struct RecordFrame<'q> {
    at_root: bool,
    rtype: Rtype,
    class: u16,
    ttl: [u8; 4],
    data: &'q [u8],
    rest: &'q [u8],
}

fn parse_record(mut bytes: &[u8]) -> Option<RecordFrame<'_>> {
    let at_root = bytes.first() == Some(&0);
    loop {
        match *bytes.first()? {
            0 => {
                bytes = &bytes[1..];
                break;
            }
            length @ 1..=63 => bytes = bytes.get(length as usize + 1..)?,
            64..=191 => return None,
            192.. => {
                bytes = bytes.get(2..)?;
                break;
            }
        }
    }
    let (&[t0, t1, c0, c1, l0, l1, l2, l3, d0, d1], rest) = bytes.split_first_chunk()?;
    let (data, rest) = rest.split_at_checked(u16::from_be_bytes([d0, d1]) as usize)?;
    Some(RecordFrame {
        at_root,
        rtype: Rtype::from_int(u16::from_be_bytes([t0, t1])),
        class: u16::from_be_bytes([c0, c1]),
        ttl: [l0, l1, l2, l3],
        data,
        rest,
    })
}

/// Parses an OPT record. Its fields use the class and TTL of other records (RFC 6891 section
/// 6.1.3).
fn parse_opt(record: &RecordFrame<'_>) -> Option<Edns> {
    let mut options = record.data;
    while !options.is_empty() {
        let (&[_, _, l0, l1], rest) = options.split_first_chunk()?;
        options = rest.get(u16::from_be_bytes([l0, l1]) as usize..)?;
    }
    let [_, version, flags, _] = record.ttl;
    record.at_root.then_some(Edns {
        payload: record.class,
        version,
        dnssec_ok: flags & 0x80 != 0,
    })
}
