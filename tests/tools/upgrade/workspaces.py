"""Composes cargo workspaces from the previous release and from this checkout.

Both use the checkout's build folder, and select all their members, so that cargo reuses the crates
that the suite has compiled. The files of the release are in a subfolder, because cargo would take a
package at the same relative path for today's.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
PRODUCT = ["doudou-build", "doudou-rt", "doudou-ddl"]
SHOP = "tests/apps/upgrade"
# The test programs inside the product's packages, each with its package and its main file.
OWN_TESTS = {"command": ("doudou-build/cli", "tests/command/main.rs"), "ddl": ("doudou-ddl", "tests/main.rs")}


def members(manifest):
    return re.findall(r'"([^"]+)"', re.search(r"^members = \[(.*?)\]", manifest, re.M | re.S)[1])


def is_product(path):
    return path.split("/")[0] in PRODUCT


def with_members(manifest, paths, moved):
    """Returns a manifest with these members, and with `moved` applied to all its paths."""
    manifest = re.sub(r"^(default-members|exclude) = \[.*?\]\n", "", manifest, flags=re.M | re.S)
    manifest = re.sub(r'path = "([^"]+)"', lambda found: f'path = "{moved(found[1])}"', manifest)
    listed = ", ".join(f'"{moved(path)}"' for path in paths)
    return re.sub(r"^members = \[.*?\]", f"members = [{listed}]", manifest, count=1, flags=re.M | re.S)


def lints(manifest):
    """Returns the lints of a workspace as the tables of a package."""
    tables = re.findall(r"^\[workspace\.lints\..*?(?=^\[|\Z)", manifest, re.M | re.S)
    return "".join(tables).replace("[workspace.lints.", "[lints.")


def edit(file, pattern, replacement):
    """Edits a file, and keeps its time, so that a second run compiles nothing."""
    times = file.stat()
    file.write_text(re.sub(pattern, replacement, file.read_text(), flags=re.M))
    os.utime(file, ns=(times.st_atime_ns, times.st_mtime_ns))


def move_tests(files, program):
    """Gives a test program inside the product a package of its own, because today's crates replace
    the release's. Returns the folder of that package."""
    package, main = OWN_TESTS[program]
    folder = f"tests/{program}"
    (files / folder).mkdir()
    (files / package / "tests").rename(files / folder / "tests")
    # The golden files name the paths of their inputs.
    for golden in (files / folder).rglob("*.txt"):
        edit(golden, f"{package}/tests/", f"{folder}/tests/")
    manifest = (files / package / "Cargo.toml").read_text()
    tables = re.findall(r"^\[(?:target\..*\.)?(?:dev-)?dependencies\]\n(?:[^\[].*\n|\n)*", manifest, re.M)
    dependencies = "".join(tables).replace(", optional = true", "")
    if program == "ddl":
        dependencies = dependencies.replace("[dependencies]", '[dependencies]\ndoudou-ddl = { workspace = true, features = ["cli"] }')
    (files / folder / "Cargo.toml").write_text(
        f'[package]\nname = "released-{program}"\nversion.workspace = true\nedition.workspace = true\nautotests = false\n'
        f'[[test]]\nname = "released-{program}"\npath = "{main}"\n'
        f'[features]\ndefault = ["cli"]\ncli = []\n{dependencies}'
    )
    return folder


def redirect_paths(files):
    """Lets the variable DOUDOU_CHECKOUT name the crates with which the tests build their projects.
    The tests of the command still follow the release's manual."""
    checkout = 'if let Ok(path) = std::env::var("DOUDOU_CHECKOUT") { return Path::new(path.leak()); }'
    edit(files / "tests/support/src/lib.rs", r"^pub fn repository\(\).*\{$", rf"\g<0> {checkout}")
    for file in (files / "tests/command/tests").rglob("*.rs"):
        edit(file, r'repository\(\)\.join\("docs', f'std::path::Path::new("{files}").join("docs')


def link(path, destination):
    if path.is_symlink():
        path.unlink()
    elif path.exists():
        shutil.rmtree(path)
    path.symlink_to(destination)


class Workspaces:
    def __init__(self, target, release):
        self.target, self.release = target, release
        self.home = target / "upgrade" / release.commit
        self.subfolder = f"v{release.version}"

    def git(self, *arguments):
        done = subprocess.run(["git", *arguments], cwd=ROOT, stdout=subprocess.PIPE)
        if done.returncode:
            sys.exit(f"error: git can't read the commit {self.release.commit}; a shallow clone needs `git fetch --unshallow`")
        return done.stdout

    def released(self, path):
        return self.git("show", f"{self.release.commit}:{path}").decode()

    def extract(self, name):
        """Returns a folder with the release in its subfolder. The files keep the commit's time, so a
        second run compiles nothing."""
        root = self.home / name
        files = root / self.subfolder
        shutil.rmtree(root, ignore_errors=True)
        files.mkdir(parents=True)
        subprocess.run(["tar", "-x", "-C", files], input=self.git("archive", self.release.commit), check=True)
        for member in members((files / "Cargo.toml").read_text()):
            # A package inside another workspace's folder names the root, which has moved up.
            edit(files / member / "Cargo.toml", r'^workspace = "', 'workspace = "../')
        (files / "Cargo.toml").unlink()
        return root

    def cargo(self, root, command, *arguments, variables=None, **options):
        wrapper = 'build.rustc-workspace-wrapper="clippy-driver"'
        folders = {"CARGO_BUILD_BUILD_DIR": str(self.target), "CARGO_TARGET_DIR": str(root / "target")}
        # The release's tests of the command read this when they are compiled.
        program = {"CARGO_BIN_EXE_doudou": str(self.target / "debug/doudou")}
        words = ["cargo", command, "--workspace", "--config", wrapper, *arguments]
        return subprocess.run(words, cwd=root, env=os.environ | folders | program | (variables or {}), text=True, **options)

    def build_old_programs(self):
        """Builds the release's `doudou-ddl`, and today's application against the release's crates.
        Returns the folder of both programs."""
        root, manifest = self.extract("old-crates"), self.released("Cargo.toml")
        files = root / self.subfolder
        link(files / SHOP, ROOT / SHOP)
        paths = sorted({*members(manifest), SHOP})
        (root / "Cargo.toml").write_text(with_members(manifest, paths, lambda path: f"{self.subfolder}/{path}"))
        for name in ["Cargo.lock", "clippy.toml"]:
            shutil.copy2(files / name, root)
        self.cargo(root, "build", "--quiet", "--bin", "upgrade-shop", "--bin", "doudou-ddl", check=True)
        return root / "target/debug"

    def old_cases(self):
        """Returns the folder of the release's cases of migrations. Build its programs first."""
        return self.home / "old-crates" / self.subfolder / "tests/migrations/cases"

    def with_new_crates(self):
        """Returns a workspace that has the tests of the release, and today's crates."""
        root, old = self.extract("old-tests"), self.released("Cargo.toml")
        moved_tests = [move_tests(root / self.subfolder, program) for program in OWN_TESTS]
        redirect_paths(root / self.subfolder)
        for name in PRODUCT:
            link(root / name, ROOT / name)
            link(root / self.subfolder / name, ROOT / name)
        for name in ["docs", "README.md", "clippy.toml"]:
            link(root / name, ROOT / name)
        shutil.copy2(ROOT / "Cargo.lock", root)
        new = (ROOT / "Cargo.toml").read_text()
        tests = [path for path in members(old) if not is_product(path)]
        for member in tests:
            manifest = root / self.subfolder / member / "Cargo.toml"
            # Through the links in the subfolder, cargo would find each crate twice.
            edit(manifest, r'path = "(?=[./]+doudou-)', 'path = "../')
            # The tests keep their own lints, because a later rule of style is no break.
            edit(manifest, r"^\[lints\]\nworkspace = true\n", lints(old))
        paths = [path for path in members(new) if is_product(path)] + tests + moved_tests
        moved = lambda path: path if is_product(path) else f"{self.subfolder}/{path}"
        (root / "Cargo.toml").write_text(with_members(new, paths, moved))
        return root
