"""Which instance gets a request, and which one its second try."""

import contextlib
import socket
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import CommandError, until
from proxies import PORTS, Proxies, instances, route

CLIENTS = range(1, 101)
ROUTES = {"plain": [], "kept": ["keepalive", "near"], "sticky": ["sticky"], "all": ["keepalive", "sticky", "near"]}
ALL_ROUTES = "".join(route(name, *options) for name, options in ROUTES.items())


@pytest.mark.parametrize("fault", ["stopped", "stopped containers", "silent"])
def test_no_request_fails_with_the_four_instances_of_one_host(proxies: Proxies, fault: str) -> None:
    ports = range(9001, 9005)
    failed = instances(*ports)
    if fault == "stopped containers":
        failed = "".join(instances(port, more=f'address = "127.0.2.{port - 9000}"') for port in ports)
    with contextlib.ExitStack() as sockets, ThreadPoolExecutor(200) as pool:
        if fault == "silent":
            for port in ports:
                # With a full queue, the kernel ignores further connections, like a dead machine.
                sockets.enter_context(socket.create_server(("127.0.1.1", port), backlog=0))
                sockets.enter_context(socket.create_connection(("127.0.1.1", port)))
        # With these weights, no sticky client of this test comes close to the time limit for tries.
        proxies.publish(failed + ALL_ROUTES, instances(8001, 8002, more="weight = 2"), instances(8001, more="weight = 2"))
        cases = [(proxy, name, client) for proxy in proxies.all for name in ROUTES for client in CLIENTS[:16]]
        answers = [pool.submit(proxy.instance, name, client, "POST") for proxy, name, client in cases]
        assert {answer.result() for answer in answers} == {"127.0.1.2:8001", "127.0.1.2:8002", "127.0.1.3:8001"}


def test_weights_hold_across_hosts_with_several_instances(proxies: Proxies) -> None:
    proxies.publish(instances(*PORTS) + route("plain"), instances(8001, more="weight = 6"))
    counts = Counter(proxies.all[0].instance("plain") for _ in range(600))
    # Each range has six standard deviations on both sides.
    assert 288 <= counts["127.0.1.2:8001"] <= 432
    assert all(16 <= counts[f"127.0.1.1:{port}"] <= 104 for port in PORTS), counts


def test_each_host_can_get_the_first_request_after_a_reload(proxies: Proxies) -> None:
    proxies.publish(instances(8001) + route("plain"), instances(8002), instances(8003))
    first = set()
    for _ in range(60):
        proxies.all[0].reload()
        first.add(proxies.all[0].instance("plain"))
        if len(first) == 3:
            break
    assert len(first) == 3


def test_a_client_keeps_its_instance_on_all_proxies_until_that_one_goes(proxies: Proxies) -> None:
    def chosen() -> list[str]:
        first, *others = [
            [proxy.instance(name, client) for client in CLIENTS]
            for proxy, name in zip(proxies.all, ["sticky", "all", "sticky"], strict=True)
        ]
        assert others == [first, first]
        return first

    heavy = instances(8001, more="weight = 4")
    proxies.publish(instances(8001, 8002) + ALL_ROUTES, instances(8001), heavy)
    before = chosen()
    assert len(set(before)) == 4
    assert before.count("127.0.1.3:8001") > 40
    proxies.publish(instances(8002) + ALL_ROUTES, instances(8001), heavy)
    assert {old for old, new in zip(before, chosen(), strict=True) if old != new} == {"127.0.1.1:8001"}


@pytest.mark.parametrize("addresses", ["[]", '["127.0.2.1"]'])
def test_with_a_resolver_only_the_first_address_of_a_host_gets_requests(proxies: Proxies, addresses: str) -> None:
    proxies.publish(f"addresses = {addresses}\n" + instances(8001) + route("plain"), instances(8001))
    for proxy in proxies.all:
        assert ("web.service.hive:8001" in proxy.nginx.config.read_text()) == (addresses == "[]")
        assert {proxy.instance("plain") for _ in range(30)} == {"127.0.1.1:8001", "127.0.1.2:8001"}
        assert "[::1]" not in proxy.nginx.log.read_text()


def test_only_a_route_with_keepalive_uses_a_connection_again(proxies: Proxies) -> None:
    proxies.publish(instances(8001, 8002) + ALL_ROUTES, instances(8001))
    for proxy in proxies.all:
        for name, options in ROUTES.items():
            numbers = {proxy.request(name).headers["Request"] for _ in range(10)}
            assert (numbers != {"1"}) == ("keepalive" in options), name
    assert "to web, near first, keepalive, sticky" in proxies.founder.hivemind("explain", "all.")


def test_websockets_outlive_reloads_and_their_old_workers_are_a_problem(proxies: Proxies) -> None:
    def has_problem() -> bool:
        return "worker_shutdown_timeout" in proxy.node.request("GET", "/api/v1/problems")

    proxy = proxies.all[0]
    upgrade = b"Connection: upgrade\r\nUpgrade: websocket\r\n\r\n"
    proxies.publish(instances(9005) + ALL_ROUTES)
    with contextlib.ExitStack() as sockets, socket.create_server(("127.0.1.1", 9005)) as listener:
        listener.settimeout(60)
        for name in list(ROUTES) * 4:
            client = sockets.enter_context(socket.create_connection(("127.0.0.1", proxy.port), timeout=60))
            client.sendall(f"GET / HTTP/1.1\r\nHost: {name}\r\n".encode() + upgrade)
            server = sockets.enter_context(listener.accept()[0])
            server.settimeout(60)
            assert {b"Connection: upgrade", b"Upgrade: websocket"} <= set(server.recv(4096).splitlines())
            server.sendall(b"HTTP/1.1 101 Switching Protocols\r\n" + upgrade)
            assert client.recv(4096).startswith(b"HTTP/1.1 101")
            assert not has_problem()
            proxy.reload()
            client.sendall(b"x")
            assert server.recv(1) == b"x"
        # A change saves the wait for the next periodic check.
        proxies.publish("")
        until(has_problem)
    proxies.publish("")
    until(lambda: not has_problem())


def test_a_proxy_that_cannot_load_a_change_fails_a_drain(proxies: Proxies) -> None:
    def outdated() -> object:
        return proxies.founder.api("listeners").get("outdated_proxies")

    # The other tests remove the instances of `web` so often that these flap, and get no requests even before a drain.
    proxies.publish('[[service]]\nname = "shop"\nport = 8001\n' + route("plain", service="shop"))
    other_site = proxies.all[1].nginx.config.with_name("other.conf")
    other_site.write_text("mistake;")
    try:
        with pytest.raises(CommandError, match="status 4"):
            proxies.founder.hivemind("service", "drain", "shop", "--wait", "--allow-outage")
        until(lambda: outdated() == [{"host": "h2", "services": ["shop"]}])
    finally:
        other_site.unlink()
        proxies.founder.hivemind("service", "resume", "shop")
    until(lambda: not outdated())
