"""Lets the previous release's `doudou` write the code that its users commit: a project, and clients."""

import shutil
import subprocess
import tempfile
from pathlib import Path

from workspaces import edit, extract

PROJECT = "generated/bookstall"

SERVICES = "tests/http/cases"
DOCUMENTS = "doudou-build/cli/tests/data"
# Services of the release's tests for `doudou generate -c`. They have further kinds of parameters,
# results and errors, so their clients call further hidden functions of the runtime.
GENERATED = ["envelope", "kitchen_sink", "places", "replies", "requests", "responses", "results"]
# The dependencies of those services.
DEPENDENCIES = """bytes = "1"
chrono = { version = "0.4", features = ["serde"] }
garde = { version = "0.23", features = ["derive", "email", "regex", "url"] }
rust_decimal = { version = "1", features = ["serde"] }
serde_json = "1"
url = { version = "2", features = ["serde"] }
uuid = { version = "1", features = ["serde"] }
"""
# Names of APIs, and their arguments for `doudou client`.
IMPORTED = {
    "imported": "bookstall.json",
    "imported-envelope": f"release/{SERVICES}/envelope/openapi.json --envelope",
    "imported-exact": f"release/{DOCUMENTS}/exact.yaml",
    "imported-library": f"release/{DOCUMENTS}/library.yaml",
    "imported-newer": "release/tests/tools/import/newer.yaml",
    "imported-sink": f"release/{SERVICES}/kitchen_sink/openapi.json",
    "imported-spring": f"release/{DOCUMENTS}/spring.yaml --infer --jackson datetime,long-as-string",
}


def run(command: Path, folder: Path, line: str) -> None:
    done = subprocess.run([command, *line.split()], cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode:
        raise SystemExit(f"{done.stdout}{done.stderr}error: the release's `doudou {line}` has failed")


def generate_client(command: Path, scratch: Path, service: str) -> None:
    """Puts a service into a new project, and writes its client beside that."""
    name = service.replace("_", "-")
    run(command, scratch, f"new {name} --doudou release")
    project = scratch / name
    shutil.rmtree(project / "src")
    shutil.copytree(scratch / "release" / SERVICES / service, project / "src")
    (project / "src/lib.rs").write_text('pub mod svc;\ndoudou_rt::include_service!(pub mod api, "svc");\n')
    (project / "build.rs").write_text('fn main() { doudou_build::compile("svc.rs"); }\n')
    edit(project / "Cargo.toml", r"^\[dependencies\]\n", rf"\g<0>{DEPENDENCIES}")
    run(command, project, f"generate -c ../{name}-client")


def join_workspace(manifest: Path) -> None:
    """Points a package to today's crates. It takes other crates with the default features that the
    workspace selects, and leaves out HTTPS, so that it shares the workspace's build."""
    edit(manifest, r'path = "[^"]*release/', 'path = "../../../')
    edit(manifest, r'^(?!version|edition)(\w+) = "[\d.]+"$', r"\1 = { workspace = true }")
    edit(manifest, r'\{ version = "[\d.]+"(, default-features = false)?', "{ workspace = true")
    edit(manifest, r'^default = \["tls"\]\n', "")
    # Only the root has profiles. Cargo warns of a member without lints.
    manifest.write_text(manifest.read_text().partition("[profile.")[0] + "\n[lints]\n")


def write(command: Path, files: Path) -> list[str]:
    """Writes the project and the clients below a folder, and returns the paths of the clients."""
    # Inside of a workspace, the command would add the packages to that.
    with tempfile.TemporaryDirectory() as folder:
        scratch = Path(folder)
        extract(scratch / "release")
        project = scratch / Path(PROJECT).name
        run(command, scratch, f"new {project.name} --doudou release")
        run(command, project, "generate -c ../bookstall-client --doc ../bookstall.json")
        for service in GENERATED:
            generate_client(command, scratch, service)
        for name, arguments in IMPORTED.items():
            run(command, scratch, f"client {arguments} --name {name} --doudou release")

        clients = sorted(scratch.glob("*-client"))
        for package in [project, *clients]:
            join_workspace(package / "Cargo.toml")
            shutil.copytree(package, files / "generated" / package.name, ignore=shutil.ignore_patterns(".git", "Cargo.lock"))
    return [f"generated/{client.name}" for client in clients]
