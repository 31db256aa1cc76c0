#!/usr/bin/env python3
"""Measures the CPU time of `cargo check` and `cargo build` after an edit of a large service.

It uses the files of this checkout. FOLDER keeps the compiled dependencies for a later run.
"""

import argparse
import os
import re
import shutil
import statistics
import subprocess
import sys
from pathlib import Path

import peer
import schema

REPOSITORY = Path(__file__).resolve().parents[3]
# The table whose code is edited. Its handlers are in the middle of the trait.
TABLE = "order2"

API_ROOT = """\
pub mod domain;
pub mod svc;

doudou_rt::include_service!(pub mod api, "svc");
doudou_rt::include_tables!(pub mod dao, "domain");
"""


def run(folder, *command):
    """Runs a command, and returns the CPU seconds of it and its children."""
    process = subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    if status:
        raise SystemExit(f"{command} failed in {folder}")
    return usage.ru_utime + usage.ru_stime


def replace(file, pattern, new):
    text, count = re.subn(pattern, new, file.read_text(), count=1, flags=re.DOTALL)
    if not count:
        raise SystemExit(f"{file} has no `{pattern}`")
    file.write_text(text)


def edit_handler(file, number):
    """Adds a line to the handler that finds a row."""
    replace(file, rf"async fn get_{TABLE}\([^{{]*{{", rf"\g<0>\n    let id = id + {number};")


class Doudou:
    """A project of `doudou new --database`."""

    def __init__(self, home, name, checkout, command):
        self.name, self.folder = name, home / name
        self.declarations = self.folder
        database = f"sqlite://{home}/shop.db"
        subprocess.run([command, "new", name, "--database", database, "--doudou", checkout], cwd=home, check=True, capture_output=True)

    def move_declarations(self):
        """Follows docs/guides/large-services.md."""
        api = self.declarations = self.folder / "api"
        (api / "src").mkdir(parents=True)
        for path in "build.rs", "src/svc.rs", "src/svc", "src/domain":
            (self.folder / path).rename(api / path)
        (api / "src/lib.rs").write_text(API_ROOT)

        manifest = self.folder / "Cargo.toml"
        shutil.copy(manifest, api)
        replace(api / "Cargo.toml", r"\[profile.*", "")
        replace(api / "Cargo.toml", f'"{self.name}"', f'"{self.name}-api"')
        replace(manifest, r"\[build-dependencies\].*?\n\n", "")
        settings = f'[workspace]\n[package.metadata.doudou]\ndeclarations = "api"\n[dependencies]\n{self.name}-api = {{ path = "api" }}'
        replace(manifest, r"\[dependencies\]", settings)
        exports = f"pub use {self.name}::App;\npub use {self.name}_api::{{api, dao, domain, svc}};\n"
        (self.folder / "src/lib.rs").write_text(f"mod {self.name};\n\n{exports}")
        return self

    def handler(self, number):
        own_file = self.folder / f"src/{self.name}/{TABLE}.rs"
        edit_handler(own_file if own_file.exists() else self.folder / f"src/{self.name}.rs", number)

    def method(self, number):
        signature = f"async fn extra{number}(&self, id: i64) -> Result<domain::{TABLE.title()}, ApiError>"
        declaration = f'#[get("/extra{number}/{{id}}")]\n    {signature};\n\n    '
        replace(self.declarations / "src/svc.rs", rf"(?=/// Adds a row to `{TABLE}`)", declaration)
        body = f"{signature} {{\n        Ok(self.db.get(id).await?)\n    }}\n\n    "
        replace(self.folder / f"src/{self.name}.rs", rf"(?=async fn add_{TABLE}\()", body)

    def column(self, number):
        replace(self.declarations / f"src/domain/{TABLE}.rs", r"pub id: i64,", rf"\g<0>\n    pub extra{number}: Option<i64>,")


class Peer:
    name = "peer"

    def __init__(self, home, tables):
        self.folder = home / self.name
        for path, text in peer.files(tables).items():
            (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / path).write_text(text)

    def handler(self, number):
        edit_handler(self.folder / f"src/handlers/{TABLE}.rs", number)

    def method(self, number):
        file = self.folder / f"src/handlers/{TABLE}.rs"
        original = re.search(r"/// Finds a row\..*?\n}\n", file.read_text(), re.DOTALL)[0]
        copy = original.replace(f"get_{TABLE}", f"extra{number}").replace(f"/{TABLE}/", f"/extra{number}/")
        replace(file, r"OpenApiRouter::new\(\)", rf"\g<0>\n        .routes(routes!(extra{number}))")
        file.write_text(f"{file.read_text()}\n{copy}")

    def column(self, number):
        replace(self.folder / f"src/entities/{TABLE}.rs", r"pub id: i64,", rf"\g<0>\n    pub extra{number}: Option<i64>,")


def command_of(checkout, home):
    """Builds the `doudou` command of a checkout."""
    target = home / "commands" / checkout.name
    run(checkout, "cargo", "build", "--quiet", "--locked", "--package", "doudou", "--profile", "tool", "--target-dir", target)
    return target / "tool/doudou"


def create_projects(options):
    home = options.folder / "projects"
    shutil.rmtree(home, ignore_errors=True)
    home.mkdir(parents=True)
    tables = schema.tables(options.tables)
    schema.create(home / "shop.db", tables)

    command = options.command or command_of(REPOSITORY, options.folder)
    projects = [
        Peer(home, tables),
        Doudou(home, "new", REPOSITORY, command),
        Doudou(home, "moved", REPOSITORY, command).move_declarations(),
    ]
    if options.before:
        checkout, command = options.before
        projects.append(Doudou(home, "before", checkout, command))
    return projects


def measure(projects, edits, rounds):
    """Prints a table with the median for each edit and project, and its ratio to the peer."""
    print("| edit | cargo | " + " | ".join(project.name for project in projects) + " |")
    number = 0
    for action in "check", "build":
        for project in projects:
            run(project.folder, "cargo", action, "--quiet")
        for edit in edits:
            seconds = [[] for _ in projects]
            # The projects take turns, so that all see the same machine.
            for _ in range(rounds):
                number += 1
                for project, own in zip(projects, seconds):
                    getattr(project, edit)(number)
                    own.append(run(project.folder, "cargo", action, "--quiet"))
            medians = [statistics.median(own) for own in seconds]
            cells = " | ".join(f"{median:.1f} ({median / medians[0]:.2f})" for median in medians)
            print(f"| {edit} | {action} | {cells} |", flush=True)


def main():
    def path(text):
        return Path(text).resolve()

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=path)
    parser.add_argument("--tables", type=int, default=74)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--edits", nargs="+", choices=["handler", "method", "column"], default=["handler", "method", "column"])
    parser.add_argument("--command", type=path, help="the `doudou` command of this checkout, if it is built already")
    parser.add_argument("--before", type=path, nargs=2, metavar=("CHECKOUT", "COMMAND"), help="also measure another version")
    options = parser.parse_args()
    if options.tables < 10:
        sys.exit("`doudou new` writes the measured layout only for ten or more tables")

    for name in [name for name in os.environ if name.startswith(("CARGO_PROFILE", "CARGO_INCR"))]:
        del os.environ[name]
    os.environ["CARGO_TARGET_DIR"] = str(options.folder / "target")
    measure(create_projects(options), options.edits, options.rounds)


if __name__ == "__main__":
    main()
