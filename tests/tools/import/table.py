#!/usr/bin/env python3
"""Imports API documents as services and as clients, and prints the results as a Markdown table.

usage: table.py DOUDOU FOLDER DOCUMENT...

DOUDOU is the command to test. FOLDER is created, outside of any workspace, and keeps the projects.
Each service has the differences in IMPORT.md (`doudou diff`) and in samples.txt (compare.py).
"""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from compare import Comparison


def run(*command):
    """Returns whether a command succeeds. Prints its warnings and errors."""
    result = subprocess.run(command, capture_output=True, text=True)
    if result.returncode or "warning" in result.stderr:
        print(result.stderr, file=sys.stderr)
    return result.returncode == 0


def check_all():
    """Returns the crates that pass `cargo check`. A service's is its binary."""
    command = "cargo check --workspace --no-default-features --keep-going --message-format json-render-diagnostics"
    messages = map(json.loads, subprocess.run(command.split(), stdout=subprocess.PIPE).stdout.splitlines())
    return {it["target"]["name"] for it in messages if it["reason"] == "compiler-artifact"}


def row(doudou, document, name, compiled):
    written = f"{name}/openapi.json"
    if not run(doudou, "generate", "-p", name, "--doc", written):
        return [document.stem, "not imported", "", "", "", ""]
    compiles = [it in compiled for it in (name, f"{name}-client".replace("-", "_"))]
    report = Path(name, "IMPORT.md").read_text()
    comparison = Comparison(document, written)
    Path(name, "samples.txt").write_text("".join(f"{at}: {it}\n" for at, it in comparison.differences.items()))
    return [
        document.stem,
        f"{len(comparison.new.operations)} of {len(comparison.old.operations)}",
        ", ".join("yes" if it else "no" for it in compiles),
        report.partition("## Breaking")[2].count("\n- "),
        len(comparison.differences),
        f"{comparison.count:,}",
    ]


def main(doudou, folder, *documents):
    doudou = Path(shutil.which(doudou)).resolve()
    names = {Path(it).resolve(): "-".join(["api", *re.findall("[a-z0-9]+", Path(it).stem.lower())]) for it in documents}
    os.mkdir(folder)
    shutil.copy(Path(__file__).resolve().parents[3] / "Cargo.lock", folder)
    os.chdir(folder)
    Path("Cargo.toml").write_text('[workspace]\nresolver = "3"\n\n[profile.dev]\ndebug = false\nincremental = false\n')
    for document, name in names.items():
        run(doudou, "new", name, "--from", document)
        run(doudou, "client", document, "--name", name)
    compiled = check_all()
    print("| Document | Operations | Service, client compile | `doudou diff` | Sampling | Samples |")
    print("|---|--:|---|--:|--:|--:|")
    for document, name in names.items():
        print("|", " | ".join(map(str, row(doudou, document, name, compiled))), "|", flush=True)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 3 else __doc__)
