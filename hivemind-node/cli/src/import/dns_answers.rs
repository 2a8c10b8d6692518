//! Reduces the answers of a DNS server to what clients use, so that two servers can be compared.

use std::collections::BTreeSet;
use std::time::Duration;

use domain::base::Rtype;
use domain::base::iana::Rcode;
use domain::rdata::AllRecordData;

use crate::dns_client::{DnsClient, QueryError};
use crate::error::CliError;

const TIMEOUT: Duration = Duration::from_secs(20);

/// The records of a name, without their order and TTLs.
pub(super) type Answer = BTreeSet<String>;

/// How an answer has a CNAME.
pub(super) fn alias(target: &str) -> String {
    format!("CNAME {}", target.trim_end_matches('.').to_lowercase())
}

/// How an answer has an SRV record. The target is an address if the server knows it, and otherwise
/// a name.
pub(super) fn service(target: &str, port: u16, weight: u16) -> String {
    format!(
        "SRV {} port {port} weight {weight}",
        target.trim_end_matches('.').to_lowercase()
    )
}

pub(super) fn answer_text(answer: &Answer) -> String {
    if answer.is_empty() {
        "nothing".to_owned()
    } else {
        Vec::from_iter(answer.iter().map(String::as_str)).join(", ")
    }
}

/// The DNS server of Consul or of hivemind.
pub(super) struct DnsServer {
    /// `HOST:PORT`.
    address: String,
    /// The option that names another address.
    option: &'static str,
    client: DnsClient,
}

/// A record: its owner, and its data.
type Record = (String, Data);

enum Data {
    Address(String),
    Alias(String),
    Service {
        target: String,
        port: u16,
        weight: u16,
    },
}

impl DnsServer {
    pub(super) fn new(address: String, option: &'static str) -> Self {
        DnsServer {
            client: DnsClient::tcp(address.clone(), TIMEOUT),
            address,
            option,
        }
    }

    pub(super) async fn ask(&mut self, name: &str, types: &[Rtype]) -> Result<Answer, CliError> {
        let mut answer = Answer::new();
        for rtype in types {
            let (records, additional) = self.query(name, *rtype).await.map_err(|error| {
                let DnsServer {
                    address, option, ..
                } = self;
                CliError::NoAnswer(format!(
                    "cannot ask the DNS server at {address} for {name}: {error}; check {option}; nothing was changed"
                ))
            })?;
            // Consul can add the addresses behind a CNAME. The resolver of a client finds the same
            // ones.
            for (_, data) in records.iter().filter(|(owner, _)| owner == name) {
                match data {
                    Data::Address(address) => answer.extend([address.clone()]),
                    Data::Alias(target) => answer.extend([alias(target)]),
                    Data::Service {
                        target,
                        port,
                        weight,
                    } => {
                        answer.extend(
                            resolve(target, &additional)
                                .into_iter()
                                .map(|target| service(target, *port, *weight)),
                        );
                    }
                }
            }
        }
        Ok(answer)
    }

    /// The sections with the answer and with additional records.
    async fn query(
        &mut self,
        name: &str,
        rtype: Rtype,
    ) -> Result<(Vec<Record>, Vec<Record>), QueryError> {
        let message = self.client.query(name, rtype).await?;
        if message.header().rcode() == Rcode::SERVFAIL {
            return Err("it answers SERVFAIL".into());
        }
        let mut sections = [Vec::new(), Vec::new()];
        for (section, records) in [message.answer()?, message.additional()?]
            .into_iter()
            .zip(&mut sections)
        {
            for record in section.limit_to::<AllRecordData<_, _>>() {
                let record = record?;
                let data = match record.data() {
                    AllRecordData::A(data) => Data::Address(data.addr().to_string()),
                    AllRecordData::Aaaa(data) => Data::Address(data.addr().to_string()),
                    AllRecordData::Cname(data) => Data::Alias(text(data.cname())),
                    AllRecordData::Srv(data) => Data::Service {
                        target: text(data.target()),
                        port: data.port(),
                        weight: data.weight(),
                    },
                    _ => continue,
                };
                records.push((text(record.owner()), data));
            }
        }
        Ok(sections.into())
    }
}

fn text(name: impl std::fmt::Display) -> String {
    name.to_string().to_lowercase()
}

/// What the additional records say about the target of an SRV record. Both systems name their
/// targets differently.
fn resolve<'a>(target: &'a str, additional: &'a [Record]) -> Vec<&'a str> {
    let of_target = additional.iter().filter(|(owner, _)| owner == target);
    let found: Vec<&str> = of_target
        .filter_map(|(_, data)| match data {
            Data::Address(text) | Data::Alias(text) => Some(text.as_str()),
            Data::Service { .. } => None,
        })
        .collect();
    if found.is_empty() {
        vec![target]
    } else {
        found
    }
}
