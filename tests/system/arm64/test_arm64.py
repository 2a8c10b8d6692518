"""The release in dist/arm64 runs under qemu-user, beside the x86-64 release in dist."""

import json
import shlex
import tarfile
from pathlib import Path

import pytest

from harness import Cluster, Node, run, until
from harness.disk import Files
from harness.dns_client import lookup_over_udp

DIST = Path("dist").absolute()
ELF_MACHINE_AARCH64 = 183
# Enough for a region to write files of records beside its log.
EVENTS = [f"{number:04} " * 8_000 for number in range(300)]


def only_file(directory, pattern):
    (file,) = directory.glob(pattern)
    return file


def unpack(release, destination):
    run("tar", "-C", destination, "-xf", only_file(release, "*.tar.gz"))
    return destination / "bin"


@pytest.fixture(scope="module")
def amd64(tmp_path_factory):
    return unpack(DIST, tmp_path_factory.mktemp("amd64"))


@pytest.fixture(scope="module", params=[4096, 65536])
def arm64(request, tmp_path_factory):
    """A directory with scripts that run the arm64 binaries with one page size."""
    directory = tmp_path_factory.mktemp("arm64")
    emulator = ["qemu-aarch64", "-p", str(request.param)]
    assert page_size_in(emulator, directory) == request.param, "this version of QEMU ignores -p; use that of Debian 12"
    for binary in unpack(DIST / "arm64", directory).iterdir():
        script = directory / binary.name
        script.write_text(f'#!/bin/sh\nexec {shlex.join([*emulator, str(binary)])} "$@"\n')
        script.chmod(0o755)
    return directory


def page_size_in(emulator, directory):
    source = '#include <stdio.h>\n#include <unistd.h>\nint main(void) { printf("%d", getpagesize()); }'
    run("aarch64-linux-gnu-gcc", "-static", "-xc", "-o", directory / "page-size", "-", input=source)
    return int(run(*emulator, directory / "page-size"))


def store_data(node):
    until(lambda: node.hivemind("kv", "set", "colour", "green") is not None)
    node.hivemind("stream", "create", "orders")
    for event in EVENTS:
        node.write("orders", [("new", event)])


def assert_has_data(node):
    assert until(lambda: node.hivemind("kv", "get", "colour")) == "green"
    assert node.texts("orders") == EVENTS


def test_the_archive_the_package_and_the_image_have_the_same_arm64_binary(tmp_path):
    release = DIST / "arm64"
    run("sha256sum", "--check", "SHA256SUMS", cwd=release)
    binary = (unpack(release, tmp_path) / "hivemind").read_bytes()
    assert int.from_bytes(binary[18:20], "little") == ELF_MACHINE_AARCH64

    package = only_file(release, "*_arm64.deb")
    assert run("dpkg-deb", "--field", package, "Architecture") == "arm64\n"
    run("dpkg-deb", "--extract", package, tmp_path / "package")
    assert (tmp_path / "package/usr/bin/hivemind").read_bytes() == binary

    with tarfile.open(only_file(release, "*-arm64.oci.tar")) as image:
        (manifest,) = json.load(image.extractfile("manifest.json"))
        assert json.load(image.extractfile(manifest["Config"]))["architecture"] == "arm64"
        with tarfile.open(fileobj=image.extractfile(manifest["Layers"][0])) as layer:
            assert layer.extractfile("usr/bin/hivemind").read() == binary


def test_it_serves_dns_from_host_files(arm64):
    with Cluster() as cluster:
        node = Node(cluster, "edge", programs=arm64)
        node.roles = ["host", "dns_processor"]
        node.publish("host", 'addresses = ["127.0.0.7"]\n')
        cluster.bootstrap([node])
        node.publish("web", '[[service]]\nname = "web"\nport = 8080\n')

        assert until(lambda: node.addresses_of("web.service.hive")) == {"127.0.0.7"}
        reply = lookup_over_udp("127.0.0.1", node.ports.dns, "web.service.hive", timeout=30)
        assert [record.data for record in reply.answers] == ["127.0.0.7"]


def test_it_votes_and_leads_beside_two_amd64_voters(amd64, arm64):
    with Cluster() as cluster:
        first = Node(cluster, "first", programs=amd64)
        second = Node(cluster, "second", programs=amd64)
        edge = Node(cluster, "edge", programs=arm64)
        cluster.bootstrap([first, second, edge])
        store_data(first)

        # Now both Raft groups need the vote of the arm64 node.
        with second.stopped(is_crash=True):
            cluster.write_to_logs()

        until(cluster.is_healthy)
        cluster.make_region_leader(edge)
        cluster.write_to_logs()
        assert_has_data(edge)
        until(cluster.has_equal_copies)


def test_it_opens_the_data_directory_of_an_amd64_voter(amd64, arm64):
    with Cluster() as cluster:
        # A sole voter cannot fetch what it fails to read.
        node = Node(cluster, "first", programs=amd64)
        cluster.bootstrap([node])
        store_data(node)
        until(lambda: node.disk.paths(Files.RECORDS))

        with node.stopped(is_crash=True):
            node.programs = arm64
        assert_has_data(node)
        node.hivemind("kv", "set", "writer", "arm64")

        with node.stopped():
            node.programs = amd64
        assert_has_data(node)
        assert node.hivemind("kv", "get", "writer") == "arm64"


def test_it_restores_an_encrypted_backup_of_an_amd64_voter(amd64, arm64, tmp_path):
    backup = tmp_path / "cluster.backup.age"
    identity = tmp_path / "identity"
    recipients = tmp_path / "recipients"
    run("age-keygen", "-o", identity)
    recipients.write_text(run("age-keygen", "-y", identity))
    with Cluster() as cluster:
        cluster.bootstrap([Node(cluster, "first", programs=amd64)])
        store_data(cluster.founder)
        cluster.founder.hivemind("backup", "--recipients-file", recipients, backup)

    with Cluster() as cluster:
        node = Node(cluster, "edge", programs=arm64)
        node.hivemind("backup", "verify", backup, "--identity-file", identity)
        options = ["--name", node.name, "--data-dir", node.data, "--set=http.anonymous=write"]
        options += ["--listen", f"127.0.0.1:{node.ports.peer}", "--http-listen", f"127.0.0.1:{node.ports.http}"]
        node.hivemind("restore", backup, "--identity-file", identity, "--without-key", "--new-ca", "--yes", *options)
        node.start()
        assert_has_data(node)
