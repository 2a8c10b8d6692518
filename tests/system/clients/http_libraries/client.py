"""Sends the requests in the arguments with urllib or requests, and prints each status."""

import os
import sys
import urllib.error
import urllib.request

import requests

session = requests.Session()
for request in sys.argv[2:]:
    method, key, size, header = request.split(" ")
    url, body, headers = os.environ["KEYS"] + key, b"x" * int(size) or None, dict([header.split(":")])
    if sys.argv[1] == "requests":
        print(session.request(method, url, data=body, headers=headers).status_code)
        continue
    try:
        print(urllib.request.urlopen(urllib.request.Request(url, body, headers, method=method)).status)
    except urllib.error.HTTPError as error:
        print(error.code)
