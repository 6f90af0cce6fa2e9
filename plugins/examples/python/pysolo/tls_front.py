"""A TLS proxy in front of gRPC's socket.

The broker's certificate uses P-521, and the BoringSSL inside PyPI's grpcio does not offer
ecdsa_secp521r1_sha512 when it requests a client certificate (as of 1.85; not configurable).
Python's own ssl module, on OpenSSL, does. So TLS is terminated here, and the bytes are forwarded to
a socket in the same directory, which only this user can access.
"""

import asyncio
import os
import ssl
import tempfile
import threading

_BUFFER = 256 << 10


def context(certificate_pem, key_pem, client_pem):
    """Returns a TLS 1.2 and 1.3 context for HTTP/2 that trusts only the client's certificate."""
    ctx = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    ctx.verify_mode = ssl.CERT_REQUIRED
    ctx.load_verify_locations(cadata=client_pem)
    ctx.set_alpn_protocols(["h2"])
    with tempfile.NamedTemporaryFile() as f:  # the ssl module loads keys only from files
        f.write(key_pem + certificate_pem)
        f.flush()
        ctx.load_cert_chain(f.name)
    return ctx


def start(path, inner, ctx):
    """Starts listening on path and returns; connections are forwarded to inner."""
    listening = threading.Event()
    threading.Thread(target=lambda: asyncio.run(_serve(path, inner, ctx, listening)), name="tls", daemon=True).start()
    listening.wait()


async def _serve(path, inner, ctx, listening):
    async def connected(reader, writer):
        try:
            back = await asyncio.open_unix_connection(inner, limit=_BUFFER)
        except OSError:
            return writer.close()
        await asyncio.gather(_pump(reader, back[1]), _pump(back[0], writer))

    server = await asyncio.start_unix_server(connected, path, ssl=ctx, limit=_BUFFER)
    os.chmod(path, 0o600)
    listening.set()
    await server.serve_forever()


async def _pump(reader, writer):
    """Copies until one side closes, blocking on a slow reader."""
    try:
        while data := await reader.read(_BUFFER):
            writer.write(data)
            await writer.drain()
    except (OSError, ssl.SSLError):
        pass  # treated as a normal close
    finally:
        writer.close()
