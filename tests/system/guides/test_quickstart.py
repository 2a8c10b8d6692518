import os

from harness.manual import Command, File, Heading, blocks_of, steps_of
from health import wait_until_nothing_warns
from reader import Reader
from surroundings import REQUEST_COUNTS, SLOW_DRAIN, PublicCa, remove_nginx, surround

PAGE = "docs/guides/quickstart.md"
MACHINES = ["eu1", "eu2", "eu3"]
#: Over HTTP/2, curl 7.88 fails at a reload of nginx.
REQUEST = "curl --silent --http1.1 --resolve www.example.org:443:192.0.2.1 https://www.example.org/"
#: At most 50 requests a second, for at most five minutes.
START_VISITORS = f"systemd-run --unit visitors timeout 300 sh -c 'while sleep 0.1; do {REQUEST}?[1-5] > /dev/null; done'"
#: Prints the mode and name of each file with a private key.
LIST_KEYS = "grep -rlsZ 'PRIVATE KEY' /var/lib/hivemind /etc/nginx /run/hivemind-nginx | xargs -0 stat -c '%a %n'"


def assert_keys_are_private(reader: Reader, name: str) -> None:
    files = reader.sh(name, LIST_KEYS)
    assert "www.example.org" in files
    assert {line.split()[0] for line in files.splitlines()} == {"600"}, files
    # The Raft log has the keys too, in a form that the search does not find.
    assert reader.sh(name, "stat -c %a /var/lib/hivemind") == "700\n"


def test_one_machine_serves_a_request_after_six_commands_and_one_file() -> None:
    steps = list(steps_of(PAGE))
    beginning = steps[: steps.index(Heading("2. Grow to three machines"))]
    commands = [step for step in beginning if isinstance(step, Command)]
    [file] = [step for step in beginning if isinstance(step, File)]
    assert len(commands) <= 6
    assert {command.machine for command in commands} == {file.machine}
    assert commands[-1].output == "Hello from eu1"


def test_the_archive_is_enough_for_the_quick_start_and_the_story_of_the_readme() -> None:
    with Reader(PAGE, "README.md", installed=False, varying=[REQUEST_COUNTS, SLOW_DRAIN]) as reader:
        surround(reader, *MACHINES)
        remove_nginx(reader, *MACHINES)
        ca = PublicCa(reader, proxy="eu2", clients=MACHINES)
        reader.follow(until="run --rollout")
        wait_until_nothing_warns(reader, *MACHINES)
        for name in MACHINES:
            assert reader.sh(name, "stat -c %U /proc/$(systemctl show hivemind --property MainPID --value)") == "hivemind\n"
            reader.sh(name, "test -d /etc/hivemind/conf.d")
            reader.wait("eu1", f"dig @{name} -p 5300 +short eu3.node.hive", "192.0.2.3")
            reader.wait("eu1", f"curl --silent --connect-to ::{name} https://www.example.org/", "Hello from")
            assert_keys_are_private(reader, name)
        assert ca.issued() == 1
        reader.wait("eu1", "hivemind run --service web --dry-run | xargs", "eu1 eu2 eu3")

        reader.follow(until="--release 2.3")
        assert "/hooks/SECRET" in (reader.shared / "chat").read_text()
        reader.sh("eu1", "hivemind run --rollout web --release 2.0 --drain-time 1s -- deploy 2.0")
        reader.sh("eu1", START_VISITORS)
        reader.follow(until="hivemind rollback")
        reader.sh("eu1", "systemctl stop visitors")
        reader.wait("eu1", f"{REQUEST}?[1-20] | grep --count 'Hello from eu[23]'", "20")
        for name in ["eu2", "eu3"]:
            reader.sh(name, "test ! -e /run/systemd/system/web.service.d/failing.conf")

        reader.events["eu3 loses its power."] = reader.machines["eu3"].cut_power
        reader.follow()

        if "LONG_TESTS" in os.environ:
            [message] = blocks_of(PAGE, "text")
            reader.wait("chat", "cat /run/shared/chat", message.partition("…")[0])

        ca.stop()
        reader.machines["eu3"].power_on()
        reader.wait("eu1", REQUEST.replace("192.0.2.1", "192.0.2.3"), "Hello from eu3")
        assert_keys_are_private(reader, "eu3")
