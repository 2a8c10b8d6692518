//! Checks that each have a table of their own.

use std::path::Path;

use hivemind_host::HostFileRules;
use hivemind_host::file::parse;

/// The keys of the errors in a service that ends with this text.
fn errors(rest: &str) -> Vec<String> {
    let text = format!("[[service]]\nname = \"web\"\nport = 80\n{rest}");
    let parsed = parse(
        Path::new("web1.toml"),
        text.as_bytes(),
        &HostFileRules::new("hive.").unwrap(),
    );
    parsed
        .err()
        .unwrap_or_default()
        .into_iter()
        .map(|error| error.key)
        .collect()
}

#[test]
fn a_table_has_one_check_with_an_id_of_its_own() {
    assert!(errors(r#"checks = [{ check = "tcp://127.0.0.1:80", check_interval = 60 }, { id = "a", check_ttl = 30 }]"#).is_empty());
    for (rest, key) in [
        (r#"checks = [{ id = "a" }]"#, "service[0].checks[0].check"),
        (
            r#"checks = [{ id = "", check_ttl = 1 }]"#,
            "service[0].checks[0].id",
        ),
        (
            r#"checks = [{ id = "a", check_ttl = 1 }, { id = "a", check_ttl = 2 }]"#,
            "service[0].checks[1]",
        ),
        (
            r#"checks = [{ check_ttl = 1 }, "30 s"]"#,
            "service[0].checks[1]",
        ),
        (
            "checks = [{ check_ttl = 1 }]\ncheck_interval = 5",
            "service[0].check_interval",
        ),
    ] {
        assert_eq!(errors(rest), [key], "{rest}");
    }
}
