"""A Kerberos realm for tests: Debian's krb5-kdc on loopback, with all its files in one directory and without DNS."""
import os
import shutil
import socket
import subprocess
from pathlib import Path

from tests.harness.hosts import DEADLINE_SECONDS, check, eventually
from tests.harness.servers import free_ports


def _program(name):
    path = shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin")
    check(path, f"{name} is not installed; run scripts/packages.sh")
    return path


class Realm:
    """Use it in a `with` statement. The host of every service principal is `localhost`."""

    def __init__(self, directory, name="SYNOD.TEST", max_life="10h"):
        self.name, self.directory, self.port, self.process = name, Path(directory) / name, free_ports(1)[0], None
        self.directory.mkdir(parents=True)
        self.config = self.directory / "krb5.conf"
        self.environment = {"KRB5_CONFIG": str(self.config), "KRB5RCACHEDIR": str(self.directory)}
        self.config.write_text(f"""[libdefaults]
  default_realm = {name}
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_uri_lookup = false
  dns_canonicalize_hostname = false
  qualify_shortname = ""
  rdns = false
  udp_preference_limit = 1
[domain_realm]
  localhost = {name}
[realms]
{self._realm_lines()}""")
        (self.directory / "kdc.conf").write_text(f"""[kdcdefaults]
  kdc_listen = 127.0.0.1:{self.port}
  kdc_tcp_listen = 127.0.0.1:{self.port}
[realms]
  {name} = {{
    database_name = {self.directory}/principals
    key_stash_file = {self.directory}/stash
    supported_enctypes = aes256-cts-hmac-sha1-96:normal
    max_life = {max_life}
  }}
[logging]
  default = FILE:{self.directory}/kdc.log
""")
        self._run("kdb5_util", "create", "-s", "-P", "master-password-of-the-tests")

    def __enter__(self):
        self.process = subprocess.Popen([_program("krb5kdc"), "-n"], env=self._own_environment(), stdin=subprocess.DEVNULL,
                                        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            eventually(self._listens, f"the KDC of {self.name} listens", DEADLINE_SECONDS)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def keytab(self, principal):
        """Creates the principal, which is given without its realm, on first use."""
        path = self.directory / f"{principal.replace('/', '_')}.keytab"
        if not path.exists():
            self._run("kadmin.local", stdin=f"addprinc -randkey {principal}\nktadd -k {path} {principal}\n")
            check(path.exists(), f"kadmin.local wrote no keytab for {principal}")
        return path

    def kinit(self, principal):
        """Returns a ticket cache of the principal, for KRB5CCNAME."""
        cache = f"FILE:{self.keytab(principal).with_suffix('.cache')}"
        self._run("kinit", "-k", "-t", self.keytab(principal), "-c", cache, principal)
        return cache

    def jaas_entry(self, principal):
        return (f'com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="{self.keytab(principal)}" '
                f'principal="{principal}@{self.name}";')

    def trust(self, other):
        """Lets the users of `other` get tickets for this realm's services, with the krb5.conf of either."""
        for realm, peer in ((self, other), (other, self)):
            realm._run("kadmin.local", "addprinc", "-pw", "cross-realm-password", f"krbtgt/{self.name}@{other.name}")
            realm.config.write_text(realm.config.read_text() + peer._realm_lines())
        other.config.write_text(other.config.read_text().replace(f"localhost = {other.name}", f"localhost = {self.name}"))

    def _realm_lines(self):
        return f"  {self.name} = {{\n    kdc = 127.0.0.1:{self.port}\n    primary_kdc = 127.0.0.1:{self.port}\n  }}\n"

    def _listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def _own_environment(self):
        return {**os.environ, **self.environment, "KRB5_KDC_PROFILE": str(self.directory / "kdc.conf")}

    def _run(self, program, *words, stdin=""):
        done = subprocess.run([_program(program), *map(str, words)], env=self._own_environment(), input=stdin, capture_output=True,
                              text=True, timeout=DEADLINE_SECONDS, check=False)
        check(done.returncode == 0, f"{program} {words} failed: {done.stdout}{done.stderr}")
