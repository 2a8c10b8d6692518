"""The recipes for containers and for the proxy, each on one machine."""

import re
import shlex
from pathlib import Path

from harness.manual import File, steps_of
from reader import Reader
from surroundings import create_public_certificate

#: Podman configures its bridge in /proc/sys/net, which belongs to the machine's own network namespace.
#: Its storage cannot be an overlay on top of the machine's overlay.
#: With its default cgroups and ulimits, it would raise resource limits, which a test machine may not permit.
PREPARE_PODMAN = """
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,rw /proc/sys/net
mount --mkdir -t tmpfs containers /var/lib/containers
cat > /etc/containers/containers.conf <<'END'
[containers]
cgroups = "disabled"
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
END
"""
#: The machines cannot pull images.
BUILD_IMAGES = """
mkdir -p image/bin image/www
cp --parents $(ldd /bin/busybox | grep -o '/[^ ]*') image
cp /bin/busybox image/bin
ln -s busybox image/bin/sh
ln -s busybox image/bin/wget
echo 'Hello from a container' > image/www/index.html
tar -C image -cf image.tar .
podman import --quiet --change 'CMD /bin/busybox httpd -f -h /www' image.tar shop
podman tag shop busybox
"""
#: HAProxy, with the settings that the page gives for a cloud load balancer.
LOAD_BALANCER = """
global
    maxconn 100
    ssl-load-extra-del-ext
listen www
    mode http
    timeout connect 1m
    timeout client 1m
    timeout server 1m
    bind :443 ssl crt public.crt
    option forwardfor
    http-request set-header X-Forwarded-Proto https
    option httpchk GET /
    server eu1 192.0.2.1:80 check port 8081 rise 1 downinter 200ms
"""
#: An instance that shows what it learns about the client.
ECHO_SERVER = 'server { listen 8080; return 200 "<$http_x_forwarded_for $http_x_forwarded_proto>"; }'
API_SERVER = 'server { listen 8090; return 200 "Hello from the API\\n"; }'


def save_first_file(reader: Reader, page: str, directory: str) -> None:
    """Saves a file of a page on which a recipe builds."""
    file = next(step for step in steps_of(page) if isinstance(step, File) and step.path.startswith(directory))
    reader.sh("eu1", f"printf %s {shlex.quote(file.text)} > {file.path}")


def start_proxy(reader: Reader) -> None:
    reader.sh("eu1", "systemctl start nginx hivemind-nginx.path")
    reader.cluster("eu1", roles="host,dns_processor,nginx,observer")


def test_a_container_is_an_instance_and_another_one_resolves_its_name() -> None:
    with Reader("docs/guides/containers.md") as reader:
        start_proxy(reader)
        reader.sh("eu1", PREPARE_PODMAN + BUILD_IMAGES)
        # unbound must not look for the root servers.
        reader.sh("eu1", "rm -f /etc/unbound/unbound.conf.d/*")
        reader.sh("eu1", "echo 'forward-zone: name: . forward-addr: 127.0.0.1@9' > /etc/unbound/unbound.conf.d/offline.conf")
        save_first_file(reader, "docs/guides/resolvers.md", "/etc/unbound")
        reader.follow(until="--dns")
        reader.wait("eu1", "dig +short shop.service.hive", "192.0.2.1")
        reader.follow()


def test_the_image_joins_with_the_documented_options_and_a_new_container_is_the_same_member() -> None:
    section = Path("docs/guides/install.md").read_text().partition("## As a container image")[2].partition("\n## ")[0]
    [load] = re.findall(r"`docker (load .*?)`", section)
    [image] = re.findall(r"`(localhost/hivemind:.*?)`", section)
    options = " ".join(re.findall(r"^\| `(--.*?)`", section, re.MULTILINE))
    # Unoptimized code needs more stack.
    start = f"podman run --detach --name node --env RUST_MIN_STACK {options} {image}"
    show_status = """curl --silent --fail localhost:6553/api/v1/status | jq -r '.name + " " + .phase'"""
    with Reader() as reader:
        reader.cluster("eu1")
        reader.boot("web1", installed=False)
        reader.sh("eu1", "hivemind token create > join-token; scp -q join-token web1:")
        reader.sh("web1", f"{PREPARE_PODMAN}ln -s /opt/dist/*.oci.tar .; podman {load}; {start}")
        reader.wait("web1", show_status, "web1 member")
        reader.wait("eu1", "hivemind members | grep 'web1 .* reachable'", "192.0.2.11:6550")

        # The token is used up, so only the volume can make it a member again.
        reader.sh("web1", f"podman stop node; podman rm node; {start}")
        reader.wait("web1", show_status, "web1 member")
        reader.wait("eu1", "hivemind members | grep 'web1 .* reachable'")


def test_each_recipe_for_the_proxy_works_behind_a_load_balancer() -> None:
    with Reader("docs/guides/proxy-recipes.md") as reader:
        start_proxy(reader)
        save_first_file(reader, "docs/guides/quickstart.md", "/etc/hivemind/hosts.d")
        reader.sh("eu1", "systemctl enable --now /usr/share/hivemind/web.service")
        create_public_certificate(reader, "eu1")
        reader.sh("eu1", "export CURL_CA_BUNDLE=/run/shared/public.pem")
        reader.sh("eu1", "mkdir -p /srv/shop/static; echo 'body { margin: 0 }' > /srv/shop/static/site.css")
        reader.sh("eu1", f"echo '{API_SERVER}' > /etc/nginx/conf.d/orders.conf; hivemind service create api --port 8090")

        network = reader.plug_in("balancer")
        (reader.shared / "public.crt").symlink_to("public.pem")
        (reader.shared / "haproxy.cfg").write_text(LOAD_BALANCER)
        with network.entered():
            reader.spawn("haproxy", "haproxy", "-f", "haproxy.cfg", cwd=reader.shared)
        reader.sh("eu1", f"echo '{network.address} www.example.org example.org' >> /etc/hosts")
        reader.follow(until="Allow only some IP addresses")
        # The application has no such page.
        reader.wait("eu1", "curl --user ann:secret --head https://www.example.org/admin/", "404")
        reader.follow()

        reader.sh("eu1", "systemctl disable --now web")
        reader.wait("eu1", "curl -d 1 --write-out '%{http_code} %{content_type}' https://www.example.org/", "soon</h1>\n502 text/html")
        reader.sh("eu1", f"echo '{ECHO_SERVER}' > /etc/nginx/conf.d/web.conf; systemctl reload nginx")
        reader.wait("eu1", "curl -H 'X-Forwarded-For: 203.0.113.9' https://www.example.org/", "<192.0.2.1 https>")
