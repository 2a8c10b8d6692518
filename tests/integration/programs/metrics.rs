//! The figures of a daemon in its metrics. `tests/system/hosts/monitoring.rs` has those of a
//! cluster.

use hivemind_test_support::host::{Host, send};

fn value(host: &Host, series: &str) -> f64 {
    let metrics = send(host, "GET", "/metrics", "");
    let found = metrics
        .lines()
        .find_map(|line| line.strip_prefix(series)?.strip_prefix(' '));
    found
        .unwrap_or_else(|| panic!("no {series} in {metrics}"))
        .parse()
        .unwrap()
}

#[test]
fn a_write_counts_in_the_histograms_and_a_wait_does_not() {
    let (host, _daemon) = Host::first_voter();
    for (log, command) in [
        ("regions", &["kv", "put", "a", "1"][..]),
        ("control", &["token", "create"]),
    ] {
        let series = ["commit", "sync"]
            .map(|name| format!("hivemind_{name}_duration_seconds_count{{log=\"{log}\"}}"));
        let before = series.each_ref().map(|series| value(&host, series));
        host.hivemind(command).success();
        for (series, before) in series.iter().zip(before) {
            assert!(value(&host, series) > before, "{series}");
        }
    }

    host.hivemind(&["stream", "create", "orders"]).success();
    host.hivemind(&["consumer", "create", "orders", "billing"])
        .success();
    let writes = || {
        value(
            &host,
            "hivemind_http_request_duration_seconds_count{kind=\"write\"}",
        )
    };
    let before = writes();
    send(
        &host,
        "POST",
        "/api/v1/streams/orders/consumers/billing/fetch?wait=10ms",
        "",
    );
    send(&host, "POST", "/api/v1/sessions", "");
    assert_eq!(writes(), before + 1.0);
    assert_eq!(
        value(&host, "hivemind_region_sessions{region=\"global\"}"),
        1.0
    );
    assert!((1e6..1e10).contains(&value(&host, "process_resident_memory_bytes")));
    assert!((4.0..value(&host, "process_max_fds")).contains(&value(&host, "process_open_fds")));
}

#[test]
fn only_a_saved_backup_counts_and_its_time_survives_a_crash() {
    let (host, daemon) = Host::first_voter();
    let last = || value(&host, "hivemind_last_backup_timestamp_seconds");
    // The CLI notices this only after the download.
    std::fs::create_dir_all(host.path("folder/content")).unwrap();
    assert_ne!(
        host.hivemind(&["backup", "--force", host.path("folder").to_str().unwrap()])
            .status,
        0
    );
    send(&host, "POST", "/api/v1/backup/saved?dry_run=true", "");
    assert_eq!(last(), 0.0);

    host.hivemind(&["backup", host.path("cluster.backup").to_str().unwrap()])
        .success();
    let saved = last();
    assert!(saved > 0.0);
    daemon.kill();
    let _daemon = host.start_daemon();
    assert_eq!(last(), saved);
}
