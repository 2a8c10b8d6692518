//! The queries of the ready message, with `dig`.

use std::process::Command;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::dns::resolve;
use hivemind_test_support::lite::{Lite, examples};
use hivemind_test_support::time_limit::TimedCommand as _;

#[test]
fn dig_gets_the_same_answers_as_the_client_of_the_other_tests() {
    let lite = Lite::start(&[
        "--hosts",
        examples().to_str().unwrap(),
        "--dns",
        "1",
        "--zone",
        "hive.",
        "--zone",
        "example.org.",
    ]);
    let server = lite.dns("dns1");
    for query in [
        "web1.node.hive A",
        "web.service.hive A",
        "_web._tcp.service.hive SRV",
        "+tcp blog.example.org CNAME",
    ] {
        let mut dig = Command::new("dig");
        dig.args(["@127.0.0.1", "-p", &server.port().to_string(), "+short"])
            .args(query.split(' '));
        let printed = CommandOutput::new(
            &dig.timed_output()
                .expect("dig is missing: ./test full installs it"),
        )
        .success();
        let mut lines: Vec<&str> = printed.lines().collect();
        lines.sort_unstable();
        assert!(
            !lines.is_empty() && lines == resolve(server, query),
            "{query}: {printed}"
        );
    }
    lite.quit();
}
