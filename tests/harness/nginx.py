"""A real nginx, which a node configures. It needs `run --isolated`, and ends with that."""

from .node import Node
from .programs import run
from .waiting import until

#: This header of each response lists the instances that nginx has tried, such as `10.1.0.5:8080, 10.1.0.6:8080`.
TRIED = "X-Tried"


class Nginx:
    def __init__(self, node: Node) -> None:
        """Starts nginx, and gives its role to a node in a namespace that has not joined yet."""
        folder = node.folder / "nginx"
        (folder / "conf.d").mkdir(parents=True)
        self.log = folder / "error.log"
        temporary = " ".join(f"{kind}_temp_path {folder}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        main_file = folder / "nginx.conf"
        main_file.write_text(f"""
            user root;
            pid {folder}/nginx.pid;
            error_log {self.log} notice;
            events {{}}
            http {{
                access_log off;
                add_header {TRIED} $upstream_addr always;
                {temporary}
                include conf.d/*.conf;
            }}
        """)
        with node.entered():
            run("nginx", "-e", self.log, "-c", main_file)
        until((folder / "nginx.pid").exists)
        node.roles.append("nginx")
        node.settings |= {"nginx.direct": "true", "nginx.main_file": str(main_file), "nginx.config": f"{folder}/conf.d/hivemind.conf"}

    def reloads(self) -> int:
        """By the log of nginx, so a restart of the daemon does not reset the count."""
        return self.log.read_bytes().count(b"(SIGHUP)")
