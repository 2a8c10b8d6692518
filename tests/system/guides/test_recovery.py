"""The advice for a fork of the history, as it is printed."""

from reader import Reader

VOTERS = ["eu1", "eu2", "eu3"]
CACHED_COLOUR = "curl -fsS 'localhost:6553/api/v1/kv/colour?consistency=local'"
USE_CREDENTIAL = "hivemind --credential-file /run/shared/app --endpoint http://localhost:6553 members"


def test_a_restore_ends_the_fork_after_a_revert_of_all_voters() -> None:
    with Reader("docs/reference/recovery.md") as reader:

        def while_voters_are_off(script: str) -> None:
            # A snapshot has no orderly stop.
            for voter in VOTERS:
                reader.sh(voter, f"systemctl kill --signal KILL hivemind; systemctl stop hivemind; {script}")
            for voter in VOTERS:
                reader.sh(voter, "systemctl start --no-block hivemind")
            reader.wait("eu1", "hivemind kv list && hivemind voters --can-stop eu1")

        reader.cluster(*VOTERS, hosts=["web1"])
        reader.sh("eu1", "hivemind credential create app --right read | head -n 1 > /run/shared/app")
        reader.wait("web1", USE_CREDENTIAL)
        while_voters_are_off("cp -a /var/lib/hivemind /var/lib/snapshot")
        reader.sh("eu1", "hivemind credential create later --right read && hivemind kv set colour lost")
        reader.wait("web1", CACHED_COLOUR, "lost")
        while_voters_are_off("rm -r /var/lib/hivemind && mv /var/lib/snapshot /var/lib/hivemind")

        reader.follow(until="systemctl stop")
        reader.type("eu1$ hivemind credential delete app\nrevoked … warning: the history has forked…")
        reader.follow(until="member delete")
        reader.wait_for_daemon("eu1")
        reader.follow()

        reader.wait("eu1", "hivemind voters --can-stop eu1 && hivemind kv set colour repeated")
        reader.wait("web1", CACHED_COLOUR, "repeated")
        reader.wait("web1", f"hivemind members && ! {USE_CREDENTIAL}")
        reader.wait("web1", "hivemind problems > list && ! grep forked list")
