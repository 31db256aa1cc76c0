#!/usr/bin/env python3
"""Measures what a newcomer waits for, beside the same project in axum; see docs/reference/performance.md.

usage: run.py [FOLDER]

It installs the command from this checkout. The new project then uses the last commit, not the files.
FOLDER keeps the builds, and a second run with it repeats only the edits.
"""

import http.client
import os
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parents[2]
EDITS = 15
# The first line of the handler that adds a book, in both projects.
HANDLER = "let NewBook { title, price } = book"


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
    shutil.copytree(HERE / "axum", home / "axum")
    folders = [home / "bookshop", home / "axum"]
    for folder in folders:
        run(folder, "cargo", "fetch", "--quiet")
    # At the same time, so that both see the same machine.
    ours, theirs = ThreadPoolExecutor().map(lambda it: run(it, "cargo", "build", "--quiet", "--jobs", "1"), folders)
    print(f"first build, CPU seconds: doudou {ours:.0f}, axum {theirs:.0f}, ratio {ours / theirs:.2f}")


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def await_answer(port, mark):
    """Adds books until the service puts `mark` into a title."""
    deadline = time.monotonic() + 300
    while time.monotonic() < deadline:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=300)
        try:
            connection.request("POST", "/books", '{"title": "Emma", "price": 1}', {"content-type": "application/json"})
            if mark.encode() in connection.getresponse().read():
                return
        except (OSError, http.client.HTTPException):
            pass
        finally:
            connection.close()
        time.sleep(0.02)
    raise SystemExit(f"no answer with {mark}")


class Project:
    """A running project. Without a watcher, its command is started again right after each edit."""

    def __init__(self, folder, file, command, watches):
        self.folder, self.file, self.command, self.watches = folder, folder / file, command, watches
        self.port, self.original, self.process = free_port(), self.file.read_text(), None
        self.start()
        await_answer(self.port, "Emma")

    def start(self):
        variables = os.environ | {"PORT": str(self.port), "GDD_PORT": str(self.port), "GDD_HOST": "127.0.0.1"}
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        self.process = subprocess.Popen(self.command, cwd=self.folder, env=variables, **quiet)

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def edit(self, mark):
        """Returns the seconds from saving the handler to its new answer."""
        [line] = [line for line in self.original.splitlines() if HANDLER in line]
        began = time.monotonic()
        self.file.write_text(self.original.replace(line, f'{line} let title = title + "{mark}";'))
        if not self.watches:
            self.stop()
            self.start()
        await_answer(self.port, mark)
        return time.monotonic() - began


def edits(home):
    ours = Project(home / "bookshop", "src/bookshop.rs", ["doudou", "run"], watches=True)
    theirs = Project(home / "axum", "src/main.rs", ["cargo", "run"], watches=False)
    try:
        # The first edit adds a line, and the others only change it.
        pairs = [(ours.edit(f"<{n}>"), theirs.edit(f"<{n}>")) for n in range(EDITS + 1)][1:]
    finally:
        for project in ours, theirs:
            project.stop()
            project.file.write_text(project.original)
    doudou, axum = map(statistics.median, zip(*pairs))
    ratio = statistics.median(a / b for a, b in pairs)
    print(f"from saving to the answer, seconds: doudou {doudou:.2f}, axum {axum:.2f}, ratio {ratio:.2f}")


def main(home):
    for name in [name for name in os.environ if name.startswith(("CARGO_TARGET", "CARGO_PROFILE", "CARGO_INCR"))]:
        del os.environ[name]
    os.environ["PATH"] = f"{home}/bin:{os.environ['PATH']}"
    if not (home / "axum").exists():
        first_builds(home)
    edits(home)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(sys.argv[1] if sys.argv[1:] else temporary).resolve()
        folder.mkdir(exist_ok=True)
        main(folder)
