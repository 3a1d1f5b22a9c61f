"""Garage, a real S3 server, with one node on loopback and the bucket `backups`."""
import subprocess
from pathlib import Path

from tests import ROOT
from tests.harness.hosts import check
from tests.harness.servers import Process, free_ports

GARAGE = ROOT / "build/tools/garage/bin/garage"
KEY_ID, SECRET = "GK" + "0123456789ab" * 2, "5ec2e7" + "0" * 58


class Garage(Process):
    def __init__(self, directory):
        super().__init__("Garage", directory)
        check(GARAGE.exists(), f"{GARAGE} is missing; run scripts/garage.sh")
        rpc, port = free_ports(2)
        self.endpoint, self._config = f"http://127.0.0.1:{port}", Path(directory, "garage.toml")
        self._config.parent.mkdir(parents=True, exist_ok=True)
        self._config.write_text(f'''metadata_dir = "{directory}/meta"\ndata_dir = "{directory}/data"\ndb_engine = "sqlite"
            replication_factor = 1\nrpc_bind_addr = "127.0.0.1:{rpc}"\nrpc_public_addr = "127.0.0.1:{rpc}"\nrpc_secret = "{"1" * 64}"
            [s3_api]\ns3_region = "garage"\napi_bind_addr = "127.0.0.1:{port}"\nroot_domain = ".localhost"\n''')
        self.start()
        self._admin("layout", "assign", "-z", "one", "-c", "1G", self._admin("node", "id", "-q").stdout.split("@")[0])
        self._admin("layout", "apply", "--version", "1")
        self._admin("bucket", "create", "backups")
        self._admin("key", "import", "--yes", KEY_ID, SECRET)
        self._admin("bucket", "allow", "--read", "--write", "backups", "--key", KEY_ID)

    def start(self):
        self.launch([GARAGE, "-c", self._config, "server"], env={"RUST_LOG": "warn"})
        self.wait_until(lambda: self._admin("status", must=False).returncode == 0, "answers")

    def _admin(self, *words, must=True):
        done = subprocess.run([GARAGE, "-c", self._config, *words], capture_output=True, text=True, check=False)
        check(done.returncode == 0 or not must, f"garage {words}: {done.stderr}")
        return done

    def limit_bucket(self, size):
        self._admin("bucket", "set-quotas", "backups", "--max-size", size)

    def settings(self, secret=SECRET):
        return f"endpoint={self.endpoint}\nregion=garage\naccess.key.id={KEY_ID}\nsecret.access.key={secret}\n"

    def curl(self, path, *options):
        """A second client. `path` follows the bucket, and may have curl's ranges."""
        return subprocess.run(["curl", "-sS", "--fail-with-body", "--noproxy", "*", "--aws-sigv4", "aws:amz:garage:s3",
                               "-u", f"{KEY_ID}:{SECRET}", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD",
                               *options, f"{self.endpoint}/backups{path}"],
                              capture_output=True, text=True, check=True).stdout
