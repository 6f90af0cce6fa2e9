"""Runs the login attempts from clients_test.go with librdkafka."""
import sys
import time
from pathlib import Path

from confluent_kafka import Producer


def attempt(address, mechanism, folder, value, seconds):
    errors = []
    settings = {"bootstrap.servers": address, "ssl.ca.location": folder + "/ca.pem", "error_cb": errors.append}
    if mechanism == "certificate":
        settings |= {"security.protocol": "SSL", "ssl.certificate.location": folder + "/client.pem", "ssl.key.location": folder + "/client.key"}
    else:
        settings |= {"security.protocol": "SASL_SSL", "sasl.mechanism": mechanism}
        if mechanism == "OAUTHBEARER":
            settings["oauth_cb"] = lambda _: (Path(folder, "token").read_text(), time.time() + 3600)
        else:
            settings |= {"sasl.username": "alice", "sasl.password": Path(folder, "password").read_text()}
    producer = Producer(settings)
    end = time.monotonic() + int(seconds)
    while True:
        for partition in range(3):
            producer.produce("orders", value, partition=partition, on_delivery=lambda e, _: e and errors.append(e))
        while producer.flush(0.02) and not errors:
            pass
        if errors or time.monotonic() >= end:
            return repr(errors[0]) if errors else "ok"
        time.sleep(0.05)


for line in sys.stdin:
    began = time.monotonic()
    result = attempt(*line.split("\t"))
    print(int(1000 * (time.monotonic() - began)), result)
