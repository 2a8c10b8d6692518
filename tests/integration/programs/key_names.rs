//! A key is found as it was written, by each reader.

use std::io::{BufRead as _, BufReader};
use std::net::SocketAddr;
use std::process::Stdio;

use hivemind_client::internal::percent_encoded;
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::{Host, free_port, send};
use hivemind_test_support::http::send_request;
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::TimedChild as _;
use serde_json::{Value, json};

/// None is the beginning of another one.
const KEYS: [&str; 7] = [
    "plain/ü",
    "/leading/a",
    "trailing/",
    "two//slashes",
    " a b/c ",
    "wild/*/>",
    "tab\t%20?#",
];

/// The commands that print a key in JSON. `KEY` stands for it.
const READERS: [&str; 5] = [
    "kv get KEY --json",
    "kv list KEY --json",
    "kv export KEY",
    "kv history KEY --json",
    "watch kv/KEY --once",
];

fn run(host: &Host, command: &str, key: &str) -> CommandOutput {
    let words: Vec<String> = command
        .split(' ')
        .map(|word| word.replace("KEY", key))
        .collect();
    host.hivemind(&words.iter().map(String::as_str).collect::<Vec<_>>())
}

fn render(host: &Host, expression: &str) -> CommandOutput {
    let template = host.path("template");
    std::fs::write(&template, format!("{{{{ {expression}|tojson }}}}")).unwrap();
    run(
        host,
        "watch --once --template KEY",
        template.to_str().unwrap(),
    )
}

fn rendered(host: &Host, expression: &str) -> Value {
    render(host, expression).json()
}

fn import(host: &Host, key: &str, base64: &str) {
    host.hivemind_with_input(
        &["kv", "import"],
        json!([{ "key": key, "value": base64 }]).to_string(),
    )
    .success();
}

fn first_watched(host: &Host, prefix: &str) -> Value {
    let mut child = host
        .hivemind_command()
        .args(["kv", "watch", prefix, "--json"])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(child.timed_stdout()).lines();
    let _child = Process::from(child);
    serde_json::from_str(&lines.next().unwrap().unwrap()).unwrap()
}

#[tokio::test]
async fn each_reader_finds_a_key_as_it_was_written() {
    let host = Host::new();
    let consul = SocketAddr::from(([127, 0, 0, 1], free_port()));
    host.init_with(&[
        "--roles",
        "host,consul_api",
        "--set",
        &format!("consul_api.listen={consul}"),
    ])
    .success();
    let _daemon = host.start_daemon();
    let secret = host
        .hivemind(&["credential", "create", "shop", "--grant", "write global/kv"])
        .success();
    let token = [("X-Consul-Token", secret.trim())];
    for key in KEYS {
        let quoted = json!(key).to_string();
        // All three writers change the same key.
        import(&host, key, "MQ==");
        let path = format!("/v1/kv/{}", percent_encoded(key));
        assert_eq!(
            send_request(consul, "PUT", &path, &token, "2").await.status,
            200,
            "{key}"
        );
        assert_eq!(
            send_request(consul, "GET", &path, &token, "")
                .await
                .json::<Value>()[0]["Key"],
            key
        );
        assert_eq!(run(&host, "kv get KEY", key).success(), "2", "{key}");
        run(&host, "kv set KEY 3", key).success();
        let history: Value = run(&host, "kv history KEY --json", key).json();
        assert_eq!(history["records"].as_array().unwrap().len(), 3, "{history}");

        for reader in READERS {
            let output = run(&host, reader, key).success();
            assert!(output.contains(&quoted), "{reader}, {quoted}: {output}");
        }
        let listed = send(
            &host,
            "GET",
            &format!("/api/v1/kv?prefix={}", percent_encoded(key)),
            "",
        );
        assert!(listed.contains(r#""text":"3""#), "{quoted}: {listed}");
        assert_eq!(first_watched(&host, key)["subject"], key);
        let steps =
            json!({ "steps": [{ "action": "get", "key": key }, { "action": "list", "key": key }] });
        let found = host
            .hivemind_with_input(&["kv", "transaction", "--json"], steps.to_string())
            .success();
        assert_eq!(found.matches(&quoted).count(), 2, "{found}");
        assert_eq!(
            rendered(&host, &format!("[key({quoted}), keys({quoted}), keys('')]")),
            json!(["3", { "": "3" }, { key: "3" }])
        );

        for deletion in ["kv delete KEY", "kv delete --prefix KEY --yes"] {
            run(&host, deletion, key).success();
            assert_eq!(
                run(&host, "kv get KEY", key).status,
                1,
                "{deletion}, {quoted}"
            );
            run(&host, "kv rollback KEY", key).success();
        }
        run(&host, "kv purge KEY", key).success();
    }
}

#[test]
fn a_slash_too_many_selects_nothing_and_a_folder_is_not_a_setting() {
    let (host, _daemon) = Host::first_voter();
    import(&host, "flags/", "");
    import(&host, "flags/beta", "b24=");
    for key in ["/", "/flags/beta"] {
        let of_key = [
            "kv get KEY",
            "kv history KEY",
            "kv delete KEY",
            "kv purge KEY",
            "kv set KEY 1",
        ];
        let template = render(&host, &format!("key('{key}', 'default')"));
        for output in of_key
            .map(|command| run(&host, command, key))
            .into_iter()
            .chain([template])
        {
            assert!(
                output.status == 1 && !output.stderr.contains('∅'),
                "{key}: {output:?}"
            );
        }

        let of_prefix = [
            "kv list KEY",
            "kv export KEY",
            "watch kv/KEY --once",
            "kv delete --prefix KEY",
        ];
        let template = render(&host, &format!("keys('{key}')"));
        let steps = json!({ "steps": [{ "action": "list", "key": key }, { "action": "delete_all", "key": key }] });
        let transaction = host.hivemind_with_input(&["kv", "transaction"], steps.to_string());
        for output in of_prefix
            .map(|command| run(&host, command, key))
            .into_iter()
            .chain([template, transaction])
        {
            assert!(
                output.status == 0
                    && output.stderr.contains("warning")
                    && !output.stdout.contains("beta"),
                "{key}: {output:?}"
            );
        }
    }
    assert_eq!(rendered(&host, "keys('flags/')"), json!({ "beta": "on" }));
}
