"""The mistakes of a reader of the quick start."""

import re

from reader import Reader

MISTAKES = """
eu1$ tar -C /usr/local -xf hivemind-*.tar.gz
eu1$ setpriv --reuid nobody hivemind init --roles host    # fails
… try again with sudo…
eu1$ rm -r /etc/nginx /usr/sbin/nginx; systemctl start hivemind-nginx.path
eu1$ hivemind init --roles host,nginx
…
eu1$ hivemind problems
… cannot read /etc/nginx/nginx.conf: No such file …
eu1$ echo 'addresses = ["192.0.2.1"]' | install -m 600 /dev/stdin /etc/hivemind/hosts.d/web.toml
eu1$ hivemind check
… warning: as the user of the daemon: /etc/hivemind/hosts.d/web.toml…
eu1$ hivemind token create
hm1-…
eu1$ hivemind join hm1-…    # fails
… stop the daemon, move the content of the directory aside…
eu1$ mv /var/lib/hivemind /var/lib/aside
eu1$ hivemind join hm1-…    # fails
… the daemon still runs …
eu1$ hivemind init    # fails
… the daemon still runs …
eu1$ systemctl stop hivemind; rm -rf /var/lib/hivemind/*
eu1$ hivemind init
… created cluster …
"""


def test_each_mistake_gets_a_message_with_its_cause() -> None:
    with Reader(installed=False) as reader:
        reader.type(MISTAKES)


def test_a_script_check_from_before_init_runs_as_the_user_of_the_daemon() -> None:
    host_file = '[[service]]\nname = "db"\nport = 5432\ncheck = ["/bin/sh", "-c", "test $(id -run) = hivemind"]'
    with Reader() as reader:
        reader.sh("eu1", f"cat > /etc/hivemind/hosts.d/db.toml <<'END'\n{host_file}\nEND")
        output = reader.sh("eu1", "hivemind init --roles host,observer 2>&1")
        reader.wait_for_daemon("eu1")
        output += reader.sh("eu1", "hivemind timeline")
        assert "not permitted" not in output, output


def test_a_user_without_access_to_the_socket_learns_that_from_each_watch() -> None:
    nobody = "setpriv --reuid nobody --regid nogroup --clear-groups hivemind"
    with Reader() as reader:
        reader.cluster("eu1")
        for watch in ["kv watch", "watch members", "events --follow", "logs --follow", "stream watch jobs"]:
            output = reader.sh("eu1", f"timeout 30 {nobody} {watch} 2>&1 || test $? != 124")
            assert "sudo" in output and "reconnecting" not in output, output
        reader.sh("eu1", "hivemind credential create reader --right read > /tmp/credential")
        output = reader.sh("eu1", f"! {nobody} members --credential-file /tmp/credential 2>&1")
        assert "sudo" not in output, output
        [url] = re.findall(r"HIVEMIND_ADDR .*(http://\S+)", output)
        reader.sh("eu1", f"HIVEMIND_ADDR={url} {nobody} members --credential-file /tmp/credential")
