"""A server's configuration in the syntax of Java's properties files, with the origin of each line."""
import dataclasses
import re
from pathlib import Path

DEFAULT = "the image's default"
_KEY_AND_VALUE = re.compile(r"((?:\\.|[^\s=:\\])*)\s*[=:]?(.*)")


@dataclasses.dataclass(frozen=True)
class Setting:
    line: str
    value: str
    origin: str  # the name of a variable, a place in a mounted file, or DEFAULT


def _unescape(text: str) -> str:
    def replace(found: re.Match[str]) -> str:
        return chr(int(found[1], 16)) if found[1] else {"n": "\n", "r": "\r", "t": "\t", "f": "\f"}.get(found[2], found[2])

    return re.sub(r"\\u([0-9a-fA-F]{4})|\\(.)", replace, text).strip()


def _one_line(text: str) -> str:
    """The other images copy a value into the file as it is, so its escapes and continuation lines keep their meaning.

    Any other line break, and a backslash at the end, stay in the value, where they cannot begin or swallow another key.
    """
    def replace(found: re.Match[str]) -> str:
        return {"\n": r"\n", "\r": r"\r", "\\": r"\\"}.get(found[0], found[1] or "")

    return re.sub(r"\\(?:\r\n?|\n)[ \t]*|(\\.)|[\\\r\n]", replace, text)


class Settings:
    """A later line replaces an earlier one with the same key. Keys are compared without `optional_prefix`."""

    def __init__(self, optional_prefix: str = "") -> None:
        self.by_key: dict[str, Setting] = {}
        self.replaced: list[Setting] = []
        self._prefix = optional_prefix

    def __contains__(self, key: str) -> bool:
        return key in self.by_key

    def value(self, key: str) -> str:
        return self.by_key[key].value if key in self else ""

    def items(self, key: str) -> list[str]:
        """The value as a list that commas separate."""
        return [item.strip() for item in self.value(key).split(",") if item.strip()]

    def origin(self, key: str) -> str:
        return self.by_key[key].origin if key in self else DEFAULT

    def add_line(self, line: str, origin: str) -> None:
        line = _one_line(line)
        parts = _KEY_AND_VALUE.match(line)
        assert parts
        key, value = _unescape(parts[1]).removeprefix(self._prefix), _unescape(parts[2])
        if self.value(key) != value:
            self.remove(key)
        self.by_key[key] = Setting(line, value, origin)

    def add(self, key: str, text: str, origin: str) -> None:
        """`text` may hold the escapes of a properties file."""
        self.add_line(re.sub(r"[^\w.-]", "_", key) + "=" + text, origin)

    def set(self, key: str, value: str, origin: str = "") -> None:
        """`value` is literal. Without an `origin`, this adjusts the line that the key has."""
        origin = origin or self.origin(key)
        if origin == self.origin(key):
            self.by_key.pop(key, None)
        self.add(key, value.replace("\\", r"\\"), origin)

    def set_default(self, key: str, value: str) -> None:
        if not self.value(key):
            self.set(key, value, DEFAULT)

    def set_path(self, key: str, path: Path) -> None:
        """A line that names another path is replaced, and not only adjusted."""
        self.set(key, str(path), self.origin(key) if Path(self.value(key)) == path else DEFAULT)

    def remove(self, key: str) -> None:
        if key in self:
            self.replaced.append(self.by_key.pop(key))

    def add_file(self, path: Path) -> None:
        lines = enumerate(path.read_text(encoding="utf-8-sig", errors="surrogateescape").split("\n"), 1)
        for number, line in lines:
            line = line.lstrip()
            if not line or line[0] in "#!":
                continue
            while (len(line) - len(line.rstrip("\\"))) % 2:
                line = line[:-1] + next(lines, (0, ""))[1].lstrip()
            self.add_line(line, f"line {number} of {path}")

    def write(self, path: Path) -> list[str]:
        """Returns the origin of each line."""
        path.write_text("".join(f"{setting.line}\n" for setting in self.by_key.values()), encoding="utf-8", errors="surrogateescape")
        return [setting.origin for setting in self.by_key.values()]
