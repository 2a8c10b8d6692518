"""Each machine is a voter, a DNS server and a proxy, and runs each kind of application."""

from dataclasses import replace

from ..layout import Host, Layout, Service, Site

SITE = Site("the office")
NAMES = ("eu1", "eu2", "eu3")

WEB = Service("web", 8080, NAMES, "www.example.org")
#: It redirects each request to HTTPS unless the proxy has sent `X-Forwarded-Proto: https`, as Django does.
SHOP = Service("shop", 8081, NAMES, "shop.example.org")
#: It has its own network namespace and a published port, as a container does.
API = Service("api", 8082, NAMES, "api.example.org")
#: It has no slow requests, so its rollouts are short.
BLOG = Service("blog", 8084, NAMES, "blog.example.org")
#: Its instances have the tag `primary` or `replica`, as with Patroni.
DATABASE = Service("db", 8083, NAMES)
#: For clients, a tag is a service of its own. Replicas reject requests for this path.
PRIMARY = Service("primary.db", DATABASE.port, NAMES, path="/primary/")
#: It has a script check, and no port. It has no users either, so it is in no layout.
WORKER = Service("jobs", 0, NAMES)

ROUTED = [WEB, SHOP, API, BLOG]
APPLICATIONS = [*ROUTED, DATABASE]
README = Layout([Host(name, SITE, is_voter=True, is_proxy=True, is_dns_server=True) for name in NAMES], [*APPLICATIONS, PRIMARY])

#: Two instances of a systemd template unit.
PAIR = Service("web", 8081, NAMES[:1], WEB.server_name, per_host=2)
SINGLE = replace(BLOG, hosts=NAMES[:1])
ONE_MACHINE = Layout([README.hosts[NAMES[0]]], [PAIR, SINGLE])

#: The same on each of the three machines.
SIX = replace(PAIR, hosts=NAMES)
SIX_INSTANCES = Layout(list(README.hosts.values()), [SIX])


def routed(layout: Layout) -> list[Service]:
    return [service for service in layout.services.values() if service.server_name]
