"""A host name stands for all its IP addresses, as the system's resolver gives them. gRPC's own resolver is not used."""
import asyncio
import contextlib
import ipaddress
import random
import socket
import threading

_LOOK_UP_SECONDS = 3.0
_FRESH_ANSWER_SECONDS = 0.1  # when there is an earlier answer: a failover must not wait for a name server


def _text_of(socket_address: tuple[object, ...]) -> str:
    ip, _, *flow_and_scope = socket_address
    return f"{ip}%{flow_and_scope[1]}" if flow_and_scope and flow_and_scope[1] else str(ip)


class Host:
    """One entry of a connect string, "host:port". It belongs to one event loop."""

    def __init__(self, address: str) -> None:
        host, _, port = address.rpartition(":")
        if not host or not port.isdecimal() or not 1 <= int(port) <= 65535:
            raise ValueError(f"bad server {address!r}: expected a list like host:port,host:port or host:port,host:port/chroot")
        self._name, self._port = host.removeprefix("[").removesuffix("]"), int(port)
        self._ips: list[str] = []
        self._turn = 0  # selects the address that is tried first
        self._failure = ""
        self._answered: asyncio.Event | None = None  # of the look-up in progress
        with contextlib.suppress(ValueError):
            self._ips = [str(ipaddress.ip_address(self._name))]
        self._is_name = not self._ips

    async def look_up(self) -> None:
        """Keeps the last answer while name servers are slow or silent. Raises ConnectionError if there is none."""
        if not self._is_name:
            return
        if self._answered is None:
            self._answered, self._failure = asyncio.Event(), "the name server did not answer in time"
            # Not the loop's executor, for which a program waits when it exits.
            threading.Thread(target=self._ask, args=(asyncio.get_running_loop(),), name="synod-look-up", daemon=True).start()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(_FRESH_ANSWER_SECONDS if self._ips else _LOOK_UP_SECONDS):
                await self._answered.wait()
        if not self._ips:
            raise ConnectionError(f"cannot resolve {self._name}: {self._failure}")

    def next_target(self) -> str:
        """All addresses as a target of gRPC, which connects to the first that accepts. Each call begins with the next one."""
        first, self._turn = self._turn % len(self._ips), self._turn + 1
        ips = self._ips[first:] + self._ips[:first]
        if not any(":" in ip for ip in ips):
            return "ipv4:" + ",".join(f"{ip}:{self._port}" for ip in ips)
        # A target has one family. gRPC connects to a mapped IPv4 address even on a host without IPv6.
        ips = [ip.replace("%", "%25") if ":" in ip else f"::ffff:{ip}" for ip in ips]
        return "ipv6:" + ",".join(f"[{ip}]:{self._port}" for ip in ips)

    def _ask(self, loop: asyncio.AbstractEventLoop) -> None:
        answer: list[str] | Exception
        try:
            found = socket.getaddrinfo(self._name, self._port, type=socket.SOCK_STREAM)
            answer = [_text_of(one[4]) for one in found]
        except (OSError, ValueError) as error:
            answer = error
        with contextlib.suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(self._take, answer)

    def _take(self, answer: list[str] | Exception) -> None:
        if isinstance(answer, Exception):
            self._failure = str(answer)
            if isinstance(answer, socket.gaierror) and answer.errno == socket.EAI_NONAME:
                self._ips = []
        else:
            # Name servers rotate their answers, which could undo our own rotation. The preferred family stays in front.
            preferred = {ip for ip in answer if (":" in ip) == (":" in answer[0])}
            if not self._ips:
                self._turn = random.randrange(len(preferred))  # clients spread over the servers
            self._ips = sorted(preferred) + sorted(set(answer) - preferred)
        assert self._answered is not None
        self._answered.set()
        self._answered = None
