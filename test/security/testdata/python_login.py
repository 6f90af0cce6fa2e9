"""Runs the login attempts from clients_test.go with kafka-python."""
import logging.handlers
import sys
import time
from pathlib import Path

from kafka import KafkaProducer, __version__

if __version__.startswith("2."):
    from kafka.sasl.oauth import AbstractTokenProvider
    BOOTSTRAP_TIMEOUT = "api_version_auto_timeout_ms"
else:
    from kafka.net import KafkaConnectionManager, NetworkSelector
    from kafka.net.sasl.oauth import AbstractTokenProvider
    BOOTSTRAP_TIMEOUT = "bootstrap_timeout_ms"

CONNECT_FIRST = "--connect-first" in sys.argv


class Token(AbstractTokenProvider):
    def __init__(self, folder):
        self.path = Path(folder, "token")

    def token(self):
        return self.path.read_text()


def connect(**settings):
    """Opens one connection with kafka.net (3.0), the only API that raises authentication errors."""
    net = NetworkSelector()
    manager = KafkaConnectionManager(net, **settings)

    async def log_in():
        await manager.get_connection(manager.cluster.bootstrap_brokers()[0].node_id)

    try:
        net.run(log_in)
    finally:
        manager.close()
        net.close()


def attempt(address, mechanism, folder, value, seconds):
    if mechanism == "certificate":
        settings = dict(security_protocol="SSL", ssl_certfile=folder + "/client.pem", ssl_keyfile=folder + "/client.key")
    else:
        settings = dict(security_protocol="SASL_SSL", sasl_mechanism=mechanism, sasl_oauth_token_provider=Token(folder),
                        sasl_plain_username="alice", sasl_plain_password=Path(folder, "password").read_text())
    settings |= dict(bootstrap_servers=address, ssl_cafile=folder + "/ca.pem")
    if CONNECT_FIRST:
        connect(**settings)
    timeout_ms = 5000 if value.endswith("/wrong") else 60000  # a failed login waits for the full timeout
    settings[BOOTSTRAP_TIMEOUT] = timeout_ms
    producer = KafkaProducer(acks="all", max_block_ms=timeout_ms, **settings)
    try:
        end = time.monotonic() + int(seconds)
        while True:
            for partition in range(3):
                producer.send("orders", value.encode(), partition=partition).get()
            if time.monotonic() >= end:
                return
            time.sleep(0.05)
    finally:
        producer.close()


# The producer logs an authentication error and retries until its own timeout.
# Its failures are therefore timed by the first log line.
log = logging.handlers.BufferingHandler(10000)
log.setLevel(logging.ERROR)
logging.getLogger("kafka").addHandler(log)
for line in sys.stdin:
    log.flush()
    began = time.time()
    try:
        attempt(*line.split("\t"))
        result, ended = "ok", time.time()
    except Exception as e:
        result = f"raised {e!r}, logged {[r.getMessage() for r in log.buffer[:3]]}"
        ended = log.buffer[0].created if log.buffer and not CONNECT_FIRST else time.time()
    print(int(1000 * (ended - began)), result)
