//! A data directory belongs to one member, and only one daemon can use it.

use std::process::Command;

use hivemind_daemon::ExitStatus;
use hivemind_runtime::RecoveryStatement;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::time_limit::TimedCommand as _;

#[test]
fn a_folder_with_the_data_of_a_member_cannot_be_used_for_another() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--uses", "5"]);
    let web = Host::new();
    web.join(&[&token], "web1").success();
    let settings = web.read_settings();
    std::fs::remove_file(web.path("node.toml")).unwrap();
    web.join(&[&token], "web1").success();
    assert_eq!(
        web.read_settings(),
        settings,
        "it never started, so it can join again"
    );
    web.start_daemon().stop();
    std::fs::remove_file(web.path("node.toml")).unwrap();
    let output = web.join(&[&token], "web2");
    assert!(
        output.status == 1
            && output.stderr.contains("web1")
            && output.stderr.contains("--data-dir"),
        "{output:?}"
    );
    assert!(!web.path("node.toml").exists());
}

#[test]
fn a_second_daemon_names_the_process_that_uses_the_folder() {
    let (voter, daemon) = Host::first_voter();
    let output = voter.run_daemon();
    assert!(
        output.status == 1 && output.stderr.contains(&daemon.id().to_string()),
        "{output:?}"
    );
    assert_eq!(
        voter.hivemind(&["init", "--name", "eu1"]).status,
        1,
        "the data folder is not empty"
    );
    voter.hivemind(&["members"]).success();
}

#[test]
fn the_folder_is_locked_before_any_port_is_bound() {
    let host = Host::new();
    let peers = format!("127.0.0.1:{}", free_port());
    let dns = format!("127.0.0.1:{}", free_port());
    let node_args = [
        "--listen",
        &peers,
        "--http-listen",
        "127.0.0.1:0",
        "--data-dir",
        &host.data_dir(),
    ];
    host.hivemind(
        &[
            &[
                "init",
                "--name",
                "eu1",
                "--roles",
                "dns_processor",
                "--set",
                &format!("dns_processor.listen={dns}"),
            ],
            node_args.as_slice(),
        ]
        .concat(),
    )
    .success();
    let daemon = host.start_daemon();
    let output = host.run_daemon();
    assert!(
        output.status == 1 && output.stderr.contains(&daemon.id().to_string()),
        "{output:?}"
    );
}

#[test]
fn a_folder_of_a_newer_version_is_refused() {
    let host = Host::new();
    host.init().success();
    std::fs::write(
        host.path("data/format"),
        "hivemind data folder, format 99\n",
    )
    .unwrap();
    let output = host.run_daemon();
    assert!(
        output.status == 1 && output.stderr.contains("99"),
        "{output:?}"
    );
}

#[test]
fn the_exit_status_tells_what_a_restart_cannot_cure() {
    let host = Host::new();
    host.init().success();
    let status = |what| {
        let output = host.run_daemon();
        assert!(!output.stderr.is_empty(), "{what}: {output:?}");
        output.status
    };
    host.edit_settings("name = \"eu1\"", "name = \"eu9\"");
    assert_eq!(
        status("data of another node"),
        ExitStatus::UnusableData as i32
    );
    host.edit_settings("name = \"eu9\"", "name = \"eu1\"");
    std::fs::write(host.path("data/format"), "nonsense").unwrap();
    assert_eq!(status("damaged data"), ExitStatus::UnusableData as i32);
    std::fs::remove_dir_all(host.path("data")).unwrap();
    assert_eq!(status("no data"), ExitStatus::NotAMember as i32);
}

#[test]
fn a_new_volume_counts_as_empty_and_so_does_one_whose_content_was_moved_aside() {
    let [voter, web, restored] = [(); 3].map(|()| Host::new());
    for host in [&voter, &web, &restored] {
        std::fs::create_dir_all(host.path("data/lost+found")).unwrap();
    }
    let secrets = voter.init().success();
    let daemon = voter.start_daemon();
    let token = voter.create_token(&["--uses", "2"]);
    let [backup, key] = ["backup", "key"].map(|name| voter.path(name).display().to_string());
    voter.hivemind(&["backup", &backup]).success();
    web.join(&[&token], "web1").success();

    std::fs::write(web.path("data/format"), "nonsense").unwrap();
    let message = web.run_daemon().stderr;
    let advice = message
        .split_once("To repair: ")
        .unwrap()
        .1
        .split_once(" (sets")
        .unwrap()
        .0;
    assert!(
        Command::new("sh")
            .args(["-c", advice])
            .timed_output()
            .unwrap()
            .status
            .success(),
        "{advice}"
    );
    std::fs::remove_file(web.path("node.toml")).unwrap();
    web.join(&[&token], "web2").success();

    daemon.stop();
    std::fs::write(&key, secrets.lines().last().unwrap()).unwrap();
    let restore = [
        "restore",
        &backup,
        "--all-hosts-lost",
        "--key-file",
        &key,
        "--yes",
        "--json",
        "--http-listen",
        "127.0.0.1:0",
    ];
    let output: serde_json::Value = restored.set_up(&restore).json();
    let statement: RecoveryStatement = output["statement"].as_str().unwrap().parse().unwrap();
    assert_eq!(
        statement.0.signature, None,
        "hosts that still run would follow, and learn that they are evicted"
    );
    for host in [&voter, &web, &restored] {
        assert!(host.path("data/lost+found").is_dir());
    }
}
