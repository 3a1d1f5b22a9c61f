#!/usr/bin/env python3
"""The observer and the cut-over against sources that CI has no time for: old releases, quorum TLS and SASL, a frozen leader.

    tests/support/own_network.sh tests/migration/cutover_check.py [NAME]
"""
import contextlib
import os
import sys

from cutover_test import Move, Writer
from trees import connected
from zookeepers import DEADLINE_SECONDS, DEBIAN, JAVA, LATEST, ROOT, check, equal, eventually, main

sys.path.append(os.path.join(ROOT, "tests", "security"))

import pki  # noqa: E402

JAAS = """QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_peer="secret"; };
QuorumLearner { org.apache.zookeeper.server.auth.DigestLoginModule required username="peer" password="secret"; };
"""


def cut_over(move):
    client = move.client()
    client.create("/mine", ephemeral=True)
    session, writer = client.client_id, Writer(client, "/writes")
    writer.write()
    move.mirror(move.zk.servers[0].config)
    move.finish(code=1, says="not frozen", freeze_followers=lambda _: None)
    writer.write()
    move.finish(code=0)
    writer.write()
    writer.check_nothing_lost()
    equal((client.client_id, client.exists("/mine").ephemeralOwner), (session, session[0]))


def from_3_4(site):
    with contextlib.ExitStack() as stack:
        cut_over(Move(site, stack, "3.4.14", 1))


def from_3_5(site):
    with contextlib.ExitStack() as stack:
        cut_over(Move(site, stack, "3.5.10", 1))


def over_quorum_tls(site):
    authority = pki.Authority(os.path.join(site.path, "pki"))
    settings = {"sslQuorum": "true", "ssl.quorum.keyStore.location": authority.issue("quorum").pkcs12(),
                "ssl.quorum.keyStore.password": pki.STORE_PASSWORD, "ssl.quorum.keyStore.type": "PKCS12",
                "ssl.quorum.trustStore.location": authority.cert, "ssl.quorum.trustStore.type": "PEM"}
    with contextlib.ExitStack() as stack:
        move = Move(site, stack, LATEST, 1, settings)
        refuses(move, [server.line() for server in move.zk.servers], "requires quorum TLS")
        # The same address by a name that the certificate does not have.
        misnamed = os.path.join(site.path, "misnamed.cfg")
        with open(move.zk.servers[0].config, encoding="utf-8") as config, open(misnamed, "w", encoding="utf-8") as file:
            file.write(config.read().replace("127.0.0.1:", "127.1:"))
        refuses(move, [misnamed], "certificate")
        cut_over(move)


def refuses(move, source, says):
    output = move.start("--from-zookeeper", ",".join(source)).communicate(timeout=DEADLINE_SECONDS)[0]
    check(move.tool.returncode == 1 and says in output, f"exit code {move.tool.returncode}, not 1 with {says!r}:\n{output}")


def refuses_quorum_sasl_and_client_ports(site):
    jaas = os.path.join(site.path, "jaas.conf")
    with open(jaas, "w", encoding="utf-8") as file:
        file.write(JAAS)
    settings = {f"quorum.auth.{key}": "true" for key in ("enableSasl", "learnerRequireSasl", "serverRequireSasl")}
    with contextlib.ExitStack() as stack:
        move = Move(site, stack, DEBIAN, 1, settings, java=(*JAVA, f"-Djava.security.auth.login.config={jaas}"))
        refuses(move, [server.line() for server in move.zk.servers], "requires quorum SASL")
        refuses(move, [f"{server.address}:{server.election_port}" for server in move.zk.servers], "is a client port")


def leaves_a_frozen_leader(site):
    with contextlib.ExitStack() as stack:
        move = Move(site, stack, DEBIAN, 1, {"syncLimit": 5})
        move.mirror()
        leader, followers = move.zk.leader(), move.zk.followers()
        leader.freeze()
        eventually(lambda: any(server.srvr().get("Mode") == "leader" for server in followers), "a new leader", DEADLINE_SECONDS)
        with connected(followers[0].address) as client:
            zxid = client.create("/later", include_data=True)[1].czxid
        eventually(lambda: move.status()["zxid"] >= zxid, "the mirror follows the new leader", DEADLINE_SECONDS)


if __name__ == "__main__":
    sys.exit(main("cutover-check", [from_3_4, from_3_5, over_quorum_tls, refuses_quorum_sasl_and_client_ports, leaves_a_frozen_leader]))
