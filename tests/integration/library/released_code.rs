//! The programs in the user docs of the last release compile, and run if they need no cluster of
//! their own.
//!
//! If this does not compile, a documented item has changed. Restore it.
//!
//! `include!` hides the frozen files from rustfmt, and the attribute below from all lints.
#![allow(
    warnings,
    clippy::all,
    clippy::pedantic,
    clippy::restriction,
    reason = "frozen code cannot follow new rules"
)]

use std::fs;

use hivemind_test_support::paths::workspace;
use hivemind_test_support::releases;

/// Compiles each file `code/NAME.rs` of a release, with further items.
macro_rules! frozen_programs {
    ($commit:literal $($name:ident { $($item:item)* })*) => {
        const COMMIT: &str = $commit;
        const COMPILED: &[&str] = &[$(concat!(stringify!($name), ".rs")),*];

        $(mod $name {
            include!(concat!("../../released/", $commit, "/code/", stringify!($name), ".rs"));
            $($item)*
        })*
    };
}

frozen_programs! {
    "9a2cf4eb"

    client {}

    custom_role {
        #[test]
        fn the_example_gets_the_messages_of_both_hosts() {
            main().unwrap();
        }
    }

    embedded_node {}

    haproxy_role {
        #[test]
        fn the_role_is_created_from_its_default_settings() {
            let role = (ROLE.create)(&RoleSettings::defaults(&(ROLE.settings)())).unwrap();
            assert_eq!(role.spec().name.as_str(), "haproxy");
        }
    }

    manuals {}

    replicated_counter {}

    stock_ledger {}
}

#[test]
fn each_rust_program_of_the_last_release_is_compiled() {
    assert_eq!(COMMIT, releases::LAST);
    let mut frozen: Vec<String> = fs::read_dir(workspace(&format!("tests/released/{COMMIT}/code")))
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .filter(|name| name.ends_with(".rs"))
        .collect();
    frozen.sort();
    assert_eq!(frozen, COMPILED);
}
