"""The files that the operator adds to each machine. None changes a setting or a unit of hivemind."""

from pathlib import Path

from harness.nginx import TRIED

from ..layout import Service
from .layout import API, WEB, WORKER

#: Its time of modification is when the last shutdown began.
SHUTDOWN_STAMP = "var/lib/shutdown-began"
ABANDONED_LOG = "var/log/nginx/abandoned.log"
NOTICE_LOG = "var/log/nginx/notice.log"

#: `deploy SERVICE RELEASE` returns before the release is ready. The drill can hold it up with a file.
#: The download of `missing-…` fails. After a crash loop, systemd refuses a restart without `reset-failed`.
DEPLOY = """#!/bin/sh -e
unit=$1${HIVEMIND_PORT:+@$HIVEMIND_PORT}
echo "${HIVEMIND_INSTANCE:-$(hostname)}" >> "/run/shared/deployed-$2"
case $2 in missing-*) exit 1 ;; esac
while [ -e "/run/shared/hold-$2" ]; do sleep 1; done
echo "$2" > "/srv/$unit/release"
systemctl reset-failed "$unit"
systemctl restart "$unit"
"""
#: Publishes a port with DNAT, as container engines do. The network of a machine outlives its reboots, so this replaces what is left.
CONTAINER_NETWORK = f"""#!/bin/sh -e
ip link delete container 2> /dev/null || true
ip netns add container
ip link add container up type veth peer name eth0 netns container
ip address add 172.17.0.1/24 dev container
nsenter --net=/run/netns/container sh -ec '
    ip address add 172.17.0.2/24 dev eth0
    ip link set eth0 up
    ip route add default via 172.17.0.1'
address=$(getent hosts "$(hostname)" | cut -d ' ' -f 1)
nft add table ip container
nft flush table ip container
for hook in prerouting output; do
    nft "add chain ip container $hook {{ type nat hook $hook priority -100; }}"
    nft "add rule ip container $hook ip daddr $address tcp dport {API.port} dnat to 172.17.0.2"
done
"""
#: These only show where nginx has sent each request.
NGINX_TRACING = f"""add_header {TRIED} $upstream_addr always;
map $status $is_abandoned {{ 499 1; }}
log_format abandoned "$remote_port $upstream_addr";
access_log /{ABANDONED_LOG} abandoned if=$is_abandoned;
"""
ONESHOT = "Type=oneshot\nRemainAfterExit=yes"
HELPER_UNITS = {
    "container-network.service": f"[Unit]\nBefore={API.name}.service\n[Service]\n{ONESHOT}\nExecStart=container-network",
    "shutdown-stamp.service": f"[Unit]\nAfter=nginx.service\n[Service]\n{ONESHOT}\nExecStop=touch /{SHUTDOWN_STAMP}",
    # Docker also listens at a published port, but DNAT leads all clients past that socket, except those on loopback.
    "published-port.socket": f"[Socket]\nListenStream=0.0.0.0:{API.port}",
}


def host_file(service: Service, tag: str = "", certificate: str = "auto") -> str:
    if service == WORKER:
        return f'[[service]]\nname = "{service.name}"\ncheck = ["/usr/bin/systemctl", "is-active", "{service.name}"]\n'
    text = "".join(f'[[service]]\nname = "{service.name}"\nport = {port}\ncheck = "/health"\n' for port in ports(service))
    if tag:
        return text + f'tags = ["{tag}"]\nwhen_all_fail = "empty"\n'
    return text + f'[[http]]\nnames = ["{service.server_name}"]\nservice = "{service.name}"\ncertificate = "{certificate}"\n'


def ports(service: Service) -> range:
    return range(service.port, service.port + service.per_host)


def units_of(service: Service) -> list[str]:
    """One for each instance on a machine. Each has a directory with its name in /srv."""
    if service.per_host == 1:
        return [service.name]
    return [f"{service.name}@{port}" for port in ports(service)]


def files(applications: list[Service], public_key: str) -> dict[str, str]:
    """By their paths below the root."""
    texts = {
        "usr/local/bin/deploy": DEPLOY,
        "usr/local/bin/container-network": CONTAINER_NETWORK,
        "srv/application.py": Path(__file__).with_name("application.py").read_text(),
        "etc/hivemind-commands.toml": f'[commands]\nallow = ["shellcommand={public_key}"]\n',
        "etc/systemd/system/published-port.service": f"[Service]\nExecStart=/lib/systemd/systemd-socket-proxyd 172.17.0.2:{API.port}\n",
        "etc/nginx/conf.d/drill.conf": NGINX_TRACING,
        "etc/nginx/modules-enabled/drill.conf": f"error_log /{NOTICE_LOG} notice;\n",
    }
    texts |= {f"srv/{unit}/release": "good-0" for service in applications for unit in units_of(service)}
    units = HELPER_UNITS | dict(map(_unit_file, applications))
    texts |= {f"etc/systemd/system/{name}": f"{text}\n[Install]\nWantedBy=multi-user.target\n" for name, text in units.items()}
    return texts


def enabled_units(applications: list[Service]) -> list[str]:
    helpers = list(HELPER_UNITS) if API in applications else []
    return helpers + [unit for service in applications for unit in units_of(service)]


def _unit_file(service: Service) -> tuple[str, str]:
    """Its name and its text."""
    is_template = service.per_host > 1
    port = "%i" if is_template else service.port
    lines = ["[Service]", "WorkingDirectory=/srv/%N", f"ExecStart=/usr/bin/python3 -S /srv/application.py {service.name} {port}"]
    # The event `application-killed` decides when `web` starts again.
    if service != WEB:
        lines.append("Restart=always")
    if service == API:
        lines.append("NetworkNamespacePath=/run/netns/container")
    return f"{service.name}{'@' if is_template else ''}.service", "\n".join(lines)
