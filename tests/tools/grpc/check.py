"""Calls the program `rpc-sink` with public gRPC clients. Usage: check.py PROGRAM"""

import importlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from functools import partial
from http.client import HTTPConnection
from pathlib import Path

from google.protobuf.json_format import ParseDict

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent))

import cases
import clients
import running
from cases import ADA, Case, numbers, result
from clients import BUF, WAIT_TIMEOUT, PROTOCOLS

PROTO = HERE.parents[1] / "grpc/proto"
FILE = "sink/v1/sink.proto"
FOREVER = 3_600_000


def contains(found, expected):
    if isinstance(expected, dict):
        return all(name in found and contains(found[name], value) for name, value in expected.items())
    return found == expected


def generate(folder):
    """Returns the modules that protoc makes of the file."""
    outputs = [f"--python_out={folder}", f"--grpc_python_out={folder}"]
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", f"-I{PROTO}", *outputs, FILE], check=True)
    sys.path.append(str(folder))
    return [importlib.import_module(f"sink.v1.sink_{name}") for name in ["pb2", "pb2_grpc"]]


def describe(source, folder):
    descriptors = folder / f"{source.stem}.binpb"
    subprocess.run([BUF, "build", source, "--as-file-descriptor-set", "--output", descriptors], check=True)
    return descriptors


class Check:
    def __init__(self, url, log, folder):
        self.url = url
        self.log = log
        self.folder = folder
        self.calls = 0
        self.faults = 0
        self.messages, stubs = generate(folder)
        self.grpcio = clients.Grpcio(url, self.messages, stubs)
        descriptors = describe(PROTO, folder)
        node = clients.Node(url, descriptors)
        self.clients = {"grpcio": self.grpcio.start}
        for protocol in PROTOCOLS:
            self.clients[f"connect-node ({protocol})"] = partial(node.start, protocol)
            self.clients[f"buf ({protocol})"] = partial(clients.buf, url, descriptors, protocol)
        if shutil.which("grpcurl"):
            self.clients["grpcurl"] = partial(clients.grpcurl, url)
        else:
            with open(os.environ.get("DOUDOU_SKIPS", "/dev/stderr"), "a") as skips:
                print("grpc::grpcurl\tgrpcurl is neither installed nor available through micromamba", file=skips)

    def route(self, target, body=None, headers=None):
        kind = "x-www-form-urlencoded"
        if isinstance(body, dict):
            kind, body = "json", json.dumps(body)
        connection = HTTPConnection(self.url.removeprefix("http://"), timeout=WAIT_TIMEOUT)
        connection.request(*target.split(), body, {"content-type": f"application/{kind}"} | (headers or {}))
        return json.load(connection.getresponse())

    def start(self, client, case):
        return client, case, self.clients[client](case.name, case.request, case.headers, case.timeout)

    def judge(self, calls):
        for client, case, call in calls:
            found = call.wait()
            response = getattr(self.messages, f"{case.name}Response")
            sent, expected = ([ParseDict(message, response()) for message in own.messages] for own in [found, case])
            self.calls += 1
            if not (
                (found.code, sent) == (case.code, expected)
                and case.message in found.message
                and contains(found.details, case.details)
                and (found.metadata is None or contains(found.metadata, case.metadata))
            ):
                self.faults += 1
                print(f"FAILED {client}\n  expected {case}\n  found {found}")

    def await_log(self, word, calls):
        end = time.monotonic() + WAIT_TIMEOUT
        for _, case, _ in calls:
            while (line := f"{word} {case.request['name']}") not in self.log.read_text():
                assert time.monotonic() < end, f"the log never says `{line}`"
                time.sleep(0.02)

    def constructs(self):
        for case in [*cases.results(self.route), *cases.errors(self.route)]:
            for client in self.clients:
                self.judge([self.start(client, case)])

    def earlier_client(self):
        """Connect sends JSON here, which has the names in place of the numbers."""
        node = clients.Node(self.url, describe(HERE / "earlier.proto", self.folder))
        kept = {"age": 36, "plan": "PLAN_PAID"}
        request = {"profile": {"name": "Ada", "fax": "555", **kept}, "suffix": "!"}
        seen = 'Profile { title: "", plan: Paid, age: 36, email: None, name: "Ada" }!'
        for protocol in PROTOCOLS:
            found = node.start(protocol, "Revise", request, {}, None).wait()
            assert found.messages == result({"name": seen, **kept}), (protocol, found)

    def topic(self):
        def watch(after):
            metadata = [*ADA.items(), ("last-event-id", after)]
            return self.grpcio.stub.WatchTickets(self.messages.WatchTicketsRequest(), WAIT_TIMEOUT, metadata)

        events = watch("since-0")
        first = next(events)
        self.route("POST /tickets", b"subject=Theirs", {"authorization": "Bearer bob.2"})
        self.route("POST /tickets", b"subject=Ours", ADA)
        subjects = [event.result.subject for event in [first, next(events), next(watch(first.event_id))]]
        assert subjects == ["Help", "Ours", "Ours"], subjects

    def deadlines(self):
        endless = {"Slow": {"millis": FOREVER}, "Count": {"then": "THEN_WAIT"}}
        late = [Case(name, request, code="DEADLINE_EXCEEDED", timeout=2) for name, request in endless.items()]
        self.judge([self.start(client, case) for case in late for client in self.clients])

    def begin(self, purpose, millis, callers):
        """Starts a stream with each client and a call with each caller, with the outcomes of a shutdown."""
        streams, calls = [], []
        for client in self.clients:
            request = {"name": f"{purpose} stream of {client}", "to": 1, "then": "THEN_WAIT"}
            streams.append(self.start(client, Case("Count", request, numbers(1), "UNAVAILABLE", message="shutting down")))
        self.await_log("began", streams)
        for client in callers:
            request = {"name": f"{purpose} call of {client}", "millis": millis}
            calls.append(self.start(client, Case("Slow", request, result(False))))
        self.await_log("began", calls)
        return streams + calls

    def cancellation(self):
        # Over HTTP/1, a method runs on after its caller has left, as it does on its route.
        http2 = self.clients.keys() - {"connect-node (grpcweb)", "connect-node (connect)"}
        calls = self.begin("cancelled", FOREVER, http2)
        assert "dropped cancelled" not in self.log.read_text()
        for _, _, call in calls:
            call.cancel()
        self.await_log("dropped", calls)


def main(program):
    signal.signal(signal.SIGALRM, lambda *_: sys.exit("a call never ends"))
    signal.alarm(20 * WAIT_TIMEOUT)
    subprocess.run([BUF, "lint", PROTO], check=True)
    with tempfile.TemporaryDirectory() as folder:
        with running.service(program, DATABASE_URL="sqlite::memory:") as (url, _, log):
            check = Check(url, log, Path(folder))
            for part in [check.constructs, check.topic, check.deadlines, check.earlier_client, check.cancellation]:
                print(part.__name__)
                part()
            print("shutdown")
            last = check.begin("last", 2000, check.clients)
        check.judge(last)
    print(f"{check.calls} calls with {len(check.clients)} clients, {check.faults} failed")
    sys.exit(check.faults > 0)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
