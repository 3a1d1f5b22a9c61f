"""What the entry point writes to the container's log."""
import sys


class StartError(Exception):
    """The container must not start. The text says why, and what to do."""


def log(text: str) -> None:
    """Writes one line. Control characters are escaped, because the text may quote a variable."""
    printable = "".join(letter if letter.isprintable() else ascii(letter)[1:-1] for letter in text)
    print(f"entrypoint: {printable}", file=sys.stderr, flush=True)
