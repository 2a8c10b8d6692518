//! The DNS server keeps the last valid records of a host across restarts.

use std::path::Path;

use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::{dns, wait};
use rustix::process::Signal;

fn txt_record(name: &str, text: &str) -> String {
    format!("[[dns]]\nname = \"{name}\"\ntype = \"TXT\"\ndata = \"{text}\"\n\n")
}

fn wait_until(description: &str, condition: impl Fn() -> bool) {
    wait::until(|| description.to_owned(), || condition().then_some(()));
}

#[test]
fn the_last_valid_records_are_served_after_a_restart() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--roles", "host,dns_processor", "--uses", "2"]);
    let dns = Host::new();
    let port = free_port();
    dns.join(
        &[
            &token,
            "--roles",
            "dns_processor",
            "--set",
            &format!("dns_processor.listen=127.0.0.1:{port}"),
        ],
        "dns1",
    )
    .success();
    let mut dns_daemon = dns.start_daemon();
    let web = Host::new();
    web.join(&[&token], "web1").success();
    // The host may publish into example.org, but the DNS server does not serve this zone.
    web.edit_settings(
        "# zones = [\"hive.\"]",
        "zones = [\"hive.\", \"example.org.\"]",
    );
    let publish = |records: &str| {
        std::fs::write(
            web.path("hosts.d/web1.toml"),
            format!("addresses = [\"10.0.0.1\"]\n\n{records}"),
        )
        .unwrap()
    };
    publish(&txt_record("printer.hive", "valid"));
    let _web_daemon = web.start_daemon();
    let answers = |text: &str| dns::texts(port, "printer.hive").1 == [format!("\"{text}\"")];
    wait_until("the record is served", || answers("valid"));

    let kept_records = Path::new(&dns.data_dir()).join("dns-last-valid");
    assert!(!kept_records.exists());
    publish(&(txt_record("printer.hive", "invalid") + &txt_record("www.example.org", "outside")));
    wait_until("the DNS server rejects the new section", || {
        kept_records.exists()
    });
    assert!(answers("valid"));
    for signal in [Signal::TERM, Signal::KILL] {
        dns_daemon.signal(signal);
        dns_daemon.wait();
        dns_daemon = dns.start_daemon();
        wait_until("the last valid record is served", || {
            let (code, texts) = dns::texts(port, "printer.hive");
            assert_ne!(code, "NXDOMAIN");
            texts == ["\"valid\""]
        });
    }
    publish(&txt_record("printer.hive", "corrected"));
    wait_until("the corrected record is served", || answers("corrected"));
    wait_until("the kept records are deleted", || !kept_records.exists());
    dns_daemon.stop();
}
