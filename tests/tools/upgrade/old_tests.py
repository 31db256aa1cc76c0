"""Runs the previous release's tests against today's crates and programs."""

import json
import os
import re
import shlex
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

from workspaces import OWN_TESTS, ROOT

# The longest come first.
PROGRAMS = ["command", "migrations", "orm", "contract", "ddl"]
# Stands in for `doudou-ddl`: the release saves each plan, and today's program does all else.
MIXED_PROGRAM = """#!/bin/sh
case " $* " in
*" plan "*) case " $* " in *" -o "* | *" --out "*) exec {old} "$@" ;; esac ;;
esac
exec {new} "$@"
"""


@dataclass
class Run:
    """One run of a test program."""

    # The first word of its entries in expected.txt.
    label: str
    program: str
    variables: dict = field(default_factory=dict)
    # The beginnings of the names of the tests to run.
    modules: tuple = ("",)


def cargo_target(program):
    return ["--test", f"released-{program}" if program in OWN_TESTS else program]


def module_of(file):
    """Returns the beginning of the names of the tests in a file of the program `migrations`."""
    path = file.removeprefix("tests/migrations/tests/").removesuffix(".rs").removesuffix("/mod")
    return path.replace("/", "::") + "::"


def compile_tests(workspaces, root):
    """Empties each file with an error until the programs compile. Returns those files."""
    targets = [word for program in PROGRAMS for word in cargo_target(program)]
    broken = set()
    while True:
        built = workspaces.cargo(root, "build", *targets, "--keep-going", "--quiet", "--message-format=json", stdout=subprocess.PIPE)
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


def runs(workspaces, root, old_ddl):
    """Returns a run of each program, and a second one of the tests that apply saved plans."""
    new_ddl = workspaces.target / "debug/doudou-ddl"
    mixed = root / "doudou-ddl-mixed"
    mixed.write_text(MIXED_PROGRAM.format(old=shlex.quote(str(old_ddl)), new=shlex.quote(str(new_ddl))))
    mixed.chmod(0o755)
    files = root / workspaces.subfolder
    sources = (files / "tests/migrations/tests").rglob("*.rs")
    saving = tuple(module_of(str(file.relative_to(files))) for file in sources if "--plan" in file.read_text())

    found = []
    for program in PROGRAMS:
        variables = {"CARGO_BIN_EXE_doudou-ddl": str(new_ddl)}
        if program in ["command", "migrations"]:
            # Their projects then share the builds of today's suite.
            variables["DOUDOU_CHECKOUT"] = str(ROOT)
        found.append(Run(program, program, variables))
    variables = {"CARGO_BIN_EXE_doudou-ddl": str(mixed), "DOUDOU_CHECKOUT": str(ROOT)}
    return [*found, Run("plans", "migrations", variables, saving)]


def run_tests(workspaces, root, release, run):
    """Returns the tests that have failed, as expected.txt names them."""

    def harness(*arguments):
        words = ["--quiet", *cargo_target(run.program), "--", *arguments]
        return workspaces.cargo(root, "test", *words, variables=run.variables, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout

    started = time.monotonic()
    listed = re.findall(r"^(\S+): test$", harness("--list", "--skip=::timed_"), re.M)
    tests = [name for name in listed if name.startswith(run.modules) and not release.is_internal(f"{run.program} {name}")]
    if run.label != run.program:
        # A test that fails in the program's first run would tell nothing in its second.
        tests = [name for name in tests if f"{run.program} {name}" not in release.failures]
    if not tests:
        raise SystemExit(f"error: `{run.label}` has no tests")
    output = harness("--format=pretty", "--color=never", "--exact", *tests)
    # Tests that start their own program print such lines too.
    results = re.findall(r"^test result: \w+\. (\d+) passed; (\d+) failed", output, re.M)
    passed, failed = map(int, results[-1]) if results else (0, 0)
    names = re.findall(r"^    (\S+)$", output.rpartition("\nfailures:\n")[2], re.M) if failed else []
    if passed == 0 or len(names) != failed:
        raise SystemExit(f"{output[-4000:]}\nerror: `{run.label}` has not run to its end")
    print(f"{run.label} of {release.version}: {passed} tests pass, and {failed} don't ({time.monotonic() - started:.0f} s)")

    details = dict(re.findall(r"^---- (\S+) stdout ----\n(.*?)(?=^---- |^failures:$)", output, re.M | re.S))
    failures = {f"{run.label} {name}": details.get(name, "") for name in names}
    for name in sorted(failures.keys() - release.failures):
        print(f"---- {name}\n{failures[name][-3000:]}")
    return failures.keys()


def check(workspaces, release, old_ddl, labels):
    """Returns the differences between the failures and the expected ones. `labels` selects the runs."""
    # An entry of the list would look stale if its database were left out.
    os.environ.pop("DOUDOU_DATABASES", None)
    # The release's skips aren't those of today's suite.
    os.environ["DOUDOU_SKIPS"] = os.devnull
    root = workspaces.with_new_crates()
    broken = compile_tests(workspaces, root)
    failures = {file for file in broken if not release.is_internal(f"migrations {module_of(file)}")}

    every_run = runs(workspaces, root, old_ddl)
    selected = [run for run in every_run if run.label in labels]
    # The tests often wait for a server or for cargo's lock, so two programs run at a time.
    with ThreadPoolExecutor(2) as pool:
        failures.update(*pool.map(lambda run: run_tests(workspaces, root, release, run), selected))

    left_out = tuple(f"{run.label} " for run in every_run if run not in selected)
    expected = {name for name in release.failures if not name.startswith(left_out)}
    return [f"{name} of {release.version} fails" for name in sorted(failures - expected)] + [
        f"{name} of {release.version} doesn't fail; remove it from expected.txt" for name in sorted(expected - failures)
    ]
