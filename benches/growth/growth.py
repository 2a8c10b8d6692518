"""The processor time of some tasks at a usual size, and at ten times that. The import needs `tests/harness/run --install consul-clients`.

It fails if ten times the size takes more than 20 times the processor time.
"""

import functools
import json
import resource
import sys
from collections.abc import Callable

from harness import Node, send, until
from harness.consul import ConsulCluster, HivemindAgent, HivemindCluster
from harness.report import Figures, report_rows

#: Ten times the work may cost this many times as much.
MAX_GROWTH = 20
EVENTS_PER_REQUEST = 500

#: Does a task of some size on a new node, and returns its processor time in seconds.
Task = Callable[[HivemindAgent, int], float]


def tool_seconds() -> float:
    """The processor time of all commands that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def post(node: Node, path: str, body: object) -> None:
    answer = send(node.socket, "POST", f"/api/v1/{path}", body, {"Content-Type": "application/json"})
    assert answer.status < 300, answer


def by_file(node: HivemindAgent, name: str) -> None:
    node.publish(name, f'[[service]]\nname = "{name}"\nport = 80\ncheck_ttl = 600\n')


def by_name(node: HivemindAgent, name: str) -> None:
    post(node, "host/services", {"name": name, "port": 80, "check_ttl": 600})


def by_id(node: HivemindAgent, name: str) -> None:
    post(node, f"host/instances/{name}/register", {"name": name, "port": 80})


def by_consul_api(node: HivemindAgent, name: str) -> None:
    node.put("agent/service/register", {"Name": name, "Port": 80, "Check": {"TTL": "10m", "Status": "passing"}})


def register(way: Callable[[HivemindAgent, str], None], node: HivemindAgent, count: int) -> float:
    """Each registration waits for the answer to the last one."""
    before = node.program.processor_seconds()
    for number in range(count):
        way(node, f"app{number}")
    until(lambda: sum(name.startswith("app") for name in node.get("catalog/services")) == count)
    return node.program.processor_seconds() - before


def list_refused(node: HivemindAgent, count: int) -> float:
    for _ in range(count // EVENTS_PER_REQUEST):
        post(node, "host/queue/missing", {"records": [{"subject": "a", "text": "x" * 100}] * EVENTS_PER_REQUEST})
    until(lambda: send(node.socket, "GET", "/api/v1/host/queue").json()["set_aside"] == count)
    before = node.program.processor_seconds() + tool_seconds()
    assert len(json.loads(node.hivemind("queue", "show", "--json"))["events"]) == count
    return node.program.processor_seconds() + tool_seconds() - before


def import_services(node: HivemindAgent, count: int) -> float:
    file = node.folder / "services.hcl"
    file.write_text("".join(f'service {{ name = "app{number}" port = 80 check {{ ttl = "10m" }} }}\n' for number in range(count)))
    with ConsulCluster(voters=1) as consul:
        before = tool_seconds()
        node.hivemind("import", "consul", file, "--apply", "--consul-address", f"127.0.0.1:{consul.nodes[0].port}")
        assert len(list(node.host_files.glob("*.toml"))) == count
        return tool_seconds() - before


def on_new_node(task: Task, size: int) -> float:
    with HivemindCluster(voters=1) as cluster:
        return task(cluster.nodes[0], size)


def growth(what: str, task: Task, size: int) -> Figures:
    usual = on_new_node(task, size)
    large = on_new_node(task, 10 * size)
    yield f"{what}: {usual:.3f} s for {size}, {large:.3f} s for {10 * size}, {large / usual:.1f} times", large <= MAX_GROWTH * usual


ROWS = {
    "files": lambda: growth("instances in host files", functools.partial(register, by_file), 100),
    "names": lambda: growth("registrations without an id", functools.partial(register, by_name), 100),
    "ids": lambda: growth("registrations with an id", functools.partial(register, by_id), 100),
    "consul": lambda: growth("registrations on Consul's port", functools.partial(register, by_consul_api), 100),
    "refused": lambda: growth("listing refused events", list_refused, 5_000),
    "import": lambda: growth("importing services from HCL", import_services, 100),
}

if __name__ == "__main__":
    sys.exit(report_rows(__doc__, ROWS))
