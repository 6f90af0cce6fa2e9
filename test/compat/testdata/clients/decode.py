"""Prints the offset and the value of each record before an offset, and continues after a batch that it cannot read."""

import sys

from confluent_kafka import Consumer, TopicPartition


def main(brokers: str, topic: str, end: int) -> None:
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": "unused", "enable.auto.commit": False})
    position = 0
    consumer.assign([TopicPartition(topic, 0, position)])
    while position < end:
        message = consumer.poll(10)
        if message is None or message.error():
            position += 1
            consumer.assign([TopicPartition(topic, 0, position)])
            continue
        offset = message.offset() or 0
        print(offset, (message.value() or b"").hex())
        position = offset + 1
    consumer.close()


main(sys.argv[1], sys.argv[2], int(sys.argv[3]))
