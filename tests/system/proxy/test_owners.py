"""A site keeps working while its hosts leave, die and return, also on a proxy that starts afterwards."""

import json
from collections.abc import Iterator

import pytest

from harness import Cluster, Node, send, until
from harness.network import free_port
from harness.nginx import Nginx, start_nginx
from proxies import refusal

PORTS = {"blue": 9041, "green": 9042, "api": 9043}


class Shop(Cluster):
    """The services run beside the voter, so that only the routes depend on the other hosts."""

    def set_up(self) -> None:
        servers = "".join(f"server {{ listen {port}; return 200 {name}; }}" for name, port in PORTS.items())
        start_nginx(self.folder / "applications", servers)
        self.ports: dict[Node, int] = {}
        self.first = self.proxy("proxy1")
        self.first.roles.append("host")
        services = "".join(f'[[service]]\nname = "{name}"\nport = {port}\n' for name, port in PORTS.items())
        self.first.publish("services", f'addresses = ["127.0.0.1"]\n{services}')
        self.bootstrap([self.first])

    def proxy(self, name: str) -> Node:
        node = Node(self, name)
        self.callback(Nginx(node).stop)
        self.ports[node] = free_port()
        node.settings["nginx.listen"] = f"127.0.0.1:{self.ports[node]}"
        return node

    def host(self, name: str, routes: str) -> Node:
        """Returns when the first proxy knows its routes."""
        node = Node(self, name)
        node.roles.append("host")
        node.publish("routes", routes)
        self.admit(node)
        until(lambda: any(name in one["publishers"] and "served" in one["proxies"][0] for one in self.first.api("http-routes")["routes"]))
        return node

    def wait_for_record(self, host: Node, text: str = '"is_current":true') -> None:
        until(lambda: text in json.dumps(self.first.api(f"configs/{host.name}"), separators=(",", ":")))

    def get(self, name: str, path: str, proxy: Node | None = None) -> str:
        answer = send(self.ports[proxy or self.first], "GET", path, headers={"Host": name})
        return answer.text if answer.status == 200 else str(answer.status)

    def reasons(self, name: str) -> dict[str, str | None]:
        """Why the first proxy leaves out the route to each service."""
        routes = json.loads(self.first.hivemind("routes", name, "--json"))["routes"]
        return {one["service"]: one["proxies"][0].get("reason") for one in routes}


@pytest.fixture(scope="module")
def shop() -> Iterator[Shop]:
    with Shop() as started:
        yield started


def route(name: str, path: str, service: str) -> str:
    return f'[[http]]\nnames = ["{name}"]\npath = "{path}"\nservice = "{service}"\n'


def test_both_paths_stay_when_the_first_host_leaves_and_a_stranger_gains_none(shop: Shop) -> None:
    site, api = route("a.test", "/", "blue"), route("a.test", "/api", "api")
    shop.host("a1", site + api)
    shop.host("stranger", route("a.test", "/login", "green"))
    for name, text in [("a2", site), ("a3", api)]:
        shop.wait_for_record(shop.host(name, text))
    shop.first.hivemind("leave", "a1", "--yes")
    later = shop.proxy("proxy2")
    shop.admit(later)
    until(lambda: shop.get("a.test", "/", later) == "blue")
    for proxy in (shop.first, later):
        assert [shop.get("a.test", path, proxy) for path in ("/", "/api", "/login")] == ["blue", "api", "blue"]
    assert "a.test a2 a3 stranger" in str(shop.reasons("a.test")["green"])


def test_the_first_host_neither_blocks_a_switch_while_it_is_down_nor_undoes_it(shop: Shop) -> None:
    first, second = (shop.host(name, route("b.test", "/", "blue")) for name in ("b1", "b2"))
    shop.wait_for_record(second)
    with first.stopped(is_crash=True):
        second.publish("routes", route("b.test", "/", "green"))
        until(lambda: shop.get("b.test", "/") == "green")
        shop.wait_for_record(second)
    # Its new route shows that the proxy has its config from after the return.
    first.publish("mark", route("returned.test", "/", "api"))
    until(lambda: shop.get("returned.test", "/") == "api")
    assert shop.get("b.test", "/") == "green"
    assert "update the host file on b1" in str(shop.reasons("b.test")["blue"])


def test_a_guarded_path_keeps_its_last_publisher_and_without_it_is_closed_until_it_is_released(shop: Shop) -> None:
    def guard(proxy: Node) -> None:
        (proxy.folder / "nginx/includes").mkdir(exist_ok=True)
        (proxy.folder / "nginx/includes/staff.conf").write_text("deny all;")

    site = route("c.test", "/", "blue")
    guard(shop.first)
    other = shop.host("c1", site)
    publisher = shop.host("c2", site + route("c.test", "/admin/", "blue") + 'include = "staff"\n')
    until(lambda: shop.get("c.test", "/admin/") == "403")
    shop.wait_for_record(other, '"name":"staff"')
    for command in (["leave"], ["evict"], ["member", "delete"]):
        assert "only c2 publishes the include of c.test/admin/" in refusal(shop.first, *command, "c2", "--yes")
    assert "remove its `include`" in refusal(shop.first, "routes", "release", "c.test/admin/")

    publisher.program.kill()
    shop.first.hivemind("member", "delete", "c2", "--yes", "--allow-outage")
    later = shop.proxy("proxy3")
    guard(later)
    shop.admit(later)
    with shop.first.stopped():
        pass
    until(lambda: shop.get("c.test", "/", later) == "blue")
    until(lambda: all("`hivemind routes release c.test/admin/`" in shop.first.hivemind(listing) for listing in ("routes", "problems")))
    for proxy in (shop.first, later):
        assert [shop.get("c.test", path, proxy) for path in ("/", "/admin", "/admin/", "/Admin/")] == ["blue", "503", "503", "404"]

    assert "voter" in refusal(later, "routes", "release", "c.test/admin/")
    assert "without the include staff" in shop.first.hivemind("routes", "release", "c.test/admin/")
    assert [shop.get("c.test", "/admin/", proxy) for proxy in (shop.first, later)] == ["blue", "blue"]
    shop.wait_for_record(other, '"is_released":true')
