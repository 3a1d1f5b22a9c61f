"""What a service manager needs from both servers: notifications, and SIGHUP."""
import contextlib
import signal
import socket

from tests import BIN
from tests.harness.servers import free_ports, page, write_config, write_myid
from tests.packaging.harness import Service, check, contains, equal, eventually, run, scratch


def coordinator(directory, ports, *lines, myid=1):
    """`ports`: for clients, gRPC and admin."""
    write_myid(directory / "data", myid)
    lines = [f"dataDir={directory}/data", f"logFile={directory}/log", "clientPortAddress=127.0.0.1", f"clientPort={ports[0]}",
             f"grpcPort={ports[1]}", f"admin.serverPort={ports[2]}", *lines]
    write_config(directory / "config", {}, lines)
    return Service(BIN / "synod-coordinator", directory / "config")


def broker(directory, ensemble_port, ports, *lines):
    """`ports`: for clients and admin."""
    directory.mkdir()
    lines = ["broker.id=1", f"zookeeper.connect=127.0.0.1:{ensemble_port}", f"log.dirs={directory}/data",
             f"synod.messages.file={directory}/log", f"listeners=PLAINTEXT://127.0.0.1:{ports[0]}", f"synod.admin.port={ports[1]}", *lines]
    write_config(directory / "config", {}, lines)
    return Service(BIN / "synod-broker", directory / "config")


def a_coordinator_has_started_before_its_peers_and_reports_the_quorum_later():
    with scratch() as work, contextlib.ExitStack() as stack:
        ports = free_ports(15)
        lines = [f"server.{n + 1}=127.0.0.1:{ports[5 * n + 3]}:{ports[5 * n + 4]}" for n in range(3)]
        servers = []
        for n in range(3):
            servers.append(stack.enter_context(coordinator(work / str(n), ports[5 * n:], *lines, myid=n + 1)))
            equal(servers[n].notification(), {"READY": "1", "STATUS": "waiting for a quorum"})
            socket.create_connection(("127.0.0.1", ports[5 * n])).close()
            check(n > 0 or page("127.0.0.1", ports[2], "/ready") is None, "one server of three says that it serves")
        for n, server in enumerate(servers):
            contains(server.notification()["STATUS"], f"server {n + 1} serves clients on")
        for server in servers:
            server.stop()


def a_broker_is_ready_when_it_serves():
    with scratch() as work:
        ports = free_ports(5)
        with coordinator(work / "coordinator", ports) as server:
            server.await_coordinator()
            with broker(work / "broker", ports[0], ports[3:]) as service:
                said = service.notification()
                equal(said["READY"], "1")
                contains(said["STATUS"], f"broker 1 serves on 127.0.0.1:{ports[3]}")
                contains(run(BIN / "synod", "--servers", f"127.0.0.1:{ports[0]}", "broker", "list"), f"127.0.0.1:{ports[3]}")
                service.stop()


def a_broker_without_an_ensemble_fails_and_is_never_ready():
    with scratch() as work:
        ports = free_ports(3)
        with broker(work / "broker", ports[0], ports[1:], "zookeeper.connection.timeout.ms=1000") as service:
            equal(service.process.wait(60), 1)
            service.socket.setblocking(False)
            with contextlib.suppress(BlockingIOError):
                raise AssertionError(f"it sent {service.notification()}")


def check_reopening(service, log):
    old = log.rename(log.with_name("log.1"))
    log.mkdir()
    service.process.send_signal(signal.SIGHUP)
    eventually(lambda: "cannot reopen the log file" in old.read_text(), "the old file reports that the new one cannot be opened")
    log.rmdir()
    service.process.send_signal(signal.SIGHUP)
    eventually(lambda: log.exists() and "reopened the log file" in log.read_text(), "a new log file")
    service.stop()
    contains(log.read_text(), "shutdown complete")
    check("shutdown complete" not in old.read_text(), "the renamed file still receives lines")


def both_servers_reopen_their_log_on_sighup():
    with scratch() as work:
        ports = free_ports(5)
        with coordinator(work / "coordinator", ports) as server:
            server.await_coordinator()
            with broker(work / "broker", ports[0], ports[3:]) as service:
                equal(service.notification()["READY"], "1")
                check_reopening(service, work / "broker/log")
            check_reopening(server, work / "coordinator/log")


def sighup_does_not_stop_a_server_without_a_log_file():
    with scratch() as data, Service(BIN / "synod-coordinator", "--standalone", "--data", data, "--client-port", 0, "--admin-port", 0,
                                    "--grpc-port", 0) as server:
        server.await_coordinator()
        server.process.send_signal(signal.SIGHUP)
        server.stop()
