"""Builds the release's commands, and the application of the rollout against both releases."""

import shutil
from dataclasses import dataclass
from pathlib import Path

from workspaces import (
    ROOT,
    add_released_crates,
    add_todays_crates,
    build,
    edit,
    home,
    rewriting,
)


@dataclass
class Project:
    """One way in which a user of the release has set up tests/apps/upgrade."""

    # The name of its package and of its program.
    name: str
    # The lines of `[package.metadata.doudou]`, before and after the changelog's steps.
    old_metadata: str
    new_metadata: str
    # The types that MySQL has for a decimal and for a time without a stated type.
    column_types: list[str]


NARROW = Project("narrow-shop", "", "wide-columns = false", ["decimal(6,2)", "timestamp"])
WIDE = Project("wide-shop", 'edition = "2027"', 'edition = "2027"', ["decimal(18,4)", "datetime(6)"])
PROJECTS = [NARROW, WIDE]
NAMES = [project.name for project in PROJECTS]


def copy_application(folder: Path, metadata: str) -> None:
    shutil.copytree(ROOT / "tests/apps/upgrade", folder)
    manifest = folder / "Cargo.toml"
    edit(manifest, r'^name = ".*"', f'name = "{folder.name}"')
    if metadata:
        manifest.write_text(f"{manifest.read_text()}\n[package.metadata.doudou]\n{metadata}\n")


def build_old(target: Path, names: list[str]) -> Path:
    """Builds commands or projects with the release's crates, and returns the folder of the programs."""
    root = home(target) / "old"
    with rewriting(root):
        for project in PROJECTS:
            copy_application(root / project.name, project.old_metadata)
        add_released_crates(root, NAMES)
    return build(target, root, names)


def build_new(target: Path) -> Path:
    """Builds the projects with today's crates, and returns the folder of the programs."""
    root = home(target) / "new"
    with rewriting(root):
        for project in PROJECTS:
            copy_application(root / project.name, project.new_metadata)
        add_todays_crates(root, NAMES)
    return build(target, root, NAMES)
