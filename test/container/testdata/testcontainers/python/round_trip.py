"""Starts the image with the Testcontainers module, produces a record, and prints what a group consumes."""

from confluent_kafka import Consumer, Producer
from testcontainers.community.kafka import KafkaContainer, kafka_config

PATIENCE = 180  # seconds


def round_trip(servers: str) -> None:
    producer = Producer({"bootstrap.servers": servers})
    producer.produce("orders", b"hello")
    if producer.flush(PATIENCE):
        raise TimeoutError("the record was not acknowledged")
    consumer = Consumer({"bootstrap.servers": servers, "group.id": "shop", "auto.offset.reset": "earliest"})
    try:
        consumer.subscribe(["orders"])
        message = consumer.poll(PATIENCE)
        if message is None:
            raise TimeoutError("no record arrived")
        if message.error():
            raise RuntimeError(message.error())
        print("consumed", (message.value() or b"").decode())
    finally:
        consumer.close()


def main() -> None:
    with KafkaContainer("quorate:latest") as kafka:
        round_trip(kafka.get_bootstrap_server())

    kafka_config.limit_broker_to_first_host = True  # adds cut to the start script
    with KafkaContainer("quorate:7.0.0").with_kraft() as kafka:
        round_trip(kafka.get_bootstrap_server())


if __name__ == "__main__":
    main()
