"""Stand-ins for what a reader has outside the cluster: a chat, a certificate authority, and a deploy script."""

import shlex
import shutil
from collections.abc import Sequence

from harness.acme import Pebble
from reader import Reader

#: On a busy machine, a rollout can add this warning.
SLOW_DRAIN = r"for its clients(?: \w+ \| \[\w+\] warning: no confirmation of the drain from \w+(?:, \w+)*)*"
#: There, the check of a broken release can also time out, or end after the rollout.
SLOW_CHECK = r"the check of web:8080 (?:fails: .*?|has no new result); web stays"
#: The number of requests before a rollout stops depends on their timing.
REQUEST_COUNTS = r"answered \d+ of \d+ requests with 500; the others \d+ of \d+"
#: The pages name no CA, and a test must never use the default one.
HIVEMIND_WITH_PEBBLE = """hivemind() {{
    if [ "$1 $2" = "acme enable" ]; then
        set -- "$@" --directory {directory} --directory-ca /run/shared/pebble.pem
    fi
    command hivemind "$@"
}}"""
#: Version 2.1 lacks its pages. In version 2.3, the unit `web` passes its health check, and fails all other requests.
DEPLOY = """#!/bin/sh -e
override=/run/systemd/system/web.service.d/failing.conf
if [ "$1" = 2.1 ]; then
    rm /srv/web/*
elif [ "$1" = 2.3 ]; then
    install -D -m 644 /dev/stdin $override <<'END'
[Service]
ExecStart=
ExecStart=/usr/bin/python3 /usr/local/lib/failing-web.py
END
    systemctl daemon-reload
    systemctl restart web
elif [ -e $override ]; then
    rm $override
    systemctl daemon-reload
    systemctl restart web
else
    mkdir -p /srv/web
    echo "Hello from $(hostname)" | tee /srv/web/health > /srv/web/index.html
fi
"""
FAILING_WEB = """
import http.server

class Web(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if self.path == "/index.html" else 500)
        self.send_header("Content-Length", "0")
        self.end_headers()

http.server.ThreadingHTTPServer(("", 8080), Web).serve_forever()
"""
CHAT = """
import http.server, json, ssl

class Chat(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with open("/run/shared/chat", "a") as chat:
            print(self.path, message["text"], file=chat)
        self.send_response(204)
        self.end_headers()

tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("/run/shared/public.pem", "/run/shared/public.key")
server = http.server.HTTPServer(("", 443), Chat)
server.socket = tls.wrap_socket(server.socket, server_side=True)
server.serve_forever()
"""


def create_public_certificate(reader: Reader, name: str) -> None:
    """Creates public.pem and public.key in /run/shared, for example.org and the names below it."""
    reader.sh(
        name,
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=example.org -addext basicConstraints=CA:FALSE"
        " -addext 'subjectAltName=DNS:example.org,DNS:*.example.org' -out /run/shared/public.pem -keyout /run/shared/public.key",
    )


def surround(reader: Reader, *names: str) -> None:
    """Starts the chat, whose messages go to /run/shared/chat, and gives these machines the other stand-ins."""
    create_public_certificate(reader, "chat")
    (reader.shared / "chat.py").write_text(CHAT)
    reader.sh("chat", "systemd-run python3 /run/shared/chat.py")
    for name in names:
        reader.sh(name, f"printf %s {shlex.quote(DEPLOY)} | install /dev/stdin /usr/local/bin/deploy")
        reader.sh(name, f"printf %s {shlex.quote(FAILING_WEB)} | install -D -m 644 /dev/stdin /usr/local/lib/failing-web.py")
        reader.sh(name, "cat /run/shared/public.pem >> /etc/ssl/certs/ca-certificates.crt")
    reader.wait(names[0], "curl --silent https://chat.example.org/")


def remove_nginx(reader: Reader, *names: str) -> None:
    """The machines are copies of a system with nginx. Without it, `apt install` does the same as on a new machine."""
    for name in names:
        reader.sh(name, "apt-get -y purge nginx nginx-common")


class PublicCa:
    """Pebble in place of Let's Encrypt, with the public DNS. At first, `www.example.org` points to `proxy`."""

    def __init__(self, reader: Reader, proxy: str, clients: Sequence[str]) -> None:
        """The `clients` trust its certificates, and their `hivemind acme enable` names it."""
        self._reader = reader
        self._network = reader.plug_in("ca")
        address = self._network.address
        with self._network.entered():
            # Nothing listens on its own port 80, so the names that no test has pointed fail their validation.
            self._pebble = Pebble(reader, address=address, default_address=address)
        shutil.copy(self._pebble.directory_ca, reader.shared / "pebble.pem")
        for name in clients:
            reader.sh(name, HIVEMIND_WITH_PEBBLE.format(directory=self._pebble.directory))
            reader.sh(name, f"echo {shlex.quote(self._pebble.root)} >> /etc/ssl/certs/ca-certificates.crt")
        self.point("www.example.org", proxy)

    def point(self, server_name: str, proxy: str) -> None:
        address = self._reader.machines[proxy].network.address
        with self._network.entered():
            self._pebble.point(server_name, address)
        self._reader.sh(proxy, f"echo {address} {server_name} >> /etc/hosts")

    def issued(self) -> int:
        return self._pebble.issued()

    def stop(self) -> None:
        self._pebble.program.kill()
