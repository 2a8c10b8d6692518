import pytest

from drivers import Site


@pytest.fixture(scope="session")
def started_site():
    with Site() as site:
        yield site


@pytest.fixture
def site(started_site):
    started_site.until_healthy()
    return started_site
