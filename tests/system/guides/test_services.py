import os

from reader import Reader
from surroundings import SLOW_CHECK, SLOW_DRAIN, PublicCa, remove_nginx, surround

PAGES = [
    "docs/guides/services.md",
    "docs/guides/deploys.md",
    "docs/guides/nginx.md",
    "docs/guides/resolvers.md",
    "docs/guides/monitoring.md",
]
#: Certbot's challenge needs no route. Its files are links to a directory that only root can read.
ACT_AS_CERTBOT = """
install -D /dev/null /var/www/html/.well-known/acme-challenge/token
curl --silent --fail --connect-to ::proxy1 --retry 5 --retry-all-errors http://own.example.org/.well-known/acme-challenge/token
mkdir -p -m 700 /etc/letsencrypt/archive /etc/letsencrypt/live/public
cp /run/shared/public.pem /run/shared/public.key /etc/letsencrypt/archive
ln -s ../../archive/public.pem /etc/letsencrypt/live/public/fullchain.pem
ln -s ../../archive/public.key /etc/letsencrypt/live/public/privkey.pem
ln -s /etc/letsencrypt/live/public /etc/nginx/certificates/
"""


def publish_route(reader: Reader, server_name: str, certificate: str) -> None:
    route = f'http = [{{ names = ["{server_name}"], service = "web", certificate = "{certificate}" }}]'
    reader.sh("web1", f"echo '{route}' > /etc/hivemind/hosts.d/route-{certificate}.toml")


def test_a_service_is_deployed_proxied_resolved_and_monitored() -> None:
    with Reader(*PAGES, varying=[SLOW_CHECK, SLOW_DRAIN]) as reader:
        surround(reader, "eu1", "web1", "web2", "proxy1")
        remove_nginx(reader, "proxy1")
        ca = PublicCa(reader, proxy="proxy1", clients=["eu1"])
        reader.cluster("eu1", hosts=["web1", "web2"], roles="host,observer,dns_processor")
        key = reader.sh("eu1", "hivemind signing-key 2> /dev/null").strip()
        for name in ["web1", "web2"]:
            reader.sh(name, "deploy 2.0; systemd-run --unit web python3 -m http.server 8080 --directory /srv/web")
            reader.sh(name, f"""echo 'commands.allow = ["shellcommand={key}"]' > /etc/hivemind-commands.toml""")
            reader.sh(name, "systemctl start hivemind-commands.socket")
            reader.wait(name, "curl --silent --fail http://127.0.0.1:8080/health")
        reader.follow(until="Deploy a new version")
        reader.wait("eu1", "hivemind run --service web --dry-run | xargs", "web1 web2")
        reader.follow(until="Deploy on one machine" if "LONG_TESTS" in os.environ else "Roll back during a deploy")
        reader.skip(until="Deploy with another tool")
        reader.follow(until="Set up a proxy")
        reader.join("proxy1", "eu1")
        # unbound must not look for the root servers.
        reader.sh("eu1", "rm -f /etc/unbound/unbound.conf.d/*")
        reader.sh("eu1", "echo 'forward-zone: name: . forward-addr: 127.0.0.1@9' > /etc/unbound/unbound.conf.d/offline.conf")
        reader.follow(until="If a validation fails")
        publish_route(reader, "shop.example.org", "auto")
        reader.events["You correct the record."] = lambda: ca.point("shop.example.org", "proxy1")
        reader.follow(until="Own certificates and wildcards")
        reader.wait("eu1", "curl --silent https://shop.example.org/", "Hello from")
        reader.follow(until="Upload size and timeout")
        publish_route(reader, "*.example.test", "www")
        reader.wait("eu1", "curl --silent --insecure --connect-to ::proxy1 https://www.example.test/", "Hello from")
        reader.sh("proxy1", ACT_AS_CERTBOT)
        publish_route(reader, "own.example.org", "public")
        reader.wait("eu1", "curl --silent --connect-to ::proxy1 https://own.example.org/", "Hello from")
        reader.follow()
        reader.wait_for_daemon("eu1")
        reader.sh("eu1", "hivemind hook create problems https://chat.example.org/hooks/SECRET; hivemind hook test problems")
        assert "/hooks/SECRET" in (reader.shared / "chat").read_text()


def test_one_machine_deploys_instance_by_instance() -> None:
    with Reader("docs/guides/deploys.md", varying=[SLOW_DRAIN]) as reader:
        surround(reader, "eu1")
        reader.cluster("eu1")
        key = reader.sh("eu1", "hivemind signing-key 2> /dev/null").strip()
        reader.sh("eu1", f"""deploy 2.0; echo 'commands.allow = ["shellcommand={key}"]' > /etc/hivemind-commands.toml""")
        reader.sh("eu1", "systemctl start hivemind-commands.socket")
        is_ready = "hivemind run --service app --dry-run > /dev/null && hivemind services app | grep --count passing"
        reader.events["Both instances pass their checks."] = lambda: reader.wait("eu1", is_ready, "2")
        reader.skip(until="Deploy on one machine")
        reader.follow(until="Blue-green deploys")
        reader.skip()
