"""Settings for brokers with TLS and SASL listeners, and the credentials that their tests use."""
import base64
import hashlib
import hmac
import json
import os
import re
import time

import jwt
from cryptography.hazmat.primitives.asymmetric import rsa

from tests.harness.hosts import DEADLINE_SECONDS, eventually
from tests.harness.pki import STORE_PASSWORD

# Each listener is named after its protocol.
LISTENERS = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule"
OAUTH_MODULE = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
SCRAM_HASHES = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}


def password_of(user):
    return f"{user}-password-91c4"


def port(broker, listener):
    return broker.port + 20 * LISTENERS.index(listener)


def address(broker, listener):
    return f"localhost:{port(broker, listener)}"


def listeners(broker, *names):
    """The first one is the inter-broker listener."""
    return {"listeners": ",".join(f"{name}://127.0.0.1:{port(broker, name)}" for name in names),
            "advertised.listeners": ",".join(f"{name}://{address(broker, name)}" for name in names),
            "inter.broker.listener.name": names[0]}


def tls(authority, certificate):
    return {"ssl.keystore.location": certificate.pkcs12(), "ssl.keystore.password": STORE_PASSWORD, "ssl.keystore.type": "PKCS12",
            "ssl.truststore.location": authority.cert, "ssl.truststore.type": "PEM"}


def password_entry(module, user, password=None, accepted=()):
    """A JAAS entry that logs in as `user`, and, for PLAIN, accepts the users in `accepted`."""
    users = "".join(f' user_{name}="{password_of(name)}"' for name in accepted)
    return f'{module} required username="{user}" password="{password or password_of(user)}"{users};'


def plain(listener, *users):
    """PLAIN on a listener, for these users and for the brokers, which are User:broker."""
    return {f"listener.name.{listener.lower()}.sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN",
            f"listener.name.{listener.lower()}.plain.sasl.jaas.config": password_entry(PLAIN_MODULE, "broker", accepted=("broker", *users))}


def start(site, settings_of, numbers=(1,)):
    """Starts brokers with `settings_of(broker)`, and first one coordinator if the site has none."""
    if not site.coordinators:
        site.start_ensemble(1)
    brokers = [site.broker(number) for number in numbers]
    for broker in brokers:
        broker.configure(site.coordinators.values(), settings_of(broker)).start()
    return [broker.wait_ready() for broker in brokers]


def add_scram_user(site, user):
    """Writes the user's znode as Kafka's tools do, for both hashes."""
    config = {}
    for mechanism, digest in SCRAM_HASHES.items():
        salt = os.urandom(16)
        salted = hashlib.pbkdf2_hmac(digest, password_of(user).encode(), salt, 4096)
        fields = {"salt": salt, "stored_key": hashlib.new(digest, hmac.digest(salted, b"Client Key", digest)).digest(),
                  "server_key": hmac.digest(salted, b"Server Key", digest)}
        config[mechanism] = "".join(f"{name}={base64.b64encode(value).decode()}," for name, value in fields.items()) + "iterations=4096"
    site.synod("create", "-p", f"/config/users/{user}", json.dumps({"version": 1, "config": config}))


class TokenIssuer:
    """Signs tokens, and keeps its public key in a file."""

    def __init__(self, directory, name="issuer"):
        self.key, self.key_set = rsa.generate_private_key(65537, 2048), os.path.join(directory, f"{name}.jwks")
        public = json.loads(jwt.algorithms.RSAAlgorithm.to_jwk(self.key.public_key()))
        with open(self.key_set, "w", encoding="utf-8") as file:
            json.dump({"keys": [{**public, "kid": "1", "alg": "RS256", "use": "sig"}]}, file)

    def settings(self):
        return {"sasl.oauthbearer.jwks.endpoint.url": f"file:{self.key_set}", "sasl.oauthbearer.expected.issuer": "tests",
                "sasl.oauthbearer.expected.audience": "kafka"}

    def token(self, user, seconds=3600):
        now = int(time.time())
        return jwt.encode({"sub": user, "iss": "tests", "aud": "kafka", "iat": now, "exp": now + seconds}, self.key, "RS256", {"kid": "1"})


def metric(broker, name, **labels):
    """The sum of the samples that have these labels."""
    samples = re.findall(rf"^{name}(\{{.*\}})? (\S+)$", broker.page("/metrics"), re.MULTILINE)
    return sum(float(value) for given, value in samples if all(f'{key}="{wanted}"' in given for key, wanted in labels.items()))


def logins(broker, result, **labels):
    return metric(broker, "synod_broker_logins_total", result=result, **labels)


def wait_for_log(host, pattern):
    return eventually(lambda: re.search(pattern, host.log()), f"{host.name} logs {pattern}", DEADLINE_SECONDS)
