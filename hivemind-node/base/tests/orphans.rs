//! Orphans of programs leave no zombies. This test has a process of its own, which becomes their
//! parent.

use std::fs;
use std::time::Duration;

use hivemind_base::process::Process;
use rustix::process::{getpid, set_child_subreaper};
use tokio::time::{sleep, timeout};

#[tokio::test]
async fn no_zombie_stays_in_a_container_where_this_process_is_the_init_process() {
    let own = getpid();
    set_child_subreaper(Some(own)).unwrap();
    Process::new(["/bin/sh", "-c", "(sleep 1000 &); exit 0"])
        .run()
        .await
        .unwrap();
    let has_child = || {
        let processes = fs::read_dir("/proc")
            .unwrap()
            .filter_map(|entry| fs::read_to_string(entry.ok()?.path().join("stat")).ok());
        // The state and the parent follow the name.
        let parents = processes
            .filter_map(|status| status.rsplit_once(") ")?.1.split(' ').nth(1)?.parse().ok());
        parents
            .into_iter()
            .any(|parent: i32| parent == own.as_raw_pid())
    };
    timeout(Duration::from_secs(60), async {
        while has_child() {
            sleep(Duration::from_millis(5)).await
        }
    })
    .await
    .expect("all children disappear");
}
