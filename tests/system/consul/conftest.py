import pytest

from clusters import Cluster


@pytest.fixture(scope="session")
def cluster():
    with Cluster("hivemind") as started:
        yield started
