"""Generates clients of the kitchen sink with public generators, and calls every operation with each.

usage: check.py PROGRAM

Each language has a small driver. It reads the calls of scenario.py as JSON, makes them with the
generated types and functions, and prints each status and decoded result.
"""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent))

import scenario
from running import service

DOCUMENT = HERE.parents[1] / "http/cases/kitchen_sink/openapi-3.1.json"
TOOLS = Path(sys.prefix).parent
PATH = os.pathsep.join([f"{sys.prefix}/bin", f"{TOOLS}/node_modules/.bin", os.environ["PATH"]])
ROUNDS = 20


def go(folder):
    shutil.copytree(HERE / "go", folder, dirs_exist_ok=True)
    run(folder, "go", "tool", "oapi-codegen", "-generate", "types,client", "-package", "main", "-o", "api.go", DOCUMENT)
    run(folder, "go", "build", "-buildvcs=false", "-o", "driver")
    return [folder / "driver"]


def typescript(folder):
    shutil.copy(HERE / "driver.ts", folder)
    run(folder, "openapi-ts", "-i", DOCUMENT, "-o", "api")
    options = ["--strict", "--skipLibCheck", "--target", "es2022", "--module", "commonjs", "--types", "node"]
    run(folder, "tsc", *options, "driver.ts")
    return ["node", "driver.js"]


def python(folder):
    shutil.copy(HERE / "driver.py", folder)
    options = ["--config", HERE / "python.yml", "--meta", "none", "--output-path", "api", "--fail-on-warning"]
    run(folder, "openapi-python-client", "generate", "--path", DOCUMENT, *options)
    return ["python", "driver.py"]


# The name, the program that it needs, the build, and the width of its exact integers in bits.
LANGUAGES = [("Go", "go", go, 64), ("TypeScript", "node", typescript, 53), ("Python", "python", python, 64)]


def main(program):
    paths = json.loads(DOCUMENT.read_bytes())["paths"]
    operations = {operation["operationId"] for path in paths.values() for operation in path.values()}
    for name, needed, build, bits in LANGUAGES:
        if not shutil.which(needed, path=PATH):
            print(f"skipped: {name}, because `{needed}` is not installed")
            with open(os.environ.get("DOUDOU_SKIPS", os.devnull), "a") as skips:
                print(f"clients::{name}\t`{needed}` is not installed", file=skips)
            continue
        calls = [call for seed in range(ROUNDS) for call in scenario.calls(seed, bits)]
        if missing := operations - {operation for operation, *_ in calls}:
            sys.exit(f"error: scenario.py does not call {sorted(missing)}")
        folder = TOOLS / build.__name__
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        driver = build(folder)
        inputs = [{"operation": operation, **values} for operation, values, *_ in calls]
        with service(Path(program).resolve()) as (address, _, _):
            results = json.loads(run(folder, *driver, address, input=json.dumps(inputs)))
        for (operation, values, *expected), result in zip(calls, results, strict=True):
            if without_nulls(result) != without_nulls(expected):
                sys.exit(f"error: {name}: {operation} with {values}\nreturned {result}\nexpected {expected}")
        print(f"{name}: {len(operations)} operations pass {len(calls)} calls")


def without_nulls(value):
    """Removes the members that are `null`. Go has one value for an absent member and for `null`."""
    return json.loads(json.dumps(value), object_hook=lambda members: {k: v for k, v in members.items() if v is not None})


def run(folder, *command, input=""):
    environment = os.environ | {"PATH": PATH}
    done = subprocess.run(command, cwd=folder, env=environment, input=input, capture_output=True, encoding="utf-8")
    if done.returncode:
        sys.exit(f"error: {command[0]} failed with status {done.returncode} in {folder}:\n{done.stdout}{done.stderr}")
    return done.stdout


if __name__ == "__main__":
    main(*sys.argv[1:])
