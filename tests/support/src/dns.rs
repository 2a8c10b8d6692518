//! A DNS client.

use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream, UdpSocket};
use std::time::Duration;

use domain::base::{Message, MessageBuilder, Name, ParsedName, Rtype};
use domain::rdata::AllRecordData;

use crate::wait::until;

/// After this time, a query counts as not answered.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Sends a query in the form `[+tcp] NAME TYPE`. Returns the response code and the sorted data of
/// the answers, as `dig +short` prints it. Both are empty if the server does not answer.
pub fn response(server: SocketAddr, query: &str) -> (String, Vec<String>) {
    let (name, record_type) = query.trim_start_matches("+tcp ").split_once(' ').unwrap();
    let mut message = MessageBuilder::new_vec().question();
    message
        .push((
            name.parse::<Name<Vec<u8>>>().unwrap(),
            record_type.parse::<Rtype>().unwrap(),
        ))
        .unwrap();
    let send = if query.starts_with("+tcp ") {
        over_tcp
    } else {
        over_udp
    };
    let Ok(bytes) = send(server, &message.finish()) else {
        return Default::default();
    };
    let message = Message::from_octets(bytes).unwrap();
    assert!(
        !message.header().tc(),
        "the answer to `{query}` is truncated"
    );
    let text = |data: &AllRecordData<&[u8], ParsedName<&[u8]>>| match data {
        AllRecordData::Cname(data) => format!("{}.", data.cname()),
        AllRecordData::Srv(data) => format!(
            "{} {} {} {}.",
            data.priority(),
            data.weight(),
            data.port(),
            data.target()
        ),
        other => other.to_string(),
    };
    let mut answers: Vec<String> = message
        .answer()
        .unwrap()
        .limit_to()
        .map(|record| text(record.unwrap().data()))
        .collect();
    answers.sort();
    (message.header().rcode().to_string(), answers)
}

/// The answers of [`response`]. `None` if the server fails or does not answer, which is not the
/// same as a name without records.
pub fn try_resolve(server: SocketAddr, query: &str) -> Option<Vec<String>> {
    let (code, answers) = response(server, query);
    matches!(code.as_str(), "NOERROR" | "NXDOMAIN").then_some(answers)
}

/// Like [`try_resolve`]. Panics if the query fails.
pub fn resolve(server: SocketAddr, query: &str) -> Vec<String> {
    try_resolve(server, query).unwrap_or_else(|| {
        panic!(
            "`{query}` has failed; now it returns {:?}",
            response(server, query)
        )
    })
}

/// Retries a query until it has these answers.
pub fn resolve_until(server: SocketAddr, query: &str, answers: &[&str]) {
    let description = || {
        format!(
            "`{query}` returns {answers:?}, not {:?}",
            response(server, query)
        )
    };
    until(description, || {
        try_resolve(server, query).filter(|found| found == answers)
    });
}

/// The IPv4 addresses of a name, from a server on loopback. `None` if the query fails.
pub fn addresses(port: u16, name: &str) -> Option<Vec<String>> {
    try_resolve((Ipv4Addr::LOCALHOST, port).into(), &format!("{name} A"))
}

/// The response code and the TXT records of a name, from a server on loopback.
pub fn texts(port: u16, name: &str) -> (String, Vec<String>) {
    response((Ipv4Addr::LOCALHOST, port).into(), &format!("{name} TXT"))
}

fn over_udp(server: SocketAddr, query: &[u8]) -> std::io::Result<Vec<u8>> {
    let socket = UdpSocket::bind((server.ip(), 0))?;
    socket.set_read_timeout(Some(TIMEOUT))?;
    socket.connect(server)?;
    socket.send(query)?;
    let mut response = [0; 512];
    socket
        .recv(&mut response)
        .map(|length| response[..length].to_vec())
}

fn over_tcp(server: SocketAddr, query: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect(server)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(&[&u16::try_from(query.len()).unwrap().to_be_bytes(), query].concat())?;
    let mut length = [0; 2];
    stream.read_exact(&mut length)?;
    let mut response = vec![0; usize::from(u16::from_be_bytes(length))];
    stream.read_exact(&mut response).map(|()| response)
}
