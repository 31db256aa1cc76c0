"""Lets the previous release judge this checkout.

usage: check.py TARGET [STEP...]

Without a STEP, all of these run:

  rollout       one application of both releases, side by side
  cases         the plans that the release saves for its cases, applied by today's program
  command, migrations, orm, contract, ddl
                the release's test programs, against today's crates and programs
  plans         its tests of saved plans again, with the plans that it saves itself

The release is the first one in expected.txt, or the one that DOUDOU_PREVIOUS names there.
"""

import os
import sys
from pathlib import Path

import old_tests
import rollout
import saved_cases
from expected import read_release
from workspaces import Workspaces

TEST_STEPS = [*old_tests.PROGRAMS, "plans"]
STEPS = ["rollout", "cases", *TEST_STEPS]


def main(target, steps):
    if not set(steps) <= set(STEPS):
        sys.exit(__doc__)
    release = read_release(os.environ.get("DOUDOU_PREVIOUS"))
    print(f"the previous release is {release.version}, at {release.commit}")
    workspaces = Workspaces(target, release)
    old, new = workspaces.build_old_programs(), target / "debug"

    problems = []
    if "rollout" in steps:
        problems += rollout.check(old / "upgrade-shop", new / "upgrade-shop")
    if "cases" in steps:
        problems += saved_cases.check(workspaces.old_cases(), old / "doudou-ddl", new / "doudou-ddl")
    if labels := [step for step in steps if step in TEST_STEPS]:
        problems += old_tests.check(workspaces, release, old / "doudou-ddl", labels)
    for problem in problems:
        print(f"error: {problem}")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).resolve(), sys.argv[2:] or STEPS))
