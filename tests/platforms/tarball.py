"""The tarball on systems that have none of its libraries."""
import os
import shlex
import shutil
import tempfile
import time
from pathlib import Path

from tests import ROOT, module_command
from tests.harness.report import check, equal
from tests.platforms.roots import PATH, USER, fresh_root, run, tutorial

MAX_BYTES, MAX_SECONDS = 50_000_000, 15
DIRECTORY = "/tmp/a user's downloads"
OWN_NETWORK = ROOT / "tests/support/own_network.sh"
# These start the programs from SYNOD_BIN_DIR.
SUITES = {
    "Kerberos for the brokers and for librdkafka": ["tests.security.cli_kafka_test"],
    "key stores with old ciphers": ["tests.security.tls_stores_test"],
    "the schema decoder in synod": ["tests.console.schemas_test", "consume_prints"],
    "the schema decoder's sandbox": ["tests.console.schemas_test", "the_decoder_is_confined"],
    "the shell": ["tests.console.shell_test"],
}
# Without a trust store and under a host name. Arguments: the directory of the programs.
SECURE_CLUSTER = r"""
PATH=$1:$PATH
echo 127.0.0.1 synod.test >>/etc/hosts
trap 'synod-cluster down' EXIT
synod-cluster up --secure --brokers 1
tls=~/.local/state/synod/cluster/tls
printf 'security.protocol=SSL\nssl.keystore.location=%s\n' "$tls/users/admin/keystore.pem" >/client.properties
synod=(synod --brokers "$(synod-cluster bootstrap)" --command-config /client.properties --timeout 5s)
if "${synod[@]}" topic list 2>/refusal; then exit 1; fi
grep 'untrusted issuer' /refusal
mkdir -p /etc/pki/ca-trust/extracted/pem
cp "$tls/ca.pem" /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem
"${synod[@]}" topic create trusted
"${synod[@]}" produce trusted record
test "$("${synod[@]}" consume trusted --until-end)" = record
synod-cluster down
synod-cluster up --data /plain
trap 'synod-cluster down --data /plain' EXIT
synod --servers synod.test:2181 ls /
"""


def unpack(root, tarball):
    """As an ordinary user. Returns the directory of the programs."""
    shutil.copy(tarball, root.file("synod.tar.gz"))
    root.run(f"mkdir {shlex.quote(DIRECTORY)}; tar -xf /synod.tar.gz -C {shlex.quote(DIRECTORY)}", user=USER)
    (unpacked,) = root.file(DIRECTORY).iterdir()
    return f"{DIRECTORY}/{unpacked.name}/bin"


def it_is_small_and_has_no_readline(tarball):
    print(f"{tarball.name} has {tarball.stat().st_size / 1e6:.1f} MB")
    check(tarball.stat().st_size <= MAX_BYTES, "the tarball is too large")
    names = {Path(line).name for line in run("tar", "-tf", tarball).splitlines()}
    equal({name for name in names if "readline" in name}, set())
    check({"glibc.txt", "openssl.txt", "libedit.txt", "LGPL-2.1"} <= names, "a licence is missing")


def an_ordinary_user_follows_the_tutorial(release, tarball):
    with fresh_root(release) as root:
        started = time.time()
        programs = unpack(root, tarball)
        prefix = root.prefix(f"PATH={programs}:{PATH}", "HOME=/tmp/home", user=USER)
        script = ("trap 'synod-cluster down' EXIT; synod-cluster up --brokers 3; synod create /a b; synod produce a b; "
                  "echo served $(date +%s.%N)")
        seconds = float(run(OWN_NETWORK, *prefix, "bash", "-ec", script).partition("served ")[2].split()[0]) - started
        print(f"Debian {release}: serving {seconds:.1f} s after the unpacking began")
        check(seconds <= MAX_SECONDS, "the cluster starts too slowly")
        tutorial(prefix)


def host_names_and_the_hosts_authorities_work(tarball):
    """The authorities are where Red Hat keeps them, and nowhere else."""
    with fresh_root(11) as root:
        root.install("curl")
        run(OWN_NETWORK, *root.prefix(), "bash", "-ec", SECURE_CLUSTER, "bash", unpack(root, tarball))


def the_suites_pass(report, tarball):
    """The tests run on this machine, and the programs in Debian 11."""
    run(*module_command("tests.interop.fetch_clients"), cwd=ROOT)
    with fresh_root(11) as root, tempfile.TemporaryDirectory(dir="/var/tmp") as scratch:
        root.install("krb5-user")  # librdkafka runs kinit
        programs = unpack(root, tarball)
        root.share(scratch)
        wrappers = Path(scratch, "bin")
        wrappers.mkdir()
        for name in "synod", "synod-coordinator", "synod-broker":
            command = shlex.join([shutil.which("chroot"), str(root.path), f"{programs}/{name}"])
            (wrappers / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
            (wrappers / name).chmod(0o755)
        environment = {**os.environ, "SYNOD_BIN_DIR": str(wrappers), "TMPDIR": scratch}
        for name, (module, *words) in SUITES.items():
            report.run(name, lambda *command: run(*command, env=environment), OWN_NETWORK, *module_command(module), *words)
