"""Imports the document that is built into Debian's Alertmanager, and meets its server and `amtool`."""

import copy
import json
import os
import re
import shutil
import subprocess
from contextlib import contextmanager
from pathlib import Path

PROGRAM = "prometheus-alertmanager"


def document():
    """Returns the Swagger 2 document that go-swagger embeds as text."""
    program = shutil.which(PROGRAM)
    assert program, f"{PROGRAM} is missing; install it with: apt-get install {PROGRAM}"
    text = Path(program).read_bytes().decode("latin-1")
    starts = re.finditer(r'\{\n  "consumes": \[', text)
    return min((json.JSONDecoder().raw_decode(text, it.start())[0] for it in starts), key=lambda it: len(str(it)))


def newer(original):
    """Returns the file in DOUDOU_NEWER_DOCUMENT, or one with the kinds of changes that later releases made."""
    if path := os.environ.get("DOUDOU_NEWER_DOCUMENT"):
        return path
    changed, texts = copy.deepcopy(original), {"type": "array", "items": {"type": "string"}}
    labels = {"$ref": "#/definitions/labelSet"}
    for schema, name, value in [("alertStatus", "mutedBy", texts), ("alertGroup", "routeLabels", labels)]:
        changed["definitions"][schema]["properties"][name] = value
        changed["definitions"][schema]["required"].append(name)
    changed["paths"]["/receivers"]["get"]["parameters"] = [{"name": "receiver_matchers", "in": "query", **texts}]
    Path("newer-alerts.json").write_text(json.dumps(changed))
    return "newer-alerts.json"


@contextmanager
def running(storage):
    """Runs an Alertmanager on loopback, without a cluster, and yields the URL of its API."""
    Path("alertmanager.yml").write_text("route: {receiver: nobody}\nreceivers: [{name: nobody}]\n")
    options = ["--web.listen-address=127.0.0.1:0", "--cluster.listen-address=", f"--storage.path={storage}"]
    process = subprocess.Popen([PROGRAM, "--config.file=alertmanager.yml", *options], text=True, stderr=subprocess.PIPE)
    try:
        line = next(it for it in process.stderr if "Listening on" in it)
        yield f"http://{re.search(r'127.0.0.1:[0-9]+', line)[0]}/api/v2"
    finally:
        process.kill()
        process.wait()


def check(build, serving):
    original = document()
    Path("alerts.json").write_text(json.dumps(original))
    for number, (path, options) in enumerate([("alerts.json", []), (newer(original), ["--cfg=newer"])]):
        build.client("alerts", path, "link")
        build.compile(Path(__file__).with_suffix(".rs"), "alerting", ["alerts-client", "serde_json", "tokio"], *options)
        with running(f"storage{number}") as url:
            subprocess.run(["./alerting", url], check=True, timeout=300)

    # amtool checks its arguments itself, so the service gets a rule that it doesn't know.
    original["definitions"]["silence"]["properties"]["comment"]["maxLength"] = 5
    original["basePath"] = "/api/v2"
    Path("alerts.json").write_text(json.dumps(original))
    build.service("alerts", "alerts.json", "link")
    with serving(build, "alerts") as port:
        command = ["amtool", f"--alertmanager.url=http://127.0.0.1:{port}", "--no-version-check", "silence", "add"]
        said = subprocess.run([*command, "--author=Ada", "--comment=Too long", "host=a"], capture_output=True, text=True)
        print(said.stderr.strip())
        assert said.returncode and "postSilencesBadRequest" in said.stderr and "/comment" in said.stderr, said
