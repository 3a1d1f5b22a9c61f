"""reconfig on an ensemble with reconfigEnabled=true (M5). It restarts the ensemble, and ZooKeeper rewrites its files, so it runs last."""
import re

from tests.interop.conformance.scenario import LAST, scenario

# Nothing listens on these ports, and no change waits for an observer.
OBSERVER = "server.9=127.0.0.1:26291:26292:observer;127.0.0.1:26293"


def restart_with_reconfig(run):
    ensemble = run.side.servers[:3]
    for server in ensemble:
        server.kill()
        server.configure(reconfigEnabled="true", readonlymode__enabled="false", localSessionsEnabled="false")
    for server in ensemble:
        server.start()
    for server in ensemble:
        server.wait()
    run.roles = {server.mode: server for server in ensemble}


def change(run, client, name, **arguments):
    """One reconfig, noted without what differs between the two sides: ports and versions. Returns the new text."""
    answer = client.reconfig(**arguments)
    step = run.trace.forget_last()
    if not answer:
        run.trace.note(name, step.parts[0][0].split()[0])
        return None
    text, stat = answer[0].decode(), answer[1]
    lines = re.sub(r":261[0-8]\d", ":PORT", text).split("\n")[:-1]
    run.trace.note(name, f"Ok {lines} version={stat.version} named by its mzxid={text.endswith(f'version={stat.mzxid:x}')}")
    return text


@scenario(when=LAST)
def reconfig_enabled(run):
    restart_with_reconfig(run)
    alice, root = run.connect("alice"), run.connect("root")
    root.auth("digest", b"super:test")
    change(run, alice, "without permission", joining=OBSERVER)
    change(run, alice, "without permission, malformed", joining="nonsense")
    change(run, alice, "without permission, wrong version", joining=OBSERVER, version=12345)
    for name, arguments in {
        "no value": {"joining": "server.9"},
        "no client port": {"joining": "server.9=127.0.0.1:26291:26292"},
        "no election port": {"joining": "server.9=127.0.0.1:26291;26293"},
        "one port twice": {"joining": "server.9=127.0.0.1:26291:26291;26293"},
        "unknown role": {"joining": "server.9=127.0.0.1:26291:26292:voter;26293"},
        "several addresses": {"joining": "server.9=127.0.0.1:26291:26292|127.0.0.1:26294:26295;26293"},
        "one voter left": {"leaving": "1,2"},
        "no voter left": {"leaving": "1,2,3"},
        "unknown key": {"members": "tickTime=5"},
        "bulk with one voter": {"members": "server.1=127.0.0.1:26291:26292"},
        "wrong version": {"leaving": "9", "version": 12345},
        "no number to leave": {"leaving": "x"},
        "no number to join": {"joining": "server.x=127.0.0.1:26291:26292;26293"},
    }.items():
        change(run, root, name, **arguments)

    text = change(run, root, "add an observer", joining=OBSERVER)
    version = int(text.rpartition("version=")[2], 16)
    same = change(run, root, "remove an unknown server", leaving="77", version=version)
    run.trace.note("it gives a new version", str(same != text))
    change(run, root, "an old version", leaving="9", version=version)
    change(run, root, "leave and join", leaving="9", joining=OBSERVER.replace("127.0.0.1:26293", "26294"))
    change(run, root, "join without the prefix", joining=OBSERVER.removeprefix("server."))
    change(run, root, "bulk wins over incremental", members=text.replace("\n", ","), leaving="1,2,3")
    change(run, root, "remove the observer", leaving="9")
