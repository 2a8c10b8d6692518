//! Small files as people save them, and the one spelling of times and sizes.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::time_limit::TimedCommand as _;
use serde_json::{Value, json};

/// With a byte order mark and the line ends of Windows: in UTF-8, and in UTF-16.
pub(crate) fn saved_on_windows(text: &str) -> [Vec<u8>; 2] {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    [
        text.clone().into_bytes(),
        text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
    ]
}

#[test]
fn each_reader_skips_a_byte_order_mark() {
    let host = Host::new();
    let at = format!("127.0.0.1:{}", free_port());
    host.init_with_http(&at).success();
    let _daemon = host.start_daemon();
    let [file, key] = ["file", "key"].map(|name| host.path(name).display().to_string());
    let public = host
        .hivemind(&["signing-key", "--signing-key-file", &key])
        .success();
    let credential = host
        .hivemind(&["credential", "create", "shop", "--grant", "write global/kv"])
        .success();
    for encoding in 0..2 {
        let save = |text: &str| {
            fs::write(&file, &saved_on_windows(text)[encoding]).unwrap();
            fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
        };
        save(&credential);
        host.hivemind(&[
            "--endpoint",
            &format!("http://{at}"),
            "--credential-file",
            &file,
            "kv",
            "put",
            "a",
            "1",
        ])
        .success();
        save(&host.create_token(&[]));
        Host::new()
            .join(&["--token-file", &file], &format!("web{encoding}"))
            .success();
        save(&fs::read_to_string(&key).unwrap());
        assert_eq!(
            host.hivemind(&["signing-key", "--signing-key-file", &file])
                .success(),
            public
        );
        host.hivemind_with_input(
            &["app", "put", "dm", "-"],
            &saved_on_windows("{\"on\":true,\"list\":[\"a\",null]}\n")[encoding],
        )
        .success();
        save("{{ config.on }} {{ config.list }}");
        assert_eq!(
            host.hivemind(&["watch", "app/dm", "--once", "--template", &file])
                .success()
                .replace(", ", ","),
            "true [\"a\",null]"
        );
        fs::write(
            host.path("node.toml.new"),
            &saved_on_windows(&host.read_settings())[encoding],
        )
        .unwrap();
        let mut status = std::process::Command::new(env!("CARGO_BIN_EXE_hivemind"));
        let output = status
            .arg("--config")
            .arg(host.path("node.toml.new"))
            .arg("status")
            .timed_output()
            .unwrap();
        assert!(
            output.status.success() && output.stderr.is_empty(),
            "{output:?}"
        );
    }
}

#[test]
fn times_and_sizes_have_one_spelling_in_flags_settings_and_host_files() {
    let host = Host::new();
    host.init_with(&["--roles", "host,observer"]).success();
    host.write_settings(&format!(
        "min_free_space = \"1.5M\"\n{}",
        host.read_settings()
    ));
    fs::write(
        host.path("hosts.d/a.toml"),
        "[[service]]\nname = \"a\"\nport = 1\ncheck_ttl = \"1h30m\"\n",
    )
    .unwrap();
    host.hivemind(&["check"]).success();
    let _daemon = host.start_daemon();
    host.hivemind(&["service", "add", "b", "--port", "1", "--check-ttl", "1h30m"])
        .success();
    host.hivemind(&["service", "add", "c", "--port", "1", "--check-ttl", "30"])
        .success();
    let stream: Value = host
        .hivemind(&[
            "stream",
            "create",
            "a",
            "--keep",
            "1h 30min",
            "--max-size",
            "10M",
            "--json",
        ])
        .json();
    assert_eq!(
        json!([stream["keep_s"], stream["max_bytes"]]),
        json!([5_400, 10 << 20])
    );
    let consumer: Value = host
        .hivemind(&[
            "consumer",
            "create",
            "a",
            "b",
            "--ack-timeout",
            "1.5s",
            "--from",
            "1h30m",
            "--json",
        ])
        .json();
    assert_eq!(consumer["ack_timeout_s"], 2, "never shorter than asked");
}
