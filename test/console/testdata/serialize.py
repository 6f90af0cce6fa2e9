"""Writes a record with each of confluent-kafka's serializers. Each schema refers to another.

Usage: serialize.py BOOTSTRAP REGISTRY USER PASSWORD TOPIC
"""

import json
import sys
from datetime import UTC, datetime
from decimal import Decimal
from typing import cast

from confluent_kafka import KafkaError, KafkaException, Message, Producer
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format, timestamp_pb2

PLACED = datetime(2026, 1, 31, 9, 30, tzinfo=UTC)

AVRO_ADDRESS = {"type": "record", "name": "shop.Address", "fields": [{"name": "city", "type": "string"}]}
AVRO_ORDER = {
    "type": "record",
    "name": "shop.Order",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "ship_to", "type": "shop.Address"},
        {"name": "total", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
        {"name": "placed", "type": {"type": "long", "logicalType": "timestamp-millis"}},
        {"name": "note", "type": ["null", "string"]},
    ],
}

PROTO_ADDRESS = """
name: "shop/address.proto" package: "shop" syntax: "proto3"
message_type { name: "Address" field { name: "city" number: 1 type: TYPE_STRING } }
"""
PROTO_ORDER = """
name: "shop/order.proto" package: "shop" syntax: "proto3"
dependency: "shop/address.proto" dependency: "google/protobuf/timestamp.proto"
message_type { name: "Cart" }
message_type {
  name: "Order"
  field { name: "id" number: 1 type: TYPE_INT64 }
  field { name: "ship_to" number: 2 type: TYPE_MESSAGE type_name: ".shop.Address" }
  field { name: "placed" number: 3 type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" }
}
"""

JSON_ADDRESS = {"type": "object", "properties": {"city": {"type": "string"}}}
JSON_ORDER = {"title": "Order", "type": "object", "properties": {"ship_to": {"$ref": "address.json"}}}


def referring(registry: SchemaRegistryClient, kind: str, schema: object, name: str, referenced: object) -> Schema:
    subject = f"address-{kind}"
    registry.register_schema(subject, Schema(json.dumps(referenced), kind))
    return Schema(json.dumps(schema), kind, [SchemaReference(name, subject, 1)])


def avro(registry: SchemaRegistryClient, ctx: SerializationContext, conf: dict[str, object]) -> bytes:
    schema = referring(registry, "AVRO", AVRO_ORDER, "shop.Address", AVRO_ADDRESS)
    order = {"id": 2**53 + 1, "ship_to": {"city": "Köln"}, "total": Decimal("19.90"), "placed": PLACED, "note": None}
    return cast(bytes, AvroSerializer(registry, schema, conf=conf)(order, ctx))


def protobuf(registry: SchemaRegistryClient, ctx: SerializationContext) -> bytes:
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(timestamp_pb2.DESCRIPTOR.serialized_pb)
    for text in (PROTO_ADDRESS, PROTO_ORDER):
        pool.AddSerializedFile(text_format.Parse(text, descriptor_pb2.FileDescriptorProto()).SerializeToString())
    order_type = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))
    fields = f'id: 2 ship_to {{ city: "Lagos" }} placed {{ seconds: {int(PLACED.timestamp())} }}'
    return cast(bytes, ProtobufSerializer(order_type, registry)(text_format.Parse(fields, order_type()), ctx))


def json_schema(registry: SchemaRegistryClient, ctx: SerializationContext) -> bytes:
    schema = referring(registry, "JSON", JSON_ORDER, "address.json", JSON_ADDRESS)
    return cast(bytes, JSONSerializer(schema, registry)({"id": 3, "ship_to": {"city": "Osaka"}}, ctx))


def check(error: KafkaError | None, _: Message) -> None:
    if error is not None:
        raise KafkaException(error)


def main(bootstrap: str, url: str, user: str, password: str, topic: str) -> None:
    registry = SchemaRegistryClient({"url": url, "basic.auth.user.info": f"{user}:{password}"})
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": user}
    in_order = {"enable.idempotence": True}
    producer = Producer({"bootstrap.servers": bootstrap, "sasl.password": password, **login, **in_order})
    value = SerializationContext(topic, MessageField.VALUE)
    key = AvroSerializer(registry, '"string"')("order-1", SerializationContext(topic, MessageField.KEY))
    producer.produce(topic, avro(registry, value, {}), key, on_delivery=check)
    producer.produce(topic, protobuf(registry, value), (2).to_bytes(8), on_delivery=check)
    producer.produce(topic, json_schema(registry, value), b"order-3", on_delivery=check)

    in_header = SerializationContext(topic, MessageField.VALUE, [])
    payload = avro(registry, in_header, {"schema.id.serializer": header_schema_id_serializer})
    producer.produce(topic, payload, headers=in_header.headers, on_delivery=check)
    producer.flush()


if __name__ == "__main__":
    main(*sys.argv[1:])
