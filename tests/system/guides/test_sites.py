"""The guides about sites and ships."""

from harness import Router
from harness.links import Internet, Shape, Uplink
from reader import Reader

VOTERS = ["oslo1", "bergen1", "tromso1"]
ABOARD = ["aurora1", "aurora2", "aurora3"]
JOIN_WITH_THE_SITE_OF_THE_TOKEN = """
oslo1$ hivemind token create --site bergen --roles host,dns_processor
hm1-…
bergen2$ hivemind join hm1-… --roles host,dns_processor --set dns_processor.listen=0.0.0.0:5300
…
"""


def test_a_ship_behind_nat_works_without_its_link_and_delivers_its_event() -> None:
    shore = Router("192.0.2")
    ship = Router("192.168.1")
    link = Uplink(ship, "198.51.100.1", Shape())
    Internet([Uplink(shore, shore.address, Shape()), link]).start()

    def set_link(is_cut: bool) -> None:
        link.is_cut = is_cut

    with Reader("docs/guides/sites.md", "docs/guides/ships.md") as reader:
        reader.events["The ship loses its link."] = lambda: set_link(is_cut=True)
        reader.events["The link returns."] = lambda: set_link(is_cut=False)
        for name in [*VOTERS, "bergen2"]:
            reader.boot(name, shore.add_machine())
        reader.follow(until="token create")
        reader.wait_for_daemon("oslo1")
        reader.follow(until="hivemind voters")
        reader.wait("oslo1", "hivemind voters --can-stop oslo1")
        reader.type(JOIN_WITH_THE_SITE_OF_THE_TOKEN)
        reader.follow(until="Set up a ship")
        reader.wait("oslo1", "hivemind members --site bergen", "bergen2")

        for name in ABOARD:
            reader.boot(name, ship.add_machine())
        reader.follow(until="region create")
        for name in ABOARD:
            reader.wait_for_daemon(name)
        reader.follow(until="region show")
        for name in ABOARD:
            reader.wait(name, "hivemind kv list --region aurora")
        reader.follow(until="stream watch")
        reader.wait("oslo1", "hivemind stream show engine", "1 record")
        reader.follow(until="Upgrade hivemind on a ship")
        # test_laptop.py follows that section.
        reader.skip()
