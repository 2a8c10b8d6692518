"""Since version 3.13, Python checks certificates strictly by default."""

import asyncio
from pathlib import Path

import pytest
from hivemind_client import AsyncClient, Client, Unreachable

from harness import Cluster, Node, Router


def test_a_client_on_another_machine_accepts_the_default_certificate_only_with_its_ca(tmp_path: Path) -> None:
    router = Router("192.0.2")
    with Cluster() as cluster:
        node = Node(cluster, "eu1", router.add_machine())
        address = f"{node.address}:{node.ports.http}"
        node.settings["http.listen"] = address
        cluster.bootstrap([node])
        credential = node.hivemind("credential", "create", "shop", "--grant", "write global/kv")
        (tmp_path / "ca.pem").write_text(node.hivemind("ca"))

        with router.add_machine().entered():
            with Client(f"https://{address}", credential=credential, ca_file=tmp_path / "ca.pem") as client:
                client.put("colour", "green")
                client.put("colour", "blue")
            assert asyncio.run(AsyncClient(f"https://{address}", credential=credential, ca_file=tmp_path / "ca.pem").get("colour"))
            with pytest.raises(Unreachable, match="CERTIFICATE_VERIFY"):
                asyncio.run(AsyncClient(f"https://{address}", credential=credential).get("colour"))
            with Client(f"https://{address}", credential=credential) as client, pytest.raises(Unreachable, match="CERTIFICATE_VERIFY"):
                client.put("colour", "red")
        assert node.request("GET", "/api/v1/kv/colour") == "blue"
