import threading
from collections.abc import Iterator
from http.server import ThreadingHTTPServer

import pytest

from echo_site import ECHO_PORT, Echo
from proxies import Proxies


@pytest.fixture(scope="session")
def proxies() -> Iterator[Proxies]:
    with Proxies() as started:
        yield started


@pytest.fixture(scope="session")
def echo() -> Iterator[None]:
    with ThreadingHTTPServer(("", ECHO_PORT), Echo) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield
        server.shutdown()
