"""The rate of one route with and without `keepalive`, through a real daemon and Debian's nginx. It needs wrk.

It fails unless `keepalive` gives at least three times the rate.
"""

import statistics
import sys

from harness import Cluster, Node, run, send, until
from harness.nginx import Nginx, start_nginx
from harness.report import Figures, report_rows

ROUNDS = 5
HOST_FILE = """
addresses = ["127.0.0.1"]
service = [{ name = "web", port = 8001 }, { name = "web", port = 8002 }]
http = [{ names = ["plain"], service = "web" }, { names = ["kept"], service = "web", keepalive = true }]
"""


def rate(name: str) -> float:
    output = run("wrk", "--threads=1", "--connections=32", "--duration=2s", f"--header=Host: {name}", "http://127.0.0.1/")
    assert "Non-2xx" not in output and "Socket errors" not in output, output
    return float(output.split("Requests/sec:")[1].split()[0])


def rates() -> Figures:
    with Cluster() as cluster:
        start_nginx(cluster.folder / "application", "server { listen 8001; listen 8002; return 200 ok; }")
        node = Node(cluster, "proxy")
        node.roles.append("host")
        Nginx(node)
        node.publish("web", HOST_FILE)
        cluster.bootstrap([node])
        until(lambda: send(80, "GET", "/", headers={"Host": "kept"}).status == 200)
        # The routes take turns, so that a busy machine slows both.
        rounds = [{name: rate(name) for name in ("plain", "kept")} for _ in range(ROUNDS)]
    plain = statistics.median(one["plain"] for one in rounds)
    kept = statistics.median(one["kept"] for one in rounds)
    yield f"requests a second: {plain:.0f} by default, {kept:.0f} with keepalive, {kept / plain:.2f} times as many", kept >= 3 * plain


if __name__ == "__main__":
    sys.exit(report_rows(__doc__, {"rates": rates}))
