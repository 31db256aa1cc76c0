"""Runs this checkout beside the previous release.

usage: check.py TARGET [STEP...]

Without a STEP, both of these run:

  rollout   one application of both releases, side by side
  plans     the plans that the release saves for its cases, applied by today's program
"""

import sys
from pathlib import Path

import rollout
import saved_cases
from builds import NAMES, PROJECTS, build_new, build_old
from workspaces import COMMIT, VERSION

STEPS = ["rollout", "plans"]


def main(target: Path, steps: list[str]) -> int:
    print(f"the previous release is {VERSION}, at {COMMIT}")
    problems = []
    if "rollout" in steps:
        old, new = build_old(target, NAMES), build_new(target)
        for project in PROJECTS:
            problems += rollout.check(project, old, new)
    if "plans" in steps:
        old = build_old(target, ["doudou-ddl"])
        problems += saved_cases.check(old / "doudou-ddl", target / "debug/doudou-ddl")
    for problem in problems:
        print(f"error: {problem}")
    return 1 if problems else 0


if __name__ == "__main__":
    if len(sys.argv) < 2 or not set(sys.argv[2:]) <= set(STEPS):
        sys.exit(__doc__)
    sys.exit(main(Path(sys.argv[1]).resolve(), sys.argv[2:] or STEPS))
