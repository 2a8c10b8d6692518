"""The guides about shared data."""

from harness.manual import blocks_of
from reader import Reader

#: Revisions in columns: after the time of a record, and in the list of keys.
REVISIONS = [r"(?<=Z )\d+", r"\d+(?= blue)"]
LIST_AUTHORS = """curl -fsS -H "$auth" "$api/streams/orders/records?from=start&wait=30s" | jq -c '[.records[].author]'"""


def test_keys_streams_and_queues_work_with_the_tool_and_with_curl() -> None:
    with Reader("docs/guides/keys-and-streams.md", varying=REVISIONS) as reader:
        reader.cluster("eu1")
        reader.follow()
        reader.wait("eu1", LIST_AUTHORS, '["user 0 on eu1","user 0 on eu1","shop"]')
        reader.type("eu1$ hivemind stream show orders\n… CONSUMER FILTER LAG PENDING FAILED GAPS REVISION billing > …")
        reader.type("eu1$ hivemind queue show\n0 waiting, 0 set aside\neu1$ hivemind queue list\nHOST … eu1 0 0 …")


def test_programs_use_the_registry_without_a_credential() -> None:
    with Reader("docs/guides/registry.md") as reader:
        reader.cluster("eu1")
        reader.follow(until="curl")
        reader.wait_for_daemon("eu1")
        reader.follow()


def test_a_voter_shows_the_logs_of_a_host() -> None:
    with Reader("docs/guides/logs.md") as reader:
        reader.cluster("eu1", hosts=["web1"])
        reader.follow(until="logger")
        reader.wait("web1", "ss --udp --listening --numeric", ":5514")
        reader.follow()


def test_the_second_run_of_the_setup_script_changes_nothing() -> None:
    page = "docs/guides/setup-script.md"
    definitions = blocks_of(page, "sh")[0].count("\nensure ")
    hooks = "hook list --json | jq 'del(.hooks[].failing)'"
    lists = ["consumer list orders", "credential list", hooks, "kv list .protected/", "stream show orders"]
    show_state = "; ".join([*(f"hivemind {command}" for command in lists), "cat secrets/shop"])
    with Reader(page) as reader:
        reader.cluster("eu1")
        reader.join("db1", "eu1", "--regions eu")
        reader.follow(until="sh setup.sh")
        planned = reader.sh("eu1", "sh setup.sh --dry-run")
        # Grants are on already.
        assert planned.count("would change ") == definitions - 1 > 10
        reader.follow(until="Change something")

        reader.sh("eu1", "seq 50 | hivemind stream append orders eu.created")
        before = reader.sh("eu1", show_state)
        assert reader.sh("eu1", "sh setup.sh").count("unchanged ") == definitions
        reader.follow()
        assert reader.sh("eu1", show_state) == before
