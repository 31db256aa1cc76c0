#!/usr/bin/env python3
"""Compiles and runs the code that `doudou client` and `doudou new --from` write.

usage: cargo build --message-format json ... | check.py

The crates are compiled with rustc against the libraries of that build. cargo would select other
features and compile all dependencies again.
"""

import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import threading
import tomllib
from http.client import HTTPConnection
from pathlib import Path

import uvicorn

from compare import Comparison
from server import app

HERE = Path(__file__).resolve().parent
DATA = HERE.parents[2] / "doudou-build/cli/tests/data"


def run(*command, **options):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, **options).stdout


class Build:
    """The artifacts of the workspace's build."""

    def __init__(self, messages):
        self.libraries = {}
        artifacts = [it for it in map(json.loads, messages) if "profile" in it and not it["profile"]["test"]]
        runtime = next(it for it in artifacts if it["target"]["name"] == "doudou_rt")
        metadata = Path(runtime["filenames"][-1]).read_bytes()

        # Build scripts have their own copies of some crates. The runtime's metadata names the right ones.
        def rank(artifact):
            suffix = Path(artifact["filenames"][-1]).stem.split("-")[-1]
            return suffix.encode() in metadata, len(artifact["features"])

        for artifact in sorted(artifacts, key=rank):
            if artifact["target"]["name"] == "doudou":
                self.doudou = Path(artifact["executable"])
            self.libraries[artifact["target"]["name"]] = artifact["filenames"][0]

    def compile(self, source, name, dependencies, *options, tool="rustc", env=None):
        externs = [f"--extern={it}={self.libraries[it]}" for it in (it.replace("-", "_") for it in dependencies)]
        search = ["-L", f"dependency={self.doudou.parent / 'deps'}"]
        return run(tool, source, "--edition=2024", f"--crate-name={name}", *search, *externs, *options, env=env)

    def library(self, package, emit, env=None):
        """Compiles a package's library without warnings, with only its declared dependencies."""
        name = package.replace("-", "_")
        dependencies = tomllib.loads(Path(package, "Cargo.toml").read_text())["dependencies"]
        arguments = (f"{package}/src/lib.rs", name, dependencies)
        self.compile(*arguments, "--crate-type=lib", f"--emit={emit}", "-Dwarnings", env=env)
        self.libraries[name] = f"lib{name}.rlib"
        return arguments

    def service(self, name, document, emit):
        """Imports a service, runs its build script and compiles its library."""
        run(self.doudou, "new", name, "--from", document)
        os.mkdir(f"{name}/out")
        package = Path(name).resolve()
        env = os.environ | {"CARGO_MANIFEST_DIR": str(package), "OUT_DIR": f"{package}/out", "CARGO_PKG_NAME": name}
        self.compile(f"{name}/build.rs", "script", ["doudou-build"])
        printed = run("../script", cwd=package, env=env)
        assert "cargo::error" not in printed and "cargo::warning" not in printed, printed
        self.library(name, emit, env | dict(re.findall("rustc-env=(.*?)=(.*)", printed)))
        return package / "out/svc.openapi.json"


def a_client_calls_fastapi(build):
    Path("shelter.json").write_text(json.dumps(app.openapi()))
    run(build.doudou, "client", "shelter.json")
    build.library("shelter-client", "link")
    build.compile(HERE / "calls.rs", "calls", ["shelter-client", "tokio"])
    called = set()

    async def recording(scope, receive, send):
        async def record(message):
            called.add(scope["route"].unique_id)
            await send(message)

        await app(scope, receive, record)

    listener = socket.create_server(("127.0.0.1", 0))
    server = uvicorn.Server(uvicorn.Config(recording, lifespan="off", log_level="warning", timeout_keep_alive=600))
    threading.Thread(target=server.run, args=([listener],), daemon=True).start()
    run("./calls", f"http://127.0.0.1:{listener.getsockname()[1]}")
    server.should_exit = True
    assert called == {it["operationId"] for path in app.openapi()["paths"].values() for it in path.values()}


def an_imported_service_runs(build):
    document = build.service("library", DATA / "library.yaml", "link")
    differences = Comparison(DATA / "library.yaml", document).differences
    assert not differences, differences
    for old, new in [('"maxLength": 20', '"maxLength": 19'), ('"maxLength": 20', '"maxLength": 21'), ('"topic"', '"t"')]:
        Path("changed.json").write_text(document.read_text().replace(old, new))
        assert Comparison(DATA / "library.yaml", "changed.json").differences, f"compare.py misses {new}"

    build.compile("library/src/main.rs", "serve", ["library", "doudou-rt", "tokio"], "-Dwarnings")
    env = os.environ | {"GDD_HOST": "127.0.0.1", "GDD_PORT": "0"}
    process = subprocess.Popen("../serve", cwd="library", env=env, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    try:
        line = next(it for it in process.stdout if "listening on" in it)
        port = int(re.search(r"listening on .*?:(\d+)", line)[1])
        # A request that reaches a stub gets a 500.
        for method, path, body, status in [
            ("GET", "/books?limit=100&ids=1,2", None, 500),
            ("GET", "/books?limit=101", None, 400),
            ("POST", "/books", {"title": "Emma", "isbn": "123", "tags": ["a", "b"], "topic": None}, 500),
            ("POST", "/books", {"title": "Emma", "isbn": "\u0661\u0662\u0663"}, 400),
            ("POST", "/books", {"title": "Emma", "tags": [""]}, 400),
            ("POST", "/books", {"title": "Emma", "tags": ["a", "a"]}, 400),
            ("POST", "/books", {"title": "Emma", "tags": None}, 400),
            ("POST", "/books", {"title": "Emma", "price": 0}, 400),
            ("DELETE", "/books/7", None, 401),
        ]:
            connection = HTTPConnection("127.0.0.1", port, timeout=120)
            headers = {"content-type": "application/json", "authorization": "Bearer any"}
            connection.request(method, f"/v1{path}", body and json.dumps(body), headers)
            response = connection.getresponse()
            error = json.load(response)
            assert response.status == error["code"] == status and error["message"], (path, body, error)
    finally:
        process.kill()
        process.wait()


def awkward_documents_compile_without_doctests(build):
    build.service("awkward", DATA / "awkward.yaml", "metadata")
    run(build.doudou, "client", DATA / "awkward.yaml")
    listed = build.compile(*build.library("awkward-client", "metadata"), "--test", "--test-args=--list", tool="rustdoc")
    assert ": test" not in listed, listed


def main():
    build = Build(sys.stdin)
    os.environ |= {"no_proxy": "*", "RUST_BACKTRACE": "0"}
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        for test in (a_client_calls_fastapi, an_imported_service_runs, awkward_documents_compile_without_doctests):
            test(build)
            print(f"{test.__name__}: ok", flush=True)


if __name__ == "__main__":
    main()
