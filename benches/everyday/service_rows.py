"""Services: their registration, lists, DNS names, health and routes, and the move from Consul."""

import contextlib
import functools
import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from browser import console_row
from connections import Http, Request, exchange
from harness import free_port, lookup, send
from harness.consul import ConsulCluster, HivemindAgent
from harness.nginx import Nginx
from key_rows import MAX_STEPS, long_polls, wake
from registry_rows import receiver
from rows import Row, Task
from servers import Consul, Hivemind, soon


def service_table(name: str, port: int = 80) -> str:
    return f'[[service]]\nname = "{name}"\nport = {port}\n'


def count_services(system: Hivemind | Consul, prefix: str) -> int:
    return Http(system.leader.port).ask(Request("GET", "/v1/catalog/services")).count(f'"{prefix}'.encode())


def count_instances(system: Hivemind | Consul) -> int:
    return len(system.leader.get("health/service/web?passing"))


def fill_catalog(system: Hivemind | Consul, size: int) -> None:
    """One host gets `size` services, and another one `size` instances of `web`."""
    numbers = system.missing("catalog", size)
    if not numbers:
        return
    if isinstance(system, Hivemind):
        system.nodes[1].publish("many", "".join(service_table(f"listed{number}") for number in range(size)))
        system.nodes[2].publish("many", "".join(service_table("web", 30_000 + number) for number in range(size)))
    else:
        system.load([Request("PUT", "/v1/catalog/register", {"Node": "outside", "Address": "127.0.0.1"})])
        services = [{"ID": f"{name}-{n}", "Service": name, "Port": 30_000 + n} for n in numbers for name in (f"listed{n}", "web")]
        steps = [{"Service": {"Verb": "set", "Node": "outside", "Service": service}} for service in services]
        system.load(Request("PUT", "/v1/txn", steps[start : start + MAX_STEPS]) for start in range(0, len(steps), MAX_STEPS))
    soon(lambda: count_services(system, "listed") == count_instances(system) == size)


def lists(text: str, *command: str) -> Task[Hivemind | Consul]:
    def task(system: Hivemind | Consul, size: int) -> int:
        fill_catalog(system, size)
        return sum(text in line for line in system.call(*command).splitlines())

    return task


def instances(hive: Hivemind, size: int) -> int:
    fill_catalog(hive, size)
    return hive.requests([Request("GET", "/api/v1/services?service=web&limit=1000")])[0].count(b'"web"')


def instances_as_in_consul(system: Hivemind | Consul, size: int) -> int:
    fill_catalog(system, size)
    return len(json.loads(system.requests([Request("GET", "/v1/health/service/web?passing")], target=system.leader.port)[0]))


def resolves(zone: str) -> Task[Hivemind | Consul]:
    """Looks up each service once."""

    def task(system: Hivemind | Consul, size: int) -> int:
        fill_catalog(system, size)
        with system.timed():
            return sum(bool(lookup(system.leader.dns_port, f"listed{number}.service.{zone}").answers) for number in range(size))

    return task


def explain(hive: Hivemind, size: int) -> int:
    fill_catalog(hive, size)
    return size if "30001" in hive.call("explain", "--offline", "web.service.hive") else 0


def render(hive: Hivemind, size: int) -> int:
    fill_catalog(hive, size)
    template = hive.new_file('{% for instance in service("web") %}\nserver {{ instance.address }};\n{% endfor %}\n')
    return hive.call("watch", "--once", "--template", template).count("server")


def check_files(hive: Hivemind, size: int) -> int:
    """The command fails if a file has an error."""
    directory = hive.folder / hive.new_name()
    directory.mkdir()
    for number in range(size):
        (directory / f"{number}.toml").write_text(service_table(f"app{number}"))
    hive.call("check", "--host", "one", directory)
    return size


class Api(NamedTuple):
    """The requests that register and remove a service with some name."""

    add: Callable[[str], Request]
    remove: Callable[[str], Request]


BY_NAME = Api(
    lambda name: Request("POST", "/api/v1/host/services", {"name": name, "port": 80, "check_ttl": 600}),
    lambda name: Request("POST", f"/api/v1/host/services/{name}/remove", {}),
)
BY_ID = Api(
    lambda name: Request("POST", f"/api/v1/host/instances/{name}/register", {"name": name, "port": 80}),
    lambda name: Request("POST", f"/api/v1/host/instances/{name}/remove", {}),
)
AS_IN_CONSUL = Api(
    lambda name: Request("PUT", "/v1/agent/service/register", {"Name": name, "Port": 80, "Check": {"TTL": "10m", "Status": "passing"}}),
    lambda name: Request("PUT", f"/v1/agent/service/deregister/{name}"),
)


@contextlib.contextmanager
def empty_host(system: Hivemind | Consul, api: Api) -> Iterator[int | Path]:
    """The address of a non-voter without services."""
    if isinstance(system, Hivemind):
        node = system.admit(system.new_node(system.new_name()))
        yield node.port if api is AS_IN_CONSUL else node.socket
        system.dismiss(node)
    else:
        yield system.non_voter.port
        system.load(map(api.remove, system.non_voter.get("agent/services")), system.non_voter.port)
    soon(lambda: count_services(system, "app") == 0)


def changes(api: Api, *, times_removal: bool = False) -> Task[Hivemind | Consul]:
    """Each request waits for the response to the last one. The time ends when the leader's catalog has all changes."""

    def task(system: Hivemind | Consul, size: int) -> int:
        names = [f"app{number}" for number in range(size)]
        with empty_host(system, api) as host:
            http = Http(host)
            with contextlib.nullcontext() if times_removal else system.timed():
                exchange([http], map(api.add, names))
                soon(lambda: count_services(system, "app") == size)
            if times_removal:
                with system.timed():
                    exchange([http], map(api.remove, names))
                    soon(lambda: count_services(system, "app") == 0)
        return size

    return task


def remove_host_files(hive: Hivemind, node: HivemindAgent) -> int:
    files = [file for file in node.host_files.glob("*.toml") if file.stem != "own"]
    for file in files:
        file.unlink()
    soon(lambda: count_services(hive, "app") == 0)
    return len(files)


def host_files(hive: Hivemind, size: int) -> int:
    with hive.timed():
        for number in range(size):
            hive.leader.publish(f"app{number}", service_table(f"app{number}") + "check_ttl = 600\n")
        soon(lambda: count_services(hive, "app") == size)
    return remove_host_files(hive, hive.leader)


def register_one(*command: str) -> Task[Hivemind | Consul]:
    return lambda system, _: "one" in system.call(*command)


def failed_check(system: Hivemind | Consul, size: int) -> int:
    """From the failure of a check at the leader, until `size` blocking queries on another host know of it."""
    path, reader = "/v1/health/service/watched?passing", Http(system.non_voter.port)
    system.leader.put("agent/service/register", {"Name": "watched", "Port": 80, "Check": {"TTL": "1h"}})
    system.leader.put("agent/check/pass/service:watched")
    soon(lambda: reader.json("GET", path))
    system.settle()
    reader.json("GET", path)
    poll = f"{path}&wait=60s&index={int(reader.headers[b'x-consul-index'])}"
    failure = Request("PUT", "/v1/agent/check/fail/service:watched")
    bodies = wake(system, long_polls(system.non_voter.port, poll, size), system.leader.port, failure)
    return sum(body.strip() == b"[]" for body in bodies)


@functools.cache
def source_of_import(hive: Hivemind) -> int:
    """The port of a Consul to import from."""
    return hive.enter_context(ConsulCluster(voters=1)).nodes[0].port


def import_services(hive: Hivemind, size: int) -> int:
    """An import does not write a deleted file again, so each round has new names."""
    file, name = hive.folder / "services.hcl", f"app-{hive.new_name()}"
    file.write_text("".join(f'service {{ name = "{name}-{number}" port = 80 check {{ ttl = "10m" }} }}\n' for number in range(size)))
    hive.call("import", "consul", file, "--apply", "--consul-address", f"127.0.0.1:{source_of_import(hive)}")
    soon(lambda: count_services(hive, "app") == size)
    return remove_host_files(hive, hive.leader)


@functools.cache
def proxy(hive: Hivemind) -> tuple[HivemindAgent, int]:
    """A host with nginx, and the port of that."""
    node, port = hive.new_node("proxy1"), free_port()
    hive.callback(Nginx(node).stop)
    node.settings["nginx.listen"] = f"127.0.0.1:{port}"
    return hive.admit(node), port


def publish_routes(hive: Hivemind, size: int) -> int:
    """From a host file with new names, until nginx serves the last one."""
    node, port = proxy(hive)
    names = [f"site{number}.{hive.new_name()}.example.org" for number in range(size)]
    routes = "".join(f'[[http]]\nnames = ["{name}"]\nservice = "site"\n' for name in names)

    def is_served() -> bool:
        return send(port, "GET", "/", headers={"Host": names[-1]}).status == 204

    with hive.timed():
        node.publish("routes", service_table("site", receiver(hive).port) + routes)
        soon(is_served)
    return size


def fill_routes(hive: Hivemind, size: int) -> None:
    if hive.missing("routes", size):
        publish_routes(hive, size)


def list_routes(hive: Hivemind, size: int) -> int:
    fill_routes(hive, size)
    return hive.call("routes").count(".example.org")


ROWS = [
    Row("cli-service-create", 1, register_one("service", "create", "one", "--port=80"), register_one("services", "register", "-name=one")),
    Row("cli-services", 100, lists("listed", "services"), lists("listed", "catalog", "services")),
    Row("cli-service-show", 100, lists("web", "services", "web")),
    Row("cli-explain", 100, explain),
    Row("cli-template-services", 100, render),
    Row("cli-check", 100, check_files),
    Row("http-instances", 100, instances, instances_as_in_consul),
    Row("http-instances-consul", 100, instances_as_in_consul, instances_as_in_consul),
    Row("dns-services", 100, resolves("hive"), resolves("consul")),
    console_row("services", 100, fill_catalog, "services", "listed1"),
    console_row("instances", 100, fill_catalog, "services?name=web", "30001"),
    console_row("overview", 100, fill_catalog, "overview", "v1"),
    Row("file-register", 100, host_files),
    Row("http-register", 100, changes(BY_NAME), changes(AS_IN_CONSUL), has_large_peers=False),
    Row("http-register-id", 100, changes(BY_ID)),
    Row("http-register-consul", 100, changes(AS_IN_CONSUL), changes(AS_IN_CONSUL), has_large_peers=False),
    Row("http-deregister", 30, changes(BY_NAME, times_removal=True), changes(AS_IN_CONSUL, times_removal=True), has_large_peers=False),
    Row("http-failed-check", 100, failed_check, failed_check),
    Row("cli-import-consul", 100, import_services),
    Row("file-routes", 25, publish_routes),
    Row("cli-routes", 25, list_routes),
    console_row("routes", 25, fill_routes, "routes", ".example.org"),
]
