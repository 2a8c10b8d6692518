"""Sets up the Django example as the last release describes it, and follows the changelog's steps of the upgrade under requests.

It takes minutes, so only `./test long upgrade` runs it.
"""

import re
import shlex
import shutil
import tempfile
from pathlib import Path

from harness import run
from harness.release import LAST_RELEASE, NEWEST_FEATURE, released_programs
from reader import Reader
from whole_application import MACHINES, Shop

#: Machines see the source of the last release here.
SOURCE = "/run/shared/source"


def upgrade_steps() -> list[str]:
    """The numbered list with which the newest section of the changelog begins."""
    section = re.search(r"^## .*\n\n### Upgrade from .*\n\n((?:\d\. .*\n)+)", Path("CHANGELOG.md").read_text(), re.MULTILINE)
    assert section, "the section must begin with the steps"
    return section[1].splitlines()


class FormerShop(Shop):
    """The shop of the last release, with its package, its guide and its scripts."""

    def __init__(self, reader: Reader, source: Path) -> None:
        programs = released_programs()
        run(source / "hivemind-node/packaging/release", "--program", programs / "hivemind", reader.shared / "dist", timeout=600)
        shutil.copy(programs / "hivemind-node", reader.shared)
        shutil.copytree(source / "examples", reader.shared / "source/examples")
        super().__init__(reader)

    def prepare(self, name: str) -> None:
        super().prepare(name)
        # In this build of the release, the daemon is a binary of its own.
        self.reader.sh(name, "dpkg -i /run/shared/dist/*.deb && ln -sf /run/shared/hivemind-node /usr/bin")

    def wait_for_hosts(self, *names: str) -> None:
        self.reader.wait("eu1", "hivemind run --service shop --dry-run | xargs", " ".join(names))

    def set_up(self) -> None:
        self.reader.events["You add eu2 and eu3 to the public DNS."] = lambda: self.publish(*MACHINES)
        self.first_deploy()
        self.reader.follow(until="4. Add two machines")
        self.reader.follow(until="./deploy")
        self.wait_for_hosts(*MACHINES)
        self.reader.follow(until="5. Change a secret")
        self.reader.skip()
        self.reader.wait("eu1", "hivemind voters --can-stop eu1")
        self.assert_versions("0.1.5")

    def upgrade(self) -> None:
        prepare, _read, check_routes, install, enable, _compare = upgrade_steps()
        with self.visitors.during("the upgrade") as traffic:
            self.reader.sh("eu1", "hivemind backup ~/before-upgrade")
            self.type_from(prepare, "hivemind features enable --all")
            self.type_from(check_routes, "hivemind routes")
            assert "`hivemind voters --can-stop NAME`" in install
            for name in MACHINES:
                self.reader.wait("eu1", f"hivemind voters --can-stop {name}")
                self.reader.sh(name, "dpkg -i ~/hivemind_*.deb")
                self.reader.wait_for_daemon(name)
                if name == "eu2":
                    self.deploy_change("Deploy with both versions")
            self.assert_versions("0.2.0")
            self.type_from(enable, "hivemind features enable --all")
            self.reader.wait("eu1", f"hivemind features list | grep -E '^{NEWEST_FEATURE} +enabled'")
        assert traffic.proxies == set(self.addresses(*MACHINES))

    def use_former_scripts(self) -> None:
        with self.visitors.during("a release and a rollback with the former scripts") as traffic:
            self.deploy_change("Deploy after the upgrade")
            self.reader.sh("eu1", "./switch HEAD~")
            self.assert_all_run(self.commit("HEAD~"), *MACHINES)
        assert traffic.releases == {self.commit("HEAD~"), self.commit()}
        self.reader.wait("eu1", "hivemind routes | grep --count 'eu1, eu2, eu3 .* 3 of 3'", "4")
        self.reader.wait("eu1", "hivemind services shop --json | grep -q requests")

    def type_from(self, step: str, command: str) -> None:
        assert f"`{command}`" in step, f"the changelog no longer has `{command}` in: {step}"
        self.reader.sh("eu1", command)

    def deploy_change(self, message: str) -> None:
        self.reader.sh("eu1", f"git commit --allow-empty -m {shlex.quote(message)} && ./deploy")
        self.assert_all_run(self.commit(), *MACHINES)

    def assert_versions(self, version: str) -> None:
        self.reader.wait("eu1", f"hivemind members | grep --count ' reachable .* {version}'", str(len(MACHINES)))


def test_the_shop_of_the_last_release_is_upgraded_without_a_failed_request() -> None:
    assert Path("target/django-repository/installed").exists(), "first run: LONG_TESTS=1 tests/system/install"
    with tempfile.TemporaryDirectory() as directory:
        source = Path(directory)
        run("sh", "-c", f'git archive {LAST_RELEASE} | tar -x -C "$0"', source)
        page = source / "docs/guides/django.md"
        page.write_text(page.read_text().replace("/srv/hivemind", SOURCE))
        with Reader(str(page), installed=False) as reader:
            shop = FormerShop(reader, source)
            shop.set_up()
            shop.upgrade()
            shop.use_former_scripts()
            shop.wait_for_receipts()
