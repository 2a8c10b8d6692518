//! A result counts only for the process that it saw.

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use hivemind_host::role::ClusterFacts;
use hivemind_sections::catalog::{Change, ChangeRequest, HostServices, Target};
use hivemind_sections::{Health, HealthStatus};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::published_services::{Host, folder};

/// `quick` always passes its check, `slow` passes when the test responds, and `web` reports itself.
struct Machine {
    root: TempDir,
    _quick: TcpListener,
    slow: TcpListener,
}

const NAMES: [&str; 3] = ["quick", "slow", "web"];

impl Machine {
    async fn healthy() -> (Machine, Host) {
        let quick = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let slow = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let options = "port = 80, check_interval = 3600, check_timeout = 60, check_failures = 5";
        let file = format!(
            "service = [{{ name = 'quick', check = 'tcp://{}', {options} }}, {{ name = 'slow', check = 'http://{}/', {options} }}, \
             {{ name = 'web', port = 80, check_ttl = 3600 }}]",
            quick.local_addr().expect("it is bound"),
            slow.local_addr().expect("it is bound"),
        );
        let machine = Machine {
            root: folder(&[("all.toml", &file)]),
            _quick: quick,
            slow,
        };
        let mut host = Host::start(machine.root.path()).await;
        host.report(HealthStatus::Passing).await;
        answer(machine.next_probe().await, 200).await;
        until_healthy(&mut host, &NAMES).await;
        (machine, host)
    }

    async fn next_probe(&self) -> TcpStream {
        let (mut probe, _) = timeout(Duration::from_secs(30), self.slow.accept())
            .await
            .expect("a probe begins")
            .expect("a connection");
        assert_ne!(probe.read(&mut [0; 4096]).await.expect("a request"), 0);
        probe
    }
}

async fn answer(mut probe: TcpStream, status: u16) {
    // Fails if the host has given the probe up.
    drop(
        probe
            .write_all(
                format!("HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: 0\r\n\r\n")
                    .as_bytes(),
            )
            .await,
    );
}

fn healthy(services: &HostServices) -> Vec<&str> {
    let usable = services
        .entries
        .iter()
        .filter(|entry| entry.drain.is_none() && !services.awaits_check(entry));
    let passing = usable.filter(|entry| {
        Health::worst(entry.checks.values())
            .is_some_and(|health| health.status == HealthStatus::Passing)
    });
    passing.map(|entry| entry.name.as_str()).collect()
}

/// No other instance may be healthy meanwhile.
async fn until_healthy(host: &mut Host, expected: &[&str]) -> HostServices {
    loop {
        let services = host.next_section().await;
        assert!(
            healthy(&services)
                .iter()
                .all(|name| expected.contains(name)),
            "{services:?}"
        );
        if healthy(&services) == expected {
            return services;
        }
    }
}

async fn change_all(host: &Host, change: fn(Target) -> Change) {
    let changes = NAMES.map(|name| change(Target::Named(name.parse().expect("a name"))));
    host.registry
        .change(ChangeRequest::new(changes.into()))
        .await
        .expect("the services exist");
}

#[derive(Clone, Copy, Debug)]
enum Event {
    Resume,
    ResumeOfHost,
    ResumeOfStoppedHost,
    Recheck,
    Crash,
    Reboot,
}

impl Event {
    async fn happen(self, machine: &Machine, mut host: Host) -> Host {
        let file = machine.root.path().join("var/host-last-stop.json");
        match self {
            Event::Resume => {
                change_all(&host, |target| Change::Drain(target, Some(String::new()))).await;
                change_all(&host, |target| Change::Drain(target, None)).await;
            }
            Event::ResumeOfHost | Event::ResumeOfStoppedHost => {
                host.role
                    .apply(Arc::new(Some(ClusterFacts { is_drained: true })))
                    .await
                    .expect("inotify works");
                until_healthy(&mut host, &[]).await;
                if matches!(self, Event::ResumeOfStoppedHost) {
                    host.stop().await;
                    host = Host::start(machine.root.path()).await;
                    answer(machine.next_probe().await, 200).await;
                }
                host.role
                    .apply(Arc::new(Some(ClusterFacts::default())))
                    .await
                    .expect("inotify works");
            }
            Event::Recheck => change_all(&host, Change::Recheck).await,
            Event::Crash => {
                let while_running = fs::read(&file).expect("the file exists");
                host.stop().await;
                fs::write(&file, while_running).expect("write a file");
                host = Host::start(machine.root.path()).await;
            }
            Event::Reboot => {
                host.stop().await;
                let saved = fs::read_to_string(&file).expect("the file exists");
                fs::write(
                    &file,
                    saved.replace(r#""boot_id":""#, r#""boot_id":"former "#),
                )
                .expect("write a file");
                host = Host::start(machine.root.path()).await;
            }
        }
        host
    }
}

#[tokio::test]
async fn each_instance_waits_for_its_own_new_result_and_for_no_other() {
    for event in [
        Event::Resume,
        Event::ResumeOfHost,
        Event::ResumeOfStoppedHost,
        Event::Recheck,
        Event::Crash,
        Event::Reboot,
    ] {
        let (machine, host) = Machine::healthy().await;
        let mut host = event.happen(&machine, host).await;
        let services = until_healthy(&mut host, &["quick"]).await;
        for entry in &services.entries[1..] {
            assert!(services.awaits_check(entry), "{event:?}");
            assert!(
                entry
                    .checks
                    .values()
                    .all(|check| check.health.status == HealthStatus::Failing),
                "0.1.2 reads only this"
            );
        }
        host.report(HealthStatus::Passing).await;
        until_healthy(&mut host, &["quick", "web"]).await;
        answer(machine.next_probe().await, 200).await;
        until_healthy(&mut host, &NAMES).await;
        host.stop().await;
    }
}

#[derive(Clone, Copy, Debug)]
enum Drain {
    Instance,
    Host,
}

impl Drain {
    /// Drains or resumes `web`, and waits until the role has taken the drain.
    async fn set(self, host: &mut Host, is_drained: bool) {
        match self {
            Drain::Instance => {
                change_web(host, |target| {
                    Change::Drain(target, is_drained.then(String::new))
                })
                .await
            }
            Drain::Host => {
                let facts = ClusterFacts { is_drained };
                host.role
                    .apply(Arc::new(Some(facts)))
                    .await
                    .expect("inotify works");
            }
        }
        if is_drained {
            while !healthy(&host.next_section().await).is_empty() {}
        }
    }
}

async fn change_web(host: &Host, change: impl Fn(Target) -> Change) {
    let change = change(Target::Named("web".parse().expect("a name")));
    host.registry
        .change(ChangeRequest::new(vec![change]))
        .await
        .expect("the service exists");
}

/// A host with only `web`, which has reported before and during a drain.
async fn reported_during(drain: Drain) -> (TempDir, Host) {
    let root = folder(&[(
        "web.toml",
        "service = [{ name = 'web', port = 80, check_ttl = 3600 }]",
    )]);
    let mut host = Host::start(root.path()).await;
    host.report(HealthStatus::Passing).await;
    until_healthy(&mut host, &["web"]).await;
    drain.set(&mut host, true).await;
    host.report(HealthStatus::Passing).await;
    (root, host)
}

#[tokio::test]
async fn a_report_during_any_drain_counts_at_a_plain_resume() {
    for drain in [Drain::Instance, Drain::Host] {
        for restarts_daemon in [false, true] {
            let (root, mut host) = reported_during(drain).await;
            if restarts_daemon {
                host.stop().await;
                host = Host::start(root.path()).await;
            }
            drain.set(&mut host, false).await;
            until_healthy(&mut host, &["web"]).await;
            host.stop().await;
        }
    }
}

#[tokio::test]
async fn a_report_during_a_drain_counts_neither_for_a_recheck_nor_for_the_next_drain() {
    for rechecks in [true, false] {
        let (_root, mut host) = reported_during(Drain::Instance).await;
        if rechecks {
            // `resume --wait` and rollouts begin with this.
            change_web(&host, Change::Recheck).await;
        } else {
            for is_drained in [false, true, false] {
                Drain::Instance.set(&mut host, is_drained).await;
            }
        }
        let current = host
            .registry
            .change(ChangeRequest::new(Vec::new()))
            .await
            .expect("the role runs");
        assert!(
            current.services.entries[0].awaits_check,
            "rechecks: {rechecks}"
        );
        host.stop().await;
    }
}

#[tokio::test]
async fn a_probe_from_before_does_not_count_and_a_failed_one_is_repeated_before_its_interval() {
    let (machine, mut host) = Machine::healthy().await;
    change_all(&host, Change::Recheck).await;
    let old = machine.next_probe().await;
    change_all(&host, Change::Recheck).await;
    answer(old, 200).await;
    answer(machine.next_probe().await, 503).await;
    while until_healthy(&mut host, &["quick"]).await.entries[1].awaits_check {}
    answer(machine.next_probe().await, 200).await;
    until_healthy(&mut host, &["quick", "slow"]).await;
    host.stop().await;
}

#[tokio::test]
async fn an_orderly_restart_and_a_needless_or_checked_resume_keep_all_results() {
    let (machine, host) = Machine::healthy().await;
    host.stop().await;
    let mut host = Host::start(machine.root.path()).await;
    assert_eq!(healthy(&host.next_section().await), NAMES);
    change_all(&host, |target| Change::Drain(target, None)).await;
    change_all(&host, |target| Change::Drain(target, Some(String::new()))).await;
    until_healthy(&mut host, &[]).await;
    change_all(&host, Change::ResumeChecked).await;
    assert_eq!(healthy(&host.next_section().await), NAMES);
    host.stop().await;
}

#[tokio::test]
async fn a_new_port_id_or_name_leaves_no_gap_before_the_first_result() {
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let check = format!(
        "check = 'http://{}/', check_timeout = 60",
        silent.local_addr().unwrap()
    );
    for keys in [
        "name = 'web', port = 81",
        "name = 'web', port = 80, id = 'blue'",
        "name = 'shop', port = 80",
    ] {
        let root = folder(&[("web.toml", "service = [{ name = 'web', port = 80 }]")]);
        let mut host = Host::start(root.path()).await;
        let before = host.next_section().await;
        fs::write(
            root.path().join("hosts.d/web.toml"),
            format!("service = [{{ {keys}, {check} }}]"),
        )
        .unwrap();
        let mut services = host.next_section().await;
        while services == before {
            services = host.next_section().await;
        }
        assert!(
            matches!(&services.entries[..], [only] if only.awaits_check),
            "{keys}: {services:?}"
        );
        host.stop().await;
    }
}
