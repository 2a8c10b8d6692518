//! Runs the role in a real cluster, with the real HAProxy. A test of your own role can look like
//! this one.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpListener;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_haproxy_role::ROLE;
use hivemind_node::testing::TestClusterOptions;
use hivemind_node::{RoleSettings, Service, SettingValue};
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::{Instant, sleep};

/// Only a failing test reaches it.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Stops the HAProxy that has written this PID file.
struct Haproxy(PathBuf);

impl Drop for Haproxy {
    fn drop(&mut self) {
        let pid = fs::read_to_string(&self.0)
            .ok()
            .and_then(|text| Pid::from_raw(text.trim().parse().ok()?));
        if let Some(pid) = pid {
            let _ = kill_process(pid, Signal::TERM);
        }
    }
}

/// Starts an HTTP server that responds with its port. It listens on all addresses, because each
/// test cluster has its own.
fn start_server() -> u16 {
    let listener = TcpListener::bind("0.0.0.0:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().map_while(Result::ok) {
            let _ = stream.read(&mut [0; 4096]);
            let _ = stream.write_all(format!("HTTP/1.0 200 OK\r\n\r\n{port}").as_bytes());
        }
    });
    port
}

/// Sends a request to HAProxy, and returns the port of the server that responded.
fn request(socket: &Path) -> Option<u16> {
    let mut stream = UnixStream::connect(socket).ok()?;
    stream.set_read_timeout(Some(TIMEOUT)).ok()?;
    stream.write_all(b"GET / HTTP/1.0\r\n\r\n").ok()?;
    let mut response = String::new();
    stream.read_to_string(&mut response).ok()?;
    response.rsplit('\n').next()?.parse().ok()
}

async fn until(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "timeout: {what}");
        sleep(Duration::from_millis(50)).await;
    }
}

#[tokio::test]
async fn haproxy_sends_requests_to_the_hosts_that_are_up() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    let shown = |name: &str| path(name).display().to_string();
    let main_config = format!(
        "defaults\n  mode http\n  timeout connect 5s\n  timeout client 5s\n  timeout server 5s\nfrontend web\n  bind unix@{}\n  default_backend hivemind_web\nfrontend db\n  bind unix@{}.db\n  default_backend hivemind_db\n",
        shown("socket"),
        shown("socket")
    );
    fs::write(path("main.cfg"), main_config).unwrap();
    let mut settings = RoleSettings::defaults(&(ROLE.settings)());
    let [main, backends, pid] = ["main.cfg", "backends.cfg", "pid"].map(shown);
    let commands = [
        ("path", backends.clone()),
        ("check", format!("haproxy -c -f {main} -f $HIVEMIND_FILE")),
        // This ends when a new process has loaded the file. A signal would be lost while HAProxy
        // starts or reloads.
        (
            "reload",
            format!("haproxy -D -f {main} -f {backends} -p {pid} -sf $(cat {pid})"),
        ),
    ];
    fs::write(&pid, "").unwrap();
    let _haproxy = Haproxy(path("pid"));
    // The service `db` has no instance.
    settings.set("services", ["web", "db"].into());
    commands
        .into_iter()
        .for_each(|(name, value)| settings.set(name, SettingValue::Text(value)));

    let ports = [start_server(), start_server()];
    let options = TestClusterOptions::new(3)
        .voters(1)
        .configure(move |name, node| match name.as_str() {
            "node1" => node.role((ROLE.create)(&settings).unwrap()),
            "node2" => node.offers(Service::new("web", ports[0])),
            _ => node.offers(Service::new("web", ports[1])),
        });
    let mut cluster = options.start().await.unwrap();
    for port in ports {
        until("each server gets requests", || {
            request(&path("socket")) == Some(port)
        })
        .await;
    }
    cluster.kill("node3").await.unwrap();
    until("the failed host is gone", || {
        !fs::read_to_string(path("backends.cfg"))
            .unwrap()
            .contains("node3")
    })
    .await;
    until("HAProxy has loaded the file", || {
        (0..10).all(|_| request(&path("socket")) == Some(ports[0]))
    })
    .await;
    cluster.stop().await;
}
