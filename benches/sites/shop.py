"""The service `shop`: web servers that answer with their site."""

import socketserver
import threading

from harness import send
from topology import Host

PORT = 8080
HOST_FILE = f"""
[[service]]
name = "shop"
port = {PORT}
check = "http://127.0.0.1:{PORT}/"
check_interval = "1 s"

[[http]]
names = ["localhost"]
service = "shop"
near = true
"""


class WebServer(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True

    def __init__(self, host: Host) -> None:
        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                while self.rfile.readline().strip():
                    pass
                self.wfile.write(f"HTTP/1.0 200 OK\r\n\r\n{host.site}".encode())

        with host.entered():
            super().__init__(("0.0.0.0", PORT), Handler)
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()
        host.publish("shop", HOST_FILE)

    def stop(self) -> None:
        self.shutdown()
        self.server_close()


def answering_site(proxy: Host) -> str:
    with proxy.entered():
        return send(80, "GET", "/", headers={"Host": "localhost"}, timeout=30).text
