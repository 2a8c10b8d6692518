"""Checks that an agent runs against an HTTP server."""

import http.server
import threading

from harness import until


class Pages(http.server.BaseHTTPRequestHandler):
    """`/STATUS/REST` redirects to `/REST`. `/ping` answers 200 only to the body `ping`."""

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, _, rest = self.path[1:].partition("/")
        if status == "ping":
            status = "200" if body == b"ping" else "400"
        self.send_response_only(int(status))
        self.send_header("Location", f"/{rest}")
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_POST = do_GET


def test_a_check_judges_the_page_to_which_a_redirect_leads(cluster):
    node = cluster.nodes[1]
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Pages) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        address = f"127.0.0.1:{server.server_port}"
        cases = {
            "to-200": ({"HTTP": f"http://{address}/301/200"}, "passing"),
            "to-429": ({"HTTP": f"http://{address}/301/429"}, "warning"),
            "to-503": ({"HTTP": f"http://{address}/301/503"}, "critical"),
            "not-followed": ({"HTTP": f"http://{address}/301/200", "DisableRedirects": True}, "critical"),
            "with-body": ({"HTTP": f"http://{address}/307/ping", "Method": "POST", "Body": "ping"}, "passing"),
            "not-grpc": ({"GRPC": f"{address}/shop.Cart"}, "critical"),
        }
        expected = {name: status for name, (_, status) in cases.items()}
        # Each check starts with another status, so the expected one is a result.
        checks = [
            {"CheckID": name, "Interval": "1s", "Status": "critical" if status == "passing" else "passing", **check}
            for name, (check, status) in cases.items()
        ]
        node.put("agent/service/register", {"Name": "redirected", "Checks": checks})

        def has_results():
            found = {check["CheckID"]: check for check in node.get("health/checks/redirected")}
            assert {name: check["Status"] for name, check in found.items()} == expected
            return found

        try:
            assert until(has_results)["not-grpc"]["Type"] == "grpc"
        finally:
            node.put("agent/service/deregister/redirected")
            server.shutdown()
