"""Sessions outlive the server that they were connected to, even those with a disconnect grace period (M4, S8)."""
import signal
import sys

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main
from tests.harness.membership import change, session


def a_demoted_and_removed_server_expires_no_session(site):
    """The surviving broker is paused, so it cannot hide a grace period by reconnecting."""
    one, two, three = site.start_ensemble(settings={"maxSessionTimeout": 600_000})
    settings = {"zookeeper.session.timeout.ms": 600_000, "synod.disconnect.grace.ms": 2000}
    survivor, witness = (site.broker(number).configure([server], settings).start() for number, server in ((1, three), (2, one)))
    for broker in (survivor, witness):
        broker.wait_ready()
    with session([one, two], timeout=60) as client:
        eventually(lambda: sorted(client.get_children("/brokers/ids")) == ["1", "2"], "both brokers register", DEADLINE_SECONDS)
        registration = client.exists("/brokers/ids/1")
        survivor.process.send_signal(signal.SIGSTOP)
        change(site, "demote", three.id)
        change(site, "remove", three.id)
        eventually(lambda: not three.serves(), "the removed server refuses clients", DEADLINE_SECONDS)
        # Its grace period starts after any that the removal could have started.
        witness.stop()
        eventually(lambda: not client.exists("/brokers/ids/2"), "the killed broker's session expires", DEADLINE_SECONDS)
        equal(client.exists("/brokers/ids/1"), registration, "the registration of the removed server's broker")
    check("not in the roster" in three.log(), "the removed server logs its removal")


if __name__ == "__main__":
    sys.exit(main("membership_sessions", [a_demoted_and_removed_server_expires_no_session]))
