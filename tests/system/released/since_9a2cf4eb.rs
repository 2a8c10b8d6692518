//! The kinds of data that releases have stored since 9a2cf4eb still open: automatic certificates,
//! the history of routes, registered workers, and rollouts of single instances.

use crate::since_f1457315::{MINUTE, perform};

hivemind_test_support::for_each_release! {
    in ["9a2cf4eb"]

    #[test]
    fn certificates_routes_workers_and_rollouts_of_instances_continue() {
        super::perform_with_nginx(concat!(commit!(), "/certificates"), "cluster");
    }

    #[test]
    fn the_backup_restores_the_certificates_for_a_new_proxy() {
        super::perform_with_nginx(concat!(commit!(), "/certificates"), "backup");
    }
}

fn perform_with_nginx(folder: &'static str, scenario: &str) {
    // If nginx were only killed with the other programs, its worker would stay.
    let stop = "kill $(cat nginx/nginx.pid); while [ -e nginx/nginx.pid ]; do sleep 0.1; done";
    perform(folder, scenario, MINUTE).run(stop).success();
}
