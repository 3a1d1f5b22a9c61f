"""The command line against brokers with TLS and SASL: --command-config."""
import os
import subprocess
import sys

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, main, run
from tests.harness.pki import Authority
from tests.security import cli_support, kafka_site
from tests.security.cli_support import TIMEOUT, fails, write
from tests.security.identity_provider import CLIENT_SECRET, IdentityProvider
from tests.security.kafka_site import OAUTH_MODULE, PLAIN_MODULE, SCRAM_MODULE, password_entry
from tests.security.kerberos_realm import Realm


def certificates_of_synod_certs(site):
    root = os.path.join(site.path, "tls")
    printed = run("synod", "certs", root, "--host", "localhost", "--user", "alice").stdout
    pasted = dict(line.split("=", 1) for line in printed.split("# server.properties")[1].splitlines() if line.startswith("ssl."))
    [broker] = kafka_site.start(site, lambda broker: {**pasted, **kafka_site.listeners(broker, "SSL")})
    address, alice = kafka_site.address(broker, "SSL"), os.path.join(root, "users/alice")
    java = [*TIMEOUT, "--command-config", f"{alice}/kafka-client.properties"]
    site.synod(*java, "topic", "create", "t")
    site.synod(*java, "produce", "t", "one")
    read = site.synod(*TIMEOUT, "--command-config", f"{alice}/kcat.conf", "consume", "t", "--from", "beginning", "--until-end")
    equal(read.stdout, "one\n")
    equal(subprocess.run(["kcat", "-F", f"{alice}/kcat.conf", "-b", address, "-C", "-t", "t", "-e", "-q"], capture_output=True, text=True,
                         check=True, timeout=DEADLINE_SECONDS).stdout, "one\n", "what kcat reads")
    fails(1, "they have SSL (SSL)", "--servers", site.connect_string(), "topic", "list")
    fails(3, "127.0.0.1", *java, "--brokers", address.replace("localhost", "127.0.0.1"), "topic", "list")
    foreign = Authority(site.path, "foreign")
    trusting = {"security.protocol": "SSL", "ssl.truststore.location": f"{root}/ca.pem"}
    for code, reason, settings in (
            (3, "untrusted issuer", {**trusting, "ssl.truststore.location": foreign.cert}),
            (3, "requires a client certificate", trusting),
            (3, "refused this side's certificate", {**trusting, "ssl.keystore.location": foreign.issue("mallory").pem}),
            (3, "untrusted issuer", {**trusting, "ssl.ca.pem": cli_support.read(foreign.cert).replace("\n", "\\n")}),
            (2, "ssl.crl.location", {**trusting, "ssl.crl.location": f"{root}/revoked.pem"}),
            (2, "security.protocol must be", {"security.protocol": "TLS"}),
            (2, "needs sasl.jaas.config", {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN"})):
        fails(code, reason, *TIMEOUT, "--brokers", address, "--command-config", write(site.path, "bad", settings), "topic", "list")


def every_sasl_mechanism(site):
    """`broker drain` also asks for the log sizes, on a connection that the command line authenticates by itself."""
    authority = Authority(site.path)
    certificate = authority.issue("broker")
    with Realm(os.path.join(site.path, "realm")) as realm, IdentityProvider() as provider:
        os.environ.update(realm.environment)
        prefix = "listener.name.sasl_ssl."
        shared = {**kafka_site.tls(authority, certificate), **kafka_site.plain("SASL_SSL", "alice"), **provider.broker_settings(),
                  prefix + "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512,OAUTHBEARER,GSSAPI", "sasl.kerberos.service.name": "kafka",
                  prefix + "scram-sha-512.sasl.jaas.config": f"{SCRAM_MODULE} required;",
                  prefix + "oauthbearer.sasl.jaas.config": f"{OAUTH_MODULE} required;",
                  prefix + "gssapi.sasl.jaas.config": realm.jaas_entry("kafka/localhost")}
        site.start_ensemble(1)
        kafka_site.add_scram_user(site, "alice")
        brokers = kafka_site.start(site, lambda broker: {**shared, **kafka_site.listeners(broker, "SASL_SSL")}, (1, 2))

        def options(mechanism, entry):
            return [*TIMEOUT, "--servers", site.connect_string(), "--command-config", write(site.path, "client.properties", {
                "security.protocol": "SASL_SSL", "ssl.truststore.location": authority.cert, "sasl.mechanism": mechanism,
                "sasl.jaas.config": entry, "sasl.kerberos.service.name": "kafka",
                "sasl.oauthbearer.token.endpoint.url": f"{provider.url}/token"})]

        logins = {"PLAIN": password_entry(PLAIN_MODULE, "alice"), "SCRAM-SHA-512": password_entry(SCRAM_MODULE, "alice"),
                  "OAUTHBEARER": f'{OAUTH_MODULE} required clientId="alice" clientSecret="{CLIENT_SECRET}";',
                  "GSSAPI": realm.jaas_entry("alice")}
        run("synod", *options("PLAIN", logins["PLAIN"]), "topic", "create", "t", "--partitions", 2, "--replication-factor", 1)
        for mechanism, entry in logins.items():
            run("synod", *options(mechanism, entry), "produce", "t", mechanism)
            before = kafka_site.logins(brokers[0], "success", mechanism=mechanism)
            plan = run("synod", *options(mechanism, entry), "broker", "drain", 2, "--dry-run")
            equal(plan.stderr, "", f"errors of the plan with {mechanism}")
            check(kafka_site.logins(brokers[0], "success", mechanism=mechanism) > before, f"the plan logged in with {mechanism}")
        run("synod", *options("PLAIN", logins["PLAIN"]), "broker", "drain", 2)
        read = run("synod", *options("GSSAPI", logins["GSSAPI"]), "consume", "t", "--from", "beginning", "--until-end", "--group", "g")
        equal(sorted(read.stdout.split()), sorted(logins), "the records")
        for mechanism, entry in (("PLAIN", password_entry(PLAIN_MODULE, "alice", "wrong-secret")),
                                 ("OAUTHBEARER", logins["OAUTHBEARER"].replace(CLIENT_SECRET, "wrong-secret"))):
            check("wrong-secret" not in fails(1, "SASL", *options(mechanism, entry), "topic", "list"), "the password is not printed")


if __name__ == "__main__":
    sys.exit(main("cli-kafka", [certificates_of_synod_certs, every_sasl_mechanism]))
