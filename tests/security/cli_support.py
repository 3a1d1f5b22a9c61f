"""The command line's options and files for ensembles that speak only TLS."""
import os

from tests.harness.hosts import DEADLINE_SECONDS, check, eventually, run

# Generous, because a machine under load may take seconds for a handshake. A refusal must not wait for it.
TIMEOUT = ("--timeout", "60s")


def write(directory, name, settings):
    """Writes a properties file, or a text."""
    path = os.path.join(directory, name)
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as file:
        file.write(settings if isinstance(settings, str) else "".join(f"{key}={value}\n" for key, value in settings.items()))
    return path


def read(path):
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def identity(certificate, authority=None):
    return ["--cacert", (authority or certificate.issuer).cert, "--cert", certificate.cert, "--key", certificate.key, *TIMEOUT]


def fails(code, expected, *words):
    """Runs synod, which must fail long before its timeout, and name the reason."""
    error = run("synod", *words, code=code, seconds=45).stderr
    check(expected in error, f"synod {words} did not say {expected!r}: {error}")
    return error


def logs(host, text):
    eventually(lambda: text in host.log(), f"{host.name} logs {text!r}", DEADLINE_SECONDS)
