from collections.abc import Iterator

import pytest

from proxies import Proxies


@pytest.fixture(scope="session")
def proxies() -> Iterator[Proxies]:
    with Proxies() as started:
        yield started
