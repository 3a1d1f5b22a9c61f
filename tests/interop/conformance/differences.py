"""Every difference between ZooKeeper 3.8.0 and Synod that is meant to be, with its reason.

`steps` say where the comparison sees it: (scenario, step, ZooKeeper's outcome, Synod's outcome), where * stands for anything. A difference
without steps is one that no scripted session can show. A section of docs/reference/differences.md is written from this table. What
operators see is in differences_words.py.
"""
from tests.interop.conformance.difference import Difference
from tests.interop.conformance.differences_words import ADMIN, OPERATORS, WORDS

INTRODUCTION = """
A test runs the same scripted sessions against ZooKeeper 3.8.0 and Synod, with every request type and error, and compares every reply, Stat,
error and event except for times and ids. These are all the differences; those in `zoo.cfg` are under
[configuration](configuration.md#differences-from-zookeeper).

Where ZooKeeper 3.9 differs from 3.8, Synod follows 3.9. The Java, C, Go and Python clients, Curator and Kafka depend on none of these
differences.
"""

CONNECTIONS = "Connections and sessions"
REQUESTS = "Requests that 3.8.0 mishandles"
CREATING = "Creating nodes"
READING = "Paths, permissions and identities"
WATCHES = "Watches"
MULTI = "Transactions"
QUOTAS = "Quotas"
SPECIAL = "/zookeeper/config and reconfig"
GUARANTEES = "Guarantees not covered by the scripted sessions"

TOPICS = (
    (CONNECTIONS, ""), (REQUESTS, ""), (CREATING, ""), (READING, ""), (WATCHES, ""), (MULTI, ""), (QUOTAS, ""), (SPECIAL, ""),
    (WORDS, "Otherwise the commands, their lines and their order are ZooKeeper's."), (ADMIN, ""), (GUARANTEES, ""),
)

AS_3_9 = "As in ZooKeeper 3.9."

DIFFERENCES = [
    # ---- connections ----
    Difference(
        CONNECTIONS, "An attempt to resume a session with a wrong password", "closes the connection that has the session, then refuses",
        "refuses; the session's own connection stays", "Otherwise anyone who guesses a session id can disconnect its client.",
        (("wrong-password-and-the-old-connection", "alice ping", "closed", "Ok"),
         ("wrong-password-and-the-old-connection", "alice waits for the end", "closed", "open"))),
    Difference(
        CONNECTIONS, "The zxid in the header of an event", "-1", "that of the transaction that fired it",
        AS_3_9 + " Java 3.9 shows it to the caller.",
        (("event-headers", "*", "event * zxid=-1; Ok *", "event * zxid=z*; Ok *"),)),
    Difference(
        CONNECTIONS, "The zxid in the reply to an unknown opcode", "-1", "the last one applied, as in any reply",
        "Clients ignore it.", (("unknown-opcode*", "* opcode *", "Unimplemented zxid=-1", "Unimplemented"),)),
    Difference(
        CONNECTIONS, "An auth packet that cannot be read", "closes the connection", "MarshallingError, then closes the connection", "The reply gives the reason.",
        (("cut-requests", "auth cut after", "0..20: closed", "*MarshallingError zxid=0*"),
         ("odd-counts", "auth with a data length of *", "closed", "MarshallingError zxid=0"))),
    Difference(
        CONNECTIONS, "A SASL packet that cannot be read, or has no token", "closes the connection",
        "MarshallingError, or an empty token; the session continues", "As for every other request.",
        (("cut-requests", "sasl cut after", "0..6: closed", "*MarshallingError zxid=0*"),
         ("sasl-without-configuration", "alice sasl null", "closed", "Ok null zxid=0"),
         ("sasl-without-configuration", "alice ping #2", "closed", "Ok"))),
    Difference(
        CONNECTIONS, "Where authentication is enforced: pings and closeSession before it", "SessionClosedRequireSaslAuth, then closes the connection", "answered",
        "They read and change nothing; a session that is closed need not expire.",
        (("enforced-authentication", "pinger ping", "SessionClosedRequireSaslAuth zxid=0", "Ok"),
         ("enforced-authentication", "pinger waits for the end", "closed", "open"),
         ("enforced-authentication", "closer closeSession", "SessionClosedRequireSaslAuth zxid=0", "Ok"))),
    Difference(
        CONNECTIONS, "Where authentication is enforced: the zxid of the refusal", "0", "the last one applied, as in any reply",
        "Clients ignore it.",
        (("enforced-authentication", "*", "SessionClosedRequireSaslAuth zxid=0", "SessionClosedRequireSaslAuth"),)),
    Difference(
        CONNECTIONS, "Read-only mode", "works only with localSessionsEnabled=true", "needs readonlymode.enabled=true alone",
        "3.8.0 cannot open a session there."),
    # ---- requests ----
    Difference(
        REQUESTS, "Opcode 13 (check) outside a multi", "is logged as a transaction that no server can read back: the ensemble fails",
        "Unimplemented, then closes the connection", AS_3_9),
    Difference(
        REQUESTS, "A reconfig that cannot be decoded", "is never answered and blocks the server and the leader", "MarshallingError",
        "As for every other request that cannot be decoded."),
    Difference(
        REQUESTS, "A multi with a null path", "is never answered, nor is any later request", "MarshallingError", "As for single requests."),
    Difference(
        REQUESTS, "createTTL with a negative time and a flag that is not for TTL nodes", "creates an invalid node that crashes servers", "BadArguments",
        "As for any other TTL with such a flag."),
    Difference(
        REQUESTS, "createSession (-10) and deleteContainer (20) from a client",
        "accepted: the first is answered with a second connect response, the second deletes containers without checking permissions",
        "Unimplemented, then closes the connection", "They are internal to ZooKeeper.",
        (("internal-opcodes", "alice deleteContainer", "BadArguments", "Unimplemented"),
         ("internal-opcodes", "alice waits for the end", "open", "closed"),
         ("internal-opcodes", "bob createSession", "an answer of 37 bytes", "an answer of 16 bytes"),
         ("internal-opcodes", "bob waits for the end", "open", "closed"))),
    # ---- creating ----
    Difference(
        CREATING, "create and create2 with flag 4", "create a persistent node", "create a container", "The flag means a container, and ZooKeeper honours it in a multi.",
        (("containers-of-create", "alice getChildren *", "Ok ['create', 'create2']", "Ok []"),)),
    Difference(
        CREATING, "createContainer with flags 0 to 3", "creates a container, with or without a suffix", "BadArguments",
        "The flag contradicts the opcode.",
        (("create-container-flags", "alice createContainer *", "Ok *", "BadArguments"),
         ("create-container-flags", "order of the zxids", "*", "(no such step)"),
         ("multi-create-container-flags", "alice multi [createContainer * flags=0]", "Ok | 1 *", "Ok | -1 header=BadArguments *"),
         ("multi-create-container-flags", "alice getChildren *", "Ok ['c']", "Ok []"))),
    Difference(
        CREATING, "TTL nodes without `extendedTypesEnabled`", "Unimplemented", "created; `extendedTypesEnabled=false` turns them off",
        "They have no cost when unused.",
        (("alone-ttl", "alice createTTL /* ttl=1000000", "Unimplemented", "Ok *"),
         ("alone-ttl", "alice createTTL /* ttl=0", "Unimplemented", "BadArguments"),
         ("alone-ttl", "alice createTTL x *", "Unimplemented", "BadArguments"), ("alone-ttl", "alice create */c *", "Unimplemented", "BadArguments"),
         ("alone-ttl", "alice multi *", "Ok | -1 header=Unimplemented *", "Ok | -1 header=NodeExists *"),
         ("alone-ttl", "alice getChildren *", "Ok []", "Ok ['s0000000001', 't']"),
         ("alone-ttl", "order of the zxids", "(no such step)", "z1 < z2"))),
    # ---- paths, permissions ----
    Difference(
        READING, "exists on a node that the caller may not read", "Ok", "NoAuth", AS_3_9,
        (("exists-without-read", "alice exists */closed", "Ok *", "NoAuth"),)),
    Difference(
        CREATING, "A new node more than 1,024 levels deep", "accepted",
        "BadArguments, in a multi for all of it; the server's log names the limit", "A chain of nodes costs the square of its depth on disk.",
        (("deep-path", "alice create at level 1025 *", "NoNode", "BadArguments"),)),
    Difference(
        READING, "Malformed paths in delete", "NoNode", "BadArguments", "The error identifies the caller's mistake.",
        (("paths-of-writes", "alice delete *", "NoNode", "BadArguments"),)),
    Difference(
        READING, "create with a relative path whose parent is missing", "NoNode", "BadArguments", "The error identifies the caller's mistake.",
        (("paths-of-create", "alice create x/y", "NoNode", "BadArguments"),)),
    Difference(
        READING, "sync echoes a path beyond the BMP", "as surrogates", "unchanged", "Paths are bytes here; no node can have such a path.",
        (("sync-paths", "*", "Ok /*xed*", "Ok /*U0001f600"),)),
    Difference(
        READING, "ACL entries of scheme ip with an IPv6 address", "InvalidACL", "accepted", AS_3_9,
        (("acl-ip-ids-of-version-6", "*", "InvalidACL", "Ok *"),)),
    Difference(
        READING, "whoAmI with two passwords of one user", "shows the user twice", "shows the user once", "It lists only user names.",
        (("who-am-i", "alice whoAmI*", "Ok [('digest', 'bob'), ('digest', 'bob'), *", "Ok [('digest', 'bob'), ('digest', 'carol'), *"),
         ("super-user", "root whoAmI", "Ok [('digest', 'super'), ('digest', 'super'), *", "Ok [('digest', 'super'), ('ip', *"))),
    Difference(
        READING, "The order of the entries to which `auth` expands", "that of a hash table", "sorted", "Replicas must agree.",
        (("auth-packets", "alice getACL *", "Ok [31 digest:no-colon:*", "Ok [31 digest::*"),)),
    Difference(
        READING, "auth with scheme digest and empty data", "accepted", "AuthFailed", "It authenticates no identity.",
        (("auth-packets", "empty auth digest ''", "Ok zxid=0", "AuthFailed zxid=0"),
         ("auth-packets", "empty waits for the end", "open", "closed"))),
    # ---- watches ----
    Difference(
        WATCHES, "Several kinds of watch of one connection on one path", "the last one replaces the others", "all are kept", AS_3_9,
        (("several-modes-on-one-path", "* sync *", "*Ok /", "event *; Ok /"),)),
    Difference(
        WATCHES, "checkWatches and removeWatches of type 1 and 2", "also match the data or child part of a persistent watch", "match one-shot watches only", AS_3_9,
        (("halves-of-a-persistent-watch", "alice checkWatches * type=1", "Ok", "NoWatcher"),
         ("halves-of-a-persistent-watch", "alice checkWatches * type=2", "Ok", "NoWatcher"),
         ("halves-of-a-persistent-watch", "alice removeWatches * type=2", "Ok", "NoWatcher"),
         ("halves-of-a-persistent-watch", "alice setData *", "Ok *", "event NodeDataChanged /halves-of-a-persistent-watch; Ok *"),
         ("halves-of-a-persistent-watch", "alice removeWatches * type=1", "Ok", "NoWatcher"),
         ("halves-of-a-persistent-watch", "alice create */d", "Ok *", "event NodeChildrenChanged /halves-of-a-persistent-watch; Ok *"),
         ("halves-of-a-persistent-watch", "alice removeWatches * type=3", "NoWatcher", "Ok"))),
    Difference(
        WATCHES, "checkWatches and removeWatches of type 4 and 5", "MarshallingError", "persistent and recursive watches", AS_3_9,
        tuple(("types-of-3-9", f"alice {step}", "MarshallingError", synod) for step, synod in (
            ("checkWatches * type=4", "Ok"), ("checkWatches * type=5", "NoWatcher"), ("removeWatches * type=5", "NoWatcher"),
            ("removeWatches * type=4", "Ok"), ("removeWatches * type=4 #2", "NoWatcher"), ("checkWatches * type=4 #2", "NoWatcher"),
            ("checkWatches * type=5 #2", "Ok"), ("removeWatches * type=5 #2", "Ok"), ("removeWatches * type=5 #3", "NoWatcher")))
        + (("types-of-3-9", "alice setData *", "event *", "Ok *"),)),
    Difference(
        WATCHES, "checkWatches when only another connection watches the path", "Ok", "NoWatcher", "The request concerns only the caller's watches.",
        (("watches-of-another-connection", "alice checkWatches *", "Ok", "NoWatcher"),)),
    Difference(
        WATCHES, "Events of setWatches on a node that the caller may not read", "sent", "not sent", "As for all other events.",
        (("set-watches-without-read", "bob setWatches *", "event *; Ok", "Ok"),)),
    # ---- multi ----
    Difference(
        MULTI, "A multi of more than 5,000 operations", "done",
        "done; but the first one is BadArguments unless every server is up and [supports it](../upgrades.md#state-machine-versions)",
        "It needs a newer log format, which every server must support."),
    Difference(
        MULTI, "A multi of more than 500,000 operations; a multiRead with more than 64 MiB of results", "answered if the heap allows",
        "BadArguments", "Each runs uninterrupted, while other clients wait."),
    Difference(
        MULTI, "Results of create2, createContainer and createTTL in a multi", "by the flag: type 1 with the path alone, unless it is 4, 5 or 6",
        "type 15, with path and Stat", AS_3_9,
        (("multi-create2", "alice multi *", "Ok | 1 header=Ok /* | end -1 -1", "Ok | 15 header=Ok /*{c=*} | end -1 -1"),)),
    Difference(
        MULTI, "Unknown flags in a multi", "BadArguments for that operation", "MarshallingError for all of it", AS_3_9,
        (("multi-with-strange-flags", "alice multi *", "Ok | -1 *BadArguments *", "MarshallingError"),)),
    Difference(
        MULTI, "createTTL with a flag that is not for TTL nodes in a multi", "creates the kind of node that the flag gives", "BadArguments for that operation",
        "As outside a multi.",
        (("multi-with-strange-flags", "alice multi [createTTL *", "Ok | 1*", "Ok | -1 header=BadArguments *"),
         ("multi-with-strange-flags", "alice getChildren *", "Ok ['t0', 't1', 't4']", "Ok []"))),
    Difference(
        MULTI, "The reply to a multiRead of writes alone", "MarshallingError, with an end header after it", "MarshallingError",
        "Clients stop reading at the error.",
        (("multi-read", "alice multiRead [*", "MarshallingError then 9 bytes: ffffffff01ffffffff", "MarshallingError"),)),
    # ---- quotas ----
    Difference(
        QUOTAS, "Hard limits without `enforceQuota`", "only warn", "are enforced; `enforceQuota=false` turns that off",
        "A hard limit is expected to be enforced.",
        (("alone-quota", "alice create */a '1234'", "Ok *", "QuotaExceeded"), ("alone-quota", "alice setData */a *", "Ok *", "NoNode"),
         ("alone-quota", "alice getData *", "Ok 'count=2,bytes=5' *", "Ok 'count=1,bytes=0' *"),
         ("alone-quota", "order of the zxids", "*", "(no such step)"))),
    Difference(
        QUOTAS, "Usage within a multi", "as before the multi", "as the earlier operations left it",
        "A multi cannot exceed the quota, and can free space for its later operations.",
        (("quotas-within-a-multi", "alice multi [delete *", "Ok | -1 header=Ok Ok | -1 header=QuotaExceeded *", "Ok | 2 header=Ok  | 1 header=Ok *"),
         ("quotas-within-a-multi", "alice delete */a v=-1", "Ok", "NoNode"), ("quotas-within-a-multi", "alice delete */b v=-1", "NoNode", "Ok"),
         ("quotas-within-a-multi", "alice multi [create */d, *", "Ok | 1 header=Ok *", "Ok | -1 header=Ok Ok | -1 header=QuotaExceeded *"))),
    Difference(
        QUOTAS, "Usage of a quota with another quota below it", "excludes the nested quota's subtree", "includes it",
        "Usage is computed from the tree. zkCli refuses to nest quotas.",
        (("quota-on-the-deepest-prefix", "alice getData *", "Ok 'count=2,bytes=0' *", "Ok 'count=3,bytes=0' *"),
         ("quota-on-the-deepest-prefix", "alice create */b", "Ok *", "QuotaExceeded"))),
    Difference(
        QUOTAS, "Limits that cannot be read", "MarshallingError for every create below, and mntr is broken", "no limits",
        "A typing error must not stop writers.",
        tuple(("quota-texts", f"alice create */{node}/*", "MarshallingError", "Ok *") for node in ("n6", "n7", "n8"))
        + (("quota-texts", "alice getData *", "Ok 'count=1,*", "Ok 'count=3,*"),)),
    Difference(
        QUOTAS, "The usage that zookeeper_stats shows once the limits are deleted", "stays as it was", "stays current",
        "Usage is computed from the tree.",
        (("count-quota", "alice getData *", "Ok 'count=3,bytes=105' *", "Ok 'count=5,bytes=105' *"),)),
    # ---- config ----
    Difference(
        SPECIAL, "The version of the first configuration, and the mzxid of /zookeeper/config", "0", "the zxid at which the ensemble formed",
        "The configuration is part of the log from the start.",
        (("*", "*/zookeeper/config*", "Ok *{c=0 m=0 p=0 v=-1 *", "Ok *{c=0 m=z* p=0 v=-1 *"),
         ("zookeeper-subtree", "order of the zxids", "(no such step)", "*"))),
    Difference(
        SPECIAL, "Stat.version of /zookeeper/config on a standalone server", "0", "-1", "As in an ensemble.",
        (("alone-config-node", "alice get* /zookeeper/config", "Ok *{c=0 m=0 p=0 v=0 *", "Ok *{c=0 m=0 p=0 v=-1 *"),)),
    Difference(
        SPECIAL, "reconfig with a server ID that is not a number", "MarshallingError", "BadArguments", "As for any other malformed line.",
        (("reconfig-enabled", "no number to *", "MarshallingError", "BadArguments"),)),
    Difference(
        SPECIAL, "reconfig with groups or weights, one ID twice in a bulk list, or one peer address twice", "accepted; a duplicate address is "
        "refused only in an incremental change, and not on loopback", "BadArguments", "Every voter has one vote, and duplicates are mistakes."),
    Difference(
        SPECIAL, "reconfig while a majority of the new voters is not in sync", "NewConfigNoQuorum at once",
        "waits while they catch up; NewConfigNoQuorum after 30 s without progress", "A new server receives data only once it is listed."),
    Difference(
        SPECIAL, "A server that reconfig removed", "serves clients as a non-voting follower until it is stopped",
        "stays up, but disconnects its clients", "It no longer receives the log."),
    Difference(
        SPECIAL, "reconfig on a single server with its own server line", "Unimplemented unless `standaloneEnabled=false`", "works",
        "`reconfigEnabled=true` is enough to grow."),
    Difference(
        SPECIAL, "Files after a reconfig", "a new dynamic file for each version; `zoo.cfg` is rewritten",
        "`dynamicConfigFile` is rewritten in place; `zoo.cfg` never is", "The log holds [the membership](ensemble.md#membership)."),
    # ---- guarantees ----
    Difference(
        GUARANTEES, "A write whose server or leader fails while it is in flight", "ConnectionLoss; the caller has to find out whether it was done",
        "held during the leader change and applied once; the connection stays open", "The server numbers the writes of a connection."),
    Difference(
        GUARANTEES, "sync", "the leader answers without asking a quorum whether it still leads; at the leader itself it may overtake what is about "
        "to be applied", "a read barrier that a quorum confirmed", "Otherwise a read after sync can be [stale](../explanations/ensemble.md#a-read)."),
    Difference(
        GUARANTEES, "Pings", "answered by the server alone",
        "answered, in request order, when the leader has confirmed the session with a quorum: requests directly after a ping wait one round trip. "
        "Without a quorum the connection is closed, at two thirds of the timeout at the latest",
        "A client is not told that [its session](../explanations/sessions.md#sessions) is alive when the server cannot know."),
    Difference(
        GUARANTEES, "A write after another client's setACL that was already answered", "may still pass under the old ACL",
        "is checked against the new ACL", "Checks are made when the write is applied."),
    Difference(
        GUARANTEES, "Replies to auth and to unknown opcodes", "may overtake those to earlier requests", "in the order of the requests",
        "All clients accept that."),
    Difference(
        GUARANTEES, "A connect with a zxid that the server has not reached", "closed at once", "closed unless the server reaches it within a second",
        "The client need not try other servers."),
    Difference(
        GUARANTEES, "What an isolated server shows in read-only mode after a restart", "everything in its log", "everything that it knows to be committed",
        "Uncommitted writes may be discarded by the other servers."),
    Difference(
        GUARANTEES, "superDigest, skipACL, enforceQuota and extendedTypesEnabled", "of each server, from its own file",
        "of the ensemble: those of the leader's file, shortly after its election", "Replicas must reach the same decision."),
    Difference(
        GUARANTEES, "zxid", "epoch and counter, 32 bits each; an election when the counter is full", "one counter of 64 bits",
        "Clients only compare it. Tools that show its upper half as an epoch show 0, or a large number after a restore or an import."),
    Difference(
        GUARANTEES, "The counter of sequential names after 2147483647", "sticks; creates fail with NodeExists", "continues, with 10 or more digits",
        "64 bits; the last 10 characters are still digits."),
    Difference(
        GUARANTEES, "Order in which the ephemerals of one session are deleted", "that of a hash table", "always the same", "Replicas must agree."),
] + OPERATORS
