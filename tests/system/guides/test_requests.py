"""nginx reports its requests to the daemon, under the shipped units."""

import json

from harness import until
from reader import Reader
from systemd_machine import TIMEOUT

SOCKET = "/run/hivemind-requests.sock"
SET_UP = """
systemctl enable --now nginx hivemind-nginx.path /usr/share/hivemind/web.service
cat > /etc/hivemind/hosts.d/web.toml <<'END'
service = [{ name = "web", port = 8080, check = "/index.html" }]
http = [{ names = ["www.example.org"], service = "web" }]
END
"""
CURL = "curl --silent --show-error --fail --header 'Host: www.example.org'"
#: What nginx reports of a request that the instance has answered with 500.
SEND_ERROR = f"""python3 -c 'import socket
socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"<190>nginx: |192.0.2.1:8080|500|0.001|0.001", "{SOCKET}")'"""
#: More than the socket can queue. systemd raises that limit to 512.
OVERFLOW = 600


class Proxy:
    """One machine with Debian's nginx, and an application behind it."""

    def __init__(self, reader: Reader) -> None:
        self.reader = reader
        reader.cluster("eu1", roles="host,nginx,observer")
        self.sh(SET_UP)
        self.wait_for_route()
        self.clear_error_log()

    def sh(self, script: str) -> str:
        return self.reader.sh("eu1", script)

    def wait_for_route(self) -> None:
        self.reader.wait("eu1", f"{CURL} http://127.0.0.1/", "Hello from eu1")

    def clear_error_log(self) -> None:
        self.sh("truncate --size 0 /var/log/nginx/error.log")

    def counts(self) -> tuple[int, int]:
        """The requests and errors of the last five minutes."""
        body = json.loads(self.sh("curl --silent --fail 'http://127.0.0.1:6553/api/v1/requests?service=web&seconds=300'"))
        steps = [step for instance in body["instances"] for step in instance["steps"]]
        return sum(step["requests"] for step in steps), sum(step["errors"] for step in steps)

    def assert_serves_quietly(self, requests: int) -> None:
        """Each request gets one line in the access log, and none in the error log."""
        self.sh("truncate --size 0 /var/log/nginx/access.log")
        assert self.sh(f"{CURL} 'http://127.0.0.1/?[1-{requests}]' | grep --count 'Hello from eu1'") == f"{requests}\n"
        # nginx writes the line after the response.
        self.reader.wait("eu1", f"grep -F '/?{requests} ' /var/log/nginx/access.log")
        lines = self.sh("cat /var/log/nginx/access.log").splitlines()
        assert [line.split()[6] for line in lines] == [f"/?{number + 1}" for number in range(requests)]
        # Debian's nginx has a notice for each reload.
        assert self.sh(r"sed '/\[notice\].*signal process started/d' /var/log/nginx/error.log") == ""

    def wait_until_it_counts(self) -> None:
        """A daemon accepts the reports of nginx after it has learned the user of the workers."""
        self.reader.wait_for_daemon("eu1")
        until(lambda: self.sh(f"{CURL} http://127.0.0.1/") and self.counts()[0] > 0, TIMEOUT)

    def assert_counts(self) -> None:
        before, errors = self.counts()
        # These fit into the queue of any socket, so a slow daemon loses none.
        self.assert_serves_quietly(8)
        until(lambda: self.counts() == (before + 8, errors))

    def assert_daemon_stays_off(self) -> None:
        self.assert_serves_quietly(OVERFLOW)
        assert self.sh("systemctl show hivemind --value --property MainPID") == "0\n"
        self.sh("systemctl is-active hivemind-requests.socket")


def test_a_proxy_counts_only_the_requests_of_nginx_and_leaves_its_logs_alone() -> None:
    with Reader() as reader:
        proxy = Proxy(reader)
        assert set(proxy.sh("ps --no-headers -o user --ppid $(cat /run/nginx.pid)").split()) == {"www-data"}
        proxy.wait_until_it_counts()
        proxy.assert_counts()
        reader.type("eu1$ hivemind services web\nSERVICE … REQUESTS ERRORS LATENCY\nweb eu1 …/s 0 1 ms")

        # The socket keeps the order, so the daemon has read the first report when it counts the second.
        requests, _ = proxy.counts()
        for user in ["nobody", "www-data"]:
            proxy.sh(f"runuser --user {user} -- {SEND_ERROR}")
        until(lambda: proxy.counts() != (requests, 0))
        proxy.assert_counts()
        assert proxy.counts() == (requests + 9, 1)

        proxy.sh("systemctl stop hivemind")
        proxy.assert_daemon_stays_off()
        proxy.sh("systemctl start hivemind")
        proxy.wait_until_it_counts()
        assert proxy.counts()[0] < OVERFLOW / 2, "it has counted the old reports in the queue"
        proxy.assert_counts()

        drop_in = "/run/systemd/system/hivemind.service.d/slow-restart.conf"
        proxy.sh(f"printf '[Service]\\nRestartSec=1h\\n' > {drop_in}; systemctl daemon-reload")
        proxy.sh("systemctl kill --signal KILL hivemind")
        proxy.assert_daemon_stays_off()
        proxy.sh("systemctl restart hivemind")
        proxy.wait_until_it_counts()
        proxy.assert_counts()

        proxy.sh("systemctl restart hivemind-requests.socket; systemctl restart hivemind")
        proxy.wait_until_it_counts()
        # Each worker of nginx logs once that the old socket is gone.
        proxy.sh(f"{CURL} --header 'Connection: close' 'http://127.0.0.1/?[1-100]' > /dev/null")
        proxy.clear_error_log()
        proxy.assert_counts()
        assert proxy.sh("systemctl --failed --no-legend") == ""


def test_nginx_logs_no_error_after_a_reboot_or_the_removal_of_the_package() -> None:
    with Reader() as reader:
        proxy = Proxy(reader)
        machine = reader.machines["eu1"]

        def reboot() -> None:
            boots = machine.boots
            machine.type("systemctl reboot")
            until(lambda: machine.boots > boots, TIMEOUT)
            proxy.wait_for_route()

        reboot()
        proxy.wait_until_it_counts()
        proxy.assert_counts()

        proxy.sh("systemctl disable hivemind")
        reboot()
        proxy.assert_daemon_stays_off()

        workers = proxy.sh("pgrep --parent $(cat /run/nginx.pid) --delimiter ,").strip()
        proxy.sh("apt-get -y remove hivemind")
        reader.wait("eu1", f"! ps --pid {workers}")
        proxy.assert_serves_quietly(8)
        assert proxy.sh("systemctl list-units --no-legend --state active,failed 'hivemind*'") == ""
        proxy.sh(f"nginx -t -q; test ! -e {SOCKET}")

        proxy.sh("dpkg -i hivemind_*.deb; systemctl start hivemind-nginx.path hivemind")
        proxy.wait_until_it_counts()
        proxy.assert_counts()
