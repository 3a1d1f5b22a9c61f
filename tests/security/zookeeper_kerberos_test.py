"""Kerberos on ZooKeeper's protocol (A9, A10), with real clients and Debian's KDC."""
import os
import sys
from unittest import mock

import gssapi
from kazoo.exceptions import NoAuthError
from kazoo.security import CREATOR_ALL_ACL

from tests.harness.coordinator_clients import ZooKeeper
from tests.harness.hosts import check, equal, main, run
from tests.security.kerberos_realm import Realm
from tests.security.zookeeper_sasl import (
    AUTH_FAILED,
    DIGEST_MODULE,
    check_kazoo_is_refused,
    curator,
    identities,
    kazoo,
    raises,
    write_jaas,
    zkcli,
)

SHORT_NAMES = {"kerberos.removeHostFromPrincipal": "true", "kerberos.removeRealmFromPrincipal": "true"}


def settings_of(site, entry):
    return {"java.security.auth.login.config": write_jaas(site, "server.jaas", Server=entry)}


def start(site, realm, settings=None):
    site.coordinator(1).stop()
    with mock.patch.dict(os.environ, realm.environment):
        return site.start_ensemble(1, {**settings_of(site, realm.jaas_entry("zookeeper/localhost")), **(settings or {})})[0]


def acting_as(realm, principal):
    return mock.patch.dict(os.environ, realm.environment, KRB5CCNAME=realm.kinit(principal))


def login(server, realm, principal, choice=b"\1\0\0\0", service="zookeeper/localhost@SYNOD.TEST"):
    """The identities after the exchange, or its error. `choice` is the client's security layer and authorization id."""
    with acting_as(realm, principal), ZooKeeper(server.port) as wire:
        context = gssapi.SecurityContext(name=gssapi.Name(service, gssapi.NameType.kerberos_principal), usage="initiate")
        error, token = wire.sasl(context.step())
        if error != "Ok":
            return error
        context.step(token)
        equal(context.unwrap(wire.sasl(b"")[1]).message, b"\1\0\0\0")
        error, _ = wire.sasl(context.wrap(choice, False).message)
        return identities(wire) if error == "Ok" else error


def real_clients(site):
    with Realm(site.path) as realm:
        server = start(site, realm, SHORT_NAMES)
        host = f"localhost:{server.port}"
        with acting_as(realm, "alice"), kazoo(host, {"mechanism": "GSSAPI"}) as alice:
            alice.create("/alice", b"private", CREATOR_ALL_ACL)
            equal(alice.get_acls("/alice")[0][0].id, ("sasl", "alice"))
        with acting_as(realm, "bob"), kazoo(host, {"mechanism": "GSSAPI"}) as bob:
            raises(NoAuthError, bob.get, "/alice")
        realm.keytab("other/localhost")
        with acting_as(realm, "alice"):
            check_kazoo_is_refused(host, {"mechanism": "GSSAPI", "service": "other"})

        jaas = write_jaas(site, "client.jaas", Client=realm.jaas_entry("alice"), Service=realm.jaas_entry("kafka/broker1"),
                          Digest=f'{DIGEST_MODULE} username="alice" password="any";')
        flags = [f"-Djava.security.auth.login.config={jaas}", f"-Djava.security.krb5.conf={realm.config}", "-Dzookeeper.fips-mode=false",
                 "-Dzookeeper.sasl.client.canonicalize.hostname=false"]
        equal(curator(host, flags, "Client", "Service", "Digest"),
              {"Client": "sasl:alice", "Service": "sasl:kafka", "Digest": "AuthFailed"})
        check("\nprivate\n" in zkcli(host, flags, "get", "/alice"), "zkCli.sh reads its znode")
        refused = zkcli(host, [*flags, "-Dzookeeper.sasl.client.username=other"], "get", "/alice")
        check("AuthFailed" in refused and "private" not in refused, refused)
        check("the Kerberos ticket was refused" in server.log(), server.log())


def names_and_realms(site):
    with Realm(site.path) as realm, Realm(site.path, "OTHER.TEST") as other:
        realm.trust(other)
        server = start(site, realm)
        equal(login(server, realm, "kafka/broker1"), ["sasl:kafka/broker1@SYNOD.TEST"])
        equal(login(server, realm, "a/b/c"), AUTH_FAILED)

        server = start(site, realm, {**SHORT_NAMES, "superUser": "admin"})
        equal(login(server, realm, "admin"), ["sasl:admin", "super:"])
        equal(login(server, other, "admin"), ["sasl:admin@OTHER.TEST"])
        # ZooKeeper takes the authorization id of a principal that no rule maps. Compare Kafka's CVE-2017-12610.
        equal(login(server, other, "eve", b"\1\0\0\0admin"), AUTH_FAILED)
        equal(login(server, other, "admin", b"\1\0\0\0admin"), ["sasl:admin@OTHER.TEST"])
        equal(login(server, realm, "bob", b"\1\0\0\0admin@SYNOD.TEST"), AUTH_FAILED)
        equal(login(server, realm, "bob", b"\4\0\1\0"), AUTH_FAILED)  # a security layer
        equal(login(server, realm, "bob", b"\1"), AUTH_FAILED)

        server = start(site, realm, {**SHORT_NAMES, "security.auth_to_local": "RULE:[1:$1@$0](.*@OTHER.TEST)s/(.*)@.*/guest-$1/ DEFAULT"})
        equal((login(server, other, "admin"), login(server, realm, "admin")), (["sasl:guest-admin"], ["sasl:admin"]))


def the_named_configuration_limits_tickets(site):
    with Realm(site.path) as realm:
        strict = realm.directory / "strict.conf"
        strict.write_text(realm.config.read_text().replace("rdns =", "permitted_enctypes = aes128-cts-hmac-sha1-96\n  rdns ="))
        equal(login(start(site, realm, {"java.security.krb5.conf": realm.config}), realm, "alice"), ["sasl:alice@SYNOD.TEST"])
        equal(login(start(site, realm, {"java.security.krb5.conf": strict}), realm, "alice"), AUTH_FAILED)


def tokens_are_not_replayed(site):
    with Realm(site.path) as realm:
        server = start(site, realm)
        with acting_as(realm, "alice"):
            name = gssapi.Name("zookeeper/localhost", gssapi.NameType.kerberos_principal)
            token = gssapi.SecurityContext(name=name, usage="initiate").step()
        for sent, error in ((token[:-1], AUTH_FAILED), (b"\x60\x00", AUTH_FAILED), (token, "Ok"), (token, AUTH_FAILED)):
            with ZooKeeper(server.port) as wire:
                equal(wire.sasl(sent)[0], error)


def unusable_configurations_stop_the_start(site):  # A2
    realm, server = Realm(site.path), site.coordinator(1)
    entry = realm.jaas_entry("zookeeper/localhost")
    for wrong, settings, message in ((entry.replace(".keytab", ".missing"), {}, "cannot use the keytab"),
                                     (entry.replace("/localhost@", "/elsewhere@"), {}, "zookeeper/elsewhere@SYNOD.TEST"),
                                     (entry.replace("useKeyTab=true", ""), {}, "needs the options useKeyTab=true"),
                                     (entry, {"java.security.krb5.conf": os.path.join(site.path, "missing")}, "cannot read"),
                                     (entry, {"security.auth_to_local": "DEFAULT RULE:[1:$2]"}, "auth_to_local: rule 2")):
        with mock.patch.dict(os.environ, realm.environment):
            done = run(server.program, server.configure([server], {**settings_of(site, wrong), **settings}).config, code=None)
        check(done.returncode != 0 and message in done.stderr, f"{message}: {done.stderr}")


if __name__ == "__main__":
    sys.exit(main("zookeeper-kerberos", [real_clients, names_and_realms, the_named_configuration_limits_tickets, tokens_are_not_replayed,
                                         unusable_configurations_stop_the_start]))
