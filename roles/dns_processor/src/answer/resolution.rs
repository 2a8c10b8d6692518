//! Chooses the records for a question.
//!
//! A service whose instances have only host names needs care. A CNAME must be the only record of
//! its name (RFC 1034 section 3.6.2), so a resolver that has one no longer asks for the SRV
//! records. Such a service therefore has the addresses of these names as its own. An alias is the
//! last resort, since the client's resolver may know names that this machine does not.

use std::collections::BTreeMap;
use std::net::IpAddr;

use domain::base::iana::Rtype;

use super::Code;
use super::context::AnswerContext;
use super::query::{ClientKind, Query};
use super::response::{MessageSection, OwnerName, QUESTION_NAME, Response, Soa};
use crate::dns_name::KeyBuf;
use crate::zone::{NameEntry, RECORD_HEADER, RrSet, Zone};

/// Maximum number of CNAMEs that are followed from one name.
const MAX_CNAMES: usize = 8;
/// The search for the addresses of a service ends at this number, which is more than a message has
/// room for.
const MAX_ADDRESSES: usize = 8192;
/// The TTL of SOA records, in seconds. In negative answers, the lower SOA minimum applies (RFC 2308
/// section 3).
const SOA_TTL: u32 = 3600;
const ADDRESS_TYPES: [Rtype; 2] = [Rtype::A, Rtype::AAAA];

/// The work on one question.
pub(super) struct Resolution<'a, 'q, 'o> {
    pub(super) zone: &'a Zone,
    pub(super) query: &'a Query<'q>,
    pub(super) context: &'a mut dyn AnswerContext,
    pub(super) response: &'a mut Response<'q, 'o>,
}

/// The result for one name in a chain of CNAMEs.
enum Step<'a> {
    /// The response is complete.
    Done(Code),
    /// The name has no records of the requested type.
    NoRecords,
    /// The response has a CNAME with this target.
    Follow(OwnerName<'a>),
}

impl<'a> Resolution<'a, '_, '_> {
    /// Looks up the question, follows CNAMEs, and writes the records.
    pub(super) fn run(mut self) -> Code {
        let mut owner = OwnerName {
            at: QUESTION_NAME,
            name: self.query.question.name(),
        };
        let mut seen: [Option<&NameEntry>; MAX_CNAMES] = [None; MAX_CNAMES];
        for followed in 0..=MAX_CNAMES {
            let key = KeyBuf::of_wire(owner.name);
            let Some(entry) = self.zone.lookup(key.as_slice()) else {
                if followed > 0 && self.is_outside(&key) {
                    self.push_outside_target(owner);
                    return Code::Answer;
                }
                return self.negative_answer(&key, None);
            };
            let is_loop = seen
                .iter()
                .flatten()
                .any(|earlier| std::ptr::eq(*earlier, entry));
            if is_loop || followed == MAX_CNAMES {
                break;
            }
            seen[followed] = Some(entry);
            let step = match entry.host_names() {
                Some(host_names) => self.answer_for_host_names(owner, entry, host_names),
                None => self.answer_from_records(owner, entry),
            };
            match step {
                Step::Done(code) => return code,
                Step::NoRecords => return self.negative_answer(&key, Some(entry)),
                Step::Follow(target) => owner = target,
            }
        }
        Code::Answer
    }

    fn answer_from_records(&mut self, owner: OwnerName<'_>, entry: &'a NameEntry) -> Step<'a> {
        let requested = match self.query.question.qtype {
            // One record set is a valid answer to ANY (RFC 8482 section 4.1).
            Rtype::ANY => entry.record_sets().first(),
            qtype => entry.set(qtype),
        };
        if requested.is_some() {
            return self.answer_with(owner, entry, requested);
        }
        let Some(cname) = entry.set(Rtype::CNAME) else {
            return Step::NoRecords;
        };
        let mut step = Step::Done(Code::Answer);
        let pushed = self
            .response
            .push_set(MessageSection::Answer, owner, cname, |record, at| {
                step = Step::Follow(OwnerName {
                    at,
                    name: &record[RECORD_HEADER..],
                });
            });
        if pushed > 0 {
            step
        } else {
            Step::Done(Code::Answer)
        }
    }

    /// Answers for a service whose instances have only host names.
    fn answer_for_host_names(
        &mut self,
        owner: OwnerName<'_>,
        entry: &NameEntry,
        host_names: &'a RrSet,
    ) -> Step<'a> {
        let qtype = self.query.question.qtype;
        let client = self.query.client_kind();
        match qtype {
            Rtype::A | Rtype::AAAA if client != ClientKind::Inspector => {}
            Rtype::A | Rtype::AAAA => return self.answer_with_alias(owner, host_names),
            Rtype::CNAME if client != ClientKind::Iterative => {
                return self.answer_with_alias(owner, host_names);
            }
            Rtype::SRV | Rtype::ANY => {
                self.context.needs_no_alias(owner.name);
                return self.answer_with(owner, entry, entry.set(Rtype::SRV));
            }
            _ => {
                self.context.needs_no_alias(owner.name);
                return Step::NoRecords;
            }
        }
        let mut addresses = Vec::new();
        for name in host_names.data() {
            addresses.extend(self.addresses_of(name));
            if addresses.len() >= MAX_ADDRESSES {
                break;
            }
        }
        if !addresses.is_empty() {
            let set = RrSet::of_addresses(qtype, self.zone.settings().ttl, &addresses);
            return self.answer_with(owner, entry, set.as_ref());
        }
        // unbound asks for A records before any other type (RFC 9156), and would follow the alias.
        // After a failure, it at once asks for the type that it needs.
        if client == ClientKind::Iterative
            && qtype == Rtype::A
            && !self.context.insists_on_alias(owner.name)
        {
            self.response.clear();
            return Step::Done(Code::ServFail);
        }
        self.answer_with_alias(owner, host_names)
    }

    fn answer_with_alias(&mut self, owner: OwnerName<'_>, host_names: &'a RrSet) -> Step<'a> {
        match self.response.push_sample(owner, host_names, 1).first() {
            Some(alias) if self.query.question.qtype != Rtype::CNAME => Step::Follow(OwnerName {
                at: alias.at,
                name: alias.data,
            }),
            _ => Step::Done(Code::Answer),
        }
    }

    fn answer_with(
        &mut self,
        owner: OwnerName<'_>,
        entry: &NameEntry,
        set: Option<&RrSet>,
    ) -> Step<'a> {
        let Some(set) = set else {
            return Step::NoRecords;
        };
        match set.rtype() {
            Rtype::A | Rtype::AAAA if entry.is_service() => self.push_service_addresses(owner, set),
            Rtype::SRV => self.push_with_targets(owner, entry, set, 6),
            Rtype::MX => self.push_with_targets(owner, entry, set, 2),
            Rtype::NS => self.push_with_targets(owner, entry, set, 0),
            _ => {
                self.response
                    .push_set(MessageSection::Answer, owner, set, |_, _| ());
            }
        }
        Step::Done(Code::Answer)
    }

    /// Any instances of a service are a useful answer, so only an iterative resolver is sent to TCP
    /// for the rest. HAProxy rejects truncated responses with addresses, and musl before 1.2.4
    /// cannot ask again over TCP.
    fn push_service_addresses(&mut self, owner: OwnerName<'_>, set: &RrSet) {
        let gets_all =
            self.response.has_space_for(set) || self.query.client_kind() == ClientKind::Iterative;
        // A proxy keeps its socket, and needs the same part each time. A forwarder changes its port
        // (RFC 5452), and would give one cached part to all its clients.
        if !gets_all && !self.context.keeps_socket() {
            self.response.push_sample(owner, set, set.len());
            return;
        }
        let pushed = self
            .response
            .push_set(MessageSection::Answer, owner, set, |_, _| ());
        if !gets_all && pushed > 0 {
            self.response.accept_partial_answer();
        }
    }

    /// Writes records whose data has a name at `target_offset`, and adds the addresses of these
    /// names (RFC 2782, RFC 1035 sections 3.3.9 and 3.3.11).
    fn push_with_targets(
        &mut self,
        owner: OwnerName<'_>,
        entry: &NameEntry,
        set: &RrSet,
        target_offset: usize,
    ) {
        let mut targets = BTreeMap::new();
        let pushed = self
            .response
            .push_set(MessageSection::Answer, owner, set, |record, at| {
                targets
                    .entry(&record[RECORD_HEADER + target_offset..])
                    .or_insert(at + target_offset);
            });
        if pushed < set.len() {
            return;
        }
        for (name, at) in targets {
            let target = OwnerName { at, name };
            if let Some(of_target) = self.zone.lookup(KeyBuf::of_wire(name).as_slice()) {
                for set in ADDRESS_TYPES
                    .iter()
                    .filter_map(|rtype| of_target.set(*rtype))
                {
                    self.response
                        .push_set(MessageSection::Additional, target, set, |_, _| ());
                }
            } else if entry.is_service() {
                // HAProxy would ask this server for the target, which refuses names outside its
                // zones.
                self.push_outside_addresses(MessageSection::Additional, target, &ADDRESS_TYPES);
            }
        }
    }

    /// Completes a chain of CNAMEs that leaves the zones. Neither dnsmasq nor a C library follows
    /// it.
    fn push_outside_target(&mut self, target: OwnerName<'_>) {
        let qtype = self.query.question.qtype;
        if ADDRESS_TYPES.contains(&qtype) {
            self.push_outside_addresses(MessageSection::Answer, target, &[qtype]);
        }
    }

    fn push_outside_addresses(
        &mut self,
        section: MessageSection,
        owner: OwnerName<'_>,
        types: &[Rtype],
    ) {
        // Other clients ignore what a server says about foreign names.
        if self.query.client_kind() != ClientKind::Stub {
            return;
        }
        let addresses = self.addresses_of(owner.name);
        for rtype in types {
            if let Some(set) = RrSet::of_addresses(*rtype, self.zone.settings().ttl, &addresses) {
                self.response.push_set(section, owner, &set, |_, _| ());
            }
        }
    }

    /// The addresses to which a name leads, within the zones or outside them.
    fn addresses_of(&mut self, name: &[u8]) -> Vec<IpAddr> {
        let mut addresses = Vec::new();
        let mut names = vec![name];
        for _ in 0..=MAX_CNAMES {
            let Some(name) = names.pop() else { break };
            let key = KeyBuf::of_wire(name);
            if let Some(entry) = self.zone.lookup(key.as_slice()) {
                addresses.extend(
                    ADDRESS_TYPES
                        .iter()
                        .filter_map(|rtype| entry.set(*rtype))
                        .flat_map(RrSet::addresses),
                );
                names.extend(
                    entry
                        .set(Rtype::CNAME)
                        .into_iter()
                        .flat_map(RrSet::data)
                        .take(MAX_CNAMES),
                );
            } else if self.is_outside(&key) {
                addresses.extend(self.context.outside_addresses(name));
            }
        }
        addresses
    }

    fn is_outside(&self, key: &KeyBuf) -> bool {
        self.zone.settings().zone_of(key.as_slice()).is_none()
    }

    /// Answers a query for records that do not exist, with the SOA record of the zone.
    fn negative_answer(self, key: &KeyBuf, entry: Option<&NameEntry>) -> Code {
        let Resolution {
            zone,
            query,
            response,
            ..
        } = self;
        let settings = zone.settings();
        let Some((zone_name, is_apex)) = settings.zone_of(key.as_slice()) else {
            return Code::Refused;
        };
        let minimum = settings.negative_ttl;
        let soa = |ttl| Soa {
            zone: zone_name.wire(),
            primary: zone.primary().wire(),
            ttl,
            serial: zone.serial(),
            minimum,
        };
        if is_apex && matches!(query.question.qtype, Rtype::SOA | Rtype::ANY) {
            response.push_soa(MessageSection::Answer, &soa(SOA_TTL));
            return Code::Answer;
        }
        if !zone.is_complete() {
            response.clear();
            return Code::ServFail;
        }
        response.push_soa(MessageSection::Authority, &soa(SOA_TTL.min(minimum)));
        match entry.is_some() || is_apex || zone.has_below(key.as_slice()) {
            true => Code::NoData,
            false => Code::NxDomain,
        }
    }
}
