"""Runs the previous release's tests of generated services and of the ORM against today's crates."""

import json
import os
import re
import subprocess
from pathlib import Path

PROGRAMS = ["contract", "orm"]
TARGETS = [word for program in PROGRAMS for word in ["--test", program]]


def compile_tests(workspaces, root):
    """Empties each file with an error until the programs compile. Returns those files."""
    broken = set()
    while True:
        built = workspaces.cargo(root, "build", *TARGETS, "--keep-going", "--quiet", "--message-format=json", stdout=subprocess.PIPE)
        if built.returncode == 0:
            return broken
        messages = [json.loads(line).get("message") for line in built.stdout.splitlines()]
        files = set()
        for error in (message for message in messages if message and message["level"] == "error"):
            print(error["rendered"])
            files |= {own_file(span, workspaces.subfolder) for span in error["spans"] if span["is_primary"]}
        if None in files or not files - broken:
            raise SystemExit("error: the tests of the previous release can't be built")
        for file in files:
            (root / workspaces.subfolder / file).write_text("")
        broken |= files


def own_file(span, subfolder):
    """Returns the path of the test file that has a span, or the call of its macro."""
    while span["expansion"]:
        span = span["expansion"]["span"]
    path = Path(os.path.normpath(span["file_name"]))
    return str(path.relative_to(subfolder)) if path.is_relative_to(f"{subfolder}/tests") else None


def run_tests(workspaces, root, program):
    """Returns the number of tests that have passed, and the output of the others by their names."""
    arguments = ["--quiet", "--test", program, "--", "--skip=::timed_", "--format=pretty", "--color=never"]
    output = workspaces.cargo(root, "test", *arguments, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout
    # Tests that start their own program print such lines too.
    results = re.findall(r"^test result: \w+\. (\d+) passed; (\d+) failed", output, re.M)
    passed, failed = map(int, results[-1]) if results else (0, 0)
    names = re.findall(r"^    (\S+)$", output.rpartition("\nfailures:\n")[2], re.M) if failed else []
    if passed == 0 or len(names) != failed:
        raise SystemExit(f"{output[-4000:]}\nerror: the program `{program}` has not run to its end")
    details = dict(re.findall(r"^---- (\S+) stdout ----\n(.*?)(?=^---- |^failures:$)", output, re.M | re.S))
    return passed, {f"{program} {name}": details.get(name, "") for name in names}


def check(workspaces, release):
    """Returns the differences between the failures and the expected ones."""
    # An entry of the list would look stale if its database were left out.
    os.environ.pop("DOUDOU_DATABASES", None)
    # The release's skips aren't those of today's suite.
    os.environ["DOUDOU_SKIPS"] = os.devnull
    root = workspaces.with_new_crates()
    failures = dict.fromkeys(compile_tests(workspaces, root), "")
    for program in PROGRAMS:
        passed, failed = run_tests(workspaces, root, program)
        print(f"{program} of {release.version}: {passed} tests pass, and {len(failed)} don't")
        failures |= failed
    unexpected = sorted(failures.keys() - release.failures)
    for name in unexpected:
        print(f"---- {name}\n{failures[name][-1500:]}")
    return [f"{name} of {release.version} fails" for name in unexpected] + [
        f"{name} of {release.version} doesn't fail; remove it from expected.txt"
        for name in sorted(release.failures - failures.keys())
    ]
