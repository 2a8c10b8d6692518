//! Retried writes on Consul's port, and across kills of the leader.

use std::io::Write as _;
use std::net::SocketAddr;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use hivemind_test_support::host::{Host, free_port, try_send};
use hivemind_test_support::http::{JSON, request_text, send_request};
use hivemind_test_support::wait::{TIMEOUT, until};
use serde_json::{Value, json};

use crate::damaged_copies::three_voters;

const OUTSIDE_SERVICE: &str =
    r#"{"Node":"ext","Address":"192.0.2.1","Service":{"Service":"db","Port":80}}"#;

#[tokio::test]
async fn each_repeated_write_of_consul_has_one_effect_and_its_first_answer() {
    let host = Host::new();
    let at = SocketAddr::from(([127, 0, 0, 1], free_port()));
    host.init_with(&[
        "--roles",
        "host,consul_api",
        "--set",
        &format!("consul_api.listen={at}"),
    ])
    .success();
    let _daemon = host.start_daemon();
    let secret = host
        .hivemind(&[
            "credential",
            "create",
            "shop",
            "--grant",
            "write global/kv",
            "--grant",
            "write global/registry",
        ])
        .success();
    let token = ("X-Consul-Token", secret.trim());
    let plain = async |method, path, body| send_request(at, method, path, &[token], body).await;
    let state = async || {
        let registry = host
            .hivemind(&["kv", "--table", "registry", "export"])
            .success();
        [
            plain("GET", "/v1/kv/?recurse", "").await.body,
            plain("GET", "/v1/session/list", "").await.body,
            registry,
        ]
    };
    assert_eq!(
        plain("PUT", "/v1/catalog/register", OUTSIDE_SERVICE)
            .await
            .status,
        200
    );

    for route in hivemind_consul_api::routes()
        .iter()
        .filter(|route| route.method() != "GET")
    {
        let (query, body) = match (route.method(), route.path()) {
            ("PUT", "/v1/kv/{*key}") => ("", "new"),
            ("DELETE", "/v1/kv/{*key}") => ("?recurse", ""),
            (_, "/v1/txn") => (
                "",
                r#"[{"KV":{"Verb":"get-tree","Key":"a"}},{"KV":{"Verb":"delete-tree","Key":"a"}}]"#,
            ),
            (
                _,
                "/v1/session/create"
                | "/v1/session/renew/{session}"
                | "/v1/session/destroy/{session}",
            ) => ("", ""),
            (_, "/v1/catalog/register") => ("", OUTSIDE_SERVICE),
            (_, "/v1/catalog/deregister") => ("", r#"{"Node":"ext"}"#),
            // These change the config of the host, which is not a record.
            (_, path) if path.starts_with("/v1/agent/") => continue,
            other => panic!("decide how {other:?} is repeated"),
        };
        plain("PUT", "/v1/kv/a", "old").await;
        let session: Value = plain("PUT", "/v1/session/create", "").await.json();
        let path = route
            .path()
            .replace("{*key}", "a")
            .replace("{session}", session["ID"].as_str().unwrap())
            + query;
        let send = async || {
            send_request(
                at,
                route.method(),
                &path,
                &[token, ("Idempotency-Key", "k")],
                body,
            )
            .await
        };
        let first = send().await;
        assert_eq!(first.status, 200, "{path}: {first:?}");
        plain("PUT", "/v1/kv/a", "later").await;
        plain(
            "PUT",
            "/v1/catalog/register",
            r#"{"Node":"ext","Address":"192.0.2.2","Service":{"Service":"db","Port":81}}"#,
        )
        .await;
        let before = state().await;
        assert_eq!(send().await.body, first.body, "{path}");
        assert_eq!(state().await, before, "{path}");
    }

    let unconditional = plain(
        "PUT",
        "/v1/txn",
        r#"[{"KV":{"Verb":"set","Key":"a","Index":999}}]"#,
    )
    .await;
    assert_eq!(unconditional.header("hivemind-ignored"), Some("Index"));
    let is_filtered = async || {
        plain("GET", "/v1/kv/?keys", "")
            .await
            .header("x-consul-results-filtered-by-acls")
            .is_some()
    };
    assert!(!is_filtered().await);
    host.hivemind(&["kv", "protect", "secrets"]).success();
    assert!(is_filtered().await);
}

const ACCOUNTS: usize = 4;
const FIRST_BALANCE: i64 = 1_000;

/// Sends transactions to one voter after the other.
struct Bank {
    sockets: Vec<PathBuf>,
    authorization: String,
    requests: AtomicUsize,
    transfers: AtomicUsize,
    is_closed: AtomicBool,
}

/// `None` if the outcome is unknown.
fn exchange(socket: &Path, request: &str) -> Option<(u16, Value)> {
    let mut stream = UnixStream::connect(socket).ok()?;
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream.write_all(request.as_bytes()).ok()?;
    let response = std::io::read_to_string(stream).ok()?;
    let (head, body) = response.split_once("\r\n\r\n")?;
    let status = head
        .split(' ')
        .nth(1)?
        .parse()
        .ok()
        .filter(|status| [200, 412].contains(status))?;
    Some((status, serde_json::from_str(body).ok()?))
}

impl Bank {
    /// Retries a transaction until it has an outcome. Some responses get lost even without a
    /// failure.
    fn transact(&self, steps: Value) -> (u16, Value) {
        let key = self.requests.fetch_add(1, Ordering::Relaxed).to_string();
        let headers = [
            JSON,
            ("Authorization", &self.authorization),
            ("Idempotency-Key", &key),
        ];
        let request = request_text(
            "POST",
            "/api/v1/transactions",
            &headers,
            &json!({ "steps": steps }).to_string(),
        );
        let attempt = || {
            let number = self.requests.fetch_add(1, Ordering::Relaxed);
            let socket = &self.sockets[number / 2 % self.sockets.len()];
            let response = exchange(socket, &request);
            let is_lost = number.is_multiple_of(5);
            if is_lost { None } else { response }
        };
        until(|| format!("an answer to {steps}"), attempt)
    }

    /// The balance and the revision of each account.
    fn accounts(&self) -> Vec<(i64, Value)> {
        let (_, listed) = self.transact(json!([{ "action": "list", "key": "account/" }]));
        let account = |record: &Value| {
            (
                record["text"].as_str().unwrap().parse().unwrap(),
                record["revision"].clone(),
            )
        };
        listed["records"]
            .as_array()
            .unwrap()
            .iter()
            .map(account)
            .collect()
    }

    /// Moves money to the last account, until the bank closes. Returns the number of transfers.
    fn pay_from(&self, payer: usize) -> i64 {
        let mut paid = 0;
        while !self.is_closed.load(Ordering::Relaxed) && paid < 100_000 {
            let accounts = self.accounts();
            let step = |(account, amount): (usize, i64)| {
                let (balance, revision) = &accounts[account];
                json!({ "action": "set", "key": format!("account/{account}"), "value": (balance + amount).to_string(), "revision": revision })
            };
            if self
                .transact(json!([(payer, -1), (ACCOUNTS - 1, 1)].map(step)))
                .0
                == 200
            {
                paid += 1;
                self.transfers.fetch_add(1, Ordering::Relaxed);
            }
        }
        paid
    }

    fn wait_for_transfers(&self) {
        let wanted = self.transfers.load(Ordering::Relaxed) + 15;
        until(
            || "further transfers".to_owned(),
            || (self.transfers.load(Ordering::Relaxed) >= wanted).then_some(()),
        );
    }

    fn leader(&self) -> usize {
        let leads = |line: &str| line.starts_with("hivemind_region_leader") && line.ends_with(" 1");
        let is_leader = |socket: &PathBuf| {
            try_send(socket, "GET", "/metrics", "").is_some_and(|(_, text)| text.lines().any(leads))
        };
        until(
            || "a leader".to_owned(),
            || self.sockets.iter().position(is_leader),
        )
    }
}

#[test]
fn each_transfer_happens_exactly_once_while_leaders_are_killed() {
    let mut voters = three_voters();
    let secret = voters[0]
        .0
        .hivemind(&[
            "credential",
            "create",
            "bank",
            "--grant",
            "write global/kv/account",
        ])
        .success();
    let bank = &Bank {
        sockets: voters
            .iter()
            .map(|(host, _)| host.path("data/hivemind.sock"))
            .collect(),
        authorization: format!("Bearer {}", secret.trim()),
        requests: AtomicUsize::new(0),
        transfers: AtomicUsize::new(0),
        is_closed: AtomicBool::new(false),
    };
    let open = |account| json!({ "action": "set", "key": format!("account/{account}"), "value": FIRST_BALANCE.to_string() });
    bank.transact((0..ACCOUNTS).map(open).collect());

    let (paid, _voters) = std::thread::scope(move |scope| {
        let payers: Vec<_> = (0..ACCOUNTS - 1)
            .map(|payer| scope.spawn(move || bank.pay_from(payer)))
            .collect();
        for _ in 0..3 {
            bank.wait_for_transfers();
            let leader = bank.leader();
            let (host, daemon) = voters.remove(leader);
            daemon.kill();
            let daemon = host.start_daemon();
            voters.insert(leader, (host, daemon));
        }
        bank.wait_for_transfers();
        bank.is_closed.store(true, Ordering::Relaxed);
        (
            payers
                .into_iter()
                .map(|payer| payer.join().unwrap())
                .collect::<Vec<_>>(),
            voters,
        )
    });
    let mut expected: Vec<i64> = paid.iter().map(|paid| FIRST_BALANCE - paid).collect();
    expected.push(FIRST_BALANCE + paid.iter().sum::<i64>());
    assert_eq!(
        bank.accounts()
            .into_iter()
            .map(|(balance, _)| balance)
            .collect::<Vec<_>>(),
        expected
    );
}
