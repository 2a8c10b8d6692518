"""Settings that the guides give for other programs, with Debian's packages of these programs, and with systemd."""

import re
import shlex
from base64 import b64decode, b64encode
from pathlib import Path

from harness.manual import blocks_of, commands_of
from reader import Reader

TEMPLATES = "docs/guides/templates.md"
#: Two instances, and a site that uses the rendered upstream.
NGINX_SITES = """
server { listen 9001; return 200 "port 9001"; }
server { listen 9002; return 200 "port 9002"; }
server { listen 8001; location / { proxy_pass http://cluster_web; } }
"""
HAPROXY_FRONTEND = """
frontend web
    bind :8002
    default_backend hivemind_web
"""
SHOP_UNIT = """
[Service]
Type=oneshot
EnvironmentFile=/etc/shop.env
ExecStart=env -0
StandardOutput=truncate:/run/shop-environment
"""


def append(reader: Reader, path: str, text: str) -> None:
    reader.sh("eu1", f"printf %s {shlex.quote(text)} >> {path}")


def block_with(language: str, text: str) -> str:
    [block] = [block for block in blocks_of(TEMPLATES, language) if text in block]
    return block


def test_templates_reload_the_units_of_nginx_and_haproxy() -> None:
    with Reader() as reader:
        reader.cluster("eu1")
        reader.sh("eu1", "hivemind service create web --port 9001")

        append(reader, "/etc/hivemind/upstreams.j2", block_with("jinja", "upstream cluster_"))
        append(reader, "/etc/systemd/system/hivemind-upstreams.service", block_with("ini", "[Unit]"))
        reader.sh("eu1", "systemctl enable --now hivemind-upstreams")
        reader.wait("eu1", "cat /etc/nginx/conf.d/upstreams.conf", ":9001")
        append(reader, "/etc/nginx/sites-enabled/web", NGINX_SITES)
        reader.sh("eu1", "systemctl start nginx")

        append(reader, "/etc/hivemind/backends.j2", block_with("jinja", "backend hivemind_"))
        append(reader, "/etc/default/haproxy", block_with("ini", "EXTRAOPTS"))
        append(reader, "/etc/haproxy/haproxy.cfg", HAPROXY_FRONTEND)
        [watch] = [command.line for command in commands_of(TEMPLATES) if "reload haproxy" in command.line]
        reader.sh("eu1", f"{watch} &> log &")
        reader.wait("eu1", "cat /etc/haproxy/backends.cfg", ":9001")
        reader.sh("eu1", "systemctl start haproxy")

        for port in [9001, 9002]:
            reader.sh("eu1", f"hivemind service create web --port {port}")
            for proxy in [8001, 8002]:
                reader.wait("eu1", f"curl --silent http://127.0.0.1:{proxy}/", f"port {port}")


def test_an_environment_file_gives_each_text_unchanged_to_a_unit_and_a_shell() -> None:
    values = {
        "ASCII": "".join(map(chr, range(1, 128))),
        "EMPTY": "",
        "LINES": "  a\\\nb\r\n# c\n; d\nE=f\n\n ",
        "SECRET": "pa$$word ${HOME} `id` \"double\" 'single' %h \\n \\",
        "UNICODE": "pässwörd 密码 🔑 \ufeff\u2028",
    }
    with Reader() as reader:
        reader.cluster("eu1", hosts=["web1"])
        key = reader.sh("eu1", "hivemind signing-key 2> /dev/null").strip()
        files = {
            "/etc/hivemind-commands.toml": f'[commands]\nallow = ["shellcommand={key}"]\n',
            "/etc/systemd/system/shop.service": SHOP_UNIT,
            "/etc/hivemind/env.j2": block_with("jinja", "env_quote"),
            "/etc/hivemind/hosts.d/web.toml": '[[service]]\nname = "web"\nport = 9001\ncheck = ["/bin/true"]\n',
        }
        for host in ["eu1", "web1"]:
            for path, text in files.items():
                reader.sh(host, f"printf %s {shlex.quote(text)} >> {path}")
            reader.sh(host, "systemctl enable --now hivemind-commands.socket")
        for name, value in values.items():
            reader.sh("eu1", f"echo '{b64encode(value.encode()).decode()}' | base64 -d | hivemind kv set shop/env/{name} -")
        reader.wait("eu1", """hivemind services --json | jq -e '[.services[].status] == ["passing", "passing"]'""")

        [rollout] = [command.line for command in commands_of(TEMPLATES) if "--rollout" in command.line]
        reader.sh("eu1", rollout)
        for printed in ["cat /run/shop-environment", "sh -ac '. /etc/shop.env; env -0'"]:
            variables = b64decode(reader.sh("web1", f"{printed} | base64")).decode().split("\0")
            assert {f"{name}={value}" for name, value in values.items()} <= set(variables), printed


def test_each_listed_sender_of_syslog_reaches_the_stream() -> None:
    page = Path("docs/guides/logs.md")
    table = page.read_text().partition("| sender | setting |")[2].partition("\n\n")[0]
    settings = dict(re.findall(r"^\| (\w+) \| `(.+?)`", table, re.MULTILINE))
    with Reader() as reader:
        reader.cluster("eu1")
        append(reader, "/etc/hivemind/conf.d/syslog.toml", blocks_of(page, "toml")[0])
        reader.sh("eu1", "systemctl restart hivemind")
        reader.wait("eu1", "ss --udp --listening --numeric", ":5514")

        append(reader, "/etc/nginx/conf.d/syslog.conf", settings.pop("nginx"))
        reader.sh("eu1", "systemctl start nginx; curl --silent http://127.0.0.1/from-nginx")
        reader.wait("eu1", "hivemind logs --program nginx", "GET /from-nginx")

        reader.sh("eu1", "apt-get -y install --no-install-recommends rsyslog")
        append(reader, "/etc/rsyslog.d/hivemind.conf", settings.pop("rsyslog") + "\n")
        reader.sh("eu1", "systemctl restart rsyslog; logger --tag shop from-rsyslog")
        reader.wait("eu1", "hivemind logs --program shop", "from-rsyslog")
    assert not settings, "try each sender of the table"
