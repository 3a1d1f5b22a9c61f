"""Calls a store through store_driver.cc."""
import os
import subprocess

import pytest

from tests import BIN


class Store:
    def __init__(self, file, location, wrapper, environment):
        self.file = file
        self.process = subprocess.Popen([*wrapper, BIN / "store_driver", location, file], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT, text=True, env={"PATH": os.environ["PATH"], **environment})

    def _call(self, line):
        print(line, file=self.process.stdin, flush=True)
        said = self.process.stdout.readline().rstrip("\n")
        assert "s3cret" not in said
        return said

    def __call__(self, line):
        said = self._call(line)
        assert said.startswith("OK: "), said
        return said[4:]

    def fails(self, line, code, *texts):
        said = self._call(line)
        assert said.startswith(code) and all(text in said for text in texts), said

    def round_trip(self):
        """Every kind of request, with a body that is large enough for `Expect: 100-continue`."""
        large = "0123456789" * 120_000
        for name, text in (("a/1", large), ("a/2", ""), ("a/3", "x"), ("b/1", "y")):
            self(f"put {name} {text}")
        assert self("get a/1") == large
        assert [self(f"get a/{number} 3") for number in (1, 2, 3)] == ["789", "", "x"]
        assert (self("list a/"), self("list a/ a/1")) == ("a/1 a/2 a/3", "a/2 a/3")
        for name in ("a/1", "a/2", "a/2"):
            self(f"delete {name}")
        assert self("list a/") == "a/3"
        self.fails("get a/1", "NOT_FOUND", "/a/1")


@pytest.fixture(name="open_store")
def open_store_fixture(tmp_path):
    """A function from the text of a store's file, and environment variables, to a Store."""
    stores = []

    def open_store(settings, location="s3://backups/prod", wrapper=(), **environment):
        file = tmp_path / f"store-{len(stores)}.properties"
        file.write_text(settings)
        stores.append(Store(file, location, wrapper, environment))
        return stores[-1]

    yield open_store
    for store in stores:
        assert store.process.communicate(timeout=60)[0] == "" and store.process.returncode == 0
