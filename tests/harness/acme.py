"""Pebble, the test server of Let's Encrypt, with a DNS server that only it uses. No test may contact a public CA."""

import json
import os
import ssl
import urllib.request
from pathlib import Path

from .programs import Sandbox, run
from .waiting import until

DEBIAN_PEBBLE = Path("/usr/bin/pebble")
#: Unlike Debian 12's, it suggests when to renew (RFC 9773).
NEWEST_PEBBLE = Path(__file__).parents[2] / "target/pebble-newest/usr/bin/pebble"
PORT = 14000
MANAGEMENT_PORT = 15000
DNS = "127.0.0.1:8053"
DNS_MANAGEMENT = "127.0.0.1:8055"


class Pebble:
    """Create and use it in its network namespace. It forgets everything when it ends."""

    def __init__(
        self,
        sandbox: Sandbox,
        *,
        default_address: str,
        address: str = "127.0.0.1",
        names: tuple[str, ...] = (),
        number: int = 0,
        lifetime: int = 90 * 86_400,
        program: Path = DEBIAN_PEBBLE,
        environment: dict[str, str] | None = None,
    ) -> None:
        """It validates all server names at port 80 of `default_address`, and issues certificates for `lifetime` seconds.

        Clients reach it at `address`, or by one of `names`. A further one in the namespace needs a `number`, and uses the first one's DNS.
        """
        port = PORT + 10 * number
        self._management_port = MANAGEMENT_PORT + number
        name = f"pebble{number or ''}"
        self.folder = sandbox.folder / name
        self.folder.mkdir()
        self.directory = f"https://{address}:{port}/dir"
        #: Its own HTTPS is signed by this certificate.
        self.directory_ca = self.folder / "ca.pem"
        self._create_certificates(["IP:127.0.0.1", f"IP:{address}", *(f"DNS:{name}" for name in names)])
        settings = {
            "listenAddress": f"{address}:{port}",
            "managementListenAddress": f"127.0.0.1:{self._management_port}",
            "certificate": "cert.pem",
            "privateKey": "key.pem",
            "httpPort": 80,
            "tlsPort": 443,
            "certificateValidityPeriod": lifetime,
            "profiles": {"default": {"description": "the only one", "validityPeriod": lifetime}},
            "retryAfter": {"authz": 1, "order": 1},
        }
        (self.folder / "pebble.json").write_text(json.dumps({"pebble": settings}))
        only_dns = ["-http01=", "-https01=", "-tlsalpn01=", "-defaultIPv6=", f"-defaultIPv4={default_address}"]
        if number == 0:
            sandbox.spawn("pebble-dns", "pebble-challtestsrv", f"-dns01={DNS}", f"-management={DNS_MANAGEMENT}", *only_dns)
        variables = os.environ | {"PEBBLE_VA_NOSLEEP": "1"} | (environment or {})
        self.program = sandbox.spawn(name, program, "-config", "pebble.json", "-dnsserver", DNS, cwd=self.folder, env=variables)
        self.trust_in_directory = ssl.create_default_context(cafile=self.directory_ca)
        https = urllib.request.HTTPSHandler(context=self.trust_in_directory)
        self._opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), https)
        #: The certificates that it issues are signed by this one.
        self.root = until(lambda: self.manage("roots/0"))
        self.trust = ssl.create_default_context(cadata=self.root)

        def dns_is_ready() -> bool:
            self.point("ready.test", default_address)
            return True

        until(dns_is_ready)

    def _create_certificates(self, names: list[str]) -> None:
        new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        run(*new, "-subj", "/CN=test CA", "-keyout", "ca.key", "-out", "ca.pem", cwd=self.folder)
        extensions = ["-addext", f"subjectAltName={','.join(names)}", "-addext", "basicConstraints=CA:false"]
        signed = ["-CA", "ca.pem", "-CAkey", "ca.key", "-keyout", "key.pem", "-out", "cert.pem"]
        run(*new, "-subj", "/CN=pebble", *extensions, *signed, cwd=self.folder)

    def manage(self, path: str, body: object = None) -> str:
        """Sends a request to its management interface."""
        return self._send(f"https://127.0.0.1:{self._management_port}/{path}", body)

    def point(self, name: str, address: str) -> None:
        """Lets it validate one server name at another address."""
        self._send(f"http://{DNS_MANAGEMENT}/clear-a", {"host": name})
        self._send(f"http://{DNS_MANAGEMENT}/add-a", {"host": name, "addresses": [address]})

    def _send(self, url: str, body: object) -> str:
        with self._opener.open(url, None if body is None else json.dumps(body).encode(), timeout=30) as response:
            return str(response.read().decode())

    def enable_options(self) -> list[str]:
        """The options of `hivemind acme enable`."""
        return ["--agree-tos", "--directory", self.directory, "--directory-ca", str(self.directory_ca)]

    def issued(self) -> int:
        return self._count("Issued certificate serial")

    def orders(self) -> int:
        return self._count("Added order")

    def accounts(self) -> int:
        return self._count("accounts in memory")

    def _count(self, text: str) -> int:
        return self.program.log.read_text().count(text)
