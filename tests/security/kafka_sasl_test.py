"""A2, A11, A12: the SASL framing byte by byte, the limits before authentication, and the settings that stop the start."""
import contextlib
import json
import os
import socket
import struct
import sys
import time
from unittest import mock

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.harness.pki import Authority
from tests.security import kafka_site as brokers

METADATA, HANDSHAKE, API_VERSIONS, AUTHENTICATE = 3, 17, 18, 36
UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE, SASL_AUTHENTICATION_FAILED = 33, 34, 58
LISTENER = "SASL_PLAINTEXT"


def sized(data):
    return struct.pack(">i", len(data)) + data


def request(key, version, body=b""):
    return sized(struct.pack(">hhih", key, version, 7, -1) + body)


def handshake(mechanism="PLAIN", version=1):
    return request(HANDSHAKE, version, struct.pack(">h", len(mechanism)) + mechanism.encode())


def plain_token(user, password=None):
    return f"\0{user}\0{password or brokers.password_of(user)}".encode()


def authenticate(token):
    return request(AUTHENTICATE, 1, sized(token))


NO_TOPICS = request(METADATA, 1, struct.pack(">i", 0))


class Wire:
    def __init__(self, broker, listener=LISTENER, source="127.0.0.1"):
        self.socket = socket.create_connection(("127.0.0.1", brokers.port(broker, listener)), DEADLINE_SECONDS, (source, 0))

    def ask(self, data=b""):
        """The next frame, or None if the broker closes the connection."""
        with contextlib.suppress(ConnectionError):
            self.socket.sendall(data)
            if size := self._read(4):
                return self._read(struct.unpack(">i", size)[0])
        return None

    def error_of(self, data=b""):
        return struct.unpack(">h", self.ask(data)[4:6])[0]

    def log_in(self, token, mechanism="PLAIN"):
        """Returns the error code and the session's lifetime in milliseconds."""
        equal(self.error_of(handshake(mechanism)), 0)
        response = self.ask(authenticate(token))
        return struct.unpack(">h", response[4:6])[0], struct.unpack(">q", response[-8:])[0]

    def _read(self, count):
        data = b""
        while len(data) < count and (more := self.socket.recv(count - len(data))):
            data += more
        return data


def start(site, settings):
    return brokers.start(site, lambda one: brokers.listeners(one, LISTENER) | brokers.plain(LISTENER, "alice", "bob") | settings)[0]


def nothing_is_served_before_authentication(site):
    broker = start(site, {"connection.failed.authentication.delay.ms": 300, "synod.audit.enable": "true"})
    equal(Wire(broker).ask(NO_TOPICS), None)
    equal(Wire(broker).error_of(authenticate(plain_token("alice"))), ILLEGAL_SASL_STATE)
    wire = Wire(broker)
    equal(wire.error_of(request(API_VERSIONS, 0)), 0)
    equal(wire.ask(handshake("CRAM-MD5"))[4:], struct.pack(">hih", UNSUPPORTED_SASL_MECHANISM, 1, 5) + b"PLAIN")
    equal(wire.ask(), None)
    wire = Wire(broker)
    equal(wire.error_of(handshake()), 0)
    equal(wire.ask(NO_TOPICS), None)

    # A request right behind the token waits for the result, and may then be larger than sasl.server.max.receive.size.
    large = request(METADATA, 4, struct.pack(">i", 3000) + (struct.pack(">h", 200) + b"t" * 200) * 3000 + b"\0")
    wire = Wire(broker)
    equal((wire.error_of(handshake() + authenticate(plain_token("alice")) + large), wire.error_of()), (0, 0))
    check(wire.ask(), "the request is served")
    equal(wire.error_of(handshake()), ILLEGAL_SASL_STATE, "a session without a lifetime is not renewed")
    check(wire.ask(NO_TOPICS), "and goes on")
    wire, began = Wire(broker), time.monotonic()
    equal(wire.error_of(handshake() + authenticate(plain_token("alice", "wrong")) + NO_TOPICS), 0)
    equal((wire.error_of(), wire.ask()), (SASL_AUTHENTICATION_FAILED, None))
    check(time.monotonic() - began >= 0.3, "the failure is delayed")

    for password, answer in ((None, b""), ("wrong", None)):
        wire = Wire(broker)
        equal(wire.error_of(handshake(version=0)), 0)
        equal(wire.ask(sized(plain_token("bob", password))), answer, "a raw token")
    equal((brokers.logins(broker, "success"), brokers.logins(broker, "failure")), (2, 6))

    def audited():
        with open(os.path.join(broker.data, "audit.log"), encoding="utf-8") as file:
            lines = [json.loads(line) for line in file if line.endswith("\n")]
        return [(line["result"], line.get("identities")) for line in lines if line["operation"] == "login"]

    eventually(lambda: len(audited()) == 8, "A17: each login is audited", DEADLINE_SECONDS)
    equal(audited()[-2:], [("success", ["User:bob"]), ("denied", None)])


def sessions_end_unless_they_are_renewed(site):
    issuer = brokers.TokenIssuer(site.path)
    broker = start(site, {**issuer.settings(), "listener.name.sasl_plaintext.sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
                          "connections.max.reauth.ms": 600000, "listener.name.sasl_plaintext.plain.connections.max.reauth.ms": 1000})
    lapsed, renewed, changed, bearer = (Wire(broker) for _ in range(4))
    for wire in (lapsed, renewed, changed):
        equal(wire.log_in(plain_token("alice")), (0, 1000))
    equal(changed.log_in(plain_token("bob"))[0], SASL_AUTHENTICATION_FAILED, "the principal cannot change")
    equal(changed.ask(), None)
    error, lifetime = bearer.log_in(f"n,,\1auth=Bearer {issuer.token('alice', seconds=5)}\1\1".encode(), "OAUTHBEARER")
    check(error == 0 and 0 < lifetime <= 5000, f"the session ends with the token: {error}, {lifetime}")
    time.sleep(max(lifetime / 1000, 1) + 0.01)
    equal((lapsed.ask(NO_TOPICS), bearer.ask(NO_TOPICS)), (None, None))
    equal((renewed.error_of(handshake() + authenticate(plain_token("alice")) + NO_TOPICS), renewed.error_of()), (0, 0))
    check(renewed.ask(), "the renewed session is served")


def cve_2022_34917_claimed_sizes_allocate_nothing(site):
    # By default jemalloc maps address space in steps of several MiB, which VmData counts whether they are used or not.
    with mock.patch.dict(os.environ, MALLOC_CONF="retain:false"):
        broker = start(site, {"synod.authentication.timeout.ms": 600000})
    for size in (524289, 100 << 20, 0x7FFFFFFF, -1):
        equal(Wire(broker).ask(struct.pack(">i", size)), None, f"a frame of {size} bytes")
    brokers.wait_for_log(broker, "sasl.server.max.receive.size=524288")

    def data_kib():
        with open(f"/proc/{broker.process.pid}/status", encoding="ascii") as file:
            return next(int(line.split()[1]) for line in file if line.startswith("VmData:"))

    equal(Wire(broker).log_in(plain_token("alice"))[0], 0)
    before, wires = data_kib(), [Wire(broker) for _ in range(200)]
    for wire in wires:
        wire.socket.sendall(struct.pack(">i", 65536) + bytes(2048))
    equal(Wire(broker).log_in(plain_token("alice"))[0], 0)
    grown = data_kib() - before
    check(grown < 200 * 32, f"200 claims of 64 KiB took {grown} KiB")
    equal(brokers.metric(broker, "synod_broker_unauthenticated_connections"), 200)
    wires += [Wire(broker) for _ in range(40)]
    eventually(lambda: brokers.metric(broker, "synod_broker_unauthenticated_connections") == 240, "all are accepted", DEADLINE_SECONDS)
    for wire in wires[200:]:
        wire.socket.sendall(struct.pack(">i", 500000))
    eventually(lambda: brokers.metric(broker, "synod_broker_unauthenticated_connections") == 232, "32 of them stay", DEADLINE_SECONDS)
    wire = Wire(broker)
    equal([wire.ask(request(API_VERSIONS, 0)) is None for _ in range(5)], [False] * 4 + [True], "responses cannot pile up")


def strangers_are_capped_and_brokers_keep_their_room(site):
    ca = Authority(site.path)
    settings = {**brokers.tls(ca, ca.issue("broker")), **brokers.plain(LISTENER), **brokers.plain("SASL_SSL"),
                "synod.max.unauthenticated.connections": 3, "synod.max.unauthenticated.connections.per.ip": 2,
                "synod.authentication.timeout.ms": 600000, "inter.broker.listener.name": LISTENER}
    [broker] = brokers.start(site, lambda one: brokers.listeners(one, "SASL_SSL", LISTENER) | settings)
    held = [Wire(broker, "SASL_SSL"), Wire(broker, "SASL_SSL")]
    equal(Wire(broker, "SASL_SSL").ask(), None, "a third from one address")
    held.append(Wire(broker, "SASL_SSL", "127.0.0.2"))
    equal(Wire(broker, "SASL_SSL", "127.0.0.3").ask(), None, "a fourth in total")
    equal(brokers.metric(broker, "synod_broker_connections_refused_total"), 2)
    followers = []
    for _ in range(4):
        followers.append(Wire(broker))
        equal(followers[-1].log_in(plain_token("broker"))[0], 0, "authenticated connections do not count")
    for wire in held:
        wire.socket.close()
    eventually(lambda: brokers.metric(broker, "synod_broker_unauthenticated_connections") == 0, "their places are free", DEADLINE_SECONDS)

    broker.stop()
    brokers.start(site, lambda one: brokers.listeners(one, "SASL_SSL", LISTENER) | settings | {"synod.authentication.timeout.ms": 500})
    silent, halfway = Wire(broker, "SASL_SSL"), Wire(broker)
    halfway.socket.sendall(handshake()[:-1])
    equal((silent.ask(), halfway.ask()), (None, None))
    brokers.wait_for_log(broker, "did not authenticate in time")


def the_users_of_every_plain_entry_log_in(site):
    first, jaas = brokers.password_entry(brokers.PLAIN_MODULE, "broker", accepted=["broker"]), f"{site.path}/jaas"
    with open(jaas, "w", encoding="utf-8") as file:
        file.write(f'KafkaServer {{ {first} {brokers.PLAIN_MODULE} required user_alice="second" user_broker="second"; }};')
    settings = {"sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN", "config.providers": "env",
                "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
                "java.security.auth.login.config": "${env:JAAS_FILE}"}
    with mock.patch.dict(os.environ, JAAS_FILE=jaas):
        [broker] = brokers.start(site, lambda one: brokers.listeners(one, LISTENER) | settings)
    logins = (("broker", None), ("alice", "second"), ("broker", "second"))
    equal([Wire(broker).log_in(plain_token(*login))[0] for login in logins], [0, 0, SASL_AUTHENTICATION_FAILED])


def settings_that_would_not_be_honored_stop_the_start(site):
    ca, broker, own = Authority(site.path), site.broker(1), "listener.name.sasl_ssl."
    good = brokers.listeners(broker, "SASL_SSL", "SSL") | brokers.tls(ca, ca.issue("broker")) | brokers.plain("SASL_SSL")

    def verify(changes, code):
        done = run("synod-broker", "--verify", broker.configure([site.coordinator(1)], good | changes).config, code=code)
        check(brokers.password_of("broker") not in done.stdout + done.stderr, "A18: no password is printed")
        return done.stdout + done.stderr

    output = verify({"ssl.endpoint.identification.algorithm": "", "connections.max.reauth.ms": 5}, 0)
    check("no effect" not in output, f"all keys are used: {output}")
    check("no effect" in verify({own + "gssapi.sasl.jaas.config": "x"}, 0), "a key of a mechanism that is off is a warning")
    check("does not apply to the SASL_SSL listener" in verify({"ssl.client.auth": "required"}, 0), "as in Kafka")
    for changes, message in (
        ({own + "plain.sasl.jaas.config": "com.example.LdapLoginModule required;"}, "com.example.LdapLoginModule is not supported"),
        ({own + "plain.sasl.jaas.config": None, "sasl.jaas.config": good[own + "plain.sasl.jaas.config"]}, "there is no JAAS entry"),
        ({own + "plain.sasl.jaas.config": None, "java.security.auth.login.config": f"{site.path}/absent"}, f"{site.path}/absent"),
        ({own + "plain.sasl.server.callback.handler.class": "com.example.Handler"}, "Java classes are not loaded"),
        ({"listener.name.SSL.ssl.client.auth": "required"}, "write listener.name.ssl.ssl.client.auth"),
        ({"sasl.login.class": "com.example.Login"}, "Java classes are not loaded"),
        ({"principal.builder.class": "com.example.Builder"}, "Java classes are not loaded"),
        ({"security.providers": "com.example.Provider"}, "Java classes are not loaded"),
        ({own + "sasl.enabled.mechanisms": "PLAIN,CRAM-MD5"}, "CRAM-MD5 is not one of"),
        ({own + "sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER"}, "sasl.oauthbearer.jwks.endpoint.url"),
        ({"sasl.mechanism.inter.broker.protocol": None}, "sasl.mechanism.inter.broker.protocol=GSSAPI (the default)"),
        ({"listener.name.ssl.ssl.keystore.password": "wrong"}, "listener SSL: "),
        ({"ssl.principal.mapping.rules": "RULE:^CN=(?!admin)(.*)$/$1/"}, "ssl.principal.mapping.rules"),
    ):
        output = verify(changes, 1)
        check(message in output, f"{changes}: {output}")


if __name__ == "__main__":
    sys.exit(main("kafka-sasl", [nothing_is_served_before_authentication, sessions_end_unless_they_are_renewed,
                                 cve_2022_34917_claimed_sizes_allocate_nothing, strangers_are_capped_and_brokers_keep_their_room,
                                 the_users_of_every_plain_entry_log_in, settings_that_would_not_be_honored_stop_the_start]))
