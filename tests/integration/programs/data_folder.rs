//! A data folder belongs to one member, and only one daemon can use it.

use hivemind_node::daemon::ExitStatus;
use hivemind_test_support::host::{Host, free_port};

#[test]
fn a_folder_with_the_data_of_a_member_cannot_be_used_for_another() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--uses", "5"]);
    let web = Host::new();
    web.join(&[&token], "web1").success();
    let settings = web.read_settings();
    std::fs::remove_file(web.path("node.toml")).unwrap();
    web.join(&[&token], "web1").success();
    assert_eq!(web.read_settings(), settings, "it never started, so it can join again");
    web.start_daemon().stop();
    std::fs::remove_file(web.path("node.toml")).unwrap();
    let output = web.join(&[&token], "web2");
    assert!(output.status == 1 && output.stderr.contains("web1") && output.stderr.contains("--data-dir"), "{output:?}");
    assert!(!web.path("node.toml").exists());
}

#[test]
fn a_second_daemon_names_the_process_that_uses_the_folder() {
    let (voter, daemon) = Host::first_voter();
    let output = voter.run_daemon();
    assert!(output.status == 1 && output.stderr.contains(&daemon.id().to_string()), "{output:?}");
    assert_eq!(voter.hivemind(&["init", "--name", "eu1"]).status, 1, "the data folder is not empty");
    voter.hivemind(&["members"]).success();
}

#[test]
fn the_folder_is_locked_before_any_port_is_bound() {
    let host = Host::new();
    let (peers, dns) = (format!("127.0.0.1:{}", free_port()), format!("127.0.0.1:{}", free_port()));
    let node_args = ["--listen", &peers, "--http-listen", "127.0.0.1:0", "--data-dir", &host.data_dir()];
    host.hivemind(
        &[&["init", "--name", "eu1", "--roles", "dns_processor", "--set", &format!("dns_processor.listen={dns}")], node_args.as_slice()]
            .concat(),
    )
    .success();
    let daemon = host.start_daemon();
    let output = host.run_daemon();
    assert!(output.status == 1 && output.stderr.contains(&daemon.id().to_string()), "{output:?}");
}

#[test]
fn a_folder_of_a_newer_version_is_refused() {
    let host = Host::new();
    host.init().success();
    std::fs::write(host.path("data/format"), "hivemind data folder, format 99\n").unwrap();
    let output = host.run_daemon();
    assert!(output.status == 1 && output.stderr.contains("99"), "{output:?}");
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
    assert_eq!(status("data of another node"), ExitStatus::UnusableData as i32);
    host.edit_settings("name = \"eu9\"", "name = \"eu1\"");
    std::fs::write(host.path("data/format"), "nonsense").unwrap();
    assert_eq!(status("damaged data"), ExitStatus::UnusableData as i32);
    std::fs::remove_dir_all(host.path("data")).unwrap();
    assert_eq!(status("no data"), ExitStatus::NotAMember as i32);
}
