"""Visitors of the example shop. They use any proxy for each request, and never retry one."""

import contextlib
import http.client
import random
import re
import socket
import ssl
import threading
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import urlencode

from harness import Namespace, until

SERVER_NAME = "www.example.org"
#: In seconds. Only a failing test reaches it.
TIMEOUT = 60
#: The seconds between two visits of one visitor.
PAUSE = 0.1
VISITORS = 2
#: A step begins and ends with this many visits.
MARGIN = 10


@dataclass
class Traffic:
    """What the visitors have seen during one step."""

    visits: int = 0
    failures: list[str] = field(default_factory=list)
    releases: set[str] = field(default_factory=set)
    style_sheets: set[str] = field(default_factory=set)
    proxies: set[str] = field(default_factory=set)


class Visitors:
    def __init__(self, network: Namespace, ca_file: Path, proxies: list[str]) -> None:
        #: The addresses in the public DNS.
        self.proxies = proxies
        #: How many orders the shop has confirmed, in all steps.
        self.orders = 0
        self._network = network
        self._tls = ssl.create_default_context(cafile=ca_file)
        self._counting = threading.Lock()

    @contextlib.contextmanager
    def during(self, step: str) -> Iterator[Traffic]:
        """Asserts that no request fails."""
        traffic = Traffic()
        has_ended = threading.Event()
        threads = [threading.Thread(target=self._keep_visiting, args=[traffic, has_ended]) for _ in range(VISITORS)]
        for thread in threads:
            thread.start()
        try:
            until(lambda: traffic.visits >= MARGIN)
            yield traffic
            visits = traffic.visits
            until(lambda: traffic.visits >= visits + MARGIN)
            assert all(thread.is_alive() for thread in threads), "a visitor has crashed"
        finally:
            has_ended.set()
            for thread in threads:
                thread.join()
            print(f"-- {step}: {len(traffic.failures)} of {traffic.visits} visits have failed", flush=True)
        assert not traffic.failures, f"{step}: {traffic.failures[:10]}"

    def _keep_visiting(self, traffic: Traffic, has_ended: threading.Event) -> None:
        with self._network.entered():
            while not has_ended.wait(PAUSE):
                try:
                    self._visit(traffic)
                except (OSError, http.client.HTTPException, AssertionError) as error:
                    traffic.failures.append(repr(error))
                with self._counting:
                    traffic.visits += 1

    def _visit(self, traffic: Traffic) -> None:
        """Loads the page and its style sheet, and sends the form."""
        page, headers = self._send(traffic, "/", 200)
        [release] = re.findall(r"Release (\w+)", page)
        traffic.releases.add(release)
        [style_sheet] = re.findall(r'href="(/static/shop/site\.\w+\.css)"', page)
        traffic.style_sheets.add(style_sheet)
        assert "font-family" in self._send(traffic, style_sheet, 200)[0]

        [token] = re.findall(r'name="csrfmiddlewaretoken" value="(\w+)"', page)
        form_headers = {
            "Content-Type": "application/x-www-form-urlencoded",
            "Cookie": headers["Set-Cookie"].partition(";")[0],
            "Referer": f"https://{SERVER_NAME}/",
        }
        self._send(traffic, "/", 302, urlencode({"csrfmiddlewaretoken": token, "item": "lamp"}), form_headers)
        with self._counting:
            self.orders += 1

    def _send(
        self, traffic: Traffic, path: str, status: int, form: str | None = None, headers: dict[str, str] | None = None
    ) -> tuple[str, http.client.HTTPMessage]:
        proxy = random.choice(self.proxies)
        traffic.proxies.add(proxy)
        method = "POST" if form else "GET"
        with contextlib.closing(http.client.HTTPConnection(SERVER_NAME)) as connection:
            connection.sock = self._tls.wrap_socket(socket.create_connection((proxy, 443), TIMEOUT), server_hostname=SERVER_NAME)
            connection.request(method, path, form, headers or {})
            response = connection.getresponse()
            assert response.status == status, f"{method} {path} at {proxy} has the status {response.status}"
            return response.read().decode(), response.headers
