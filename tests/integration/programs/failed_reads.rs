//! The CLI never shows a failed read as the absence of something.

use hivemind_test_support::host::Host;

use crate::backup_files::tool;
use crate::faulty_proxy::{FaultyProxy, problem, response};

/// Commands, each with a part of a request that adds to their output.
const FURTHER_REQUESTS: [(&str, &str); 5] = [
    ("members", "/failed"),
    ("services", "down=true"),
    ("stream show orders", "/protection"),
    ("kv export", "/entries"),
    ("kv rollback a", "/entries"),
];

#[test]
fn a_failed_read_fails_the_command() {
    let (host, _daemon) = Host::first_voter();
    for line in ["stream create orders", "kv set a 1", "kv set a 2"] {
        tool(&host, line).success();
    }
    let run = |line: &str, part: &'static str, answer: String| {
        FaultyProxy::start(&host, move |head| {
            head.contains(part).then(|| answer.clone())
        })
        .tool(&host, line)
    };
    for (line, part) in FURTHER_REQUESTS {
        for (status, name, exit_status) in [
            (401, "unauthorized", 1),
            (403, "forbidden", 1),
            (503, "no-quorum", 3),
        ] {
            let output = run(line, part, problem(status, name));
            assert_eq!(
                output.status, exit_status,
                "{line} after {name}: {output:?}"
            );
        }
    }
    assert_eq!(run("logs", "/streams", response(404, "")).status, 3);
    assert_eq!(
        run("configs web1", "down=true", problem(503, "no-quorum")).status,
        3
    );
    for (line, part) in [("stream show kv", "/versions"), ("status", "/history")] {
        let output = run(line, part, response(502, ""));
        assert!(
            output.status == 0 && output.stderr.contains("status 502"),
            "{line}: {output:?}"
        );
    }
}
