"""The suites of scripts/vm.sh, whose help describes them."""
import argparse
import logging
import os
import shlex
import shutil
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests import ROOT
from tests.harness.report import Report
from tests.vm import chart, container, power_cuts, services
from tests.vm.image import machine_image

SUITES = {
    "services": [services.a_disk_is_added_repaired_and_replaced, services.logs_credentials_and_removal_work_as_described,
                 services.the_previous_release_is_upgraded],
    "runbooks": [services.the_runbooks_work_as_written],
    "container": [container.the_image_serves_and_keeps_its_data],
    "kubernetes": [chart.the_chart_is_upgraded_and_loses_pods_under_load],
    "power-cuts": [power_cuts.nothing_is_lost_on_ext4, power_cuts.nothing_is_lost_on_xfs, power_cuts.records_are_lost_without_syncs],
}


def build_package(checkout, *options):
    subprocess.run([checkout / "scripts/package.sh", *options], stdout=sys.stderr, check=True)
    return next(checkout.glob("build/packages/synod_*.deb"))


def build_previous_package():
    """It has no link-time optimization, so that the compiler cache shares its objects with scripts/upgrade.sh."""
    numbers = ROOT.glob("tests/compatibility/releases/*/number")
    commit = max(numbers, key=lambda file: [int(part) for part in file.read_text().split(".")]).parent.name
    checkout = ROOT / "build/vm" / commit
    if not checkout.exists():
        subprocess.run(["git", "clone", "--quiet", "--no-checkout", ROOT, checkout], check=True)
    subprocess.run(["git", "-C", checkout, "checkout", "--quiet", commit], check=True)
    subprocess.run([checkout / "scripts/packages.sh", "build", "packaging"], stdout=sys.stderr, check=True)
    # Releases before 0.6 need Debian's own compiler. Later ones find theirs with toolchain.sh.
    path = os.environ["PATH"] if (checkout / "scripts/toolchain.sh").exists() else f"/usr/bin:{os.environ['PATH']}"
    subprocess.run([checkout / "scripts/build.sh", "release", "installable"], stdout=sys.stderr, check=True,
                   env={**os.environ, "PATH": path})
    return build_package(checkout, "--built", checkout / "build/release")


def lend_machines(image, package):
    with services.Fleet(image, package) as fleet:
        for name, machine in fleet.machines.items():
            print(f"{name}: {shlex.join(machine.ssh)}", flush=True)
        signal.sigwait({signal.SIGINT, signal.SIGTERM})


def main():
    parser = argparse.ArgumentParser(prog="scripts/vm.sh")
    parser.add_argument("--package", type=Path)
    parser.add_argument("--old-package", type=Path)
    parser.add_argument("--cuts", type=int, default=100)
    parser.add_argument("--seed", type=int, default=int(time.time()))
    parser.add_argument("--only", default="")
    parser.add_argument("suites", nargs="*", default=list(SUITES))
    options = parser.parse_args()
    if unknown := set(options.suites) - {*SUITES, "machines"}:
        parser.error(f"unknown suite {unknown.pop()}; see scripts/vm.sh --help")
    if "kubernetes" in options.suites and not shutil.which("micromamba"):
        parser.error("the suite kubernetes installs its programs from conda-forge; put micromamba on PATH, or name other suites")
    if options.cuts < 1:
        parser.error(f"--cuts is {options.cuts}; it must be at least 1")
    for package in options.package, options.old_package:
        if package and not package.is_file():
            parser.error(f"the package {package} is not a file; leave out its option to build one")
    known = [test for suite in options.suites for test in SUITES.get(suite, [])]
    tests = [test for test in known if options.only in test.__name__]
    if known and not tests:
        parser.error(f"--only {options.only} matches no test; choose from {', '.join(test.__name__ for test in known)}")
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    options.package = options.package or build_package(ROOT)
    if {services.the_previous_release_is_upgraded, *SUITES["kubernetes"]} & set(tests):
        options.old_package = options.old_package or build_previous_package()
    image = machine_image(filter(None, [options.package, options.old_package]))
    if "machines" in options.suites:
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
        return lend_machines(image, options.package)
    print(f"seed {options.seed}", flush=True)
    report = Report()
    for suite in options.suites:
        with ThreadPoolExecutor(2) as pool:
            for test in SUITES[suite]:
                if test in tests:
                    pool.submit(report.run, test.__name__, test, image, options)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
