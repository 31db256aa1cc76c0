"""Reads expected.txt."""

import re
import sys
from dataclasses import dataclass, field
from pathlib import Path

FILE = Path(__file__).with_name("expected.txt")
KINDS = ["corrected", "message", "internals", "cheaper", "taken back"]
# The section of the modules that aren't run for any release.
INTERNAL = "[internal]"
RELEASE = re.compile(r"\[(\S+) at ([0-9a-f]+)\]")
REASON = re.compile(rf"({'|'.join(KINDS)}): \S.*")


@dataclass
class Release:
    version: str
    commit: str
    # The tests that must fail, and the files that must not compile.
    failures: set = field(default_factory=set)
    # The beginnings of the names of the tests that aren't run.
    internal: set = field(default_factory=set)

    def is_internal(self, test):
        return test.startswith(tuple(self.internal))


def read_release(version):
    """Returns the release with this version, or else the first one."""
    releases, internal = [], set()
    section, has_reason = None, False
    for number, line in enumerate(FILE.read_text().splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            has_reason = False
        elif line == INTERNAL:
            section = internal
        elif header := RELEASE.fullmatch(line):
            releases.append(Release(*header.groups(), internal=internal))
            section = releases[-1].failures
        elif REASON.fullmatch(line):
            has_reason = True
        elif line.startswith(" ") and has_reason and section is not None:
            section.add(line.strip())
        else:
            sys.exit(f"error: {FILE}:{number}: expected a reason of the kinds {KINDS}, and then its tests")
    for release in releases:
        if version in (None, "", release.version):
            return release
    sys.exit(f"error: {FILE} has no release {version}")
