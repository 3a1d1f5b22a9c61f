"""Lists what the .proto files declare, from protoc's descriptors."""
import tempfile
from pathlib import Path

from google.protobuf.descriptor_pb2 import FieldDescriptorProto, FileDescriptorSet

from tests.compatibility.harness import run


def descriptors(directory):
    with tempfile.TemporaryDirectory() as scratch:
        output = Path(scratch) / "descriptors"
        files = sorted(directory.rglob("*.proto"))
        run("protoc", f"--proto_path={directory}", "--include_imports", f"--descriptor_set_out={output}", *files)
        return output.read_bytes()


def _types(scope, messages, enums):
    for enum in enums:
        yield from (f"enum {scope}.{enum.name} {value.name} = {value.number}" for value in enum.value)
    for message in messages:
        name = f"{scope}.{message.name}"
        yield f"message {name}"
        for field in message.field:
            label = "repeated " if field.label == FieldDescriptorProto.LABEL_REPEATED else ""
            kind = field.type_name.lstrip(".") or FieldDescriptorProto.Type.Name(field.type).removeprefix("TYPE_").lower()
            oneof = f" in oneof {message.oneof_decl[field.oneof_index].name}" if field.HasField("oneof_index") else ""
            yield f"field {name} {label}{kind} {field.name} = {field.number}{oneof}"
        yield from _types(name, message.nested_type, message.enum_type)


def observe(directory):
    found = set()
    for file in FileDescriptorSet.FromString(descriptors(directory)).file:
        found |= {f"file {file.name}", *_types(file.package, file.message_type, file.enum_type)}
        for service in file.service:
            found |= {f"rpc {file.package}.{service.name}.{rpc.name}({'stream ' * rpc.client_streaming}{rpc.input_type.lstrip('.')}) "
                      f"returns ({'stream ' * rpc.server_streaming}{rpc.output_type.lstrip('.')})" for rpc in service.method}
    return found
