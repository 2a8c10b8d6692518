"""A real nginx, which a node configures. It needs `run --isolated`, and ends with that."""

import os
import signal
from pathlib import Path

from .node import Node
from .programs import run
from .waiting import until

#: This header of each response lists the instances that nginx has tried, such as `10.1.0.5:8080, 10.1.0.6:8080`.
TRIED = "X-Tried"
DEBIAN_NGINX = Path("/usr/sbin/nginx")


def start_nginx(folder: Path, directives: str, program: Path = DEBIAN_NGINX) -> int:
    """Starts an nginx with one worker and these directives in its block `http`. Returns its process id."""
    (folder / "conf.d").mkdir(parents=True)
    temporary = " ".join(f"{kind}_temp_path {folder}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (folder / "nginx.conf").write_text(f"""
        user root;
        pid {folder}/nginx.pid;
        error_log {folder}/error.log notice;
        events {{}}
        http {{
            map $status $is_abandoned {{ 499 1; }}
            log_format abandoned "$remote_port $upstream_addr";
            access_log {folder}/abandoned.log abandoned if=$is_abandoned;
            {directives}
            {temporary}
            include conf.d/*.conf;
        }}
    """)
    # Some builds expect a folder for their first log.
    (folder / "nginx").write_text(f'#!/bin/sh\nexec {program} -e {folder}/error.log "$@"\n')
    (folder / "nginx").chmod(0o755)
    return _run_nginx(folder)


def _run_nginx(folder: Path) -> int:
    run(folder / "nginx", "-c", folder / "nginx.conf")
    return int(until((folder / "nginx.pid").read_text))


class Nginx:
    def __init__(self, node: Node, program: Path = DEBIAN_NGINX) -> None:
        """Starts nginx, and gives its role to a node that has not joined yet."""
        self.folder = node.folder / "nginx"
        self.log = self.folder / "error.log"
        self.config = self.folder / "conf.d/hivemind.conf"
        with node.entered():
            self.pid = start_nginx(self.folder, f"add_header {TRIED} $upstream_addr always;", program)
        node.roles.append("nginx")
        files = {"program": "nginx", "main_file": "nginx.conf", "certificates": "certificates", "includes": "includes"}
        node.settings |= {f"nginx.{setting}": str(self.folder / file) for setting, file in files.items()}
        node.settings |= {"nginx.direct": "true", "nginx.config": str(self.config)}

    def stop(self) -> None:
        os.kill(self.pid, signal.SIGTERM)

    def restart(self) -> None:
        """Call it in the network namespace of the node."""
        self.stop()
        until(lambda: not (self.folder / "nginx.pid").exists())
        self.pid = _run_nginx(self.folder)

    def workers(self) -> set[str]:
        """The process ids of the workers that accept connections."""
        children = Path(f"/proc/{self.pid}/task/{self.pid}/children").read_text().split()
        return {child for child in children if "shutting down" not in Path(f"/proc/{child}/cmdline").read_text()}

    def tried_for(self, client_port: int) -> str:
        """Like the header `TRIED`, for a request whose client has left before the response. Empty until nginx has noticed that."""
        lines = (self.folder / "abandoned.log").read_text().splitlines()
        return dict(line.split(" ", 1) for line in lines).get(str(client_port), "")

    def reloads(self) -> int:
        """By the log of nginx, so a restart of the daemon does not reset the count."""
        return self.log.read_bytes().count(b"(SIGHUP)")
