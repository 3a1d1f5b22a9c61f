"""A13: adminUsers, the token that a server creates, and `synod --auth-file`, on every listener of real servers."""
import base64
import hashlib
import http.client
import json
import signal
import socket
import sys
from pathlib import Path

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main

OPERATOR, STRANGER = "ops:a long password", "ops:another password"
OPERATOR_HASH = base64.b64encode(hashlib.sha1(OPERATOR.encode()).digest()).decode()
ADMIN_ADDRESS = "127.0.0.9"
ADMIN_USERS = {"adminUsers": f"digest:ops:{OPERATOR_HASH}, ip:{ADMIN_ADDRESS}"}
OPERATOR_PAGES = ("/slow", "/log/level", "/commands/connections", "/commands/cons", "/commands/dump", "/commands/watches",
                  "/commands/watches_by_path")
OPERATOR_WORDS = ("cons", "dump", "wchc", "wchp")


def start_without_tokens(site, size, settings):
    for number in range(1, size + 1):
        Path(site.coordinator(number).token_file).unlink()
    return site.start_ensemble(size, settings)


def restart(server):
    server.stop(signal.SIGTERM)
    server.start().wait_ready()


def token_of(server):
    return Path(server.token_file).read_text(encoding="utf-8").strip()


def auth_file(site, text):
    path = Path(site.path, "user.auth")
    path.write_text(f"{text}\n", encoding="utf-8")
    return "--auth-file", path


def get(server, path, secret=None, source="127.0.0.1", method="GET", body=None):
    """The status and the body of an admin page."""
    connection = http.client.HTTPConnection("127.0.0.1", server.admin_port, timeout=DEADLINE_SECONDS, source_address=(source, 0))
    try:
        connection.request(method, path, body, {"Authorization": f"Basic {base64.b64encode(secret.encode()).decode()}"} if secret else {})
        reply = connection.getresponse()
        return reply.status, reply.read().decode()
    finally:
        connection.close()


def ask(server, word, source="127.0.0.1"):
    with socket.create_connection(("127.0.0.1", server.port), DEADLINE_SECONDS, (source, 0)) as connection:
        connection.sendall(word.encode())
        return b"".join(iter(lambda: connection.recv(1 << 16), b"")).decode()


def without_admin_users_only_backups_need_the_token(site):
    server, backup = start_without_tokens(site, 1, {})[0], ("backup", Path(site.path, "a.backup"))
    path, first = Path(server.token_file), token_of(server)
    equal(path.stat().st_mode & 0o777, 0o600)
    site.synod("ensemble", "snapshot")
    equal({get(server, page)[0] for page in OPERATOR_PAGES}, {200})
    check(not any("not executed" in ask(server, word) for word in OPERATOR_WORDS), "the listings are open")
    for credentials in ((), auth_file(site, "synod-admin:a guess")):
        check("--auth-file" in site.synod(*backup, *credentials, code=1).stderr, "the refusal says what to do")
    restart(server)
    site.synod(*backup, *auth_file(site, first))

    path.chmod(0o644)
    restart(server)
    site.synod(*backup, "--auth-file", path, code=1)
    check("the administrator token is disabled" in server.log(), "a token that every user can read is reported")

    path.unlink()
    restart(server)
    site.synod(*backup, *auth_file(site, first), code=1)
    site.synod(*backup, "--auth-file", path)
    check(all(token.partition(":")[2] not in server.log() for token in (first, token_of(server))), "no token is logged")

    # The server and the command line read an operator's own file alike.
    path.write_bytes(b"\xef\xbb\xbfdigest:own:secret\r\n")
    restart(server)
    site.synod(*backup, "--auth-file", path)
    site.synod(*backup, "--auth", "digest:own:secret")


def admin_users_closes_the_operators_commands_on_every_listener(site):
    server = start_without_tokens(site, 1, ADMIN_USERS)[0]
    for command in (("ensemble", "snapshot"), ("backup", Path(site.path, "a.backup"))):
        for credentials in ((), auth_file(site, STRANGER), ("--auth", f"ip:{ADMIN_ADDRESS}")):
            check("needs an administrator" in site.synod(*command, *credentials, code=1).stderr, f"{command} is refused")
        site.synod(*command, "--auth-file", server.token_file)
        site.synod(*command, *auth_file(site, OPERATOR))
    for page in OPERATOR_PAGES:
        equal([get(server, page, secret)[0] for secret in (None, STRANGER, OPERATOR, token_of(server))], [401, 401, 200, 200], page)
        equal(get(server, page, source=ADMIN_ADDRESS)[0], 200, page)
    equal([get(server, "/log/level", secret, method="PUT", body='{"level": "info"}')[0] for secret in (None, OPERATOR)], [401, 200])
    for word in OPERATOR_WORDS:
        check("not executed" in ask(server, word), f"{word} is refused")
        check("not executed" not in ask(server, word, ADMIN_ADDRESS), f"{word} is allowed from a listed address")
    equal((ask(server, "ruok"), get(server, "/metrics")[0]), ("imok", 200))

    # Ordinary clients need no credentials, and the token does not bypass ACLs.
    site.synod("create", "/private")
    site.synod("acl", "set", "/private", f"digest:ops:{OPERATOR_HASH}:cdrwa")
    site.synod("get", "/private", *auth_file(site, OPERATOR))
    site.synod("get", "/private", "--auth-file", server.token_file, code=1)

    status, configuration = get(server, "/commands/initial_configuration")
    check(status == 200 and "adminUsers" in configuration, configuration)
    shown = json.loads(configuration)["initial_configuration"] + ask(server, "conf") + server.log()
    check(OPERATOR_HASH not in shown, "the hash of an administrator's password is not shown")


def each_server_accepts_only_its_own_token(site):
    enforced = {"enforce.auth.enabled": "true", "enforce.auth.schemes": "digest"}
    servers = start_without_tokens(site, 3, {**ADMIN_USERS, **enforced})
    equal(len({token_of(server) for server in servers}), 3, "different tokens")
    leader = eventually(lambda: next((s for s in servers if s.status()["role"] == "leader"), None), "a leader", DEADLINE_SECONDS)
    follower = next(server for server in servers if server is not leader)
    token, path = ("--auth-file", follower.token_file), Path(site.path, "a.backup")

    equal(site.synod("backup", path, *auth_file(site, STRANGER), code=1).stderr.count("needs an administrator"), 1)
    check("authentication required" in site.synod("backup", path, code=1).stderr, "without any identity")
    equal(json.loads(site.synod("--json", "backup", path, *token).stdout)["server"], follower.address)
    rows = map(json.loads, site.synod("--json", "ensemble", "snapshot", *token, code=1).stdout.splitlines())
    equal([row["server"] for row in rows if "index" in row], [follower.address])
    check(f"the leader, {leader.address}" in site.synod("ensemble", "transfer", *token, code=1).stderr, "it says whose token it needs")
    site.synod("ensemble", "transfer", *(f"--auth-file={server.token_file}" for server in servers))


def an_unusable_auth_file_is_named_but_not_shown(site):
    server = site.coordinator(1)
    for text in ("", "hunter2", ":hunter2", "hunter2:"):
        error = site.synod("ensemble", "status", *auth_file(site, text), servers=[server], code=2).stderr
        check("user.auth" in error and "USER:PASSWORD" in error and "hunter2" not in error, error)
    for path in (site.path, Path(site.path, "missing")):
        check(str(path) in site.synod("ensemble", "status", "--auth-file", path, servers=[server], code=2).stderr, "the path is named")


if __name__ == "__main__":
    sys.exit(main("administrators", [without_admin_users_only_backups_need_the_token,
                                     admin_users_closes_the_operators_commands_on_every_listener,
                                     each_server_accepts_only_its_own_token, an_unusable_auth_file_is_named_but_not_shown]))
