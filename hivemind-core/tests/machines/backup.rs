//! All voters are lost, and a new machine continues the cluster from a backup.

use std::sync::Arc;

use hivemind_core::cluster_state::NeighborhoodLimits;
use hivemind_core::groups::InstalledGroup;
use hivemind_core::ids::{ClusterId, Digest256, NodeId, NodeName};
use hivemind_core::machine::{
    Backup, BackupError, ClusterBootstrap, DecodedBackup, Effect, Machine, MachineInput,
    PrebuiltCluster, RestoreError, Startup,
};
use hivemind_core::regions::{self, global_group};
use hivemind_core::settings::Settings;
use hivemind_core::storage::{RecoveredState, Write};
use hivemind_core::time::{Now, Time, Timestamp};
use hivemind_core::wire::access::{Credential, CredentialId, Label};
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_core::wire::grants::Grants;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::recovery::SignedRecovery;

use crate::memory_disk::Disk;
use crate::network::{FakeKeys, Network, NodeKind, keys_of, seconds};
use crate::recovery::{
    MEMBERS, assert_healthy, cluster, create_token, follow, generation, notice, recover,
};

pub(crate) fn backup(net: &Network, name: &str) -> Backup {
    net.machine(name).backup().expect("a voter").encode()
}

/// The description of the voter that continues the cluster.
fn new_voter(name: &str, address: std::net::SocketAddr) -> MemberInfo {
    MemberInfo {
        node: NodeId::NONE,
        key: keys_of("new machine").0,
        addresses: vec![address],
        grants: Grants::everything(),
        features: hivemind_core::wire::feature::known(),
        ..hivemind_types::testing::fixture::named_member(1, name)
    }
}

/// Starts a node with a new key from a backup. `number` decides between two of them.
pub(crate) fn restore(
    net: &mut Network,
    name: &str,
    backup: Backup,
    number: u32,
    recovery_key: Option<&str>,
) -> SignedRecovery {
    restore_after(net, name, backup, (0, number), recovery_key)
}

/// Like [`restore`], if the members may know a later generation than the backup.
fn restore_after(
    net: &mut Network,
    name: &str,
    backup: Backup,
    order: (u16, u32),
    recovery_key: Option<&str>,
) -> SignedRecovery {
    restore_decoded(
        net,
        name,
        backup.decode().expect("a valid backup"),
        order,
        recovery_key,
    )
}

pub(crate) fn restore_decoded(
    net: &mut Network,
    name: &str,
    decoded: DecodedBackup,
    (generation, number): (u16, u32),
    recovery_key: Option<&str>,
) -> SignedRecovery {
    let mut statement = None;
    let features = net.settings.features.clone();
    net.start_from(name, NodeKind::Voter, |keys, address| {
        let recovery = decoded
            .plan(generation, number, keys.0, vec![address])
            .expect("another generation");
        let signed = match recovery_key {
            Some(key) => SignedRecovery::sign(recovery, &keys_of(key)),
            None => SignedRecovery {
                recovery,
                signature: None,
            },
        };
        statement = Some(signed.clone());
        let voter = MemberInfo {
            key: keys.0,
            features,
            ..new_voter(name.split('-').next().expect("a name"), address)
        };
        decoded
            .restore(voter, signed, None, &[], Timestamp(0), &keys)
            .expect("a valid backup")
    });
    statement.expect("it was set")
}

fn lose_all_voters(net: &mut Network) {
    for lost in ["v1", "v2", "v3"] {
        net.kill(lost);
        net.lose_disk(lost);
    }
    net.run(seconds(20));
}

#[test]
fn after_all_voters_are_lost_the_other_members_follow_a_machine_with_a_backup() {
    // The new machine has a new name, or that of a lost voter.
    for name in ["v4", "v1-new"] {
        let mut net = cluster();
        let ids = ["h1", "h2", "d1"].map(|name| net.node(name));
        net.publish("h1", 1, "before");
        net.run(seconds(2));
        let backup = backup(&net, "v2");
        net.start("h3", NodeKind::Host, &["v1", "h1"]);
        net.run(seconds(2));
        let forgotten = net.node("h3");
        lose_all_voters(&mut net);
        restore(&mut net, name, backup, 1, Some("recovery"));
        net.run(seconds(60));
        assert_healthy(&mut net, &[name, "h1", "h2", "d1", "h3"], 2);
        assert_eq!(
            ["h1", "h2", "d1"].map(|name| net.node(name)),
            ids,
            "no member joined again"
        );
        assert_eq!(net.config_text("d1", "h1").as_deref(), Some("before"));
        assert!(
            net.node("h3") != forgotten && net.node("h3").generation() == 2,
            "the backup does not know h3, so it joined again"
        );
        // New machines become voters, and the first one is not needed any more.
        net.start("v5", NodeKind::Voter, &["h1"]);
        net.start("v6", NodeKind::Voter, &["h1"]);
        net.run(seconds(90));
        assert_eq!(
            net.machine("h1")
                .view()
                .expect("a member")
                .cluster_state
                .voters()
                .count(),
            3
        );
        net.kill(name);
        net.run(seconds(30));
        assert_healthy(&mut net, &["v5", "v6", "h1", "h2", "d1", "h3"], 3);
    }
}

#[test]
fn a_lost_voter_that_returns_follows_the_restored_cluster() {
    let mut net = cluster();
    let backup = backup(&net, "v2");
    for lost in ["v1", "v2", "v3"] {
        net.kill(lost);
    }
    net.run(seconds(20));
    restore(&mut net, "v4", backup, 1, Some("recovery"));
    net.run(seconds(300));
    for lost in ["v1", "v2", "v3"] {
        net.restart(lost);
    }
    net.run(seconds(120));
    assert_healthy(&mut net, &[&MEMBERS[..], &["v4"]].concat(), 2);
}

#[test]
fn if_a_backup_is_restored_twice_all_members_follow_the_later_one() {
    let mut net = cluster();
    let backup = backup(&net, "v1");
    lose_all_voters(&mut net);
    restore(&mut net, "v4", backup.clone(), 1, Some("recovery"));
    net.run(seconds(60));
    assert_healthy(&mut net, &["v4", "h1", "h2", "d1"], 2);
    net.kill("v4");
    net.run(seconds(20));
    restore(&mut net, "v5", backup, 2, Some("recovery"));
    net.run(seconds(60));
    assert_healthy(&mut net, &["v5", "h1", "h2", "d1"], 2);
}

#[test]
fn without_a_signature_a_member_follows_a_restored_cluster_only_if_its_operator_says_so() {
    let mut net = cluster();
    let backup = backup(&net, "v1");
    lose_all_voters(&mut net);
    let statement = restore(&mut net, "v4", backup, 1, None);
    net.run(seconds(30));
    assert_eq!((generation(&net, "v4"), generation(&net, "h1")), (2, 1));
    for name in ["h1", "h2", "d1"] {
        follow(&mut net, name, &statement).expect("the next generation");
    }
    net.run(seconds(20));
    assert_healthy(&mut net, &["v4", "h1", "h2", "d1"], 2);
}

#[test]
fn a_member_that_restarts_before_it_reaches_the_new_voter_still_follows() {
    let mut net = cluster();
    let backup = backup(&net, "v1");
    lose_all_voters(&mut net);
    let statement = restore(&mut net, "v4", backup, 1, Some("recovery"));
    net.isolate("v4", true);
    follow(&mut net, "h1", &statement).expect("the next generation");
    net.kill("h1");
    net.restart("h1");
    net.run(seconds(5));
    net.isolate("v4", false);
    net.run(seconds(60));
    assert_healthy(&mut net, &["v4", "h1", "h2", "d1"], 2);
}

#[test]
fn voters_that_were_only_cut_off_follow_although_they_hear_each_other() {
    let mut net = cluster();
    let backup = backup(&net, "v1");
    let near = ["h1", "v4"];
    let cut = |net: &mut Network, is_cut| {
        for (one, other) in near
            .iter()
            .flat_map(|one| ["v1", "v2", "v3", "h2", "d1"].map(|other| (*one, other)))
        {
            net.cut_link(one, other, is_cut);
            net.cut_link(other, one, is_cut);
        }
    };
    cut(&mut net, true);
    net.run(seconds(20));
    restore(&mut net, "v4", backup, 1, Some("recovery"));
    net.run(seconds(240));
    assert_eq!((generation(&net, "h1"), generation(&net, "v1")), (2, 1));
    cut(&mut net, false);
    net.run(seconds(90));
    assert_healthy(&mut net, &[&MEMBERS[..], &["v4"]].concat(), 2);
}

/// Starts a machine from this disk, and completes its first writes. It has no peers.
fn start_alone(name: &str, keys: FakeKeys, recovered: RecoveredState) -> Machine {
    let now = Now {
        time: Time::from_origin(seconds(1)),
        wall: Timestamp(1_000),
    };
    let startup = Startup {
        name: NodeName::new(name).expect("a valid name"),
        addresses: vec![([10, 0, 0, 1], 6550).into()],
        roles: Vec::new(),
        groups: Vec::new(),
        voter_eligible: true,
        seeds: Vec::new(),
        awaits_seeds: false,
        first_voters: Vec::new(),
        bootstrap: None,
        recovered,
        settings: Settings::default(),
        keys: Arc::new(keys),
        seed: 1,
    };
    let mut machine = Machine::new(startup, now).expect("a machine starts");
    while let Some(effect) = machine.poll_effect() {
        if let Effect::Store { write_id, .. } = effect {
            machine.handle_input(MachineInput::Stored { write_id }, now);
        }
    }
    machine
}

#[test]
fn a_cluster_of_10_000_members_is_restored_completely() {
    let keys = keys_of("v1");
    let member = |number: u32| {
        let address = (std::net::Ipv4Addr::from(0x0A00_0000 + number), 6550).into();
        let name = format!("h{number}");
        MemberInfo {
            key: keys_of(&name).0,
            voter_eligible: false,
            ..new_voter(&name, address)
        }
    };
    let first = MemberInfo {
        key: keys.0,
        ..new_voter("v1", ([10, 0, 0, 1], 6550).into())
    };
    let bootstrap = ClusterBootstrap {
        cluster: ClusterId(1),
        tag: 1,
        admissions: None,
    };
    let cluster = PrebuiltCluster::new(
        bootstrap,
        NeighborhoodLimits::default(),
        first,
        (2..=10_000).map(member),
        1,
        &keys,
    );
    let disk = cluster
        .disk_of(NodeId::new(1, 1), None, &[])
        .expect("a member");
    let backup = start_alone("v1", keys, disk)
        .backup()
        .expect("a voter")
        .encode();
    let decoded = backup.decode().expect("a valid backup");
    assert_eq!(decoded.cluster_state(), cluster.cluster_state());

    let new_keys = keys_of("new machine");
    let recovery = decoded
        .plan(0, 1, new_keys.0, Vec::new())
        .expect("another generation");
    let voter = new_voter("v2", ([10, 0, 0, 2], 6550).into());
    let signed = SignedRecovery {
        recovery,
        signature: None,
    };
    let writes = decoded
        .restore(voter, signed, None, &[], Timestamp(0), &new_keys)
        .expect("a valid backup");
    let mut disk = Disk::default();
    writes.into_iter().for_each(|write| disk.write(write));
    let restored = start_alone("v2", new_keys, disk.recover());
    let state = &restored.view().expect("a member").cluster_state;
    assert_eq!((state.members().len(), state.voters().count()), (10_001, 1));
    let is_kept = |(node, member): (&NodeId, _)| state.member(*node) == Some(member);
    assert!(cluster.cluster_state().members().iter().all(is_kept));
}

#[test]
fn an_unusable_backup_or_a_wrong_key_changes_nothing() {
    let net = cluster();
    let decoded = || backup(&net, "v1").decode().expect("a valid backup");
    let address = ([10, 0, 0, 99], 6550).into();
    let restore =
        |decoded: DecodedBackup, voter: MemberInfo, key: &str, groups: &[InstalledGroup]| {
            let recovery = decoded
                .plan(7, 1, voter.key, voter.addresses.clone())
                .expect("another generation");
            assert_eq!(recovery.epoch.generation, 8);
            let signed = SignedRecovery::sign(recovery, &keys_of(key));
            decoded.restore(voter, signed, None, groups, Timestamp(0), &keys_of("v4"))
        };
    assert!(matches!(
        net.machine("h1").backup().err(),
        Some(BackupError::NotAVoter)
    ));
    assert_eq!(
        restore(decoded(), new_voter("v4", address), "stolen", &[]),
        Err(RestoreError::WrongKey)
    );
    let member = MemberInfo {
        key: keys_of("h1").0,
        ..new_voter("v4", address)
    };
    assert!(
        matches!(
            restore(decoded(), member, "recovery", &[]),
            Err(RestoreError::Refused(_))
        ),
        "the key of another member"
    );
    // A group that is newer than the backup starts with its initial data.
    let writes = restore(
        decoded(),
        new_voter("v4", address),
        "recovery",
        &[global_group()],
    )
    .expect("a valid backup");
    assert!(writes.iter().any(|write| matches!(
        write,
        Write::Raft {
            group: regions::GLOBAL,
            ..
        }
    )));
}

#[test]
fn a_restore_lists_the_revocations_that_it_undoes_also_after_another_recovery() {
    let mut net = cluster();
    let commit = |net: &mut Network, request, command| {
        net.propose("v1", request, command);
        net.run(seconds(2));
        assert!(
            matches!(net.outcome("v1", request), Some(Outcome::Committed { .. })),
            "{:?}",
            net.outcome("v1", request)
        );
    };
    let id = CredentialId(7);
    let label = Label::new("anna").expect("a valid label");
    let credential = Credential {
        label,
        hash: Digest256([1; 32]),
        right: None,
        grants: Grants::default(),
    };
    commit(
        &mut net,
        1,
        ControlOperation::CreateCredential { id, credential },
    );
    create_token(&mut net, "v1", 2, "rack7");
    let backup = backup(&net, "v1");
    let node = net.node("h2");
    let token = keys_of("rack7").0;
    commit(
        &mut net,
        3,
        ControlOperation::SetDrained {
            key: keys_of("h1").0,
            is_drained: true,
            reason: None,
        },
    );
    commit(
        &mut net,
        4,
        ControlOperation::Leave {
            node,
            reason: LeaveReason::Evicted,
        },
    );
    commit(&mut net, 5, ControlOperation::RevokeToken { id: token });
    commit(&mut net, 6, ControlOperation::RevokeCredential { id });
    for lost in ["v2", "v3"] {
        net.kill(lost);
    }
    net.run(seconds(20));
    recover(&mut net, "v1", Some("recovery")).expect("the others are gone");
    net.run(seconds(30));
    assert_eq!(
        (generation(&net, "h1"), notice(&net, "h1")),
        (2, None),
        "the recovery kept everything"
    );
    net.kill("h1");
    net.restart("h1");
    net.run(seconds(5));
    net.kill("v1");
    net.run(seconds(20));
    restore_after(&mut net, "v4", backup, (2, 1), Some("recovery"));
    net.run(seconds(30));
    let list = format!(
        ": h2 was evicted; the join token {:.12} was revoked; the credential `anna` was revoked; h1 was drained.",
        token.to_string()
    );
    for name in ["h1", "d1"] {
        let notice = notice(&net, name).unwrap_or_default();
        assert!(notice.contains(&list), "{name}: {notice}");
    }
}

#[test]
fn a_host_that_nobody_tells_about_a_restore_names_it_as_a_possible_cause() {
    let mut net = cluster();
    let backup = backup(&net, "v1");
    net.start("h3", NodeKind::Host, &["v1"]);
    net.run(seconds(2));
    for lost in ["h1", "h2", "d1"] {
        net.kill(lost);
    }
    lose_all_voters(&mut net);
    restore(&mut net, "v4", backup, 1, Some("recovery"));
    net.run(seconds(30));
    let problems = net.machine("h3").status().problems;
    assert!(
        problems.iter().any(|problem| problem
            .finding
            .message
            .contains("backup that is older than this host")),
        "{problems:?}"
    );
}
