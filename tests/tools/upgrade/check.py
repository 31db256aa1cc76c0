"""Lets the previous release judge this checkout.

usage: check.py TARGET [old-tests] [rollout]

`old_tests` runs that release's tests against today's crates, and `rollout` runs one application of
both releases side by side. The release is the first one in expected.txt, or the one that
DOUDOU_PREVIOUS names there.
"""

import os
import sys
from pathlib import Path

import old_tests
import rollout
from expected import read_release
from workspaces import Workspaces


def main(target, steps):
    release = read_release(os.environ.get("DOUDOU_PREVIOUS"))
    print(f"the previous release is {release.version}, at {release.commit}")
    workspaces = Workspaces(target, release)
    problems = []
    if not steps or "rollout" in steps:
        problems += rollout.check(workspaces.build_old_shop(), target / "debug/upgrade-shop")
    if not steps or "old-tests" in steps:
        problems += old_tests.check(workspaces, release)
    for problem in problems:
        print(f"error: {problem}")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).resolve(), sys.argv[2:]))
