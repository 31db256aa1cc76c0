"""Runs all checks of schemathesis against services.

usage: check.py PROGRAM...

Each program starts in an empty folder on a free port, and must stop on SIGTERM without a panic.
It is tested against the document that it serves, and against its golden OpenAPI 3.1 document if
one exists. Its metrics must parse with the Prometheus client and agree on the request count.

The first program, which is the example, is also run against a document with seeded faults,
one for each check that a wrong document can fail. This proves that the checks are active.
"""

import json
import os
import subprocess
import sys
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from prometheus_client.parser import text_string_to_metric_families

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent))

from running import service

SCHEMATHESIS = Path(sys.prefix) / "bin/schemathesis"


def main(programs):
    if not programs:
        sys.exit("no program to check: name at least one")
    programs = [Path(program).resolve() for program in programs]
    newer = [program for program in programs if golden(program).is_file()]
    runs = [(truth, program) for program in programs] + [(newer_truth, program) for program in newer] + [(lies, programs[0])]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        results = list(pool.map(lambda run: run[0](run[1]), runs))
    for _, text in results:
        print(text)
    if not all(ok for ok, _ in results):
        sys.exit(1)


def golden(program):
    return HERE.parents[1] / "http/cases" / program.name.replace("-", "_") / "openapi-3.1.json"


def newer_truth(program):
    """Checks the service against its OpenAPI 3.1 document."""
    return truth(program, json.loads(golden(program).read_bytes()))


def truth(program, other=None):
    """Checks the service against `other`, or by default against the document that it serves."""
    with service(program) as (address, home, log):
        tested = other or document(address)
        # The example is tested with its document unchanged.
        if golden(program).is_file():
            tested = json.loads(json.dumps(tested), object_hook=as_schemathesis_reads)
        report, output = schemathesis(address, tested, home)
        counts = metrics(address)
        text = log.read_text()
    generated = report["test_cases"]["generated"]
    if len(set(counts.values())) != 1 or min(counts.values()) < generated:
        return False, f"error: {program.name}: after {generated} requests the metrics count {counts}"
    faults = report["failures"] or report["errors"] or not report["complete"] or report["exit_code"]
    # A panic also produces a response, so look for it in the log.
    if faults or "panicked" in text or generated < 100:
        return False, f"error: {program.name}: {generated} requests\n{output}\n--- log of {program.name}\n{text[-5000:]}"
    version = (other or {}).get("openapi", "served")
    return True, f"{program.name} ({version}): {report['operations']['tested']} operations pass {generated} requests"


def as_schemathesis_reads(node):
    """Translates two forms that client generators need: `u64` as `int64`, and the schema of event data."""
    if node.get("x-go-type") == "uint64":
        return {"maximum": 2**64 - 1} | node | {"format": "uint64"}
    if stream := node.get("text/event-stream"):
        data = {"type": "string", "contentMediaType": "application/json", "contentSchema": stream["schema"]}
        stream["schema"] = {"type": "object", "properties": {"data": data}}
    return node


def metrics(address):
    """Returns the total of each metric that counts requests."""
    with urllib.request.urlopen(f"{address}/go-doudou/prometheus") as answer:
        families = text_string_to_metric_families(answer.read().decode())
    samples = [sample for family in families for sample in family.samples]
    # The parser gives every counter this suffix.
    names = ("http_requests_total", "http_response_time_seconds_count", "response_status_total")
    return {name: sum(sample.value for sample in samples if sample.name == name) for name in names}


def lies(program):
    """Checks that schemathesis detects every fault seeded into the document."""
    with service(program) as (address, home, _):
        lying = document(address)
        lying["components"]["securitySchemes"] = {"basic": {"type": "http", "scheme": "basic"}}
        for operation, _, lie in LIES:
            lie(lying["paths"][operation.split()[1]])
        report, output = schemathesis(address, lying, home, skips_cases=False)
    found = {(operation, failure["type"]) for failure in report["failures"] for operation in failure["operations"]}
    missed = [f"{failure} of {operation}" for operation, failure, _ in LIES if (operation, failure) not in found]
    if missed:
        return False, f"error: lies about {program.name} that nothing found: {missed}\n{output}"
    return True, f"{program.name}: {len(LIES)} lies about it are found out"


def rename(values, key, name):
    values[name] = values.pop(key)


HEADER = {"required": True, "schema": {"type": "string"}}
TEXT = {"application/json": {"schema": {"type": "string"}}}

# The operation, the expected failure and the mutation of its path item.
LIES = [
    ("POST /user", "UndefinedStatusCode", lambda path: (rename(path["post"]["responses"], "201", "200"), path["post"]["responses"].pop("default"))),
    ("GET /user", "UndefinedContentType", lambda path: rename(path["get"]["responses"]["200"]["content"], "application/json", "text/plain")),
    ("GET /users", "JsonSchemaError", lambda path: path["get"]["responses"]["200"].update(content=TEXT)),
    ("PUT /users/{id}/dept", "MissingHeaders", lambda path: path["put"]["responses"]["200"].update(headers={"x-none": HEADER})),
    ("GET /users", "AcceptedNegativeData", lambda path: path["get"]["parameters"][2]["schema"].update(maximum=5)),
    ("POST /page/users", "RejectedPositiveData", lambda path: path["post"]["requestBody"].update(content=TEXT)),
    ("GET /user", "MissingHeaderNotRejected", lambda path: path["get"]["parameters"].append({"name": "x-none", "in": "header"} | HEADER)),
    ("GET /user", "IgnoredAuth", lambda path: path["get"].update(security=[{"basic": []}])),
    ("DELETE /user", "UnsupportedMethodResponse", lambda path: path.pop("delete")),
    ("OPTIONS /users", "AllowHeaderMismatch", lambda path: path.update(delete={"operationId": "none", "responses": {"204": {"description": "Nothing."}}})),
]


def document(address):
    with urllib.request.urlopen(f"{address}/go-doudou/openapi.json") as answer:
        return json.load(answer)


def schemathesis(address, document, home, skips_cases=True):
    (home / "openapi.json").write_text(json.dumps(document))
    command = [SCHEMATHESIS, "--config-file", HERE / "schemathesis.toml", "run", home / "openapi.json", "--url", address]
    command += ["--report", "json", "--report-json-path", home / "report.json", "--no-color"]
    command += ["--max-examples", "60" if "DOUDOU_SOAK" in os.environ else "20"]
    environment = os.environ | ({"SCHEMATHESIS_HOOKS": str(HERE / "hooks.py")} if skips_cases else {})
    done = subprocess.run(command, cwd=home, env=environment, capture_output=True, text=True, stdin=subprocess.DEVNULL)
    if not (home / "report.json").is_file():
        raise SystemExit(f"schemathesis failed with status {done.returncode}:\n{done.stdout}{done.stderr}")
    return json.loads((home / "report.json").read_bytes()), done.stdout


if __name__ == "__main__":
    main(sys.argv[1:])
