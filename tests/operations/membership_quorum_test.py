"""Changes that would cost the ensemble its quorum are withdrawn, and it serves meanwhile (M3, M5)."""
import os
import sys
from concurrent.futures import ThreadPoolExecutor

from kazoo.exceptions import NewConfigNoQuorumError, ReconfigInProcessError

from tests.harness.hosts import DEADLINE_SECONDS, Site, check, equal, eventually, main
from tests.harness.membership import add, change, expect_states, session, start_new, states, voters
from tests.harness.report import raises


def mistyped_address_from_one_to_two(site):
    one, = site.start_ensemble(1)
    mistyped = f"server.2=127.0.0.1:{site.base_port + 499}:{site.base_port + 699};{site.base_port + 2}"
    # The change outlasts the session timeout, and a write waits behind it.
    with session([one], admin=True) as caller, session([one], admin=True) as other:
        events = []
        caller.add_listener(events.append)
        before = other.get("/zookeeper/config", watch=events.append)
        reply, write = caller.reconfig_async(mistyped, None, None, -1), caller.create_async("/behind")
        expect_states(site, {1: "voter", 2: "pending"})
        raises(ReconfigInProcessError, other.reconfig, None, "2", None)
        other.create("/meanwhile")
        equal(other.exists("/behind"), None, "a later request of the session waits")
        raises(NewConfigNoQuorumError, reply.get, timeout=2 * DEADLINE_SECONDS)
        equal(write.get(timeout=DEADLINE_SECONDS), "/behind")
        equal((events, other.get("/zookeeper/config")), ([], before), "no disconnection, no event, no change")
    add(site, start_new(site, [2], [one]))
    expect_states(site, voters(1, 2))


def removal_of_a_live_voter_while_another_is_down(site):
    one, _, three = site.start_ensemble()
    change(site, "demote", 3)
    change(site, "promote", 3)
    three.stop()
    with ThreadPoolExecutor() as pool:
        removal = pool.submit(change, site, "remove", 2, code=1)
        eventually(lambda: states(site)[2] == "leaving", "the change runs", DEADLINE_SECONDS)
        site.synod("create", "/meanwhile", servers=[one])
        check("withdrawn" in removal.result().stderr, removal.result().stderr)
    expect_states(site, voters(1, 2, 3))
    change(site, "remove", 3)
    expect_states(site, voters(1, 2))


def changes_without_a_live_majority_are_withdrawn(site):
    """Each takes 30 s, so they run side by side."""
    second = Site(os.path.join(site.path, "second"), site.base_port + 2000)
    try:
        with ThreadPoolExecutor() as pool:
            mistyped = pool.submit(mistyped_address_from_one_to_two, second)
            removal_of_a_live_voter_while_another_is_down(site)
            mistyped.result()
    finally:
        for host in second.hosts():
            host.stop()


if __name__ == "__main__":
    sys.exit(main("membership-quorum", [changes_without_a_live_majority_are_withdrawn]))
