"""A voter loses only writes of a region, so the event log proves no fork."""

import shutil

from harness import Cluster, Node, paused, until


def test_a_cached_table_that_is_ahead_of_its_region_is_a_critical_problem():
    with Cluster() as cluster:
        voter = Node(cluster, "voter")
        host = Node(cluster, "host")
        cluster.bootstrap([voter])
        cluster.admit(host)
        until(lambda: voter.request("PUT", "/api/v1/kv/colour", b"kept"))
        with paused(voter.program.process):
            snapshot = shutil.copytree(voter.data, voter.folder / "snapshot", ignore=shutil.ignore_patterns("*.sock"))
        voter.request("PUT", "/api/v1/kv/colour", b"lost")

        def is_cached():
            host.request("GET", "/api/v1/kv/colour?consistency=local")
            return host.metric("table_copy_bytes") > 0

        until(is_cached)
        with voter.stopped(is_crash=True):
            shutil.rmtree(voter.data)
            snapshot.rename(voter.data)

        [fork] = until(lambda: [cause for cause in voter.api("problems")["causes"] if cause["id"] == "cluster/history-fork"])
        assert fork["severity"] == "critical" and "region global" in fork["message"]
