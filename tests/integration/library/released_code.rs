//! The examples of each release compile, and run if they need no cluster of their own.
//! `tests/system/released/public_items.rs` checks all other public items.
//!
//! If this does not compile, a public item has changed. Restore it: new data goes into new types.
//!
//! `include!` hides the frozen files from rustfmt, and the attribute below from all lints.
#![allow(
    warnings,
    deprecated,
    clippy::all,
    clippy::pedantic,
    clippy::restriction,
    reason = "frozen code cannot follow new rules"
)]

hivemind_test_support::for_each_release! {
    mod manuals {
        include!(concat!("../../released/", commit!(), "/code/manuals.rs"));
    }

    mod embedded_node {
        include!(concat!("../../released/", commit!(), "/code/embedded_node.rs"));
    }

    mod custom_role {
        include!(concat!("../../released/", commit!(), "/code/custom_role.rs"));

        #[test]
        fn the_example_gets_the_messages_of_both_hosts() {
            main().unwrap();
        }
    }

    mod haproxy_role {
        include!(concat!("../../released/", commit!(), "/code/haproxy_role.rs"));

        #[test]
        fn the_role_is_created_from_its_default_settings() {
            let role = (ROLE.create)(&RoleSettings::defaults(&(ROLE.settings)())).unwrap();
            assert_eq!(role.spec().name.as_str(), "haproxy");
        }
    }
}

mod later_examples {
    hivemind_test_support::for_each_release! {
        since "5a38b83d":

        mod stock_ledger {
            include!(concat!("../../released/", commit!(), "/code/stock_ledger.rs"));
        }
    }
}

/// The frozen program cannot build `Settings`, because it has one more field with the Cargo feature
/// `injected-bugs`.
#[test]
fn the_settings_of_a_machine_have_no_new_field() {
    let text = format!("{:#?}", hivemind_node::Settings::default());
    let fields = text
        .lines()
        .filter_map(|line| Some(line.strip_prefix("    ")?.split_once(':')?.0));
    let fields: Vec<&str> = fields
        .filter(|name| !name.starts_with(' ') && *name != "injected_bug")
        .collect();
    assert_eq!(
        fields.join(" "),
        "membership raft control events configs regions role_update_delay admission_retry duplicate_after features"
    );
}
