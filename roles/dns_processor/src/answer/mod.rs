//! Answers a DNS query from a zone: bytes in, bytes out.

mod context;
mod query;
mod resolution;
mod response;

use std::net::IpAddr;

use domain::base::iana::{Class, Opcode, Rcode, Rtype};

use crate::zone::Zone;
pub(crate) use context::AnswerContext;
use context::ZoneOnly;
use query::{ParseFailure, Query};
use resolution::Resolution;
use response::{MAX_UDP_RESPONSE, Response};

/// Maximum size of a UDP response to clients without EDNS, in bytes (RFC 1035 section 4.2.1). EDNS
/// cannot request less.
const MAX_PLAIN_UDP: u16 = 512;

/// The transport of a query, which determines the maximum size of the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transport {
    /// At most 512 bytes, or what the client allows with EDNS, up to 1232.
    Udp {
        /// The address of the client. If a record set does not fit, each client always gets the
        /// same part of it.
        client: IpAddr,
    },
    /// UDP, from a network above its [rate limit](crate::server::Server::limit_reflection). The
    /// response has no records and is truncated, so that the client asks again over TCP.
    LimitedUdp,
    /// At most 65,535 bytes.
    Tcp,
}

/// The result of a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// No response: the message was shorter than a header.
    TooShort,
    /// No response: the message was itself a response.
    NotAQuery,
    /// A response was written.
    Responded {
        /// The response code.
        code: Code,
        /// Whether records are missing because the response would be too large. The client asks
        /// again over TCP.
        truncated: bool,
    },
}

/// The kind of response. Each has a response code of DNS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Code {
    /// The response has records.
    Answer,
    /// The name exists, but has no records of the requested type.
    NoData,
    /// The name does not exist.
    NxDomain,
    /// The name or type is unknown, but the zone is not complete yet. Or a server cannot resolve
    /// the host names of a service.
    ServFail,
    /// The name is outside the zones, or the class or type is not supported.
    Refused,
    /// The message is malformed.
    FormErr,
    /// The operation or query type is not implemented.
    NotImp,
    /// The EDNS version is unknown.
    BadVers,
}

impl Code {
    fn rcode(self) -> Rcode {
        match self {
            Code::Answer | Code::NoData | Code::BadVers => Rcode::NOERROR,
            Code::NxDomain => Rcode::NXDOMAIN,
            Code::ServFail => Rcode::SERVFAIL,
            Code::Refused => Rcode::REFUSED,
            Code::FormErr => Rcode::FORMERR,
            Code::NotImp => Rcode::NOTIMP,
        }
    }

    /// Whether the zone is the authority for this response.
    fn is_authoritative(self) -> bool {
        matches!(self, Code::Answer | Code::NoData | Code::NxDomain)
    }
}

/// Answers `message` from `zone` and appends the response, if any, to `out`. Unlike a server, it
/// looks up no names outside the zones.
pub fn answer(zone: &Zone, message: &[u8], transport: Transport, out: &mut Vec<u8>) -> Outcome {
    answer_in_context(zone, message, transport, &mut ZoneOnly, out)
}

/// Like [`answer`], with what a server knows.
pub(crate) fn answer_in_context(
    zone: &Zone,
    message: &[u8],
    transport: Transport,
    context: &mut dyn AnswerContext,
    out: &mut Vec<u8>,
) -> Outcome {
    let query = match query::parse(message) {
        Ok(query) => query,
        Err(ParseFailure::TooShort) => return Outcome::TooShort,
        Err(ParseFailure::Response) => return Outcome::NotAQuery,
        Err(ParseFailure::Invalid(partial_query)) => {
            let code = match partial_query.header.opcode() {
                Opcode::QUERY => Code::FormErr,
                _ => Code::NotImp,
            };
            response::write_error_response(&partial_query, code.rcode(), out);
            return Outcome::Responded {
                code,
                truncated: false,
            };
        }
    };
    let limit = match (transport, query.edns) {
        (Transport::Tcp, _) => u16::MAX,
        (Transport::Udp { .. } | Transport::LimitedUdp, Some(edns)) => {
            edns.payload.clamp(MAX_PLAIN_UDP, MAX_UDP_RESPONSE)
        }
        (Transport::Udp { .. } | Transport::LimitedUdp, None) => MAX_PLAIN_UDP,
    };
    let client = if let Transport::Udp { client } = transport {
        Some(client)
    } else {
        None
    };
    let mut response = Response::new(&query, out, limit.into(), client);
    if query.edns.is_some_and(|edns| edns.version != 0) {
        response.finish(Code::BadVers, false);
        return Outcome::Responded {
            code: Code::BadVers,
            truncated: false,
        };
    }
    if transport == Transport::LimitedUdp {
        response.truncate();
        response.finish(Code::Answer, false);
        return Outcome::Responded {
            code: Code::Answer,
            truncated: true,
        };
    }
    let code = check_question(&query).unwrap_or_else(|| {
        Resolution {
            zone,
            query: &query,
            context,
            response: &mut response,
        }
        .run()
    });
    // An answer to class ANY is not authoritative, since it covers only one class (RFC 1034 section
    // 3.7.1).
    let authoritative = code.is_authoritative() && query.question.qclass == Class::IN;
    let truncated = response.finish(code, authoritative);
    Outcome::Responded { code, truncated }
}

/// Returns the error code for unsupported classes and types.
fn check_question(query: &Query<'_>) -> Option<Code> {
    match (query.question.qclass, query.question.qtype) {
        (_, Rtype::OPT) => Some(Code::FormErr),
        (_, Rtype::AXFR | Rtype::IXFR) => Some(Code::Refused),
        (_, Rtype::MAILA | Rtype::MAILB | Rtype::TKEY | Rtype::TSIG) => Some(Code::NotImp),
        (Class::IN | Class::ANY, _) => None,
        (_, _) => Some(Code::Refused),
    }
}
