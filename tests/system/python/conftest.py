from collections.abc import Iterator

import pytest

from harness import Cluster, three_voters
from harness.relay import Relay
from scene import Scene


@pytest.fixture(scope="session")
def cluster() -> Iterator[Cluster]:
    with three_voters() as started:
        yield started


@pytest.fixture(scope="session")
def endpoints(cluster: Cluster) -> list[str]:
    return [f"http://127.0.0.1:{voter.ports.http}" for voter in cluster.voters]


@pytest.fixture
def scene(cluster: Cluster) -> Iterator[Scene]:
    with Relay(cluster.founder) as relay:
        yield Scene(relay)
