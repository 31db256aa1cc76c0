#!/usr/bin/env python3
"""Compiles and runs the code that `doudou client` and `doudou new --from` write.

usage: cargo build --message-format json ... | check.py [DOCUMENT...]

With documents, it only checks that their examples survive in a client. DOUDOU_SEED and DOUDOU_SCHEMAS
select the generated schemas. DOUDOU_ALERTMANAGER adds the test in alertmanager.py.

The crates are compiled with rustc against the libraries of that build. cargo would select other
features and compile all dependencies again.
"""

import json
import os
import re
import socket
import sqlite3
import subprocess
import sys
import tempfile
import threading
import tomllib
from contextlib import contextmanager
from datetime import datetime
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import uvicorn

import alertmanager
import values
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
        # Cargo gives each build of a crate its own folder.
        self.search = [f"-Ldependency={folder}" for folder in self.doudou.parent.glob("build/*/*/out")]

    def compile(self, source, name, dependencies, *options, tool="rustc", env=None):
        externs = [f"--extern={it}={self.libraries[it]}" for it in (it.replace("-", "_") for it in dependencies)]
        return run(tool, source, "--edition=2024", f"--crate-name={name}", *self.search, *externs, *options, env=env)

    def library(self, package, emit, env=None):
        """Compiles a package's library without warnings, with only its declared dependencies."""
        name = package.replace("-", "_")
        dependencies = tomllib.loads(Path(package, "Cargo.toml").read_text())["dependencies"]
        arguments = (f"{package}/src/lib.rs", name, dependencies)
        self.compile(*arguments, "--crate-type=lib", f"--emit={emit}", "-Dwarnings", env=env)
        self.libraries[name] = f"lib{name}.rlib"
        return arguments

    def client(self, name, document, emit, *options):
        """Imports a client and compiles it."""
        run(self.doudou, "client", document, "--name", name, *options)
        return self.library(f"{name}-client", emit)

    def service(self, name, document, emit, *options, bodies=None):
        """Imports a service and compiles it."""
        run(self.doudou, "new", name, "--from", document, *options)
        return self.project(name, emit, bodies or {})

    def project(self, name, emit, bodies):
        """Writes the bodies of a project's methods, runs its build script and compiles its library."""
        for file in Path(name, "src").rglob("*.rs"):
            file.write_text(re.sub(r'todo!\("(\w+)"\)', lambda it: bodies.get(it[1], it[0]), file.read_text()))
        os.mkdir(f"{name}/out")
        package = Path(name).resolve()
        env = os.environ | {"CARGO_MANIFEST_DIR": str(package), "OUT_DIR": f"{package}/out", "CARGO_PKG_NAME": name}
        manifest = tomllib.loads((package / "Cargo.toml").read_text())
        self.compile(f"{name}/build.rs", "script", manifest["build-dependencies"])
        printed = run("../script", cwd=package, env=env)
        # The alternatives of a document may overlap, and the build is right to say so.
        messages = re.findall("cargo::(?:error|warning)=(.*)", printed)
        assert all("serde reads every" in it for it in messages), printed
        self.library(name, emit, env | dict(re.findall("rustc-env=(.*?)=(.*)", printed)))
        return package / "out/svc.openapi.json"


def a_client_calls_fastapi(build):
    Path("shelter.json").write_text(json.dumps(app.openapi()))
    build.client("shelter", "shelter.json", "link")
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


class Echo(BaseHTTPRequestHandler):
    """Answers `?echo=STATUS BODY` with that response, and any other request with its own body."""

    def do_GET(self):
        received = self.rfile.read(int(self.headers.get("content-length", 0))).decode()
        status, body = parse_qs(urlsplit(self.path).query).get("echo", [f"200 {received}"])[0].split(" ", 1)
        self.send_response_only(int(status))
        self.send_header("content-type", "text/plain" if received else "application/problem+json" if int(status) >= 400 else "application/json")
        self.end_headers()
        self.wfile.write(body.encode())

    do_POST = do_PUT = do_GET


def a_client_tolerates_a_newer_server(build):
    build.client("newer", HERE / "newer.yaml", "link")
    build.compile(HERE / "newer.rs", "newer", ["newer-client", "serde_json", "tokio"])
    server = ThreadingHTTPServer(("127.0.0.1", 0), Echo)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    run("./newer", f"http://127.0.0.1:{server.server_port}")
    server.shutdown()


def generated_values_survive(build):
    seed, count = (int(os.environ.get(*it)) for it in [("DOUDOU_SEED", 1), ("DOUDOU_SCHEMAS", 20)])
    total, changes = values.check(build, "generated", *values.generated(seed, count), is_exact=True)
    assert total > count and not changes, f"{len(changes)} of {total} values:\n" + "\n".join(sorted(changes, key=len)[:10])


def examples_survive(build, number, document):
    total, changes = values.check(build, f"real{number}", *values.examples(document), is_exact=False, sides=["client"])
    print(*changes, f"{document.name}: {total - len(changes)} of {total} values are kept", sep="\n", flush=True)
    return not changes


@contextmanager
def serving(build, name):
    """Runs an imported service, and yields its port."""
    package = os.environ | {"CARGO_PKG_NAME": name, "CARGO_PKG_VERSION": "0.1.0"}
    build.compile(f"{name}/src/main.rs", "serve", [name, "doudou-rt", "tokio"], "-Dwarnings", env=package)
    env = os.environ | {"GDD_HOST": "127.0.0.1", "GDD_PORT": "0"}
    process = subprocess.Popen("../serve", cwd=name, env=env, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    try:
        line = next(it for it in process.stdout if "listening on" in it)
        yield int(re.search(r"listening on .*?:(\d+)", line)[1])
    finally:
        process.kill()
        process.wait()


def call(port, method, path, body=None):
    """Returns the status and the decoded body of a response of the library."""
    connection = HTTPConnection("127.0.0.1", port, timeout=120)
    headers = {"content-type": "application/json", "authorization": "Bearer any"}
    connection.request(method, f"/v1{path}", body and json.dumps(body), headers)
    response = connection.getresponse()
    return response.status, json.loads(response.read() or "null")


LIST_BOOKS = """
    match limit {
        1 => drop(self.db.get::<crate::domain::Book>(ids[0]).await?),
        2 => drop(std::fs::read("private")?),
        3 => Err(doudou_rt::Error::forbidden("closed"))?,
        _ => _ = "x".parse::<chrono::NaiveDate>()?,
    }
    doudou_rt::set_status(204);
    Ok(ListBooksReply { x_total: 0, body: Vec::new() })
"""


def an_imported_service_runs(build):
    sqlite3.connect("books.db").executescript(
        "CREATE TABLE book (id INTEGER PRIMARY KEY, title TEXT, printed DATE); INSERT INTO book (id) VALUES (7);"
        "CREATE TABLE keyless (book INTEGER)"
    )
    document = build.service("library", DATA / "library.yaml", "link", "--database", "books.db", bodies={"list_books": LIST_BOOKS})
    assert Path("library/src/domain/keyless.rs").exists()
    differences = Comparison(DATA / "library.yaml", document).differences
    assert not differences, differences
    for old, new in [('"maxLength": 20', '"maxLength": 19'), ('"maxLength": 20', '"maxLength": 21'), ('"topic"', '"t"')]:
        Path("changed.json").write_text(document.read_text().replace(old, new))
        assert Comparison(DATA / "library.yaml", "changed.json").differences, f"compare.py misses {new}"

    with serving(build, "library") as port:
        # A request that reaches a stub gets a 500.
        for method, path, body, status in [
            ("GET", "/books?limit=100&ids=1,2", None, 500),
            ("GET", "/books?limit=1&ids=8", None, 404),
            ("GET", "/books?limit=2", None, 500),
            ("GET", "/books?limit=3", None, 403),
            ("GET", "/nothing", None, 404),
            ("GET", "/books?limit=101", None, 400),
            ("POST", "/books", {"title": "Emma", "isbn": "123", "tags": ["a", "b"], "topic": None}, 500),
            ("POST", "/books", {"title": "Emma", "isbn": "\u0661\u0662\u0663"}, 400),
            ("POST", "/books", {"title": "Emma", "tags": [""]}, 400),
            ("POST", "/books", {"title": "Emma", "tags": ["a", "a"]}, 400),
            ("POST", "/books", {"title": "Emma", "tags": None}, 500),
            ("POST", "/books", {"Title": "Emma", "price": "1.5"}, 500),
            ("POST", "/books", {"title": "Emma", "price": "low"}, 400),
            ("POST", "/books", {"title": "Emma", "price": 0}, 400),
            ("DELETE", "/books/7", None, 401),
        ]:
            found, error = call(port, method, path, body)
            assert found == error["code"] == status and error["message"], (path, body, error)
            assert (error["type"], error["path"]) == ("about:blank", "/v1" + path.split("?")[0]), error
            assert datetime.fromisoformat(error["timestamp"]).year > 1970, error
        assert call(port, "GET", "/books?limit=1&ids=7") == (204, None)
        _, error = call(port, "POST", "/books", {"title": "Emma", "tags": [""], "isbn": "x"})
        violations = {it["field"]: [it["message"]] for it in error["fieldErrors"]}
        assert violations.keys() == {"isbn", "tags.0"} and violations == error["errors"], error


def a_service_takes_the_declared_formats(build):
    for name in ("cat.yaml", "dog/schema.yaml"):
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text("{required: [kind], properties: {kind: {type: string}}}")
    Path("exact.yaml").write_text((DATA / "exact.yaml").read_text())
    build.service("exact", "exact.yaml", "link")
    form, parts = "application/x-www-form-urlencoded", "multipart/form-data; boundary=b"
    title = '--b\r\ncontent-disposition: form-data; name="title"\r\n\r\nEmma\r\n--b--\r\n'
    with serving(build, "exact") as port:
        # A request that reaches a stub gets a 500.
        for method, path, media_type, body, status, reason in [
            ("POST", "/token", "application/json", '{"user": "a", "days": 9}', 500, ""),
            ("POST", "/token", form, "user=a&days=9&scopes=x&scopes=y", 500, ""),
            ("POST", "/token", form, "user=a&days=10", 400, "days"),
            ("POST", "/token", form, "user=a&days=x", 400, "days"),
            ("POST", "/token", form, "days=9", 400, "user"),
            ("POST", "/token", "text/plain", "user=a", 415, form),
            ("POST", "/login", form, "method=pin&pin=7&traits.name=a", 500, ""),
            ("POST", "/login", form, "method=pin&pin=x", 400, "pin"),
            ("POST", "/login", parts, title, 400, "method"),
            ("POST", "/messages", form, "to=a&size=9&at=1", 500, ""),
            ("POST", "/messages", form, "to=a&size=10", 400, "size"),
            ("POST", "/photos", None, None, 500, ""),
            ("POST", "/photos", form, "scan=1", 415, "multipart"),
            ("PUT", "/photos", parts, title, 500, ""),
            ("PUT", "/photos", None, None, 400, "title"),
        ]:
            connection = HTTPConnection("127.0.0.1", port, timeout=120)
            connection.request(method, path, body, {"content-type": media_type} if media_type else {})
            response = connection.getresponse()
            error = json.load(response)
            if (path, status) == ("/login", 400):
                error = error["messages"][0]["text"]
            assert response.status == status and isinstance(error, str) and reason in error, (path, body, error)


SPRING_BODIES = {
    "goods_using_get": """Ok(Goods {
        id: Some(id),
        status: Some(1),
        price: Some("19.90".parse()?),
        created: Some("2026-01-31T10:00:00".parse()?),
        ..Goods::default()
    })""",
    "orders_using_get": "Ok(vec![Order { paid: since, ..Order::default() }])",
    "place_using_post": "Ok(PlaceUsingPostResponse(ids.iter().sum()))",
}


def a_spring_service_is_ported_in_two_steps(build):
    document, jackson = DATA / "spring.yaml", ["--jackson", "datetime,long-as-string"]
    run(build.doudou, "new", "shop", "--from", document, "--only", "商品接口", *jackson)
    run(build.doudou, "import", document, cwd="shop")
    for file, old, new in [
        ("main", "new(App)", "new(App, shop::auth::Auth)"),
        ("auth", 'Err(Error::unauthorized("authentication is not implemented"))', "Ok::<_, Error>(Principal)"),
    ]:
        path = Path(f"shop/src/{file}.rs")
        path.write_text(path.read_text().replace(old, new))
    build.project("shop", "link", SPRING_BODIES)
    goods = '{"created":"2026-01-31 10:00:00","extra":null,"id":"7","price":19.90,"status":1,"weight":null}'
    order = '{"coupons":null,"goods":null,"paid":"2026-03-01 00:00:00","state":null}'
    with serving(build, "shop") as port:
        for method, path, form, data in [
            ("GET", "/api/goods/7", None, goods),
            ("GET", "/api/orders?since=2026-03-01", None, f"[{order}]"),
            ("POST", "/api/orders", "ids=1,2", '"3"'),
            ("POST", "/api/orders?ids=1,2", None, '"3"'),
        ]:
            connection = HTTPConnection("127.0.0.1", port, timeout=120)
            connection.request(method, path, form, {"content-type": "application/x-www-form-urlencoded", "token": "a"})
            body = connection.getresponse().read().decode()
            assert body == f'{{"resultCode":200,"message":"success","data":{data}}}', (path, body)
    build.client("spring", document, "metadata", "--infer", *jackson)


def awkward_documents_compile_without_doctests(build):
    build.service("awkward", DATA / "awkward.yaml", "metadata")
    listed = build.compile(*build.client("awkward", DATA / "awkward.yaml", "metadata"), "--test", "--test-args=--list", tool="rustdoc")
    assert ": test" not in listed, listed


def a_client_calls_alertmanager_and_amtool_calls_a_service(build):
    alertmanager.check(build, serving)


def a_large_api_has_modules(build):
    def operation(tag, number):
        own = {"properties": {"level": {"type": "integer", "maximum": 9, "default": 3}, "shared": {"$ref": "#/components/schemas/Shared"}}}
        content = {"content": {"application/json": {"schema": own}}}
        return {"post": {"tags": tag, "operationId": f"op{number}", "requestBody": content, "responses": {"200": content}}}

    def document(tags):
        shared = {"type": "array", "minItems": 2, "maxItems": 2, "prefixItems": [{"type": "string", "maxLength": 3}, {"type": "array"}]}
        paths = {f"/{it}": operation(tags[it % len(tags)], it) for it in range(30)}
        Path("large.json").write_text(json.dumps({"openapi": "3.1.0", "paths": paths, "components": {"schemas": {"Shared": shared}}}))
        return "large.json"

    def modules(folder):
        return sorted(it.stem for it in Path(folder).iterdir())

    tags = [["Old Books"], ["type"], ["serde"], []]
    build.service("large", document(tags), "metadata")
    build.client("large", "large.json", "metadata")
    for folder in ("large/src/large", "large/src/types", "large-client/src/operations", "large-client/src/types"):
        assert modules(folder) == ["old_books", "serde_api", "type_api"], folder
    build.client("large", document(tags[:2]), "metadata")
    assert modules("large-client/src/operations") == modules("large-client/src/types") == ["old_books", "type_api"]


def main():
    build = Build(sys.stdin)
    os.environ |= {"no_proxy": "*", "RUST_BACKTRACE": "0"}
    documents = [Path(it).resolve() for it in sys.argv[1:]]
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        if documents:
            sys.exit(not all([examples_survive(build, *it) for it in enumerate(documents)]))
        for test in (
            a_client_calls_fastapi,
            a_client_tolerates_a_newer_server,
            generated_values_survive,
            an_imported_service_runs,
            a_service_takes_the_declared_formats,
            a_spring_service_is_ported_in_two_steps,
            awkward_documents_compile_without_doctests,
            a_large_api_has_modules,
            *[a_client_calls_alertmanager_and_amtool_calls_a_service] * ("DOUDOU_ALERTMANAGER" in os.environ),
        ):
            test(build)
            print(f"{test.__name__}: ok", flush=True)


if __name__ == "__main__":
    main()
