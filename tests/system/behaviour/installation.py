"""The cluster of one version, which carries out steps. Each has its own network, so addresses and ports are equal in all of them."""

import contextlib
import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any

from comparison import Outcome
from harness import Cluster, Node, Router, lookup, send, until
from steps import Step

CONSUL_PORT = 8500
FUNCTIONS = Path(__file__).with_name("functions.sh").read_text()
REQUEST = re.compile(r"(?P<socket>socket:)?(?P<path>\S+)(?P<headers>(?: [A-Z][\w-]+:\S*)*)\s?(?P<body>.*)", re.DOTALL)
HEADERS = ["Allow", "Content-Type", "ETag", "Link", "Location", "X-Consul-Index", "X-Consul-KnownLeader"]


def parse(text: str) -> Any:
    """JSON, a list for lines of JSON, or else the text."""
    with contextlib.suppress(ValueError):
        if text.startswith(("{", "[")):
            return json.loads(text)
    with contextlib.suppress(ValueError):
        if text.startswith("{"):
            return [json.loads(line) for line in text.splitlines()]
    return text


class Installation(Cluster):
    def __init__(self, programs: Path) -> None:
        super().__init__()
        self._programs = programs
        self._router = Router("192.0.2")
        self._nodes: dict[str, Node] = {}
        self._kept: dict[str, str] = {}
        self._last_answer: Any = None
        self._node = self._new_node("eu1")

    def set_up(self) -> None:
        self._node.roles += ["observer", "dns_processor"]
        self._node.settings["dns_processor.zones"] = "hive.,consul.,example.org."
        self._node.own_options += ["--regions", "eu"]
        public_key = self._shell("hivemind signing-key", is_for_people=False).answer.strip()
        self._node.settings["commands.allow"] = f"shellcommand={public_key}"
        self.bootstrap([self._node])
        self._until_ready()

    def _new_node(self, name: str) -> Node:
        node = Node(self, name, self._router.add_machine(), programs=self._programs)
        node.roles = ["host", "consul_api"]
        node.grants = ["read */*", "write global/kv"]
        node.settings |= {"host.zones": "hive.,example.org.", "http.max_rate": "100000"}
        self._nodes[name] = node
        return node

    def _until_ready(self) -> None:
        until(lambda: self._request("PUT", "/v1/kv/ready").is_taken)
        until(lambda: self._request("GET", "/v1/catalog/nodes").is_taken)
        until(lambda: self.founder.api("services")["complete"])
        until(lambda: self.founder.addresses_of(f"{self._node.name}.node.hive"))

    def carry_out(self, step: Step) -> Outcome:
        attempts = []

        def is_final() -> bool:
            attempts.append(self._act(step))
            return attempts[-1].matches(step.awaited)

        if not is_final():
            # The comparison reports the last answer.
            with contextlib.suppress(TimeoutError):
                until(is_final, 60)
        self._last_answer = attempts[-1].answer
        return attempts[-1]

    def _act(self, step: Step) -> Outcome:
        argument = re.sub(r"<(\w+)>", lambda found: self._kept[found[1]], step.argument)
        match step.verb:
            case "$" | "?":
                return self._shell(argument, is_for_people=step.verb == "?")
            case "DNS":
                return self._query(*argument.split())
            case "keep":
                return self._keep(*argument.split())
            case "on":
                return self._switch_to(argument)
            case method:
                return self._request(method, argument)

    def _without_folder(self, text: str) -> str:
        return text.replace(str(self.folder), "FOLDER")

    def _shell(self, command: str, is_for_people: bool) -> Outcome:
        environment = {"PATH": f"{self._programs}:{os.environ['PATH']}", "HOME": str(self._node.folder)}
        words = ["bash", "--norc", "-eo", "pipefail", "-c", FUNCTIONS + command]
        with self._node.entered():
            done = subprocess.run(words, cwd=self._node.folder, env=environment, input=b"", capture_output=True, timeout=180, check=False)
        output = self._without_folder(done.stdout.decode(errors="backslashreplace"))
        return Outcome(done.returncode, done.returncode == 0, "" if is_for_people else parse(output), message=done.stderr.decode())

    def _request(self, method: str, argument: str) -> Outcome:
        request = REQUEST.fullmatch(argument)
        assert request, argument
        port = CONSUL_PORT if request["path"].startswith("/v1/") else self._node.ports.http
        headers = {"Content-Type": "application/json"} if request["body"].startswith(("{", "[")) else {}
        headers |= dict(header.split(":", 1) for header in request["headers"].split())
        with self._node.entered():
            response = send(self._node.socket if request["socket"] else port, method, request["path"], request["body"].encode(), headers)
        is_taken = response.status < 300
        answer = parse(self._without_folder(response.text))
        if not is_taken and isinstance(answer, str):
            # The wording of an error may change.
            answer = ""
        compared = {name: response.headers[name] for name in HEADERS if name in response.headers}
        return Outcome(response.status, is_taken, answer, compared, response.text)

    def _query(self, name: str, record_type: str) -> Outcome:
        with self.founder.entered():
            reply = lookup(self.founder.ports.dns, name, record_type)
        sections = {"answers": reply.answers, "authority": reply.authority, "additional": reply.additional}
        answer = {title: sorted(f"{one.name} {one.ttl} {one.type} {one.data}" for one in records) for title, records in sections.items()}
        return Outcome(reply.status, reply.status == "NOERROR", answer)

    def _keep(self, name: str, path: str) -> Outcome:
        value = self._last_answer
        try:
            for part in path.split("."):
                value = value[int(part) if part.isdigit() else part]
        except (LookupError, TypeError):
            self._kept[name] = "missing"
            return Outcome("missing", False, message=str(self._last_answer))
        self._kept[name] = str(value)
        return Outcome("done", True)

    def _switch_to(self, name: str) -> Outcome:
        if name in self._nodes:
            self._node = self._nodes[name]
        else:
            self._node = self._new_node(name)
            self.admit(self._node)
            self._until_ready()
        return Outcome("done", True)
