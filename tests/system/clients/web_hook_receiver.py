"""Receives webhooks, and verifies each one with the reference library of Standard Webhooks.

Usage: web_hook_receiver.py SECRET [ADDRESS]

Prints its port, and then a line for each valid request: the name, the revision and the URI of the change.
"""

import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from standardwebhooks.webhooks import Webhook, WebhookVerificationError

webhook = Webhook(sys.argv[1])
# Each request has a thread of its own.
output = threading.Lock()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        try:
            webhook.verify(body, {name.lower(): value for name, value in self.headers.items()})
        except WebhookVerificationError as error:
            print(f"invalid: {error}", flush=True)
            self.send_response(400)
        else:
            notification = json.loads(body)
            line = f"{notification['name']} {self.headers['hivemind-revision']} {notification['uri']}\n"
            with output:
                print(line, end="", flush=True)
            self.send_response(204)
        self.end_headers()

    def log_message(self, *arguments):
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 128


server = Server((sys.argv[2] if len(sys.argv) > 2 else "127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
