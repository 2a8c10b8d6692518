"""The receiver of the web-hook for problems, and an outage that it must hear of."""

import contextlib
import json
import socket
import threading
import time
from collections.abc import Callable, Iterator
from datetime import datetime
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

from harness import Namespace, until

from .company import Company
from .judges import REPORTED_WITHIN
from .record import Outage, Record, Report
from .span import Span

PORT = 8900
PATH = "/hooks/secret"
#: No user needs this service, so it can fail beside the events of all rounds.
SPARE = "spare"
SPARE_SECONDS = 61


def receive_reports(network: Namespace, record: Record, now: Callable[[], float]) -> str:
    """Starts the receiver, and returns its URL."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            assert self.path == PATH
            record.reports.extend(_reports_in(self.rfile.read(int(self.headers["Content-Length"])), now()))
            self.send_response_only(HTTPStatus.NO_CONTENT)
            self.end_headers()

    with network.entered():
        server = ThreadingTCPServer((network.address, PORT), Handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://{network.address}:{PORT}{PATH}"


def _reports_in(body: bytes, now: float) -> Iterator[Report]:
    message = json.loads(body)
    for change in ("began", "ended"):
        for problem in message[change]:
            age = time.time() - datetime.fromisoformat(problem["since"]).timestamp()
            subjects = frozenset([problem["subject"], *problem["affects"]])
            yield Report(now, problem["id"], subjects, since=now - age, is_end=change == "ended")


class Pager:
    def __init__(self, company: Company, record: Record, now: Callable[[], float]) -> None:
        self._company = company
        self._record = record
        self._now = now

    def connect(self) -> None:
        """Listens in the first office. The hook has the default severity and delay."""
        company = self._company
        url = receive_reports(company.offices[0].network, self._record, self._now)
        if ship := company.layout.ship:
            company.administer("site", "set", ship.name, "--away", "90d")
        company.administer("hook", "create", "problems", url)

    def break_spare_service(self) -> None:
        """Publishes a service whose port opens only after a minute."""
        company = self._company
        machine = company.machines[company.layout.dns_servers_for(company.offices[0].site)[0]]
        outage = Outage(f"service/{SPARE}", Span(self._now()))
        self._record.outages.append(outage)
        machine.publish(SPARE, f'[[service]]\nname = "{SPARE}"\nport = {PORT}\ncheck = "tcp://127.0.0.1:{PORT}"\ncheck_interval = "2s"\n')

        def repair() -> None:
            # An operator repairs it after the call. Without one, a judge fails.
            with contextlib.suppress(TimeoutError):
                until(lambda: any(outage.subject in report.subjects for report in self._record.reports), REPORTED_WITHIN - SPARE_SECONDS)
            with machine.entered(), socket.create_server(("0.0.0.0", PORT)) as listener:
                outage.span.end = self._now()
                while True:
                    listener.accept()[0].close()

        timer = threading.Timer(SPARE_SECONDS, repair)
        timer.daemon = True
        timer.start()
