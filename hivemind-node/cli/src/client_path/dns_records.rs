//! The records that a client gets from a DNS server over UDP.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use domain::base::Rtype;
use domain::base::iana::Rcode;
use domain::rdata::AllRecordData;

use super::step::TIMEOUT;
use crate::dns_client::{DnsClient, QueryError};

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

async fn query(
    server: SocketAddr,
    name: &str,
    rtype: Rtype,
    records: &mut Records,
) -> Result<(), QueryError> {
    let response = DnsClient::udp(server, TIMEOUT).query(name, rtype).await?;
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
