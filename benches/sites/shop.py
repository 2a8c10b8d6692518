"""The service `shop`: web servers that answer with their site, and a real nginx in front of them."""

import socketserver
import subprocess
import threading

from cluster import Host
from voters import wait_until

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
        subprocess.run(["nginx", "-e", folder / "error.log", "-c", main_file], check=True, timeout=60)
    wait_until("nginx runs", (folder / "nginx.pid").exists)
    host.roles.append("nginx")
    for setting in ("direct=true", f"main_file={main_file}", f"config={folder}/conf.d/hivemind.conf"):
        host.settings += ["--set", f"nginx.{setting}"]
