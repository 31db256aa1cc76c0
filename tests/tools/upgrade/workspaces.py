"""Composes cargo workspaces from the previous release and from this checkout.

Each uses the checkout's build folder, and selects all its members, so that cargo reuses the crates
that the suite has compiled. Further packages are in subfolders, because cargo would take a package
at the same relative path for today's.
"""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

# The previous release.
VERSION = "0.1.13"
COMMIT = "ff42235d"

ROOT = Path(__file__).resolve().parents[3]


def home(target: Path) -> Path:
    """Returns the folder of the composed workspaces."""
    return target / "upgrade" / COMMIT


def extract(folder: Path, *paths: str) -> None:
    """Writes these paths of the release into a folder. Without paths, it writes all files."""
    archive = subprocess.run(["git", "archive", COMMIT, *paths], cwd=ROOT, stdout=subprocess.PIPE, check=False)
    if archive.returncode:
        sys.exit(f"error: git can't read the commit {COMMIT}; a shallow clone needs `git fetch --unshallow`")
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)


def edit(file: Path, pattern: str, replacement: str) -> None:
    file.write_text(re.sub(pattern, replacement, file.read_text(), flags=re.MULTILINE))


def contents(root: Path) -> dict[Path, bytes | list[str]]:
    """Returns the bytes of each file below a folder, and the entries of each folder. It ignores links."""
    found: dict[Path, bytes | list[str]] = {}
    for folder, subfolders, names in root.walk():
        found[folder] = sorted(subfolders + names)
        files = (folder / name for name in names)
        found |= {file: file.read_bytes() for file in files if not file.is_symlink()}
    return found


@contextmanager
def rewriting(root: Path) -> Iterator[None]:
    """Empties a folder, for the caller to fill. Afterwards, exactly the files that have changed have
    a new time, so cargo compiles only their packages again."""
    before = contents(root)
    times = {path: path.stat().st_mtime_ns for path in before}
    shutil.rmtree(root, ignore_errors=True)
    root.mkdir(parents=True)
    try:
        yield
    finally:
        for path, content in contents(root).items():
            if before.get(path) == content:
                os.utime(path, ns=(times[path], times[path]))
            else:
                os.utime(path)


def members(manifest: str) -> list[str]:
    listed = manifest.partition("\nmembers = [")[2].partition("]")[0]
    return re.findall(r'"([^"]+)"', listed)


def with_members(manifest: str, paths: list[str]) -> str:
    manifest = re.sub(r"^(members|default-members|exclude) = \[[^]]*\]\n", "", manifest, flags=re.MULTILINE)
    listed = ", ".join(f'"{path}"' for path in paths)
    return manifest.replace("[workspace]\n", f"[workspace]\nmembers = [{listed}]\n", 1)


def add_released_crates(root: Path, packages: list[str]) -> None:
    """Makes a folder a workspace of the release's members, and of these packages in the folder."""
    subfolder = f"v{VERSION}"
    files = root / subfolder
    extract(files)
    manifest = (files / "Cargo.toml").read_text()
    (files / "Cargo.toml").unlink()
    for member in members(manifest):
        # A package inside another workspace's folder names the root, which has moved up.
        edit(files / member / "Cargo.toml", r'^workspace = "', 'workspace = "../')
    paths = [f"{subfolder}/{member}" for member in members(manifest)] + packages
    manifest = manifest.replace('path = "', f'path = "{subfolder}/')
    (root / "Cargo.toml").write_text(with_members(manifest, paths))
    for name in ["Cargo.lock", "clippy.toml"]:
        shutil.copy(files / name, root)


def add_todays_crates(root: Path, packages: list[str]) -> None:
    """Makes a folder a workspace of this checkout's members, and of these packages in the folder."""
    manifest = (ROOT / "Cargo.toml").read_text()
    folders = {member.split("/")[0] for member in members(manifest)}
    for name in [*folders, "docs", "README.md", "clippy.toml"]:
        (root / name).symlink_to(ROOT / name)
    (root / "Cargo.toml").write_text(with_members(manifest, members(manifest) + packages))
    shutil.copy(ROOT / "Cargo.lock", root)


def programs(root: Path) -> Path:
    """Returns the folder in which cargo puts the programs of a composed workspace."""
    return root.with_name(f"{root.name}-target") / "debug"


def cargo(
    target: Path, root: Path, command: str, *arguments: str, stdout: int | None = None
) -> subprocess.CompletedProcess[str]:
    """Runs cargo in a composed workspace."""
    wrapper = 'build.rustc-workspace-wrapper="clippy-driver"'
    folders = {"CARGO_BUILD_BUILD_DIR": str(target), "CARGO_TARGET_DIR": str(programs(root).parent)}
    words = ["cargo", command, "--workspace", "--config", wrapper, *arguments]
    return subprocess.run(words, cwd=root, env=os.environ | folders, stdout=stdout, text=True, check=False)


def build(target: Path, root: Path, names: list[str]) -> Path:
    """Builds these programs of a composed workspace, and returns their folder."""
    # With an example, the dependencies get the features that they have in tests.
    if cargo(target, root, "build", "--example=caller", *(f"--bin={name}" for name in names)).returncode:
        sys.exit(f"error: the programs of {root} can't be built")
    return programs(root)
