"""The scenarios, by the sections of the protocol sheet. Importing a module registers its scenarios, in this order."""
# pylint: disable=unused-import
from tests.interop.conformance.scenarios import untouched, connecting, headers, creating, changing, reading, access, transactions  # noqa: F401
from tests.interop.conformance.scenarios import watches, rearming, removing, sessions, quotas, aging, special, malformed, odd_paths  # noqa: F401
from tests.interop.conformance.scenarios import large_requests, words, admin, alone, quorum, reconfiguring  # noqa: F401
