"""grpc_calls.py CERTIFICATE NAME:PORT...: serves gRPC at 127.0.1.2:9010, and calls itself through proxies. It needs Debian's Python."""

import queue
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc  # type: ignore[import-untyped]

TIMEOUT = 60


def echo(messages: Iterator[bytes], context: grpc.ServicerContext) -> Iterator[bytes]:
    metadata = dict(context.invocation_metadata())
    with_underscores = [(name, value) for name, value in metadata.items() if "_" in name]
    context.set_trailing_metadata([("client", metadata["x-forwarded-for"]), ("scheme", metadata["x-forwarded-proto"]), *with_underscores])
    for message in messages:
        if message == b"fail":
            context.abort(grpc.StatusCode.NOT_FOUND, "no such cart")
        yield message


def check(channel: grpc.Channel) -> None:
    for _ in range(8):
        assert channel.unary_unary("/shop.Cart/Echo")(b"one", TIMEOUT) == b"one"

    # Each answer arrives before the next message is sent. Together, they exceed `max_upload`.
    outgoing: queue.Queue[bytes | None] = queue.Queue()
    metadata = [("tenant_id", "7"), ("x_forwarded_for", "192.0.2.7"), ("x-forwarded_proto", "http")]
    call = channel.stream_stream("/shop.Cart/Echo")(iter(outgoing.get, None), TIMEOUT, metadata)
    for message in (b"small", bytes(600_000), bytes(600_000)):
        outgoing.put(message)
        assert next(call) == message
    outgoing.put(None)
    assert list(call) == []
    assert dict(call.trailing_metadata()) == {"client": "127.0.0.1", "scheme": "https", "tenant_id": "7"}

    failed = channel.unary_unary("/shop.Cart/Echo").future(b"fail", TIMEOUT)
    assert (failed.code(), failed.details()) == (grpc.StatusCode.NOT_FOUND, "no such cart")


def main() -> None:
    handler = grpc.method_handlers_generic_handler("shop.Cart", {"Echo": grpc.stream_stream_rpc_method_handler(echo)})
    server = grpc.server(ThreadPoolExecutor(4), [handler])
    server.add_insecure_port("127.0.1.2:9010")
    server.start()
    credentials = grpc.ssl_channel_credentials(Path(sys.argv[1]).read_bytes())
    for target in sys.argv[2:]:
        name, port = target.split(":")
        options = [("grpc.ssl_target_name_override", name), ("grpc.enable_http_proxy", 0)]
        with grpc.secure_channel(f"127.0.0.1:{port}", credentials, options) as channel:
            check(channel)
        print(target)
    server.stop(None)


if __name__ == "__main__":
    main()
