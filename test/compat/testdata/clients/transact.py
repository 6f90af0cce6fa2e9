"""The scenario of TestTransactionalClients for confluent-kafka-python."""
import sys

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

bootstrap, name, count = sys.argv[1], sys.argv[2], int(sys.argv[3])
group_settings = dict(setting.split("=") for setting in sys.argv[4:])
source, target = name + "-in", name + "-out"


def new_producer():
    p = Producer({"bootstrap.servers": bootstrap, "transactional.id": name})
    p.init_transactions()
    return p


def new_consumer(group, topic):
    c = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest",
                  "enable.auto.commit": False, "isolation.level": "read_committed", **group_settings})
    c.subscribe([topic])
    return c


def batches(c):
    left = count
    while left > 0:
        batch = c.consume(min(left, 10), 1)
        for message in batch:
            if message.error():
                raise KafkaException(message.error())
        left -= len(batch)
        if batch:
            yield batch


def begin(p, values):
    p.begin_transaction()
    for i, value in enumerate(values):
        p.produce(target, value, partition=i % 3)
    p.flush()


def send_offset(offset):
    producer.send_offsets_to_transaction([TopicPartition(source, 0, offset)], consumer.consumer_group_metadata())


zombie = new_producer()
begin(zombie, ["zombie"])
producer = new_producer()
try:
    zombie.commit_transaction()
    sys.exit("a fenced producer has committed")
except KafkaException as e:
    if e.args[0].code() != KafkaError._FENCED:
        raise

consumer = new_consumer(name, source)
for batch in batches(consumer):
    begin(producer, [message.value() for message in batch])
    send_offset(batch[-1].offset() + 1)
    producer.commit_transaction()
    begin(producer, ["aborted"] * 3)
    send_offset(1)
    producer.abort_transaction()
consumer.close()

reader = new_consumer(name + "-reader", target)
for batch in batches(reader):
    for message in batch:
        print(message.value().decode())
reader.close()
