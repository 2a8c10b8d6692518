"""The guides for programs in Rust. A function in place of cargo starts what is built already; `from-source` builds it as printed."""

from pathlib import Path

from harness.manual import blocks_of
from reader import Reader

RESTART_THE_OTHERS = """
eu1$ until hivemind voters --can-stop stock2; do sleep 1; done
…
stock2 can stop
stock2$ kill $!; wait; stock_ledger run stock2 2 &>> log &
eu1$ until hivemind voters --can-stop stock3; do sleep 1; done
…
stock3 can stop
stock3$ kill $!; wait; stock_ledger run stock3 2 &>> log &
"""
VERIFY_BACKUP = """
eu1$ hivemind backup verify cluster.backup
cluster.backup is intact, and not encrypted
…
STATE MACHINE  SIZE       POSITION  LAST COMMAND
ledger         …
"""
ROLE_IN_LITE = """
laptop$ cargo run -p hivemind-lite -- --hosts examples/hosts.d --zone hive. --zone example.org. \\
  --role haproxy.services=web,postgres --role haproxy.path=/tmp/backends.cfg \\
  --role haproxy.check=true --role haproxy.reload=true < /dev/null &> /tmp/lite.log &
laptop$ cat /tmp/backends.cfg
…
backend hivemind_web
  server web1-1 10.0.0.11:8080 weight 1
…
laptop$ kill $!
"""


def test_the_ledger_goes_through_a_second_version_lost_hosts_and_a_restore() -> None:
    with Reader("docs/guides/operating-a-program.md") as reader:
        reader.cluster("eu1", "eu2", "eu3")
        reader.follow(until="for host in")
        for name in ["stock1", "stock2", "stock3"]:
            reader.boot(name)
        reader.events["You restart stock2 and stock3 in the same way."] = lambda: reader.type(RESTART_THE_OTHERS)
        reader.follow(until="add lamps 5")
        reader.type("eu1$ hivemind problems\n… stock3 is down, and keeps its vote in the state machine ledger …")
        reader.follow(until="scp -q cluster.backup")
        reader.type(VERIFY_BACKUP)
        reader.follow()
        reader.type("stock5$ stock_ledger take lamps 4\n3 in stock, so nothing was taken")


def test_an_embedded_node_joins_with_a_default_token_and_returns_without_it() -> None:
    def wait_for_state(state: str) -> str:
        """Returns the id of the member."""
        member = """hivemind members --json | jq -e '.members[] | select(.name == "web1")"""
        reader.wait("eu1", f"{member} | .state'", f'"{state}"')
        return reader.sh("eu1", f"{member} | .id'")

    page = "docs/guides/embedding.md"
    watching, _template, offering, *_ = blocks_of(page, "rust")
    for block, example in [(watching, "watch_members"), (offering, "embedded_node")]:
        assert block in Path(f"examples/{example}.rs").read_text()
    with Reader(page) as reader:
        reader.cluster("eu1")
        reader.type("web1$ embedded_node || echo status $?\nError: cannot read the join token from /etc/shop/token: … status 1")
        reader.sh("web1", "cargo() { exec embedded_node; }")
        reader.sh("cache1", "cargo() { exec watch_members; }")
        reader.follow()
        reader.type("eu1$ hivemind services\nSERVICE … web web1 reachable 192.0.2.11 8080 unchecked yes")
        member_id = wait_for_state("reachable")

        reader.type("web1$ kill $!; wait $!; cat log")
        assert wait_for_state("restarting") == member_id
        reader.sh("web1", "rm upstreams.json /etc/shop/token; embedded_node > /dev/null 2> log &")
        reader.wait("web1", "jq -c 'map(.address)' upstreams.json", '["192.0.2.11:8080"]')
        assert wait_for_state("reachable") == member_id

        reader.sh("eu1", "hivemind evict web1 --yes")
        reader.type("web1$ wait $! || echo status $?; cat log\nstatus 1\nError: this node left the cluster")
        reader.wait("cache1", "tail -n 1 log", "web1 is gone")


def test_lite_runs_the_role_for_haproxy() -> None:
    with Reader("docs/guides/roles.md") as reader:
        reader.sh("laptop", 'cd /srv/hivemind; cargo() { exec "$3" "${@:5}"; }')
        reader.type(ROLE_IN_LITE)
