"""librdkafka's transactional producer, because kafka-python has none."""
import ctypes
import functools
from ctypes import c_char_p, c_int, c_size_t, c_void_p

from tests.harness.hosts import DEADLINE_SECONDS, check, equal

TIMEOUT_MS = int(DEADLINE_SECONDS * 1000)
COPY_PAYLOAD = 2


class Pointer(c_void_p):
    """Unlike c_void_p, it is not converted to an integer when a function returns it."""


@functools.cache
def library():
    return ctypes.CDLL("librdkafka.so.1")


def call(name, *arguments, result=Pointer):
    function = library()[f"rd_kafka_{name}"]
    function.restype = result
    return function(*(value.encode() if isinstance(value, str) else value for value in arguments))


class Producer:
    def __init__(self, brokers, transactional_id):
        conf, why = call("conf_new"), ctypes.create_string_buffer(512)
        for name, value in {"bootstrap.servers": brokers, "transactional.id": transactional_id, "transaction.timeout.ms": "900000",
                            "log_level": "0", "enable.sparse.connections": "false"}.items():
            equal(call("conf_set", conf, name, value, why, c_size_t(512), result=c_int), 0, name)
        self.handle = call("new", 0, conf, why, c_size_t(512))
        check(self.handle, why.value)
        equal(self.error_of("init_transactions", TIMEOUT_MS), None)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        """Leaves an open transaction open."""
        call("destroy", self.handle, result=None)

    def error_of(self, name, *arguments):
        error = call(name, self.handle, *arguments)
        return call("error_name", error, result=c_char_p).decode() if error else None

    def begin(self, topic, values, partitions=(0,)):
        """Begins a transaction, and writes the values to each partition."""
        equal(self.error_of("begin_transaction"), None)
        handle, metadata = call("topic_new", self.handle, topic, None), Pointer()
        # Otherwise librdkafka looks the topic up only after a second.
        equal(call("metadata", self.handle, 0, handle, ctypes.byref(metadata), TIMEOUT_MS, result=c_int), 0)
        call("metadata_destroy", metadata, result=None)
        for partition in partitions:
            for value in map(str.encode, values):
                size = c_size_t(len(value))
                equal(call("produce", handle, partition, COPY_PAYLOAD, value, size, None, c_size_t(0), None, result=c_int), 0)
        call("topic_destroy", handle, result=None)
        equal(call("flush", self.handle, TIMEOUT_MS, result=c_int), 0)
        return self

    def send_offset(self, group, topic, offset):
        offsets = call("topic_partition_list_new", 1)
        call("topic_partition_list_add", offsets, topic, 0)
        equal(call("topic_partition_list_set_offset", offsets, topic, 0, ctypes.c_int64(offset), result=c_int), 0)
        equal(self.error_of("send_offsets_to_transaction", offsets, call("consumer_group_metadata_new", group), TIMEOUT_MS), None)

    def commit(self, error=None):
        equal(self.error_of("commit_transaction", TIMEOUT_MS), error)

    def abort(self):
        equal(self.error_of("abort_transaction", TIMEOUT_MS), None)
