"""Prints key=value of every record of a topic's partition 0, from its beginning to its current end."""

import sys

from kafka import KafkaConsumer, TopicPartition

bootstrap, topic = sys.argv[1:]
partition = TopicPartition(topic, 0)
consumer = KafkaConsumer(bootstrap_servers=bootstrap.split(","), enable_auto_commit=False)
consumer.assign([partition])
consumer.seek_to_beginning(partition)
end = consumer.end_offsets([partition])[partition]
position = 0
while position < end:
    for record in consumer.poll(timeout_ms=1000).get(partition, []):
        print(f"{record.key.decode()}={record.value.decode()}")
    position = consumer.position(partition)  # it is known after a poll
