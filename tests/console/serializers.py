"""Writes records with confluent-kafka's three serializers. It needs that package, and works with any schema registry.

    serializers.py BROKERS REGISTRY_URL USER:PASSWORD
"""
import datetime
import decimal
import importlib
import json
import pkgutil
import subprocess
import sys
import tempfile
from pathlib import Path

import google.type
from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory, timestamp_pb2  # noqa: F401

ADDRESS = {"type": "record", "name": "Address", "namespace": "shop", "fields": [{"name": "city", "type": "string"}]}
PAYMENT = {"type": "record", "name": "Payment", "namespace": "shop", "fields": [
    {"name": "id", "type": "long"},
    {"name": "amount", "type": {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}},
    {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["OPEN", "PAID"]}},
    {"name": "address", "type": ["null", "shop.Address"]},
    {"name": "rates", "type": {"type": "map", "values": "double"}},
    {"name": "tags", "type": {"type": "array", "items": "string"}}]}
ROW = {"type": "record", "name": "Größe", "fields": [
    {"name": "größe", "type": {"type": "bytes", "logicalType": "decimal", "precision": 10, "scale": 2}, "default": "\0"},
    {"name": "day", "type": {"type": "int", "logicalType": "date"}},
    {"name": "at", "type": ["null", {"type": "long", "logicalType": "timestamp-millis"}]}]}
WELL_KNOWN = "any", "api", "duration", "empty", "field_mask", "source_context", "struct", "timestamp", "type", "wrappers"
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


def fill(message):
    """Gives the fields values that differ, so that a wrong name, number or type shows."""
    for field in message.DESCRIPTOR.fields:
        held = getattr(message, field.name)
        if field.message_type and field.message_type.GetOptions().map_entry:
            value = held["key"]
            if not isinstance(value, str):
                fill(value)
        elif field.message_type:
            if field.message_type.name == "Any":
                held.Pack(timestamp_pb2.Timestamp(seconds=1))
            elif field.message_type.name not in ("Struct", "ListValue") or message.DESCRIPTOR.name != "Value":
                part = held.add() if field.is_repeated else held
                part.SetInParent()
                fill(part)
        else:
            values = [value.number for value in field.enum_type.values] if field.enum_type else [{
                field.TYPE_STRING: field.name, field.TYPE_BYTES: b"\xff", field.TYPE_BOOL: True, field.TYPE_DOUBLE: 0.1,
                field.TYPE_FLOAT: 0.1}.get(field.type, field.number)]
            held.extend(values) if field.is_repeated else setattr(message, field.name, values[-1])


def every_built_in_type():
    """A message with a field of each type that needs no reference."""
    modules = [f"google.type.{module.name}" for module in pkgutil.iter_modules(google.type.__path__)]
    modules += [f"google.protobuf.{name}_pb2" for name in WELL_KNOWN]
    modules += [f"confluent_kafka.schema_registry.confluent.{name}_pb2" for name in ("meta", "type.decimal", "type.variant")]
    files = [importlib.import_module(module).DESCRIPTOR for module in modules]
    types = [kind.full_name for file in files for kind in (*file.message_types_by_name.values(), *file.enum_types_by_name.values())]
    # An Option holds an Any. The others have a field for editions, which Debian's library predates.
    types = [name for name in types if name not in {f"google.protobuf.{new}" for new in ("Any", "Api", "Method", "Type", "Enum", "Syntax")}]
    fields = [{"name": name.replace(".", "_"), "number": number, "type_name": "." + name, "label": "LABEL_REPEATED"}
              for number, name in enumerate(types, 1)]
    descriptor_pool.Default().Add(descriptor_pb2.FileDescriptorProto(
        name="all.proto", syntax="proto3", dependency=[file.name for file in files], message_type=[{"name": "All", "field": fields}]))
    message = message_factory.GetMessageClass(descriptor_pool.Default().FindMessageTypeByName("All"))()
    fill(message)
    return message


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
    send("bytes", AvroSerializer(registry, '"bytes"', conf=by_topic), b"\x08abcd")
    send("times", AvroSerializer(registry, json.dumps(ROW), conf=by_topic), {
        "größe": decimal.Decimal("12.5"), "day": datetime.date(2024, 2, 29),
        "at": datetime.datetime(2023, 11, 14, 22, 13, 20, 5000, datetime.UTC)})
    built_in = every_built_in_type()
    # The key is the JSON that Google's library makes of the value.
    producer.produce("built-in", ProtobufSerializer(type(built_in), registry, by_topic)(
        built_in, SerializationContext("built-in", MessageField.VALUE)), json_format.MessageToJson(
        built_in, preserving_proto_field_name=True, always_print_fields_with_no_presence=True))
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
