"""Produces and consumes with librdkafka's default timeouts until it is killed; see program in program_test.go."""

import base64
import functools
import itertools
import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

PARTITIONS = 3


def report(*words: object) -> None:
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def number_of(message: Message) -> int:
    return int((message.value() or b"").split()[0])


def delivered(sent: int, error: KafkaError | None, message: Message) -> None:
    if error:
        report("failed to produce:", error)
    else:
        offset = -1 if message.offset() is None else message.offset()
        report("acked", message.topic(), message.partition(), offset, number_of(message), sent)


def produce(brokers: str, topic: str, rate: int, padding: int) -> None:
    producer = Producer({"bootstrap.servers": brokers, "enable.idempotence": True})
    for number in itertools.count():
        value = b"%d %s" % (number, base64.b64encode(os.urandom(padding)))
        on_delivery = functools.partial(delivered, time.time_ns() // 1_000_000)
        producer.produce(topic, value, partition=number % PARTITIONS, on_delivery=on_delivery)
        time.sleep(1 / rate)
        producer.poll(0)


def consume(brokers: str, group: str, topic: str) -> None:
    consumer = Consumer(
        {"bootstrap.servers": brokers, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    )
    consumer.subscribe([topic])
    while True:
        messages = consumer.consume(1000, 0.3)
        for message in messages:
            if message.error():
                print(group, message.error(), file=sys.stderr)
            else:
                report("read", topic, message.partition(), message.offset(), number_of(message))
        try:
            for partition in consumer.commit(asynchronous=False) if messages else []:
                if not partition.error and partition.offset >= 0:
                    report("committed", group, partition.partition, partition.offset)
        except KafkaException as error:  # the next commit covers these records
            print(group, error, file=sys.stderr)


def main() -> None:
    brokers, rate, padding, *pairs = sys.argv[1:]
    topics = dict(pair.split("=") for pair in pairs)
    threading.excepthook = lambda failure: report("failed:", repr(failure.exc_value))
    for topic in set(topics.values()):
        threading.Thread(target=produce, args=(brokers, topic, int(rate), int(padding))).start()
    for group, topic in topics.items():
        threading.Thread(target=consume, args=(brokers, group, topic)).start()


main()
