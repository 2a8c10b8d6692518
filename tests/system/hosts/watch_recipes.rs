//! The recipes of `docs/guides/templates.md`, with the real nginx and HAProxy.

use std::fs;
use std::io::{Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Child, Command};

use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::{TIMEOUT, until};
use rustix::process::{Pid, Signal, kill_process};

/// A host with Debian's configuration of nginx and HAProxy in a private `/etc`. Two nginx servers
/// respond on the ports 9001 and 9002.
struct Proxy {
    processes: Vec<Child>,
    _daemon: Process,
    host: Host,
    _network: VirtualNetwork,
}

/// The calls of the recipes. HAProxy ignores SIGUSR2 (0x800 in the mask) while it loads its files,
/// so the reload waits, like systemd's.
const SYSTEMCTL: &str = r#"#!/bin/sh
case "$*" in
  "reload haproxy")
    pid=$(cat /run/haproxy.pid) || exit 1
    while grep -q '^SigCgt:.*[0-7]..$' /proc/$pid/status; do sleep 0.05; done
    kill -USR2 $pid ;;
  "try-reload-or-restart nginx") [ ! -s /run/nginx.pid ] || kill -HUP $(cat /run/nginx.pid) ;;
  *) exit 1 ;;
esac
"#;

impl Drop for Proxy {
    fn drop(&mut self) {
        // After SIGKILL, the workers of nginx and HAProxy would stay.
        for process in &mut self.processes {
            let _ = kill_process(Pid::from_child(process), Signal::TERM);
            let _ = process.wait();
        }
    }
}

impl Proxy {
    fn new() -> Self {
        let network = VirtualNetwork::new();
        let host = Host::in_network(&network, 1, Family::V4);
        host.set_up(&[
            "init",
            "--roles",
            "observer,host",
            "--set",
            "labels=rack=b1,edge",
        ])
        .success();
        let daemon = host.start_daemon();
        let folder = host.path("").display().to_string();
        // The namespaces have only one user. There is no systemd, but the recipes call it.
        host.namespaces.sh(&format!(
            "mkdir {folder}/etc; cp -r /etc/nginx /etc/haproxy /etc/passwd /etc/group /etc/ld.so.cache {folder}/etc; mount --bind {folder}/etc /etc
             mkdir /etc/hivemind; cp {folder}/node.toml /etc/hivemind/
             mount -t tmpfs none /run; mkdir /run/haproxy
             mount -t tmpfs none /var/log; mkdir /var/log/nginx; mount -t tmpfs none /var/lib/nginx
             sed -i 's/^user .*/user root;/' /etc/nginx/nginx.conf; rm -f /etc/nginx/sites-enabled/*
             sed -i -E '/^\\s*(chroot|user|group|daemon|log)\\s*/d' /etc/haproxy/haproxy.cfg
             mkdir {folder}/bin; ln -s {} {folder}/bin/hivemind
             cat > {folder}/bin/systemctl <<'end'
{SYSTEMCTL}end
             chmod 755 {folder}/bin/systemctl",
            env!("CARGO_BIN_EXE_hivemind")
        ));
        Proxy {
            processes: Vec::new(),
            _daemon: daemon,
            host,
            _network: network,
        }
    }

    fn publish(&self, services: &[&str], port: u16) {
        let services = services
            .iter()
            .map(|name| format!("[[service]]\nname = '{name}'\nport = {port}\n"));
        let text = format!("addresses = ['10.0.0.1']\n{}", services.collect::<String>());
        fs::write(self.host.path("hosts.d/h1.toml"), text).unwrap();
    }

    /// Writes a file below `/etc` of the host.
    fn write(&self, path: &str, text: &str) {
        fs::write(self.host.path(path.strip_prefix('/').unwrap()), text).unwrap();
    }

    /// Starts a shell command on the host. Its output goes to the file `clients.log`.
    fn start(&mut self, script: &str) {
        let log = fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.host.path("clients.log"))
            .unwrap();
        let mut command: Command = self.host.namespaces.command("sh");
        let path = format!(
            "{}:/usr/sbin:/usr/bin:/sbin:/bin",
            self.host.path("bin").display()
        );
        command
            .args(["-c", &format!("exec {script}")])
            .env("PATH", path)
            .stdout(log.try_clone().unwrap())
            .stderr(log);
        command
            .env_remove("HIVEMIND_ADDR")
            .env_remove("HIVEMIND_CREDENTIAL_FILE")
            .env_remove("NOTIFY_SOCKET");
        self.processes.push(command.spawn().unwrap());
    }

    fn wait_for(&self, what: &str, condition: impl Fn() -> bool) {
        let log = || fs::read_to_string(self.host.path("clients.log")).unwrap_or_default();
        until(
            || format!("{what}\n{}", log()),
            || condition().then_some(()),
        );
    }

    /// Waits until a proxy that listens on this socket gives a response with this text.
    fn wait_for_answer(&self, socket: &str, expected: &str) {
        let answer = || {
            let mut stream = UnixStream::connect(self.host.path(socket)).ok()?;
            stream.set_read_timeout(Some(TIMEOUT)).ok()?;
            stream
                .write_all(b"GET / HTTP/1.0\r\nHost: web\r\n\r\n")
                .ok()?;
            let mut response = String::new();
            stream.read_to_string(&mut response).ok()?;
            Some(response)
        };
        self.wait_for(&format!("{socket} answers `{expected}`"), || {
            answer().is_some_and(|response| response.contains(expected))
        });
    }
}

/// The code blocks of a section, without the prompts.
fn code_blocks(section: &str) -> Vec<String> {
    let manual = fs::read_to_string(
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/guides/templates.md"),
    )
    .unwrap();
    let text = manual
        .split("\n## ")
        .find(|text| text.starts_with(section))
        .unwrap_or_else(|| panic!("there is no section {section}"));
    let blocks = text.split("\n```").skip(1).step_by(2);
    blocks
        .map(|block| block.split_once('\n').unwrap().1.replace("web1$ ", "") + "\n")
        .collect()
}

#[test]
fn nginx_haproxy_and_a_script_follow_the_services_with_the_documented_commands() {
    let mut proxy = Proxy::new();
    proxy.publish(&["web", "db"], 9001);
    let [template, nginx_command] = code_blocks("nginx").try_into().unwrap();
    proxy.write("/etc/hivemind/upstreams.j2", &template);
    let servers = [9001, 9002].map(|port| {
        format!("server {{ listen 10.0.0.1:{port}; location / {{ return 200 'port {port}'; }} }}\n")
    });
    let socket = |name: &str| proxy.host.path(name).display().to_string();
    let site = format!(
        "server {{ listen unix:{}; location / {{ proxy_pass http://cluster_web; }} }}\n",
        socket("nginx.sock")
    );
    proxy.write("/etc/nginx/sites-enabled/web", &(servers.concat() + &site));
    let frontend = format!(
        "\nfrontend web\n  bind unix@{}\n  default_backend hivemind_web\n",
        socket("haproxy.sock")
    );
    let main_config = fs::read_to_string(proxy.host.path("etc/haproxy/haproxy.cfg")).unwrap();
    proxy.write("/etc/haproxy/haproxy.cfg", &(main_config + &frontend));

    // The programs start when their files have the instance. Unlike systemd, our `systemctl` loses
    // a reload during a start.
    let has_service =
        |path: &str| fs::read_to_string(path).is_ok_and(|text| text.contains("10.0.0.1:9001"));
    let [upstreams, backends] = [
        "etc/nginx/conf.d/upstreams.conf",
        "etc/haproxy/backends.cfg",
    ]
    .map(|path| proxy.host.path(path).display().to_string());
    proxy.start(&nginx_command);
    proxy.wait_for("the upstreams", || has_service(&upstreams));
    proxy.start("nginx -g 'daemon off;'");
    proxy.wait_for_answer("nginx.sock", "port 9001");

    let [template, options, haproxy_command] = code_blocks("HAProxy").try_into().unwrap();
    proxy.write("/etc/hivemind/backends.j2", &template);
    proxy.start(&haproxy_command);
    proxy.wait_for("the backends", || has_service(&backends));
    let options = options
        .trim()
        .strip_prefix("EXTRAOPTS=\"")
        .unwrap()
        .strip_suffix('"')
        .unwrap();
    proxy.start(&format!(
        "haproxy -W -f /etc/haproxy/haproxy.cfg -p /run/haproxy.pid {options}"
    ));
    proxy.wait_for_answer("haproxy.sock", "port 9001");

    let [script, script_command] = code_blocks("A shell script").try_into().unwrap();
    proxy.write("/etc/hivemind/db-addresses", &script);
    proxy.start(&script_command);
    let addresses = || proxy.host.namespaces.sh("cat /run/db-addresses || true");
    proxy.wait_for("the addresses", || addresses() == "10.0.0.1:9001\n");

    // The last instance of one service disappears, and another service moves.
    proxy.publish(&["db"], 9002);
    proxy.wait_for_answer("nginx.sock", " 502 ");
    proxy.wait_for_answer("haproxy.sock", " 503 ");
    proxy.wait_for("the other service", || {
        fs::read_to_string(&backends).is_ok_and(|text| text.contains("10.0.0.1:9002"))
    });
    proxy.publish(&["web", "db"], 9002);
    proxy.wait_for_answer("nginx.sock", "port 9002");
    proxy.wait_for_answer("haproxy.sock", "port 9002");
    proxy.wait_for("the new addresses", || addresses() == "10.0.0.1:9002\n");
}

#[test]
fn the_documented_template_follows_keys_and_services() {
    let mut proxy = Proxy::new();
    let [template, command, with_labels] = code_blocks("Templates").try_into().unwrap();
    proxy.write("/etc/hivemind/shop.j2", &(template + &with_labels));
    proxy.start(&command);
    proxy.publish(&["web", "db"], 9001);
    for (key, value) in [("shop/flags/sale", "on"), ("shop/color", "blue")] {
        proxy.host.hivemind(&["kv", "set", key, value]).success();
    }
    let expected = "color = blue\nworkers = 4\nflag sale = on\ndatabase = 10.0.0.1:9001\ndatabase = 10.0.0.1:9001\npublic = true\n";
    proxy.wait_for("the file", || {
        fs::read_to_string(proxy.host.path("etc/shop.conf")).is_ok_and(|text| text == expected)
    });
}

#[test]
fn the_documented_unit_runs_the_documented_command() {
    let [_, command] = code_blocks("nginx").try_into().unwrap();
    let [unit] = code_blocks("Run it as a service").try_into().unwrap();
    assert!(
        unit.contains(&format!("ExecStart=/usr/bin/{command}")),
        "{unit}"
    );
}
