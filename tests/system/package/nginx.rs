//! The role `nginx` of the installed package: the daemon has no privileges, and the service
//! `hivemind-nginx` reloads Debian's nginx.

use crate::sandbox::Sandbox;

/// A backend on port 8081, which is part of the same nginx.
const BACKEND: &str = "server { listen 127.0.0.1:8081; location / { return 200 backend; } }";
const HOST_FILE: &str = r#"
addresses = ["127.0.0.1"]
[[service]]
name = "web"
port = 8081
[[http]]
names = ["www.example.org"]
service = "web"
"#;

#[test]
fn the_unprivileged_daemon_configures_the_nginx_of_the_system() {
    let machine = Sandbox::with_systemd();
    machine.sh("dpkg -i /opt/hivemind.deb; rm -f /etc/nginx/sites-enabled/default");
    machine.sh(&format!(
        "echo '{BACKEND}' > /etc/nginx/conf.d/backend.conf; systemctl start nginx"
    ));
    machine.sh("systemctl enable --now hivemind-nginx.path");
    machine.sh("hivemind init --name eu1 --listen 127.0.0.1:6550 --roles observer,host,nginx");
    machine.sh(&format!(
        "echo '{HOST_FILE}' > /etc/hivemind/hosts.d/web.toml; systemctl start hivemind"
    ));
    let log = || {
        machine
            .run("journalctl --no-pager --unit hivemind --unit hivemind-nginx --unit nginx")
            .stdout
    };
    let wait_for = |expected: &str| {
        let request =
            "curl --silent --max-time 5 --header 'Host: www.example.org' http://127.0.0.1/";
        let output = machine.run(&format!(
            "for _ in $(seq 600); do {request} | grep -q '{expected}' && exit 0; sleep 0.1; done; exit 1"
        ));
        assert_eq!(output.status, 0, "no `{expected}`: {output:?}\n{}", log());
    };
    wait_for("backend");
    assert_eq!(
        machine.sh("stat -c '%U %a' /etc/nginx/conf.d/hivemind.conf"),
        "root 644\n"
    );
    let over_ipv6 = "curl --silent --max-time 5 --header 'Host: www.example.org' 'http://[::1]/'";
    assert_eq!(
        machine.sh(over_ipv6),
        "backend",
        "the sandbox of the daemon does not hide IPv6"
    );
    let doctor = machine.run("hivemind doctor").stdout;
    assert!(
        doctor.contains("the service hivemind-nginx responds"),
        "{doctor}"
    );

    // The problem names each line of the drop-in that a site of the operator needs.
    machine.sh("mkdir -p /run/user/1000 /etc/systemd/system/hivemind-nginx.service.d");
    machine.sh(
        "echo 'access_log /run/user/1000/access.log;' >> /etc/nginx/conf.d/backend.conf; nginx -t",
    );
    for (name, line) in [
        ("a", "ProtectHome=read-only"),
        ("b", "ReadWritePaths=/run/user/1000"),
    ] {
        machine.sh(&format!(
            r#"sed -i 's/^names = ./&"{name}.example.org", /' /etc/hivemind/hosts.d/web.toml"#
        ));
        machine.sh(&format!("for _ in $(seq 600); do hivemind problems | grep -q '{line}' && exit 0; sleep 0.1; done; hivemind problems; exit 1"));
        machine.sh(&format!(r"printf '[Service]\n{line}\n' > /etc/systemd/system/hivemind-nginx.service.d/{name}.conf; systemctl daemon-reload"));
    }

    // Only a template that belongs to root is used.
    machine.sh("echo '# {{ nonsense }}' > /etc/nginx/hivemind.conf.j2; chown hivemind /etc/nginx/hivemind.conf.j2");
    machine.sh("sed -i 's/8081/8082/' /etc/hivemind/hosts.d/web.toml");
    machine.sh("for _ in $(seq 600); do hivemind problems | grep -q 'must belong to root' && exit 0; sleep 0.1; done; hivemind problems; exit 1");
    let doctor = machine.run("hivemind doctor").stdout;
    assert!(
        !doctor.contains("the service hivemind-nginx responds"),
        "{doctor}"
    );
    wait_for("backend");
    machine.sh("rm /etc/nginx/hivemind.conf.j2");
    wait_for("502 Bad Gateway");

    machine.sh("mkdir -p /etc/nginx/conf.d/hivemind.certificates; touch /etc/nginx/conf.d/hivemind.certificates/a.key");
    let purged = machine.sh("dpkg --purge hivemind");
    machine.sh("cd /etc/nginx/conf.d; test -s hivemind.conf -a -e hivemind.certificates/a.key");
    let advice = purged.lines().find_map(|line| line.split_once("run: "));
    machine.sh(advice.unwrap_or_else(|| panic!("{purged}")).1);
    assert_eq!(machine.sh("ls /etc/nginx/conf.d"), "backend.conf\n");
}
