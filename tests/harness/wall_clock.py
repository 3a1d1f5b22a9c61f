"""Wrong wall clocks for the programs that a test starts. The suite must name wall_clock among its PROGRAMS."""
import os
import struct
from pathlib import Path
from unittest import mock

from tests import BIN


def clock_off_by(seconds, path):
    """The wall clock of the programs that are started within. A later call with the same path moves it."""
    with open(os.open(path, os.O_WRONLY | os.O_CREAT), "wb") as file:
        file.write(struct.pack("q", seconds * 10**9))
    return mock.patch.dict(os.environ, LD_PRELOAD=str(Path(BIN).parent / "lib/libwall_clock.so"), SYNOD_WALL_CLOCK=str(path))
