//! Tests `--nginx`: a change of a host file is visible through a real nginx.

use std::collections::BTreeSet;

use hivemind_test_support::blocking_http::get;
use hivemind_test_support::lite::{Hosts, Lite};
use hivemind_test_support::wait::TIMEOUT;
use tokio::time::Instant;

fn host(number: u8) -> String {
    let address =
        format!("addresses = [\"127.0.77.{number}\"]\n[[service]]\nname = \"web\"\nport = 8000\n");
    format!("{address}[[http]]\nnames = [\"127.0.0.1\"]\nservice = \"web\"\n")
}

#[test]
fn edited_host_files_change_what_nginx_serves() {
    let hosts = Hosts::new(&[("web1.toml", &host(1))]);
    let lite = Lite::start(&[
        "--hosts",
        hosts.dir(),
        "--dns",
        "0",
        "--voters",
        "1",
        "--nginx",
        "127.0.0.1:0",
    ]);
    let address = lite.nginx();
    let servers = || -> BTreeSet<String> {
        let responses: Vec<String> = (0..4).filter_map(|_| get(address, "/")).collect();
        responses
            .iter()
            .filter_map(|response| {
                Some(
                    response
                        .split_once("Hello from ")?
                        .1
                        .split(' ')
                        .next()?
                        .to_owned(),
                )
            })
            .collect()
    };
    let expect = |expected: &[&str]| {
        let expected: BTreeSet<String> = expected.iter().map(|name| (*name).to_owned()).collect();
        let end = Instant::now() + TIMEOUT;
        while servers() != expected {
            assert!(
                Instant::now() < end,
                "{:?} respond, not {expected:?}",
                servers()
            );
        }
    };
    expect(&["web1"]);
    hosts.write("web2.toml", &host(2));
    expect(&["web1", "web2"]);
    hosts.remove("web1.toml");
    expect(&["web2"]);
    lite.quit();
}
