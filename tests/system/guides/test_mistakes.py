"""The mistakes of a reader of the quick start."""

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
