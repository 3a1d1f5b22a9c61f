"""Writes records with confluent-kafka's three serializers. It needs that package, and works with any schema registry.

    serializers.py BROKERS REGISTRY_URL USER:PASSWORD
"""
import decimal
import json
import subprocess
import sys
import tempfile
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, timestamp_pb2  # noqa: F401

ADDRESS = {"type": "record", "name": "Address", "namespace": "shop", "fields": [{"name": "city", "type": "string"}]}
PAYMENT = {"type": "record", "name": "Payment", "namespace": "shop", "fields": [
    {"name": "id", "type": "long"},
    {"name": "amount", "type": {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}},
    {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["OPEN", "PAID"]}},
    {"name": "address", "type": ["null", "shop.Address"]},
    {"name": "rates", "type": {"type": "map", "values": "double"}},
    {"name": "tags", "type": {"type": "array", "items": "string"}}]}
PROTO_FILES = {
    "shop/item.proto": 'syntax = "proto3"; package shop; message Item { string sku = 1; int32 count = 2; }',
    "shop/order.proto": """syntax = "proto3"; package shop; import "shop/item.proto"; import "google/protobuf/timestamp.proto";
        message Other { bool unused = 1; }
        message Orders { message Order { string order_id = 1; repeated Item items = 2; google.protobuf.Timestamp placed = 3; } }""",
}


def order_class():
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "shop").mkdir()
        for name, text in PROTO_FILES.items():
            Path(directory, name).write_text(text, encoding="utf-8")
        subprocess.run(["protoc", "-I.", "-I/usr/include", "-oall", *PROTO_FILES], cwd=directory, check=True)
        for file in descriptor_pb2.FileDescriptorSet.FromString(Path(directory, "all").read_bytes()).file:
            descriptor_pool.Default().Add(file)
    return message_factory.GetMessageClass(descriptor_pool.Default().FindMessageTypeByName("shop.Orders.Order"))


def main(brokers, url, login):
    registry = SchemaRegistryClient({"url": url, "basic.auth.user.info": login})
    producer = Producer({"bootstrap.servers": brokers})
    by_topic = {"subject.name.strategy.type": "TOPIC"}

    def send(topic, serializer, value, key=None):
        headers = []
        data = serializer(value, SerializationContext(topic, MessageField.VALUE, headers))
        key = key and AvroSerializer(registry, '"string"', conf=by_topic)(key, SerializationContext(topic, MessageField.KEY))
        producer.produce(topic, data, key, headers=headers)

    registry.register_schema("shop-address", Schema(json.dumps(ADDRESS), "AVRO"))
    payment = Schema(json.dumps(PAYMENT), "AVRO", [SchemaReference("shop.Address", "shop-address", 1)])
    avro = AvroSerializer(registry, payment, conf=by_topic)
    send("avro", avro, {"id": 2**62 + 1, "amount": decimal.Decimal("-12345678901234567890.05"), "state": "PAID",
                        "address": {"city": "Zürich"}, "rates": {"vat": 0.08125}, "tags": ["a\nb"]}, key="customer-7")
    send("avro", avro, {"id": 2, "amount": decimal.Decimal("0.5"), "state": "OPEN", "address": None, "rates": {}, "tags": []})
    order = order_class()
    protobuf = ProtobufSerializer(order, registry, by_topic)
    send("protobuf", protobuf, order(order_id="o-1", items=[{"sku": "pear", "count": 4711}], placed={"seconds": 86400}))
    send("protobuf", protobuf, order(order_id="o-2"))
    visit = json.dumps({"title": "Visit", "type": "object"})
    for page in "/cart", "/home":
        send("json", JSONSerializer(visit, registry, conf=by_topic), {"page": page, "n": 1})
    # Not every registry has GUIDs.
    if registry.register_schema_full_response("headers-value", Schema(json.dumps(ADDRESS), "AVRO")).guid:
        in_header = {**by_topic, "schema.id.serializer": header_schema_id_serializer}
        send("headers", AvroSerializer(registry, json.dumps(ADDRESS), conf=in_header), {"city": "Oslo"})
    return producer.flush(60)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
