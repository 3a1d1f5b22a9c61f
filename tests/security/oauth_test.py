"""OAUTHBEARER against a mock identity provider on loopback: which tokens pass, key rotation, outages, and brokers as clients (A11)."""
import hmac
import json
import os
import sys
import time

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from kafka import KafkaProducer

from tests.harness import pki
from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.harness.sasl_wire import Connection, sasl_listener, sasl_port
from tests.security.identity_provider import AUDIENCE, CLIENT_SECRET, LOGIN_MODULE, IdentityProvider, SigningKey, base64url

BACKOFF_MAX = "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"


def configure(site, provider, settings=None, options="", number=1):
    broker = site.broker(number)
    listener = sasl_listener(broker, {"OAUTHBEARER": f"{LOGIN_MODULE} required {options};"})
    return broker.configure([site.coordinator(1)], {**listener, **provider.broker_settings(), **(settings or {})})


def login(broker, token, header="n,,", extensions=""):
    with Connection(sasl_port(broker), "OAUTHBEARER") as connection:
        reply = connection.authenticate(f"{header}\1auth=Bearer {token}\1{extensions}\1".encode())
        if reply:
            equal(json.loads(reply), {"status": "invalid_token"}, "the error of RFC 7628")
            equal(connection.authenticate(b"\1"), None, "the end of a failed exchange")
        return reply == b""


def forged(token, header, sign):
    signed = f"{base64url(json.dumps(header).encode())}.{token.split('.')[1]}"
    return f"{signed}.{base64url(sign(signed.encode()))}"


def only_valid_tokens_pass(site):
    site.start_ensemble(1)
    key, curve = SigningKey("rsa", 2048), SigningKey("ec", alg="ES256")
    weak, encryption = SigningKey("weak", 1024), SigningKey("enc", use="enc")
    long_curve = SigningKey("p521", curve=ec.SECP521R1())
    with IdentityProvider([key, curve, long_curve, weak, encryption]) as provider:
        broker = configure(site, provider, {"sasl.oauthbearer.expected.audience": f"other, {AUDIENCE}", BACKOFF_MAX: 3_600_000,
                                            "sasl.oauthbearer.clock.skew.seconds": 600}).start().wait_ready()
        good, now = key.token(), int(time.time())
        eventually(lambda: login(broker, good), "a valid token is accepted", DEADLINE_SECONDS)
        accepted = {"ES256": curve.token(), "PS256": key.token(algorithm="PS256"), "RS512": key.token(algorithm="RS512"),
                    "ES512": long_curve.token(algorithm="ES512"),
                    "no key id": curve.token(headers={}), "several audiences": key.token(aud=["x", AUDIENCE]),
                    "expired within the skew": key.token(exp=now - 5), "early within the skew": key.token(nbf=now + 500)}
        equal([name for name, token in accepted.items() if not login(broker, token)], [], "valid tokens that were refused")
        public = key.private.public_key().public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
        header, _, signature = good.split(".")
        foreign = SigningKey("ec")
        refused = {
            "CVE-2026-33557: unsigned": forged(good, {"alg": "none", "kid": "rsa"}, lambda _: b""),
            "CVE-2026-33557: no signature": forged(good, {"alg": "RS256", "kid": "rsa"}, lambda _: b""),
            "CVE-2026-33557: zero signature": forged(good, {"alg": "ES256", "kid": "ec"}, lambda _: bytes(64)),
            "CVE-2026-33557: HMAC with the public key": forged(good, {"alg": "HS256", "kid": "rsa"},
                                                               lambda text: hmac.digest(public, text, "sha256")),
            "CVE-2026-33557: other claims": f"{header}.{key.token('admin').split('.')[1]}.{signature}",
            "malformed base64, on which cjose aborts": good.rpartition(".")[0] + ".A=",
            "short signature": forged(good, {"alg": "PS256", "kid": "rsa"}, lambda _: b"x"),
            "CVE-2026-33557: foreign key": foreign.token(), "its own key": foreign.token(headers={"jwk": foreign.jwk}),
            "CVE-2026-110952: other issuer": key.token(iss="https://other.invalid"), "CVE-2026-110952: no issuer": key.token(iss=None),
            "CVE-2026-110952: other audience": key.token(aud=AUDIENCE + "2"), "CVE-2026-110952: no audience": key.token(aud=None),
            "audience in an object": key.token(aud={"x": AUDIENCE}), "expired": key.token(exp=now - 700), "no expiry": key.token(exp=None),
            "early": key.token(nbf=now + 3000), "textual nbf": key.token(nbf="1"), "no subject": key.token(None),
            "numeric subject": key.token(7), "short RSA key": weak.token(), "encryption key": encryption.token(),
            "critical header": key.token(headers={"kid": "rsa", "crit": ["x"], "x": 1}), "opaque": "opaque",
            **{f"unknown key {number}": foreign.token(headers={"kid": f"k{number}"}) for number in range(5)}}
        equal([name for name, token in refused.items() if login(broker, token)], [], "A11: invalid tokens that were accepted")
        equal(provider.key_reads, 1, "reads of the key set, which unknown key ids may cause only once in a backoff")
        equal([login(broker, good, "n,a=alice,", "traceId=7\1"), login(broker, good, "n,a=admin,")], [True, False], "A9")
        equal([token for token in (good, *refused.values()) if token.split(".")[0] + "." in broker.log()], [], "A18: tokens in the log")


def keys_rotate_and_outlast_an_outage(site):
    site.start_ensemble(1)
    old, new = SigningKey("old"), SigningKey("new")
    with IdentityProvider([old]) as provider:
        provider.failing = True
        broker = configure(site, provider, {BACKOFF_MAX: 100, "sasl.oauthbearer.sub.claim.name": "name"}).start().wait_ready()
        equal(login(broker, old.token(name="alice")), False, "a login before any key was read")
        provider.failing = False
        eventually(lambda: login(broker, old.token(name="alice")), "the provider is back", DEADLINE_SECONDS)
        equal(login(broker, old.token()), False, "a token without the configured claim")
        provider.failing, provider.keys, reads = True, [new], provider.key_reads
        eventually(lambda: not login(broker, new.token(name="alice")) and provider.key_reads > reads + 1, "reads fail", DEADLINE_SECONDS)
        equal(login(broker, old.token(name="alice")), True, "the last keys during an outage")
        provider.failing = False
        eventually(lambda: login(broker, new.token(name="alice")), "the new key is accepted", DEADLINE_SECONDS)
        equal(login(broker, old.token(name="alice")), False, "a withdrawn key")

        file = os.path.join(site.path, "keys.json")

        def publish():
            with open(file, "w", encoding="utf-8") as out:
                json.dump(provider.key_set(), out)

        publish()
        broker = configure(site, provider, {"sasl.oauthbearer.jwks.endpoint.url": f"file:{file}",
                                            "sasl.oauthbearer.jwks.endpoint.refresh.ms": 100}, number=2).start().wait_ready()
        eventually(lambda: login(broker, new.token()), "a key from a file is accepted", DEADLINE_SECONDS)
        provider.keys = []
        publish()
        eventually(lambda: not login(broker, new.token()), "the periodic refresh withdraws the key", DEADLINE_SECONDS)


def incomplete_settings_stop_the_start(site):
    with IdentityProvider() as provider:
        url = "sasl.oauthbearer.jwks.endpoint.url"
        for key, value in ((url, None), (url, "ftp://127.0.0.1/keys"), (url, f"file:{site.path}/missing"),
                           ("sasl.oauthbearer.expected.issuer", None), ("sasl.oauthbearer.expected.audience", " ,"),
                           ("listener.name.client.oauthbearer.sasl.server.callback.handler.class", "com.example.Validator")):
            done = run("synod-broker", configure(site, provider, {key: value}).config, code=None)
            check(done.returncode != 0 and key[key.index("sasl."):] in done.stderr, f"A11, CVE-2026-110952: {key}={value}: {done.stderr}")


def brokers_log_in_over_https(site):
    site.start_ensemble(1)
    authority = pki.Authority(site.path)
    with IdentityProvider(certificate=authority.issue("provider")) as provider:
        trust = f'ssl.truststore.type="PEM" ssl.truststore.location="{authority.cert}"'
        settings = {"inter.broker.listener.name": "CLIENT", "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
                    "default.replication.factor": 2, "min.insync.replicas": 2}
        brokers = [configure(site, provider, settings, f'clientId="broker" clientSecret="{CLIENT_SECRET}" {trust}', number).start()
                   for number in (1, 2)]
        producer = KafkaProducer(bootstrap_servers=[broker.wait_ready().address for broker in brokers], acks="all", retries=100,
                                 api_version=(2, 1))
        equal(producer.send("replicated", b"record").get(DEADLINE_SECONDS).offset, 0, "a record that both brokers have")
        producer.close()
        check(provider.issued, "the follower asked for a token")
        equal([secret for secret in (CLIENT_SECRET, *provider.issued) for broker in brokers if secret in broker.log()], [], "A18")

        distrustful = configure(site, provider, number=3).start().wait_ready()
        eventually(lambda: "SSL certificate problem" in distrustful.log(), "an untrusted provider is reported", DEADLINE_SECONDS)
        equal(login(distrustful, provider.keys[0].token()), False, "a key from an untrusted provider")


if __name__ == "__main__":
    sys.exit(main("security-oauth", [only_valid_tokens_pass, keys_rotate_and_outlast_an_outage, incomplete_settings_stop_the_start,
                                     brokers_log_in_over_https]))
