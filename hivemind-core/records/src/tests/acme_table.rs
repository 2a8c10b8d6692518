//! The permissions on the table of the automatic certificates.

use hivemind_types::testing::fixture::{apply, id, named_member, role, view_of};
use hivemind_types::wire::event::Event;

use hivemind_types::wire::grants::{Grants, Right};

use super::*;
use crate::access::AccessRules;
use crate::model::ACME_TABLE;

/// Whether a voter, a proxy without grants, and a host with all grants have a permission.
fn rights(are_grants_on: bool, right: Right) -> [bool; 3] {
    let mut members = [(1, "eu1"), (2, "proxy1"), (3, "web1")].map(|(number, name)| {
        let mut member = named_member(number, name);
        member.grants = Grants::default();
        member
    });
    members[1].roles = vec![role("nginx", &[], &[])];
    members[2].grants = Grants::everything();
    let mut state = view_of(members).cluster_state;
    apply(
        &mut state,
        &Event::GrantsSwitched {
            are_on: are_grants_on,
        },
    );
    let rules = AccessRules::of(&state).for_region("global");
    [1, 2, 3].map(|number| {
        let access = rules.access(id(number), None).unwrap();
        access.check(right, ACME_TABLE).is_ok()
    })
}

#[test]
fn only_voters_and_proxies_use_the_table() {
    for are_grants_on in [true, false] {
        for right in [Right::Read, Right::Write] {
            assert_eq!(rights(are_grants_on, right), [true, true, false]);
        }
    }
}

#[test]
fn no_client_can_name_the_table() {
    assert!(StreamName::new(ACME_TABLE).is_err());
    assert!(StreamName::try_from(ACME_TABLE.to_owned()).is_err());
}
