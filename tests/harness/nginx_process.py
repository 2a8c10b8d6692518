"""A real nginx, with all its files in a sandbox."""

from pathlib import Path

from .node import Node
from .programs import Sandbox
from .waiting import until


class NginxProcess:
    """`sites` is added to the block `http`."""

    def __init__(self, sandbox: Sandbox, name: str, sites: str = "", *, workers: int = 1, program: Path = Path("/usr/sbin/nginx")) -> None:
        self.folder = sandbox.folder / name
        self.config = self.folder / "conf.d/hivemind.conf"
        self.config.parent.mkdir(parents=True)
        temporary = "".join(f"{kind}_temp_path {self.folder}/{kind};\n" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        (self.folder / "nginx.conf").write_text(
            f"daemon off;\nuser root;\nworker_processes {workers};\npid {self.folder}/nginx.pid;\nerror_log stderr;\nevents {{}}\n"
            f"http {{\naccess_log off;\n{temporary}{sites}\ninclude conf.d/*.conf;\n}}\n"
        )
        # Some builds expect a folder for their log.
        (self.folder / "nginx").write_text(f'#!/bin/sh\nexec {program} -e stderr "$@"\n')
        (self.folder / "nginx").chmod(0o755)
        self.program = sandbox.spawn(name, self.folder / "nginx", "-c", self.folder / "nginx.conf")
        until(self.workers)

    def give_to(self, node: Node) -> None:
        """Lets a node that has not joined yet configure this nginx."""
        node.roles.append("nginx")
        files = {"program": "nginx", "main_file": "nginx.conf", "config": "conf.d/hivemind.conf", "certificates": "certificates"}
        node.settings |= {f"nginx.{setting}": str(self.folder / file) for setting, file in files.items()}
        node.settings["nginx.direct"] = "true"

    def workers(self) -> set[str]:
        """The process ids of the workers that accept connections."""
        master = self.program.process.pid
        children = Path(f"/proc/{master}/task/{master}/children").read_text().split()
        return {child for child in children if "shutting down" not in Path(f"/proc/{child}/cmdline").read_text()}
