"""Applies the plans that the previous release saves for its cases of migrations, on MySQL.

Today's program must apply each of them, and leave tables that the release's `check` accepts. A case
is excused only if the release fares no better with its own plan.
"""

import os
import shutil
import subprocess
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from servers import MySql

APPLIED = "applied"


class Case:
    """A folder with `domain.rs`, and maybe `before.sql` and `options`."""

    def __init__(self, folder):
        self.folder = folder
        words = self.text("options").split()
        self.settings = dict(word.split("=", 1) for word in words if "=" in word)
        self.plan_flags = [f"--{word}" for word in words if word in ["prune", "ignore-order"]]
        self.sync_flags = [f"--{word}" for word in words if word.startswith("allow-")]

    def text(self, *names):
        """Returns the first of these files that exists, or else nothing."""
        files = [self.folder / name for name in names]
        return next((file.read_text() for file in files if file.exists()), "")

    def is_for_mysql(self):
        return "mysql" in self.settings.get("servers", "mysql")


def apply(case, server, saver, applier):
    """Saves a plan with one program, and applies it with another. Returns the outcome and the output."""
    database = case.folder.name[:64]
    charset = case.settings.get("database", "utf8mb4")
    create = f"DROP DATABASE IF EXISTS {database}; CREATE DATABASE {database} CHARACTER SET {charset}; USE {database};"
    server.run(create + case.text("before.mysql.sql", "before.sql"))
    with tempfile.TemporaryDirectory() as project:
        shutil.copy(case.folder / "domain.rs", project)
        variables = {"DATABASE_URL": server.url("admin", database)}
        steps = [
            ("not saved", saver, ["plan", "--out", "a.plan", *case.plan_flags]),
            ("not applied", applier, ["sync", "--plan", "a.plan", *case.sync_flags]),
            ("drifted", saver, ["check", *case.plan_flags]),
        ]
        for failure, program, arguments in steps:
            words = [program, f"--pre={case.settings.get('prefix', '')}", *arguments]
            done = subprocess.run(words, cwd=project, env=variables, stdin=subprocess.DEVNULL, capture_output=True, text=True)
            if done.returncode:
                return failure, done.stdout + done.stderr
    return APPLIED, ""


def judge(case, server, old, new):
    """Returns the outcome of a case, and its problem if it has one."""
    outcome, output = apply(case, server, old, new)
    if outcome in [APPLIED, "not saved"] or apply(case, server, old, old)[0] == outcome:
        return outcome, None
    return outcome, f"the saved plan of the case {case.folder.name}: {outcome}\n{output[-1500:]}"


def check(folder, old, new):
    """Returns the problems with the cases in a folder."""
    cases = [Case(file.parent) for file in sorted(folder.glob("*/domain.rs"))]
    cases = [case for case in cases if case.is_for_mysql()]
    with tempfile.TemporaryDirectory(prefix="doudou-upgrade-", dir=os.environ.get("DOUDOU_SERVER_FILES")) as home:
        server = MySql(Path(home))
        try:
            with ThreadPoolExecutor(3) as pool:
                results = list(pool.map(lambda case: judge(case, server, old, new), cases))
        finally:
            server.stop()

    counts = Counter(outcome for outcome, _ in results)
    print(f"saved plans of {len(cases)} cases:", ", ".join(f"{count} {outcome}" for outcome, count in counts.most_common()))
    problems = [problem for _, problem in results if problem]
    if counts[APPLIED] < len(cases) / 2:
        problems.append("most cases gave no plan to apply")
    return problems
