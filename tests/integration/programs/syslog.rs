//! Syslog messages of a host reach the cluster and a syslog server.

use std::io::{BufRead as _, BufReader, Read as _};
use std::net::TcpListener;
use std::os::unix::net::UnixDatagram;
use std::process::Stdio;

use hivemind_test_support::host::{Host, add_second_voter};
use hivemind_test_support::time_limit::{TimedChild as _, TimedCommand as _, when_readable};
use hivemind_test_support::wait::TIMEOUT;
use serde_json::Value;

use crate::sessions::{credential, run};

const FILTER: &str = "*.event.syslogforwarding.>";

/// Changes the settings of a host. Returns a function that sends a message to its socket, and waits
/// while nothing listens there.
fn enable_syslog(host: &Host, forward: &str) -> impl Fn(&str) + use<> {
    let socket = host.path("syslog.sock");
    host.edit_settings(
        "\n[syslog]\n",
        &format!(
            "\n[syslog]\nlisten = [\"test={}\"]\nforward = [{forward}]\n",
            socket.display()
        ),
    );
    let client = UnixDatagram::unbound().unwrap();
    move |text| {
        while client
            .send_to(format!("<13>test[1]: {text}").as_bytes(), &socket)
            .is_err()
        {}
    }
}

/// The events in the stream, up to the message `end`.
fn events_until_end(host: &Host) -> Vec<(usize, String)> {
    // The first message creates the stream.
    host.poll(&["stream", "list"], |streams: &Value| {
        streams.to_string().contains("\"events\"")
    });
    let mut watch = host.hivemind_command();
    watch
        .args([
            "stream", "watch", "events", "--from", "start", "--filter", FILTER,
        ])
        .stdout(Stdio::piped());
    let mut watch = watch.spawn().unwrap();
    let parse = |line: String| {
        let event: Value = serde_json::from_str(&line[line.find('{').unwrap()..])
            .unwrap_or_else(|error| panic!("{error}: {line}"));
        (
            event["number"].as_u64().unwrap() as usize,
            event["message"].as_str().unwrap().to_owned(),
        )
    };
    let lines = BufReader::new(watch.timed_stdout())
        .lines()
        .map_while(Result::ok);
    let events = lines
        .map(parse)
        .take_while(|(_, message)| message != "end")
        .collect();
    watch.kill().unwrap();
    watch.timed_wait();
    events
}

#[test]
fn messages_wait_on_the_host_while_the_cluster_accepts_nothing() {
    let (first, daemon) = Host::first_voter();
    let (second, mut second_daemon) = add_second_voter(&first);
    let send = enable_syslog(&first, "");
    daemon.stop();
    let mut daemon = first.start_daemon();
    let mut sent = 0;
    for round in 0..4 {
        for _ in 0..500 {
            sent += 1;
            send(&sent.to_string());
        }
        // The second voter is needed for each write.
        drop(second_daemon);
        for _ in 0..500 {
            sent += 1;
            send(&sent.to_string());
        }
        if round == 2 {
            // Everything that was received is on disk.
            first.hivemind(&["status"]).success();
            daemon.stop();
            daemon = first.spawn_daemon(&[]);
        }
        second_daemon = second.spawn_daemon(&[]);
    }
    send("end");
    let events = events_until_end(&first);
    assert_eq!(
        events,
        (1..=sent)
            .map(|number| (number, number.to_string()))
            .collect::<Vec<_>>()
    );
    drop((daemon, second_daemon));
}

#[test]
fn a_killed_daemon_neither_loses_nor_repeats_what_it_has_received() {
    let host = Host::new();
    host.init().success();
    let send = enable_syslog(&host, "");
    let mut daemon = host.start_daemon();
    for number in 0..4_000 {
        if number % 1_000 == 500 {
            drop(daemon);
            daemon = host.start_daemon();
        }
        send(&number.to_string());
    }
    send("end");
    let events = events_until_end(&host);
    assert!(
        events
            .iter()
            .map(|(number, _)| *number)
            .eq(1..=events.len()),
        "no event was lost or written twice"
    );
    // Messages that still waited in the system when the daemon was killed are lost with it.
    let texts: Vec<usize> = events
        .iter()
        .map(|(_, text)| text.parse().unwrap())
        .collect();
    assert!(
        texts.is_sorted_by(|a, b| a < b) && texts.len() > 1_000,
        "{} messages",
        texts.len()
    );
    drop(daemon);
}

#[test]
fn messages_above_the_maximum_rate_are_written_later() {
    let host = Host::new();
    host.init().success();
    let send = enable_syslog(&host, "");
    host.edit_settings("[syslog]\n", "[syslog]\nmax_rate = 20\n");
    let _daemon = host.start_daemon();
    (1..=50).for_each(|number| send(&number.to_string()));
    send("end");
    assert_eq!(
        events_until_end(&host),
        (1..=50)
            .map(|number| (number, number.to_string()))
            .collect::<Vec<_>>()
    );
}

/// Accepts a connection. Returns a function that reads its next message.
fn accept(server: &TcpListener) -> impl FnMut() -> String + use<> {
    let stream = when_readable(&server).accept().unwrap().0;
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let mut reader = BufReader::new(stream);
    move || {
        let mut length = Vec::new();
        reader.read_until(b' ', &mut length).unwrap();
        let length = String::from_utf8(length).unwrap().trim().parse().unwrap();
        let mut message = vec![0; length];
        reader.read_exact(&mut message).unwrap();
        String::from_utf8(message).unwrap()
    }
}

#[test]
fn a_syslog_server_gets_the_messages_of_all_hosts() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let host = Host::new();
    host.init().success();
    let send = enable_syslog(&host, &format!("\"{}\"", server.local_addr().unwrap()));
    let _daemon = host.start_daemon();
    send("first");
    let receive = || accept(&server);
    let mut next = receive();
    let message = next();
    assert!(
        message.starts_with("<13>1 20") && message.ends_with(" eu1 test 1 - - first"),
        "{message}"
    );
    send("second");
    assert!(next().ends_with(" second"));
    // The server restarts.
    drop(next);
    send("third");
    assert!(receive()().ends_with(" third"));
}

#[test]
fn messages_that_the_machine_of_the_server_has_not_acknowledged_are_sent_again() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    // No message fits into this buffer.
    socket2::SockRef::from(&server)
        .set_recv_buffer_size(2_048)
        .unwrap();
    let host = Host::new();
    host.init().success();
    let send = enable_syslog(&host, &format!("\"{}\"", server.local_addr().unwrap()));
    let _daemon = host.start_daemon();
    let message = |number| format!("{} {number}", "x".repeat(12_000));
    (1..=3).for_each(|number| send(&message(number)));
    let (stalled, _) = when_readable(&server).accept().unwrap();
    stalled.peek(&mut [0]).unwrap();
    drop(stalled);
    send("end");
    let mut next = accept(&server);
    (1..=3).for_each(|number| assert!(next().ends_with(&message(number)), "message {number}"));
}

#[test]
fn a_syslog_server_gets_long_messages_and_records_of_other_programs() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let host = Host::new();
    host.init().success();
    let send = enable_syslog(&host, &format!("\"{}\"", server.local_addr().unwrap()));
    let _daemon = host.start_daemon();
    send(&format!("{} end", "x".repeat(60_000)));
    send(&"x".repeat(70_000));
    let mut next = accept(&server);
    assert!(next().ends_with("x end"));
    assert!(next().ends_with("x [cut by hivemind]"));
    std::fs::write(host.path("input"), "plain text\n").unwrap();
    let mut append = host.hivemind_command();
    append
        .args([
            "stream",
            "append",
            "events",
            "eu1.event.syslogforwarding.other",
        ])
        .stdin(std::fs::File::open(host.path("input")).unwrap());
    assert!(append.timed_output().unwrap().status.success());
    assert!(next().ends_with(" plain text"));
}

#[test]
fn a_message_that_the_limits_of_the_stream_remove_before_the_server_has_it_is_a_problem() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let host = Host::new();
    host.init().success();
    let send = enable_syslog(&host, &format!("\"{}\"", server.local_addr().unwrap()));
    let _daemon = host.start_daemon();
    send("first");
    let mut next = accept(&server);
    assert!(next().ends_with("first"));
    host.hivemind(&["stream", "set", "events", "--max-size", "2KiB", "--yes"])
        .success();
    send(&"y".repeat(5_000));
    send("last");
    host.poll(&["problems"], |problems: &Value| {
        problems.to_string().contains("larger than the size limit")
    });
    // Both are written together now, so the first one is removed at once.
    host.hivemind(&[
        "stream",
        "set",
        "events",
        "--max-size",
        "64MiB",
        "--max-records",
        "1",
    ])
    .success();
    host.poll(&["problems"], |problems: &Value| {
        problems.to_string().contains("has missed messages")
    });
    assert!(next().contains("were removed"));
}

#[test]
fn waiting_messages_of_a_domain_that_was_removed_from_the_settings_are_written() {
    let host = Host::new();
    host.init().success();
    let outbox = host.path("data/outbox/former");
    std::fs::create_dir_all(&outbox).unwrap();
    std::fs::write(
        outbox.join("0.jsonl"),
        "{\"message\":\"waiting\"}\n{\"message\":\"end\"}\n",
    )
    .unwrap();
    let _daemon = host.start_daemon();
    assert_eq!(events_until_end(&host), [(1, "waiting".to_owned())]);
}

#[test]
fn protected_messages_are_written_and_forwarded_but_only_their_credential_reads_them() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let host = Host::new();
    host.init().success();
    let send = enable_syslog(&host, &format!("\"{}\"", server.local_addr().unwrap()));
    let _daemon = host.start_daemon();
    run(&host, "stream protect events").success();
    send("private");
    assert!(accept(&server)().ends_with(" private"));

    let admin = credential(&host, "root", &["--right", "admin"]);
    let reader = credential(&host, "logs", &["--grant", "read global/events"]);
    let other = credential(&host, "other", &["--grant", "write */*"]);
    assert!([&admin, &reader].iter().all(|options| {
        run(&host, &format!("logs {options}"))
            .success()
            .contains("private")
    }));
    for line in [
        "logs",
        &format!("logs {other}"),
        "stream watch events --consumer mine --from start",
    ] {
        let refused = run(&host, line);
        assert!(
            refused.status == 1 && refused.stderr.contains("read global/events"),
            "{line}: {refused:?}"
        );
    }
    assert_eq!(run(&host, "stream protect events --off").status, 1);
    run(&host, "stream delete events --yes").success();
    send("again");
    host.poll(&["stream", "show", "events"], |shown: &Value| {
        shown["stream"]["records"] == 1 && shown["protected"] == true
    });
    run(&host, &format!("stream protect events --off {admin}")).success();
    assert!(run(&host, "logs").success().contains("again"));
}
