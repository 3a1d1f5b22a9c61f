"""A2, A11, A12: the SASL framing byte by byte, the limits before authentication, and the settings that stop the start."""
import json
import os
import struct
import sys
import time
from unittest import mock

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.harness.kafka_wire import Connection, decode, encode, sized
from tests.harness.pki import Authority
from tests.security import kafka_site as brokers

UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE, SASL_AUTHENTICATION_FAILED = 33, 34, 58
LISTENER = "SASL_PLAINTEXT"


def handshake(mechanism="PLAIN", version=1):
    return encode("SaslHandshake", version, mechanism=mechanism)


def plain_token(user, password=None):
    return f"\0{user}\0{password or brokers.password_of(user)}".encode()


def authenticate(token):
    return encode("SaslAuthenticate", 1, auth_bytes=token)


NO_TOPICS, API_VERSIONS = encode("Metadata", 1, topics=[]), encode("ApiVersions", 0)


class Wire(Connection):
    def __init__(self, broker, listener=LISTENER, source=None):
        super().__init__(brokers.port(broker, listener), source=source)

    def error_of(self, data=b""):
        return struct.unpack(">h", self.exchange(data)[4:6])[0]

    def log_in(self, token, mechanism="PLAIN"):
        """Returns the error code and the session's lifetime in milliseconds."""
        equal(self.error_of(handshake(mechanism)), 0)
        response = decode("SaslAuthenticate", 1, self.exchange(authenticate(token)))
        return response["error_code"], response["session_lifetime_ms"]


def start(site, settings):
    return brokers.start(site, lambda one: brokers.listeners(one, LISTENER) | brokers.plain(LISTENER, "alice", "bob") | settings)[0]


def nothing_is_served_before_authentication(site):
    broker = start(site, {"connection.failed.authentication.delay.ms": 300, "synod.audit.enable": "true"})
    equal(Wire(broker).exchange(NO_TOPICS), None)
    equal(Wire(broker).error_of(authenticate(plain_token("alice"))), ILLEGAL_SASL_STATE)
    wire = Wire(broker)
    equal(wire.error_of(API_VERSIONS), 0)
    equal(wire.exchange(handshake("CRAM-MD5"))[4:], struct.pack(">hih", UNSUPPORTED_SASL_MECHANISM, 1, 5) + b"PLAIN")
    equal(wire.exchange(), None)
    wire = Wire(broker)
    equal(wire.error_of(handshake()), 0)
    equal(wire.exchange(NO_TOPICS), None)

    # A request right behind the token waits for the result, and may then be larger than sasl.server.max.receive.size.
    large = encode("Metadata", 4, topics=[{"name": "t" * 200}] * 3000, allow_auto_topic_creation=False)
    wire = Wire(broker)
    equal((wire.error_of(handshake() + authenticate(plain_token("alice")) + large), wire.error_of()), (0, 0))
    check(wire.exchange(), "the request is served")
    equal(wire.error_of(handshake()), ILLEGAL_SASL_STATE, "a session without a lifetime is not renewed")
    check(wire.exchange(NO_TOPICS), "and goes on")
    wire, began = Wire(broker), time.monotonic()
    equal(wire.error_of(handshake() + authenticate(plain_token("alice", "wrong")) + NO_TOPICS), 0)
    equal((wire.error_of(), wire.exchange()), (SASL_AUTHENTICATION_FAILED, None))
    check(time.monotonic() - began >= 0.3, "the failure is delayed")

    for password, answer in ((None, b""), ("wrong", None)):
        wire = Wire(broker)
        equal(wire.error_of(handshake(version=0)), 0)
        equal(wire.exchange(sized(plain_token("bob", password))), answer, "a raw token")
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
    equal(changed.exchange(), None)
    error, lifetime = bearer.log_in(f"n,,\1auth=Bearer {issuer.token('alice', seconds=5)}\1\1".encode(), "OAUTHBEARER")
    check(error == 0 and 0 < lifetime <= 5000, f"the session ends with the token: {error}, {lifetime}")
    time.sleep(max(lifetime / 1000, 1) + 0.01)
    equal((lapsed.exchange(NO_TOPICS), bearer.exchange(NO_TOPICS)), (None, None))
    equal((renewed.error_of(handshake() + authenticate(plain_token("alice")) + NO_TOPICS), renewed.error_of()), (0, 0))
    check(renewed.exchange(), "the renewed session is served")


def cve_2022_34917_claimed_sizes_allocate_nothing(site):
    # By default jemalloc maps address space in steps of several MiB, which VmData counts whether they are used or not.
    with mock.patch.dict(os.environ, MALLOC_CONF="retain:false"):
        broker = start(site, {"synod.authentication.timeout.ms": 600000})
    for size in (524289, 100 << 20, 0x7FFFFFFF, -1):
        equal(Wire(broker).exchange(struct.pack(">i", size)), None, f"a frame of {size} bytes")
    brokers.wait_for_log(broker, "sasl.server.max.receive.size=524288")

    def data_kib():
        with open(f"/proc/{broker.process.pid}/status", encoding="ascii") as file:
            return next(int(line.split()[1]) for line in file if line.startswith("VmData:"))

    equal(Wire(broker).log_in(plain_token("alice"))[0], 0)
    # The process also grows once by 6 MiB, at no fixed time. What the claims take shows in both halves.
    wires, grown = [], []
    for _ in range(2):
        before = data_kib()
        wires += [Wire(broker) for _ in range(100)]
        for wire in wires[-100:]:
            wire.socket.sendall(struct.pack(">i", 65536) + bytes(2048))
        equal(Wire(broker).log_in(plain_token("alice"))[0], 0)
        grown.append(data_kib() - before)
    check(min(grown) < 100 * 32, f"two times 100 claims of 64 KiB took {grown} KiB")
    equal(brokers.metric(broker, "synod_broker_unauthenticated_connections"), 200)
    wires += [Wire(broker) for _ in range(40)]
    eventually(lambda: brokers.metric(broker, "synod_broker_unauthenticated_connections") == 240, "all are accepted", DEADLINE_SECONDS)
    for wire in wires[200:]:
        wire.socket.sendall(struct.pack(">i", 500000))
    eventually(lambda: brokers.metric(broker, "synod_broker_unauthenticated_connections") == 232, "32 of them stay", DEADLINE_SECONDS)
    wire = Wire(broker)
    equal([wire.exchange(API_VERSIONS) is None for _ in range(5)], [False] * 4 + [True], "responses cannot pile up")


def strangers_are_capped_and_brokers_keep_their_room(site):
    ca = Authority(site.path)
    settings = {**brokers.tls(ca, ca.issue("broker")), **brokers.plain(LISTENER), **brokers.plain("SASL_SSL"),
                "synod.max.unauthenticated.connections": 3, "synod.max.unauthenticated.connections.per.ip": 2,
                "synod.authentication.timeout.ms": 600000, "inter.broker.listener.name": LISTENER}
    [broker] = brokers.start(site, lambda one: brokers.listeners(one, "SASL_SSL", LISTENER) | settings)
    held = [Wire(broker, "SASL_SSL"), Wire(broker, "SASL_SSL")]
    equal(Wire(broker, "SASL_SSL").exchange(), None, "a third from one address")
    held.append(Wire(broker, "SASL_SSL", "127.0.0.2"))
    equal(Wire(broker, "SASL_SSL", "127.0.0.3").exchange(), None, "a fourth in total")
    equal(brokers.metric(broker, "synod_broker_connections_refused_total"), 2)
    followers = []
    for _ in range(4):
        followers.append(Wire(broker))
        equal(followers[-1].log_in(plain_token("broker"))[0], 0, "authenticated connections do not count")
    for wire in held:
        wire.close()
    eventually(lambda: brokers.metric(broker, "synod_broker_unauthenticated_connections") == 0, "their places are free", DEADLINE_SECONDS)

    broker.stop()
    brokers.start(site, lambda one: brokers.listeners(one, "SASL_SSL", LISTENER) | settings | {"synod.authentication.timeout.ms": 500})
    silent, halfway = Wire(broker, "SASL_SSL"), Wire(broker)
    halfway.socket.sendall(handshake()[:-1])
    equal((silent.exchange(), halfway.exchange()), (None, None))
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
