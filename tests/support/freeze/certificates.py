"""A cluster with automatic certificates, routes with their history, a registered worker, and rollouts of single instances."""

import json
import subprocess
from pathlib import Path

from machine import PHASES, begin_cluster, kill, node_options, pack_cluster, sh, start, stop, until
from operations import ROLLOUT, SERVICE, add_host, start_pager
from reboots import read_runs, states
from scenario import Scenario

NGINX = """
user root;
daemon off;
pid /run/nginx/nginx.pid;
events {}
http {
    access_log off;
    client_body_temp_path /run/nginx/body; proxy_temp_path /run/nginx/proxy; fastcgi_temp_path /run/nginx/fastcgi;
    uwsgi_temp_path /run/nginx/uwsgi; scgi_temp_path /run/nginx/scgi;
    include conf.d/*.conf;
}
"""
NGINX_SCRIPTS = {
    "nginx": '#!/bin/sh\nexec /usr/sbin/nginx -e /run/nginx.log "$@"\n',
    "program": "#!/bin/sh\nexec /run/nginx/nginx -c /run/nginx/nginx.conf\n",
}
PROXY_SETTINGS = (
    "--set nginx.direct=true --set nginx.program=/run/nginx/nginx --set nginx.main_file=/run/nginx/nginx.conf "
    "--set nginx.config=/run/nginx/conf.d/hivemind.conf --set nginx.certificates=/run/nginx/certificates "
    "--set nginx.includes=/run/nginx/includes --set nginx.webroot=/run/nginx/webroot"
)
PEBBLE = {"listenAddress": "127.0.0.1:14000", "certificate": "pebble.pem", "privateKey": "pebble.key", "httpPort": 80, "tlsPort": 443}
ROUTES = """
[[http]]
names = ["{0}.example.org"]
service = "{0}-blog"
certificate = "auto"
[[http]]
names = ["{0}.example.org"]
path = "/admin/"
service = "{0}-blog"
certificate = "auto"
include = "closed"
""".format
STATUS = "curl -sk -m 30 --resolve {0}.example.org:443:127.0.0.1 https://{0}.example.org{1} -o /dev/null -w '%{{http_code}}'".format
FINGERPRINT = "openssl s_client -connect 127.0.0.1:443 -servername {}.example.org </dev/null 2>&1 | openssl x509 -noout -fingerprint".format
CERTIFICATES = "api {} /api/v1/acme | jq -c '{{domains, names: [.names[] | {{name, expires_ms}}]}}'".format


def join_proxy(name: str, number: int, voter: str) -> str:
    token = f"$(on {voter} token create --roles host,nginx)"
    return f"on {name} join {token} {node_options(name, number)} --roles host,nginx {PROXY_SETTINGS} >&2"


def start_nginx() -> None:
    sh("mkdir -p nginx/{conf.d,includes,certificates,webroot}; echo 'deny all;' > nginx/includes/closed.conf")
    Path("/run/nginx/nginx.conf").write_text(NGINX)
    for name, text in NGINX_SCRIPTS.items():
        Path("/run/nginx", name).write_text(text)
        Path("/run/nginx", name).chmod(0o755)
    start("nginx")


def start_pebble() -> subprocess.Popen[bytes]:
    """A CA for tests, which accepts each challenge."""
    sh("""
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca -keyout ca.key -out ca.pem
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble -CA ca.pem -CAkey ca.key \
            -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:false -keyout pebble.key -out pebble.pem
    """)
    Path("/run/pebble.json").write_text(json.dumps({"pebble": PEBBLE}))
    command = ["env", "PEBBLE_VA_ALWAYS_VALID=1", "PEBBLE_VA_NOSLEEP=1", "pebble", "-config", "pebble.json"]
    return subprocess.Popen(command, cwd="/run", stdout=subprocess.DEVNULL)


def add_site(phase: str) -> None:
    """A site with a certificate and two instances, a worker, and a finished rollout."""
    for number in [1, 2]:
        until(f"on web1 service create {phase}-blog --id {phase}-{number} --port 4324 --check /health --check-interval 2s")
    sh(f"on web1 service create {phase}-mailer --check tcp://127.0.0.1:4324")
    Path(f"/run/web1/hosts.d/{phase}.toml").write_text(ROUTES(phase))
    until(STATUS(phase, "/health"), "200")
    sh(f"{ROLLOUT} {phase}-blog --per-instance --watch-time 1s -- true")


def create_cluster() -> None:
    start_pager()
    start_nginx()
    pebble = start_pebble()
    sh(f"on eu1 init {node_options('eu1', 1)} --roles host,observer | grep ^hmr1- > recovery-key")
    start("eu1")
    until("on eu1 kv put ready yes")
    add_host("web1", 2)
    sh(join_proxy("proxy1", 3, "eu1"))
    start("proxy1")
    until("on eu1 acme enable example.org --agree-tos --directory https://127.0.0.1:14000/dir --directory-ca ca.pem")

    add_site("snapshot")
    # A purge causes a snapshot.
    sh("on eu1 kv put purged x; on eu1 kv purge purged")
    until("grep -q snapshot.example.org eu1/data/groups/snapshots-*/*")
    add_site("log")
    stop("web1")
    for phase in PHASES:
        sh(f"{ROLLOUT} {phase}-blog --per-instance --watch-time 1s --detach --expires 7d -- sh -c 'echo changed >> /run/{phase}.deployed'")

    sh("on eu1 backup cluster.backup")
    stop("proxy1", "eu1", "nginx")
    kill("pager")
    pebble.kill()
    pebble.wait()
    sh("rm ca.key pebble.*")


def read_certificates(scenario: Scenario, voter: str) -> None:
    scenario.poll(CERTIFICATES(voter), "snapshot.example.org", "log.example.org")
    for phase in PHASES:
        scenario.poll(FINGERPRINT(phase), "Fingerprint")
        scenario.poll(STATUS(phase, "/health"), "200")
        scenario.poll(STATUS(phase, "/admin/"), "403")


def cluster_scenario(output: Path) -> None:
    scenario = Scenario(output)
    for host in ["pager", "nginx", "eu1", "proxy1"]:
        scenario.start(host)
    read_runs(scenario, "eu1", "done")
    scenario.start("web1")
    scenario.poll(states("eu1"), '["done","done","done","done"]')
    for phase in PHASES:
        scenario.run(f"cat {phase}.deployed", "changed\nchanged\n")
        scenario.poll(f"{SERVICE(phase + '-mailer')} | jq .status", "passing")
    read_certificates(scenario, "eu1")
    scenario.save("cluster")


def backup_scenario(output: Path) -> None:
    """The CA is gone, and the proxy is new, so the certificates can only come from the backup."""
    scenario = Scenario(output)
    scenario.run("rm -rf proxy1 nginx/conf.d/* nginx/certificates/{*,.[!.]*}")
    scenario.run(f"on eu2 restore cluster.backup {node_options('eu2', 1)} --key-file recovery-key --yes >&2")
    for host in ["pager", "nginx", "eu2"]:
        scenario.start(host)
    read_runs(scenario, "eu2", "done")
    scenario.start("web1")
    scenario.run(join_proxy("proxy2", 4, "eu2"))
    scenario.start("proxy2")
    read_certificates(scenario, "eu2")
    scenario.save("backup")


def freeze(output: Path) -> None:
    begin_cluster()
    create_cluster()
    pack_cluster(output)
    cluster_scenario(output)
    backup_scenario(output)
