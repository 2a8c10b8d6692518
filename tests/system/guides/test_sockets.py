"""The watch of listening sockets, under the shipped unit. The checks run once an hour, so only the watch can take an instance out."""

from reader import Reader

#: gunicorn takes the socket of systemd if it gets one.
SET_UP = """
printf '[Socket]\\nListenStream=8080\\n' > /etc/systemd/system/web.socket
printf '[Service]\\nExecStart=/usr/bin/gunicorn wsgiref.simple_server:demo_app\\n' > /etc/systemd/system/web.service
systemctl start web.socket
cat > /etc/hivemind/hosts.d/web.toml <<'END'
service = [
    { name = "web", port = 8080, check = "/", check_interval = "1 h", check_timeout = "30 s" },
    { name = "web", port = 8081, check = "tcp://127.0.0.1:8081", check_interval = "1 h" },
]
END
"""
START_WITNESS = "systemd-run --unit witness python3 -m http.server 8081"
SERVED = "hivemind services web --json | jq -c '[.services[] | select(.served and .status == \"passing\") | .port]'"
LOSSES = "journalctl --unit hivemind --output cat | grep --only-matching 'web:.* has stopped listening'"


def start_web(reader: Reader) -> None:
    reader.sh("eu1", START_WITNESS)
    reader.wait("eu1", "curl --silent --fail --output /dev/null http://127.0.0.1:8081/")
    reader.sh("eu1", SET_UP)
    reader.wait("eu1", SERVED, "[8080,8081]")


def test_an_instance_stays_while_systemd_holds_its_socket() -> None:
    with Reader() as reader:
        reader.cluster("eu1")
        start_web(reader)
        reader.sh("eu1", "systemctl restart web; systemctl kill --signal KILL web; systemctl stop web.service witness")
        reader.wait("eu1", SERVED, "[8080]")
        reader.wait("eu1", LOSSES, "web:8081 has stopped listening")
        reader.sh("eu1", START_WITNESS)
        reader.wait("eu1", SERVED, "[8080,8081]")
        reader.sh("eu1", "systemctl stop web.socket web.service")
        reader.wait("eu1", SERVED, "[8081]")


def test_without_netlink_all_instances_stay() -> None:
    with Reader() as reader:
        reader.cluster("eu1")
        drop_in = "/etc/systemd/system/hivemind.service.d/no-netlink.conf"
        reader.sh("eu1", f"printf '[Service]\\nRestrictAddressFamilies=~AF_NETLINK\\n' | install -D -m 644 /dev/stdin {drop_in}")
        reader.sh("eu1", "systemctl daemon-reload; systemctl restart hivemind")
        start_web(reader)
        reader.wait("eu1", "journalctl --unit hivemind | grep --count 'cannot list the listening sockets'", "1")
        reader.sh("eu1", "systemctl stop witness")
        reader.wait("eu1", SERVED, "[8080,8081]")
