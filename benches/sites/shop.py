"""The service `shop`: web servers that answer with their site, and a real nginx in front of them."""

import socketserver
import threading

from harness import run, send, wait_until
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


def add_proxy(host: Host) -> None:
    """Starts nginx, and gives its role to a host that has not joined yet."""
    folder = host.folder / "nginx"
    (folder / "conf.d").mkdir(parents=True)
    main_file = folder / "nginx.conf"
    temporary = "".join(f"{kind}_temp_path {folder}/{kind};\n" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    main_file.write_text(
        f"user root;\npid {folder}/nginx.pid;\nerror_log {folder}/error.log;\nevents {{}}\n"
        f"http {{\naccess_log off;\n{temporary}include conf.d/*.conf;\n}}\n"
    )
    with host.entered():
        run("nginx", "-e", folder / "error.log", "-c", main_file)
    wait_until("nginx runs", (folder / "nginx.pid").exists)
    host.roles.append("nginx")
    host.settings |= {"nginx.direct": "true", "nginx.main_file": str(main_file), "nginx.config": f"{folder}/conf.d/hivemind.conf"}


def answering_site(proxy: Host) -> str:
    with proxy.entered():
        return send(80, "GET", "/", headers={"Host": "localhost"}, timeout=30).text
