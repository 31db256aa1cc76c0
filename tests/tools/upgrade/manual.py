"""Builds and tests the programs that the previous release's manual shows, against today's crates.

usage: manual.py TARGET

First it applies steps.patch, which has the upgrade steps of the changelog and nothing else. The
patched files stay in a git repository, whose `git diff` prints the patch.

A test of the release is selected if it runs the manual's code or commands as a user would.
"""

import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import blocks
import generated
from builds import build_old
from workspaces import (
    COMMIT,
    VERSION,
    add_todays_crates,
    cargo,
    edit,
    extract,
    home,
    rewriting,
)

PATCH = Path(__file__).resolve().with_name("steps.patch")
# The subfolder of the workspace with the files that the patch may change.
FILES = "manual"
GUIDES = "tests/apps/guides"
SUPPORT = "tests/support"
# The files that this helper includes.
SUPPORT_FILES = ["tests/fixtures/tls", "tests/tools/provider"]


@dataclass
class Test:
    """A test program. Today's workspace has packages and programs of the same names, so those of the
    release get the prefix `released-`."""

    name: str
    package: str
    main: str
    # Parts of the names of the selected tests. Without any, all are selected.
    filters: tuple[str, ...] = ()


RELEASED_TESTS = [
    Test("excerpts", GUIDES, "src/lib.rs"),
    Test("guides", GUIDES, "tests/main.rs", ("the_commands_of_the_pages", "centre::only_", "redis::", "webhooks::")),
    Test("conduit", "tests/apps/conduit", "tests/main.rs", ("api::", "process::", "the_tests_of_the_tutorial")),
    Test("data-layer", "tests/apps/data-layer", "tests/guide.rs", ("it_runs_",)),
    Test("example", "example-svc", "tests/it/main.rs"),
]
TESTS = [*RELEASED_TESTS, Test("new", generated.PROJECT, "tests/api.rs")]
RELEASED_PACKAGES = sorted({SUPPORT, *(test.package for test in RELEASED_TESTS)})


def append(file: Path, text: str) -> None:
    file.write_text(f"{file.read_text()}\n{text}")


def rename_packages(files: Path) -> None:
    """Lets the release's packages be members of today's workspace, beside their successors."""
    for package in RELEASED_PACKAGES:
        manifest = files / package / "Cargo.toml"
        edit(manifest, r'^\[package\]\nname = "', r"\g<0>released-")
        edit(manifest, r"^\[\[test\]\]\n(.+\n)*", "")
        # Today's crates are one folder further up.
        edit(manifest, r'path = "(?=[./]+doudou-)', 'path = "../')
        # With its other features, the release's helper would use internals of the ORM.
        support = 'path = "../../support", package = "released-doudou-test-support", features = ["servers"]'
        edit(manifest, r"^doudou-test-support = .*", f"doudou-test-support = {{ {support} }}")
    # These targets took their names from their packages.
    edit(files / "example-svc/Cargo.toml", r"^\[lib\]$", '[lib]\nname = "example_svc"')
    append(files / "tests/apps/data-layer/Cargo.toml", '[[bin]]\nname = "doudou-data-guide"\npath = "src/main.rs"\n')


def declare_tests(files: Path) -> None:
    for test in TESTS:
        append(files / test.package / "Cargo.toml", f'[[test]]\nname = "released-{test.name}"\npath = "{test.main}"\n')
    # The other modules of the guides' tests need not compile.
    main = files / GUIDES / "tests/main.rs"
    main.write_text("#![allow(dead_code)]\nmod centre;\nmod pages;\nmod redis;\nmod webhooks;\n")


def apply_steps(files: Path) -> None:
    """Applies the patch to the working tree of a new repository, whose index has the files before it."""
    for arguments in [["init", "--quiet"], ["add", "--force", "."], ["apply", "--allow-empty", str(PATCH)]]:
        if subprocess.run(["git", *arguments], cwd=files, check=False).returncode:
            sys.exit(f"error: {PATCH} can't be applied in {files}")


def compose(root: Path, old_command: Path) -> None:
    files = root / FILES
    extract(files, "docs", *SUPPORT_FILES, *blocks.SOURCES, *RELEASED_PACKAGES)
    clients = generated.write(old_command, files)
    rename_packages(files)
    declare_tests(files)
    apply_steps(files)
    blocks.write_package(root / "blocks", files, generated.PROJECT, clients)
    packages = [*RELEASED_PACKAGES, generated.PROJECT, *clients]
    add_todays_crates(root, ["blocks", *(f"{FILES}/{package}" for package in packages)])


def run(target: Path, root: Path, name: str, filters: tuple[str, ...]) -> bool:
    """Runs the selected tests of a program. It fails if a filter selects none."""
    arguments = ["--quiet", f"--test=released-{name}", "--"]
    listed = cargo(target, root, "test", *arguments, "--list", stdout=subprocess.PIPE).stdout
    tests = re.findall(r"^(\S+): test$", listed, re.MULTILINE)
    for part in filters or [""]:
        if not any(part in test for test in tests):
            print(f"error: no test of released-{name} matches `{part}`")
            return False
    print(f"Running released-{name}", *filters)
    return cargo(target, root, "test", *arguments, *filters).returncode == 0


def main(target: Path) -> int:
    print(f"the previous release is {VERSION}, at {COMMIT}")
    old_command = build_old(target, ["doudou"]) / "doudou"
    root = home(target) / "manual"
    with rewriting(root):
        compose(root, old_command)

    selected = {test.name: test.filters for test in TESTS} | {"blocks": ()}
    targets = [f"--test=released-{name}" for name in selected]
    if cargo(target, root, "build", "--keep-going", *targets).returncode:
        problem = "the release's programs can't be built"
    elif failed := [name for name, filters in selected.items() if not run(target, root, name, filters)]:
        problem = f"these programs of the release fail: {', '.join(failed)}"
    else:
        return 0
    print(f"error: {problem}. Undo the break, or add its step to the changelog and to the patch:")
    print(f"edit the files in {root / FILES}, and run `git diff >{PATCH}` there")
    return 1


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    sys.exit(main(Path(sys.argv[1]).resolve()))
