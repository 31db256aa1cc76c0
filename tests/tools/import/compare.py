#!/usr/bin/env python3
"""Lists the differences that break callers of one API document when another replaces it.

usage: compare.py OLD NEW

It shares neither code nor method with `doudou diff`. Schemas are not compared with each other:
samples from both documents are judged by the jsonschema_rs validator. NEW must accept each request
that OLD accepts, and OLD each response that NEW allows. Sampling can miss a difference.
"""

import json
import re
import sys
from pathlib import Path
from urllib.parse import unquote

import jsonschema_rs
import yaml

from samples import Samples

VERBS = ["get", "put", "post", "delete", "options", "head", "patch", "trace"]
SEPARATORS = {"csv": ",", "ssv": " ", "pipes": "|", "spaceDelimited": " ", "pipeDelimited": "|"}


class Loader(yaml.CSafeLoader):
    """Reads dates, `yes` and `no` as strings, as YAML 1.2 does."""


Loader.add_constructor("tag:yaml.org,2002:timestamp", lambda _, node: node.value)
Loader.add_constructor(
    "tag:yaml.org,2002:bool",
    lambda _, node: {"true": True, "false": False}.get(node.value.lower(), node.value),
)


class Document:
    """An OpenAPI 3 or Swagger 2 document."""

    def __init__(self, path):
        text = Path(path).read_text(encoding="utf-8-sig")
        self.root = json.loads(text) if text.lstrip()[0] == "{" else yaml.load(text, Loader)
        self.is_swagger = "swagger" in self.root
        self.operations = {
            (verb.upper(), re.sub(r"{.*?}", "{}", path)): (path, item, item[verb])
            for path, item in self.root["paths"].items()
            for verb in VERBS
            if verb in item
        }

    def resolve(self, node):
        while "$ref" in node:
            keys, node = unquote(node["$ref"]).split("/")[1:], self.root
            for key in keys:
                key = key.replace("~1", "/").replace("~0", "~")
                node = node[int(key)] if isinstance(node, list) else node.get(key, {})
        return node

    def json_schema(self, schema, hidden):
        """Returns a self-contained JSON Schema 2020-12 without the properties marked `hidden`."""
        definitions = {}

        def convert(node):
            if not isinstance(node, dict):
                return node
            # doudou puts the schema that its server applies beside a simpler one for client generators.
            exact = node.get("x-exact-schema") or isinstance(node.get("not"), dict) and node["not"].get("not")
            if exact:
                return convert(exact)
            out = {key: it for key, it in node.items() if key not in ("$id", "$schema")}
            if "$ref" in out:
                name = re.sub(r"[^0-9A-Za-z]", lambda it: f"_{ord(it[0])}", out["$ref"])
                out["$ref"] = f"#/$defs/{name}"
                if name not in definitions:
                    definitions[name] = None
                    definitions[name] = convert(self.resolve(node))
            for key in out.keys() & {"items", "additionalProperties", "not"}:
                out[key] = convert(out[key])
            for key in out.keys() & {"allOf", "anyOf", "oneOf", "prefixItems"}:
                out[key] = [convert(it) for it in out[key]] or [{}]
            # Many documents write `oneOf` for variants that overlap.
            if "oneOf" in out and "anyOf" not in out:
                out["anyOf"] = out.pop("oneOf")
            discriminator = node.get("discriminator")
            if isinstance(discriminator, dict) and "mapping" in discriminator and "anyOf" in out:
                tag = discriminator["propertyName"]
                out["anyOf"] = [
                    convert({"allOf": [{"$ref": target}], "properties": {tag: {"const": value}}, "required": [tag]})
                    for value, target in discriminator["mapping"].items()
                ]
            if node.get("format") in ("uuid4", "url"):
                out["format"] = "uuid" if node["format"] == "uuid4" else "uri"
            if node.get("format") == "ip":
                out["anyOf"] = [{"format": "ipv4"}, {"format": "ipv6"}]
                del out["format"]
            unsigned = re.fullmatch(r"u-?int(\d*)", str(node.get("format")))
            if unsigned:
                out = {"minimum": 0, "maximum": 2 ** int(unsigned[1] or 64) - 1} | out
            properties = out.get("properties", {})
            gone = {name for name, it in properties.items() if isinstance(it, dict) and it.get(hidden)}
            out["properties"] = {str(k): convert(it) for k, it in properties.items() if k not in gone}
            required = out.get("required")
            out["required"] = sorted(set(required) - gone) if isinstance(required, list) else []
            for end in ("Minimum", "Maximum"):
                if isinstance(out.get(f"exclusive{end}"), bool) and out.pop(f"exclusive{end}"):
                    out[f"exclusive{end}"] = out.pop(end.lower())
            if node == {"nullable": True}:
                return {"type": "null"}
            if node.get("type") == "file":
                out["type"] = "string"
            if node.get("nullable") or node.get("x-nullable"):
                return {"anyOf": [out, {"type": "null"}]}
            return out

        return {"allOf": [convert(schema)], "$defs": definitions}

    def content(self, node, operation, member):
        """Returns the schemas of a body by media type."""
        if not self.is_swagger:
            pairs = [(name, it.get("schema", {})) for name, it in node.get("content", {}).items()]
        else:
            names = operation.get(member) or self.root.get(member) or ["application/json"]
            pairs = [(name, node["schema"]) for name in names if "schema" in node]
        return {name.split(";")[0].lower(): schema for name, schema in pairs}

    def request(self, route):
        """Returns the parameters by location and name, and the body."""
        path, item, operation = self.operations[route]
        found, body = {}, self.resolve(operation.get("requestBody", {}))
        for node in map(self.resolve, item.get("parameters", []) + operation.get("parameters", [])):
            place, name = node["in"], node["name"]
            if place == "body":
                body = node
            elif place == "path":
                found[place, path.partition(f"{{{name}}}")[0].count("{")] = node
            elif place != "formData":
                found[place, name.lower() if place == "header" else name] = node
        return found, body.get("required"), self.content(body, operation, "consumes")

    def separator(self, parameter):
        if self.is_swagger:
            return SEPARATORS.get(parameter.get("collectionFormat", "csv"))
        style = parameter.get("style", "form")
        return None if parameter.get("explode", style == "form") else SEPARATORS.get(style, ",")

    def responses(self, route):
        """Returns the headers and the content of each status."""
        operation, found = self.operations[route][2], {}
        for status, node in operation.get("responses", {}).items():
            node = self.resolve(node)
            headers = {name.lower(): self.resolve(it) for name, it in node.get("headers", {}).items()}
            found[str(status).upper()] = headers, self.content(node, operation, "produces")
        return found

    def credentials(self, route):
        """Returns the alternative sets of credentials, as they are on the wire."""
        schemes = self.root.get("securityDefinitions") or self.root.get("components", {}).get("securitySchemes")

        def wire(name):
            scheme = self.resolve((schemes or {}).get(name, {"type": name}))
            if scheme["type"] == "apiKey":
                return scheme["in"], scheme["name"].lower()
            is_token = scheme["type"] in ("oauth2", "openIdConnect")
            return "bearer" if is_token else scheme.get("scheme", scheme["type"]).lower()

        listed = self.operations[route][2].get("security", self.root.get("security"))
        return {frozenset(map(wire, it)) for it in listed or [{}]}


class Comparison:
    """The `differences` between two documents, found with `count` samples."""

    def __init__(self, old, new):
        self.old, self.new = Document(old), Document(new)
        self.differences, self.count, self.done = {}, 0, set()
        self.expanded = {True: (set(), set()), False: (set(), set())}
        for route, (path, _, _) in self.old.operations.items():
            place = f"{route[0]} {path}"
            if route not in self.new.operations:
                self.differences[place] = "the operation is missing"
                continue
            if self.old.credentials(route) != self.new.credentials(route):
                self.differences[place] = "the credentials differ"
            self.request(route, place)
            self.responses(route, place)

    def request(self, route, place):
        (old, was_required, old_body), (new, is_required, new_body) = self.old.request(route), self.new.request(route)
        for key in sorted(old.keys() | new.keys()):
            here = f"{place}, {key[0]} {key[1]}"
            if key not in new:
                self.differences[here] = "the parameter is missing"
            elif key[0] != "path" and new[key].get("required") and not old.get(key, {}).get("required"):
                self.differences[here] = "the parameter became required"
            elif key in old:
                schemas = [it[key].get("schema", it[key]) for it in (old, new)]
                self.schemas(*schemas, here, is_request=True, is_text=True)
                is_list = key[0] == "query" and schemas[1].get("type") == "array"
                if is_list and self.old.separator(old[key]) != self.new.separator(new[key]):
                    self.differences[here] = "the separator differs"
        if is_required and old_body and not was_required:
            self.differences[f"{place}, body"] = "the body became required"
        self.content(old_body, new_body, f"{place}, body", is_request=True)

    def responses(self, route, place):
        new = self.new.responses(route)
        for status, (headers, content) in self.old.responses(route).items():
            if status not in new:
                self.differences[f"{place}, {status}"] = "the status is missing"
                continue
            for name in sorted(headers.keys() - {"content-type", "content-length"}):
                here, old, other = f"{place}, {status}, {name}", headers[name], new[status][0].get(name)
                if other is None or old.get("required") and not other.get("required"):
                    self.differences[here] = "the header is missing"
                else:
                    self.schemas(old.get("schema", old), other["schema"], here, is_request=False, is_text=True)
            self.content(content, new[status][1], f"{place}, {status}", is_request=False)

    def content(self, old, new, place, is_request):
        for name, schema in old.items():
            matches = [it for it in new if it == name] or [it for it in new if "*/*" in (it, name)]
            if not matches:
                self.differences[f"{place}, {name}"] = "the media type is missing"
            elif re.search("[/+]json$|form", matches[0]):
                self.schemas(schema, new[matches[0]], place, is_request, "form" in matches[0])

    def schemas(self, old, new, place, is_request, is_text):
        key = json.dumps([old, new, is_request, is_text])
        if key in self.done:
            return
        self.done.add(key)
        hidden = "readOnly" if is_request else "writeOnly"
        both = [self.old.json_schema(old, hidden), self.new.json_schema(new, hidden)]
        validators = [jsonschema_rs.Draft202012Validator(it, validate_formats=True) for it in both]
        sender, receiver = validators if is_request else reversed(validators)
        for schema, expanded in zip(both, self.expanded[is_request]):
            # One difference in the smallest sample would repeat in all its variations.
            for index, (where, value) in enumerate(Samples(schema, expanded, is_text)):
                self.count += 1
                if sender.is_valid(value) and not receiver.is_valid(value):
                    self.differences.setdefault(f"{place} {where}", next(receiver.iter_errors(value)).message[-200:])
                    if index == 0:
                        break


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    differences = Comparison(*sys.argv[1:]).differences
    for where, what in differences.items():
        print(f"{where}: {what}")
    sys.exit(1 if differences else 0)
