from health import wait_until_nothing_warns
from reader import Reader

AS_NOBODY = "setpriv --reuid nobody --regid nogroup"
RELOAD = """
web1$ printf '# Labels\\nlabels = ["edge"]\\n' > /etc/hivemind/conf.d/labels.toml
web1$ hivemind reload
SETTING  OLD  NEW       IN USE
labels   []   ["edge"]  now
web1$ hivemind config labels
SETTING  VALUE     ORIGIN
labels   ["edge"]  /etc/hivemind/conf.d/labels.toml:2
"""


def test_hosts_with_the_same_files_join_by_themselves_and_nothing_warns() -> None:
    with Reader("docs/guides/install.md", "docs/guides/fleets.md") as reader:
        # The first voter has the archive instead, and a new volume for its data.
        reader.boot("eu1", installed=False)
        reader.sh("eu1", "mount --mkdir -t tmpfs -o mode=755 volume /var/lib/hivemind; mkdir -m 700 /var/lib/hivemind/lost+found")
        reader.sh("web1", "systemctl enable --now hivemind")
        assert reader.sh("web1", "systemctl is-active hivemind || true") == "inactive\n", "there is nothing to start with"

        reader.follow()
        wait_until_nothing_warns(reader, "eu1", "eu2", "eu3", "web1")
        reader.type(RELOAD)

        for name in ["eu1", "web1"]:
            reader.wait(name, f"{AS_NOBODY} --groups hivemind hivemind members", "eu2")
            assert reader.sh(name, f"{AS_NOBODY} --clear-groups hivemind members 2> /dev/null || echo $?") == "3\n"
        assert_only_a_stop_ends_an_ephemeral_membership(reader)


def assert_only_a_stop_ends_an_ephemeral_membership(reader: Reader) -> None:
    reader.sh("web1", "systemctl stop hivemind; rm -r /var/lib/hivemind")
    reader.sh("eu1", "hivemind member delete web1 --yes")
    reader.sh("eu1", "hivemind token create --ephemeral > /run/shared/token")
    reader.sh("web1", "cat /run/shared/token > /etc/hivemind/join-token; systemctl start hivemind")
    reader.wait("web1", "hivemind members", "web1")
    show_id = "hivemind member show web1 --json 2> /dev/null | jq -e .id"
    reader.wait("eu1", show_id, ".")
    member = reader.sh("eu1", show_id)
    # An upgrade of the package does this.
    reader.sh("web1", "systemctl try-restart hivemind")
    reader.wait("web1", "systemctl show hivemind --property StatusText", "Member")
    assert reader.sh("eu1", show_id) == member
    reader.sh("web1", "systemctl stop hivemind")
    reader.wait("eu1", "hivemind members --all --json | jq -c .ephemeral", "[]")
