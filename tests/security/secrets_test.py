"""A18, and etcd's CVE-2021-28235: known secrets are planted in every key, file and credential, and no output of a server may show one."""

import base64
import json
import re
import signal
import sys
from pathlib import Path

from kafka import KafkaAdminClient
from kafka.admin import ConfigResource, ConfigResourceType

from tests.harness import wire
from tests.harness.coordinator_clients import Caller, ZooKeeper, ask, await_audit, digest_id, encoded, fetch
from tests.harness.grpc_client import Grpc
from tests.harness.hosts import TOKEN, check, equal, main, run
from tests.harness.kafka_wire import Connection, encode
from tests.harness.pki import STORE_PASSWORD, Authority
from tests.security import kafka_site, zookeeper_sasl

SECRET = "Zq7planted"
ADMIN = Caller(TOKEN)


def assert_hidden(secrets, outputs):
    for name, text in outputs.items():
        for secret in secrets:
            data = secret if isinstance(secret, bytes) else secret.encode()
            for form in (data.decode("latin-1"), data.hex(), base64.b64encode(data).decode().rstrip("=")):
                if form in text:
                    at = text.index(form)
                    raise AssertionError(f"{name} shows {secret!r}: {text[max(0, at - 200) : at + 100]}")


def printed(host, *words):
    done = run(host.program, *words, code=None)
    return done.stdout + done.stderr


def key_lines(certificate):
    return Path(certificate.key).read_text(encoding="ascii").splitlines()[1:-1]


def append(host, text):
    with open(host.config, "a", encoding="utf-8") as file:
        file.write(f"{text}\n")


def mistakes(key, path_key, number_key):
    """Ways to misplace the secret of `key`."""
    return [
        f"{key}=\n{SECRET}\nother.password=\n{SECRET}",
        f"{key}=two\n{SECRET} words",
        f"{key}-{SECRET}",
        f"{key}{SECRET}",
        f"{key} {SECRET}",
        f"{key}={SECRET}\n{key}={SECRET}",
        f"{key}=\\\n  {SECRET}",
        f"{key}={SECRET}\\u12",
        f"{key.replace('password', 'pasword')}={SECRET}",
        f"{key.replace('password', 'pwd')}={SECRET}",
        f"vault.login={SECRET}",
        *(f"{prefix}.account.key={SECRET}" for prefix in ("rsm.config", "metrics", "sasl", "ssl", "listener.name.a")),
        f"JVMFLAGS=-D{key}={SECRET}",
        f"{path_key}=/tmp/missing/x\\\n{key}={SECRET}",
        f"{number_key}=1\\\n{key}={SECRET}",
        f'sasl.jaas.config=a.LoginModule required\n  username="a"\n  user_a="{SECRET}";',
        f"ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nAAAA{SECRET}\n{SECRET}==\n-----END PRIVATE KEY-----",
        f"sasl.oauthbearer.jwks.endpoint.url=https://user:{SECRET}@localhost/keys",
    ]


def mistakes_in_the_file_of_a_coordinator(site):
    server, jaas = site.coordinator(1), Path(site.path, "jaas.conf")
    identity_keys = (
        "adminUsers=digest:",
        "DigestAuthenticationProvider.superDigest=",
        "enforce.auth.enabled=true\nenforce.auth.schemes=digest\nenforce.auth.identities=digest:",
    )
    for text in [
        *mistakes("ssl.keyStore.password", "ssl.keyStore.location", "tickTime"),
        *(f"{key}a:{SECRET}" for key in identity_keys),
        f"dynamicConfigFile=/missing\\\nssl.keyStore.password={SECRET}",
    ]:
        for settings in ({}, {"secureClientPort": 2281}):
            append(server.configure([server], settings), text)
            assert_hidden([SECRET], {text: printed(server, "--check-config", server.config)})
    server.configure([server], {"java.security.auth.login.config": jaas})
    for options in (f'user_a="{SECRET}', f'user_a "{SECRET}";', f"user_a={SECRET}!;", f'user_a="${{{SECRET}}}";', f'user_a="a"{SECRET}";'):
        jaas.write_text(f"Server {{ {zookeeper_sasl.DIGEST_MODULE} {options} }};", encoding="utf-8")
        assert_hidden([SECRET], {options: printed(server, "--check-config", server.config)})


def mistakes_in_the_file_of_a_broker(site):
    broker, auth_file = site.broker(1), Path(site.path, "auth")
    auth_file.write_text(SECRET, encoding="utf-8")
    jaas = "listeners=SASL_PLAINTEXT://127.0.0.1:9092\ninter.broker.listener.name=SASL_PLAINTEXT\nsasl.enabled.mechanisms=PLAIN\n"
    jaas += f"sasl.mechanism.inter.broker.protocol=PLAIN\nlistener.name.sasl_plaintext.plain.sasl.jaas.config={kafka_site.PLAIN_MODULE} "
    secure = "listeners=SSL://127.0.0.1:9092\ninter.broker.listener.name=SSL\n"
    texts = mistakes("ssl.keystore.password", "ssl.keystore.location", "num.partitions")
    for text in [
        *texts,
        *(secure + text for text in texts),
        f"synod.zookeeper.auth.file={auth_file}",
        f"log.dirs=/x\\\nssl.key.password={SECRET}",
        *(jaas + options for options in (f'required password="{SECRET}', f'required password "{SECRET}";', f'password="{SECRET}";')),
    ]:
        append(broker.configure([site.coordinator(1)]), text)
        assert_hidden([SECRET], {f"{mode} of {text}": printed(broker, mode, broker.config) for mode in ("--check-config", "--verify")})
    broker.configure([site.coordinator(1)])
    for override in (f"ssl.key.password:{SECRET}", f"ssl.key.password={SECRET}", f"vault.login={SECRET}"):
        assert_hidden([SECRET], {override: printed(broker, "--verify", broker.config, "--override", override)})


def a_running_coordinator(site):
    authority, user = Authority(str(Path(site.path, "pki"))), Caller(f"bob:{SECRET}")
    certificate, server = authority.issue("server"), site.coordinator(1)
    stores = {"keyStore.location": certificate.pkcs12(), "keyStore.password": STORE_PASSWORD, "trustStore.location": authority.cert}
    hashes = [digest_id(f"{name}:{SECRET}") for name in ("bob", "ops", "super")]
    settings = {
        **{prefix + key: value for prefix in ("ssl.", "zookeeper.ssl.quorum.") for key, value in stores.items()},
        **zookeeper_sasl.digest_server(site, carol=SECRET),
        "client.portUnification": "true",
        "sslQuorum": "true",
        "SASLAuthenticationProvider.superPassword": SECRET,
        "enforce.auth.enabled": "true",
        "enforce.auth.schemes": "digest,sasl",
        "enforce.auth.identities": f"digest:{hashes[0]},sasl:carol",
        "adminUsers": f"digest:{hashes[1]},ip:127.0.0.9",
        "DigestAuthenticationProvider.superDigest": hashes[2],
        "logLevel": "debug",
        "slowOperationMs": 0,
        "audit.enable": "true",
        "vault.login": SECRET,
        "metricsProvider.api.key": SECRET,
        "ssl.vault.token": SECRET,
    }
    append(server.configure([server], settings), f"ssl.trustStore.password=\n{SECRET}")
    server.start().wait_ready()
    with (
        ZooKeeper(server.port, user) as bob,
        Grpc(server.port, Caller(f"super:{SECRET}")) as remote,
        Grpc(server.port, Caller(f"eve:{SECRET}")) as eve,
    ):
        equal(bob.create("/a", SECRET.encode(), [(wire.ALL, "digest", hashes[0]), (wire.ALL, "auth", user.password)]), "Ok")
        equal(remote.do(set_data={"path": "/a", "version": -1, "data": {"value": encoded(SECRET)}})[0], "OK")
        outputs = {"a gRPC denial": eve.do(exists={"path": "/"})[1]}
        ZooKeeper(server.port, session=bob.session, password=SECRET.encode().ljust(16)).close()
        ZooKeeper(server.port, Caller(SECRET)).close()
        with zookeeper_sasl.kazoo(server.address, zookeeper_sasl.digest("carol", SECRET)) as carol:
            check(carol.exists("/"), "carol is logged in")
        with ZooKeeper(server.port) as confused:
            confused.call(wire.SASL, wire.buffer(b""))
            confused.call(wire.SASL, wire.string(f'username="carol",response={SECRET}'))
        equal(fetch(server.admin_port, "/slow", Caller(f"eve:{SECRET}"))[0], 401)
        commands = re.findall(r'href="([^"]+)"', server.page("/commands"))
        for path in (*commands, "/slow", "/status", "/metrics"):
            status, outputs[path] = fetch(server.admin_port, path, ADMIN)
            equal(status, 200, path)
        outputs |= {word: ask(server.port, word, Caller(source="127.0.0.9")) for word in ("conf", "envi", "cons", "dump", "mntr", "stat")}
    server.process.send_signal(signal.SIGHUP)
    server.stop(signal.SIGTERM)
    outputs |= {
        "the log": server.log(),
        "the audit log": Path(server.data, "audit.log").read_text(encoding="utf-8"),
        "--check-config": run(server.program, "--check-config", server.config).stdout,
    }
    for name, part in (
        ("the log", "created session"),
        ("the audit log", "sasl:carol"),
        ("/slow", "/a"),
        ("/commands/initial_configuration", "keyStore.password"),
    ):
        check(part in outputs[name], f"{name} lacks {part!r}, so searching it proves nothing")
    assert_hidden(
        [
            SECRET,
            user.password,
            TOKEN,
            TOKEN.partition(":")[2],
            STORE_PASSWORD,
            bob.password,
            *key_lines(certificate),
            *(identity.partition(":")[2] for identity in (*hashes, digest_id(TOKEN))),
        ],
        outputs,
    )


def sasl_answer(port, mechanism, message):
    """What the broker answers to the first message of a login."""
    with Connection(port) as connection:
        connection.ask("SaslHandshake", 1, mechanism=mechanism)
        return connection.exchange(encode("SaslAuthenticate", 0, auth_bytes=message)).decode("latin-1")


def a_running_broker(site):
    authority, issuer, auth_file = Authority(str(Path(site.path, "pki"))), kafka_site.TokenIssuer(site.path), Path(site.path, "auth")
    certificate, server, listener = (
        authority.issue("broker"),
        site.start_ensemble(1, {"logLevel": "debug", "audit.enable": "true"})[0],
        "SASL_PLAINTEXT",
    )
    auth_file.write_text(f"kafka:{SECRET}\n", encoding="utf-8")
    kafka_site.add_scram_user(site, "carol")
    scram_keys = re.findall(r"_key=([^,]+)", site.synod("get", "/config/users/carol").stdout)
    pem = {
        name: Path(path).read_text(encoding="ascii").replace("\n", "\\n")
        for name, path in (("key", certificate.key), ("certificate.chain", certificate.cert))
    }
    broker = kafka_site.start(
        site,
        lambda broker: {
            **kafka_site.listeners(broker, listener, "SSL", "SASL_SSL"),
            **kafka_site.plain(listener, "alice"),
            **issuer.settings(),
            **{f"listener.name.sasl_ssl.{key}": value for key, value in kafka_site.tls(authority, certificate).items()},
            **{f"listener.name.ssl.ssl.keystore.{name}": text for name, text in pem.items()},
            "listener.name.ssl.ssl.keystore.type": "PEM",
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            f"listener.name.{listener.lower()}.sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,OAUTHBEARER",
            "synod.zookeeper.auth.file": auth_file,
            "synod.messages.level": "debug",
            "synod.audit.enable": "true",
            "vault.login": SECRET,
            "password.encoder.secret": SECRET,
        },
    )[0]
    port, token, outputs = kafka_site.port(broker, listener), issuer.token("dave"), {}
    expired = issuer.token("dave", -3600)
    for number, (mechanism, message) in enumerate(
        (
            ("PLAIN", f"\0alice\0{SECRET}"),
            ("PLAIN", f"alice\0{SECRET}"),
            ("PLAIN", SECRET),
            ("SCRAM-SHA-256", f"\0alice\0{SECRET}"),
            *(("OAUTHBEARER", f"n,,\x01auth=Bearer {text}\x01\x01") for text in (token, expired, SECRET)),
            ("OAUTHBEARER", token),
        )
    ):
        outputs[f"the answer to login {number}"] = sasl_answer(port, mechanism, message)
    for mechanism, name in (("PLAIN", "alice"), ("SCRAM-SHA-256", "carol")):
        admin = KafkaAdminClient(
            bootstrap_servers=kafka_site.address(broker, listener),
            security_protocol=listener,
            sasl_mechanism=mechanism,
            sasl_plain_username=name,
            sasl_plain_password=kafka_site.password_of(name),
            api_version=(2, 5, 0),
        )
        configs = admin.describe_configs([ConfigResource(ConfigResourceType.BROKER, "1")], include_synonyms=True)
        outputs["DescribeConfigs"] = json.dumps([response.resources for response in configs])
        admin.close()
    outputs |= {path: broker.page(path) for path in ("/status", "/metrics", "/ready")}
    await_audit(Path(broker.data, "audit.log"), operation="login", identities=["User:carol"])
    for host in (broker, server):
        host.stop(signal.SIGTERM)
        outputs |= {
            f"the log of {host.name}": host.log(),
            f"the audit log of {host.name}": Path(host.data, "audit.log").read_text(encoding="utf-8"),
        }
    outputs |= {mode: run(broker.program, mode, broker.config).stdout for mode in ("--check-config", "--verify")}
    check(len(scram_keys) == 4 and "num.partitions" in outputs["DescribeConfigs"], "the search has something to search")
    assert_hidden(
        [
            SECRET,
            STORE_PASSWORD,
            digest_id(f"kafka:{SECRET}").partition(":")[2],
            *scram_keys,
            *key_lines(certificate),
            *(text.rpartition(".")[2] for text in (token, expired)),
            *map(kafka_site.password_of, ("alice", "carol", "broker")),
        ],
        outputs,
    )


if __name__ == "__main__":
    sys.exit(
        main("secrets", [mistakes_in_the_file_of_a_coordinator, mistakes_in_the_file_of_a_broker, a_running_coordinator, a_running_broker])
    )
