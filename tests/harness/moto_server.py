"""moto, an imitation of Amazon's services from PyPI, on loopback. Run as a program, this module installs it."""
import re
import subprocess
import sys

from tests import CLIENTS
from tests.harness import registries
from tests.harness.servers import Process, free_ports, page

PACKAGES = ("moto[s3]==5.2.5", "flask==3.1.0", "flask-cors==5.0.0")


def install():
    registries.python_packages(PACKAGES, CLIENTS / "moto")
    return CLIENTS / "moto"


class Moto(Process):
    def __init__(self, directory):
        super().__init__("moto", directory)
        port, = free_ports(1)
        self.endpoint = f"http://127.0.0.1:{port}"
        self.launch([sys.executable, "-B", "-m", "moto.server", "-H", "127.0.0.1", "-p", str(port)],
                    env={"PYTHONPATH": str(install()), "AWS_EC2_METADATA_DISABLED": "true"})
        self.wait_until(lambda: page("127.0.0.1", port, "/moto-api/data.json"), "answers")

    def curl(self, service, path, *options):
        """Headers and body. It works only while moto checks no signatures."""
        return subprocess.run(["curl", "-sSi", "--fail-with-body", "--noproxy", "*", "--aws-sigv4", f"aws:amz:us-east-1:{service}",
                               "-u", "any:any", *options, self.endpoint + path], capture_output=True, text=True, check=True).stdout

    def iam(self, action, **members):
        """The texts of the response's elements."""
        members.update(Action=action, Version="2010-05-08")
        form = [word for name, value in members.items() for word in ("--data-urlencode", f"{name}={value}")]
        return dict(re.findall(r"<(\w+)>([^<]*)</", self.curl("iam", "/", *form)))

    def check_signatures_after(self, requests):
        """And policies."""
        self.curl("s3", "/moto-api/reset-auth", "-H", "Content-Type: text/plain", "-d", str(requests))


if __name__ == "__main__":
    install()
