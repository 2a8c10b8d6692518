//! Who may use the table of the automatic certificates.

use hivemind_types::testing::fixture::{apply, id, named_member, role, view_of};
use hivemind_types::wire::event::Event;
use hivemind_types::wire::feature::{FeatureName, V0_1_5};
use hivemind_types::wire::grants::{Grants, Right};

use super::*;
use crate::access::AccessRules;
use crate::model::ACME_TABLE;

/// Whether a voter, a proxy without grants, and a host with all grants have a right.
fn rights_after(events: &[Event], right: Right) -> [bool; 3] {
    let mut members = [(1, "eu1"), (2, "proxy1"), (3, "web1")].map(|(number, name)| {
        let mut member = named_member(number, name);
        member.grants = Grants::default();
        member
    });
    members[1].roles = vec![role("nginx", &[], &[])];
    members[2].grants = Grants::everything();
    let mut state = view_of(members).cluster_state;
    for event in events {
        apply(&mut state, event);
    }
    let rules = AccessRules::of(&state).for_region("global");
    [1, 2, 3].map(|number| {
        let access = rules.access(id(number), None).unwrap();
        access.check(right, ACME_TABLE).is_ok()
    })
}

#[test]
fn only_voters_and_proxies_use_the_table_and_only_with_the_feature() {
    let feature = Event::FeatureEnabled {
        feature: FeatureName::new(V0_1_5).unwrap(),
    };
    for right in [Right::Read, Right::Write] {
        assert_eq!(rights_after(&[], right), [false; 3]);
        for are_on in [true, false] {
            let events = [feature.clone(), Event::GrantsSwitched { are_on }];
            assert_eq!(rights_after(&events, right), [true, true, false]);
        }
    }
    assert_eq!(rights_after(&[], Right::Admin), [false; 3]);
}

#[test]
fn no_client_can_name_the_table() {
    assert!(StreamName::new(ACME_TABLE).is_err());
    assert!(StreamName::try_from(ACME_TABLE.to_owned()).is_err());
}
