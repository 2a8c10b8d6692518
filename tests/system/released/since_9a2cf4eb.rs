//! The kinds of data that releases have stored since 9a2cf4eb still open: automatic certificates,
//! the history of routes, registered workers, and rollouts of single instances.

hivemind_test_support::for_each_release! {
    in ["9a2cf4eb"]

    use crate::since_f1457315::{MINUTE, perform};

    #[test]
    fn certificates_routes_workers_and_rollouts_of_instances_continue() {
        perform(concat!(commit!(), "/certificates"), "cluster", MINUTE);
    }

    #[test]
    fn the_backup_restores_the_certificates_for_a_new_proxy() {
        perform(concat!(commit!(), "/certificates"), "backup", MINUTE);
    }
}
