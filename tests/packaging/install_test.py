"""`cmake --install`, and the installed programs."""
import sys

from tests import BUILD
from tests.packaging import cluster_cases, manual_cases, service_cases, version_cases
from tests.packaging.harness import COMMANDS, Suite, check, contains, equal, files_below, run, scratch

UNITS = {"synod-coordinator.service": "notify", "synod-broker.service": "notify", "synod-topic-backup.service": "exec",
         "synod-ensemble-backup.service": "exec"}


def install(*options, **more):
    run("cmake", "--install", BUILD, *options, **more)


def it_installs_into_a_relative_prefix_with_a_space(prefix):
    install("--prefix", prefix.name, cwd=prefix.parent)
    expected = {"etc/synod/zoo.cfg", "etc/synod/server.properties", "etc/logrotate.d/synod", "lib/libsynod_client.a",
                "lib/cmake/Synod/SynodConfig.cmake", "lib/pkgconfig/synod.pc", "include/synod/coordinator/client/client.h",
                "share/synod/helm/synod/files/alerts.yml", "share/synod/monitoring/dashboard.json",
                "share/synod/proto/synod/v1/coordination.proto", *(f"bin/{command}" for command in COMMANDS)}
    equal(expected - files_below(prefix), set(), "missing files")


def the_components_divide_the_files_and_honour_destdir(prefix):
    with scratch() as work:
        parts = {}
        for component in ("programs", "development", "container"):
            install("--prefix", "/opt/synod", "--component", component, env={"DESTDIR": work / component})
            parts[component] = {name.removeprefix("opt/synod/") for name in files_below(work / component)}
        equal(sorted(name for part in parts.values() for name in part), sorted(files_below(prefix)))
        check("share/synod/container/entrypoint.py" in parts["container"], "the component container lacks the entry point")
        check("bin/synod" in parts["programs"] and "lib/pkgconfig/synod.pc" in parts["development"], "the components are mixed up")
        contains((work / "programs/opt/synod/lib/systemd/system/synod-broker.service").read_text(),
                 '\nExecStart="/opt/synod/bin/synod-broker" "/opt/synod/etc/synod/server.properties"\n')


def installing_again_keeps_an_edited_configuration(prefix):
    config = prefix / "etc/synod/zoo.cfg"
    config.write_text("edited\n")
    install("--prefix", prefix, "--component", "programs")
    equal(config.read_text(), "edited\n")


def systemd_accepts_the_units_and_rates_them_hardened(prefix):
    for unit, kind in UNITS.items():
        path = prefix / "lib/systemd/system" / unit
        contains(path.read_text(), f"\nType={kind}\n")
        equal(run("systemd-analyze", "verify", "--recursive-errors=no", path, env={"MANPATH": prefix / "share/man"}), "")
        # An exposure of at most 2.0 out of 10.
        run("systemd-analyze", "security", "--offline=yes", "--threshold=20", path)


def a_moved_tree_runs_five_servers_in_the_default_directory(prefix):
    moved = prefix.rename(prefix.with_name("moved"))
    links = prefix.with_name("links")
    links.mkdir()
    (links / "synod-cluster").symlink_to(moved / "bin/synod-cluster")
    cluster_cases.a_user_runs_a_cluster_with_brokers(links, servers=5, own_directory=False)


def main():
    suite = Suite()
    suite.run(version_cases.all_programs_print_the_version_of_the_project_and_a_commit)
    suite.run(version_cases.a_command_without_a_version_option_refuses_it)
    suite.run(version_cases.the_commit_is_linked_into_the_three_programs_only)
    suite.run(version_cases.the_commit_follows_git_without_configuring_again, needs=["git"])
    suite.run(service_cases.a_coordinator_has_started_before_its_peers_and_reports_the_quorum_later)
    suite.run(service_cases.a_broker_is_ready_when_it_serves)
    suite.run(service_cases.a_broker_without_an_ensemble_fails_and_is_never_ready)
    suite.run(service_cases.both_servers_reopen_their_log_on_sighup)
    suite.run(service_cases.sighup_does_not_stop_a_server_without_a_log_file)
    with scratch() as work:
        prefix = work / "my prefix"
        failed = "" if suite.run(it_installs_into_a_relative_prefix_with_a_space, prefix) else "the installation failed"
        for test, needs in (
            (the_components_divide_the_files_and_honour_destdir, []),
            (installing_again_keeps_an_edited_configuration, []),
            (systemd_accepts_the_units_and_rates_them_hardened, ["systemd-analyze", "man"]),
            (manual_cases.man_pages_have_every_command_and_option_of_the_help, ["groff"]),
            (manual_cases.bash_completes_commands_and_options, []),
            (cluster_cases.the_cluster_command_names_itself_as_it_was_called, []),
            (cluster_cases.down_succeeds_if_a_server_exits_at_once, []),
            (a_moved_tree_runs_five_servers_in_the_default_directory, ["curl"]),
        ):
            suite.run(test, prefix, needs=needs, unless=failed)
    return suite.end()


if __name__ == "__main__":
    sys.exit(main())
