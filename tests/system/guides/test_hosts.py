"""The guides about the life of hosts."""

from harness import run
from harness.release import released_programs
from reader import Reader


def test_a_host_is_added_drained_replaced_and_removed() -> None:
    with Reader("docs/guides/hosts.md") as reader:
        reader.events["A new machine gets the name web1."] = lambda: reader.boot("web1")
        reader.cluster("eu1")
        reader.follow(until="Take a host down for maintenance")
        reader.wait_for_daemon("web1")
        for name in ["eu1", "web1"]:
            reader.sh(name, "hivemind service create web --port 8080")
            reader.wait("eu1", "hivemind services", name)
        reader.follow(until="Remove a host")
        reader.wait("eu1", "hivemind member show web1", "reachable")
        reader.follow(until="Install kernel updates")
        reader.wait("eu1", """hivemind members --json | jq -e '[.members[].name] == ["eu1"]'""")
        # test_reboots.py follows the rest.
        reader.skip()


def test_an_ephemeral_host_leaves_and_joins_by_itself() -> None:
    with Reader("docs/guides/ephemeral-hosts.md") as reader:
        reader.cluster("eu1")
        reader.follow()
        reader.wait_for_daemon("web1")
        reader.wait("eu1", "hivemind members --all | grep web1", "forget after 5 min")
        list_members = "hivemind members --json | jq -c '[.members[].name]'"
        reader.sh("web1", "systemctl stop hivemind")
        reader.wait("eu1", list_members, '["eu1"]')
        reader.sh("web1", "systemctl start hivemind")
        reader.wait("eu1", list_members, '["eu1","web1"]')

        as_daemon = "setpriv --reuid hivemind --regid hivemind --clear-groups"
        reader.sh("web1", "chmod 600 /etc/hivemind/join-token")
        reader.type(f"web1$ {as_daemon} hivemind join --token-file /etc/hivemind/join-token\nhivemind: … and the mode 640")


def test_three_voters_are_upgraded_from_the_last_release() -> None:
    voters = ["eu1", "eu2", "eu3"]
    released = released_programs()
    with Reader("docs/guides/upgrading.md") as reader:
        run("cp", f"{released}/hivemind", f"{released}/hivemind-node", reader.shared)
        for name in voters:
            reader.sh(name, "ln -sf /run/shared/hivemind /run/shared/hivemind-node /usr/bin")
        reader.cluster(*voters)
        reader.follow()
