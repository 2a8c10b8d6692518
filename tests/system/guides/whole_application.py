"""Types the guide to the Django example, while visitors use the shop. It takes minutes, so only `./test long manual` runs it.

Only the guide's commands change the shop. The test's own commands read, or play the sentences of the page, such as `# It is 03:00.`
"""

import hmac
import shlex
import shutil
import time
from pathlib import Path

from harness import until
from harness.manual import commands_of
from reader import Reader
from surroundings import PublicCa, remove_nginx
from systemd_machine import TIMEOUT
from visitors import Visitors

PAGE = "docs/guides/django.md"
JOIN_AGAIN = """
eu1$ hivemind token create --voter --roles host,nginx,observer
hm1-…
…
# A new machine gets the name eu2.
eu2$ hivemind join hm1-… --voter --roles host,nginx,observer --set labels=shop
…
eu2$ scp -q eu1:/etc/hivemind-commands.toml /etc && systemctl enable --now hivemind-commands.socket
…
"""
DEPLOY_WITHOUT_EU3 = """
eu1$ ./deploy
…
eu3: waiting: not reachable
run 1.123: 2 of 3 hosts succeeded
…
"""
MACHINES = ["eu1", "eu2", "eu3"]
UNITS = ["shop@8001", "shop@8002", "shop-worker"]
ADD_REPOSITORY = "echo 'deb [trusted=yes] file:/run/shared/apt ./' >> /etc/apt/sources.list; apt-get update"
#: An address on the allow list of the example.
OFFICE = "198.51.100.7"
#: Unlike the guide's migration, this one would succeed twice, and is slow enough for two hosts to overlap.
THIRD_MIGRATION = """
from django.db import migrations

class Migration(migrations.Migration):
    dependencies = [("shop", "0002_order_note")]
    operations = [migrations.RunSQL("INSERT INTO shop_report (written, orders) VALUES (now(), -1); SELECT pg_sleep(5)")]
"""
#: The seconds that the test has to set the timers of all machines.
TIMER_LEAD = 20


def new_secret() -> str:
    [command] = [command.line for command in commands_of(PAGE) if "RECEIPT_KEY <<" in command.line]
    secret = command.partition("\n")[2].removesuffix("END")
    assert set("$\"'\\\n") <= set(secret.strip())
    return secret


class Shop:
    """The steps of the guide. Each continues from the one before."""

    def __init__(self, reader: Reader) -> None:
        self.reader = reader
        shutil.copytree("target/django-repository", reader.shared / "apt")
        for name in MACHINES:
            self.prepare(name)
        reader.sh("eu1", "git config --global user.name Ann; git config --global user.email ann@example.org")
        ca = PublicCa(reader, proxy="eu1", clients=MACHINES)
        ca.point("example.org", "eu1")
        ca.point("gifts.example.org", "eu1")
        trusted = reader.machines["eu1"].root / "etc/ssl/certs/ca-certificates.crt"
        self.visitors = Visitors(reader.plug_in("visitors"), trusted, self.addresses("eu1"))

    def prepare(self, name: str) -> None:
        """Makes a machine like a new one, which has none of the shop's packages."""
        self.reader.sh(name, ADD_REPOSITORY)
        self.reader.sh(name, "apt-get -y purge gunicorn")
        remove_nginx(self.reader, name)

    def first_deploy(self) -> None:
        self.reader.follow(until="acme enable")
        self.reader.wait_for_daemon("eu1")
        self.reader.follow(until="./deploy")
        self.wait_for_hosts("eu1")
        self.reader.follow(until="3. Release a migration and new assets")
        self.assert_all_run(self.commit(), "eu1")

        self.reader.sh("eu1", f"ip address add {OFFICE}/32 dev lo")
        self.reader.wait("eu1", f"curl -sSL --interface {OFFICE} https://www.example.org/admin", "Django administration")
        for path in ["admin", "admin/login/"]:
            assert self.reader.sh("eu1", f"curl -s --http1.1 -o /dev/null -w '%{{http_code}}' https://www.example.org/{path}") == "403"

    def release(self) -> None:
        with self.visitors.during("a release") as traffic:
            self.reader.follow(until="4. Add two machines")
        assert traffic.releases == {self.commit("HEAD~"), self.commit()}
        assert len(traffic.style_sheets) == 2
        assert self.sql("SELECT count(*) FROM django_migrations WHERE name = '0002_order_note'") == "1"
        self.assert_all_run(self.commit(), "eu1")

    def more_machines(self) -> None:
        self.reader.events["You add eu2 and eu3 to the public DNS."] = lambda: self.publish(*MACHINES)
        with self.visitors.during("two more machines") as traffic:
            self.reader.follow(until="./deploy")
            self.wait_for_hosts(*MACHINES)
            self.reader.follow(until="5. Roll back a release that crashes")
        assert traffic.proxies == set(self.addresses(*MACHINES))
        self.assert_all_run(self.commit(), *MACHINES)

    def crash_and_rollback(self) -> None:
        working = self.commit()
        with self.visitors.during("a release that crashes, and the rollback") as traffic:
            self.reader.follow(until="hivemind rollback")
            find_units = f"grep -l RELEASE={self.commit()} /etc/shop/shop*.env || true"
            reached = [(name, file) for name in MACHINES for file in self.reader.sh(name, find_units).split()]
            assert len(reached) == 1, reached
            assert "No module named 'missing'" in self.reader.sh(reached[0][0], "journalctl -u 'shop@*'")
            self.reader.follow(until="6. Change a secret")
        assert traffic.releases == {working}
        self.assert_all_run(working, *MACHINES)

    def changed_secret(self) -> None:
        """The last commit is still the broken one."""
        with self.visitors.during("a changed secret") as traffic:
            self.reader.follow(until="7. Run a job once a night")
        assert traffic.releases == {self.commit("HEAD~")}
        self.assert_all_run(self.commit("HEAD~"), *MACHINES)
        self.assert_all_have_the_secret()
        self.wait_for_receipts()
        order, receipt = self.sql("SELECT id, receipt FROM shop_order ORDER BY id DESC LIMIT 1").split("|")
        assert receipt == hmac.new(new_secret().encode(), f"{order} lamp".encode(), "sha256").hexdigest()

    def nightly_job(self) -> None:
        self.reader.events["It is 03:00."] = lambda: self.pass_night("eu2", "eu3", "eu1")
        with self.visitors.during("the nightly job"):
            self.reader.follow(until="8. Replace a machine")

    def replaced_machine(self) -> None:
        """The lost host is the one that has run the job."""
        self.reader.sh("eu2", "cp /etc/shop/credential /run/shared/lost-credential")
        read_as_lost_machine = "hivemind kv show shop/env/PGHOST --credential-file /run/shared/lost-credential"
        self.reader.sh("eu1", read_as_lost_machine)
        self.reader.events["eu2 is lost."] = lambda: self.switch_off("eu2")
        self.reader.events["A new machine gets the name eu2."] = lambda: self.prepare(self.reader.boot("eu2").name)
        self.reader.events["A new machine joins as eu2, as in step 4."] = lambda: self.reader.type(JOIN_AGAIN)
        self.reader.follow(until="member delete")
        with self.visitors.during("the nightly job without eu2, and its replacement") as traffic:
            self.pass_night("eu3", "eu1")
            self.reader.follow(until="./deploy")
            self.wait_for_hosts(*MACHINES)
            self.reader.follow()
        assert traffic.releases == {self.commit("HEAD~")}
        self.assert_all_run(self.commit("HEAD~"), *MACHINES)
        self.assert_all_have_the_secret()
        self.reader.wait("eu1", "hivemind routes | grep --count 'eu1, eu2, eu3 .* 3 of 3'", "5")
        self.reader.sh("eu2", "systemctl is-active shop-nightly.timer")
        self.reader.sh("eu1", f"! {read_as_lost_machine}")
        self.reader.wait("eu1", "curl --silent --head --connect-to ::eu2 https://gifts.example.org/", "location: https://www.example.org/")
        self.publish("eu2")
        with self.visitors.during("visits through the new proxy"):
            pass
        self.reader.wait("eu1", "hivemind voters --can-stop eu3")

    def release_without_a_host(self) -> None:
        """The guide's first migration has only one machine. Here, hosts could migrate together, and a proxy could lack an asset."""

        def commit_fix() -> None:
            self.reader.sh(
                "eu1", f"sed -i '/import missing/d' shop/wsgi.py; echo {shlex.quote(THIRD_MIGRATION)} > shop/migrations/0003_slow.py"
            )
            self.reader.sh("eu1", "echo 'h1 { color: teal }' >> shop/static/shop/site.css; git add .; git commit -m 'Fix the shop'")

        def switch_on() -> None:
            self.assert_all_run(self.commit(), "eu1", "eu2")
            self.reader.machines["eu3"].power_on()

        self.switch_off("eu3")
        commit_fix()
        with self.visitors.during("a release on two of three machines") as traffic:
            self.reader.type(DEPLOY_WITHOUT_EU3)
            switch_on()
            until(lambda: self.assert_all_run(self.commit(), *MACHINES), TIMEOUT)
            self.publish(*MACHINES)
        assert len(traffic.style_sheets) == 2
        assert self.sql("SELECT count(*) FROM shop_report WHERE orders = -1") == "1"

    def switch_off(self, name: str) -> None:
        """Call it without visitors, because a request in progress would fail with the machine."""
        others = [other for other in MACHINES if other != name]
        self.publish(*others)
        self.reader.machines[name].cut_power()
        for other in others:
            self.reader.wait(other, f"! grep -F {self.reader.machines[name].network.address}: /etc/nginx/conf.d/hivemind.conf")

    def pass_night(self, *names: str) -> None:
        """The machines share one clock, so their timers are set a second apart instead. Asserts that the job runs once."""
        # The real TTL ends after 12 hours.
        self.reader.sh("eu1", "hivemind kv delete shop/nightly --credential-file ~/.shop-credential || true")
        reports = int(self.sql("SELECT count(*) FROM shop_report"))
        show_end = "systemctl show shop-nightly --value --property InactiveEnterTimestampMonotonic"
        last_ends = {name: self.reader.sh(name, show_end) for name in names}
        for moment, name in enumerate(names, int(time.time()) + TIMER_LEAD):
            setting = f"[Timer]\nOnCalendar=\nOnCalendar=@{moment}\nAccuracySec=1ms"
            drop_in = "/etc/systemd/system/shop-nightly.timer.d/test.conf"
            self.reader.sh(name, f"echo '{setting}' | install -D -m 644 /dev/stdin {drop_in}")
            self.reader.sh(name, "systemctl daemon-reload; systemctl restart shop-nightly.timer")
        for name in names:
            self.reader.wait(name, f"""[ "$({show_end})" != {last_ends[name].strip()} ]""")
            self.reader.sh(name, "! systemctl is-failed shop-nightly")
        assert int(self.sql("SELECT count(*) FROM shop_report")) == reports + 1

    def assert_all_run(self, release: str, *names: str) -> bool:
        """Returns true, for `until`."""
        assert self.variable("RELEASE", *names) == [release] * len(names) * len(UNITS)
        count_in_rotation = "hivemind services shop | grep --count 'reachable .* passing *yes'"
        self.reader.wait("eu1", count_in_rotation, str(2 * len(names)))
        return True

    def assert_all_have_the_secret(self) -> None:
        assert self.variable("RECEIPT_KEY", *MACHINES) == [new_secret()] * len(MACHINES) * len(UNITS)

    def variable(self, variable: str, *names: str) -> list[str]:
        """The value in the process of each unit."""
        values = []
        for name in names:
            for unit in UNITS:
                entries = self.reader.machines[name].sh(f"cat /proc/$(systemctl show {unit} --value --property MainPID)/environ")
                values += [entry.partition("=")[2] for entry in entries.split("\0") if entry.startswith(f"{variable}=")]
        return values

    def wait_for_hosts(self, *names: str) -> None:
        self.reader.wait("eu1", "hivemind run --label shop --dry-run | xargs", " ".join(names))

    def wait_for_receipts(self) -> None:
        """Each confirmed order is stored once, and a worker signs it."""
        until(lambda: self.sql("SELECT count(*) FROM shop_order WHERE receipt = ''") == "0")
        assert int(self.sql("SELECT count(*) FROM shop_order")) == self.visitors.orders

    def publish(self, *names: str) -> None:
        self.visitors.proxies = self.addresses(*names)

    def addresses(self, *names: str) -> list[str]:
        return [self.reader.machines[name].network.address for name in names]

    def commit(self, name: str = "HEAD") -> str:
        return self.reader.sh("eu1", f"git rev-parse --short=12 {name}").strip()

    def sql(self, query: str) -> str:
        return self.reader.sh("eu1", f"echo {shlex.quote(query)} | su - postgres -c 'psql -At shop'").strip()


def test_the_shop_grows_from_one_machine_to_three_without_a_failed_request() -> None:
    assert Path("target/django-repository/installed").exists(), "first run: LONG_TESTS=1 tests/system/install"
    with Reader(PAGE) as reader:
        shop = Shop(reader)
        shop.first_deploy()
        shop.release()
        shop.more_machines()
        shop.crash_and_rollback()
        shop.changed_secret()
        shop.nightly_job()
        shop.replaced_machine()
        shop.release_without_a_host()
        shop.wait_for_receipts()
