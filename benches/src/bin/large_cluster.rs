//! Lets a real voter and a real DNS server hold the state of many members:
//! `large_cluster [MEMBERS]`, by default 100,000.
//!
//! Each member is enrolled and joins with a key of its own, and has a signed config with an address
//! and a service. But none of them runs: their address is a socket of this program that never
//! answers. The configs are written to the data folder of the DNS server.

use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use hivemind_benches::daemon_host::{Host, Programs, free_address};
use hivemind_core::ids::{NodeName, Seq};
use hivemind_core::keys::{Keys, Purpose};
use hivemind_core::machine::cached_config;
use hivemind_core::storage::Write;
use hivemind_core::wire::access::{
    Enrollment, Label, NodePermissions, RolePermissions, SignedEnrollment,
};
use hivemind_core::wire::command::{Command, Outcome};
use hivemind_core::wire::host_config::HeldConfig;
use hivemind_core::wire::host_config::{HostConfig, SignedConfig};
use hivemind_core::wire::member_info::{JoinRequest, SignedJoin};
use hivemind_core::wire::{codec, feature};
use hivemind_node::{
    HostSection, IntoSections, Node, NodeHandle, RoleSpec, Section, Service, ServiceSection,
    Settings,
};
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_storage::Storage;
use tokio::task::JoinSet;

const IN_FLIGHT: u32 = 128;

fn main() -> Result<()> {
    let members: u32 = std::env::args()
        .nth(1)
        .map_or(Ok(100_000), |text| text.parse())
        .context("usage: large_cluster [MEMBERS]")?;
    let programs = Programs::find()?;
    let silent = UdpSocket::bind("127.0.0.1:0")?;
    let dns_address = free_address();
    let mut voter = Host::first_with(&programs, "v1", &["--roles", "host"])?;
    start(&mut voter);
    voter.stop()?;
    let configs =
        tokio::runtime::Runtime::new()?.block_on(fill(&voter, members, silent.local_addr()?))?;
    timed("restart of the voter, to its first commit", || {
        voter.start();
        until(|| voter.can_commit())
    })?;
    println!("voter: {:.0} MB", voter.resident_mb()?);

    let token = voter.run_cli(&[
        "token",
        "create",
        "--roles",
        "host,dns_processor",
        "--uses",
        "2",
    ])?;
    let mut host = timed("enrollment of a host", || {
        Host::join(&programs, "late", &token, false)
    })?;
    timed("its join", || {
        start(&mut host);
        Ok(())
    })?;
    let mut dns = Host::join_with(
        &programs,
        "dns1",
        &token,
        &[
            "--roles",
            "dns_processor",
            "--set",
            &format!("dns_processor.listen={dns_address}"),
        ],
    )?;
    timed(
        "join of a DNS server, with a snapshot of all members",
        || {
            start(&mut dns);
            Ok(())
        },
    )?;
    dns.stop()?;
    Storage::open(&dns.path("data"), &Vec::new)?
        .0
        .write(&configs)?;
    timed("restart of the DNS server, to its first answer", || {
        dns.start();
        until(|| resolves(dns_address, members / 2))
    })?;
    timed("backup, with a snapshot of the voter", || {
        voter.run_cli(&["backup", &voter.path("backup").display().to_string()])
    })?;
    for (title, node) in [("voter", &voter), ("DNS server", &dns), ("host", &host)] {
        println!(
            "{title} at the end: {:.0} MB, peak {:.0} MB",
            node.resident_mb()?,
            node.peak_mb()?
        );
    }
    Ok(())
}

fn start(host: &mut Host) {
    host.start();
    host.wait_until_ready();
}

fn timed<T>(what: &str, work: impl FnOnce() -> Result<T>) -> Result<T> {
    let begin = Instant::now();
    let result = work().context(what.to_owned())?;
    println!("{what}: {:.2} s", begin.elapsed().as_secs_f64());
    Ok(result)
}

fn until(check: impl Fn() -> Result<bool>) -> Result<()> {
    let begin = Instant::now();
    while !check().unwrap_or(false) {
        ensure!(
            begin.elapsed() < Duration::from_secs(120),
            "no success after two minutes"
        );
        std::thread::sleep(Duration::from_millis(10));
    }
    Ok(())
}

fn resolves(server: SocketAddr, number: u32) -> Result<bool> {
    let socket = UdpSocket::bind("127.0.0.1:0")?;
    let mut response = [0; 512];
    socket.set_read_timeout(Some(Duration::from_millis(50)))?;
    socket.send_to(
        format!("\0\0\0\0\0\x01\0\0\0\0\0\0\x0ahost{number:06}\x04node\x04hive\0\0\x01\0\x01")
            .as_bytes(),
        server,
    )?;
    Ok(socket.recv(&mut response)? > 12 && response[7] > 0)
}

fn role() -> RoleSpec {
    RoleSpec::new("host").publishing([HostSection::kind(), ServiceSection::kind()])
}

async fn commit(node: &NodeHandle, command: Command) -> Result<()> {
    let outcome = node.propose(command).await;
    ensure!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    Ok(())
}

/// Runs the voter in this process, and adds the members. Returns their configs.
async fn fill(voter: &Host, members: u32, address: SocketAddr) -> Result<Vec<Write>> {
    let mut settings = Settings::default();
    settings.control.max_leaves = 0;
    let node = Node::builder(NodeName::new("v1")?)
        .settings(settings)
        .data_dir(voter.path("data"))
        .listen(voter.listen())
        .voter(true)
        .start()
        .await?;
    node.handle()
        .wait_for_status(|status| status.machine.leader.is_some())
        .await;
    let roles = vec![RolePermissions {
        name: role().name,
        publishes: None,
        subscribes: None,
    }];
    let token = Arc::new(Ed25519Keys::generate()?);
    let permissions = NodePermissions {
        roles,
        voter: false,
        grants: Default::default(),
    };
    commit(
        node.handle(),
        Command::CreateToken {
            id: token.public(),
            label: Label::new("bench")?,
            permissions,
            ttl: Duration::from_hours(1),
            uses: members,
        },
    )
    .await?;
    let mut joining = JoinSet::new();
    let mut configs = Vec::new();
    let begin = Instant::now();
    for number in 0..members + IN_FLIGHT {
        if number < members {
            joining.spawn(join(
                node.handle().clone(),
                Arc::clone(&token),
                number,
                address,
            ));
        }
        if number >= IN_FLIGHT {
            configs.push(joining.join_next().await.context("a join is missing")???);
        }
    }
    println!(
        "{members} members: {:.0} enrollments and joins a second",
        f64::from(members) / begin.elapsed().as_secs_f64()
    );
    node.stop().await;
    Ok(configs)
}

async fn join(
    node: NodeHandle,
    token: Arc<Ed25519Keys>,
    number: u32,
    address: SocketAddr,
) -> Result<Write> {
    let keys = Ed25519Keys::generate()?;
    let name = NodeName::new(&format!("host{number:06}"))?;
    let key = keys.public();
    let cluster = node.view().context("no view")?.cluster_state.cluster();
    let enrollment = Enrollment {
        cluster,
        token: token.public(),
        key,
        name: name.clone(),
        roles: vec![role()],
        voter: false,
        channel: Default::default(),
    };
    commit(
        &node,
        Command::Enroll(SignedEnrollment::new(enrollment, &*token, &keys).into()),
    )
    .await?;
    let request = JoinRequest {
        nonce: 1,
        name,
        key,
        addresses: vec![address],
        roles: vec![role()],
        voter_eligible: false,
        features: feature::known(),
        previous: None,
    };
    let signature = keys.sign(&Purpose::Join.digest(&codec::encode(&request)));
    commit(&node, Command::Join(SignedJoin { request, signature })).await?;
    let member = loop {
        match node
            .view()
            .and_then(|view| Some(view.cluster_state.member_by_key(&key)?.node))
        {
            Some(member) => break member,
            None => tokio::time::sleep(Duration::from_millis(1)).await,
        }
    };
    let host = HostSection {
        addresses: vec![Ipv4Addr::from((10 << 24) + number).into()],
    };
    let services = ServiceSection {
        services: vec![Service::new(&format!("service{}", number / 100), 80)],
    };
    let config = SignedConfig::new(
        HostConfig {
            node: member,
            seq: Seq(1),
            sections: (&host, &services).into_sections()?,
        },
        &keys,
    );
    let (entry, value) = cached_config(&HeldConfig { member, config });
    Ok(Write::Cache(vec![(entry, Some(value))]))
}
