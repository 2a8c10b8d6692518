//! Sessions that a site has kept, although the cluster has released them during an outage.

use hivemind_core::ids::RequestId;
use hivemind_core::machine::MachineInput;
use hivemind_core::regions::RegionState;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::timing::Timing;
use hivemind_records::{MemberTie, Operation, Session, SessionCommand, SessionId, wire};

use crate::enrollment::{create_ephemeral_token, enroll};
use crate::network::{Network, NodeKind, seconds};
use crate::regions::{HOSTS, cluster_of, commit, eu, region, voters};
use crate::sites::view;

fn session_count(net: &Network) -> usize {
    let (group, _) = region(net, "r1").expect("it exists");
    net.machine("r1")
        .group_data::<RegionState>(group)
        .expect("it is a voter")
        .session_count()
}

/// The site `oslo` has the region, and is partitioned. Its host `holder` has a session.
fn after_release(mut net: Network) -> Network {
    for name in &HOSTS[..3] {
        net.start_in_site(name, NodeKind::RegionHost, &["v1"], "oslo", false);
    }
    net.start_in_site("holder", NodeKind::Host, &["v1"], "oslo", false);
    commit(
        &mut net,
        "v1",
        ControlOperation::SetTiming {
            timing: Timing::new(seconds(3), seconds(60), seconds(70)),
        },
    );
    commit(
        &mut net,
        "v1",
        ControlOperation::CreateRegion {
            name: eu(),
            voters: 3,
        },
    );
    let (group, _) = region(&net, "v1").expect("it exists");
    let holder = net.node("holder");
    let state = &view(&net, "v1").cluster_state;
    let since = state.position().index;
    let create = SessionCommand::Create(
        SessionId([1; 16]),
        Session::default(),
        Some(MemberTie::new(holder, state)),
    );
    let operation = Operation::Session {
        command: create,
        author: "v1".into(),
        owner: None,
    };
    net.handle(
        "v1",
        MachineInput::ProposeToGroup {
            request: RequestId(1),
            group,
            command: wire::encode_operation(&operation).into(),
        },
    );
    net.run(seconds(2));
    net.cut_site("oslo", true);
    net.run(seconds(100));
    assert!(!view(&net, "v1").cluster_state.holds_tie(holder, since));
    assert_eq!(session_count(&net), 1);
    net
}

#[test]
fn a_session_lasts_when_its_region_gets_a_voter_in_another_site() {
    let mut net = after_release(cluster_of(Network::new(), &[]));
    net.cut_site("oslo", false);
    net.run(seconds(30));
    net.start_in_site("r4", NodeKind::RegionHost, &["v1"], "bergen", false);
    net.kill("r3");
    net.run(seconds(90));
    assert!(voters(&net, "v1").contains("r4"));
    assert_eq!(session_count(&net), 1);
    net.kill("holder");
    net.run(seconds(75));
    assert_eq!(session_count(&net), 0);
}

#[test]
fn a_session_lasts_when_its_host_loses_its_membership_at_the_end_of_an_outage() {
    // Any other host of a site would stay a dormant member.
    let mut net = cluster_of(Network::new(), &[]);
    commit(&mut net, "v1", create_ephemeral_token("t"));
    commit(&mut net, "v1", enroll("t", "holder", NodeKind::Host));
    let mut net = after_release(net);
    let former = net.node("holder");
    net.kill("holder");
    net.cut_site("oslo", false);
    net.run(seconds(45));
    assert!(!view(&net, "v1").cluster_state.is_member(former));
    assert_eq!(session_count(&net), 1);
    net.restart("holder");
    net.run(seconds(75));
    assert_eq!(session_count(&net), 1);
}

#[test]
fn the_site_decides_about_the_session_of_a_dormant_host() {
    let mut net = after_release(cluster_of(Network::new(), &[]));
    let holder = net.node("holder");
    net.kill("holder");
    net.cut_site("oslo", false);
    net.run(seconds(45));
    net.cut_site("oslo", true);
    net.restart("holder");
    net.run(seconds(75));
    assert!(view(&net, "v1").cluster_state.is_dormant(holder));
    assert_eq!(session_count(&net), 1);
    net.kill("holder");
    net.run(seconds(75));
    assert_eq!(session_count(&net), 0);
}
