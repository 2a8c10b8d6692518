//! The feature `sessions` through the CLI: sessions, transactions, protected keys, and services
//! with an id.

use std::fs;

use hivemind_test_support::blocking_http;
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::dns::resolve_until;
use hivemind_test_support::host::{Host, free_port, try_send};
use hivemind_test_support::wait::until;
use serde_json::{Value, json};

fn transact(host: &Host, steps: Value) -> CommandOutput {
    host.hivemind_with_input(
        &["kv", "transaction", "--json"],
        json!({ "steps": steps }).to_string(),
    )
}

pub(crate) fn run(host: &Host, line: &str) -> CommandOutput {
    host.hivemind(&line.split_whitespace().collect::<Vec<_>>())
}

/// Creates a credential, and returns the option that uses it.
pub(crate) fn credential(voter: &Host, name: &str, options: &[&str]) -> String {
    fs::write(
        voter.path(name),
        voter
            .hivemind(&[&["credential", "create", name], options].concat())
            .success(),
    )
    .unwrap();
    format!("--credential-file {}", voter.path(name).display())
}

#[test]
fn a_session_outlives_a_crash_of_the_voter_and_ends_with_its_host() {
    let (voter, daemon) = Host::first_voter();
    let web = Host::new();
    web.join(&[&voter.create_token(&[])], "web1").success();
    let web_daemon = web.start_daemon();
    let create = |options: &str| {
        run(&voter, &format!("session create {options}"))
            .success()
            .trim()
            .to_owned()
    };
    let tied = create("tied --host web1 --delete-keys");
    let other = create("other --ttl 1h");
    let acquire = |session| {
        transact(
            &voter,
            json!(["a", "b"].map(
                |key| json!({ "action": "acquire", "key": key, "value": "", "session": session })
            )),
        )
    };
    acquire(&tied).success();
    daemon.kill();
    let _daemon = voter.start_daemon();
    assert!(acquire(&other).stderr.contains(&tied));
    run(&voter, "timing --down-after 1.5s --release-after 1.6s").success();
    web_daemon.kill();
    until(
        || "the keys are deleted".to_owned(),
        || (run(&voter, "kv show b").status == 1).then_some(()),
    );
    assert_eq!(
        (
            run(&voter, &format!("session renew {tied}")).status,
            acquire(&other).status
        ),
        (1, 0)
    );
    assert_ne!(
        run(&voter, &format!("kv delete --table .sessions {other}")).status,
        0
    );
    assert!(!run(&voter, "stream list").success().contains("sessions"));
    run(&voter, &format!("session delete {other}")).success();
    assert_eq!(
        transact(&voter, json!([{ "action": "get", "key": "a" }])).json::<Value>()["records"][0]["attributes"]
            ["session"],
        Value::Null
    );
    for bad in [
        json!({ "action": "set", "key": "a" }),
        json!({ "action": "get", "key": "a", "revision": 1 }),
        json!({ "action": "check", "key": "a", "revision": 0 }),
    ] {
        assert_eq!(
            (
                transact(&voter, json!([{ "action": "delete", "key": "b" }, bad])).status,
                run(&voter, "kv show b").status
            ),
            (1, 0)
        );
    }
}

#[test]
fn only_its_owner_and_those_with_all_its_grants_use_a_session_until_the_owner_is_revoked() {
    let (voter, _daemon) = Host::first_voter();
    run(&voter, "kv protect db").success();
    let grants = [
        "--grant",
        "write global/kv/db",
        "--grant",
        "write global/kv/shared",
    ];
    let owner = credential(&voter, "owner", &grants);
    let create = |options: &str| {
        run(&voter, &format!("session create job {options}"))
            .success()
            .trim()
            .to_owned()
    };
    let acquire = |session: &str, options: &str| {
        let steps = json!({ "steps": [{ "action": "acquire", "key": format!("shared/{session}"), "value": "", "session": session }] });
        let line = format!("kv transaction {options}");
        voter
            .hivemind_with_input(
                &line.split_whitespace().collect::<Vec<_>>(),
                steps.to_string(),
            )
            .status
    };
    let end = |session: &str, options: &str| {
        run(&voter, &format!("session delete {session} {options}")).status
    };
    let narrow = credential(&voter, "narrow", &grants[2..]);
    for (options, status) in [
        (&owner, 0),
        (&credential(&voter, "twin", &grants), 0),
        (&credential(&voter, "admin", &["--right", "admin"]), 0),
        (&String::new(), 0),
        (&narrow, 1),
        // This grant does not reach the protected path.
        (&credential(&voter, "wide", &["--grant", "write */*"]), 1),
    ] {
        assert_eq!(
            [
                acquire(&create(&owner), options),
                end(&create(&owner), options)
            ],
            [status; 2],
            "{options}"
        );
    }
    let [held, last, unowned] = [&owner, &owner, ""].map(create);
    assert_eq!(
        [acquire(&held, &owner), end(&held, &narrow)],
        [0, 0],
        "the right to write all its keys is enough"
    );
    assert_eq!([acquire(&last, &owner), acquire(&unowned, &narrow)], [0, 0]);

    run(&voter, "credential delete owner").success();
    let left = voter.poll(&["session", "list"], |list: &Value| {
        !list.to_string().contains("owner")
    });
    assert!(left.to_string().contains(&unowned));
}

#[test]
fn a_protected_key_is_in_no_answer_without_a_grant_on_its_path() {
    let (voter, _daemon) = Host::first_voter();
    let web = Host::new();
    web.join(&[&voter.create_token(&[])], "web1").success();
    let _web_daemon = web.start_daemon();
    let local = |path: &str| {
        try_send(
            &web.path("data/hivemind.sock"),
            "GET",
            &format!("/api/v1/{path}consistency=local"),
            "",
        )
        .unwrap()
    };
    for line in ["kv set db/password hunter2", "kv set dbx open"] {
        run(&voter, line).success();
    }
    web.poll(&["status"], |status: &Value| {
        local("kv?").1.contains("hunter2") && status.to_string().contains("\"kv\"")
    });
    run(&voter, "kv protect db/").success();
    until(
        || "the copy forgets the key".to_owned(),
        || (local("kv/db/password?").0 == 403).then_some(()),
    );

    let owner = credential(&voter, "owner", &["--grant", "write global/kv/db"]);
    let admin = credential(&voter, "root", &["--right", "admin"]);
    run(&voter, &format!("kv set db/password hunter3 {owner}")).success();
    web.poll(&["kv", "list", "--allow-partial"], |page: &Value| {
        page["records"]
            .as_array()
            .is_some_and(|records| records.len() == 2)
    });
    let lists = [
        "kv list --allow-partial",
        "kv export --allow-partial",
        "timeline",
    ]
    .map(|line| run(&web, line).success());
    for list in lists.into_iter().chain(
        [
            "kv?",
            "folder?prefix=db&",
            "streams/kv/records?allow_partial=true&",
        ]
        .map(|path| local(path).1),
    ) {
        assert!(
            list.contains("dbx") && !list.contains("db/") && !list.contains("hunter"),
            "{list}"
        );
    }
    for line in [
        "kv list",
        "kv list db/",
        "kv export db/",
        "kv show db/password",
        "kv history db/password",
        "kv set db/new 1",
        "kv protect db --off",
        "consumer create kv all",
    ] {
        let refused = run(&voter, line);
        assert!(
            refused.status == 1 && refused.stderr.contains("global/kv/db"),
            "{line}: {refused:?}"
        );
    }
    assert_eq!(
        ["list", "delete_all"].map(|action| transact(
            &voter,
            json!([{ "action": action, "key": "d" }])
        )
        .status),
        [1, 1]
    );
    voter
        .hivemind_with_input(
            &["kv", "import"],
            run(&voter, "kv export --allow-partial").success(),
        )
        .success();
    assert_eq!(
        (
            run(&voter, "kv protect db").status,
            run(&voter, "kv protect db/password --off").status
        ),
        (0, 1)
    );
    fs::write(web.path("template"), r#"{{ key("db", "default") }}"#).unwrap();
    assert!(
        run(
            &web,
            &format!("watch --once --template {}", web.path("template").display())
        )
        .stderr
        .contains("read global/kv/db")
    );
    assert!(
        run(&web, &format!("kv list db/ {owner}"))
            .success()
            .contains("hunter3")
    );
    assert_eq!(run(&web, &format!("kv show dbx {owner}")).status, 1);
    run(&voter, &format!("kv protect db --off {admin}")).success();
    until(
        || "the copy has the key again".to_owned(),
        || local("kv?").1.contains("hunter3").then_some(()),
    );
}

#[test]
fn an_instance_with_an_id_is_served_while_all_its_checks_pass_also_after_a_crash() {
    let host = Host::new();
    let [dns, consul] = [(); 2].map(|()| std::net::SocketAddr::from(([127, 0, 0, 1], free_port())));
    let settings = format!(
        "--set dns_processor.listen={dns} --set dns_processor.zones=hive.,consul. --set consul_api.listen={consul}"
    );
    host.init_with(
        &format!("--roles host,dns_processor,consul_api {settings}")
            .split(' ')
            .collect::<Vec<_>>(),
    )
    .success();
    let daemon = host.start_daemon();
    let deployer = credential(&host, "deployer", &["--grant", "register my-web"]);
    let options = format!(
        "--address 192.0.2.7 --tag v2 --tag rule=Host(`a`) --meta env=prod --check tcp://{dns} --check-ttl 1h --when-all-fail empty"
    );
    run(
        &host,
        &format!("service create My_Web --port 80 --id a/1 {options} {deployer}"),
    )
    .success();
    run(
        &host,
        "service create db --port 1 --id db --address 192.0.2.8",
    )
    .success();
    for line in [
        "service create db --port 1 --id new",
        "service create my-web --port 1 --id db",
        "service delete --id db",
    ] {
        assert!(
            run(&host, &format!("{line} {deployer}"))
                .stderr
                .contains("`register db`"),
            "{line}"
        );
    }
    resolve_until(dns, "db.service.hive A", &["192.0.2.8"]);
    resolve_until(dns, "my-web.service.hive A", &[]);
    daemon.kill();
    let _daemon = host.start_daemon();
    run(
        &host,
        &format!("service report --id a/1 --status passing {deployer}"),
    )
    .success();
    resolve_until(
        dns,
        "v2.my-web.service.consul SRV",
        &["1 1 80 c0000207.addr.consul."],
    );
    resolve_until(dns, "c0000207.addr.consul A", &["192.0.2.7"]);
    assert_eq!(
        run(&host, "service show my-web --json").json::<Value>()["services"][0]["meta"]["env"],
        "prod"
    );
    blocking_http::until(
        consul,
        "/v1/health/service/my_web?passing",
        |found: &Value| found[0]["Service"]["Tags"][1] == "rule=Host(`a`)",
    );
    assert!(
        run(&host, "explain --offline my-web.service.consul")
            .success()
            .contains("192.0.2.7")
    );
    run(&host, "service drain my-web --allow-outage").success();
    resolve_until(dns, "my-web.service.hive A", &[]);
}

#[test]
fn a_grant_on_a_path_decides_which_locks_a_transaction_can_require() {
    let (voter, _daemon) = Host::first_voter();
    let jobs = credential(
        &voter,
        "jobs",
        &[
            "--grant",
            "write global/kv",
            "--grant",
            "write global/registry/srv/jobs",
        ],
    );
    let line = format!("kv transaction {jobs}");
    for (lock, status) in [("user:42", 1), ("jobs/import", 0)] {
        let first = run(
            &voter,
            &format!("lock {lock} -- printenv HIVEMIND_LOCK_TOKEN"),
        )
        .success();
        assert_eq!(
            run(&voter, &format!("lock {lock} {jobs} -- true")).status,
            status
        );

        // A lease without an end.
        let key = format!("srv/{lock}/leader");
        let steps = json!({ "steps": [{ "action": "set", "key": key, "value": "{}" }] });
        let held = voter
            .hivemind_with_input(
                &["kv", "transaction", "--table", "registry", "--json"],
                steps.to_string(),
            )
            .success();
        let current = serde_json::from_str::<Value>(&held).unwrap()["revision"]
            .as_u64()
            .unwrap();
        for (token, status) in [(first.trim().parse::<u64>().unwrap(), 1), (current, status)] {
            let steps = json!([{ "action": "check_lock", "key": lock, "revision": token }, { "action": "set", "key": lock, "value": "" }]);
            let output = voter.hivemind_with_input(
                &line.split_whitespace().collect::<Vec<_>>(),
                json!({ "steps": steps }).to_string(),
            );
            assert_eq!(output.status, status, "{lock} with {token}: {output:?}");
        }
    }
}
