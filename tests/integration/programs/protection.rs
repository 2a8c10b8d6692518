//! Protected records stay closed until their protection is switched off.

use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;

use hivemind_node::http::document;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::http::{JSON, get, send_request};
use hivemind_test_support::process::Process;
use serde_json::{Value, json};

use crate::sessions::{credential, run};

/// Its length is a multiple of three, so it has one form in Base64.
const SECRET: &str = "hunter222";
const MARK: &str = ".protected//db";

fn is_closed(voter: &Host, table: &str) -> bool {
    run(voter, &format!("kv show db/password --table {table}"))
        .stderr
        .contains(&format!("read global/{table}/db"))
}

#[test]
fn exports_imports_and_deletions_keep_a_protection_and_are_partial_only_on_request() {
    let (voter, mut daemon) = Host::first_voter();
    let admin = credential(&voter, "root", &["--right", "admin"]);
    let owner = credential(&voter, "db-owner", &["--grant", "write global/kv/db"]);
    for line in [
        "kv protect db",
        "kv set open 1",
        "kv set ∅ 1",
        &format!("kv set db/password {SECRET} {owner}"),
    ] {
        run(&voter, line).success();
    }
    let of_release = json!([{ "key": MARK, "flags": 0, "value": "", "ttl_s": 1 }, { "key": "db/password", "value": "aHVudGVyMjIy" }]);
    let exports = [&admin, &format!("db/pass {admin}"), &format!("db/ {owner}")]
        .map(|options| run(&voter, &format!("kv export {options}")).success());
    for (number, export) in exports
        .into_iter()
        .chain([of_release.to_string()])
        .enumerate()
    {
        let table = format!("moved{number}");
        run(&voter, &format!("stream create {table} --table")).success();
        voter
            .hivemind_with_input(&["kv", "import", "--table", &table], &export)
            .success();
        assert!(is_closed(&voter, &table), "{export}");
        assert_eq!(
            run(
                &voter,
                &format!("kv show db/password --table {table} {admin}")
            )
            .success()
            .trim(),
            SECRET
        );
    }
    let with_flags = json!([{ "key": ".protected//new", "value": "" }, { "key": "new/a", "value": "", "flags": 7, "ttl": 5 }]);
    let refused = voter.hivemind_with_input(&["kv", "import"], with_flags.to_string());
    assert!(
        refused.status == 1 && refused.stderr.contains("fields: ttl"),
        "{refused:?}"
    );
    assert!(
        !run(&voter, &format!("kv list {admin}"))
            .success()
            .contains("new"),
        "an import that would lock itself out changes nothing"
    );
    assert_eq!(
        run(&voter, &format!("kv set .protected/∅/db 1 {admin}")).status,
        1,
        "the tool of 0.1.1 imports a mark like this"
    );
    daemon.wait_for_log("accepted a change of a protection");
    let is_read = |line: &str| {
        ["audit::read", "db-owner", "db/password"]
            .iter()
            .all(|part| line.contains(part))
    };
    assert!(voter.log().lines().any(is_read), "{}", voter.log());

    let refused = run(&voter, &format!("kv set shop/cart 1 {owner}"));
    assert!(
        refused.stderr.contains("'write global/kv/shop/cart'"),
        "the advice is not wider than the request: {refused:?}"
    );
    assert_eq!(run(&voter, "kv protect db/inner").status, 1);
    assert!(
        run(&voter, &format!("kv list {owner} --allow-partial"))
            .stderr
            .contains("leaves out")
    );
    for line in [
        "kv list",
        "kv export",
        "kv delete --prefix d --dry-run",
        "kv delete --prefix d --yes",
        "kv delete --all --yes",
    ] {
        let before = run(&voter, &format!("kv export {admin}")).success();
        let refused = run(&voter, line);
        assert!(
            refused.status == 1
                && refused.stdout.is_empty()
                && refused.stderr.contains("global/kv/db"),
            "{line}: {refused:?}"
        );
        assert_eq!(run(&voter, &format!("kv export {admin}")).success(), before);
        let partial = run(&voter, &format!("{line} --allow-partial"));
        assert!(
            partial.status == 0
                && partial
                    .stderr
                    .contains("leaves out the protected keys in db"),
            "{line}: {partial:?}"
        );
        let whole = run(&voter, &format!("{line} {admin}"));
        assert!(
            whole.status == 0 && !whole.stderr.contains("leaves out"),
            "{line}: {whole:?}"
        );
    }
    assert!(is_closed(&voter, "kv") && run(&voter, "kv list .protected/").success().contains(MARK));
}

#[test]
fn a_file_on_standard_output_becomes_private_before_it_gets_a_secret() {
    let (voter, _daemon) = Host::first_voter();
    let admin = credential(&voter, "root", &["--right", "admin"]);
    for line in ["kv protect db", "kv set open 1", "kv set db/password 1"] {
        run(&voter, &format!("{line} {admin}")).success();
    }
    for (line, mode) in [
        ("kv export open", 0o644),
        ("kv export", 0o600),
        ("backup -", 0o600),
    ] {
        let file = std::fs::File::create(voter.path("output")).unwrap();
        file.set_permissions(PermissionsExt::from_mode(0o644))
            .unwrap();
        let mut command = voter.hivemind_command();
        command
            .args(line.split(' ').chain(admin.split(' ')))
            .stdout(file.try_clone().unwrap());
        assert_eq!(Process::spawn(&mut command).wait(), Some(0), "{line}");
        assert_eq!(
            file.metadata().unwrap().permissions().mode() & 0o777,
            mode,
            "{line}"
        );
    }
}

#[test]
fn closing_a_table_again_keeps_its_exceptions() {
    let (voter, _daemon) = Host::first_voter();
    let admin = credential(&voter, "root", &["--right", "admin"]);
    run(&voter, "kv set public/motd hello").success();
    for (options, is_open) in [
        ("--except public", true),
        ("", true),
        ("--ensure", true),
        ("--no-exceptions", false),
        ("--except public --ensure", true),
        ("--no-exceptions --ensure", false),
    ] {
        run(
            &voter,
            format!("kv protect --all {admin} {options}").trim_end(),
        )
        .success();
        let written = run(&voter, "kv set public/motd hello");
        assert_eq!(written.status == 0, is_open, "{options}: {written:?}");
    }
}

#[tokio::test]
async fn no_route_ends_a_protection_or_shows_protected_records() {
    let voter = Host::new();
    let [api, consul] = [(); 2].map(|()| SocketAddr::from(([127, 0, 0, 1], free_port())));
    voter
        .set_up(&[
            "init",
            "--roles",
            "host,observer,consul_api",
            "--set",
            &format!("consul_api.listen={consul}"),
            "--http-listen",
            &api.to_string(),
        ])
        .success();
    let _daemon = voter.start_daemon();
    let admin = credential(&voter, "root", &["--right", "admin"]);
    let bearer = format!(
        "Bearer {}",
        std::fs::read_to_string(voter.path("root")).unwrap().trim()
    );
    for line in [
        "kv protect db",
        "stream create log",
        "stream protect log",
        "consumer create log c",
        &format!("kv set db/password {SECRET} {admin}"),
    ] {
        run(&voter, line).success();
    }
    voter
        .hivemind_with_input(&["stream", "append", "log", "db/password"], SECRET)
        .success();
    let session = run(&voter, "session create job --delete-keys").success();

    let document = document();
    let mut routes: Vec<_> = hivemind_consul_api::routes()
        .iter()
        .map(|route| (consul, route.method().to_owned(), route.path()))
        .collect();
    for (path, methods) in document["paths"].as_object().unwrap() {
        routes.extend(
            methods
                .as_object()
                .unwrap()
                .keys()
                .map(|method| (api, method.to_uppercase(), path.as_str())),
        );
    }
    let fill = |path: &str, stream, key| {
        let part = |part| match part {
            "{stream}" => stream,
            "{key}" | "{*key}" | "{subject}" => key,
            _ if str::starts_with(part, '{') => "c",
            _ => part,
        };
        path.split('/').map(part).collect::<Vec<_>>().join("/")
    };

    for (at, _, path) in routes.iter().filter(|(_, method, _)| method == "GET") {
        for target in [
            fill(path, "kv", "db/password"),
            fill(path, "log", "db/password"),
            fill(path, "log", "db/password") + "?table=log",
        ] {
            let body = get(*at, &target).await.body;
            assert!(
                !body.contains(SECRET) && !body.contains("aHVudGVyMjIy"),
                "{target}: {body}"
            );
        }
    }
    for path in ["kv", "folder", "entries"] {
        assert_eq!(
            get(api, &format!("/api/v1/{path}")).await.json::<Value>()["left_out"]["protected"],
            json!(["db"]),
            "{path}"
        );
    }

    // This response has no field that could say what it lacks.
    for (query, status) in [
        ("", 403),
        ("?allow_partial=true", 200),
        ("?filter=open/%3E", 200),
    ] {
        let changes = get(api, &format!("/api/v1/streams/kv/records{query}")).await;
        assert_eq!(changes.status, status, "{query}");
    }

    let step = |action| json!({ "action": action, "key": MARK });
    let attempts = [
        ("", Value::Null),
        ("?ttl=1h", Value::Null),
        ("?recurse", Value::Null),
        ("?prefix=.", Value::Null),
        (
            "",
            json!({ "records": [{ "subject": MARK, "deleted": true }] }),
        ),
        ("", json!({ "steps": [step("delete_all")] })),
        ("", json!({ "steps": [step("get"), step("delete")] })),
        (
            "",
            json!({ "steps": [{ "action": "acquire", "key": MARK, "value": "", "session": session.trim() }] }),
        ),
        ("", json!([{ "KV": { "Verb": "delete-tree", "Key": "" } }])),
    ];
    // Only a route that obeys this header writes records.
    let writes_records = |method: &str, path: &str| {
        document["paths"][path][method.to_lowercase()]
            .to_string()
            .contains("Idempotency-Key")
    };
    let writes = routes.iter().filter(|(at, method, path)| {
        (*at == consul && method != "GET") || writes_records(method, path)
    });
    for (at, method, path) in writes {
        for (query, body) in &attempts {
            let target = fill(path, "kv", MARK) + query;
            let body = if body.is_null() {
                String::new()
            } else {
                body.to_string()
            };
            send_request(
                *at,
                method,
                &target,
                &[JSON, ("Authorization", &bearer)],
                &body,
            )
            .await;
            let marks: Value = get(api, &format!("/api/v1/entries?prefix={MARK}"))
                .await
                .json();
            let mark = &marks["records"][0];
            let is_lasting = mark["subject"] == MARK
                && mark["expires_ms"].is_null()
                && mark["attributes"]["session"].is_null();
            assert!(is_lasting, "{method} {target} {body}: {marks}");
        }
    }
    assert!(is_closed(&voter, "kv"));
}
