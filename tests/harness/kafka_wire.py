"""A client that sends any Kafka request in any version. Messages are dicts with the field names of broker/protocol/messages.txt."""
import contextlib
import os
import struct

from broker.protocol import generate
from tests import ROOT
from tests.harness.report import equal
from tests.harness.servers import DEADLINE_SECONDS, connect, read_frame

APIS = {api.name: api for api in generate.parse(os.path.join(ROOT, "broker", "protocol", "messages.txt"))}
FORMATS = {"bool": ">?", "i8": ">b", "i16": ">h", "i32": ">i", "i64": ">q", "f64": ">d", "uuid": "16s"}
EMPTY = {"str": "", "bytes": b"", "records": b"", "uuid": bytes(16)}


def varint(number):
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def default_of(field):
    if field.default is not None:
        return field.default == "true" or int(field.default, 0)
    if field.null_from is not None:
        return None
    return [] if field.list else EMPTY.get(field.type, 0)


def is_nullable_struct(field):
    return field.struct and not field.list and field.null_from is not None


class Codec:
    """For one version of one API."""

    def __init__(self, api, version, data=b""):
        self.version, self.flexible, self.data, self.at = version, version >= api.flexible, data, 0

    def fields(self, layout, tagged):
        return [field for field in layout.fields if field.first <= self.version <= field.last and (field.tag is not None) == tagged]

    def length(self, kind, value):
        size = -1 if value is None else len(value)
        return varint(size + 1) if self.flexible else struct.pack(">h" if kind == "str" else ">i", size)

    def write_one(self, field, value):
        if is_nullable_struct(field):
            return b"\xff" if value is None else b"\1" + self.write(field.struct, value)
        if field.struct:
            return self.write(field.struct, value)
        if field.type in FORMATS:
            return struct.pack(FORMATS[field.type], value)
        value = value.encode() if isinstance(value, str) else value
        return self.length(field.type, value) + (value or b"")

    def write(self, layout, values):
        equal(set(values) - {field.name for field in layout.fields}, set(), f"unknown fields of {layout.path}")
        out = b""
        for field in self.fields(layout, False):
            value = values.get(field.name, default_of(field))
            out += (self.length("list", value) + b"".join(self.write_one(field, item) for item in value or ()) if field.list
                    else self.write_one(field, value))
        tagged = [(field.tag, self.write_one(field, values[field.name])) for field in self.fields(layout, True) if field.name in values]
        if self.flexible:
            out += varint(len(tagged)) + b"".join(varint(tag) + varint(len(data)) + data for tag, data in tagged)
        return out

    def take(self, size):
        self.at += size
        return self.data[self.at - size:self.at]

    def unpack(self, form):
        return struct.unpack(form, self.take(struct.calcsize(form)))[0]

    def read_varint(self):
        byte = self.take(1)[0]
        return byte if byte < 0x80 else byte & 0x7F | self.read_varint() << 7

    def read_length(self, kind):
        return self.read_varint() - 1 if self.flexible else self.unpack(">h" if kind == "str" else ">i")

    def read_one(self, field):
        if field.struct:
            return None if is_nullable_struct(field) and self.unpack(">b") < 0 else self.read(field.struct)
        if field.type in FORMATS:
            return self.unpack(FORMATS[field.type])
        size = self.read_length(field.type)
        return None if size < 0 else self.take(size).decode() if field.type == "str" else self.take(size)

    def read_field(self, field):
        return [self.read_one(field) for _ in range(self.read_length("list"))] if field.list else self.read_one(field)

    def read(self, layout):
        values = {field.name: self.read_field(field) for field in self.fields(layout, False)}
        tagged = {field.tag: field for field in self.fields(layout, True)}
        for _ in range(self.read_varint() if self.flexible else 0):
            field, _size = tagged[self.read_varint()], self.read_varint()
            values[field.name] = self.read_field(field)
        return values


def sized(data):
    return struct.pack(">i", len(data)) + data


def header(api, version, client_id=None):
    name = struct.pack(">h", -1) if client_id is None else struct.pack(">h", len(client_id.encode())) + client_id.encode()
    return struct.pack(">hhi", api.key, version, 1) + name + b"\0" * (version >= api.flexible)


def encode(api_name, version, client_id=None, /, **values):
    """A request as it is sent, with its length."""
    api = APIS[api_name]
    return sized(header(api, version, client_id) + Codec(api, version).write(api.messages["Request"], values))


def decode(api_name, version, frame):
    """A response, given without its length."""
    api = APIS[api_name]
    codec = Codec(api, version, frame)
    codec.take(4 + (codec.flexible and api.name != "ApiVersions"))
    response = codec.read(api.messages["Response"])
    equal(codec.at, len(codec.data), f"bytes read of the response to {api.name}")
    return response


class Connection(contextlib.AbstractContextManager):
    """To a port on loopback. With a user it authenticates by PLAIN, and with an ssl.SSLContext it uses TLS."""

    def __init__(self, port, user=None, password=None, source=None, *, client_id=None, context=None, seconds=DEADLINE_SECONDS):
        self.socket, self.client_id = connect(port, context, source, seconds), client_id
        self.file, self.asked = self.socket.makefile("rb"), None
        if user:
            equal(self.ask("SaslHandshake", mechanism="PLAIN")["error_code"], 0)
            equal(self.ask("SaslAuthenticate", auth_bytes=f"\0{user}\0{password}".encode())["error_code"], 0)

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.file.close()
        self.socket.close()

    def send(self, api_name, version=None, /, **values):
        """In the newest version of the codec, unless one is given."""
        self.asked = api_name, APIS[api_name].last if version is None else version
        self.socket.sendall(encode(*self.asked, self.client_id, **values))

    def receive(self):
        """None if the broker closes the connection."""
        frame = read_frame(self.file)
        return None if frame is None else decode(*self.asked, frame)

    def ask(self, api_name, version=None, /, **values):
        self.send(api_name, version, **values)
        return self.receive()

    def exchange(self, data=b""):
        """Sends bytes as they are. Returns the next response undecoded, or None if the broker closes or resets the connection."""
        with contextlib.suppress(ConnectionResetError, BrokenPipeError):
            self.socket.sendall(data)
            return read_frame(self.file)
        return None

    def call(self, key, version, body):
        """Sends an encoded body. Returns what follows the response's correlation id."""
        api = next(api for api in APIS.values() if api.key == key)
        return self.exchange(sized(header(api, version, self.client_id) + body))[4:]


def errors(response):
    """All error codes in a response, except 0."""
    if isinstance(response, list):
        return set().union(*map(errors, response))
    if not isinstance(response, dict):
        return set()
    own = {response.get(name, 0) for name in ("error_code", "partition_error_code", "acknowledge_error_code")}
    return (own - {0}) | errors(list(response.values()))


def batch(value, transactional=False, producer_id=7, sequence=0, timestamp=None):
    # Not at the top: scripts/bench uses the rest of this module, and has a `kafka` of its own.
    from kafka.record.default_records import DefaultRecordBatchBuilder
    producer = (producer_id, 0, sequence) if transactional else (-1, -1, -1)
    builder = DefaultRecordBatchBuilder(2, 0, transactional, *producer, 1 << 20)
    builder.append(0, timestamp, None, value, [])
    return bytes(builder.build())
