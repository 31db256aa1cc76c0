"""Applies the plans that the previous release saves for its cases of migrations.

Today's program must apply each plan, and leave tables that the release's `check` accepts. A case is
excused only if the release fares no better with its own plan, once the project has the edition.

The cases have no manifest, so the release plans narrow columns, and today's program wide ones. Only
a plan whose SQL depends on that may need the changelog's step, and its refusal must name the step.
"""

import json
import os
import re
import shutil
import subprocess
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path

from servers import MySql, Postgres
from workspaces import extract

CASES = "tests/migrations/cases"
STEP = "wide-columns = false"
# With these lines, the release has the refusals that are today's default.
EDITION = f'edition = "2027"\n{STEP}'


class Outcome(StrEnum):
    APPLIED = "applied"
    APPLIED_AFTER_STEP = f"applied with `{STEP}`"
    NOT_SAVED = "not saved"
    NOT_APPLIED = "not applied"
    DRIFTED = "drifted"


class Case:
    """A folder with `domain.rs`, and maybe `before.sql` and `options`."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        words = self.text("options").split()
        self.settings = dict(word.split("=", 1) for word in words if "=" in word)
        self.plan_flags = [f"--{word}" for word in words if word in ["prune", "ignore-order"]]
        self.sync_flags = [f"--{word}" for word in words if word.startswith("allow-")]

    def text(self, *names: str) -> str:
        """Returns the first of these files that exists, or else nothing."""
        files = [self.folder / name for name in names]
        return next((file.read_text() for file in files if file.exists()), "")

    def is_for_mysql(self) -> bool:
        return "mysql" in self.settings.get("servers", "mysql")

    def create_database(self, server: MySql | Postgres) -> str:
        """Returns the URL of a new database. The initial tables are written in MySQL's dialect, so
        PostgreSQL starts without them."""
        name = self.folder.name[:63]
        drop = f"DROP DATABASE IF EXISTS {name};"
        if isinstance(server, Postgres):
            server.run("postgres", f"{drop} CREATE DATABASE {name};")
            return server.url(name)
        charset = self.settings.get("database", "utf8mb4")
        tables = self.text("before.mysql.sql", "before.sql")
        server.run(f"{drop} CREATE DATABASE {name} CHARACTER SET {charset}; USE {name}; {tables}")
        return server.url("admin", name)


@dataclass
class Project:
    """A folder with the structs of a case, and its database."""

    case: Case
    folder: Path
    url: str
    # The output of the last command.
    output: str = ""

    def run(self, program: Path, *arguments: str) -> bool:
        words = [str(program), f"--pre={self.case.settings.get('prefix', '')}", *arguments]
        variables = {"DATABASE_URL": self.url}
        done = subprocess.run(words, cwd=self.folder, env=variables, input="", capture_output=True, text=True, check=False)
        self.output = done.stdout + done.stderr
        return done.returncode == 0

    def set_metadata(self, line: str) -> None:
        (self.folder / "Cargo.toml").write_text(f"[package.metadata.doudou]\n{line}\n")

    def save(self, program: Path, file: str) -> list[str] | None:
        """Saves a plan, and returns its statements, or `None` if that fails."""
        if not self.run(program, "plan", "--out", file, *self.case.plan_flags):
            return None
        text = (self.folder / file).read_text()
        data = text.partition("The rest is for `doudou-ddl sync --plan`.")[2].rpartition("checksum: ")[0]
        plan = json.loads(data)["plan"]
        return [statement["sql"] for statement in plan["statements"]] + list(plan["later"])

    def apply(self, saver: Path, applier: Path) -> Outcome:
        """Saves a plan with one program, and applies it with another."""
        statements = self.save(saver, "a.plan")
        if statements is None:
            return Outcome.NOT_SAVED
        if applier == saver:
            self.set_metadata(EDITION)
        outcome, sync = Outcome.APPLIED, ["sync", "--plan", "a.plan", *self.case.sync_flags]
        if not self.run(applier, *sync):
            refusal = self.output
            if STEP not in refusal:
                return Outcome.NOT_APPLIED
            self.set_metadata("wide-columns = true")
            if self.save(saver, "wide.plan") == statements:
                self.output = f"wide columns change none of its SQL, but:\n{refusal}"
                return Outcome.NOT_APPLIED
            self.set_metadata(STEP)
            if not self.run(applier, *sync):
                return Outcome.NOT_APPLIED
            outcome = Outcome.APPLIED_AFTER_STEP
        return outcome if self.run(saver, "check", *self.case.plan_flags) else Outcome.DRIFTED


def attempt(case: Case, server: MySql | Postgres, saver: Path, applier: Path) -> tuple[Outcome, str]:
    """Returns the outcome of a case on a new database, and the last output."""
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(case.folder / "domain.rs", folder)
        project = Project(case, Path(folder), case.create_database(server))
        return project.apply(saver, applier), project.output


def judge(case: Case, server: MySql | Postgres, old: Path, new: Path) -> tuple[Outcome, str | None]:
    """Returns the outcome of a case, and its problem if it has one."""
    outcome, output = attempt(case, server, old, new)
    if outcome not in [Outcome.NOT_APPLIED, Outcome.DRIFTED] or attempt(case, server, old, old)[0] == outcome:
        return outcome, None
    return outcome, f"the saved plan of the case {case.folder.name}: {outcome}\n{output[-1500:]}"


def check_on(kind: type[MySql | Postgres], cases: list[Case], old: Path, new: Path) -> list[str]:
    """Returns the problems with the cases on a new server."""
    with tempfile.TemporaryDirectory(prefix="doudou-upgrade-", dir=os.environ.get("DOUDOU_SERVER_FILES")) as home:
        server = kind(Path(home))
        try:
            with ThreadPoolExecutor(3) as pool:
                results = list(pool.map(lambda case: judge(case, server, old, new), cases))
        finally:
            server.stop()

    counts = Counter(outcome for outcome, _ in results)
    summary = ", ".join(f"{count} {outcome}" for outcome, count in counts.most_common())
    print(f"saved plans of {len(cases)} cases on {kind.__name__}: {summary}")
    problems = [problem for _, problem in results if problem]
    if counts[Outcome.APPLIED] < len(cases) / 2:
        problems.append("most cases gave no plan to apply")
    return [f"{kind.__name__}: {problem}" for problem in problems]


def check(old: Path, new: Path) -> list[str]:
    """Returns the problems with the release's cases. `old` and `new` are the two `doudou-ddl`."""
    with tempfile.TemporaryDirectory() as folder:
        extract(Path(folder), CASES)
        cases = [Case(file.parent) for file in sorted(Path(folder, CASES).glob("*/domain.rs"))]
        # Without their initial tables, the cases with the same structs would repeat each other.
        distinct = {re.sub(r"//.*", "", case.text("domain.rs")): case for case in cases}
        on_mysql = check_on(MySql, [case for case in cases if case.is_for_mysql()], old, new)
        return on_mysql + check_on(Postgres, list(distinct.values()), old, new)
