"""Two profiles of `synod`, of which the second is selected. Each must still lead to its chroot."""
from pathlib import Path

from tests.compatibility import stored_ensemble
from tests.compatibility.harness import TIMEOUT, equal, fails, program, run
from tests.compatibility.stored_znodes import synod

SINCE = (0, 5)
SERVERS, BROKERS = 1, 0
SETTINGS, BROKER_SETTINGS = {}, {}
FIRST, SELECTED = "prod", "staging"


def _with_profiles(cluster, *words):
    return run("env", f"SYNOD_PROFILE_DIR={Path(cluster.data) / 'profiles'}", program("synod"), *words)


def write(release, cluster):
    for name in (FIRST, SELECTED):
        synod(cluster, "create", "-p", f"/{name}/name", name)
        _with_profiles(cluster, "profile", "create", name, "--servers", f"{cluster.hosts()}/{name}", "--timeout", f"{TIMEOUT}s")
    _with_profiles(cluster, "profile", "use", SELECTED)
    return stored_ensemble.freeze(release, cluster)


def _check_profiles(cluster):
    reached = [_with_profiles(cluster, *options, "get", "/name").strip() for options in (("--profile", FIRST), ())]
    equal(reached, [FIRST, SELECTED], "the chroots of the named and the selected profile")


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected):
        test("the profiles and their selection apply", _check_profiles, cluster)


def damaged(test, release, cluster, expected):
    if test("the ensemble starts", cluster.start_servers):
        _with_profiles(cluster, "profile", "use", FIRST)
        test("another selection is noticed", fails, "chroots", _check_profiles, cluster)
