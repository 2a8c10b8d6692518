import pytest

from harness.consul import HivemindCluster


def pytest_collection_modifyitems(items):
    """The shared cluster starts as late as possible, because its daemons use the processor also while they are idle."""
    items.sort(key=lambda item: "cluster" in item.fixturenames)


@pytest.fixture(scope="session")
def cluster():
    with HivemindCluster() as started:
        yield started
