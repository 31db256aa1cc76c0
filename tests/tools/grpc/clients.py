"""Gives the public clients one interface: `start` makes a call, and returns `Running`."""

import base64
import itertools
import json
import re
import subprocess
import sys
from collections import namedtuple
from dataclasses import dataclass, field
from pathlib import Path

import grpc
from google.protobuf.json_format import MessageToDict, ParseDict
from google.rpc import code_pb2, error_details_pb2
from grpc_status import rpc_status

SERVICE = "sink.v1.SinkService"
PROTOCOLS = ["grpc", "grpcweb", "connect"]
WAIT_TIMEOUT = 60
TOOLS = Path(sys.prefix).parent
# The program itself, because npm's wrapper would start Node.js for each call.
BUF = next(TOOLS.glob("node_modules/@bufbuild/buf-*/bin/buf"))

Running = namedtuple("Running", "wait cancel")


@dataclass
class Outcome:
    """Messages and details are in protobuf's JSON form. The commands print no metadata."""

    messages: list
    code: str = "OK"
    message: str = ""
    details: dict = field(default_factory=dict)
    metadata: dict | None = None

    def add_detail(self, url, value):
        name = url.rpartition(".")[2]
        self.details[name] = MessageToDict(getattr(error_details_pb2, name).FromString(value))

    def with_error(self, error):
        """Adds an error in the JSON of Connect, or of `google.rpc.Status`."""
        if error:
            code = error["code"]
            self.code = code.upper() if isinstance(code, str) else code_pb2.Code.Name(code)
            self.message = error.get("message", "")
            for detail in error.get("details", []):
                if url := detail.pop("@type", None):
                    self.details[url.rpartition(".")[2]] = detail
                else:
                    self.add_detail(detail["type"], base64.b64decode(detail["value"] + "=="))
        return self


class Grpcio:
    def __init__(self, url, messages, stubs):
        self.messages = messages
        self.stub = stubs.SinkServiceStub(grpc.insecure_channel(url.removeprefix("http://")))

    def start(self, name, request, headers, timeout):
        method = getattr(self.stub, name)
        is_unary = hasattr(method, "future")
        request = ParseDict(request, getattr(self.messages, f"{name}Request")())
        call = (method.future if is_unary else method)(request, timeout, list(headers.items()))

        def wait():
            outcome = Outcome([])
            try:
                for message in [call.result(WAIT_TIMEOUT)] if is_unary else call:
                    outcome.messages.append(MessageToDict(message))
            except grpc.RpcError:
                outcome.code, outcome.message = call.code().name, call.details()
                for detail in getattr(rpc_status.from_call(call), "details", []):
                    outcome.add_detail(detail.type_url, detail.value)
            outcome.metadata = dict([*call.initial_metadata(), *call.trailing_metadata()])
            return outcome

        return Running(wait, call.cancel)


class Node:
    def __init__(self, url, descriptors):
        command = ["node", Path(__file__).with_name("client.mjs"), TOOLS, descriptors, url]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")
        self.ids = itertools.count()
        self.ended = {}

    def send(self, **order):
        print(json.dumps(order), file=self.process.stdin, flush=True)

    def start(self, protocol, name, request, headers, timeout):
        own = next(self.ids)
        self.send(id=own, protocol=protocol, name=name, request=request, headers=headers, timeout=timeout)

        def wait():
            while own not in self.ended:
                line = json.loads(self.process.stdout.readline())
                self.ended[line["id"]] = line
            line = self.ended[own]
            return Outcome(line["messages"], metadata=line["metadata"]).with_error(line.get("error"))

        return Running(wait, lambda: self.send(id=own))


def buf(url, descriptors, protocol, name, request, headers, timeout):
    """Over gRPC it uses reflection."""
    command = [BUF, "curl", "--http2-prior-knowledge", "--protocol", protocol, "--timeout", f"{timeout or 0}s"]
    command += [] if protocol == "grpc" else ["--schema", descriptors]
    return run(command, request, headers, f"{url}/{SERVICE}/{name}")


def grpcurl(url, name, request, headers, timeout):
    """It knows the service and the types of details only from reflection."""
    command = ["grpcurl", "-plaintext", "-format-error", "-max-time", str(timeout or 0)]
    return run(command, request, headers, url.removeprefix("http://"), f"{SERVICE}/{name}")


def run(command, request, headers, *target):
    for name, value in headers.items():
        command += ["-H", f"{name}: {value}"]
    command += ["-d", json.dumps(request), *target]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, encoding="utf-8")

    def wait():
        output, errors = process.communicate(timeout=WAIT_TIMEOUT)
        outcome = Outcome([])
        while output := output.lstrip():
            message, end = json.JSONDecoder().raw_decode(output)
            outcome.messages.append(message)
            output = output[end:]
        if process.returncode and not errors.startswith("{"):
            return Outcome(outcome.messages, "DEADLINE_EXCEEDED" if re.search("deadline.?exceeded|timed out", errors) else errors)
        return outcome.with_error(process.returncode and json.loads(errors))

    return Running(wait, process.kill)
