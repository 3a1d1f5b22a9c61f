"""The connect string, and how to reach its servers."""
import asyncio
import logging
import os
import random
import ssl
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import grpc

from . import process
from .link import ChannelOptions, Link
from .names import Host
from .v1 import coordination_pb2 as pb

_log = logging.getLogger("synod")


@dataclass(frozen=True)
class Tls:
    """Paths of PEM files, which are read again for each connection. Without `ca`, gRPC's own list of public authorities is trusted."""

    ca: str | os.PathLike[str] | None = None
    certificate: str | os.PathLike[str] | None = None
    key: str | os.PathLike[str] | None = None  # unencrypted; by default it is in the certificate's file

    def load(self) -> grpc.ChannelCredentials:
        if self.key is not None and self.certificate is None:
            raise ValueError(f"the key {self.key} has no certificate; pass both")
        key, certificate = _read_pem(self.key or self.certificate, "PRIVATE KEY"), _read_pem(self.certificate, "CERTIFICATE")
        if self.certificate is not None:
            try:
                ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_cert_chain(self.certificate, self.key)
            except ssl.SSLError as error:
                if error.reason == "KEY_VALUES_MISMATCH":
                    raise ValueError(f"the key does not belong to the certificate {self.certificate}; pass its own key") from None
        return grpc.ssl_channel_credentials(_read_pem(self.ca, "CERTIFICATE"), key, certificate)


def _read_pem(path: str | os.PathLike[str] | None, label: str) -> bytes | None:
    if path is None:
        return None
    text = Path(path).read_bytes().removeprefix(b"\xef\xbb\xbf")
    if f"{label}-----".encode() not in text or (label == "PRIVATE KEY" and b"ENCRYPTED" in text):
        raise ValueError(f"{path} has no unencrypted {label.lower()} in PEM format; convert it with openssl")
    return text


class Servers:
    """The addresses and the chroot of "host:port,host:port/chroot", with the client's credentials."""

    def __init__(self, connect_string: str, tls: Tls | None, auth_data: Sequence[tuple[str, str | bytes]]) -> None:
        hosts, slash, root = connect_string.strip().partition("/")
        self.chroot = slash + root if root else ""
        if self.chroot.endswith("/") or "//" in self.chroot:
            raise ValueError(f"bad chroot {self.chroot!r}: expected a path like /a/b, without empty components or a trailing /")
        self.addresses = [host.strip() for host in hosts.split(",")]
        self._hosts = {address: Host(address) for address in self.addresses}
        self.credentials = [pb.Credential(scheme=scheme, credential=secret.encode() if isinstance(secret, str) else secret)
                            for scheme, secret in auth_data]
        self._tls = tls
        self._tls_credentials = None if tls is None else tls.load()
        self._tls_failure = ""

    async def connect(self, address: str) -> Link:
        """Raises ConnectionError."""
        await self._hosts[address].look_up()
        async with process.between_forks():
            return Link(lambda options: self._channel(address, options))

    def _channel(self, address: str, options: ChannelOptions) -> grpc.aio.Channel:
        target = self._hosts[address].next_target()
        options = [*options, ("grpc.default_authority", address)]  # the name that the certificate must have
        if self._tls is None:
            return grpc.aio.insecure_channel(target, options)
        try:
            self._tls_credentials, self._tls_failure = self._tls.load(), ""
        except (OSError, ValueError) as error:  # the files may be in the middle of a renewal
            if str(error) != self._tls_failure:
                _log.warning("cannot read the TLS files again, so the earlier ones stay in use: %s", error)
            self._tls_failure = str(error)
        return grpc.aio.secure_channel(target, self._tls_credentials, options)

    def add_chroot(self, path: str) -> str:
        """A relative path is left for the server to refuse."""
        if not self.chroot or not path.startswith("/"):
            return path
        return self.chroot if path == "/" else self.chroot + path

    def strip_chroot(self, path: str) -> str:
        return path.removeprefix(self.chroot) or "/"


class Rotation:
    """Tries the servers in a random ring, and backs off after each round without success."""

    def __init__(self, addresses: Sequence[str]) -> None:
        self._ring = random.sample(addresses, len(addresses))
        self._failures = 0

    async def next(self) -> str:
        rounds, within_round = divmod(self._failures, len(self._ring))
        if rounds > 0 and within_round == 0:
            await asyncio.sleep(min(0.02 * 2 ** min(rounds, 6), 1) * random.uniform(0.5, 1))
        self._failures += 1
        self._ring.append(self._ring.pop(0))
        return self._ring[0]

    def succeeded(self) -> None:
        self._failures = 0
