//! Asks a DNS server over UDP, as clients do.

use std::collections::BTreeSet;
use std::error::Error;
use std::net::{IpAddr, SocketAddr};

use domain::base::iana::Rcode;
use domain::base::{Message, MessageBuilder, Name, Rtype};
use domain::rdata::AllRecordData;
use tokio::net::UdpSocket;
use tokio::time::timeout;

use super::step::{TIMEOUT, no_answer};
use crate::connection::client::random_id;

/// A datagram can get lost.
const ATTEMPTS: u32 = 3;
/// The number of records that a text shows.
const MAX_SHOWN: usize = 4;

/// The records of a name.
#[derive(Default)]
pub(super) struct Records {
    pub(super) addresses: BTreeSet<IpAddr>,
    others: BTreeSet<String>,
}

impl Records {
    pub(super) fn of_addresses(addresses: BTreeSet<IpAddr>) -> Self {
        Records {
            addresses,
            others: BTreeSet::new(),
        }
    }

    pub(super) fn to_text(&self) -> String {
        let mut texts: Vec<String> = self
            .others
            .iter()
            .cloned()
            .chain(self.addresses.iter().map(ToString::to_string))
            .collect();
        if texts.len() > MAX_SHOWN {
            texts.truncate(MAX_SHOWN);
            texts.push("and more".to_owned());
        }
        texts.join(", ")
    }
}

/// The type A includes AAAA. The error says why there is no record.
pub(super) async fn ask(server: SocketAddr, name: &str, rtype: Rtype) -> Result<Records, String> {
    let mut records = Records::default();
    query(server, name, rtype, &mut records)
        .await
        .map_err(|error| error.to_string())?;
    if rtype == Rtype::A && records.addresses.is_empty() {
        query(server, name, Rtype::AAAA, &mut records)
            .await
            .map_err(|error| error.to_string())?;
    }
    if records.addresses.is_empty() && records.others.is_empty() {
        return Err(format!("answers without a record of the type {rtype}"));
    }
    Ok(records)
}

type QueryError = Box<dyn Error + Send + Sync>;

async fn query(
    server: SocketAddr,
    name: &str,
    rtype: Rtype,
    records: &mut Records,
) -> Result<(), QueryError> {
    let mut question = MessageBuilder::new_vec().question();
    question
        .header_mut()
        .set_id(random_id().unwrap_or_default() as u16);
    question.header_mut().set_rd(true);
    question.push((Name::vec_from_str(name)?, rtype))?;
    let response = exchange(server, &question.into_message()).await?;
    match response.header().rcode() {
        Rcode::NOERROR => {}
        Rcode::NXDOMAIN => return Err("answers NXDOMAIN: it does not know the name".into()),
        other => return Err(format!("answers {other}").into()),
    }
    for record in response.answer()?.limit_to::<AllRecordData<_, _>>() {
        let record = record?;
        match record.data() {
            AllRecordData::A(data) => records.addresses.insert(data.addr().into()),
            AllRecordData::Aaaa(data) => records.addresses.insert(data.addr().into()),
            other => records.others.insert(format!("{} {other}", record.rtype())),
        };
    }
    if response.header().tc() {
        records
            .others
            .insert("more than fits into a datagram".to_owned());
    }
    Ok(())
}

async fn exchange(
    server: SocketAddr,
    question: &Message<Vec<u8>>,
) -> Result<Message<Vec<u8>>, QueryError> {
    let any: SocketAddr = if server.is_ipv4() {
        ([0; 4], 0).into()
    } else {
        ([0; 8], 0).into()
    };
    let socket = UdpSocket::bind(any).await?;
    socket.connect(server).await?;
    for _ in 0..ATTEMPTS {
        socket.send(question.as_slice()).await?;
        let mut bytes = vec![0; 4096];
        let Ok(length) = timeout(TIMEOUT / ATTEMPTS, socket.recv(&mut bytes)).await else {
            continue;
        };
        bytes.truncate(length?);
        let response = Message::from_octets(bytes)
            .ok()
            .filter(|response| response.header().id() == question.header().id());
        return Ok(response.ok_or("its answer does not belong to the query")?);
    }
    Err(no_answer().into())
}
