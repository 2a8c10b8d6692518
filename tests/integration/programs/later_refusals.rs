//! After an attempt of unknown outcome, no refusal of a later attempt is reported as "nothing was
//! changed".

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fs, thread};

use hivemind_api::model::{ApiErrorKind, LOST_RECORDS};
use hivemind_client::{ClientError, HttpClient, HttpSettings, NewRecord, StreamName, Subject};
use hivemind_node::client::RegionClient;
use hivemind_test_support::host::Host;
use serde_json::Value;

use crate::backup_files::tool;
use crate::destructive_commands::{READS, command_line, commands_below};
use crate::faulty_proxy::{FaultyProxy, problem, response};

/// Creates what the commands need to reach their change.
const SETUP: &str = r#"kv set a 1, kv set a 2, stream create orders, consumer create orders billing, app set dm {"a":1},
    srv set dm one http=http://127.0.0.1:1/, hook create app/dm one http://127.0.0.1:1/, credential create shop --right read,
    service create web --port 80, token create, signing-key --signing-key-file key"#;

/// Commands that retry their change at once. Words in capitals stand for ids.
const REPEATED: &str = "kv set a 3, kv create b 1, kv delete a, kv delete --prefix a --yes, kv rollback a, kv import keys.json,
    app set dm {}, app create new {}, app edit dm, app delete dm, srv set dm one http=http://127.0.0.1:2/, srv edit dm one,
    srv create dm two http=http://127.0.0.1:2/, srv delete dm one, hook create app/dm two http://127.0.0.1:2/, hook delete app/dm HOOK,
    hook resume app/dm HOOK, stream append orders a, stream protect orders, stream set kv --versions 3 --yes,
    run --on eu1 --no-stdin --signing-key-file key -- true";

/// Commands that retry their change for many seconds. The lock also makes a new request
/// afterwards.
const PATIENT: &str = "stream append orders a --queue, lock backup --ttl 1h --wait 1h -- true";

/// Commands that send their change only once.
const SENT_ONCE: &str = "kv purge a, kv transaction steps.json, stream create new, stream set orders --keep 1h --yes, stream delete orders --yes,
    stream watch orders --consumer new, consumer create orders new, consumer set orders billing --from start, consumer delete orders billing, queue retry, queue drop --yes,
    session create a --ttl 1m, session renew SESSION, session delete SESSION, region create eu, region delete eu --yes,
    region delete-copy 1-1-1 --yes, region recover eu --yes, service create new --port 1, service delete web, service drain web --allow-outage,
    service resume web, service report web --status passing, credential create new --right read, credential set shop --right admin,
    credential rotate shop, credential delete shop, token create, token delete TOKEN, grants on, grants off --yes, ca rotate --yes, ca retire --yes,
    features enable sessions, features hold sessions, features release sessions, drain --allow-outage, resume, leave web1 --yes, evict web1 --yes,
    member delete web1 --yes, member set eu1 --roles host, voters add web1, voters remove web1, leader transfer web1,
    leader prefer --region global oslo, timing --down-after 3s, reload, recover --acknowledge, recovery-key --yes, runs cancel 1.1,
    site set aurora --away 30d, region verify global, region confirm-date --yes, kv protect a, hook test problems HOOK,
    acme enable a.test --directory https://127.0.0.1:1/, acme disable --yes, acme retry, acme rotate";

/// Commands that change only this machine, or do not use the HTTP API.
const LOCAL: &str =
    "init, join, restore, backup, signing-key, install-nginx, run-locked, serve-commands";

/// Commands that make a change only with failed work, lost records, a closed path or a Consul. They send it like
/// one of the commands above.
const NEED_MORE: &str = "consumer retry, consumer drop, rollback, runs retry, region salvage, routes release, import consul, consul switch, consul back";

/// Commands that have one exit status for all failures.
const ONE_STATUS: &str = "once";

fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim)
}

/// Each response that describes only its own attempt.
fn all_refusals() -> Vec<String> {
    let kinds = ApiErrorKind::ALL
        .into_iter()
        .filter(|kind| !matches!(kind, ApiErrorKind::Changed | ApiErrorKind::OutcomeUnknown));
    let others = [
        problem(503, LOST_RECORDS),
        problem(409, "of-a-later-version"),
        response(403, "a proxy"),
    ];
    kinds
        .map(|kind| problem(kind.status(), kind.name()))
        .chain(others)
        .collect()
}

/// A proxy that passes no change on. It closes the connection of the first one, and responds to the
/// others with one refusal after another.
struct LostChange {
    proxy: FaultyProxy,
    /// The heads of the changes.
    attempts: Arc<Mutex<Vec<String>>>,
}

impl LostChange {
    fn start(host: &Host, refusals: Vec<String>) -> Self {
        let attempts = Arc::new(Mutex::new(Vec::new()));
        let seen = Arc::clone(&attempts);
        let mut responses = [String::new()]
            .into_iter()
            .chain(refusals.into_iter().cycle());
        let proxy = FaultyProxy::start(host, move |head| {
            if head.starts_with("GET ") || head.starts_with("POST /api/v1/targets/select") {
                return None;
            }
            seen.lock().unwrap().push(head.to_owned());
            responses.next()
        });
        LostChange { proxy, attempts }
    }

    /// Runs a command that must report an unknown result. Returns its attempts.
    fn expect_unknown(self, host: &Host, line: &str) -> Vec<String> {
        let output = self.proxy.tool(host, line);
        assert!(
            output.status == 4 && !output.stderr.contains("nothing was changed"),
            "{line}: {output:?}"
        );
        self.attempts.lock().unwrap().clone()
    }
}

#[test]
fn each_command_that_writes_is_in_a_list() {
    let all = commands_below(&command_line());
    let name_of = |line: &str| {
        all.iter()
            .filter(|name| format!("{line} ").starts_with(&format!("{name} ")))
            .max_by_key(|name| name.len())
    };
    let lines = [
        READS, REPEATED, PATIENT, SENT_ONCE, LOCAL, NEED_MORE, ONE_STATUS,
    ]
    .into_iter()
    .flat_map(items);
    let listed: BTreeSet<&String> = lines.map(|line| name_of(line).expect(line)).collect();
    let missing: Vec<&String> = all.iter().filter(|name| !listed.contains(name)).collect();
    assert!(
        missing.is_empty(),
        "add these commands to a list of this file: {missing:?}"
    );
}

#[test]
fn the_tool_and_the_http_client_report_an_unknown_outcome_whatever_refusal_follows() {
    let host = &Host::new();
    host.init_with(&["--roles", "host"]).success();
    let _daemon = host.start_daemon();
    for line in items(SETUP) {
        tool(host, line).success();
    }
    fs::write(host.path("keys.json"), r#"[{"key":"new","value":"MQ=="}]"#).unwrap();
    fs::write(
        host.path("steps.json"),
        r#"{"steps":[{"action":"delete","key":"a"}]}"#,
    )
    .unwrap();
    // The patient clients wait at the same time.
    thread::scope(|scope| {
        for line in items(PATIENT) {
            scope.spawn(move || {
                assert!(
                    LostChange::start(host, all_refusals())
                        .expect_unknown(host, line)
                        .len()
                        > 1,
                    "{line}"
                )
            });
        }
        scope.spawn(|| check_http_client(host));
        check_commands(host);
    });
}

fn check_commands(host: &Host) {
    let id = |line, pointer| {
        tool(host, line)
            .json::<Value>()
            .pointer(pointer)
            .unwrap()
            .as_str()
            .unwrap()
            .to_owned()
    };
    let hook = id("hook list app/dm --json", "/hooks/0/id");
    let token = id("token list --json", "/tokens/0/id");
    let session = id("session create a --ttl 1h --json", "/id");
    let attempts_of = |line: &str, refusal: &str| {
        let line = line
            .replace("HOOK", &hook)
            .replace("TOKEN", &token)
            .replace("SESSION", &session);
        LostChange::start(host, vec![refusal.to_owned()]).expect_unknown(host, &line)
    };
    for line in items(SENT_ONCE) {
        assert_eq!(
            attempts_of(line, &problem(401, "unauthorized")).len(),
            1,
            "{line}"
        );
    }
    for refusal in all_refusals() {
        assert_eq!(attempts_of("kv set a 3", &refusal).len(), 3, "{refusal}");
    }
    // One refusal for each way in which a command can react.
    for refusal in [
        problem(401, "unauthorized"),
        problem(404, "not-found"),
        problem(503, "no-quorum"),
    ] {
        for line in items(REPEATED) {
            let attempts = attempts_of(line, &refusal);
            assert_eq!(
                attempts,
                [attempts[0].as_str(); 3],
                "{line}: each attempt is the same request"
            );
        }
    }
    let decided = LostChange::start(host, vec![problem(412, "changed")])
        .proxy
        .tool(host, "kv create a 1");
    assert_eq!(
        decided.status, 1,
        "a failed condition is the answer to all attempts: {decided:?}"
    );
}

fn client_of(proxy: &FaultyProxy) -> RegionClient {
    HttpClient::new(&HttpSettings {
        endpoints: vec![proxy.url()],
        ..HttpSettings::default()
    })
    .unwrap()
    .region("global")
}

#[tokio::main(flavor = "current_thread")]
async fn check_http_client(host: &Host) {
    let lost = [(); 7].map(|()| LostChange::start(host, all_refusals()));
    let [put, delete, append, queue, transaction, session, lock] =
        lost.each_ref().map(|lost| client_of(&lost.proxy));
    let orders = StreamName::new("orders").unwrap();
    let event = NewRecord::new(Subject::new("a").unwrap(), "1".into());
    let errors = tokio::join!(
        async { put.put("a", "1").await.err() },
        async { delete.delete("a").await.err() },
        async { append.append("orders", "a", "1").await.err() },
        async { queue.queue(&orders, vec![event]).await.err() },
        async { transaction.transaction().put("a", "1").commit().await.err() },
        async { session.session("a").await.err() },
        async { lock.lock("a").ttl(Duration::from_hours(1)).await.err() },
    );
    assert_eq!(
        <[_; 7]>::from(errors),
        [const { Some(ClientError::OutcomeUnknown) }; 7]
    );

    let unreadable = FaultyProxy::start(host, |_| Some(response(200, "{")));
    assert_eq!(
        client_of(&unreadable).put("a", "1").await,
        Err(ClientError::OutcomeUnknown)
    );
}
