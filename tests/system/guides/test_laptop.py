"""The guides in which a machine outside the cluster takes part."""

import os
import re
from pathlib import Path

from harness import run
from harness.manual import blocks_of
from reader import Reader

ACCESS = "docs/guides/access.md"
HIDDEN = "payroll"
#: The package of the debug build takes too long to send. This one has the same units, and also restarts the daemon.
SMALL_PACKAGE = r"""
install -D /var/lib/dpkg/info/hivemind.postinst package/DEBIAN/postinst
dpkg-deb --field hivemind_*.deb > package/DEBIAN/control
mkdir -p package/usr/bin
cp --parents /usr/lib/systemd/system/hivemind* /usr/lib/sysusers.d/hivemind.conf /usr/share/hivemind/needrestart.conf package
cp /usr/bin/hivemind /run/shared
for name in hivemind hivemind-node; do ln -s /run/shared/hivemind package/usr/bin/$name; done
dpkg-deb --build package hivemind.deb
"""
RESULTS_ABOARD = """
laptop$ hivemind runs show 1.8
…
HOST     STATE                SINCE                 REACHABLE  OUTPUT  DETAIL
aurora1  done, exit status 0  2027-01-01T12:49:34Z  yes        299 B
aurora2  done, exit status 0  2027-01-01T12:49:36Z  yes        299 B
laptop$ hivemind runs logs 1.8
…
aurora1 | Setting up hivemind …
aurora2 | Setting up hivemind …
run 1.8: 2 of 2 hosts succeeded
"""


def test_a_colleague_sees_hosts_services_and_problems_and_no_key() -> None:
    with Reader(ACCESS) as reader:
        reader.cluster("eu1")
        reader.sh("eu1", f"hivemind kv set {HIDDEN} {HIDDEN}; hivemind service create shop --port 81 --check http://127.0.0.1:81/")
        reader.follow(until="credential create")
        reader.wait_for_daemon("eu1")
        reader.follow(until="The CLI")
        # The imported certificate must outlive a restart.
        reader.sh("eu1", "systemctl restart hivemind")
        reader.wait("eu1", "hivemind kv list")

        reader.sh("laptop", "cp -r .pki credential /run/shared")
        at_home = {"PATH": os.environ["PATH"], "HOME": str(reader.shared)}
        [url] = re.findall(r"<(https://.*?)>", Path(ACCESS).read_text())
        with reader.machines["laptop"].network.entered():
            run("node", "tests/system/console/colleague.mjs", url, reader.shared / "credential", HIDDEN, env=at_home, timeout=600)
        reader.follow()


def test_the_secrets_of_a_teammate_stop_working() -> None:
    with Reader("docs/guides/offboarding.md") as reader:
        reader.cluster("eu1")
        reader.sh("eu1", "hivemind credential create anna --right read > anna; cp admin-credential former-admin")
        for file in ["anna", "former-admin"]:
            reader.wait("eu1", f"hivemind stream show kv --credential-file {file}")
        reader.follow()
        reader.wait("eu1", "hivemind stream show kv --credential-file admin-credential")
        for file in ["anna", "former-admin"]:
            reader.wait("eu1", f"! hivemind stream show kv --credential-file {file}")


def test_the_key_on_another_machine_opens_both_kinds_of_backups() -> None:
    with Reader("docs/guides/backups.md") as reader:
        reader.cluster("eu1")
        reader.sh("eu1", "hivemind kv set settings/colour blue")
        reader.follow()
        reader.sh("laptop", "hivemind backup verify cluster.backup.age --identity-file backup-key | grep 'kv  *table  *1 '")
        reader.sh("eu1", "scp -q $(ls /var/lib/hivemind-backups/* | head -n 1) laptop:nightly")
        reader.sh("laptop", "hivemind backup verify nightly --identity-file backup-key --json | jq -e .encrypted")


def test_signed_commands_restart_nginx_and_upgrade_a_ship() -> None:
    show_daemon = "systemctl show hivemind --property MainPID"
    with Reader("docs/guides/commands.md", "docs/guides/ships.md") as reader:
        reader.cluster("eu1")
        reader.sh("eu1", f"install -D -m 644 /dev/stdin /etc/hivemind/conf.d/http.toml <<'END'\n{blocks_of(ACCESS, 'toml')[0]}END")
        reader.sh("eu1", "systemctl restart hivemind")
        reader.wait_for_daemon("eu1")
        for name in ["web1", "web2"]:
            reader.join(name, "eu1")
            reader.sh(name, "systemctl start nginx")
            reader.wait("eu1", "hivemind runs hosts", name)
        reader.follow(until="Set up a ship")
        reader.wait("laptop", "hivemind runs | grep --count 'alice *2 succeeded'", "2")
        # test_sites.py follows the sections in between.
        reader.skip(until="Upgrade hivemind on a ship")

        reader.sh("laptop", SMALL_PACKAGE)
        daemons = {}
        for name in ["aurora1", "aurora2"]:
            reader.sh("eu1", f"hivemind token create --site aurora --grant 'read global/registry/srv' > token; scp -q token {name}:")
            reader.sh("web1", f"scp -q /etc/hivemind-commands.toml {name}:/etc")
            reader.sh(name, "hivemind join --token-file token --site aurora --behind-nat; systemctl enable --now hivemind-commands.socket")
            reader.wait("eu1", "hivemind run --site aurora --dry-run", name)
            daemons[name] = reader.sh(name, show_daemon)
        reader.follow()
        reader.type(RESULTS_ABOARD)
        for name, former in daemons.items():
            assert reader.sh(name, show_daemon) != former
