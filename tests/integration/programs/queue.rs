//! Events wait on a host without a link, and reach their streams exactly once.

use std::fs;
use std::process::Command;

use hivemind_api::model::{
    CredentialDetail, EventCount, HostQueues, OwnQueue, Record, RecordPage, Region,
};
use hivemind_core::time::Timestamp;
use hivemind_node::client::{
    Consistency, HttpClient, HttpSettings, NewRecord, ReadStart, RegionClient, Revision,
    StreamName, Subject,
};
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::{Host, send, try_send};
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::until;

use crate::registered_services::wait_for_problem;
use crate::sessions::{credential, run};

const WAITING: &str = "data/outbox/.queue-1/global/waiting";

fn queue(host: &Host, arguments: &str, input: &str) -> CommandOutput {
    host.hivemind_with_input(
        &format!("stream append --queue {arguments}")
            .split(' ')
            .collect::<Vec<_>>(),
        input,
    )
}

fn wait_for_length(host: &Host, waiting: u64, set_aside: u64) -> OwnQueue {
    host.poll(&["queue", "show"], |queue: &OwnQueue| {
        queue.waiting == waiting && queue.set_aside == set_aside
    })
}

/// Kills the daemon, calls `meanwhile`, and starts the daemon again. That needs no voter.
fn restart(host: &Host, daemon: Process, meanwhile: impl FnOnce()) -> Process {
    daemon.kill();
    meanwhile();
    let daemon = host.spawn_daemon(&[]);
    host.poll(&["queue", "show"], |_: &OwnQueue| true);
    daemon
}

fn records(voter: &Host, stream: &str) -> Vec<Record> {
    let mut records: Vec<Record> = Vec::new();
    loop {
        let path = format!(
            "/api/v1/streams/{stream}/records?from={}",
            records.last().map_or(0, |last| last.revision)
        );
        let read = || try_send(&voter.path("data/hivemind.sock"), "GET", &path, "");
        let page: RecordPage = until(
            || format!("{:?}", read()),
            || serde_json::from_str(&read()?.1).ok(),
        );
        records.extend(page.records);
        if !page.more {
            return records;
        }
    }
}

fn texts(records: &[Record]) -> Vec<&str> {
    records
        .iter()
        .map(|record| record.text.as_deref().unwrap())
        .collect()
}

fn client_of(host: &Host) -> RegionClient {
    let endpoints = vec![host.path("data/hivemind.sock").display().to_string()];
    HttpClient::new(&HttpSettings {
        endpoints,
        ..HttpSettings::default()
    })
    .unwrap()
    .region("global")
}

#[tokio::test]
async fn ten_thousand_events_arrive_once_and_in_order_although_their_host_was_offline_and_killed() {
    let (voter, voter_daemon) = Host::first_voter();
    let host = Host::new();
    host.join(
        &[
            "--regions",
            "aboard",
            &voter.create_token(&["--regions", "aboard", "--grant", "write aboard/*"]),
        ],
        "ship1",
    )
    .success();
    let daemon = host.start_daemon();
    run(&voter, "region create aboard --voters 1").success();
    host.poll(&["region", "show", "aboard"], |region: &Region| {
        region.ready
    });
    run(&voter, "stream create --region aboard engine").success();
    voter_daemon.kill();

    let numbers: Vec<String> = (1..=10_000).map(|number| number.to_string()).collect();
    let events = StreamName::new("events").unwrap();
    let queue_with_key = async || {
        let event = NewRecord::new(Subject::new("ship1.count").unwrap(), "1".into());
        client_of(&host)
            .queue_once(&events, vec![event], "first")
            .await
            .unwrap();
    };
    queue_with_key().await;
    queue(&host, "events ship1.count", &numbers[1..5_000].join("\n")).success();
    queue(&host, "--region aboard engine speed", "12").success();
    host.poll(
        &["stream", "show", "--region", "aboard", "engine"],
        |shown: &serde_json::Value| shown["stream"]["records"] == 1,
    );
    let daemon = restart(&host, daemon, || {
        let file = host.path(WAITING).join("0.jsonl");
        fs::write(&file, fs::read_to_string(&file).unwrap() + "a torn line").unwrap();
    });
    queue_with_key().await;
    queue(&host, "events ship1.count", &numbers[5_000..].join("\n")).success();
    wait_for_length(&host, 10_000, 0);
    let plain = host.hivemind_with_input(&["stream", "append", "nothing", "a"], "x");
    assert!(
        plain.status >= 3 && plain.stderr.contains("--queue"),
        "{plain:?}"
    );
    assert!(
        Command::new("cp")
            .arg("-a")
            .arg(host.path(WAITING))
            .arg(host.path("saved"))
            .timed_output()
            .unwrap()
            .status
            .success()
    );

    let _voter_daemon = voter.start_daemon();
    host.poll(&["queue", "show"], |queue: &OwnQueue| {
        queue.waiting < 10_000
    });
    let daemon = restart(&host, daemon, || ());
    wait_for_length(&host, 0, 0);
    let arrived = records(&voter, "events");
    assert!(texts(&arrived) == numbers, "{} records", arrived.len());
    // The events show when they were queued, and a search by time finds when they have arrived.
    let last = arrived.last().unwrap();
    let position = async |time| {
        client_of(&voter)
            .position_at(&events, Timestamp(time), Consistency::Latest)
            .await
            .unwrap()
    };
    assert_eq!(position(last.time_ms + 1).await, ReadStart::Oldest);
    assert_eq!(
        position(last.time_ms + 3_600_000).await,
        ReadStart::After(Revision(last.revision))
    );

    // As if all responses had been lost. The stream does not show any more what it has got.
    run(&voter, "stream delete events --yes").success();
    let _daemon = restart(&host, daemon, || {
        fs::remove_dir_all(host.path(WAITING)).unwrap();
        fs::rename(host.path("saved"), host.path(WAITING)).unwrap();
    });
    queue_with_key().await;
    queue(&host, "events ship1.count", "new").success();
    wait_for_length(&host, 0, 0);
    assert_eq!(texts(&records(&voter, "events")), ["new"]);
}

#[test]
fn a_refused_or_damaged_event_is_set_aside_and_a_full_queue_refuses() {
    let (voter, voter_daemon) = Host::first_voter();
    run(&voter, "stream create small --max-size 4KiB").success();
    let shop = credential(&voter, "shop", &["--grant", "write global/*"]);
    let revoked = credential(&voter, "revoked", &["--grant", "write global/events"]);
    let host = Host::new();
    host.join(
        &["--set", "max_queue_size=1", &voter.create_token(&[])],
        "ship1",
    )
    .success();
    let daemon = host.start_daemon();
    voter_daemon.kill();

    for refused in [
        "small a",
        "events other.a",
        "events ship1..a",
        "--region nowhere events ship1.a",
        &format!("kv a {shop}"),
        &format!("small a {revoked}"),
    ] {
        assert_eq!(queue(&host, refused, "x").status, 1, "{refused}");
    }
    queue(&host, "events ship1.a", "damaged\nintact").success();
    queue(&host, &format!("events ship1.a {revoked}"), "borrowed").success();
    queue(
        &host,
        &format!("small a {shop}"),
        &format!("1\n{}\n2\n", "x".repeat(5_000)),
    )
    .success();
    let large = "x".repeat(500_000);
    queue(&host, &format!("missing a {shop}"), &large).success();
    let full = queue(&host, "events ship1.a", &large);
    assert!(
        full.status == 1 && full.stderr.contains("max_queue_size"),
        "{full:?}"
    );

    daemon.kill();
    let file = host.path(WAITING).join("0.jsonl");
    let text = fs::read_to_string(&file).unwrap();
    let stored = text.lines().flat_map(|line| {
        data_encoding::BASE64
            .decode(line.rsplit(' ').next().unwrap().as_bytes())
            .unwrap()
    });
    let stored = String::from_utf8_lossy(&stored.collect::<Vec<u8>>()).into_owned();
    assert!(
        stored.contains("borrowed")
            && !stored.contains(fs::read_to_string(voter.path("revoked")).unwrap().trim())
    );
    fs::write(&file, format!("#{}", &text[1..])).unwrap();
    let _voter_daemon = voter.start_daemon();
    until(
        || voter.log(),
        || (run(&voter, "credential delete revoked").status == 0).then_some(()),
    );
    let _daemon = host.start_daemon();

    let set_aside = wait_for_length(&host, 0, 4).events;
    let streams: Vec<_> = set_aside
        .iter()
        .map(|event| event.stream.as_deref())
        .collect();
    assert_eq!(
        streams,
        [None, Some("events"), Some("small"), Some("missing")]
    );
    assert_eq!(texts(&records(&voter, "events")), ["intact"]);
    assert_eq!(texts(&records(&voter, "small")), ["1", "2"]);
    assert_eq!(
        run(&host, &format!("queue show --json {shop}"))
            .json::<OwnQueue>()
            .events,
        set_aside[2..]
    );
    wait_for_problem(&voter, "hivemind queue retry", true);
    voter.poll(&["queue", "list"], |all: &HostQueues| {
        all.queues
            .iter()
            .any(|queue| queue.host == "ship1" && queue.set_aside == 4)
    });
    assert!(
        send(&voter, "GET", "/metrics", "")
            .contains("hivemind_queue_events{host=\"ship1\",state=\"set_aside\"} 4")
    );

    run(&voter, "stream create missing").success();
    assert_eq!(
        run(&host, "queue retry --json").json::<EventCount>().count,
        3
    );
    wait_for_length(&host, 0, 3);
    let late = &records(&voter, "missing")[0];
    assert_eq!(
        (late.author.as_str(), Some(late.time_ms)),
        ("shop", set_aside[3].time_ms)
    );
    let id = set_aside[1].id.as_deref().unwrap();
    assert_eq!(
        run(&host, &format!("queue drop {id} --yes {shop}")).status,
        1,
        "it belongs to another credential"
    );
    run(&host, &format!("queue retry {id} --adopt")).success();
    wait_for_length(&host, 0, 2);
    assert_eq!(texts(&records(&voter, "events")), ["intact", "borrowed"]);
    assert_eq!(
        run(&host, "queue drop --yes --json")
            .json::<EventCount>()
            .count,
        2
    );
    wait_for_problem(&voter, "hivemind queue retry", false);
}

#[test]
fn an_interrupted_retry_doubles_nothing_and_a_host_does_not_leave_with_events() {
    let (voter, voter_daemon) = Host::first_voter();
    let host = Host::new();
    host.join(
        &[&voter.create_token(&["--grant", "write global/*"])],
        "ship1",
    )
    .success();
    let daemon = host.start_daemon();
    // They move in several steps.
    for _ in 0..4 {
        queue(&host, "missing a", &"x".repeat(400_000)).success();
    }
    queue(&host, "late a", "1\n2").success();
    let set_aside = wait_for_length(&host, 0, 6).events;
    run(&voter, "stream create late").success();
    voter_daemon.kill();

    let folder = host.path(WAITING).with_file_name("set-aside");
    assert!(
        Command::new("cp")
            .arg("-a")
            .arg(&folder)
            .arg(host.path("saved"))
            .timed_output()
            .unwrap()
            .status
            .success()
    );
    assert_eq!(
        run(&host, "queue retry --stream late --json")
            .json::<EventCount>()
            .count,
        2
    );
    // As if the retry had removed nothing yet.
    let mut daemon = restart(&host, daemon, || {
        for file in fs::read_dir(host.path("saved"))
            .unwrap()
            .map(Result::unwrap)
        {
            if file.file_name() == "start" || !folder.join(file.file_name()).exists() {
                fs::rename(file.path(), folder.join(file.file_name())).unwrap();
            }
        }
    });
    wait_for_length(&host, 2, 4);
    let _voter_daemon = voter.start_daemon();
    assert!(wait_for_length(&host, 0, 4).events == set_aside[..4]);
    assert_eq!(texts(&records(&voter, "late")), ["1", "2"]);

    let is_listed = |all: &HostQueues| {
        all.queues
            .iter()
            .any(|queue| queue.host == "ship1" && queue.set_aside == 4)
    };
    voter.poll(&["queue", "list"], is_listed);
    for asked in [&host, &voter] {
        let refused = run(asked, "leave ship1");
        assert!(
            refused.status == 1 && refused.stderr.contains("queued events"),
            "{refused:?}"
        );
    }
    let unconfirmed = run(&voter, "member delete ship1");
    assert!(
        unconfirmed.status == 2 && unconfirmed.stderr.contains("4 queued events"),
        "{unconfirmed:?}"
    );
    run(&voter, "member delete ship1 --yes").success();
    voter.poll(&["queue", "list"], is_listed);

    daemon.wait_for_log("removed with queued events");
    assert_eq!(daemon.wait(), Some(5));
    // The CLI accepts a directory with a queue, but the cluster admits no evicted key.
    let refused = host.hivemind(&["join", &voter.create_token(&[])]);
    assert!(
        refused.status == 1 && refused.stderr.contains("revoked"),
        "{refused:?}"
    );
}

#[test]
fn a_narrowed_grant_sets_only_the_other_subjects_aside_and_an_eviction_names_the_credential() {
    let (voter, voter_daemon) = Host::first_voter();
    run(&voter, "stream create engine").success();
    let sensor = credential(
        &voter,
        "sensor",
        &[
            "--grant",
            "append global/engine/aurora",
            "--grant",
            "append global/engine/other",
        ],
    );
    assert!(
        run(&voter, &format!("stream show engine {sensor}"))
            .stderr
            .contains("read global/engine")
    );
    // The CLI sends an `Idempotency-Key`.
    voter
        .hivemind_with_input(
            &format!("stream append engine aurora.speed {sensor}")
                .split(' ')
                .collect::<Vec<_>>(),
            "direct",
        )
        .success();
    let host = Host::new();
    host.join(&[&voter.create_token(&[])], "ship1").success();
    let daemon = host.start_daemon();
    voter_daemon.kill();

    assert_eq!(
        queue(&host, &format!("engine borealis.speed {sensor}"), "x").status,
        1
    );
    for subject in ["aurora.first", "other", "aurora.last"] {
        queue(&host, &format!("engine {subject} {sensor}"), subject).success();
    }
    daemon.kill();
    let _voter_daemon = voter.start_daemon();
    until(
        || voter.log(),
        || (run(&voter, "credential rotate sensor --overlap 1s").status == 0).then_some(()),
    );
    voter
        .hivemind(&[
            "credential",
            "set",
            "sensor",
            "--revoke",
            "append global/engine/other",
        ])
        .success();
    voter.poll(
        &["credential", "show", "sensor"],
        |shown: &CredentialDetail| shown.former_secrets.is_empty(),
    );
    let _daemon = host.start_daemon();
    wait_for_length(&host, 0, 1);
    assert_eq!(
        texts(&records(&voter, "engine")),
        ["direct", "aurora.first", "aurora.last"]
    );

    run(&host, "queue drop --yes").success();
    let listed = voter.poll(&["queue", "list"], |all: &HostQueues| {
        all.queues.iter().any(|queue| !queue.credentials.is_empty())
    });
    let evicted = run(&voter, "evict ship1 --yes");
    assert!(
        evicted.status == 0 && evicted.stderr.contains(&listed.queues[0].credentials[0].id),
        "{evicted:?}"
    );
}
