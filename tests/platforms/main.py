"""The checks of scripts/platforms.sh."""
import argparse
import functools
import os
import sys
from pathlib import Path

from tests import ROOT, module_command
from tests.harness.report import Report, Unavailable
from tests.platforms import arm64, debian, rates, tarball
from tests.platforms.roots import run
from tests.support.supervise import ensure_supervised

CHECKS = "debian-12", "debian-13", "tarball", "rates", "arm64", "container"


@functools.cache
def built(*options):
    """The last file that scripts/package.sh names."""
    return Path(run(ROOT / "scripts/package.sh", *options).splitlines()[-1])


def the_container_replaces_the_other_images():
    files = sorted(Path(os.environ.get("SYNOD_COMPOSE_FILES", os.devnull)).glob("*.y*ml"))
    print(run(*module_command("tests.packaging.compose_check"), "--from-source", *files))
    if len(files) < 5:
        raise Unavailable("the manual's commands passed, but SYNOD_COMPOSE_FILES must name a directory with five Compose files or more")


def main():
    parser = argparse.ArgumentParser(prog="scripts/platforms.sh")
    for option in "--tarball", "--arm64-tarball", "--package":
        parser.add_argument(option, type=Path)
    parser.add_argument("checks", nargs="*", default=CHECKS)
    options = parser.parse_args()
    if unknown := set(options.checks) - set(CHECKS):
        parser.error(f"unknown check {min(unknown)}; choose from {', '.join(CHECKS)}")
    ensure_supervised()
    report = Report()

    def test(function, *arguments):
        report.run(function.__name__ + "".join(f" (Debian {value})" for value in arguments if isinstance(value, int)), function, *arguments)

    for check in options.checks:
        if check.startswith("debian-"):
            test(debian.the_readme_and_the_package_work, int(check.removeprefix("debian-")))
            continue
        if check == "container":
            test(the_container_replaces_the_other_images)
            continue
        native = options.tarball or built("--only", "tarball")
        if check == "tarball":
            test(tarball.it_is_small_and_has_no_readline, native)
            for release in 11, 13:
                test(tarball.an_ordinary_user_follows_the_tutorial, release, native)
            test(tarball.host_names_and_the_hosts_authorities_work, native)
            tarball.the_suites_pass(report, native)
        elif check == "rates":
            test(rates.the_rates_are_within_their_noise, native, options.package or built("--only", "deb"))
        else:
            foreign = options.arm64_tarball or built("--arch", "arm64")
            test(arm64.the_tutorial_passes, foreign)
            test(arm64.each_architecture_opens_the_data_of_the_other, foreign, native)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
