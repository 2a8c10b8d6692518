//! The container image. `umoci` checks and unpacks it, and `chroot` stands in for a container engine.

use serde_json::Value;

use crate::sandbox::Sandbox;

const UNPACK: &str = concat!(
    "mkdir /srv/layout; tar -C /srv/layout -xf /opt/dist/*.oci.tar
    umoci unpack --image /srv/layout:",
    env!("CARGO_PKG_VERSION"),
    " /srv/bundle
    mount --rbind /proc /srv/bundle/rootfs/proc; mount --rbind /dev /srv/bundle/rootfs/dev"
);
const VOLUME: &str = "/srv/bundle/rootfs/var/lib/hivemind";

#[test]
fn the_root_file_system_of_the_image_answers_dns_without_root_rights() {
    let sandbox = Sandbox::without_systemd();
    sandbox.sh(UNPACK);
    let config: Value = sandbox.run("cat /srv/bundle/config.json").json();
    let process = &config["process"];
    let words = |list: &Value| Vec::from_iter(list.as_array().unwrap().iter().map(|word| word.as_str().unwrap())).join(" ");
    let (user, group) = (&process["user"]["uid"], &process["user"]["gid"]);
    assert_ne!(user, 0);
    // Unoptimized code needs more stack.
    let environment = format!("{} RUST_MIN_STACK=16777216", words(&process["env"]));
    let container = format!("env -i {environment} $(command -v chroot) --userspec {user}:{group} /srv/bundle/rootfs");

    sandbox.sh("ip address add 192.0.2.1 dev lo");
    // As Kubernetes mounts a new file system for a group.
    sandbox.sh(&format!("mount -t tmpfs -o mode=2775,gid={group} volume {VOLUME}; mkdir -m 700 {VOLUME}/lost+found"));
    sandbox.sh(&format!("{container} hivemind init --name eu1 --address 192.0.2.1 --roles dns_processor,host"));
    assert_eq!(sandbox.sh("find /srv/bundle/rootfs/etc/hivemind -type f"), "", "the next container has only the volume");
    let _daemon = sandbox.start_daemon(&format!("{container} {}", words(&process["args"])));
    sandbox.wait_for_output("dig +short @127.0.0.1 -p 5300 eu1.node.hive A", "192.0.2.1\n");
    sandbox.wait_for_output(&format!("{container} hivemind members"), "eu1");
    sandbox.wait_for_output(&format!("{container} hivemind doctor"), "ok    data");
    assert_eq!(sandbox.sh(&format!("find {VOLUME} ! -perm -o=x -type d -prune -o -type f -perm /o=rw -print")), "");
    sandbox.sh("test -s /srv/bundle/rootfs/usr/share/doc/hivemind/third-party/NOTICES");

    // As the first process of a container. `watch` handles the signal itself.
    for (command, status) in [("events --follow", 143), ("watch members", 0)] {
        let script = format!(
            "rm -f /run/output; unshare --pid --fork --kill-child {container} hivemind {command} > /run/output 2>&1 &
            until [ -s /run/output ]; do sleep 0.1; done
            kill -TERM $(cat /proc/$!/task/$!/children); wait $!"
        );
        assert_eq!(sandbox.run(&script).status, status, "{command}: {}", sandbox.sh("cat /run/output"));
    }
}
