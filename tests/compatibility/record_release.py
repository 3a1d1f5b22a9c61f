"""Records a release in tests/compatibility/releases/COMMIT: a stored cluster, the stored cases and the lists of its interfaces.

It needs a checkout of the release in which the three programs are built, and Garage (scripts/garage.sh).
See docs/internals/contributing.md.
"""
import argparse
import logging
import os
import re
from pathlib import Path

from tests.compatibility import (
    client_api,
    config_keys,
    console_api,
    flags,
    proto_api,
    python_api,
    stored_cases,
    stored_cluster,
    stored_lists,
    web_api,
)
from tests.compatibility.harness import HERE, Scratch

PARTS = ("proto", "flags", "keys", "web", "client", "python", "cluster", *stored_cases.CASES)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("number", help="the release's number, such as 0.2")
    parser.add_argument("commit", help="the release's abbreviated commit, which names the directory")
    parser.add_argument("checkout", type=Path, help="its checkout, built in build/release")
    parser.add_argument("--only", choices=PARTS, action="append", help="record only this part; repeatable")
    given = parser.parse_args()
    if not re.fullmatch(r"\d+(\.\d+)+", given.number):
        parser.error(f"{given.number} is not a release number such as 0.2")
    checkout, parts, release = given.checkout.resolve(), given.only or PARTS, HERE / "releases" / given.commit
    build = checkout / "build" / "release"
    if not (build / "bin" / "synod").exists():
        parser.error(f"{build / 'bin' / 'synod'} does not exist; run scripts/build.sh release synod synod-coordinator synod-broker there")
    os.environ["SYNOD_BIN_DIR"] = str(build / "bin")
    logging.getLogger("kazoo").setLevel(logging.ERROR)  # the servers are killed under its sessions
    release.mkdir(parents=True, exist_ok=True)
    (release / "number").write_text(f"{given.number}\n")
    scratch = Scratch("record-release")
    directory = Path(scratch.path).resolve()
    if "proto" in parts:
        (release / "proto.desc").write_bytes(proto_api.descriptors(checkout / "proto"))
        stored_lists.write(release, "proto", sorted(proto_api.observe(checkout / "proto")))
    if "flags" in parts:
        stored_lists.write(release, "flags", sorted(flags.observe_programs() | flags.record_scripts(checkout)))
    if "keys" in parts:
        stored_lists.write(release, "keys", config_keys.record(checkout, directory))
    if "web" in parts:
        with web_api.loaded_cluster(directory / "web") as cluster:
            stored_lists.write(release, "routes", sorted(web_api.observe_routes(cluster, web_api.documented_routes(checkout))))
            stored_lists.write(release, "metrics", sorted(web_api.observe_metrics(cluster)))
            stored_lists.write(release, "topic_settings", sorted(web_api.observe_topic_settings(cluster)))
            stored_lists.write(release, "api", sorted(console_api.record(cluster)))
    if "client" in parts:
        stored_lists.write(release, "client", client_api.record(client_api.PUBLIC_HEADERS, [checkout, build / "proto"]))
    if "python" in parts:
        with web_api.loaded_cluster(directory / "python") as cluster:
            python_api.check_program(release, checkout, cluster)
    if "cluster" in parts:
        stored_cluster.record(release, directory / "cluster")
    for name in stored_cases.CASES:
        if name in parts:
            stored_cases.record(release, name, directory / name)
    scratch.end(False)
    print(f"recorded {', '.join(parts)} in {release}")


if __name__ == "__main__":
    main()
