"""Valid values must survive reading and writing by the imported types of a service and a client."""

import json
import random
import re
import subprocess
from datetime import datetime
from pathlib import Path

import jsonschema_rs

from compare import Document
from samples import Samples

NAMES = ["a", "b", "c", "d"]
TIMES = ["2020-01-02T03:04:05Z", "2020-01-02T03:04:05.120+05:30", "1999-12-31T23:59:59-08:00"]
UUID = "123e4567-e89b-42d3-a456-426614174000"
SCALARS = [
    ({"type": "string"}, ["", "x", "1", UUID.upper(), "2020-01-02T03:04:05.1+00:00"]),
    ({"type": "string", "format": "date-time"}, TIMES),
    ({"type": "string", "format": "uuid"}, [UUID]),
    ({"type": "string", "enum": ["x", "y"]}, ["x", "y"]),
    ({"type": "string", "enum": ["z"]}, ["z"]),
    ({"type": "integer"}, [0, -7, 2**53 - 1]),
    ({"type": "integer", "enum": [1]}, [1]),
    ({"type": "number"}, [0.1234567890123, -2.5, 3]),
    ({"type": "boolean"}, [True, False]),
    ({"type": "boolean", "enum": [True]}, [True]),
    ({"type": "boolean", "enum": [False]}, [False]),
]

# Reads lines of a schema's number and a value, and prints each value again.
PROGRAM = """
fn again<T: serde::Serialize + serde::de::DeserializeOwned>(json: &str, _: Option<T>) -> String {
    let written = serde_json::from_str::<T>(json).and_then(|value| serde_json::to_string(&value));
    written.unwrap_or_else(|error| serde_json::json!({"error!": error.to_string()}).to_string())
}
fn result<C, T, E>(_: fn(&C) -> doudou_rt::client::Call<T, E>) -> Option<T> { None }
fn main() {
    for line in std::io::stdin().lines().map(Result::unwrap) {
        let (number, json) = line.split_once(' ').unwrap();
        println!("{}", match number { ARMS _ => unreachable!() });
    }
}
"""


def generate(rng, depth, kinds=("scalar", "object", "list", "map", "union", "tagged")):
    """Returns a schema and a function that makes its values. Few names make variants overlap."""
    match rng.choice(kinds) if depth else "scalar":
        case "scalar":
            schema, values = rng.choice(SCALARS)
            return schema, lambda: rng.choice(values)
        case "list":
            schema, make = generate(rng, depth - 1)
            return {"type": "array", "items": schema}, lambda: [make() for _ in range(rng.randrange(3))]
        case "map":
            schema, make = generate(rng, depth - 1)
            return {"type": "object", "additionalProperties": schema}, lambda: {it: make() for it in rng.sample(NAMES, 2)}
        case "object":
            parts = {name: generate(rng, depth - 1, ["scalar"] * 4 + ["object", "list", "union"]) for name in rng.sample(NAMES, 2)}
            required = [name for name in parts if rng.random() < 0.4]
            schema = {"type": "object", "properties": {name: it[0] for name, it in parts.items()}, "required": required}
            schema |= {"additionalProperties": False} if rng.random() < 0.2 else {}
            return schema, lambda: {name: it[1]() for name, it in parts.items() if name in required or rng.random() < 0.7}
        case "tagged":
            parts = {tag: generate(rng, depth, ["object"]) for tag in ("one", "two")}
            for tag, (schema, _) in parts.items():
                schema["properties"]["kind"] = {"type": "string", "enum": [tag]}
                schema["required"] = [*schema["required"], "kind"]
            return {"oneOf": [it[0] for it in parts.values()]}, lambda: parts[tag := rng.choice(list(parts))][1]() | {"kind": tag}
    kinds = rng.choice([["object"], ["object"], ["list"], ["scalar", "object", "list", "map"]])
    keyword, parts = rng.choice(["oneOf", "anyOf"]), [generate(rng, depth, kinds) for _ in range(rng.choice([2, 3]))]

    def make():
        chosen = rng.sample(parts, 2)
        one, other = (it[1]() for it in chosen)
        if keyword == "anyOf" and kinds == ["object"] and rng.random() < 0.3:
            both = one | other
            return both if all(is_valid(it[0], both) for it in chosen) else one
        return one

    return {keyword: [it[0] for it in parts]}, make


def is_valid(schema, value):
    return jsonschema_rs.Draft202012Validator(schema, validate_formats=True).is_valid(value)


def is_base64(text):
    return len(text) % 4 == 0 and bool(re.fullmatch("[A-Za-z0-9+/]*={0,2}", text))


def generated(seed, count):
    """Returns the components of a document, and its schemas with their values."""
    rng, cases = random.Random(seed), []
    for _ in range(count):
        schema, make = generate(rng, 2, ["union"] * 4 + ["object", "tagged"])
        cases.append((schema, [it for it in (make() for _ in range(40)) if is_valid(schema, it)]))
    return {"openapi": "3.1.0"}, cases


def examples(path):
    """Returns the components of a real document, and its schemas with their examples and samples."""
    document, cases = Document(path), []
    root = {key: it for key, it in document.root.items() if key in ("openapi", "swagger", "components", "definitions")}
    prefix = "#/definitions" if document.is_swagger else "#/components/schemas"
    for name, schema in document.resolve({"$ref": prefix}).items():
        reference = {"$ref": f"{prefix}/{name}"}
        exact = document.json_schema(reference, "writeOnly")
        values = [schema.get("example"), *schema.get("examples", [])]
        values += [it for at, it in Samples(exact, set(), False) if "/unknown" not in at][:100]
        validator = jsonschema_rs.Draft202012Validator(exact, validate_formats=True, formats={"byte": is_base64})
        cases.append((reference, [it for it in values if it is not None and validator.is_valid(it)]))
    return root, cases


def is_kept(sent, written, is_exact):
    """Compares two values. Unless `is_exact`, it allows defaults and the changes in IMPORT.md."""
    if isinstance(sent, dict) and isinstance(written, dict):
        members = all(is_kept(it, written.get(name), is_exact) for name, it in sent.items())
        return members and (not is_exact or sent.keys() == written.keys())
    if isinstance(sent, list) and isinstance(written, list):
        return len(sent) == len(written) and all(is_kept(*it, is_exact) for it in zip(sent, written))
    if not is_exact and isinstance(sent, str) and isinstance(written, str) and re.match(r"\d{4}-\d\d-\d\dT", sent):
        return sent == written or datetime.fromisoformat(sent).isoformat() == datetime.fromisoformat(written).isoformat()
    return sent == written and isinstance(sent, bool) == isinstance(written, bool)


def check(build, name, root, cases, is_exact, sides=("service", "client")):
    """Returns the number of values, and a description of each one that was changed or refused."""
    paths = {}
    for number, (schema, _) in enumerate(cases):
        body = {"schema": schema} if "swagger" in root else {"content": {"application/json": {"schema": schema}}}
        paths[f"/s{number}"] = {"get": {"operationId": f"s{number}", "responses": {"200": {"description": "", **body}}}}
    Path(f"{name}.json").write_text(json.dumps(root | {"info": {"title": name, "version": "1"}, "paths": paths}))
    sent = [(number, value) for number, (_, values) in enumerate(cases) for value in values]
    changes = []
    for side in sides:
        if side == "service":
            build.service(name, f"{name}.json", "link")
            crate, results = name, re.findall(r"fn s(\d+)\(.*?Result<(.*?)>;", Path(name, "src/svc.rs").read_text(), re.S)
            types = {number: f"None::<{it}>" for number, it in results}
        else:
            build.client(name, f"{name}.json", "link")
            crate, client = f"{name}_client", f"{name.title()}Client"
            types = {number: f"result({crate}::{client}::s{number})" for number in range(len(cases))}
        arms = "".join(f'"{number}" => again(json, {it}),\n' for number, it in types.items())
        Path("again.rs").write_text(f"use {crate}::types::*; use std::collections::BTreeMap;" + PROGRAM.replace("ARMS", arms))
        build.compile("again.rs", "again", [crate, "doudou-rt", "serde", "serde_json", "chrono", "uuid"], "-Awarnings")
        lines = "".join(f"{number} {json.dumps(value)}\n" for number, value in sent)
        printed = subprocess.run("./again", input=lines, text=True, check=True, stdout=subprocess.PIPE).stdout
        for (number, value), line in zip(sent, printed.split("\n")[:-1], strict=True):
            if not is_kept(value, json.loads(line), is_exact):
                changes.append(f"{side}: {json.dumps(value)} became {line} by s{number}: {json.dumps(cases[number][0])}")
    return len(sent), changes
