"""The Debian packages, installed in a sandbox. It needs root."""
import os
import sys

from tests import module_command
from tests.packaging.harness import Suite, refusal, run, scratch
from tests.packaging.packages import build, package

# Ending the first process ends all others in it.
SANDBOX = ("unshare", "--mount", "--net", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc")


def dpkg_installs_upgrades_removes_and_purges_and_the_data_stays(work):
    build(work)
    print(run(*SANDBOX, *module_command("tests.packaging.lifecycle"), work, package(work, "synod"), package(work, "libsynod-dev")), end="")


def sandbox_refusal(work):
    if os.geteuid() != 0:
        return "needs root: in a user namespace, dpkg can neither write below root's directories nor give files to a second user"
    return refusal(*SANDBOX, *module_command("tests.packaging.sandbox"), str(work))


def main():
    suite = Suite()
    with scratch() as work:
        suite.run(dpkg_installs_upgrades_removes_and_purges_and_the_data_stays, work,
                  needs=["dh", "adduser", "curl", "ip", "logrotate", "man", "systemd-analyze"], unless=sandbox_refusal(work))
    return suite.end()


if __name__ == "__main__":
    sys.exit(main())
