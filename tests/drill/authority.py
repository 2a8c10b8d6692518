"""The certificate authority of a drill: Pebble in a network namespace of its own, with certificates that last minutes."""

import contextlib
import http.client
import json
import random
import re
import socket
import ssl
import threading
import time
from collections import Counter
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

from harness import Namespace, Sandbox, run
from harness.acme import Pebble

from .record import Certificate, ServedCertificate

#: In seconds. Pebble waits longer for a challenge than it takes to try all proxies.
PROXY_TIMEOUT = 2
LOAD_BALANCER = "127.0.0.1"


class Authority:
    def __init__(self, sandbox: Sandbox, network: Namespace, proxies: dict[str, str], names: list[str], lifetime: int) -> None:
        """`proxies` has the address of each proxy. All must serve the server names in `names`. `lifetime` is in seconds."""
        self._network = network
        self._proxies = proxies
        self._names = names
        self._issued: dict[str, Certificate] = {}
        #: The name of the proxy for each challenge that has reached one.
        self._challenges: list[str] = []
        with network.entered():
            self._start_load_balancer()
            # A reused validation would keep the challenges out of the faults.
            environment = {"PEBBLE_AUTHZREUSE": "0"}
            self.pebble = Pebble(
                sandbox, default_address=LOAD_BALANCER, address=network.address, lifetime=lifetime, environment=environment
            )
        #: It trusts only this authority.
        self.trust = ssl.create_default_context(cadata=self.pebble.root)

    def issued(self) -> list[Certificate]:
        """All so far, the oldest first."""
        for serial in re.findall(r"Issued certificate serial (\w+) ", self.pebble.program.log.read_text()):
            if serial not in self._issued:
                self._issued[serial] = self._read_certificate(serial)
        return list(self._issued.values())

    def served(self) -> list[ServedCertificate]:
        """What a client gets from each proxy for each server name."""
        served = []
        for proxy, address in self._proxies.items():
            for name in self._names:
                now = time.time()
                serial = self._serial_at(address, name)
                certificate = next((one for one in self.issued() if one.serial == serial), None)
                served.append(ServedCertificate(now, proxy, name, certificate))
        return served

    def is_settled(self, served: list[ServedCertificate]) -> bool:
        """Whether each of these is the newest certificate of its name, and is not due for renewal."""
        newest = {certificate.name: certificate for certificate in self.issued()}
        return all(one.is_fresh and one.certificate == newest[one.name] for one in served)

    def summary(self) -> str:
        issued = self.issued()
        renewals = len(issued) - len({certificate.name for certificate in issued})
        challenges = ", ".join(f"{count} x {proxy}" for proxy, count in sorted(Counter(self._challenges).items()))
        return f"certificates issued: {len(issued)}, of which renewals: {renewals}; the challenges reached {challenges}"

    def _read_certificate(self, serial: str) -> Certificate:
        with self._network.entered():
            pem = json.loads(self.pebble.manage(f"cert-status-by-serial/{serial}"))["Certificate"]
        text = run("openssl", "x509", "-noout", "-dates", "-ext", "subjectAltName", input=pem)
        [name] = re.findall(r"DNS:(\S+)", text)
        not_before, not_after = map(ssl.cert_time_to_seconds, re.findall(r"not(?:Before|After)=(.+)", text))
        return Certificate(name, int(serial, 16), not_before, not_after)

    def _serial_at(self, address: str, name: str) -> int | None:
        """`None` if the handshake fails, such as for an expired certificate."""
        try:
            with self._network.entered():
                plain = socket.create_connection((address, 443), PROXY_TIMEOUT)
            with plain, self.trust.wrap_socket(plain, server_hostname=name) as connection:
                fields = connection.getpeercert()
        except OSError:
            return None
        assert fields
        return int(str(fields["serialNumber"]), 16)

    def _start_load_balancer(self) -> None:
        """Passes each challenge to a random proxy. It tries another one only if that does not respond."""
        proxies = list(self._proxies.items())
        challenges = self._challenges

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                status, body = self._forward()
                self.send_response_only(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def _forward(self) -> tuple[int, bytes]:
                for proxy, address in random.sample(proxies, len(proxies)):
                    connection = http.client.HTTPConnection(address, timeout=PROXY_TIMEOUT)
                    with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
                        connection.request("GET", self.path, headers={"Host": self.headers["Host"]})
                        response = connection.getresponse()
                        body = response.read()
                        challenges.append(proxy)
                        return response.status, body
                return HTTPStatus.BAD_GATEWAY, b""

        server = ThreadingTCPServer((LOAD_BALANCER, 80), Handler)
        server.daemon_threads = True
        # A thread inherits the network namespace of its parent.
        threading.Thread(target=server.serve_forever, daemon=True).start()
