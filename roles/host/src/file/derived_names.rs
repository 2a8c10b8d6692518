//! The DNS names that hivemind creates, and records that conflict with them or with each other.

use std::collections::BTreeMap;

use hivemind_sections::{DnsRecord, RecordData, dns_names};
use hivemind_types::ids::NodeName;

use super::error::FileProblem;
use super::rules::HostFileRules;

/// Checks that a created name does not exceed the maximum length of a DNS name.
pub(crate) fn check_length(name: &str) -> Result<(), FileProblem> {
    let length = name.len() + 1;
    if length > dns_names::MAX_NAME {
        return Err(FileProblem::DerivedNameTooLong {
            name: name.to_owned(),
            length,
        });
    }
    Ok(())
}

/// The names that exist without a `[[dns]]` entry.
pub(crate) struct DerivedNames<'a> {
    host: &'a NodeName,
    cluster_zone: &'a str,
    host_name: String,
    /// The names to which the host's records can be added, but no CNAME. Each has a description of
    /// the data that it has.
    names: BTreeMap<String, &'static str>,
}

/// Why a record conflicts with another record or a derived name. Records are identified by their
/// index.
pub(crate) enum RecordConflict {
    /// Its message names no place of another record.
    Problem(FileProblem),
    /// The record is the same as an earlier one.
    DuplicateOf(usize),
    /// The record is a CNAME, and an earlier record has the same name.
    CnameAfterRecord(usize),
    /// An earlier record is a CNAME with the same name.
    RecordAfterCname(usize),
}

impl<'a> DerivedNames<'a> {
    pub(crate) fn new(name: &'a NodeName, rules: &'a HostFileRules) -> Self {
        let host_name = format!("{name}.node.{}", rules.cluster_zone());
        // Without addresses in the file, the daemon publishes its own ones.
        let mut names = BTreeMap::from([(host_name.clone(), "the host's addresses")]);
        for zone in rules.zones() {
            names.insert(zone.to_owned(), "the SOA and NS records of the zone");
        }
        DerivedNames {
            host: name,
            cluster_zone: rules.cluster_zone(),
            host_name,
            names,
        }
    }

    /// The name that has the host's addresses.
    pub(crate) fn host_name(&self) -> &str {
        &self.host_name
    }

    /// Finds records at names of others, duplicate records, and CNAMEs at names that have other
    /// data (RFC 1034 section 3.6.2). Returns the index of the later record of each conflict.
    pub(crate) fn conflicts(&self, records: &[&DnsRecord]) -> Vec<(usize, RecordConflict)> {
        let mut by_name: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (index, record) in records.iter().enumerate() {
            by_name.entry(&record.name).or_default().push(index);
        }
        let mut conflicts = Vec::new();
        for (name, indexes) in by_name {
            for (position, &index) in indexes.iter().enumerate() {
                conflicts.extend(
                    self.conflict(name, index, &indexes[..position], records)
                        .map(|conflict| (index, conflict)),
                );
            }
        }
        conflicts
    }

    /// Checks one record against the `earlier` ones with the same name and against the derived
    /// names.
    fn conflict(
        &self,
        name: &str,
        index: usize,
        earlier: &[usize],
        records: &[&DnsRecord],
    ) -> Option<RecordConflict> {
        let problem = |problem| Some(RecordConflict::Problem(problem));
        let name = name.to_owned();
        if dns_names::belongs_to_others(&name, self.cluster_zone, self.host) {
            let own_name = self.host_name.clone();
            return problem(FileProblem::NameOfOthers { name, own_name });
        }
        let data = &records[index].data;
        if let Some(same) = earlier.iter().find(|other| records[**other].data == *data) {
            return Some(RecordConflict::DuplicateOf(*same));
        }
        let is_null_mx =
            |data: &RecordData| matches!(data, RecordData::Mx { exchange, .. } if exchange == ".");
        let mut other_mx = earlier
            .iter()
            .map(|other| &records[*other].data)
            .filter(|other| matches!(other, RecordData::Mx { .. }));
        match data {
            // One of them says that the domain accepts no mail (RFC 7505 section 3).
            RecordData::Mx { .. }
                if other_mx.any(|other| is_null_mx(other) || is_null_mx(data)) =>
            {
                problem(FileProblem::NullMxBesideOthers { name })
            }
            RecordData::Cname(target) if *target == name => {
                problem(FileProblem::CnameLoop { name })
            }
            RecordData::Cname(_) => match (self.names.get(&name), earlier.first()) {
                (Some(what), _) => problem(FileProblem::CnameConflict {
                    name,
                    other: (*what).to_owned(),
                }),
                (None, Some(other)) => Some(RecordConflict::CnameAfterRecord(*other)),
                (None, None) => None,
            },
            RecordData::A(_)
            | RecordData::Aaaa(_)
            | RecordData::Txt(_)
            | RecordData::Srv { .. }
            | RecordData::Ptr(_)
            | RecordData::Mx { .. } => {
                let cname = earlier
                    .iter()
                    .find(|other| matches!(records[**other].data, RecordData::Cname(_)));
                cname.map(|cname| RecordConflict::RecordAfterCname(*cname))
            }
        }
    }
}
