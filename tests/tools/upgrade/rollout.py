"""Runs two instances of one application on MySQL, through an upgrade and a rollback.

An operation may fail only if it also fails with the previous release alone, and even then not with
the new one alone.
"""

import subprocess
import tempfile
import threading
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from builds import NARROW, WIDE, Project
from operations import OPERATIONS, TRANSACTIONS, kept
from servers import Instance, MySql, Refused

# The release of each instance, after the start with the old one. Each stage replaces one instance.
STAGES = [("new", "old"), ("new", "new"), ("old", "new"), ("old", "old")]
VERSIONS = {"old": "1.0.0", "new": "1.1.0"}


def migrate(program: Path, server: MySql, home: Path) -> None:
    """Creates the tables. The service's account may only change rows, and in `audit` only add them."""
    grants = (
        "SELECT concat('GRANT SELECT, INSERT', IF(table_name = 'audit', '', ', UPDATE, DELETE'), ' ON ', table_name, ' TO shop')"
        f" FROM information_schema.tables WHERE table_schema = 'shop' INTO OUTFILE '{home}/grants'"
    )
    variables = {"DATABASE_URL": server.url("admin"), "SHOP_VERSION": VERSIONS["old"]}
    run = lambda *arguments: subprocess.run([program, *arguments], cwd=home, env=variables, check=True, capture_output=True)
    run("migrate", grants)
    run(*(home / "grants").read_text().splitlines())


def attempt(operations, one, other, failures):
    for operation in operations:
        try:
            operation(one, other)
        except (AssertionError, OSError, Refused) as error:
            failures.setdefault(operation.__name__, str(error))


def run_stage(one, other):
    """Returns the errors of the operations that fail."""
    failures = {}
    attempt(TRANSACTIONS + OPERATIONS, one, other, failures)
    attempt(OPERATIONS, other, one, failures)
    return failures


def during(work, instance):
    """Returns the errors of the operations that fail on one instance while `work` runs."""
    failures, is_done = {}, threading.Event()

    def use():
        while not is_done.is_set():
            attempt(OPERATIONS, instance, instance, failures)

    user = threading.Thread(target=use)
    user.start()
    try:
        work()
    finally:
        is_done.set()
        user.join()
    return failures


def show(title, failures):
    print(f"{title}: {len(failures)} of {len(TRANSACTIONS + OPERATIONS)} operations fail")
    for name, error in failures.items():
        print(f"  {name}: {error}")


def roll(programs, instances):
    def start(place, release):
        instances[place].stop()
        instances[place].start(programs[release], VERSIONS[release], seed=instances[1 - place])

    running = ("old", "old")
    for place, release in enumerate(running):
        start(place, release)
    known = run_stage(*instances)
    show("old beside old", known)
    # Deadlocks are a matter of chance, so one of the old release excuses all in which it takes part.
    transactions = {transaction.__name__ for transaction in TRANSACTIONS}
    known = known.keys() | (transactions if transactions & known.keys() else set())
    problems = []
    for stage in STAGES:
        place = 0 if stage[0] != running[0] else 1
        restarting = during(partial(start, place, stage[place]), instances[1 - place])
        running, title = stage, " beside ".join(stage)
        failures = run_stage(*instances)
        show(title, restarting | failures)
        problems += [f"{title}: {name}: {error}" for name, error in (restarting | failures).items() if name not in known]
        problems += [f"{title}: {name}: {error}" for name, error in failures.items() if name in known and "old" not in stage]
    return problems


def column_types(server: MySql) -> list[str]:
    """Returns the types of a decimal and of a time whose fields state none."""
    columns = "table_schema = 'shop' AND table_name = 'booking' AND column_name IN ('price', 'starts_at')"
    return server.run(f"SELECT column_type FROM information_schema.columns WHERE {columns} ORDER BY column_name").split()


def forget_the_step(program: Path, server: MySql, home: Path) -> list[str]:
    """Migrates narrow columns with a program that lacks `wide-columns = false`. It must stop, and
    name that line. Returns the problems."""
    variables = {"DATABASE_URL": server.url("admin"), "SHOP_VERSION": VERSIONS["new"]}
    done = subprocess.run([program, "migrate"], cwd=home, env=variables, capture_output=True, text=True, check=False)
    if done.returncode and "wide-columns = false" in done.stderr:
        return []
    return [f"without the changelog's step, the migration doesn't stop and name it: {done.stderr}"]


def check(project: Project, old: Path, new: Path) -> list[str]:
    """Returns the failures that the upgrade or the rollback has caused. `old` and `new` are the
    folders of the programs."""
    print(f"the rollout of {project.name}")
    with tempfile.TemporaryDirectory(prefix="doudou-upgrade-") as folder, ExitStack() as running:
        home = Path(folder)
        server = MySql(home)
        running.callback(server.stop)
        migrate(old / project.name, server, home)
        instances = [Instance(name, home, server.url("shop")) for name in ["one", "two"]]
        for instance in instances:
            running.callback(instance.stop)
        kept.clear()
        problems = ["the rollout has not ended"]
        try:
            problems = roll({"old": old / project.name, "new": new / project.name}, instances)
        finally:
            for log in sorted(home.glob("*.log")) if problems else []:
                print(f"--- the end of {log.name}\n{log.read_text()[-800:]}")
        if project is NARROW:
            problems += forget_the_step(new / WIDE.name, server, home)
        if (types := column_types(server)) != project.column_types:
            problems.append(f"the columns have the types {types} instead of {project.column_types}")
        return [f"{project.name}: {problem}" for problem in problems]
