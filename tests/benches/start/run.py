#!/usr/bin/env python3
"""Measures what a newcomer waits for, beside the same project in axum; see docs/reference/performance.md.

usage: run.py [FOLDER]

It installs the command from this checkout. The new project then uses the last commit, not the files.
FOLDER keeps the builds, and a second run with it repeats only the edits.
"""

import http.client
import os
import re
import secrets
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parents[2]
EDITS = 15
SECRET = secrets.token_hex(32)

# A pattern in a handler of both projects, its replacement, and the request whose answer then has the mark.
Change = namedtuple("Change", "old new request")
ADD_BOOK = Change(
    r"let NewBook { title, price } = book.*",
    r'\g<0> let title = title + "MARK";',
    ("POST", "/books", '{"title": "Emma", "price": 1}'),
)
GET_TAGS = Change(r"Tags { (?:tags: )?(.*) }\)", r'Tags { tags: [\1, vec!["MARK".to_owned()]].concat() })', ("GET", "/tags"))


def run(folder, *command):
    """Runs a command, and returns the CPU seconds of it and its children."""
    process = subprocess.Popen(command, cwd=folder, stdout=sys.stderr)
    _, status, usage = os.wait4(process.pid, 0)
    if status:
        raise SystemExit(f"{command} failed in {folder}")
    return usage.ru_utime + usage.ru_stime


def first_builds(home):
    install = ["cargo", "install", "--quiet", "--locked", "--path", "doudou-build/cli", "--profile", "tool"]
    installation = run(REPOSITORY, *install, "--root", home, "--target-dir", home / "installation")
    print(f"installing the command: {installation:.0f} CPU seconds\n")
    run(home, "doudou", "new", "bookshop", "--doudou", REPOSITORY.as_uri())
    shutil.copytree(HERE / "axum-bookshop", home / "axum-bookshop")
    folders = [home / "bookshop", home / "axum-bookshop"]
    for folder in folders:
        run(folder, "cargo", "fetch", "--quiet")
    # At the same time, so that both see the same machine.
    ours, theirs = ThreadPoolExecutor().map(lambda it: run(it, "cargo", "build", "--quiet", "--jobs", "1"), folders)
    print(f"first build, CPU seconds: doudou {ours:.0f}, axum {theirs:.0f}, ratio {ours / theirs:.2f}")


def build_conduits(home):
    """Builds the tutorial's application with the dependencies that its pages add, and its peer."""
    ours, source = home / "conduit", REPOSITORY / "tests/apps/conduit"
    run(home, "doudou", "new", "conduit", "--doudou", REPOSITORY.as_uri())
    shutil.rmtree(ours / "src")
    shutil.copytree(source / "src", ours / "src")
    shutil.copy(source / "build.rs", ours)
    for page in "users", "articles", "jobs":
        text = (REPOSITORY / f"docs/tutorial/conduit/{page}.md").read_text()
        for command in re.findall(r"^\$ (cargo add .*)", text, re.MULTILINE):
            run(ours, *command.split(), "--quiet")
    theirs = shutil.copytree(HERE / "axum-conduit", home / "axum-conduit")
    for folder, built in (ours, "bookshop"), (theirs, "axum-bookshop"):
        # These builds aren't measured, so they reuse the dependencies of the first ones.
        shutil.copytree(home / built / "target", folder / "target")
        run(folder, "cargo", "build", "--quiet")


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def await_answer(port, request, mark):
    """Repeats a request until its answer contains `mark`."""
    deadline = time.monotonic() + 300
    while time.monotonic() < deadline:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=300)
        try:
            connection.request(*request, headers={"content-type": "application/json"})
            if mark.encode() in connection.getresponse().read():
                return
        except (OSError, http.client.HTTPException):
            pass
        finally:
            connection.close()
        time.sleep(0.02)
    raise SystemExit(f"no answer with {mark}")


class Project:
    """A running project. Without a watcher, `cargo run` is started again right after each edit."""

    def __init__(self, file, change, watches):
        self.folder = next(folder for folder in file.parents if (folder / "Cargo.toml").exists())
        self.file, self.change, self.watches = file, change, watches
        self.port, self.original, self.process = free_port(), file.read_text(), None
        self.start()
        await_answer(self.port, change.request, "{")

    def start(self):
        port = str(self.port)
        variables = os.environ | {"PORT": port, "GDD_PORT": port, "GDD_HOST": "127.0.0.1", "JWT_SECRET": SECRET}
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        command = ["doudou" if self.watches else "cargo", "run"]
        self.process = subprocess.Popen(command, cwd=self.folder, env=variables, **quiet)

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def edit(self, mark):
        """Returns the seconds from saving the handler to its new answer."""
        text, count = re.subn(self.change.old, self.change.new.replace("MARK", mark), self.original)
        assert count == 1, f"the handler is not in {self.file}"
        began = time.monotonic()
        self.file.write_text(text)
        if not self.watches:
            self.stop()
            self.start()
        await_answer(self.port, self.change.request, mark)
        return time.monotonic() - began


def edits(name, change, our_file, their_file):
    ours, theirs = Project(our_file, change, watches=True), Project(their_file, change, watches=False)
    try:
        # The first edit adds code, and the others only change it.
        pairs = [(ours.edit(f"<{n}>"), theirs.edit(f"<{n}>")) for n in range(EDITS + 1)][1:]
    finally:
        for project in ours, theirs:
            project.stop()
            project.file.write_text(project.original)
    doudou, axum = map(statistics.median, zip(*pairs))
    ratio = statistics.median(a / b for a, b in pairs)
    print(f"{name}, seconds from saving to the answer: doudou {doudou:.2f}, axum {axum:.2f}, ratio {ratio:.2f}")


def main(home):
    for name in [name for name in os.environ if name.startswith(("CARGO_TARGET", "CARGO_PROFILE", "CARGO_INCR"))]:
        del os.environ[name]
    os.environ["PATH"] = f"{home}/bin:{os.environ['PATH']}"
    if not (home / "bookshop").exists():
        first_builds(home)
    if not (home / "conduit").exists():
        build_conduits(home)
    edits("Conduit", GET_TAGS, home / "conduit/src/articles/mod.rs", home / "axum-conduit/src/articles.rs")
    edits("a new project", ADD_BOOK, home / "bookshop/src/bookshop.rs", home / "axum-bookshop/src/main.rs")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(sys.argv[1] if sys.argv[1:] else temporary).resolve()
        folder.mkdir(exist_ok=True)
        main(folder)
