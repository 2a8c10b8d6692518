import pytest

from clusters import until
from drivers import Site


@pytest.fixture(scope="session")
def started_site():
    with Site() as site:
        site.start_drivers()
        yield site


@pytest.fixture
def site(started_site):
    started_site.until_healthy()
    for driver in started_site.drivers:
        until(driver.works)
    return started_site
