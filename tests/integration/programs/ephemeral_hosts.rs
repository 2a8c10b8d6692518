//! Hosts of `hivemind token create --ephemeral`, with real daemons.

use std::fs;

use hivemind_test_support::host::Host;
use hivemind_test_support::process::Process;
use rustix::process::Signal;
use serde_json::{Value, json};

/// A voter at which the sessions of a silent host end soon.
fn voter() -> (Host, Process) {
    let (voter, daemon) = Host::first_voter();
    voter
        .hivemind(&["timing", "--down-after", "2s", "--release-after", "2100ms"])
        .success();
    (voter, daemon)
}

/// A machine that wants the name `web1`, and has a token file.
fn machine(token: &str, further_settings: &str) -> Host {
    let host = Host::new();
    let data_dir = host.data_dir();
    let network = "listen = '127.0.0.1:0'\n[http]\nlisten = '127.0.0.1:0'";
    host.write_settings(&format!(
        "name = 'web1'\ndata_dir = '{data_dir}'\n{network}\n{further_settings}"
    ));
    fs::write(host.path("join-token"), token).unwrap();
    host
}

fn member_id(host: &Host) -> Value {
    host.poll(&["status"], |status: &Value| status["phase"] == "member");
    host.hivemind(&["member", "show", "web1", "--json"])
        .json::<Value>()["id"]
        .clone()
}

fn lists_web1(voter: &Host) -> bool {
    voter
        .hivemind(&["members", "--all"])
        .success()
        .contains("web1")
}

#[test]
fn an_ephemeral_host_stays_for_a_restart_leaves_at_a_shutdown_and_never_votes() {
    let (voter, _daemon) = Host::first_voter();
    let host = machine(&voter.create_token(&["--ephemeral"]), "");
    let daemon = host.spawn_daemon(&[]);
    let id = member_id(&host);
    for list in [["token", "list"], ["members", "--all"]] {
        assert!(voter.hivemind(&list).success().contains("EPHEMERAL"));
    }
    assert_eq!(
        voter.hivemind(&["token", "list", "--json"]).json::<Value>()["tokens"][0]["forget_after_s"],
        300
    );
    let votes = [
        "token create --ephemeral --voter",
        "token create --ephemeral --regions eu",
        "member set web1 --voter",
        "member set web1 --regions eu",
        "voters add web1",
    ];
    for command in votes {
        let refused = voter.hivemind(&Vec::from_iter(command.split(' ')));
        assert!(
            refused.status == 1 && refused.stderr.contains("ephemeral"),
            "{command}: {refused:?}"
        );
    }
    assert_eq!(
        voter
            .hivemind(&["token", "create", "--forget-after", "1h"])
            .status,
        2
    );

    daemon.signal(Signal::INT);
    assert_eq!(daemon.wait(), Some(0));
    let daemon = host.spawn_daemon(&[("HIVEMIND_SET_VOTER", "true")]);
    assert_eq!(member_id(&host), id);
    host.poll(&["problems"], |problems: &Value| {
        problems.to_string().contains("ephemeral")
    });
    daemon.stop();
    voter.poll(&["members", "--all"], |hosts: &Value| {
        hosts["ephemeral"] == json!([])
    });
    assert!(!lists_web1(&voter));

    let daemon = host.spawn_daemon(&[]);
    assert_ne!(member_id(&host), id);
    voter
        .hivemind(&["member", "delete", "web1", "--yes"])
        .success();
    assert_eq!(
        daemon.wait(),
        Some(5),
        "a host that an operator removes does not return"
    );
}

#[test]
fn a_paused_ephemeral_host_is_forgotten_and_returns_by_itself() {
    let (voter, _daemon) = voter();
    let host = machine(
        &voter.create_token(&["--ephemeral", "--forget-after", "1s"]),
        "",
    );
    let folder = host.path("hosts.d");
    fs::create_dir(&folder).unwrap();
    fs::write(
        folder.join("web.toml"),
        "[[service]]\nname = 'web'\nport = 80\n",
    )
    .unwrap();
    host.write_settings(&format!(
        "{}[roles.host]\nfolder = '{}'\n",
        host.read_settings(),
        folder.display()
    ));
    let daemon = host.spawn_daemon(&[]);
    voter.poll(&["services"], |list: &Value| {
        list["services"][0]["host"] == "web1"
    });
    daemon.signal(Signal::STOP);
    voter.poll(&["members", "--all", "--failed"], |hosts: &Value| {
        hosts["ephemeral"] == json!([]) && hosts["failed"] == json!([])
    });
    assert!(!lists_web1(&voter));
    for list in ["services", "problems"] {
        voter.poll(&[list], |list: &Value| !list.to_string().contains("web1"));
    }
    daemon.signal(Signal::CONT);
    voter.poll(&["members", "--all"], |hosts: &Value| {
        hosts["ephemeral"][0]["member"] == true
    });
    voter.poll(&["services"], |list: &Value| {
        list["services"][0]["host"] == "web1"
    });
}

#[test]
fn a_new_machine_takes_the_name_of_a_dead_ephemeral_host_but_not_its_runs_or_entries() {
    let (voter, _daemon) = voter();
    let key_file = voter.path("key").display().to_string();
    let key = voter
        .hivemind(&["signing-key", "--signing-key-file", &key_file])
        .success();
    let run = |options: &[&str]| {
        voter.hivemind(
            &[
                &["run", "--signing-key-file", &key_file, "--on", "web1"],
                options,
                &["--", "true"],
            ]
            .concat(),
        )
    };
    let token = voter.create_token(&["--ephemeral", "--grant", "write global/registry"]);
    let [old, new] = [(); 2].map(|()| {
        machine(
            &token,
            &format!("[commands]\nallow = ['shellcommand={}']", key.trim()),
        )
    });
    let old_daemon = old.spawn_daemon(&[]);
    member_id(&old);
    for (name, endpoint) in [
        ("local", "http=localhost:81"),
        ("named", "http=web1:82"),
        ("outside", "http=192.0.2.9:83"),
    ] {
        old.hivemind(&["srv", "set", "shop", name, endpoint])
            .success();
    }
    let mut new_daemon = new.spawn_daemon(&[]);
    new_daemon.wait_for_log("another host has the name");
    old_daemon.kill();
    let waiting = run(&["--detach"]).success();

    member_id(&new);
    voter.poll(&["services"], |list: &Value| {
        list["total"] == 1 && list["services"][0]["port"] == 83
    });
    voter.poll(&["srv", "list", "shop"], |list: &Value| {
        !list.to_string().contains(":81") && !list.to_string().contains(":82")
    });
    voter.poll(&["runs", "show", waiting.trim()], |run: &Value| {
        run["targets"][0]["state"] == "cancelled"
    });
    run(&[]).success();
    fs::remove_file(old.path("join-token")).unwrap();
    assert_eq!(
        old.run_daemon().status,
        5,
        "the old identity admits nothing"
    );
}

#[test]
fn a_gone_host_leaves_no_queue_to_its_successor_and_can_be_evicted() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--ephemeral", "--grant", "write global/missing"]);
    let [old, new] = [(); 2].map(|()| machine(&token, ""));
    let shut_down = |daemon: Process| {
        daemon.stop();
        voter.poll(&["members", "--all"], |hosts: &Value| {
            hosts["ephemeral"] == json!([])
        });
    };
    let has_events = |list: &Value| {
        ["waiting", "set_aside"]
            .iter()
            .any(|state| list["queues"][0][state].as_u64() > Some(0))
    };
    let daemon = old.spawn_daemon(&[]);
    member_id(&old);
    old.hivemind_with_input(&["stream", "append", "--queue", "missing", "a"], "event\n")
        .success();
    voter.poll(&["queue", "list"], has_events);
    shut_down(daemon);

    let daemon = new.spawn_daemon(&[]);
    member_id(&new);
    voter.poll(&["queue", "list"], |list: &Value| !has_events(list));
    shut_down(daemon);

    assert_eq!(voter.hivemind(&["evict", "web2", "--yes"]).status, 1);
    assert_eq!(
        voter
            .hivemind(&["evict", "web1", "--json", "--yes"])
            .json::<Value>()["token"]["usable"],
        false
    );
    assert_eq!(Host::new().join(&[&token], "web1").status, 1);
}

#[test]
fn an_ephemeral_host_that_shuts_down_refuses_new_events_and_delivers_the_others() {
    let (voter, voter_daemon) = Host::first_voter();
    let host = machine(&voter.create_token(&["--ephemeral"]), "");
    let mut daemon = host.spawn_daemon(&[]);
    member_id(&host);
    let queue = || {
        host.hivemind_with_input(
            &["stream", "append", "--queue", "events", "web1.a"],
            "event\n",
        )
    };
    voter_daemon.signal(Signal::STOP);
    queue().success();
    daemon.signal(Signal::TERM);
    daemon.wait_for_log("waits for the delivery");
    let refused = queue();
    assert_eq!(refused.status, 1, "{refused:?}");
    voter_daemon.signal(Signal::CONT);
    assert_eq!(daemon.wait(), Some(0));
    voter.poll(&["stream", "show", "events"], |shown: &Value| {
        shown["stream"]["records"] == 1
    });
}
